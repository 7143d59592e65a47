#pragma once
// The end of queues that live on this node: judged here, agreed on by the cluster.

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <vector>

#include "base/clock.h"
#include "cluster/metadata/types.h"
#include "node/queues/pipe/host.h"

namespace warren::broker {

class Broker;

/// A queue whose deletion has a condition is judged twice. The cluster may have no majority for
/// hours, in which the queue is used again and takes messages: so a majority is asked for first,
/// with a change that changes nothing. When it has answered, the condition is looked at, and a
/// queue that still fulfils it is closed (it takes no message, consumer or get) until the deletion
/// that is proposed then has been carried out. So the condition holds at that moment, too. Owner:
/// the broker's thread. Invariants: 1. a closed queue is deleted: proposed until it is gone, or
/// another member leads the queue; 2. every `done` is called once, perhaps at once.
class QueueDeleter {
 public:
  explicit QueueDeleter(Broker& broker) : broker_(broker) {}

  /// In any case: the queues of a connection that has ended. `done` when they are gone, or cannot
  /// be deleted now.
  void end(std::vector<metadata::QueueUid> uids, std::function<void()> done = {});
  /// Unless a client uses it again: auto-delete and x-expires.
  void end_unused(metadata::QueueUid uid);
  using Done = std::function<void(const QueueDeletion&)>;
  void end_if(metadata::QueueUid uid, DeleteIf condition, Done done);

  enum class State : std::uint8_t {
    open,
    closed,  ///< will be gone soon
    stuck,   ///< will be gone, but the cluster could not agree when it was asked last
  };
  State state(metadata::QueueUid uid) const;
  /// It will be known soon whether the queue ends.
  bool judges(metadata::QueueUid uid) const {
    return (unused_.contains(uid) && again_at_ == 0) || is_orphan(uid);
  }
  /// `done` when the queue is gone if its end is on its way, else at once. Nobody waits for long.
  void when_gone(metadata::QueueUid uid, std::function<void()> done);

  /// The catalogue has the queue no longer.
  void gone(metadata::QueueUid uid);
  /// Another member leads the queue from now on, and judges it.
  void left(metadata::QueueUid uid);
  /// When on_timer() has something to do; 0 = nothing waits.
  Millis due() const { return due_; }
  void on_timer(Millis now);

 private:
  struct Asked {
    metadata::QueueUid uid;
    DeleteIf condition;
    Done done;
  };

  /// It ends with its node, of which nothing is heard.
  bool is_orphan(metadata::QueueUid uid) const;
  void ask_majority();
  void judge(bool agreed);
  void close(metadata::QueueUid uid);
  void propose(std::vector<metadata::QueueUid> uids, std::function<void(const Result<void>&)> done);
  void tell(metadata::QueueUid uid);
  Millis syncs_ms(metadata::QueueUid uid) const;
  void arm();

  Broker& broker_;
  std::set<metadata::QueueUid> unused_;  ///< perhaps: to be judged
  std::vector<Asked> asked_;             ///< by clients; to be judged
  bool asking_{false};                   ///< for a majority
  std::map<metadata::QueueUid, State>
      ending_;  ///< deletion proposed, or to be proposed again; none is open
  struct Waiter {
    Millis until;
    std::function<void()> done;
  };
  std::multimap<metadata::QueueUid, Waiter> waiters_;
  std::vector<metadata::QueueUid> gone_;  ///< their waiters are told with the next turn
  Millis again_at_{0}, due_{0};           ///< 0 = not
};

}  // namespace warren::broker
