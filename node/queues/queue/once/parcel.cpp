#include "node/queues/queue/once/parcel.h"

#include <algorithm>
#include <cstdlib>
#include <string>
#include <string_view>

#include "base/memory/free_pages.h"
#include "base/varint.h"

namespace warren::broker {
namespace {

constexpr std::uint8_t kParcelVersion = 1, kParcelVersionWithOrigins = 2, kParcelVersionWaiting = 3;

std::string encode_routes(std::span<const RoutedMessage> messages, std::uint32_t traits,
                          bool waits_for_room) {
  const bool has_origins = std::ranges::any_of(messages, &RoutedMessage::origin);
  std::string routes(1, static_cast<char>(has_origins      ? kParcelVersionWithOrigins
                                          : waits_for_room ? kParcelVersionWaiting
                                                           : kParcelVersion));
  put_varint(routes, traits);
  put_varint(routes, messages.size());
  for (std::size_t first = 0, end = 0; first < messages.size(); first = end) {
    const auto& targets = messages[first].targets;
    while (end < messages.size() && messages[end].targets == targets) ++end;
    put_varint(routes, end - first);
    put_varint(routes, targets->size());
    for (const metadata::QueueUid uid : *targets) put_varint(routes, uid);
  }
  if (has_origins)
    for (const RoutedMessage& message : messages) put_varint(routes, message.origin);
  return routes;
}

/// Lists the records of each target by their numbers. Their offsets are not known yet.
void take_routes(ByteReader& in, OpenParcel& parcel) {
  parcel.traits = PublisherTraits::decode(take_varint(in));
  const std::uint64_t count = take_varint(in);
  if (count > in.remaining() / sizeof(RecordHeader)) in.fail();
  while (in.ok() && parcel.count < count) {
    const std::uint64_t alike = take_varint(in);
    if (alike == 0 || alike > count - parcel.count) return in.fail();
    for (std::uint64_t left = take_varint(in); left > 0 && in.ok(); --left) {
      std::vector<RecordRef>& part = parcel.parts[take_varint(in)];
      for (std::uint32_t n = 0; n < alike; ++n) part.push_back({parcel.count + n, 0});
    }
    parcel.count += static_cast<std::uint32_t>(alike);
  }
}

void move_record(const Block& block, char* to) {
  constexpr std::size_t kSliceBytes = 1 << 20;
  for (std::size_t at = 0; at < block.size(); at += kSliceBytes) {
    const std::string_view slice = block.bytes().substr(at, kSliceBytes);
    slice.copy(to + at, slice.size());
    if (slice.size() == kSliceBytes && !block.shared()) discard_pages(slice);
  }
}

/// The parcel has arrived by the clock of the anchor's node, and its message by that of the
/// client's. A message that is not copied keeps its time, so the two must agree.
bool is_worth_sharing(const MessageView& parcel, std::string_view records) {
  constexpr std::size_t kSharedBytesMin = 1 << 20;
  constexpr Millis kArrivalSkewMaxMs = 1'000;
  return records.size() >= kSharedBytesMin && MessageView::valid(records) &&
         std::abs(static_cast<Millis>(parcel.timestamp_ms() -
                                      MessageView(records.data()).timestamp_ms())) <=
             kArrivalSkewMaxMs;
}

}  // namespace

BlockRef pack_parcel(std::span<const RoutedMessage> messages, PublisherTraits traits,
                     Millis wall_ms, bool waits_for_room) {
  constexpr std::string_view kNoProperties{"\0\0", 2};
  const std::string routes =
      encode_routes(messages, traits.encode(static_cast<std::uint64_t>(wall_ms)), waits_for_room);
  std::size_t bytes = routes.size();
  for (const RoutedMessage& message : messages) bytes += message.block->size();
  RecordHeader header{};
  header.body_size = static_cast<std::uint32_t>(bytes);
  header.flags = kPersistent;
  header.timestamp_ms = static_cast<std::uint64_t>(wall_ms);
  header.expiration_ms = kNoExpiration;
  BlockRef block = Block::make(record_bytes(0, 0, kNoProperties.size(), bytes), kEntryFront);
  char* at = append_record(*block, header, "", "", kNoProperties);
  at += routes.copy(at, routes.size());
  for (const RoutedMessage& message : messages) {
    move_record(*message.block, at);
    set_arrival(at, static_cast<std::uint64_t>(wall_ms));
    at += message.block->size();
  }
  return block;
}

std::optional<OpenParcel> open_parcel(const MessageView& parcel, Millis wall_ms,
                                      const BlockRef& block,
                                      const std::function<bool(metadata::QueueUid)>& may_share,
                                      const std::function<void(OpenParcel&)>& choose) {
  ByteReader in(parcel.body());
  OpenParcel open;
  const std::uint8_t version = in.u8();
  if (version < kParcelVersion || version > kParcelVersionWaiting) return std::nullopt;
  open.waits_for_room = version == kParcelVersionWaiting;
  take_routes(in, open);
  while (version == kParcelVersionWithOrigins && in.ok() && open.origins.size() < open.count)
    open.origins.push_back(take_varint(in));
  if (!in.ok() || (open.waits_for_room && open.count > kParcelMessagesMax)) return std::nullopt;
  if (choose) choose(open);
  if (open.parts.empty()) return open;
  const std::string_view bytes = in.bytes(in.remaining());
  if (open.count == 1 && block->data() == parcel.raw() && is_worth_sharing(parcel, bytes) &&
      std::ranges::all_of(open.parts, [&](const auto& part) { return may_share(part.first); })) {
    open.block = block;
    ++open.count;  // Otherwise a pipe would take the part for all that the block holds.
    for (auto& [target, records] : open.parts)
      for (RecordRef& record : records)
        record.offset = static_cast<std::uint32_t>(bytes.data() - block->data());
    return open;
  }
  open.block = Block::copy_of(bytes, kEntryFront);
  std::vector<std::uint32_t> offsets;
  offsets.reserve(open.count);
  for (std::size_t at = 0; offsets.size() < open.count;
       at += MessageView(open.block->data() + at).record_size()) {
    if (!MessageView::valid(open.block->bytes().substr(at))) return std::nullopt;
    set_arrival(open.block->data() + at, static_cast<std::uint64_t>(wall_ms));
    offsets.push_back(static_cast<std::uint32_t>(at));
  }
  for (auto& [target, records] : open.parts)
    for (RecordRef& record : records) record.offset = offsets[record.number];
  return open;
}

}  // namespace warren::broker
