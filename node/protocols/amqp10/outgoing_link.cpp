#include "node/protocols/amqp10/outgoing_link.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace warren::amqp10 {

void OutgoingLink::on_flow(const Flow& flow) {
  if (flow.link_credit)
    credit_ = remaining_of(*flow.link_credit, flow.delivery_count.value_or(0), delivery_count_);
  drain_ = flow.drain;
  echo_ = echo_ || flow.echo;
  on_credit();
}

bool OutgoingLink::use_credit(std::size_t message_size) {
  if (const std::uint64_t most = request().max_message_size; most != 0 && message_size > most) {
    credit_ = 0;
    session().fail_later({condition::kMessageSize,
                          fmt::format("message size ({} bytes) > maximum message size ({} bytes)",
                                      message_size, most)});
    return false;
  }
  --credit_;
  ++delivery_count_;
  return true;
}

void OutgoingLink::answer_flow(bool exhausted, broker::Figure available) {
  const bool drained = drain_ && exhausted;
  if (!std::exchange(echo_, false) && !drained) return;
  Flow flow;
  flow.drain = drain_;
  if (drained) {
    delivery_count_ += std::exchange(credit_, 0);
    drain_ = false;
  }
  flow.handle = handle();
  flow.delivery_count = delivery_count_;
  flow.link_credit = credit_;
  if (const auto count = available.value())
    flow.available = static_cast<std::uint32_t>(std::min<std::uint64_t>(*count, UINT32_MAX));
  session().send_flow(flow);
}

void OutgoingLink::tell_active(bool active) {
  Flow flow;
  flow.handle = handle();
  flow.delivery_count = delivery_count_;
  flow.link_credit = credit_;
  flow.active = active;
  session().send_flow(flow);
}

FieldTable OutgoingLink::describe() const {
  FieldTable row = Link::describe();
  set_number(row, "max_message_size", request().max_message_size);
  if (request().max_message_size == 0) row.set("max_message_size", FieldValue("unlimited"));
  set_number(row, "delivery_count", delivery_count_);
  set_number(row, "credit", credit_);
  return row;
}

}  // namespace warren::amqp10
