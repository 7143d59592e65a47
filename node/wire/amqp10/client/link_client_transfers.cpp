// Flow control, transfers and dispositions of a LinkClient.

#include <algorithm>
#include <array>
#include <utility>

#include "base/bytes.h"
#include "node/wire/amqp10/client/link_client.h"

namespace warren::amqp10 {

namespace {

std::uint32_t serial_or(const Value& value, std::uint32_t otherwise) {
  return static_cast<std::uint32_t>(value.as_unsigned().value_or(otherwise));
}

/// Returns what is left of an allowance that the broker gave when it had counted up to `seen`.
std::uint32_t allowance_left(std::uint32_t given, std::uint32_t seen, std::uint32_t own) {
  return given - std::min(given, own - seen);
}

}  // namespace

void LinkClient::on_flow(Reader fields) {
  const std::uint32_t seen = serial_or(fields.next(), 0);
  broker_window_ = allowance_left(serial_or(fields.next(), 0), seen, next_outgoing_);
  fields.skip(2);
  const bool of_link = !fields.next().is_null();
  const Value count = fields.next(), credit = fields.next();
  fields.skip(1);
  const bool drain = fields.next().as_bool() == true, echo = fields.next().as_bool() == true;
  if (of_link && options_.sends)
    credit_ = allowance_left(serial_or(credit, 0), serial_or(count, 0), delivery_count_);
  send_waiting();
  if (state_ != State::attached) return;
  const bool drains = of_link && drain && options_.sends && waiting_.empty();
  if (drains) delivery_count_ += std::exchange(credit_, 0);
  if (drains || echo) send_flow(drains);
}

void LinkClient::send_flow(bool drain) {
  frame(kFlowCode, [&](Writer& w) {
    w.uint(next_incoming_).uint(kOwnWindow).uint(next_outgoing_).uint(kOwnWindow);
    w.uint(0).uint(delivery_count_).uint(credit_);
    if (drain) w.null().boolean(true);
  });
}

// ---- sending ------------------------------------------------------------------------------------

void LinkClient::send(std::string_view message) {
  if (state_ != State::attached) return;
  if (credit() > 0 && broker_window_ > 0) {
    const std::size_t sent = send_part(message, true);
    if (sent == message.size()) return;
    front_sent_ = sent;
  }
  waiting_.emplace_back(message);
  backlog_ += message.size();
  send_waiting();
}

void LinkClient::send_waiting() {
  while (!waiting_.empty() && broker_window_ > 0 && (front_sent_ > 0 || credit_ > 0)) {
    const std::string_view message = waiting_.front();
    front_sent_ += send_part(message.substr(front_sent_), front_sent_ == 0);
    if (front_sent_ < message.size()) continue;
    backlog_ -= std::exchange(front_sent_, 0);
    waiting_.pop_front();
  }
  if (state_ != State::flushing || !waiting_.empty()) return;
  await(State::ending);
  frame(kEndCode, [](Writer&) {});
}

std::size_t LinkClient::send_part(std::string_view rest, bool first) {
  constexpr std::size_t kTransferFrontMax = 64;
  const std::string_view part = rest.substr(0, frame_max_ - kTransferFrontMax);
  if (first) {
    --credit_;
    ++delivery_count_;
    ++deliveries_;
    if (!options_.settled) unanswered_.push_back(true);
  }
  --broker_window_;
  ++next_outgoing_;
  const auto id = static_cast<std::uint32_t>(deliveries_ - 1);
  std::array<char, sizeof id> tag{};
  store_be(tag.data(), id);
  const auto fill = [&](Writer& w) {
    w.uint(0).uint(id).binary({tag.data(), tag.size()}).uint(0).boolean(options_.settled);
    if (part.size() < rest.size()) w.boolean(true);
  };
  frame(kTransferCode, fill, part);
  return part.size();
}

void LinkClient::on_disposition(Reader fields) {
  const bool from_receiver = fields.next().as_bool() == true;
  const std::uint32_t first = serial_or(fields.next(), 0), last = serial_or(fields.next(), first);
  const bool settled = fields.next().as_bool() == true;
  const Value outcome = fields.next();
  const std::uint64_t state = outcome.descriptor_code().value_or(kReceivedCode);
  if (!from_receiver || (!settled && state == kReceivedCode)) return;
  if (!settled)
    frame(kDispositionCode,
          [&](Writer& w) { w.boolean(false).uint(first).uint(last).boolean(true); });
  // The range is taken as distances from the oldest message without an outcome.
  const std::uint64_t oldest = deliveries_ - unanswered_.size();
  const auto distance = [oldest](std::uint32_t id) -> std::int64_t {
    return static_cast<std::int32_t>(id - static_cast<std::uint32_t>(oldest));
  };
  const std::int64_t end = std::min(distance(last) + 1, std::int64_t{std::ssize(unanswered_)});
  for (std::int64_t i = std::max<std::int64_t>(0, distance(first));
       i < end && state_ != State::over; ++i) {
    const auto at = static_cast<std::size_t>(i);
    if (std::exchange(unanswered_[at], false))
      handler_.on_outcome(oldest + at + 1, state == kAcceptedCode);
  }
  while (!unanswered_.empty() && !unanswered_.front()) unanswered_.pop_front();
  if (state == kRejectedCode) on_rejected(outcome.items().next());
}

// ---- receiving ----------------------------------------------------------------------------------

void LinkClient::on_transfer(Reader fields, std::string_view payload) {
  ++next_incoming_;
  fields.skip(1);
  const Value id = fields.next();
  fields.skip(3);
  const bool more = fields.next().as_bool() == true;
  fields.skip(3);
  const bool aborted = fields.next().as_bool() == true;
  if (!std::exchange(in_message_, more && !aborted)) {
    if (deliveries_ == 0) first_delivery_id_ = serial_or(id, 0);
    if (id.as_unsigned() != static_cast<std::uint32_t>(first_delivery_id_ + deliveries_))
      return fail("the broker skipped or repeated a delivery-id");
    if (credit_ == 0) return fail("the broker sent a message without credit");
    --credit_;
    ++delivery_count_;
    ++deliveries_;
  }
  if (partial_.size() + payload.size() > kMessageMax)
    return fail("the broker sent a message of more than " + std::to_string(kMessageMax) + " bytes");
  if (more || !partial_.empty()) payload = partial_.append(payload);
  if (in_message_) return;
  if (!aborted)
    handler_.on_message(deliveries_, payload);
  else if (!options_.settled)
    released_.insert(deliveries_);  // An aborted delivery is settled already.
  if (!partial_.empty()) std::string().swap(partial_);
  if (aborted || (options_.settled && credit_ <= prefetch_ / 2)) renew_credit();
}

void LinkClient::set_prefetch(std::uint32_t window) {
  prefetch_ = window;
  renew_credit();
}

void LinkClient::renew_credit() {
  const std::uint64_t held =
      options_.settled ? 0 : deliveries_ - accepted_up_to_ - released_.size();
  if (state_ != State::attached || held + credit_ >= prefetch_) return;
  credit_ = static_cast<std::uint32_t>(prefetch_ - held);
  send_flow();
}

void LinkClient::dispose(std::uint64_t first, std::uint64_t last, Code outcome) {
  if (first > last) return;
  frame(kDispositionCode, [&](Writer& w) {
    w.boolean(true).uint(static_cast<std::uint32_t>(first_delivery_id_ + first - 1));
    w.uint(static_cast<std::uint32_t>(first_delivery_id_ + last - 1)).boolean(true);
    const auto state = w.described(std::uint64_t{outcome}).begin_list();
    w.end_fields(state);
  });
}

void LinkClient::accept_up_to(std::uint64_t number) {
  if (state_ != State::attached || number <= accepted_up_to_) return;
  while (!released_.empty() && *released_.begin() <= number) {
    dispose(accepted_up_to_ + 1, *released_.begin() - 1, kAcceptedCode);
    accepted_up_to_ = *released_.begin();
    released_.erase(released_.begin());
  }
  dispose(accepted_up_to_ + 1, number, kAcceptedCode);
  accepted_up_to_ = number;
  renew_credit();
}

void LinkClient::release(std::uint64_t number) {
  if (state_ != State::attached || number <= accepted_up_to_) return;
  dispose(number, number, kReleasedCode);
  released_.insert(number);
  while (released_.erase(accepted_up_to_ + 1) != 0) ++accepted_up_to_;
  renew_credit();
}

}  // namespace warren::amqp10
