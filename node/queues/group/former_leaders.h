#pragma once
// Finds out which member a new leader replaces, and why. An election may end long after its cause,
// when the former leader is back, and its winner may have started only since. Each node therefore
// remembers the absences of the others, and reports its view to the new leader. Pure. Owner:
// Queues.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>

#include "base/clock.h"
#include "cluster/metadata/types.h"
#include "node/queues/view/cluster_view.h"
#include "node/queues/view/former_leader.h"

namespace warren::broker {

class FormerLeaders {
 public:
  FormerLeaders(const ClusterView& cluster, const Clock& clock)
      : cluster_(cluster), clock_(clock) {}

  /// Call it several times a second, with the members whose sessions are open.
  void watch(std::span<const std::uint64_t> connected);
  void on_session_lost(std::uint64_t member);
  /// Adds the cause as this node sees it, and extends the pause by the silence that preceded it.
  FormerLeader explain(FormerLeader former);

  /// Takes a member's view of a queue that this node is about to serve.
  void hear(metadata::QueueUid uid, std::uint64_t reporter, const FormerLeader& former);
  /// Notes that the former leader has asked this node to succeed it.
  void note_inherited(metadata::QueueUid uid) { inherited_.insert(uid); }
  /// Returns the best of the reported views and this node's `own`, which is not yet explained.
  FormerLeader conclude(const metadata::QueueDef& def, const FormerLeader& own);
  void forget(metadata::QueueUid uid) {
    reported_.erase(uid);
    inherited_.erase(uid);
  }

 private:
  struct Absence {
    FailoverCause cause;
    Millis last_heard_ms;
    Millis noticed_ms;
    std::optional<Millis> ended_ms;
  };
  struct Member {
    bool is_absent() const { return !absences.empty() && !absences.back().ended_ms; }

    bool is_stopping{false};
    std::deque<Absence> absences;  ///< the latest ones, oldest first
  };
  struct Report {
    FormerLeader former;
    bool is_first_hand;  ///< the former leader itself has sent it
    Millis heard_ms;
  };

  void begin_suspicion(std::uint64_t member);
  void begin_absence(std::uint64_t member, FailoverCause cause);
  const Absence* absence_at(std::uint64_t member, Millis lost_ms);

  const ClusterView& cluster_;
  const Clock& clock_;
  std::map<std::uint64_t, Member> members_;
  std::map<metadata::QueueUid, Report> reported_;
  std::set<metadata::QueueUid> inherited_;
};

}  // namespace warren::broker
