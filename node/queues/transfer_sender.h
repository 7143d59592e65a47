#pragma once
// Sends the dead letters, the due messages and the parcels of this node's queues, and the refused
// messages of its links, to their targets, and tracks whether they have arrived.
// queue/once/README.md describes the steps.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "base/turn/work_line.h"
#include "cluster/metadata/types.h"
#include "node/message/message.h"
#include "node/queues/queue/once/link_seats.h"
#include "node/queues/queue/queue_api.h"
#include "node/queues/queues_owner.h"
#include "node/queues/wide_runs.h"

namespace warren::broker {

class LetterRun;
struct OpenParcel;
class Outbox;
class Queues;
class TargetLines;
enum class LetterStrategy : std::uint8_t;

/// Consecutive dead letters of a queue are collected in a LetterRun until flush(). Owner: the
/// queues.
class TransferSender {
 public:
  TransferSender(Queues& queues, QueuesOwner& owner, const ClusterView& cluster, const Clock& clock,
                 Logger& log, WorkLine& work)
      : queues_(queues), owner_(owner), cluster_(cluster), clock_(clock), log_(log), work_(work) {}

  /// Sends a dead letter at most once. The source queue has already removed the message.
  void send(QueueEndpoint& queue, const Delivery& message, DeathReason reason);
  /// Sends a logged message with the default strategy. Returns true if the source queue must keep
  /// the message until every durable target has accepted it, is full or is deleted.
  bool send_awaited(QueueEndpoint& queue, const Delivery& message, DeathReason reason);
  /// Sends a dead letter at least once. The source queue keeps the message until it is told that
  /// the dead letter has arrived.
  void send_kept(QueueEndpoint& queue, const Delivery& message, DeathReason reason);
  /// As QueueHost::route_of_due.
  std::string route_of_due(QueueEndpoint& queue, Position position, const MessageView& message);
  /// As QueueHost::send_parcel.
  bool send_parcel(metadata::QueueUid source, const Delivery& message,
                   const ParcelAttempt& attempt);
  LinkSeats& links() { return seats_; }
  /// Withdraws the link's attempts. It has used the numbers below `next_number`.
  void remove_link(metadata::QueueUid seat, std::uint64_t next_number);
  /// Sends a link's message to the targets whose lines allow it. Returns false if the link must try
  /// again in a later turn.
  bool send_refused(metadata::QueueUid seat, Position position, OpenParcel message,
                    std::optional<Transfer> transfer);
  /// Publishes the collected dead letters.
  void flush();
  /// Reports the outcomes to the source queues. Call once per turn.
  void answer();
  /// Has the dead letters sent again that wait for a queue which is not held any more.
  void retry_held(const std::function<bool(metadata::QueueUid)>& is_held) {
    retry_unless(waits_.held, is_held);
  }
  /// The same for a queue that was down. Call periodically.
  void retry_returned() {
    retry_unless(waits_.down, std::bind_front(&TransferSender::is_down, this));
  }
  /// The full queue that has just refused messages of a restore which `source` keeps; 0 = none.
  metadata::QueueUid refuser_of_restored(metadata::QueueUid source) const;
  /// As Outbox::owed_to, for a queue of this node.
  std::uint64_t owed(metadata::QueueUid source, metadata::QueueUid target) const;
  /// The queue was deleted, or another node leads it.
  enum class Why : std::uint8_t { deleted, deposed };
  void forget(metadata::QueueUid queue, Why why);

  /// Makes the queues postpone the dead letters that can wait, so that those in flight are answered
  /// before the node stops.
  void hold_back_all() { holds_all_ = true; }
  bool holds_back() const { return holds_all_; }
  bool holds_back(const metadata::QueueDef& def) const;
  /// The dead letters that some target has not answered. They would be lost or duplicated if this
  /// node stopped now.
  std::size_t under_way() const { return under_way_ + answered_.size(); }
  /// Those under way that their source has already removed, so that nobody can send them again.
  std::size_t unawaited() const { return unawaited_; }

  /// As QueueHost::may_repeat_letters.
  bool may_repeat(metadata::QueueUid source) const;

  /// As QueueHost::awaits_metadata.
  bool awaits_metadata(const metadata::QueueDef& source, const std::string* exchange);
  /// Passes those queues to take_waiting() when the node's lease has changed. Call once per turn.
  void follow_freshness();

  /// Registers a queue that has more dead letters and must wait until take_waiting() returns it.
  void wait(metadata::QueueUid queue) { waiting_.insert(queue); }
  bool anybody_waits() const { return !waiting_.empty(); }
  std::set<metadata::QueueUid> take_waiting() { return std::exchange(waiting_, {}); }

 private:
  // The source queue and the run's number.
  using RunKey = std::pair<metadata::QueueUid, std::uint64_t>;
  using RunRef = std::shared_ptr<LetterRun>;
  // Source and target queues.
  using Waits = std::set<std::pair<metadata::QueueUid, metadata::QueueUid>>;
  /// The waits for targets that are held, and for those that are down.
  struct Obstacles {
    Waits held, down;
  };

  /// `has_failed` says that the dead letter must be sent again, whatever these targets answer.
  void collect(const metadata::QueueDef& source, LetterStrategy strategy, const Delivery& message,
               const Departure& way, bool has_failed = false);
  /// Returns true if it has removed a target.
  bool leave_out_held(const metadata::QueueDef& source, Departure& way);
  /// The same for the targets that a delayed message must wait for in their lines.
  bool leave_out_waiting(const metadata::QueueDef& source, Position position, Departure& way,
                         bool reached_some);
  /// The same for the parts of a parcel.
  bool leave_out_waiting(TargetLines& lines, Position position, OpenParcel& parcel,
                         const ParcelAttempt& attempt) const;
  void publish_parcel(metadata::QueueUid source, Position position, OpenParcel parcel,
                      std::optional<Transfer> transfer, bool must_wait);
  bool has_ended(metadata::QueueUid target, const TargetLines& lines) const;
  /// Null unless this node serves the queue, and it has made a transfer.
  Outbox* outbox(metadata::QueueUid source) const;
  /// Null unless the source keeps such messages in order.
  TargetLines* lines_of(metadata::QueueUid source, LetterStrategy strategy) const;
  void tell_lines(const RunKey& key, metadata::QueueUid target);
  bool is_down(metadata::QueueUid target) const;
  /// Whether the queue is available, and has a limit that removes its oldest messages.
  bool drops_oldest(metadata::QueueUid target) const;
  void on_settled(const RunKey& key, metadata::QueueUid target);
  void on_refused(LetterRun& run, metadata::QueueUid target);
  void end_wait(const RunKey& key);
  void retry_unless(Waits& waits, const std::function<bool(metadata::QueueUid)>& goes_on);
  /// Returns true if more runs are left.
  bool report_some();
  void report(const LetterRun& run);
  bool may_tell(metadata::QueueUid queue);
  void tell_kept(const metadata::QueueDef& def, std::string_view why);
  void tell_dropped(metadata::QueueUid queue);

  Queues& queues_;
  QueuesOwner& owner_;
  const ClusterView& cluster_;
  const Clock& clock_;
  Logger& log_;
  WorkLine& work_;
  WideRuns wide_runs_{queues_, work_};
  RunRef open_;                    // null if no dead letter has been collected
  std::map<RunKey, RunRef> sent_;  // some target has not answered
  std::deque<RunRef> answered_;    // the source has not been told
  bool is_in_line_{false};
  std::uint64_t last_run_{0};
  std::size_t under_way_{0}, unawaited_{0};
  bool holds_all_{false};
  std::map<metadata::QueueUid, Millis> told_;
  /// By source queue: the target and the steady time of the last refusal.
  std::map<metadata::QueueUid, std::pair<metadata::QueueUid, Millis>> restore_refusals_;
  /// The sources and their tenures that a target has refused as too old.
  std::set<std::pair<metadata::QueueUid, std::uint64_t>> doubted_tenures_;
  std::set<metadata::QueueUid> waiting_;
  std::set<metadata::QueueUid> awaiting_metadata_;
  std::pair<metadata::Freshness, bool> awaited_in_;  // with lacks_majority(), when the first began
  LinkSeats seats_;
  Obstacles waits_;
  std::set<metadata::QueueUid> released_;  // sources that retry after the next answers
};

}  // namespace warren::broker
