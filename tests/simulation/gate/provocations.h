#pragma once
// Fault plans that provoke one kind of bug much more often than the usual plan of a seed does.

#include <cstdint>
#include <vector>

#include "base/prng.h"
#include "tests/simulation/world/faults.h"

namespace warren::simulation {

/// One machine after the other is cut off, and the operator changes memberships just then. A leader
/// on that machine appends entries that the next leader replaces.
inline std::vector<Fault> plan_replaced_entries(std::uint64_t seed, Millis chaos_ms) {
  Prng prng(mix(seed, 0xC0F16));
  std::vector<Fault> plan;
  for (Millis at = 2'000; at + 2'000 <= chaos_ms; at += 2'000) {
    plan.push_back({at, FaultKind::isolate, prng.below(3), 0, 0});
    for (Millis later = 1; later <= 4; ++later)
      plan.push_back({at + later, FaultKind::membership, 0, prng.next(), 0});
    plan.push_back({at + 1'500, FaultKind::heal, 0, 0, 0});
  }
  return plan;
}

/// One machine after the other has a slow disc, so that it learns of commits before it can apply
/// them. Its process is killed in that state, and starts again.
inline std::vector<Fault> plan_kills_on_slow_discs(std::uint64_t seed, Millis chaos_ms) {
  Prng prng(mix(seed, 0x510D));
  std::vector<Fault> plan;
  for (Millis at = 500; at + 1'000 < chaos_ms; at += 1'000) {
    const std::uint64_t machine = prng.below(3);
    plan.push_back({at, FaultKind::discs_slow, machine, 0, prng.between(20, 150)});
    plan.push_back({at + prng.between(300, 800), FaultKind::kill, machine, 0, 0});
    plan.push_back({at + 900, FaultKind::restart, 0, 0, 0});
  }
  return plan;
}

/// One machine after the other is cut off for long enough to need a snapshot.
inline std::vector<Fault> plan_laggards(std::uint64_t seed, Millis chaos_ms) {
  Prng prng(mix(seed, 0x1A66));
  std::vector<Fault> plan;
  for (Millis at = 500; at + 2'000 < chaos_ms; at += 2'000) {
    plan.push_back({at, FaultKind::isolate, prng.below(3), 0, 0});
    plan.push_back({at + prng.between(800, 1'700), FaultKind::heal, 0, 0, 0});
  }
  return plan;
}

/// All machines lose power again and again.
inline std::vector<Fault> plan_power_failures(std::uint64_t seed, Millis chaos_ms) {
  Prng prng(mix(seed, 0x90E2));
  std::vector<Fault> plan;
  for (Millis at = 2'000; at < chaos_ms; at += prng.between(1'500, 3'000))
    plan.push_back({at, FaultKind::power_loss_all, 0, 0, 0});
  return plan;
}

inline constexpr std::uint64_t kJoinCommand = 0, kResetCommand = 6;

/// A fault of the kind `membership` carries a random number, from which Members::operate draws the
/// other host and the command. This function finds a number that draws the wanted ones.
inline Fault operator_command(Millis at, std::uint64_t host, std::uint64_t other,
                              std::uint64_t command, bool as_ram = false) {
  for (std::uint64_t random = 1;; ++random) {
    Prng prng(random);
    if (prng.below(5) == other && prng.below(12) == command && prng.chance(1, 4) == as_ram)
      return {at, FaultKind::membership, host, random, 0};
  }
}
inline Fault join_as_disc_node(Millis at, std::uint64_t host, std::uint64_t target) {
  return operator_command(at, host, target, kJoinCommand);
}
inline Fault reset_node(Millis at, std::uint64_t host) {
  return operator_command(at, host, 0, kResetCommand);
}

/// A newcomer dies while the founder's stalled disc holds its admission back, so the cluster lists
/// a disc node that never starts. Then the founder asks a RAM node to let it leave.
inline std::vector<Fault> plan_reset_of_last_voter(std::uint64_t seed, Millis) {
  Prng prng(mix(seed, 0x1A57));
  return {operator_command(600, 2, 0, kJoinCommand, true),
          {900, FaultKind::disc_stall, 0, 0, 200},
          join_as_disc_node(901, 1, 0),
          {prng.between(950, 1'050), FaultKind::kill, 1, 0, 0},
          reset_node(prng.between(1'200, 1'400), 0)};
}

/// While a member is cut off, two new nodes join and the two nodes that it knows leave.
inline std::vector<Fault> plan_members_replaced_unseen(std::uint64_t seed, Millis) {
  Prng prng(mix(seed, 0x2E91));
  Millis at = 500;
  const auto next = [&] { return at += prng.between(150, 350); };
  return {join_as_disc_node(next(), 1, 0),
          join_as_disc_node(next(), 2, 0),
          {next(), FaultKind::isolate, 2, 0, 0},
          join_as_disc_node(next(), 3, 0),
          join_as_disc_node(next(), 4, 0),
          reset_node(next(), 1),
          reset_node(next(), 0)};
}

}  // namespace warren::simulation
