#include "node/queues/stream/stream_codec.h"

#include <initializer_list>

#include "base/varint.h"
#include "node/queues/queue/log_codec.h"
#include "node/queues/stream/offset_origin.h"

namespace warren::broker {

namespace {

constexpr std::size_t kHead = 2;  // version and kind
constexpr Position kPositionLimit = Position{1} << 48;
enum ChunkFlags : std::uint8_t {
  kSegment = 1,
  kHeldBack = 2,
  kInOutbox = 4,
  kHasStep = 8,
  kChunkHasReceipt = 16,
  kKnownChunkFlags = 31
};
constexpr char kFollowKind = 67, kReleaseKind = 69;
/// 70 is a queue's sequenced record with ranked priorities, which a copy would take for a stream's.
constexpr char kStreamReceiptKind = 71;
/// The format of the messages after the header.
constexpr std::uint8_t kRecords = 0;

std::string head_of(codec::Kind kind) {
  return {static_cast<char>(codec::kVersion), static_cast<char>(kind)};
}

Error damaged_stream_record(const char* what) {
  return make_error(Errc::corruption, std::string("stream log: damaged ") + what);
}

}  // namespace

StreamRecord stream_record(std::string_view record) {
  if (record.size() < kHead || record[0] != static_cast<char>(codec::kVersion))
    return StreamRecord::none;
  if (record[1] == static_cast<char>(codec::Kind::chunk)) return StreamRecord::chunk;
  if (record[1] == static_cast<char>(Tracked::offset)) return StreamRecord::offset;
  if (record[1] == kOffsetOriginKind) return StreamRecord::offset;
  if (record[1] == static_cast<char>(Tracked::sequence)) return StreamRecord::sequence;
  if (record[1] == static_cast<char>(Tracked::fence)) return StreamRecord::fence;
  if (record[1] == kFollowKind) return StreamRecord::follow;
  if (record[1] == kReleaseKind) return StreamRecord::release;
  if (record[1] == kStreamReceiptKind) return StreamRecord::receipt;
  return record[1] == static_cast<char>(codec::Kind::cut) ? StreamRecord::cut : StreamRecord::none;
}

std::string encode_chunk(const Chunk& chunk) {
  std::string out = head_of(codec::Kind::chunk);
  out.push_back(static_cast<char>(kRecords));
  out.push_back(
      static_cast<char>((chunk.segment ? kSegment : 0) | (chunk.held_back ? kHeldBack : 0) |
                        (chunk.in_outbox ? kInOutbox : 0) | (chunk.step.empty() ? 0 : kHasStep) |
                        (chunk.receipt ? kChunkHasReceipt : 0)));
  for (const std::uint64_t v :
       {chunk.first, std::uint64_t{chunk.count}, static_cast<std::uint64_t>(chunk.ms),
        chunk.origin.member, chunk.origin.incarnation, chunk.origin.sequence, chunk.refused})
    put_varint(out, v);
  if (!chunk.step.empty()) ByteWriter(out).str32(chunk.step);
  if (chunk.receipt) codec::put_receipt(out, *chunk.receipt);
  return out;
}

Result<Chunk> decode_chunk(std::string_view record) {
  if (stream_record(record) != StreamRecord::chunk) return damaged_stream_record("chunk");
  ByteReader in(record.substr(kHead));
  const std::uint8_t format = in.u8();
  const std::uint8_t flags = in.u8();
  if (in.ok() && (format != kRecords || flags > kKnownChunkFlags))
    return make_error(Errc::unsupported, "stream log: a chunk in a form of a later release");
  Chunk chunk;
  chunk.segment = (flags & kSegment) != 0;
  chunk.held_back = (flags & kHeldBack) != 0;
  chunk.first = take_varint(in);
  const std::uint64_t count = take_varint(in);
  const std::uint64_t ms = take_varint(in);
  chunk.origin = {take_varint(in), take_varint(in), take_varint(in)};
  chunk.refused = take_varint(in);
  chunk.in_outbox = (flags & kInOutbox) != 0;
  if ((flags & kHasStep) != 0) chunk.step = in.str32();
  if ((flags & kChunkHasReceipt) != 0)
    chunk.receipt.emplace(codec::take_receipt(in)).keeps_all_ranges = true;
  if (!in.ok() || chunk.first == 0 || chunk.first >= kPositionLimit || count == 0 ||
      count > UINT32_MAX || ms >> 48 != 0)
    return damaged_stream_record("chunk");
  chunk.count = static_cast<std::uint32_t>(count);
  chunk.ms = static_cast<Millis>(ms);
  chunk.head_bytes = record.size() - in.remaining();
  return chunk;
}

Result<Chunk> decode_for_reader(std::string_view record) {
  if (stream_record(record) == StreamRecord::cut) return Chunk{.first = 0};
  return decode_chunk(record);
}

std::string encode_cut(Position first) {
  std::string out = head_of(codec::Kind::cut);
  put_varint(out, first);
  return out;
}

Result<Position> decode_cut(std::string_view record) {
  if (stream_record(record) != StreamRecord::cut) return damaged_stream_record("cut");
  ByteReader in(record.substr(kHead));
  const Position first = take_varint(in);
  if (!in.ok() || !in.at_end() || first == 0 || first >= kPositionLimit)
    return damaged_stream_record("cut");
  return first;
}

std::string encode_release(LogIndex through) {
  std::string out{static_cast<char>(codec::kVersion), kReleaseKind};
  put_varint(out, through);
  return out;
}

Result<LogIndex> decode_release(std::string_view record) {
  if (stream_record(record) != StreamRecord::release) return damaged_stream_record("release");
  ByteReader in(record.substr(kHead));
  const LogIndex through = take_varint(in);
  if (!in.ok() || !in.at_end()) return damaged_stream_record("release");
  return through;
}

std::string encode_stream_receipt(const codec::TransferReceipt& receipt) {
  return codec::encode_receipt(receipt, static_cast<codec::Kind>(kStreamReceiptKind));
}

std::string encode_follow_record(std::string_view step) {
  return std::string{static_cast<char>(codec::kVersion), kFollowKind}.append(step);
}

std::string_view step_of_follow_record(std::string_view record) { return record.substr(kHead); }

std::string encode_tracking(const StoredOffset& stored, Tracked what) {
  return std::string{static_cast<char>(codec::kVersion), static_cast<char>(what)} +
         encode_offset(stored);
}

Result<StoredOffset> decode_tracking(std::string_view record) {
  const StreamRecord kind = stream_record(record);
  if (kind != StreamRecord::offset && kind != StreamRecord::sequence && kind != StreamRecord::fence)
    return damaged_stream_record("offset");
  const auto stored = decode_offset(record.substr(kHead));
  if (!stored) return damaged_stream_record("offset");
  return *stored;
}

}  // namespace warren::broker
