#include "node/queues/queue/large_records.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/bound.h"
#include "base/bytes.h"
#include "base/varint.h"
#include "node/message/message.h"
#include "node/queues/queue/log_codec.h"

namespace warren::broker {

namespace {

constexpr std::size_t kLargeHead = 2;  // version and kind
constexpr std::uint8_t kRowVersion = 1;
// The head of an enqueue record and the header of its first message lie within these bytes.
constexpr std::size_t kRecordFrontBytes = 4096;
// Room for the largest message. Pages that are reserved but never written take no memory.
constexpr std::size_t kLargestRecordBytes = (std::size_t{512} << 20) + kPieceBytes;
constexpr Bound<std::size_t> kWrittenPieceBytes{"piece of a record", kPieceBytes, 256 << 10};

/// With the least piece, this still exceeds each record that holds several messages.
std::size_t unsplit_record_bytes() {
  static_assert(raft::kMaxBodyBytes % kPieceBytes == 0);
  return raft::kMaxBodyBytes / kPieceBytes * kWrittenPieceBytes;
}

std::string large_head_of(codec::Kind kind) {
  return {static_cast<char>(codec::kVersion), static_cast<char>(kind)};
}

bool is(const raft::Slice& entry, codec::Kind kind) {
  const std::string_view bytes = entry.bytes;
  return bytes.size() >= kLargeHead && bytes.substr(0, kLargeHead) == large_head_of(kind);
}

Error damaged_large_record() {
  return make_error(Errc::corruption, "queue log: a large record is not whole");
}

/// The block is shared only if `bytes` fills most of it. Otherwise the entry would pin much more
/// memory than it uses.
const char* put_before(std::string_view head, std::string_view bytes, const BlockRef& block) {
  const bool mostly =
      block && block->data() == bytes.data() && bytes.size() >= block->capacity() / 2;
  return mostly ? block->put_in_front(head) : nullptr;
}

/// Where possible, the head is written directly before the tail in the block, so that joining the
/// two needs no copy.
raft::Slice with_shared_tail(std::string head, std::string_view tail, const BlockRef& block) {
  if (const char* at = put_before(head, tail, block))
    return {std::shared_ptr<const void>(at, [block](const void*) {}), {at, head.size()}, tail};
  auto parts = std::make_shared<const std::pair<std::string, BlockRef>>(std::move(head), block);
  const std::string_view own_head = parts->first;
  return {std::move(parts), own_head, tail};
}

}  // namespace

std::vector<raft::Slice> entries_of(std::string head, std::string_view tail,
                                    const BlockRef& block) {
  std::vector<raft::Slice> entries;
  const std::size_t size = head.size() + tail.size();
  const bool fits_one_entry = size <= unsplit_record_bytes();
  // The block is shared if the messages fill at least a quarter of it, because the queue keeps such
  // a block anyway.
  if (block && tail.size() >= std::max(kSharedTailBytes, block->capacity() / 4) && fits_one_entry) {
    entries.push_back(with_shared_tail(std::move(head), tail, block));
    return entries;
  }
  if (const char* at = fits_one_entry ? put_before(head, tail, block) : nullptr) {
    entries.push_back({std::shared_ptr<const void>(at, [block](const void*) {}), {at, size}});
    return entries;
  }
  if (fits_one_entry) {
    entries.push_back(raft::Slice::of(std::move(head.append(tail))));
    return entries;
  }
  for (std::size_t at = 0; at < size; at += kWrittenPieceBytes) {
    const std::size_t end = std::min(size, at + kWrittenPieceBytes);
    std::string piece = large_head_of(end == size ? codec::Kind::last_piece : codec::Kind::piece);
    if (end == size) put_varint(piece, entries.size());
    if (at < head.size()) piece.append(head, at, end - at);
    const std::size_t from = std::max(at, head.size());
    const std::string_view part = from < end ? tail.substr(from - head.size(), end - from) : "";
    if (block && !part.empty())
      entries.push_back(with_shared_tail(std::move(piece), part, block));
    else
      entries.push_back(raft::Slice::of(std::move(piece.append(part))));
  }
  return entries;
}

Result<raft::Slice> whole_record(raft::Index index, raft::Slice last, const FetchEntry& fetch) {
  if (!is(last, codec::Kind::last_piece)) return last;
  ByteReader in(last.bytes.substr(kLargeHead));
  const std::uint64_t pieces = take_varint(in);
  if (!in.ok() || pieces == 0 || pieces >= index) return damaged_large_record();
  // Nothing is copied until all pieces are there, because the caller may have to ask several times.
  std::vector<raft::Slice> parts;
  for (raft::Index at = index - pieces; at < index; ++at) {
    auto piece = fetch(at);
    if (!piece) return piece.error();
    if (!is(*piece, codec::Kind::piece)) return damaged_large_record();
    parts.push_back(std::move(*piece));
  }
  std::string record;
  record.reserve(std::min<std::uint64_t>((pieces + 1) * kPieceBytes, kLargestRecordBytes));
  for (raft::Slice& part : parts) {
    record.append(part.bytes.substr(kLargeHead)).append(part.tail);
    part = {};
  }
  record.append(in.bytes(in.remaining())).append(last.tail);
  return raft::Slice::of(std::move(record));
}

bool is_piece(const raft::Slice& entry) {
  return is(entry, codec::Kind::piece) || is(entry, codec::Kind::last_piece);
}

std::uint64_t pieces_before(const raft::Slice& entry) {
  if (!is(entry, codec::Kind::last_piece)) return 0;
  ByteReader in(entry.bytes.substr(kLargeHead));
  return take_varint(in);
}

void LargeRecords::Unfinished::add(std::string_view bytes) {
  const auto keep_up_to = [&](std::size_t size) {
    const std::string_view part = bytes.substr(0, size - kept.size());
    kept.append(part);
    bytes.remove_prefix(part.size());
  };
  if (kept.size() < kRecordFrontBytes) {
    keep_up_to(kRecordFrontBytes);
    if (kept.size() == kRecordFrontBytes) find_body();
  }
  if (omitted < to_omit) {
    keep_up_to(omit_at);
    const std::size_t skipped = std::min(bytes.size(), to_omit - omitted);
    omitted += skipped;
    bytes.remove_prefix(skipped);
  }
  kept.append(bytes);
}

/// A large message has a record of its own. Any other record is kept whole.
void LargeRecords::Unfinished::find_body() {
  const auto kind = codec::kind_of(kept);
  if (!kind || !codec::has_messages(*kind)) return;
  const auto head = codec::decode_enqueue(kept);
  if (!head || head->head_bytes + sizeof(RecordHeader) > kept.size()) return;
  message_at = head->head_bytes;
  const RecordHeader header = MessageView(kept.data() + message_at).header();
  const std::size_t body_at =
      message_at +
      record_bytes(header.exchange_size, header.routing_key_size, header.props_size, 0);
  const std::size_t body_end = body_at + header.body_size;
  omit_at = std::max(body_at, kept.size());
  to_omit = body_end - std::min(body_end, omit_at);
}

AbridgedRecord LargeRecords::Unfinished::finish() {
  if (omitted != 0) {
    RecordHeader header = MessageView(kept.data() + message_at).header();
    header.record_size -= static_cast<std::uint32_t>(omitted);
    header.body_size -= static_cast<std::uint32_t>(omitted);
    std::memcpy(kept.data() + message_at, &header, sizeof header);
  }
  // A record that ends within its body stays too short for the size in its header.
  return {raft::Slice::of(std::move(kept)), omitted};
}

Result<std::optional<AbridgedRecord>> LargeRecords::take(raft::Index index,
                                                         const raft::Slice& entry) {
  if (is(entry, codec::Kind::piece)) {
    // A gap is the first entry of a new leader, which the state machine does not see. The pieces
    // before it belong to a record that was never finished.
    if (!open_ || open_->indexes.back() + 1 != index) open_ = std::make_shared<Unfinished>();
    open_->indexes.push_back(index);
    open_->add(entry.bytes.substr(kLargeHead));
    open_->add(entry.tail);
    return std::optional<AbridgedRecord>();
  }
  const auto open = std::exchange(open_, {});
  // A leader failed mid-record.
  if (!is(entry, codec::Kind::last_piece)) return std::optional(AbridgedRecord{entry, 0});
  ByteReader in(entry.bytes.substr(kLargeHead));
  const std::uint64_t pieces = take_varint(in);
  if (!in.ok() || !open || pieces != open->indexes.size() ||
      open->indexes.front() != index - pieces)
    return damaged_large_record();
  open->add(in.bytes(in.remaining()));
  open->add(entry.tail);
  pieces_[index] = pieces;
  return std::optional(open->finish());
}

void LargeRecords::keep(const std::vector<raft::Index>& live) {
  pieces_.erase_if([&](const auto& record) {
    return !std::binary_search(live.begin(), live.end(), record.first);
  });
}

std::vector<raft::Index> LargeRecords::with_pieces(std::vector<raft::Index> live) const {
  if (empty()) return live;
  std::vector<raft::Index> more;
  if (open_) more = open_->indexes;
  for (const auto& [index, pieces] : pieces_) {
    if (!std::binary_search(live.begin(), live.end(), index)) continue;
    for (raft::Index at = index - pieces; at < index; ++at) more.push_back(at);
  }
  live.insert(live.end(), more.begin(), more.end());
  std::sort(live.begin(), live.end());
  return live;
}

std::string LargeRecords::encode() const {
  std::string row(1, static_cast<char>(kRowVersion));
  put_varint(row, pieces_.size());
  for (const auto& [index, pieces] : pieces_) {
    put_varint(row, index);
    put_varint(row, pieces);
  }
  put_varint(row, open_ ? open_->indexes.size() : 0);
  if (open_)
    for (const raft::Index index : open_->indexes) put_varint(row, index);
  return row;
}

Result<void> LargeRecords::restore(std::string_view row, const FetchEntry& fetch) {
  ByteReader in(row);
  if (in.u8() != kRowVersion) return damaged_large_record();
  for (std::uint64_t n = take_varint(in); n > 0 && in.ok(); --n) {
    const raft::Index index = take_varint(in);
    pieces_[index] = take_varint(in);
  }
  for (std::uint64_t n = take_varint(in); n > 0 && in.ok(); --n) {
    const raft::Index index = take_varint(in);
    const auto piece = fetch(index);
    if (!piece) return piece.error();
    if (!is(*piece, codec::Kind::piece)) return damaged_large_record();
    if (const auto taken = take(index, *piece); !taken) return taken.error();
  }
  return in.ok() && in.at_end() ? Result<void>() : damaged_large_record();
}

}  // namespace warren::broker
