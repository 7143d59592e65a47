#include "node/protocols/amqp10/incoming_link.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/clients/gathered_body.h"

namespace warren::amqp10 {

void IncomingLink::accept_messages(std::uint32_t credit, std::uint64_t message_max,
                                   const Value& properties) {
  full_credit_ = credit;
  delivery_count_ = request().initial_delivery_count.value_or(0);
  Attach answer;
  answer.max_message_size = message_max_ = message_max;
  answer.properties = properties;
  accept(answer);
  grant();
}

void IncomingLink::grant() {
  Flow flow;
  flow.handle = handle();
  flow.delivery_count = delivery_count_;
  if (!withheld_) credit_ = full_credit_;
  flow.link_credit = withheld_ ? 0 : credit_;
  session().send_flow(flow);
}

void IncomingLink::withhold_credit(bool withheld) {
  if (std::exchange(withheld_, withheld) != withheld && attached()) grant();
}

void IncomingLink::on_flow(const Flow& flow) {
  // A sender that has given its credit back by advancing the count needs new credit.
  const std::uint32_t count = flow.delivery_count.value_or(delivery_count_);
  const bool advanced = !in_delivery_ && count != delivery_count_;
  if (advanced) delivery_count_ = count;
  if (flow.echo || advanced) grant();
}

void IncomingLink::on_transfer(const Transfer& transfer) {
  if (!in_delivery_ && !begin_delivery(transfer)) return;
  if (transfer.delivery_id.value_or(delivery_id_) != delivery_id_)
    return fail(Fault{condition::kInvalidField,
                      fmt::format("delivery {} began before delivery {} was complete",
                                  *transfer.delivery_id, delivery_id_)});
  if (const std::size_t size = parts_.size() + transfer.payload.size(); size > message_max_)
    return session().fail({condition::kMessageSize,
                           fmt::format("message size ({} bytes) > maximum message size ({} bytes)",
                                       size, message_max_)});
  settled_ = settled_ || transfer.settled;
  in_delivery_ = transfer.more && !transfer.aborted;
  if ((in_delivery_ || !parts_.empty()) && !add_part(transfer.payload)) return;
  if (in_delivery_) return;
  ++delivery_count_;
  overdrawn_ = credit_ == 0;
  credit_ -= overdrawn_ ? 0 : 1;
  if (credit_ <= full_credit_ / 2 && !withheld_) grant();
  const auto id = settled_ ? std::nullopt : std::optional(delivery_id_);
  if (transfer.aborted)
    drop_parts();
  else if (parts_.empty())
    on_message(transfer.payload, id);
  else if (parts_.size() < broker::GatheredBody::kLargeBytes)
    on_message(drop_parts(), id);
  else
    on_large_message(std::make_shared<const std::string>(drop_parts()), id);
}

bool IncomingLink::begin_delivery(const Transfer& transfer) {
  if (!transfer.delivery_id) {
    fail(Fault{condition::kInvalidField, "the first transfer of a delivery needs a delivery-id"});
    return false;
  }
  if (transfer.message_format != 0) {
    fail(Fault{condition::kNotImplemented,
               fmt::format("message-format {} not supported", transfer.message_format)});
    return false;
  }
  delivery_id_ = *transfer.delivery_id;
  settled_ = false;
  return true;
}

bool IncomingLink::add_part(std::string_view part) {
  Connection& connection = session().connection();
  const std::uint64_t most =
      std::max<std::uint64_t>(64 << 20, 2 * connection.options().message_max);
  if (connection.partial_bytes + part.size() > most) {
    connection.fail(
        {condition::kResourceLimit,
         fmt::format("the incomplete messages of this connection exceed {} bytes", most)});
    return false;
  }
  connection.partial_bytes += part.size();
  broker::reserve_gathered(parts_, part.size(), message_max_);
  parts_.append(part);
  return true;
}

void IncomingLink::leave(const Then& then) {
  drop_parts();
  then();
}

std::string IncomingLink::drop_parts() {
  Connection& connection = session().connection();
  connection.partial_bytes -= parts_.size();
  if (parts_.empty()) return {};
  broker::PublishAdmission& admission = connection.admission();
  connection.partial_bytes == 0 ? admission.end_body()
                                : admission.note_partial(connection.partial_bytes);
  if (connection.partial_bytes <= broker::kLargeBodyBytes) admission.end_large_body();
  return std::exchange(parts_, {});
}

FieldTable IncomingLink::describe() const {
  FieldTable row = Link::describe();
  set_number(row, "max_message_size", message_max_);
  set_number(row, "delivery_count", delivery_count_);
  set_number(row, "credit", withheld_ ? 0 : credit_);
  return row;
}

}  // namespace warren::amqp10
