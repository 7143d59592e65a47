#include "node/migration/queues/outward_lane.h"

#include <algorithm>
#include <utility>

#include "node/message/properties.h"
#include "node/migration/mqtt/session_queues.h"
#include "node/migration/queues/arrival.h"

namespace warren::migration {

namespace {

constexpr Millis kRefusedRetryMs = 250;

/// Any other exchange, or a CC header, could route the message to further queues again.
bool fits_default_exchange(const shovel::Incoming& message, std::string_view queue) {
  amqp::PropertiesScan scan;
  return message.exchange.empty() && message.routing_key == queue &&
         amqp::scan_properties(message.properties, scan) && !scan.has_extra_keys;
}

}  // namespace

/// The consumer that was seen before the lock may have been an earlier lane.
void OutwardLane::on_locked() {
  amqp::QueueDeclare look;
  look.queue = options_.queue.name;
  look.passive = true;
  old_->call<amqp::QueueDeclareOk>(look, [this](const amqp::QueueDeclareOk& queue) {
    if (options_.needs_old_consumer && queue.consumer_count == 0) return stop();
    old_->call<amqp::ConfirmSelectOk>(amqp::ConfirmSelect{},
                                      [this](const auto&) { begin_taking(); });
  });
}

void OutwardLane::on_message(const shovel::Incoming& message) {
  const std::string& queue = options_.queue.name;
  Message kept{
      message.tag,
      fits_default_exchange(message, queue) ? "" : return_exchange(queue, message.exchange),
      std::string(message.routing_key),
      std::string(message.properties),
      message.keep ? message.keep : Block::copy_of(message.body),
      RepeatDetector::fingerprint(message)};
  if (tally_.repeats.may_be_repeat(kept.fingerprint, message.redelivered))
    tally_.bound.note_repeats(Side::here, 1);
  if (queue_kind(queue, "", false) == QueueKind::mqtt && has_mqtt_proxy(*context_.estate))
    kept.properties = properties_for_proxy(message.properties);
  bytes_ += kept.bytes();
  ++unadmitted_;
  waiting_.emplace(message.tag, std::move(kept));
}

void OutwardLane::advance() {
  constexpr Millis kPatienceMs = 5000;
  constexpr std::string_view kBlocked = "the old broker has blocked publishing";
  if (!is_running()) return;
  if (old_->link().is_blocked() && (held() != 0 || is_opening()))
    error_ = kBlocked;
  else if (error_ == kBlocked)
    error_.clear();
  if (is_resting()) {
    retry_at_ = 0;
    room_ = 0;
  }
  if (is_stopping() && !error_.empty() && idle_ms() > kPatienceMs) return fail(error_);
  if (unadmitted_ != 0 && tally_.bound.admit(Side::here, unadmitted_)) unadmitted_ = 0;
  while (waiting_.size() > unadmitted_ && old_->can_call()) {
    if (retry_at_ != 0 && (!unconfirmed_.empty() || context_.env.steady_ms() < retry_at_)) break;
    if (must_ask_for_room()) {
      ask_for_room();
      break;
    }
    const std::string& exchange = waiting_.begin()->second.exchange;
    exchanges_.contains(exchange) ? publish_first() : declare_exchange(exchange);
  }
}

std::optional<OutwardLane::RefusingLimit> OutwardLane::refusing_limit() const {
  const auto found = context_.estate->queues.find(options_.queue);
  if (found == context_.estate->queues.end()) return std::nullopt;
  const OldQueue& queue = found->second;
  const auto has_overflow = [&queue](std::string_view mode) {
    return text_in(queue.arguments, "x-overflow") == mode ||
           text_in(queue.policy, "overflow") == mode;
  };
  const bool makes_dead_letters = queue.type == "classic" && has_overflow("reject-publish-dlx");
  if (!makes_dead_letters && !has_overflow("reject-publish")) return std::nullopt;
  const auto limit_in = [](const json::object& settings, std::string_view key) {
    return settings.contains(key) ? number_in(settings, key) : UINT64_MAX;
  };
  return RefusingLimit{
      std::min(limit_in(queue.arguments, "x-max-length"), limit_in(queue.policy, "max-length")),
      std::min(limit_in(queue.arguments, "x-max-length-bytes"),
               limit_in(queue.policy, "max-length-bytes")),
      queue.messages == 0 ? 0 : queue.bytes / queue.messages, makes_dead_letters};
}

/// Messages that go one at a time cannot overtake a refused one.
bool OutwardLane::must_ask_for_room() const {
  if (room_ != 0) return false;
  const auto limit = refusing_limit();
  return limit && (limit->makes_dead_letters || retry_at_ == 0);
}

void OutwardLane::ask_for_room() {
  if (!unconfirmed_.empty() || context_.env.steady_ms() < ask_at_) return;
  amqp::QueueDeclare look;
  look.queue = options_.queue.name;
  look.passive = true;
  old_->call<amqp::QueueDeclareOk>(
      look, [this](const amqp::QueueDeclareOk& queue) { note_length(queue.message_count); });
}

/// The old broker does not reveal the present size of a queue. The lane therefore uses half of the
/// room that it estimates below a limit of bytes.
void OutwardLane::note_length(std::uint64_t length) {
  const RefusingLimit limit = refusing_limit().value_or(RefusingLimit());
  if (limit.makes_dead_letters && length >= limit.messages) {
    ask_at_ = context_.env.steady_ms() + kRefusedRetryMs;
    error_ = "the queue of the old broker is full";
    return;
  }
  const auto room_below = [length](std::uint64_t most) { return most - std::min(most, length); };
  const std::uint64_t message_bytes =
      1 + std::max<std::uint64_t>(limit.average_bytes, bytes_ / waiting_.size());
  room_ = std::min(room_below(limit.messages), room_below(limit.bytes / message_bytes) / 2);
  if (room_ != 0) return;
  // A quorum queue accepts one more message, and then refuses others until it is well below its
  // limit.
  room_ = 1;
  retry_at_ = std::max(retry_at_, context_.env.steady_ms());
}

void OutwardLane::declare_exchange(const std::string& name) {
  amqp::ExchangeDeclare declare;
  declare.exchange = name;
  declare.type = "fanout";
  declare.durable = declare.auto_delete = true;
  old_->call<amqp::ExchangeDeclareOk>(declare, [this, name](const auto&) {
    amqp::QueueBind bind;
    bind.queue = options_.queue.name;
    bind.exchange = name;
    old_->call<amqp::QueueBindOk>(bind, [this, name](const auto&) { exchanges_.insert(name); });
  });
}

void OutwardLane::publish_first() {
  auto entry = waiting_.extract(waiting_.begin());
  const Message& message = entry.mapped();
  const auto sent = old_->publish({0, message.exchange, message.routing_key, true, false},
                                  message.properties, message.body);
  if (!sent) return fail(sent.error().text, true);
  tally_.repeats.note_sent(message.fingerprint);
  if (room_ != 0) --room_;
  entry.key() = ++published_;
  unconfirmed_.insert(std::move(entry));
}

/// A refused message is kept for another attempt, because a return to its queue would count towards
/// its delivery limit. A refusal that makes a dead letter is a duplicate, so its pauses grow.
void OutwardLane::on_confirm(std::uint64_t number, bool multiple, bool accepted) {
  constexpr unsigned kDoublingsMax = 8;
  const bool makes_dead_letters =
      !accepted && refusing_limit().value_or(RefusingLimit()).makes_dead_letters;
  auto at = multiple ? unconfirmed_.begin() : unconfirmed_.lower_bound(number);
  for (; at != unconfirmed_.end() && at->first <= number; at = unconfirmed_.erase(at)) {
    Message& message = at->second;
    const std::uint64_t tag = message.tag;
    if (accepted) {
      bytes_ -= message.bytes();
      ++tally_.counts.returned;
      acknowledge(tag, 1, false);
    } else {
      if (makes_dead_letters) tally_.bound.note_dead_copy();
      waiting_.emplace(tag, std::move(message));
    }
  }
  if (!makes_dead_letters)
    dead_copies_ = 0;
  else if (unconfirmed_.empty())
    dead_copies_ = std::min(dead_copies_ + 1, kDoublingsMax);
  if (!accepted) {
    retry_at_ = context_.env.steady_ms() + (kRefusedRetryMs << dead_copies_);
    room_ = 0;
  }
  error_ =
      accepted ? "" : "the queue of the old broker refuses messages, perhaps because it is full";
}

}  // namespace warren::migration
