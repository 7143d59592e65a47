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
    if (room_ == 0 && dead_lettering_limit()) {
      ask_for_room();
      break;
    }
    const std::string& exchange = waiting_.begin()->second.exchange;
    exchanges_.contains(exchange) ? publish_first() : declare_exchange(exchange);
  }
}

std::optional<std::uint64_t> OutwardLane::dead_lettering_limit() const {
  const auto found = context_.estate->queues.find(options_.queue);
  if (found == context_.estate->queues.end()) return std::nullopt;
  const json::object &arguments = found->second.arguments, &policy = found->second.policy;
  if (found->second.type != "classic" ||
      (text_in(arguments, "x-overflow") != "reject-publish-dlx" &&
       text_in(policy, "overflow") != "reject-publish-dlx"))
    return std::nullopt;
  const auto limit_in = [](const json::object& settings, std::string_view key) {
    return settings.contains(key) ? number_in(settings, key) : UINT64_MAX;
  };
  return std::min(limit_in(arguments, "x-max-length"), limit_in(policy, "max-length"));
}

void OutwardLane::ask_for_room() {
  if (!unconfirmed_.empty() || context_.env.steady_ms() < ask_at_) return;
  amqp::QueueDeclare look;
  look.queue = options_.queue.name;
  look.passive = true;
  old_->call<amqp::QueueDeclareOk>(look, [this](const amqp::QueueDeclareOk& queue) {
    const std::uint64_t limit = dead_lettering_limit().value_or(UINT64_MAX);
    room_ = limit - std::min<std::uint64_t>(limit, queue.message_count);
    if (room_ != 0) return;
    ask_at_ = context_.env.steady_ms() + kRefusedRetryMs;
    error_ = "the queue of the old broker is full";
  });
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
  const bool makes_dead_letters = !accepted && dead_lettering_limit();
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
