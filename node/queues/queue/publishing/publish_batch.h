#pragma once
// A batch of messages on its way from a publisher to queues, and the answers of those queues.
// Owner: the broker's thread.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "cluster/metadata/types.h"
#include "node/message/message.h"
#include "node/queues/queue/publishing/publish_terms.h"
#include "node/queues/queue/publishing/publisher_traits.h"

namespace warren::broker {

class PublishBatch;
struct ExchangeCounts;
struct RecordRef;

/// Consecutive records of a batch that were published to one exchange. The run ends where the next
/// one begins.
struct ExchangeRun {
  std::uint32_t first{0};
  std::shared_ptr<ExchangeCounts> counts;  ///< null for direct replies
};

/// Who hears how a batch ended; a channel. Called once per batch, never inside publish().
class Publisher {
 public:
  virtual ~Publisher() = default;
  virtual void on_settled(PublishBatch& batch) = 0;
};

/// Stands in for a publisher that cannot be told of a refusal. Its calls must not call back into a
/// queue.
class OutageWatcher {
 public:
  virtual ~OutageWatcher() = default;
  /// The queue is unavailable, and its endpoint keeps the batch until it is back. Called once for
  /// each such queue.
  virtual void on_waiting(PublishBatch& batch, metadata::QueueUid queue) = 0;
  /// The messages were for a non-durable queue that has ended with the process of its node.
  virtual void on_queue_ended(metadata::QueueUid queue, std::size_t messages) = 0;
  virtual void on_settled(const PublishBatch& batch) = 0;
};

/// Decides about the late messages of one publisher that awaits confirms. If that publisher has
/// left, it may have repeated them through another node, and sent their successors.
class OrderGuard {
 public:
  /// A message is late when a fault has delayed it for this long.
  static constexpr Millis kLateMs = 1'000;

  /// Whether the publisher may have sent the successors of a late batch through another node.
  enum class Verdict : std::uint8_t { in_order, unknown, overtaken };

  virtual ~OrderGuard() = default;
  Verdict judge_late(const PublishBatch& batch) const;
  /// Whether the order of the publisher's messages in this queue is promised across a reconnect.
  virtual bool protects(const metadata::QueueDef& queue) const = 0;
  virtual bool has_publisher_left() const = 0;
  /// Whether the publisher may have resumed its session elsewhere, unknown to this node.
  virtual bool may_publisher_have_moved() const = 0;
  /// Refuses late records of the batch, which the caller then does not send to the queue.
  virtual void refuse(PublishBatch& batch, std::span<const RecordRef> records,
                      const metadata::QueueDef& queue) = 0;
};

/// Who publishes to a queue with several copies, whose leader may change: then what has no answer
/// is sent again.
struct Origin {
  std::uint64_t member{0}, incarnation{0};  ///< the client's node, and which run of it
  std::uint64_t sequence{
      0};  ///< of its publishes to this queue, from 1; 0 = the queue has one home for ever
};

/// Why a queue did not take a message. The numbers go over the pipe, where an unknown one is read
/// as `unavailable`.
enum class RefusalReason : std::uint8_t {
  unavailable = 0,  ///< the queue is being deleted, or the reason is unknown
  maxlen = 1,
  outage = 2,  ///< the queue lacks its node, a leader or discs, or its cluster has become a standby
  unknown_route =
      3,  ///< the message matches no queue, and the node has no majority to be sure of that
  unconfirmable =
      4,           ///< a message without a confirm went to its queues, but no receipt may cover it
  not_held = 5,    ///< a commit settles a delivery that its client has lost, or has lost a piece
  old_tenure = 6,  ///< see ReceivedTransfers::may_have_forgotten
};

/// A record of a batch: its number, and where it begins in the block.
struct RecordRef {
  std::uint32_t number;
  std::uint32_t offset;
};

struct Refusal {
  metadata::QueueUid queue{0};
  std::uint32_t record{0};
  RefusalReason reason{RefusalReason::unavailable};
};

/// What one channel published in one loop turn, for whichever queues: a block of records, and how
/// many queues still have to answer. Settled when every queue has accepted (transient), made
/// durable (persistent on a durable queue) or rejected its part.
/// Owner: the channel's thread. Reference counted: queues keep it until they answer.
class PublishBatch {
 public:
  explicit PublishBatch(Publisher* publisher) : publisher_(publisher) {}
  explicit PublishBatch(std::nullptr_t) {}
  /// For a publisher that nobody else owns: it goes with the batch, also with one never settled.
  explicit PublishBatch(std::shared_ptr<Publisher> publisher)
      : publisher_(publisher.get()), own_(std::move(publisher)) {}

  BlockRef block;
  std::uint64_t first_seq{0};  ///< confirm sequence number of the first record; 0 = no confirms
  std::uint32_t count{0};      ///< records in the block
  Millis begun_ms{0};          ///< steady time of the first record
  bool in_tx{false};           ///< part of a transaction's commit
  std::uint8_t queue_types{
      0};            ///< of the queues that it goes to: a bit for each metadata::QueueType
  bool lost{false};  ///< with an origin: the queue's leader changed, nobody knows what became of it
  bool withdrawn{
      false};  ///< another node sends its messages instead: it is not sent to a new leader
  bool is_unconfirmed{false};  ///< its client has asked for no confirm
  bool is_stored{false};       ///< by an atomic commit, so its messages are only counted
  bool has_ids{false};         ///< some record may have a message id
  bool has_waited{false};      ///< the watcher was told that it waits
  PublisherTraits traits;
  OutageWatcher* watcher{
      nullptr};  ///< if set, the batch waits for an unavailable queue instead of being refused
  std::uint64_t client{0};  ///< with a watcher: the connection that has published it
  std::shared_ptr<OrderGuard> order_guard;  ///< set if a client awaits its confirm
  Origin origin;
  std::shared_ptr<const PublishTerms> terms;  ///< null for an ordinary publish
  std::vector<std::uint32_t> rejected;        ///< record numbers [0, count) that some queue refused
  std::vector<Refusal> refusals;       ///< of those, where the queue and the reason are known
  std::vector<ExchangeRun> exchanges;  ///< only in the batches of a MessageWriter
  std::shared_ptr<void> charge;  ///< counts the batch against its publisher until it is settled

  /// One more answer to wait for. The channel itself holds one until it has routed everything.
  void expect() { ++pending_; }
  /// One answer came. The last one settles the batch. A fault of the publisher must not reach the
  /// queue that answers, which would take it for its own.
  void answered() noexcept {
    if (--pending_ != 0) return;
    charge.reset();
    if (watcher != nullptr) watcher->on_settled(*this);
    if (publisher_ != nullptr) publisher_->on_settled(*this);
  }
  bool settled() const { return pending_ == 0; }
  std::uint32_t pending() const { return pending_; }
  void reject(std::uint32_t record) { rejected.push_back(record); }
  void reject(std::uint32_t record, metadata::QueueUid queue,
              RefusalReason reason = RefusalReason::unavailable) {
    reject(record);
    refusals.push_back({queue, record, reason});
  }
  void reject(std::span<const RecordRef> records, metadata::QueueUid queue, RefusalReason reason) {
    for (const RecordRef& record : records) reject(record.number, queue, reason);
  }
  /// The channel is gone: nobody listens any more.
  void abandon() { publisher_ = nullptr; }
  bool is_abandoned() const { return publisher_ == nullptr; }

  friend void intrusive_ptr_add_ref(PublishBatch* b) { ++b->refs_; }
  friend void intrusive_ptr_release(PublishBatch* b) {
    if (--b->refs_ == 0) delete b;
  }

 private:
  Publisher* publisher_{nullptr};
  std::shared_ptr<Publisher> own_;
  std::uint32_t pending_{0};
  std::uint32_t refs_{0};
};
using PublishBatchRef = boost::intrusive_ptr<PublishBatch>;

/// Largest record, body and properties, that a quorum queue or a stream takes.
inline constexpr std::size_t kCopiedRecordMax = 47U << 20;

inline OrderGuard::Verdict OrderGuard::judge_late(const PublishBatch& batch) const {
  if (batch.is_abandoned() || has_publisher_left()) return Verdict::overtaken;
  return may_publisher_have_moved() ? Verdict::unknown : Verdict::in_order;
}

}  // namespace warren::broker
