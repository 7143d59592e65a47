#include "node/protocols/amqp10/deliveries.h"

#include "node/message/added_headers.h"
#include "node/protocols/amqp10/connection.h"
#include "node/wire/amqp10/message/conversion.h"

namespace warren::amqp10 {
namespace {

/// Larger frames would hold the frames of other sessions back for longer.
constexpr std::uint32_t kOutgoingFrameMax = 1 << 20;

std::size_t payload_max_of(const Connection& connection) {
  return std::min(connection.frame_max(), kOutgoingFrameMax) - kTransferFrontBytes;
}

broker::Settle settlement_of(const Disposition& disposition) {
  using broker::Settle;
  if (disposition.outcome == Outcome::accepted) return Settle::ack;
  if (disposition.outcome == Outcome::rejected) return Settle::failed_reject;
  if (disposition.undeliverable_here)
    return disposition.delivery_failed ? Settle::failed_reject : Settle::reject;
  return disposition.delivery_failed ? Settle::failed : Settle::requeue;
}

Disposition settled_by_sender(Disposition disposition) {
  disposition.receiver = false;
  disposition.settled = true;
  return disposition;
}

/// Returns "" if the client expects no answer.
std::string answer_frame(std::uint16_t channel, const Disposition& disposition) {
  std::string frame;
  if (!disposition.settled) append_frame(frame, channel, settled_by_sender(disposition));
  return frame;
}

}  // namespace

void Deliveries::send_held(std::uint32_t handle, std::uint64_t tag, bool settled, bool acknowledge,
                           const Payload& payload) {
  last_tag_ = tag;
  send(handle, tag, settled, acknowledge, payload);
}

void Deliveries::note_sent(std::uint64_t tag) {
  if (to_acknowledge_.empty() || to_acknowledge_.back().second + 1 != tag)
    to_acknowledge_.emplace_back(tag, tag);
  to_acknowledge_.back().second = tag;
}

void Deliveries::send_unheld(std::uint32_t handle, const Payload& payload) {
  send(handle, 0, true, false, payload);
}

void Deliveries::send(std::uint32_t handle, std::uint64_t tag, bool settled, bool acknowledge,
                      const Payload& payload) {
  const std::size_t size = payload.front.size() + payload.body.size() + payload.back.size();
  if (tag != 0 && !blocked() && size <= payload_max_of(connection_)) [[likely]] {
    write_frame(handle, tag, settled, false, {payload.front, payload.body, payload.back},
                payload.block);
    if (acknowledge) note_sent(tag);
  } else {
    backlog_.push_back({handle,
                        tag,
                        settled,
                        acknowledge,
                        std::string(payload.front),
                        payload.body,
                        std::string(payload.back),
                        {payload.block == nullptr ? BlockRef() : *payload.block,
                         connection_.output().account().get()}});
    write_backlog();
  }
  if (blocked()) subscriptions_.hold_back(true);
  connection_.touch();
}

void Deliveries::write_frame(std::uint32_t handle, std::uint64_t tag, bool settled, bool more,
                             const Pieces& pieces, const BlockRef* block) {
  const auto& [front, body, back] = pieces;
  const std::size_t size = front.size() + body.size() + back.size();
  const TransferFront fields{channel_, handle, static_cast<std::uint32_t>(tag - 1), settled, more};
  OutputBuffer& out = connection_.output();
  const bool shares = body.size() >= OutputBuffer::kShareFrom;
  char* at = out.reserve(kTransferFrontBytes + (shares ? front.size() : size));
  write_transfer_front(at, fields, size);
  at += kTransferFrontBytes;
  at += front.copy(at, front.size());  // With g++ 12, std::ranges::copy copies byte by byte.
  if (shares) {
    out.append_shared(*block, body);
    if (!back.empty()) out.append(back);
  } else {
    at += body.copy(at, body.size());
    back.copy(at, back.size());
  }
  --window_;
  ++next_outgoing_id_;
}

void Deliveries::write_backlog() {
  while (window_ != 0 && !backlog_.empty()) {
    Unsent& next = backlog_.front();
    // A held message begins at once, because its id is taken and no later one may overtake it.
    if ((next.tag == 0 || next.sent != 0) && !connection_.output_open())
      return connection_.starve();
    if (next.tag == 0) last_tag_ = next.tag = subscriptions_.take_tag();
    Pieces pieces{next.front, next.body, next.back};
    std::size_t skip = next.sent, room = payload_max_of(connection_);
    for (std::string_view& piece : pieces) {
      const std::size_t skipped = std::min(skip, piece.size());
      piece = piece.substr(skipped, room);
      skip -= skipped;
      room -= piece.size();
      next.sent += piece.size();
    }
    const bool more = next.sent < next.front.size() + next.body.size() + next.back.size();
    write_frame(next.handle, next.tag, next.settled, more, pieces, &next.block.ref());
    if (more) continue;
    if (next.acknowledge) note_sent(next.tag);
    backlog_.pop_front();
  }
}

std::size_t Deliveries::backlog_bytes() const {
  std::size_t bytes = 0;
  for (const Unsent& one : backlog_)
    bytes += one.front.size() + one.body.size() + one.back.size() - one.sent;
  return bytes;
}

void Deliveries::forget(std::uint32_t handle) {
  std::erase_if(backlog_, [handle](const Unsent& unsent) { return unsent.handle == handle; });
}

void Deliveries::wait_for_room(std::uint32_t handle) {
  waiting_links_.insert(handle);
  if (!connection_.output_open()) connection_.starve();
}

void Deliveries::take_waiting_links(std::vector<std::uint32_t>& handles) {
  if (!backlog_.empty()) return;
  handles.insert(handles.end(), waiting_links_.begin(), waiting_links_.end());
  waiting_links_.clear();
}

void Deliveries::set_window(std::uint32_t next_incoming_id, std::uint32_t incoming_window) {
  window_ = remaining_of(incoming_window, next_incoming_id, next_outgoing_id_);
  write_backlog();
  subscriptions_.hold_back(blocked());
}

void Deliveries::on_disposition(const Disposition& disposition) {
  if (!disposition.receiver || (!disposition.settled && disposition.outcome == Outcome::none))
    return;
  finish_settlement();
  const auto tag_of = [this](std::uint32_t id) {
    const auto age = static_cast<std::int32_t>(next_delivery_id() - id);
    return static_cast<std::int64_t>(last_tag_) + 1 - age;
  };
  const std::int64_t first = std::max<std::int64_t>(tag_of(disposition.first), 1);
  const std::int64_t last = tag_of(disposition.last);
  acknowledge_sent();  // the range may include settled deliveries
  if (first <= last) {
    const auto from = static_cast<std::uint64_t>(first), to = static_cast<std::uint64_t>(last);
    const broker::Settle how = settlement_of(disposition);
    broker::LongSettlement& slices = subscriptions_.long_settlement();
    if (slices.is_long(from, to)) {
      late_answer_ = answer_frame(channel_, disposition);
      return slices.start({from, to, how, 0, added_headers(disposition)},
                          [this] { finish_settlement(); });
    }
    subscriptions_.settle_between(from, to, how, added_headers(disposition));
  }
  if (!disposition.settled) connection_.send(channel_, settled_by_sender(disposition));
}

void Deliveries::finish_settlement() {
  if (subscriptions_.is_settling()) subscriptions_.long_settlement().finish();
  if (late_answer_.empty()) return;
  connection_.output().append(std::exchange(late_answer_, {}));
  connection_.touch();
}

/// Returns the annotations of a modified outcome as encoded headers.
std::string Deliveries::added_headers(const Disposition& disposition) {
  if (disposition.annotations.type() != Type::map) return {};
  FieldTable table = annotations_to_headers(disposition.annotations);
  // A timestamp of AMQP 0-9-1 would lose the milliseconds.
  if (const auto time = disposition.annotations.find(broker::kDeliveryTimeHeader).as_timestamp();
      time && follows_4_3(connection_.broker()))
    table.set(std::string(broker::kDeliveryTimeHeader), FieldValue(*time));
  std::string headers = table.encode();
  if (headers.size() <= broker::kAddedHeadersBytesMax) return headers;
  if (!std::exchange(warned_, true))
    connection_.broker().log().warning(
        LogArea::connection,
        "AMQP 1.0 connection {}: the annotations of a modified outcome were dropped, because they "
        "exceed {} bytes",
        connection_.name(), broker::kAddedHeadersBytesMax);
  return {};
}

void Deliveries::acknowledge_sent() {
  for (const auto& [first, last] : to_acknowledge_)
    subscriptions_.settle_between(first, last, broker::Settle::ack);
  to_acknowledge_.clear();
}

void Deliveries::tell_released(std::span<const std::uint64_t> tags) {
  Disposition released;
  released.outcome = Outcome::released;
  for (std::size_t i = 0; i < tags.size(); ++i) {
    released.last = static_cast<std::uint32_t>(tags[i] - 1);
    if (i == 0 || tags[i - 1] + 1 != tags[i]) released.first = released.last;
    if (i + 1 == tags.size() || tags[i] + 1 != tags[i + 1]) connection_.send(channel_, released);
  }
}

void Deliveries::flush() {
  write_backlog();
  acknowledge_sent();
  subscriptions_.hold_back(blocked());
}

}  // namespace warren::amqp10
