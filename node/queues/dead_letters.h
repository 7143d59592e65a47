#pragma once
// Dead letters of this node's queues, and messages of delayed exchanges that are due: where they
// go, and whether they came there.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "cluster/metadata/types.h"
#include "node/message/message.h"
#include "node/queues/queue/interval_set.h"
#include "node/queues/queue/queue_api.h"
#include "node/queues/queues_owner.h"

namespace warren::broker {

class Queues;

/// Owner: the queues.
class DeadLetters {
 public:
  DeadLetters(Queues& queues, QueuesOwner& owner, const Clock& clock, Logger& log)
      : queues_(queues), owner_(owner), clock_(clock), log_(log) {}

  /// At most once: the queue has let go of it.
  void send(QueueEndpoint& queue, const Delivery& message, DeathReason reason);
  /// The default strategy, for a message in a log. True: the queue keeps the message until it hears
  /// that every target has taken or refused it. A durable target that is down does neither.
  bool send_awaited(QueueEndpoint& queue, const Delivery& message, DeathReason reason);
  /// At least once: the queue hears whether it came, and keeps it until then.
  void send_kept(QueueEndpoint& queue, const Delivery& message, DeathReason reason);
  /// Tells queues what became of theirs. Once per turn.
  void answer();
  /// The queue was deleted, or another node leads it.
  enum class Why : std::uint8_t { deleted, deposed };
  void forget(metadata::QueueUid queue, Why why);

  /// Queues send none that can wait, so that those under way get their answers before the node
  /// stops; or until then, of queues that it may hand over.
  void hold_back_all() { holds_all_ = true; }
  void hold_back_movable(Millis until) { held_until_ = until; }
  bool holds_back() const { return holds_all_ || clock_.steady_ms() < held_until_; }
  bool holds_back(const metadata::QueueDef& def) const {
    return holds_all_ || (is_movable(def) && holds_back());
  }
  /// Sent, and not answered by all their queues: lost or sent again if this node went now.
  std::size_t under_way() const { return under_way_ + answers_.size(); }
  std::size_t under_way_of_movable() const { return of_movable_ + answers_.size(); }

  /// The queue has more and is to wait until take_waiting().
  void wait(metadata::QueueUid queue) { waiting_.insert(queue); }
  bool anybody_waits() const { return !waiting_.empty(); }
  std::set<metadata::QueueUid> take_waiting() { return std::exchange(waiting_, {}); }

 private:
  using Key = std::pair<metadata::QueueUid, Position>;  // the message that died
  struct Kept {
    std::uint64_t attempt{0};  // answers to others, of a leadership before this one, do not count
    std::size_t pending{0};
    bool failed{false};
    bool once{false};  // a target that refuses the dead letter is not asked again
    std::vector<metadata::QueueUid> done;  // targets that need no further attempt
    std::vector<PublishBatchRef> sent;     // with this attempt
  };
  struct Answer {
    Key key;
    bool accepted;
  };

  void send_to_all(const QueueEndpoint& queue, const Departure& way);
  void attempt(const QueueEndpoint& queue, Position position, const Departure& way, Kept kept);
  bool is_down(metadata::QueueUid target) const;
  /// Takes the targets out that an earlier attempt has reached. True: there was such an attempt.
  bool leave_out_reached(const Key& key, Departure& way) const;
  void forget_reached(const Key& key);
  void settled(const Key& key, std::uint64_t attempt, metadata::QueueUid target, bool accepted);
  static bool is_movable(const metadata::QueueDef& def) {
    return def.moves() && def.replicas.size() > 1;
  }
  /// `done` when the target has answered.
  PublishBatchRef publish(const QueueEndpoint& source, const BlockRef& block, QueueEndpoint& target,
                          std::function<void(bool accepted)> done);
  bool may_tell(metadata::QueueUid queue);
  void tell_kept(const metadata::QueueDef& def, std::string_view why);
  void tell_dropped(metadata::QueueUid queue);

  Queues& queues_;
  QueuesOwner& owner_;
  const Clock& clock_;
  Logger& log_;
  std::map<Key, Kept> kept_;  // under way
  /// By source and target: messages that are to be sent again, but not to this target.
  std::map<std::pair<metadata::QueueUid, metadata::QueueUid>, IntervalSet> reached_;
  std::uint64_t attempts_{0};
  std::size_t under_way_{0}, of_movable_{0};
  bool holds_all_{false};
  Millis held_until_{0};
  std::vector<Answer> answers_;
  std::map<metadata::QueueUid, Millis> told_;
  std::set<metadata::QueueUid> waiting_;
};

}  // namespace warren::broker
