#include "node/queues/handover/client_consumer.h"

#include <algorithm>
#include <utility>

#include "node/message/return_counts.h"
#include "node/queues/handover/client_consumers.h"

namespace warren::broker {

namespace {

/// Another consumer of the channel has used its shared prefetch up. An acknowledgement usually
/// makes room within this time.
constexpr Millis kSharedRoomWaitMs = 100;

/// Only a leader can grant exclusive use, or fix a position that depends on the end of a stream.
bool needs_answer_of_leader(const metadata::QueueDef& def, const ConsumerSpec& spec) {
  if (def.type != metadata::QueueType::stream)
    return spec.exclusive && def.type == metadata::QueueType::classic;
  const FieldValue* offset = spec.arguments.find("x-stream-offset");
  return offset == nullptr || offset->as_string().value_or("first") != "first";
}

Held held_by_client(const Delivery& delivery) {
  Held held{};
  held.position = delivery.position;
  held.body_bytes = static_cast<std::uint32_t>(delivery.message.body_size());
  held.counts = ReturnCounts{delivery.delivery_count, delivery.failed_count}.encode();
  return held;
}

Holding holding_of(HolderId holder, const Held& held, Claim claim = Claim::held) {
  return {holder, held.position, held.body_bytes, held.counts, claim};
}

}  // namespace

ClientConsumer::ClientConsumer(ClientConsumers& all, QueueProxy& proxy, HolderId holder)
    : all_(all), proxy_(proxy) {
  spec_.holder = holder;
}

// ---- the subscription ---------------------------------------------------------------------------

void ClientConsumer::subscribe(ConsumerSpec spec, ConsumerSink& sink, OnAnswer done) {
  spec_ = std::move(spec);
  sink_ = &sink;
  on_answer_ = std::move(done);
  state_ = State::detached;
}

/// Its client wants to hear of another leader rather than go on.
bool ClientConsumer::ends_with_leader() const {
  const FieldValue* const ends = spec_.arguments.find("x-cancel-on-ha-failover");
  return !on_answer_ && term_ != proxy_.term_ && ends != nullptr && ends->as_bool().value_or(false);
}

void ClientConsumer::attach() {
  if (ends_with_leader()) {
    all_.had_consumer_ = false;  // Its client has not ended it.
    return end(QueueError::home_down);
  }
  state_ = State::attached;
  term_ = proxy_.term_;
  was_activated_ = false;
  ConsumerSpec spec = spec_;
  spec.again = !on_answer_;
  spec.settled_by_node = spec.no_ack && proxy_.way_.remote && !all_.is_stream();
  if (all_.is_stream() && next_ != 0)
    spec.arguments.set("x-stream-offset", FieldValue(static_cast<std::int64_t>(next_ - 1)));
  proxy_.way_.queue->subscribe(
      std::move(spec), *this,
      [&all = all_, holder = spec_.holder, epoch = proxy_.epoch_](QueueError error) {
        if (error == QueueError::home_down && epoch == all.proxy_.epoch_) all.proxy_.lose_leader();
        ClientConsumer* const consumer = all.find(holder);
        if (error != QueueError::none && consumer != nullptr &&
            consumer->state_ == State::draining) {
          consumer->detach(State::draining);
          consumer->want_pump();
        }
        if (epoch == all.proxy_.epoch_ && consumer != nullptr && consumer->is_served())
          consumer->on_subscribed(error);
      });
}

void ClientConsumer::on_subscribed(QueueError error) {
  if (error != QueueError::none) return state_ == State::leaving ? void() : end(error);
  all_.had_consumer_ = true;
  is_active_ =
      was_activated_ || (spec_.exclusive && proxy_.def().type == metadata::QueueType::classic);
  if (!was_activated_) sink_->deactivated();
  if (!buffer_.empty()) want_pump();
  if (on_answer_) std::exchange(on_answer_, nullptr)(error);
}

/// Libraries give a consumer up if its request takes long, so it is accepted if that is possible.
void ClientConsumer::answer_in_outage(bool may_wait) {
  if (state_ == State::holding) return;
  sink_->deactivated();  // A leader that this node cannot reach may choose another consumer.
  if (!on_answer_) return;
  if (!may_wait || !spec_.outlasts_outage) {
    all_.withdraw(spec_.holder);
    return end(QueueError::home_down);
  }
  if (needs_answer_of_leader(proxy_.def(), spec_)) return;
  std::exchange(on_answer_, [sink = sink_](QueueError error) {
    if (error != QueueError::none) sink->cancelled();
  })(QueueError::none);
}

/// The deliveries that precede the leader's answer still go to the client, as in a local queue.
void ClientConsumer::unsubscribe(std::function<void()> done) {
  if (state_ == State::holding) return done();
  auto left = [&all = all_, holder = spec_.holder, done = std::move(done)] {
    if (ClientConsumer* consumer = all.find(holder)) {
      if (consumer->is_served() && all.has_rights()) consumer->flush_buffer();
      consumer->state_ = State::holding;
      consumer->give_back();
      all.drop_if_idle(holder);
    }
    done();
  };
  if (!is_served()) {
    all_.withdraw(spec_.holder);
    return left();
  }
  state_ = State::leaving;
  proxy_.way_.queue->unsubscribe(spec_.holder, std::move(left));
}

void ClientConsumer::end(QueueError why) {
  // A client may delete a queue as empty while these are on their way.
  if (why == QueueError::gone && all_.keeps_buffers_ && !all_.may_have_lapsed()) flush_buffer();
  give_back();
  const bool was_subscribed = std::exchange(state_, State::holding) != State::holding;
  const OnAnswer on_answer = std::exchange(on_answer_, nullptr);
  ConsumerSink* const sink = sink_;
  all_.drop_if_idle(spec_.holder);
  if (was_subscribed) on_answer ? on_answer(why) : sink->cancelled();
}

/// If the leader changes before its answer, the next one refuses the consumer.
void ClientConsumer::dismiss() {
  if (state_ == State::holding || state_ == State::leaving) return;
  if (state_ != State::attached) {
    all_.withdraw(spec_.holder);
    return end(QueueError::gone);
  }
  proxy_.way_.queue->unsubscribe(spec_.holder, [&all = all_, holder = spec_.holder,
                                                epoch = proxy_.epoch_] {
    ClientConsumer* const consumer = all.find(holder);
    if (consumer != nullptr && consumer->state_ == State::attached && epoch == all.proxy_.epoch_)
      consumer->end(QueueError::gone);
  });
}

void ClientConsumer::hand_over(std::span<const Position> positions, ClientConsumer& heir) {
  if (heir.held_.empty()) heir.ages_ = ages_;
  heir.is_interrupted_ = true;
  for (const Position position : positions)
    if (const auto held = held_.take(position)) heir.held_.add(*held);
}

HeldRing ClientConsumer::release() {
  give_back();
  return std::move(held_);
}

void ClientConsumer::cancelled() {
  if (state_ == State::draining) return all_.note_drained();
  proxy_.lose_leader();
  if (proxy_.serving_)
    end(QueueError::gone);  // The home of a queue without replicas has deleted it.
}

void ClientConsumer::activated() {
  is_active_ = was_activated_ = true;
  if (state_ != State::holding) sink_->activated();
}

void ClientConsumer::deactivated() {
  is_active_ = was_activated_ = false;
  if (state_ != State::holding) sink_->deactivated();
}

void ClientConsumer::on_role(RoleNotice notice) {
  Held held{};
  held.position = notice.number;
  held.level = ages_.note_delivery(all_.host_.steady_ms());
  held_.add(held);
  sink_->on_role(notice);
}

void ClientConsumer::step_down(const StepDown& request) {
  for (const std::uint64_t number : request.notices) held_.take(number);
  all_.tell_leader([holder = spec_.holder, request](QueueEndpoint& leader) {
    leader.request(holder, request, {});
  });
}

// ---- changes of leader --------------------------------------------------------------------------

void ClientConsumer::detach(State from) {
  if (state_ == from) state_ = State::detached;
}

bool ClientConsumer::begin_drain() {
  if (state_ == State::attached) state_ = State::draining;
  return state_ == State::draining;
}

void ClientConsumer::report_subscription(Subscribers& subscribers) const {
  if (state_ != State::detached && state_ != State::draining) return;
  ++subscribers.count;  // The client of one that ends will most likely subscribe another.
  if (ends_with_leader()) return;
  if (!on_answer_) ++subscribers.again;
  if (is_active_) subscribers.active = spec_.holder;
}

void ClientConsumer::report_held(std::vector<Holding>& holdings) {
  if (held_.empty()) ages_ = {};
  ages_.end_period();
  const Millis now = all_.host_.steady_ms();
  const Claim claim = spec_.group ? Claim::role : Claim::held;
  held_.each([&](const Held& held) {
    holdings.push_back(holding_of(spec_.holder, held, claim));
    if (!all_.is_stream()) holdings.back().age_ms = ages_.age_ms(held.level, now);
  });
}

void ClientConsumer::report_waiting(Attachment& attachment) const {
  report_subscription(attachment.subscribers);
  if (state_ != State::detached) return;
  buffer_.each([&](const Delivery& one) {
    attachment.holdings.push_back(holding_of(spec_.holder, held_by_client(one)));
  });
}

// ---- deliveries ---------------------------------------------------------------------------------

bool ClientConsumer::can_take() const {
  return buffer_.empty() && all_.settlements_.has_room() && sink_->can_take();
}

std::uint64_t ClientConsumer::room() const {
  const std::uint64_t room = sink_->room();
  if (room == kNoLimit || (spec_.no_ack && room != 0)) return kNoLimit;
  return room - std::min<std::uint64_t>(room, buffer_.size());
}

void ClientConsumer::deliver(const Delivery& delivery) {
  if (state_ != State::draining && !proxy_.way_.remote) return hand_over(delivery, false);
  // Reading a stream takes nothing from other consumers, so it needs no rights.
  if ((all_.is_stream() || (is_served() && all_.has_rights())) && can_take())
    return hand_over(delivery, true);
  buffer_.push(delivery, proxy_.proxy_host_.delivery_account());
  want_pump();
}

void ClientConsumer::hand_over(const Delivery& delivery, bool is_kept) {
  if (!spec_.no_ack) {
    hold(delivery);
  } else if (!all_.is_stream()) {
    all_.remember(held_by_client(delivery), Settle::ack, nullptr);
    if (is_kept) {
      auto_acknowledged_.push_back(delivery.position);
      want_pump();
    }
  }
  next_ = delivery.position + 1;
  sink_->deliver(delivery);
}

Holding ClientConsumer::hold(const Delivery& delivery) {
  Held held = held_by_client(delivery);
  held.level = ages_.note_delivery(all_.host_.steady_ms());
  held_.add(held);
  return holding_of(spec_.holder, held);
}

void ClientConsumer::resume() {
  if (!buffer_.empty()) return want_pump();
  if (proxy_.serving_ && is_served()) proxy_.way_.queue->resume(spec_.holder);
}

void ClientConsumer::want_pump() {
  if (!std::exchange(wants_pump_, true)) all_.want_pump(spec_.holder);
}

void ClientConsumer::pump(Millis now) {
  const bool has_work = !buffer_.empty() && is_served() && !on_answer_ && all_.has_rights();
  for (; has_work && !buffer_.empty() && all_.settlements_.has_room() && sink_->can_take();
       buffer_.pop())
    hand_over(buffer_.front(), true);
  wants_pump_ = false;
  pace_acknowledgements(now);
  const bool is_crowded =
      has_work && !buffer_.empty() && sink_->room() == 0 && !spec_.no_ack && !all_.is_stream();
  if (!is_crowded) {
    give_back_at_ = 0;
  } else if (give_back_at_ == 0) {
    give_back_at_ = now + kSharedRoomWaitMs;
    all_.want_pump_at(spec_.holder, give_back_at_);
  } else if (now >= give_back_at_) {
    give_back();
  }
  if (has_work) proxy_.way_.queue->resume(spec_.holder);
}

/// Each batch wakes the leader's node, so a steady flow of single messages is acknowledged in
/// periods.
void ClientConsumer::pace_acknowledgements(Millis now) {
  constexpr Millis kPeriodMs = 25;
  constexpr std::size_t kPromptBatches = 2, kLargeBatch = 512;
  if (auto_acknowledged_.empty()) return;
  if (now >= period_ends_) {
    period_ends_ = now + kPeriodMs;
    batches_in_period_ = 0;
  }
  if (batches_in_period_++ == kPromptBatches) all_.want_pump_at(spec_.holder, period_ends_);
  if (batches_in_period_ <= kPromptBatches || auto_acknowledged_.size() >= kLargeBatch)
    send_acknowledgements();
}

/// Without a leader they are not sent, because the next report has them.
void ClientConsumer::send_acknowledgements() {
  if (proxy_.serving_ && !auto_acknowledged_.empty())
    proxy_.way_.queue->settle(spec_.holder, auto_acknowledged_, Settle::ack);
  auto_acknowledged_.clear();
}

void ClientConsumer::flush_buffer() {
  for (; spec_.no_ack && !all_.is_stream() && !buffer_.empty(); buffer_.pop())
    hand_over(buffer_.front(), true);
}

void ClientConsumer::give_back() {
  send_acknowledgements();
  give_back_at_ = 0;
  std::vector<Position> unseen;
  for (; !buffer_.empty(); buffer_.pop()) unseen.push_back(buffer_.front().position);
  if (!unseen.empty() && !all_.is_stream())
    all_.send_settlement(spec_.holder, unseen, Settle::unseen, {});
}

void ClientConsumer::settle(std::span<const Position> positions, Settle how,
                            std::string_view headers) {
  is_interrupted_ |= how == Settle::interrupted;
  const auto kept_headers =
      headers.empty() ? nullptr : std::make_shared<const std::string>(headers);
  for (const Position position : positions) {
    const std::optional<Held> held = held_.take(position);
    if (!held) continue;
    all_.is_in_doubt_ |= !proxy_.serving_ || position < all_.inherited_below_;
    if (!all_.is_stream()) all_.remember(*held, how, kept_headers);
  }
  ClientConsumers& all = all_;
  const HolderId holder = spec_.holder;
  if (is_idle()) all.drop_if_idle(holder);
  all.send_settlement(holder, positions, how, headers);
}

void ClientConsumer::shrink() {
  held_.shrink();
  auto_acknowledged_.shrink_to_fit();
}

}  // namespace warren::broker
