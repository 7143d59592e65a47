#pragma once
// Decides whether a member can be given up without an operator: for an empty node that has its
// name, or because it has vanished. That member's volume may only be misplaced, and it never votes
// again. Every replica group must therefore already work without it. Pure.

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/result.h"
#include "cluster/membership/standing.h"
#include "cluster/metadata/catalogue.h"
#include "cluster/raft/config.h"

namespace warren::membership {

/// Owner: the member that is asked to admit the empty node, or that misses the vanished one.
class LostIdentity {
 public:
  /// One good verdict may rest on a leader or a voter whose failure is not known yet, so a second
  /// one must follow after this time.
  static constexpr Millis kSettleMs = 3'000;
  static constexpr std::string_view kSettling =
      "the cluster must first work without it for a few seconds";

  struct Group {
    raft::NodeId leader{};
    const raft::Config* config{nullptr};  ///< null if this node has no copy
  };
  struct Facts {
    const metadata::Catalogue& catalogue;
    const Standings& standings;
    Group metadata;
    std::function<Group(metadata::QueueUid)> queue;
    /// See MemberTable::copy_standings(). If it is empty, `standings` holds for all copies.
    std::function<Standings(metadata::QueueUid)> copy_standings{};
  };

  /// Call for each request of the empty node, which repeats it until it is admitted.
  /// Errors: unavailable, with the obstacle and, if only an operator can remove it, with advice.
  Result<void> may_replace(const metadata::MemberDef& lost, const Facts& facts, Millis now);
  /// The same for a vanished member; "" if there is no obstacle. Each member that has a copy of a
  /// queue must be asked, because the others judge that queue only by its leader.
  std::string obstacle_to_removal(const metadata::MemberDef& lost, const Facts& facts, Millis now);

 private:
  std::string settled_obstacle(std::uint64_t lost, Millis now,
                               const std::function<std::string(metadata::QueueUid&)>& find);

  struct Request {
    Millis asked_at{0};
    Millis safe_since{-1};           ///< negative while there is an obstacle
    metadata::QueueUid obstacle{0};  ///< checked first, so that a long wait scans no queues
  };

  std::map<std::uint64_t, Request> requests_;  ///< by lost member
};

}  // namespace warren::membership
