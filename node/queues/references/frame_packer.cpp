#include "node/queues/references/frame_packer.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "node/message/message.h"
#include "node/queues/references/entry_messages.h"

namespace warren::references {

namespace {

constexpr Millis kFirstPauseMs = 100, kLongestPauseMs = 30'000;
/// On a congested link, the report of a miss may come this long after the reference.
constexpr Millis kLateMissMs = 5'000;
/// The checksums of more bytes would hold the event loop for too long.
constexpr std::size_t kExaminedBytesMax = 8 << 20;

/// Calls `visit` with each body that may be referenced, if `bytes` are records or a log entry.
/// Bytes that only look so do no harm, because the receiver restores them exactly.
template <class Visit>
void each_large_body(std::string_view bytes, const Visit& visit) {
  if (bytes.size() < kBodyBytesMin) return;
  if (!broker::MessageView::valid(bytes))
    bytes.remove_prefix(messages_offset(bytes).value_or(bytes.size()));
  while (bytes.size() >= kBodyBytesMin && broker::MessageView::valid(bytes)) {
    const broker::MessageView message(bytes.data());
    if (may_be_referenced(message.body_size())) visit(message);
    bytes.remove_prefix(message.record_size());
  }
}

bool has_large_body(const Rope& frame) {
  bool found = false;
  frame.each(1, [&found](std::string_view piece) {
    each_large_body(piece, [&found](broker::MessageView) { found = true; });
    return !found;
  });
  return found;
}

}  // namespace

/// The state of one call of pack().
struct FramePacker::Packing {
  raft::NodeId to;
  Millis now;
  Pauses pauses;
  const LocalCopies* copies;
  std::span<const DeliveredRecord> delivered;  ///< those that have not been passed
  std::shared_ptr<const Rope> source;
  BodyWindow::FrameRef kept{};
  std::size_t examined_bytes{0};
  std::vector<Mention> mentions{};
  Packed packed{};

  void append(std::string_view bytes) {
    if (bytes.size() < kBodyBytesMin)
      packed.frame.text().append(bytes);
    else
      packed.frame.share(bytes, source);
  }
};

FramePacker::Packed FramePacker::pack(raft::NodeId to, Rope frame,
                                      std::span<const DeliveredRecord> delivered,
                                      const LocalCopies* copies, Millis now) {
  if (frame.size() < kBodyBytesMin || frame.size() > kRestoredBytesMax || !has_large_body(frame))
    return {std::move(frame)};
  Packing packing{to,     now,       pauses_[to],
                  copies, delivered, std::make_shared<const Rope>(std::move(frame))};
  char first_byte = 0;
  packing.source->each(0, [&first_byte](std::string_view piece) {
    first_byte = piece.front();
    return false;
  });
  packing.packed.frame.text().push_back(static_cast<char>(FrameKind::envelope));
  packing.source->each(1, [this, &packing](std::string_view piece) {
    add_records(piece, packing);
    return true;
  });
  packing.packed.frame.text().append(encode_trailer(first_byte, packing.mentions));
  return std::move(packing.packed);
}

void FramePacker::add_records(std::string_view records, Packing& packing) {
  const bool is_delivery =
      !packing.delivered.empty() && packing.delivered.front().record == records.data();
  const LogPlace place = is_delivery ? packing.delivered.front().place : LogPlace();
  if (is_delivery) packing.delivered = packing.delivered.subspan(1);
  Packed& packed = packing.packed;
  const char* unsent = records.data();
  each_large_body(records, [&](broker::MessageView message) {
    if (packing.examined_bytes >= kExaminedBytesMax) return;
    const std::string_view body = message.body();
    Mention& added = packing.mentions.emplace_back(mention(body, place, packing));
    added.offset = static_cast<std::uint32_t>(packed.frame.size() +
                                              static_cast<std::size_t>(body.data() - unsent));
    if (added.form == Mention::Form::bytes) return;
    packing.append({unsent, body.data()});
    unsent = body.data() + body.size();
    packed.saved_bytes += body.size();
    if (is_delivery) packed.saved_delivered_bytes += body.size();
  });
  packing.append({unsent, records.data() + records.size()});
}

/// A body that is unknown or too old gets a new name.
BodyWindow::Body& FramePacker::look_up(std::string_view bytes, Packing& packing) {
  const auto is_usable = [&](const BodyWindow::Body* body) {
    return body != nullptr && window_.is_new(*body, packing.now);
  };
  BodyWindow::Body* same = window_.find_at(bytes);
  if (is_usable(same)) return *same;
  if (!packing.kept) packing.kept = window_.keep(packing.source, packing.source->size());
  packing.examined_bytes += bytes.size();
  const std::uint32_t checksum = same != nullptr ? same->checksum : crc32c(0, bytes);
  if (BodyWindow::Body* equal = window_.find_equal(bytes, checksum); is_usable(equal)) {
    window_.move(*equal, bytes, packing.kept);
    return *equal;
  }
  ++last_name_.number;
  return window_.add(last_name_, checksum, bytes, packing.kept, packing.now);
}

Mention FramePacker::mention(std::string_view bytes, const LogPlace& place, Packing& packing) {
  BodyWindow::Body& body = look_up(bytes, packing);
  Mention mention;
  mention.size = static_cast<std::uint32_t>(bytes.size());
  mention.checksum = body.checksum;
  mention.name = body.name;
  for (const raft::NodeId holder : body.holders)
    if (holder != packing.to) mention.holders.push_back(holder);
  if (place.entry != 0 && packing.now >= packing.pauses.places.until && packing.copies != nullptr &&
      packing.copies->was_sent(packing.to, place)) {
    mention.form = Mention::Form::place;
    mention.place = place;
  }
  if (body.is_held_by(packing.to) && packing.now >= packing.pauses.names.until)
    mention.form = Mention::Form::name;
  if (mention.form == Mention::Form::bytes) body.add_holder(packing.to);
  return mention;
}

void FramePacker::on_miss(raft::NodeId peer, Mention::Form form, Millis now) {
  Pauses& pauses = pauses_[peer];
  Pause& pause = form == Mention::Form::place ? pauses.places : pauses.names;
  if (now < pause.until) return;  // The reference was sent before the pause.
  const bool is_repeated = pause.length != 0 && now - pause.until < pause.length + kLateMissMs;
  pause.length = is_repeated ? std::min(2 * pause.length, kLongestPauseMs) : kFirstPauseMs;
  pause.until = now + pause.length;
}

}  // namespace warren::references
