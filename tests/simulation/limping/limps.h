#pragma once
// The faults of a simulated network that slow frames down without cutting a link.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "tests/simulation/world/world.h"

namespace warren::simulation {

class Limps {
 public:
  struct Transit {
    Micros delay{0};
    bool is_lost{false};  ///< a stream that loses nothing delivers it after the delay
  };

  void starve(int machine, std::int64_t bytes_per_s) { hosts_[machine].bytes_per_s = bytes_per_s; }
  void lose(int machine, std::uint64_t permille) { hosts_[machine].loss_permille = permille; }
  void move_away(int machine, Micros one_way) { hosts_[machine].distance = one_way; }
  /// A larger frame stalls its direction until the silence makes the nodes connect again.
  void drop_large(int a, int b, std::size_t bytes) { holes_[{a, b}] = holes_[{b, a}] = {bytes, 0}; }

  /// Draws no random number unless a host loses packets.
  Transit transit(World& world, int from, int to, std::size_t bytes) {
    const Micros now = world.now();
    if (const auto found = holes_.find({from, to}); found != holes_.end()) {
      Hole& hole = found->second;
      if (bytes > hole.bytes && now >= hole.stalled_until) hole.stalled_until = now + kReconnect;
      if (now < hole.stalled_until) return {hole.stalled_until - now, true};
    }
    Micros delay = 0;
    for (const int machine : {from, to}) {
      const auto found = hosts_.find(machine);
      if (found == hosts_.end()) continue;
      Host& host = found->second;
      delay += host.distance;
      // TCP doubles its timeout each time that it loses the same packet.
      for (Micros wait = kResend; host.loss_permille != 0 && wait < kLongestBacklog &&
                                  world.prng.below(1000) < host.loss_permille;
           wait *= 2)
        delay += wait;
      if (host.bytes_per_s == 0) continue;
      Micros& free_at = machine == from ? host.sends_until : host.receives_until;
      if (free_at - now > kLongestBacklog) return {kLongestBacklog, true};
      free_at = std::max(free_at, now) + static_cast<Micros>(bytes) * 1'000'000 / host.bytes_per_s;
      delay = std::max(delay, free_at - now);
    }
    return {delay, false};
  }

 private:
  static constexpr Micros kReconnect = 5'000'000, kResend = 200'000, kLongestBacklog = 1'500'000;

  struct Host {
    std::int64_t bytes_per_s{0};
    std::uint64_t loss_permille{0};
    Micros distance{0};
    Micros sends_until{0}, receives_until{0};
  };
  struct Hole {
    std::size_t bytes{0};
    Micros stalled_until{0};
  };

  std::map<int, Host> hosts_;
  std::map<std::pair<int, int>, Hole> holes_;
};

}  // namespace warren::simulation
