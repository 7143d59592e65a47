#include "node/federation/queue_link.h"

#include <algorithm>

namespace warren::federation {

namespace {

constexpr Millis kSamplePeriod = 400;  // a little less than the host's tick

}  // namespace

bool BacklogGauge::wants_more(std::uint64_t ready, std::uint64_t forwarded, Millis now) {
  const std::uint64_t supplied = start_.ready + (forwarded - start_.forwarded);
  const std::uint64_t taken = supplied - std::min(supplied, ready);
  if (now - start_.at < kSamplePeriod) return ready <= std::max(per_second_, 2 * taken);
  per_second_ = taken * 1000 / static_cast<std::uint64_t>(now - start_.at);
  start_ = {ready, forwarded, now};
  return ready <= per_second_;
}

const std::string& QueueLink::upstream_queue() const {
  return upstream_.queue ? *upstream_.queue : downstream_.name;
}

amqp::BasicPublish QueueLink::destination_of(std::string_view /*routing_key*/) const {
  amqp::BasicPublish method;
  method.routing_key = downstream_.name;
  method.mandatory = true;  // A message for a deleted queue would otherwise be confirmed and lost.
  return method;
}

void QueueLink::prepare() {
  has_sample_ = has_room_ = false;
  stamp_.emplace(HopStamp::QueueHop{uri().shown, downstream_.name}, upstream_.trust_user_id);
  amqp::QueueDeclare look;
  look.queue = upstream_queue();
  look.passive = true;
  client(End::upstream)
      .call<amqp::QueueDeclareOk>(
          look, [this](const amqp::QueueDeclareOk&) { on_upstream_queue(); },
          if_missing([this] { declare_upstream_queue(); }));
}

void QueueLink::declare_upstream_queue() {
  const std::string arguments = downstream_.arguments.encode();
  amqp::QueueDeclare method;
  method.queue = upstream_queue();
  method.durable = downstream_.durable;
  method.auto_delete = downstream_.auto_delete;
  method.arguments.pairs = arguments;
  client(End::upstream).call<amqp::QueueDeclareOk>(method, [this](const amqp::QueueDeclareOk&) {
    on_upstream_queue();
  });
}

void QueueLink::on_upstream_queue() {
  prepare_downstream(upstream_queue(), [this] { run(); });
}

void QueueLink::set_demand(bool has_demand) {
  if (has_demand != has_demand_) has_sample_ = has_room_ = false;
  has_demand_ = has_demand;
  allowed_until_ = forwarded() + upstream_.prefetch;
  go_on();
}

bool QueueLink::is_sample_due() const {
  // Only the connection that owns an exclusive queue may ask for its length.
  if (!has_demand_ || downstream_.exclusive) return false;
  const std::uint64_t unseen = forwarded() - sampled_forwarded_;
  if (!has_sample_ || unseen >= upstream_.prefetch) return true;
  return (unseen > 0 || sampled_ready_ > 0) && now() - sampled_at_ >= kSamplePeriod;
}

void QueueLink::sample_backlog() {
  has_sample_ = true;
  sampled_at_ = now();
  sampled_forwarded_ = forwarded();
  amqp::QueueDeclare look;
  look.queue = downstream_.name;
  look.passive = true;
  client(End::downstream).call<amqp::QueueDeclareOk>(look, [this](const amqp::QueueDeclareOk& ok) {
    sampled_ready_ = ok.message_count;
    has_room_ = gauge_.wants_more(ok.message_count, sampled_forwarded_, now());
  });
}

void QueueLink::advance() {
  if (is_free(End::downstream) && is_sample_due()) sample_backlog();
  const bool has_room = downstream_.exclusive ? forwarded() < allowed_until_ : has_room_;
  // Cancelling the consumer would delete an auto-delete queue upstream, with its messages.
  const bool wanted = has_demand_ && (has_room || (downstream_.auto_delete && consuming()));
  hold_acknowledgements(wanted && !has_room);
  if (wanted == consuming() || !is_free(End::upstream)) return;
  if (!wanted) return cancel();
  FieldTable arguments;
  arguments.set("x-priority", FieldValue(std::int64_t{-1}));
  consume(upstream_queue(), arguments, {});
}

}  // namespace warren::federation
