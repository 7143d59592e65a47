#pragma once
// The bytes of a stream's log records, version 1. Described in README.md. Decoders take bytes from
// disc or peers: they validate, never assert.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/result.h"
#include "node/queues/queue/log_codec.h"
#include "node/queues/queue/queue_api.h"
#include "node/queues/stream/stream_requests.h"

namespace warren::broker {

/// Messages [first, first + count) of a stream; their records follow the head back to back.
struct Chunk {
  Position first{1};
  std::uint32_t count{0};
  Millis ms{0};         ///< wall time of the first message; never before that of an earlier chunk
  bool segment{false};  ///< a segment begins here
  Origin origin{};
  std::uint64_t refused{0};   ///< the highest sequence number refused from that node
  bool held_back{false};      ///< one message, which has a MessageSource
  std::size_t head_bytes{0};  ///< as decoded
  bool in_outbox{false};      ///< its positions are those of the outbox, and no reader sees it
  std::string_view step{};    ///< the encoded FollowStep that has added it, if any
  /// The transfers that its messages complete. It needs the feature flag lasting_transfers.
  std::optional<codec::TransferReceipt> receipt{};
  Position end() const { return first + count; }
};

std::string encode_chunk(const Chunk& chunk);
/// Errors: corruption, unsupported.
Result<Chunk> decode_chunk(std::string_view record);
/// Like decode_chunk, but a cut, which repair_queue writes in place of a lost chunk, gives an empty
/// chunk.
Result<Chunk> decode_for_reader(std::string_view record);

/// Encodes a cut, which discards the messages before `first`.
std::string encode_cut(Position first);
/// Errors: corruption.
Result<Position> decode_cut(std::string_view record);

/// Encodes a release, which says that every member has stored the log up to `through`.
std::string encode_release(LogIndex through);
/// Errors: corruption.
Result<LogIndex> decode_release(std::string_view record);

/// Encodes a receipt that a restore has brought. codec::decode_receipt() reads it.
std::string encode_stream_receipt(const codec::TransferReceipt& receipt);

/// The values are the kinds of the log records. They must differ from every codec::Kind.
enum class Tracked : std::uint8_t { offset = 64, sequence = 65, fence = 66 };
/// Encodes a stored offset of the stream protocol, a publishing id that a load has brought, or the
/// time of a fence.
std::string encode_tracking(const StoredOffset& stored, Tracked what = Tracked::offset);
/// The reference points into `record`. Errors: corruption.
Result<StoredOffset> decode_tracking(std::string_view record);

/// The record of an encoded FollowStep that adds no messages, and the step of such a record.
std::string encode_follow_record(std::string_view step);
std::string_view step_of_follow_record(std::string_view record);

enum class StreamRecord : std::uint8_t {
  none,
  chunk,
  cut,
  offset,
  sequence,
  fence,
  follow,
  release,
  receipt
};
/// Classifies a log record. `none` means that it is not a stream record.
StreamRecord stream_record(std::string_view record);

}  // namespace warren::broker
