#pragma once
// The last resort for a queue with messages that no replica can read. It lists those messages and,
// if an operator agrees, lets the queue continue without them. Pure. Owner: the broker's thread.

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "cluster/metadata/types.h"
#include "cluster/replica/copy_repair.h"
#include "cluster/replica/copy_salvage.h"
#include "node/queues/logs/lost_messages.h"

namespace warren::queue_logs {

class CopyMachine;

struct RepairPlan {
  std::vector<LostMessages> messages;
  std::vector<raft::Index> entries;  ///< the unreadable ones, ascending
  std::vector<raft::NodeId> silent;  ///< members that have not said whether they have them
  bool closed{false};                ///< the entries may also have held acknowledgements
  std::string obstacle;              ///< why the queue cannot go on without them; "" = it can
  std::string token;                 ///< identifies these entries; "" if there is an obstacle
  bool needs_leader{false};          ///< the only obstacle is that this node does not lead
};

/// A queue removes its lost messages with a record of its log, so that all copies agree. A stream
/// gets empty records in their places, which its other copies then fetch.
class QueueRepair {
 public:
  struct Links {
    replica::ReplicaNode& replica;
    replica::CopyRepair& copies;
    const Clock& clock;
    Logger& log;
    std::function<void()> want_turn;
  };
  explicit QueueRepair(Links links) : links_(std::move(links)) {}

  /// This node's copy is damaged, and no node that answers can repair it.
  bool is_damaged(metadata::QueueUid uid) const;
  /// Nothing unless is_damaged().
  std::optional<RepairPlan> plan(const metadata::QueueDef& def) const;
  /// `done` is called once, when the queue is running again. Errors: conflict (the token is not
  /// that of plan(), or the leader has changed), corruption (more damage was found).
  void repair(const metadata::QueueDef& def, const std::string& token,
              std::function<void(Result<void>)> done);
  /// Lets a queue without a leader go on from this node's copy. Requires: the other copies have
  /// given up their logs. Errors: as repair(); conflict if the copy is no longer as `agreed`.
  void salvage(const metadata::QueueDef& def, const replica::CopyRemains& agreed,
               std::function<void(Result<void>)> done);
  /// Call after each turn of the replica node.
  void step();

 private:
  enum class Stage { reopening, electing, counting, removing, removed, finishing };
  struct Job {
    Stage stage{Stage::electing};
    bool stream{false};
    std::vector<raft::Index> entries{};  ///< the entries whose messages are removed
    raft::Term term{0};                  ///< the last one in which clients were served
    Millis deadline_ms{0};
    bool recounts{true};  ///< false if the copy has lost no entry
    broker::Position counted_to{0};
    std::uint64_t readable_bytes{0};
    std::vector<broker::Range> lost{};
    std::function<void(Result<void>)> done{};
  };

  CopyMachine* machine(metadata::QueueUid uid) const;
  std::string obstacle(const metadata::QueueDef& def, const replica::DamageReport& report) const;
  Result<void> begin(metadata::QueueUid uid, const RepairPlan& plan, Job& job);
  void stop_serving(metadata::QueueUid uid, Job& job);
  Result<bool> advance(metadata::QueueUid uid, Job& job);
  Result<bool> count_some(metadata::QueueUid uid, Job& job);
  void remove_lost(metadata::QueueUid uid, Job& job);
  void serve_again(metadata::QueueUid uid);

  const Links links_;
  std::map<metadata::QueueUid, Job> jobs_;
};

}  // namespace warren::queue_logs
