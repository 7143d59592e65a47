#pragma once
// The record with which the stream protocol stores an offset, and the answer to a FactsQuery.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "node/message/message.h"

namespace warren::broker {

// The formats of records that are never stored in a stream, and never reach a client.
inline constexpr NativeFormat kOffsetRequest{4};  ///< section: StoredOffset
inline constexpr NativeFormat kWrappedChunk{5};   ///< body: the ordinary records of a chunk

/// An argument of a subscription with ConsumerSpec::stream_protocol.
inline constexpr std::string_view kSinceMsArgument = "x-stream-since-ms";

/// No message reaches this position. Notices are numbered from here on, because a node reports
/// them like deliveries.
inline constexpr std::uint64_t kNoticePositions = std::uint64_t{1} << 46;

/// An offset that reaches the leader within this time has not waited, and is always stored.
inline constexpr std::uint64_t kPromptOffsetMs = 250;

struct StoredOffset {
  std::string_view reference;
  std::optional<std::uint64_t> offset;  ///< nothing erases it
  /// The wall time at which the offset reached its client's node, or 0 if that is unknown.
  std::uint64_t arrived_ms{0};
};
std::string encode_offset(const StoredOffset& stored);
std::optional<StoredOffset> decode_offset(std::string_view bytes);

struct StreamFacts {
  /// The offsets at which the oldest and the newest committed chunk begin; -1 in an empty stream.
  std::int64_t first_chunk_id{-1}, last_chunk_id{-1};
  std::uint64_t next_offset{0};
  std::map<std::string, std::uint64_t, std::less<>> offsets;    ///< by consumer reference
  std::map<std::string, std::uint64_t, std::less<>> sequences;  ///< by publisher reference
  /// The newest fence of the one reference that was asked for, or 0, and the leader's wall time.
  std::uint64_t fence_ms{0}, now_ms{0};
  std::uint64_t offset_arrived_ms{0};  ///< the StoredOffset::arrived_ms of that reference
};
std::string encode_facts(const StreamFacts& facts);
std::optional<StreamFacts> decode_facts(std::string_view bytes);

}  // namespace warren::broker
