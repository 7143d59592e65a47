#pragma once
// Finds the virtual hosts whose messages cannot be added up from what the members have reported: a
// queue has no leader or is on a member that did not answer, or its leader changed meanwhile, so
// that two members or none have counted it.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/metadata/walk.h"
#include "node/broker/broker.h"
#include "node/stats/leader_view.h"

namespace warren::server {

/// Owner: the loop's thread.
class UncountedQueues {
 public:
  struct Reports {
    std::vector<std::string> absent;  ///< the members that did not answer
    Millis oldest_wall_ms{0};         ///< no figure was read before this time
    /// Queues from this uid on were just declared, and are empty while they elect their first
    /// leader.
    metadata::QueueUid new_from{0};
    std::map<std::string, LeaderView> views{};  ///< of the members that answered, by name
    /// Gets each queue that counts in unavailable(). It may be empty.
    std::function<void(const metadata::QueueDef&)> on_unavailable{};
  };
  UncountedQueues(const broker::Broker& broker, const Reports& reports);

  /// Examines a few queues. Returns false when all have been examined.
  bool step(const broker::Broker& broker);

  /// The number of queues that nobody serves or that no answer covers, by virtual host.
  const std::map<std::string, std::uint64_t>& unavailable() const { return unavailable_; }
  /// Those of them that may have a copy on another member.
  const std::vector<metadata::QueueUid>& replicated() const { return replicated_; }
  bool leader_moved(const std::string& vhost) const { return all_moved_ || moved_.contains(vhost); }
  /// Whether a handover has disturbed the reports, so that new ones may be exact.
  bool met_handover() const { return all_moved_ || !moved_.empty() || !disowned_.empty(); }

 private:
  void note_changes(const LeaderView& view, Millis within_ms);
  void note_disowned(const broker::Broker& broker, const metadata::MemberDef& member,
                     const LeaderView& view);
  void look(const broker::Broker& broker, const metadata::QueueDef& def);

  std::set<std::uint64_t> absent_;
  metadata::QueueUid new_from_;
  std::function<void(const metadata::QueueDef&)> on_unavailable_;
  /// The queues whose leader, as this node knows it, says that they have none.
  std::set<metadata::QueueUid> disowned_;
  std::optional<metadata::VhostWalk<>> walk_;
  std::map<std::string, std::uint64_t> unavailable_;
  std::vector<metadata::QueueUid> replicated_;
  std::set<std::string> moved_;
  bool all_moved_{false};
};

}  // namespace warren::server
