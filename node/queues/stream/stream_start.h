#pragma once
// The arguments of a stream consumer: where to start (x-stream-offset) and which messages to
// receive (x-stream-filter). Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/field_table.h"
#include "base/result.h"
#include "cluster/metadata/types.h"

namespace warren::broker {

/// A stream that the first release declared is stored as a queue, and remains one.
inline bool is_stream(const metadata::QueueDef& def) {
  return def.type == metadata::QueueType::stream && def.moves();
}

/// Converts an age such as "7D" (a number and Y, M, D, h, m or s) to milliseconds. Returns nothing
/// for any other text.
std::optional<std::int64_t> parse_max_age_ms(std::string_view text);

struct StreamStart {
  enum class At : std::uint8_t {
    first,
    last,    ///< the last chunk
    next,    ///< the next message to be published
    offset,  ///< `value`; the oldest message when that is gone or negative
    time,    ///< `value`: wall time in milliseconds
    ago,     ///< `value` milliseconds ago
  };
  At at{At::next};
  std::int64_t value{0};
  bool operator==(const StreamStart&) const = default;
};
/// Here and below, `stream` is the name used in error messages.
/// Errors: invalid_argument, naming the value.
Result<StreamStart> parse_stream_start(const FieldTable& arguments,
                                       std::string_view stream = "a stream");

/// The same for a reader of the stream protocol. Its times are in milliseconds, and an offset
/// beyond `next_offset` means the next message.
Result<StreamStart> parse_chunk_start(const FieldTable& arguments, std::uint64_t next_offset);

/// Selects the messages whose x-stream-filter-value header is one of `values`. An empty list
/// selects all messages.
struct StreamFilter {
  std::vector<std::string> values;  ///< sorted
  bool match_unfiltered{false};     ///< also those whose header is absent or empty
  /// `properties` are the message's encoded properties.
  bool passes(std::string_view properties) const;
};
/// The header x-stream-filter-value of these encoded properties; empty if there is none.
std::string_view filter_value_of(std::string_view properties);
/// Errors: invalid_argument, naming the value.
Result<StreamFilter> parse_stream_filter(const FieldTable& arguments,
                                         std::string_view stream = "a stream");

}  // namespace warren::broker
