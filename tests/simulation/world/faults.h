#pragma once
// A plan of faults: plain data made from a seed before the run, so that it can be printed and shrunk.

#include "base/prng.h"
#include "tests/simulation/world/world.h"

#include <string>
#include <vector>

namespace warren::simulation {

/// What a seed is after, beside plain chance. Rare bugs need a plot: figure 8 of the paper wants
/// leaders that fall right after their election, lost snapshots want leaders that fall while sending.
/// With `metadata` one of the groups is the shipped catalogue under chance; all else runs only toys.
enum class Plot { chance, elections, snapshots, metadata };
inline Plot plot_of(std::uint64_t seed) {
  constexpr Plot kPlots[] = {Plot::metadata,  Plot::chance, Plot::elections,
                             Plot::chance, Plot::snapshots, Plot::chance};
  return kPlots[seed % 6];
}

/// The data hosts in the world of the witness: one pair, or two zones of two.
inline int witnessed_hosts(std::uint64_t seed) { return seed % 6 < 4 ? 2 : 4; }

/// Whether bits flip in the world of the witness.
inline bool witnessed_flips(std::uint64_t seed) { return seed % 4 == 3; }

enum class FaultKind {
  kill,          ///< the process dies, sockets close
  power_loss,    ///< the machine goes dark: nobody is told
  power_loss_all,
  restart,
  pause,         ///< SIGSTOP for `ms`
  cut_one_way,
  cut_both,
  isolate,
  halves,        ///< random split
  ring,          ///< each sees only its neighbours
  swizzle,       ///< links cut and healed one by one
  heal,
  loss, repeat, slow, reorder,
  disc_stall, disc_error, disc_damage,
  disc_full,     ///< writes fail for `ms`, also after a restart
  disc_rot,      ///< a bit flips in a row; whoever reads it is told
  transfer,
  membership,
  clock_jump,
  foreign,       ///< until its restart a machine speaks a version nobody else knows
  coup,          ///< for a while every second new leader is cut off within milliseconds
  // Of rough worlds alone: the plans of all others draw from those above.
  clock_stands,  ///< for `ms`, while its process runs
  sync_fails,    ///< what was written is there all the same
  discs_slow,    ///< each sync takes `ms` for a while, on one machine or all
  disc_lost,     ///< for good, also while other voters lag
  host_lost,     ///< it never comes back, and perhaps another one with it
  stop,          ///< a planned one; it starts again `ms` after its end
  setback,       ///< the run's Setback; a restored snapshot is `ms` old
  starved_host,  ///< its link carries 20 bytes a second for each of `ms`
  lossy_host,    ///< it loses a fifth of its packets
  mtu_hole,      ///< large frames between two machines vanish
  count
};
const char* fault_name(FaultKind kind);

struct Fault {
  Millis at{0};
  FaultKind kind{};
  std::uint64_t a{0};  ///< machine or random number
  std::uint64_t b{0};
  Millis ms{0};
};
std::string describe(const Fault& fault);

/// Requires: seed decides everything. Each seed draws its own mix of kinds, so that rare
/// combinations are not drowned by common ones.
std::vector<Fault> plan_faults(std::uint64_t seed, int machines, Millis duration);
/// The same plan, and the faults of rough worlds among them.
std::vector<Fault> plan_rough(std::uint64_t seed, int machines, Millis duration);
/// The same plan, and more damage to discs and hosts.
std::vector<Fault> plan_damage(std::uint64_t seed, int machines, Millis duration);
/// Hosts stop in order, perhaps several at a time, over a network that is slow at worst.
std::vector<Fault> plan_stops(std::uint64_t seed, int machines, Millis duration);
/// The usual plan without jumps of the wall clock, by which delayed messages are due.
std::vector<Fault> plan_steady_clocks(std::uint64_t seed, int machines, Millis duration);
/// The same with long pauses and cuts, some of which last until the end.
std::vector<Fault> plan_freezes(std::uint64_t seed, int machines, Millis duration);
/// The plan with steady clocks and many flipped bits. Copies stay where they are: the last good one must not be removed.
std::vector<Fault> plan_flips(std::uint64_t seed, int machines, Millis duration);
/// Each fault is `host_lost`, which the worlds of the witness and of zones turn into their own kinds of loss. With an even
/// seed that is all; an odd one adds the plan with steady clocks, slow discs and orderly stops.
std::vector<Fault> plan_losses(std::uint64_t seed, int machines, Millis begin, Millis duration);
/// The plan of losses. An odd seed adds either flipped bits, or lost discs, whose hosts come back as new members.
std::vector<Fault> plan_witness(std::uint64_t seed, Millis duration);
/// Hosts limp one after another. Few other faults stay in the plan, because a judgement takes seconds.
void add_limping(std::vector<Fault>& plan, std::uint64_t seed, Millis duration);
/// One of two hosts is lost again and again, sometimes after it was cut off from the other.
std::vector<Fault> plan_lost_partner(std::uint64_t seed, Millis duration);

}  // namespace warren::simulation
