#pragma once
// One consumer on its client's node, across all leaders and sessions. A channel that uses basic.get
// has one too, which only holds. Pure. Owner: ClientConsumers.

#include <functional>
#include <span>
#include <vector>

#include "node/queues/handover/delivery_ages.h"
#include "node/queues/handover/delivery_buffer.h"
#include "node/queues/queue/held.h"

namespace warren::broker {

class ClientConsumers;
class QueueProxy;

/// Invariant: a delivery that has arrived is in the buffer, or held by the client, or settled. A
/// call that can end the consumer or its last delivery may destroy this object.
class ClientConsumer final : public ConsumerSink {
 public:
  enum class State : std::uint8_t {
    holding,   ///< it is not subscribed, and only holds deliveries
    detached,  ///< it waits for a leader
    draining,  ///< it collects the deliveries that the former leader has sent
    attached,  ///< the leader has its subscription, or will get it
    leaving,   ///< the leader has been asked to end it
  };
  using OnAnswer = std::function<void(QueueError)>;

  ClientConsumer(ClientConsumers& all, QueueProxy& proxy, HolderId holder);
  State state() const { return state_; }
  const ConsumerSpec& spec() const { return spec_; }
  bool awaits_leader() const { return state_ == State::detached || state_ == State::draining; }
  bool is_idle() const { return state_ == State::holding && held_.empty(); }

  // ---- from the client
  void subscribe(ConsumerSpec spec, ConsumerSink& sink, OnAnswer done);
  void unsubscribe(std::function<void()> done);
  void resume();
  Holding hold(const Delivery& delivery);
  void settle(std::span<const Position> positions, Settle how, std::string_view headers);
  void step_down(const StepDown& request);
  /// Moves deliveries to a holder that has no subscription.
  void hand_over(std::span<const Position> positions, ClientConsumer& heir);
  /// The client has gone. Returns the deliveries that it held.
  HeldRing release();
  /// See QueueEndpoint::note_interruption.
  bool is_interrupted() const { return is_interrupted_; }

  // ---- changes of leader
  /// Subscribes at the leader. Requires: it serves, and the consumer is detached.
  void attach();
  /// Moves a consumer that is in the state `from` to `detached`.
  void detach(State from);
  bool begin_drain();
  void report_held(std::vector<Holding>& holdings);
  /// Adds the subscription and the buffer of a consumer that waits for a leader.
  void report_waiting(Attachment& attachment) const;
  /// Empties the buffer, and tells a leader that may know of its deliveries.
  void give_back();
  /// Gives a consumer without acknowledgements its whole buffer, even if its connection is full.
  void flush_buffer();
  /// Answers a subscription that no leader can answer for now. With `may_wait`, one that outlasts
  /// an outage stays.
  void answer_in_outage(bool may_wait);
  /// Ends the subscription, and tells the client. The leader no longer has it.
  void end(QueueError why);
  /// The same for the consumer of a deleted queue whose leader may still have it.
  void dismiss();
  void forget_held() { held_.clear(); }

  void pump(Millis now);
  void send_acknowledgements();
  void shrink();
  std::size_t buffered_bytes() const override { return buffer_.bytes(); }

 private:
  // ---- from the leader, which sees only a ConsumerSink
  bool can_take() const override;
  std::uint64_t room() const override;
  bool has_memory_for(std::size_t bytes, const Block* block) override {
    return sink_->has_memory_for(bytes, block);
  }
  void deliver(const Delivery& delivery) override;
  void cancelled() override;
  void activated() override;
  void deactivated() override;
  void on_role(RoleNotice notice) override;
  void starts_at(Position position) override { next_ = position; }

  bool is_served() const { return state_ == State::attached || state_ == State::leaving; }
  bool ends_with_leader() const;
  void report_subscription(Subscribers& subscribers) const;
  void on_subscribed(QueueError error);
  /// `is_kept`: the queue has the message until it is settled.
  void hand_over(const Delivery& delivery, bool is_kept);
  void pace_acknowledgements(Millis now);
  void want_pump();

  ClientConsumers& all_;
  QueueProxy& proxy_;
  ConsumerSpec spec_;
  ConsumerSink* sink_{nullptr};
  OnAnswer on_answer_;  ///< set until a leader has answered the subscription
  DeliveryBuffer buffer_;
  DeliveryAges ages_;
  HeldRing held_;  ///< for a member of a group, the numbers of its notices
  std::vector<Position> auto_acknowledged_;  ///< not sent yet
  Millis period_ends_{0};
  std::uint32_t batches_in_period_{0};
  Position next_{0};        ///< follows the last delivery to the client; 0 = none came
  std::uint64_t term_{0};   ///< of the leader that it last subscribed at
  Millis give_back_at_{0};  ///< set while a shared prefetch limit leaves no room for the buffer
  State state_{State::holding};
  bool is_active_{false};      ///< it is the single active or the exclusive consumer
  bool was_activated_{false};  ///< by the current leader
  bool wants_pump_{false};
  bool is_interrupted_{false};
};

}  // namespace warren::broker
