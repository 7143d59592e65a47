#pragma once
// The dispatcher of a queue: who gets which message when. It also gives the queue's other parts
// their turns. What must survive it tells the Ledger. Owner: the queue's thread. Pure: time comes
// from the host.

#include <functional>
#include <memory>
#include <vector>

#include "node/queues/queue/accounting/queue_lifetime.h"
#include "node/queues/queue/consumers.h"
#include "node/queues/queue/delivery/get_requests.h"
#include "node/queues/queue/departures.h"
#include "node/queues/queue/enqueuer.h"
#include "node/queues/queue/queue_state.h"
#include "node/queues/queue/take_over.h"
#include "node/queues/queue/unready/unready_messages.h"

namespace warren::broker {

class AwaitedNodes;

/// The timestamp property in encoded properties (flags and values); nothing when absent.
std::optional<std::uint64_t> timestamp_property(std::string_view props);

/// Invariants: 1. every live message is either ready or in UnreadyMessages; 2. the sums of ready,
/// unacknowledged and persistent messages add up what these hold; 3. nothing is delivered whose
/// delivery could be forgotten (DeliveryWindow).
class Dispatcher final : public LiveSource {
 public:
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
  AwaitedNodes* awaited_if_any() { return awaited_.get(); }

  // ---- consumers
  QueueError subscribe(ConsumerSpec spec, ConsumerSink& sink);
  /// Ends a subscription. Its holder keeps its messages. `cancelled` is as in FormerConsumer.
  void detach_consumer(HolderId holder, bool cancelled);
  void resume(HolderId holder);
  GetRequests& gets() { return gets_; }
  void settle(HolderId holder, std::span<const Position> positions, Settle how, std::string_view headers = {});
  /// A single holder is a client that has gone, which SuspectTrials judges. A wider
  /// range is a node that was lost, for which the messages are not to blame.
  void release_range(HolderId first, HolderId end);
  void release(HolderId holder, Settle how);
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
  /// Whether returned messages are on their way to their places. Nothing may overtake them.
  bool is_reordering() const { return unready_.is_settling() || state_.ready.is_sorting(); }
  /// Delivers a ready message to `holder`, as basic.get does with the first one. The result is `none`
  /// if the message is not ready.
  Peeked take(HolderId holder, Position p, const std::function<void(const Delivery&)>& taken);
  /// Suspends deliveries to consumers. basic.get still works.
  void set_paused(bool paused) {
    state_.gate.set_paused(paused);
    state_.wants_pump = true;
  }
  /// The steady time at which the queue needs a turn; 0 = never.
  Millis next_timer();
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
  UnreadyMessages& unready() { return unready_; }
  Departures& departures() { return departures_; }
  QueueLifetime& lifetime() { return lifetime_; }

  // ---- inspection
  /// The counts for queue.declare-ok.
  QueueDepth depth() const;
  Consumers& consumers() { return consumers_; }
  void fill(QueueStats& stats);
  std::uint64_t reader_run() const { return state_.cursors[0].run_id; }
  void live_in(Position first, Position end, std::vector<Range>& out) override;
  void check_invariants() const;

 private:
  using Step = Departures::Step;

  /// Delivers ready messages as far as the consumers and the store allow.
  bool deliver_ready();
  bool deliver_in_order();
  bool deliver_stretch(std::uint64_t most);
  /// Starts or ends message groups, as the settings say.
  void reconcile_groups();
  /// Applies the settings to the message groups, the gate and the order of the consumers.
  void configure_deliveries();
  void consumer_left(const Consumer& consumer, bool cancelled);
  bool shuts_out(const ConsumerSpec& spec) const;
  QueueError why_shut_out() const;
  void dispose(Remains& remains);

  QueueState state_;
  UnreadyMessages unready_{state_, departures_, consumers_};
  Departures departures_{state_, unready_.dead_letters()};
  Enqueuer enqueuer_{state_, departures_, unready_.dead_letters()};
  Consumers consumers_;
  GetRequests gets_{*this};
  QueueLifetime lifetime_{*this, state_.host.steady_ms()};
  std::unique_ptr<AwaitedNodes> awaited_;  ///< null while no node is awaited
};

}  // namespace warren::broker
