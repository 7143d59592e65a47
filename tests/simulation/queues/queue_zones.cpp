#include "tests/simulation/queues/queue_zones.h"

#include <algorithm>
#include <array>
#include <utility>

namespace warren::simulation {

namespace {

constexpr int kZoneCount = 3;
constexpr Micros kZoneFailover = 2'000'000;

}  // namespace

std::size_t Queues::Zones::most_in_a_zone(const std::vector<NodeId>& nodes) const {
  std::array<std::size_t, kZoneCount> counts{};
  for (const NodeId node : nodes)
    if (const Host* host = all_.host_of(node))
      ++counts[static_cast<std::size_t>(zone_of_slot(host->slot))];
  return std::ranges::max(counts);
}

std::string Queues::Zones::pending() const {
  for (const QueueUid uid : all_.all_groups()) {
    const Host* leader = all_.catalogue_.find_queue(uid) ? all_.leader_of(uid) : nullptr;
    if (leader == nullptr) continue;
    const std::vector<NodeId>& voters = leader->replica->core(uid)->config().voters;
    if (voters.size() > 1 && 2 * most_in_a_zone(voters) > voters.size())
      return fmt::format("one zone has most of the {} votes of q{}", voters.size(), uid);
  }
  return "";
}

bool Queues::Zones::inject(const Fault& fault) {
  if (fault.kind != FaultKind::host_lost) {
    rough_ = true;
    return false;
  }
  const int zone = static_cast<int>(fault.b % kZoneCount);
  const Micros length = fault.ms * 1000;
  const bool sound = !rough_ && all_.network_.distance_us == 0 && all_.world_.now() > whole_at_;
  whole_at_ = std::max(whole_at_, all_.world_.now() + length + 1'000'000);
  for (int inside = 0; inside < kHosts; ++inside)
    for (int outside = 0; outside < kHosts; ++outside) {
      if (zone_of_slot(inside) != zone || zone_of_slot(outside) == zone) continue;
      all_.network_.cut_both(inside, outside);
      all_.world_.after(length,
                        [this, inside, outside] { all_.network_.heal_pair(inside, outside); });
    }
  if (sound && length > kZoneFailover) expect_leaders_outside(zone);
  return true;
}

/// The hosts have had some seconds to spread the copies, so every queue with three must go on.
void Queues::Zones::expect_leaders_outside(int zone) {
  all_.world_.after(kZoneFailover, [this, zone, before = all_.disturbances_] {
    if (before != all_.disturbances_ || all_.calm_) return;
    for (const QueueUid uid : all_.all_groups()) {
      const auto* def = all_.catalogue_.find_queue(uid);
      // The passing queue is declared without regard to zones, and may be new.
      if (def == nullptr || def->copies < 3 || uid == all_.passing_) continue;
      const Host* leader = all_.leader_of(uid);
      if (leader == nullptr || zone_of_slot(leader->slot) == zone)
        throw Violation{"zone-can-be-lost",
                        fmt::format("q{} has no leader outside zone {}", uid, zone)};
      ++all_.went_on_;
    }
  });
}

}  // namespace warren::simulation
