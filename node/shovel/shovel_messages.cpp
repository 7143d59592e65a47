// Forwards messages from the source to the destination, and relays confirms as acknowledgements.

#include <algorithm>
#include <limits>

#include "node/shovel/shovel.h"

namespace warren::shovel {

namespace {

constexpr Millis kRefusedPause = 1'000;  // the delay before refused messages are requeued
constexpr Millis kIdle = 1'000;          // the idle time before the queue is checked

/// Whether the destination was given a message that is too large for it.
bool is_held_up(const Endpoint* to) { return to != nullptr && !to->too_large().empty(); }

}  // namespace

Result<void> Shovel::publish(const Incoming& message) {
  if (Amqp10Endpoint* to = amqp10_end(End::destination)) {
    const auto sections = translator_->to_sections(message, host_.wall_s());
    if (!sections) return sections.error();
    to->publish(*sections);
    return {};
  }
  if (message.sections) {
    const auto converted = translator_->to_basic(message);
    if (!converted) return converted.error();
    return publish(*converted);
  }
  const auto properties = stamp_->apply(message.properties, host_.wall_s());
  if (!properties) return properties.error();
  const Destination& out = definition_.destination;
  amqp::BasicPublish method;
  method.exchange = message.exchange;
  method.routing_key = message.routing_key;
  if (out.exchange) method.exchange = *out.exchange;
  if (out.exchange_key) method.routing_key = *out.exchange_key;
  if (out.queue) {
    method.exchange = {};
    method.routing_key = *out.queue;
    method.mandatory = true;  // else a message for a deleted queue is confirmed and lost
  }
  client(End::destination).publish(method, *properties, message.body, message.keep);
  return {};
}

void Shovel::on_delivery(const Incoming& message) {
  // An ignored delivery would be acknowledged together with later ones, and so be lost.
  if (phase_ != Phase::running && phase_ != Phase::closing && !is_ending())
    return fail(End::source, "it delivered a message that was not asked for");
  const Endpoint* to = endpoint(End::destination);
  if (to == nullptr || !to->running()) return;  // both ends are being closed
  // No later delivery is acknowledged, so this one returns to the source.
  if (is_ending() && definition_.ack_mode != AckMode::no_ack) return;
  delivered_at_ = now_;
  if (!stream_ || follows_place(message)) forward(message);
}

bool Shovel::follows_place(const Incoming& message) {
  const StreamProgress::Verdict verdict = stream_->on_delivery(message);
  if (verdict == StreamProgress::Verdict::skip)
    client(End::source).send(amqp::BasicAck{message.tag, false});
  if (verdict == StreamProgress::Verdict::replaced) {
    host_.forget_stream();
    fail(End::source, "the stream has been replaced, and is read from the starting point");
  }
  return verdict == StreamProgress::Verdict::forward;
}

void Shovel::forward(const Incoming& message) {
  const Endpoint* to = endpoint(End::destination);
  if (batches_) {
    if (left_ && batches_->size() >= *left_) return endpoint(End::source)->requeue(message.tag);
    keep_for_commit(message);
    if (left_ == batches_->size()) endpoint(End::source)->stop_consuming();
    return;
  }
  // A message that is too large and all later ones stay unacknowledged until settle() stops.
  if (is_held_up(to)) return;
  if (source_awaits_acks_ && left_ &&
      (!surplus_.empty() ||
       unsettled_.sent() + unsettled_.accepted() + unsettled_.refused() >= *left_)) {
    if (surplus_.size() >= prefetch_) return fail(End::source, "it ignores the prefetch limit");
    return surplus_.push_back(message.tag);
  }
  if (const auto sent = publish(message); !sent) return fail(End::source, sent.error().text);
  if (is_held_up(to)) {
    // Without acknowledgements, every further delivery would be lost.
    if (definition_.ack_mode == AckMode::no_ack) fail(End::destination, to->too_large());
    return;
  }
  ++published_;
  ++forwarded_;
  if (definition_.ack_mode == AckMode::no_ack) {
    if (left_ && *left_ > 0) --*left_;
    return;
  }
  unsettled_.add(message.tag);
  if (stream_ && definition_.ack_mode == AckMode::on_confirm)
    host_.note_offset(stream_->last_offset());
  if (definition_.ack_mode == AckMode::on_publish) unsettled_.settle(published_, false, true);
}

void Shovel::on_confirm(std::uint64_t number, bool multiple, bool accepted) {
  if (!unsettled_.settle(number, multiple, accepted))
    fail(End::destination, "it confirmed a message that it was not sent");
}

void Shovel::acknowledge(std::size_t most) {
  const std::size_t before = unsettled_.accepted();
  const auto tag = unsettled_.take_accepted(most);
  if (!tag) return;
  if (left_) *left_ -= before - unsettled_.accepted();
  if (Amqp10Endpoint* source = amqp10_end(End::source);
      source != nullptr && left_ && *left_ < prefetch_)
    source->lower_prefetch(static_cast<std::uint16_t>(*left_));
  if (stream_) stream_->on_acknowledged(*tag);
  endpoint(End::source)->acknowledge(*tag);
}

/// The place in a stream and the count of `src-delete-after` cannot pass an unconfirmed message.
void Shovel::acknowledge_confirmed() {
  acknowledge(std::numeric_limits<std::size_t>::max());
  if (!stream_ && !left_ && !speaks_amqp10(End::source)) acknowledge_each();
}

/// The source sends another message for each acknowledgement. The final messages are therefore
/// acknowledged only when the destination has them all, so that the shovel takes no message that
/// should stay in the source. That would stall a queue with message groups. AMQP 1.0 does not need
/// it, because its link can get less credit.
void Shovel::settle() {
  if (phase_ != Phase::running) return;
  if (batches_) return left_ == 0U ? finish() : commit_next();
  // The shovel stops at a message that is too large only when the earlier ones have arrived.
  // Otherwise each new attempt would send them again.
  if (const Endpoint* to = endpoint(End::destination);
      is_held_up(to) && unsettled_.sent() == 0 && unsettled_.refused() == 0 && to->unsent() == 0 &&
      (!left_ || *left_ > unsettled_.accepted())) {
    acknowledge(std::numeric_limits<std::size_t>::max());
    return fail(End::destination, to->too_large());
  }
  if (unsettled_.has_overtaken()) acknowledge_each();
  if (!left_) return acknowledge(std::numeric_limits<std::size_t>::max());
  if (*left_ <= unsettled_.accepted()) return finish();
  if (source_awaits_acks_ || speaks_amqp10(End::source)) return acknowledge(*left_);
  if (*left_ > prefetch_) acknowledge(*left_ - prefetch_);
}

/// A commit frees the prefetch window, so the final messages wait for each other as in settle(),
/// unless the source sends no more.
void Shovel::commit_next() {
  if (batches_->idle_for(now_) >= kIdle / 2) source_awaits_acks_ = true;
  const bool withholds =
      left_ && batches_->size() < *left_ && !source_awaits_acks_ && !batches_->is_full();
  commit(withholds ? *left_ - std::min<std::uint64_t>(*left_, prefetch_) : batches_->size());
}

void Shovel::on_moves_in_doubt(std::size_t count) {
  if (left_) *left_ -= std::min<std::uint64_t>(*left_, count);
}

/// The consumer has been cancelled if all messages are here, but a refused one must come again.
void Shovel::on_switch_to_confirms(std::size_t count) {
  if (left_ != count) return;
  if (client(End::source).calling()) return fail(End::source, "it has not answered in time");
  source_awaits_acks_ = true;
  begin_consuming(consumer(), {});
}

/// Requeues refused messages after a pause. Otherwise a full destination would make the same
/// messages circulate as fast as both brokers allow.
void Shovel::return_refused() {
  if (unsettled_.refused() == 0 || now_ - returned_at_ < kRefusedPause) return;
  if (stream_) return read_refused_again();
  returned_at_ = now_;
  refused_ += requeue_refused();
  // The acknowledgement of a later delivery would include these.
  for (const std::uint64_t tag : surplus_) client(End::source).requeue(tag);
  surplus_.clear();
}

/// A stream would skip a message that is requeued, so the shovel subscribes again at its place.
void Shovel::read_refused_again() {
  if (unsettled_.sent() != 0) return;
  returned_at_ = now_;
  refused_ += unsettled_.refused();
  acknowledge(std::numeric_limits<std::size_t>::max());
  for (const std::uint64_t tag : unsettled_.take_each_accepted()) {
    stream_->on_overtaken(tag);
    if (left_ && *left_ > 1) --*left_;
  }
  leave();
  start(now_);
}

/// With queue-length, other consumers may have taken some of the counted messages, so an empty
/// queue also ends the shovel. A queue that has messages and sends none waits for acknowledgements.
void Shovel::look_for_end() {
  const bool ends_when_empty =
      definition_.source.delete_after.kind == DeleteAfter::Kind::queue_length;
  const bool withholds_acks = left_ && unsettled_.accepted() > 0 && !speaks_amqp10(End::source);
  if (phase_ != Phase::running || now_ - delivered_at_ < kIdle || unsettled_.sent() > 0 ||
      unsettled_.refused() > 0 || is_held_up(endpoint(End::destination)) ||
      (!ends_when_empty && !withholds_acks) || client(End::source).calling())
    return;
  amqp::QueueDeclare look;
  look.queue = queue_;
  look.passive = true;
  const Millis since = delivered_at_ = now_;
  client(End::source)
      .call<amqp::QueueDeclareOk>(
          look, [this, since, ends_when_empty](const amqp::QueueDeclareOk& ok) {
            if (is_ending() || delivered_at_ != since || unsettled_.sent() > 0) return;
            if (ok.message_count == 0 && ends_when_empty) return finish();
            if (ok.message_count > 0 && unsettled_.accepted() > 0) source_awaits_acks_ = true;
          });
}

void Shovel::finish() {
  if (definition_.ack_mode == AckMode::no_ack && !speaks_amqp10(End::source)) {
    Client& source = client(End::source);
    if (source.calling()) return;  // the next tick retries
    phase_ = Phase::closing;
    // Deliveries in flight have already left the queue, so they are forwarded too.
    return source.call<amqp::BasicCancelOk>(amqp::BasicCancel{kConsumerTag, false},
                                            [this](const amqp::BasicCancelOk&) { close_ends(); });
  }
  endpoint(End::source)->stop_consuming();
  acknowledge(std::numeric_limits<std::size_t>::max());
  close_ends();
}

}  // namespace warren::shovel
