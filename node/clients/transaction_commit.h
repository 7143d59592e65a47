#pragma once
// Carries out the commit of a client's transaction, for every protocol. It is atomic if all its
// queues allow that. Otherwise the messages are published first, and the settlements follow.

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "node/clients/message_writer.h"
#include "node/clients/subscriptions.h"
#include "node/queues/atomic_commit.h"

namespace warren::broker {

/// Owner: the object that owns the Caller.
class TransactionCommit {
 public:
  /// With the first two failures, a commit that is not atomic may have been stored in part. The
  /// others are those of CommitResult, except `not_atomic`, which only follows attach().
  enum class Outcome : std::uint8_t {
    done,
    refused,
    outage,
    full,
    not_held,
    unavailable,
    unknown,
    deleted,
    not_atomic
  };
  using Done = std::function<void(Outcome)>;
  /// A deduplication window applies to the messages of federation links. The commit of an exchange
  /// link lets its parts wait (AtomicCommit::let_parts_wait), and the others are moves.
  enum class Forwarder : std::uint8_t { shovel, queue_link, exchange_link };
  struct Links {
    Caller& caller;
    Subscriptions& deliveries;
    MessageWriter& writer;
    std::function<void(MessageView)> returned;  ///< gets the mandatory messages without a route
    std::function<void()> want_flush;           ///< asks for continue_commit() after this turn
  };

  explicit TransactionCommit(Links links) : links_(std::move(links)) {}

  /// Commits the messages and the kept settlements. `done` is not called after the Caller's close.
  void start(KeptPublishes messages, Done done);
  /// Makes the next commit acknowledge the deliveries of `consumer`'s channel with tags in
  /// [first, last]. It stores nothing unless it is atomic and each mandatory message has a queue.
  /// Its outcome goes to `report`, and the client is told that it has succeeded.
  void attach(const TransactionCommit& consumer, std::uint64_t first, std::uint64_t last,
              Forwarder forwarder, Done report);
  /// Whether the commit's messages are in flight.
  bool publishing() const {
    return stage_ != Stage::idle && stage_ <= Stage::published && has_messages_;
  }
  /// Registers a batch that is being sent to its queues. settled() follows.
  void await(const PublishBatchRef& batch);
  void settled(const PublishBatch& batch);
  /// Takes the step that was left for the end of the turn. Returns false if there is none.
  bool continue_commit();
  /// The client has gone. Call before its deliveries are released.
  void abandon();

 private:
  enum class Stage : std::uint8_t {
    idle,
    routing,   ///< the messages are added to an atomic commit
    deciding,  ///< the queues have that commit
    decided,
    publishing,
    published,
    settling,
    settled,
  };

  struct Attached {
    metadata::QueueUid source{0};  // 0 = a delivery is not held any more
    CommitSettlement settlement{0, Settle::ack, {}};
    Forwarder forwarder{Forwarder::shovel};
    Done report;
  };

  void prepare_atomic();
  bool take_attached();
  bool take_settlements();
  /// Returns false if some messages are left for a later turn.
  bool route_some();
  void begin_atomic();
  void on_result(CommitResult result);
  void go_on();
  void go_on_when_admitted();
  void publish_some();
  void settle();
  void continue_after_turn(Stage stage);
  void wait_for_disc();

  const Links links_;
  KeptPublishes messages_;
  KeptPublishes::iterator unrouted_;
  std::shared_ptr<AtomicCommit> atomic_;  // null if the commit is not atomic
  std::uint32_t waiting_{0};              // outstanding answers
  std::vector<PublishBatchRef> batches_;
  std::unique_ptr<Attached> attached_;
  Done done_;
  Stage stage_{Stage::idle};
  Outcome outcome_{Outcome::done};
  bool has_messages_{false};
  bool has_returns_{false};
  /// An atomic commit has, or may have, stored the messages. The rest only counts and returns
  /// them, and sends the direct replies.
  bool is_stored_{false};
};

/// Whether the client may repeat the transaction on the same connection.
constexpr bool is_refusal(TransactionCommit::Outcome outcome) {
  using enum TransactionCommit::Outcome;
  return outcome == refused || outcome == full || outcome == not_held;
}
/// The explanation of a failure for the client.
const char* failure_text(TransactionCommit::Outcome outcome);

std::shared_ptr<AtomicCommit> make_atomic_commit(Broker& broker);

}  // namespace warren::broker
