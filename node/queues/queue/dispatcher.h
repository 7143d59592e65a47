#pragma once
// The dispatcher of a queue: who gets which message when. It also gives the queue's other parts
// their turns. What must survive it tells the Ledger. Owner: the queue's thread. Pure: time comes
// from the host.

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "base/lazy_container.h"
#include "node/queues/queue/consumers.h"
#include "node/queues/queue/dead_letter_sender.h"
#include "node/queues/queue/delivery/get_requests.h"
#include "node/queues/queue/departures.h"
#include "node/queues/queue/disposal/purged_messages.h"
#include "node/queues/queue/enqueuer.h"
#include "node/queues/queue/queue_state.h"
#include "node/queues/queue/returns/return_backlog.h"
#include "node/queues/queue/take_over.h"

namespace warren::broker {

class AwaitedNodes;

/// The timestamp property in encoded properties (flags and values); nothing when absent.
std::optional<std::uint64_t> timestamp_property(std::string_view props);

/// Invariants: 1. every live message is in exactly one of: ready, withheld, waiting for a retry, held by one
/// holder, in the ReturnBacklog, dying; 2. the sums of ready, unacknowledged and persistent
/// messages add up what these hold; 3. nothing is delivered whose delivery could be forgotten
/// (DeliveryWindow).
class Dispatcher final : public LiveSource {
 public:
  /// A single ready message that may be delivered now, if `run` is not null.
  struct Choice {
    ReadyIndex::Head at{};
    const Run* run{nullptr};
    MessageView message{};
    bool waits{false};  ///< there may be one in a later turn

    Delivery delivery(HolderId holder, const BlockRef& block) const;
  };

  Dispatcher(const metadata::QueueDef& def, const KeptSettings& settings, QueueHost& host,
             Ledger& ledger, QueueEndpoint& queue);
  ~Dispatcher() override;

  // ---- messages come
  /// See Enqueuer::publish.
  LogIndex publish(PublishBatch& batch, std::span<const RecordRef> records) {
    return enqueuer_.publish(batch, records, consumers_, consumers_.any_listed() || !gets_.empty());
  }
  Enqueuer& enqueuer() { return enqueuer_; }
  void recovered(const IntervalSet& live);
  /// Like recovered(), for a replica's ledger with messages held by clients. Does one bounded step,
  /// and returns false if more remain.
  bool take_over(TakeOver& rest);
  /// The nodes whose consumers are expected back. The object lasts until the next pump at least.
  AwaitedNodes& awaited();
  bool awaits_nodes() const { return awaited_ != nullptr; }

  // ---- consumers
  QueueError subscribe(ConsumerSpec spec, ConsumerSink& sink);
  void unsubscribe(HolderId holder);
  void resume(HolderId holder);
  GetRequests& gets() { return gets_; }
  void settle(HolderId holder, std::span<const Position> positions, Settle how, std::string_view headers = {});
  /// A single holder is a client that has gone, which fails its deliveries at level 4.3. A wider
  /// range is a node that was lost, for which the messages are not to blame.
  void release_range(HolderId first, HolderId end);
  /// Removes the ready messages at once. Their memory is released in later turns.
  std::uint64_t purge(const Origin& id = {});
  /// Cancels every consumer and answers every waiting get: the queue is gone, or has another
  /// leader.
  void close(QueueError why = QueueError::gone);

  // ---- turns
  /// Expires, delivers and drops messages. Returns true if it stopped at a limit and needs another
  /// turn.
  bool pump();
  /// Delivers this turn's messages to waiting consumers. RabbitMQ delivers them immediately, so a
  /// client that inspects the queue between a publish and the pump must see the same state.
  void catch_up();
  QueueState& state() { return state_; }
  /// Delivers a ready message to `holder`, as basic.get does with the first one. The result is `none`
  /// if the message is not ready.
  Peeked take(HolderId holder, Position p, const std::function<void(const Delivery&)>& taken);
  /// Suspends deliveries to consumers. basic.get still works.
  void set_paused(bool paused) {
    state_.gate.set_paused(paused);
    state_.wants_pump = true;
  }
  /// The steady time at which on_timer is due next; 0 = never.
  Millis next_timer();
  void on_timer();
  void touched();
  bool life_is_over() const;
  /// Frees the memory of empty containers, and closes a delivery window that is too large.
  void shrink();
  void ask_pump() { state_.wants_pump = true; }
  /// `new_lease` says that the queue's expiry time has changed, and restarts it.
  void settings_changed(bool new_lease);
  /// Called when a requested body has arrived or more messages may be delivered.
  void on_progress() {
    if (state_.waits) state_.wants_pump = true;
  }
  void on_dead_letter(Position p, bool accepted);
  DeadLetterSender& dead_letters() { return dead_letters_; }
  ReturnBacklog& returns() { return returns_; }

  // ---- inspection
  const std::map<HolderId, Holder>& holders() const { return holders_; }
  /// Shows a message without moving it. Requires: the message is live.
  Peeked show(Position p, bool returned, const std::function<void(const Delivery&)>& show);
  /// The counts for queue.declare-ok.
  QueueDepth depth() const;
  Consumers& consumers() { return consumers_; }
  void fill(QueueStats& stats);
  std::uint64_t reader_run() const { return state_.cursors[0].run_id; }
  void live_in(Position first, Position end, std::vector<Range>& out) override;
  void check_invariants() const;

 private:
  friend class QueueLoader;  // node/queues/contents
  friend class ServedContents;
  friend class AwaitedNodes;
  friend class BacklogLogger;
  friend class GetRequests;
  friend class RestoredMessages;
  friend class RosterKeeper;
  friend class KeyedDelivery;

  using Step = Departures::Step;

  /// Delivers ready messages as far as the consumers and the store allow.
  bool deliver_ready();
  /// Whether returned messages are on their way to their places. Nothing may overtake them.
  bool is_reordering() const { return !returns_.empty() || state_.ready.is_sorting(); }
  bool deliver_stretch(std::uint64_t most);
  Choice choose_head();
  /// The next message is in `run`, but may not leave yet. `run` is null while it is being read.
  Choice wait_for(const Run* run);
  /// Takes the chosen message out of the ready ones.
  Held check_out(const Choice& choice);
  /// Starts or ends message groups, as the settings say.
  void reconcile_groups();
  /// Applies the settings to the message groups, the gate and the order of the consumers.
  void configure_deliveries();
  void hold(HolderId id, const Held& held);
  TakeOver::Holders holder_calls();
  Holder& holder_of(HolderId id);
  void drop_holder_if_idle(HolderId id);
  void release(HolderId holder, Settle how);
  void consumer_left(const Consumer& consumer, bool cancelled);
  bool expects_consumers() const;
  std::uint64_t consumer_count() const;
  bool shuts_out(const ConsumerSpec& spec) const;
  QueueError why_shut_out() const;
  void end_if_unused();
  void dispose(Remains& remains);

  QueueState state_;
  DeadLetterSender dead_letters_;
  Departures departures_;
  Enqueuer enqueuer_;
  std::unique_ptr<PurgedMessages> purged_;  ///< purged, not yet released; null = none
  Consumers consumers_;
  LazyContainer<std::map<HolderId, Holder>> holders_;
  GetRequests gets_{*this};

  std::unique_ptr<AwaitedNodes> awaited_;  ///< null while no node is awaited

  Unacknowledged unacked_;
  ReturnBacklog returns_{state_, departures_, dead_letters_, consumers_, unacked_};
  Millis last_used_;       ///< steady
  Millis expiry_told_{0};  ///< steady; when the queue was last reported unused
};

}  // namespace warren::broker
