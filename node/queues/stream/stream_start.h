#pragma once
// What a consumer of a stream asks for: where to begin (x-stream-offset), and of which messages
// (x-stream-filter). Pure.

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

/// Streams that the first release declared are queues, and stay so.
inline bool is_stream(const metadata::QueueDef& def) {
  return def.type == metadata::QueueType::stream && def.moves();
}

/// "7D" as milliseconds: a number and Y, M, D, h, m or s; nothing for other words.
std::optional<std::int64_t> parse_max_age_ms(std::string_view text);

struct StreamStart {
  enum class At : std::uint8_t {
    first,
    last,    ///< the last chunk
    next,    ///< what comes from now on
    offset,  ///< `value`; the oldest message when that is gone or negative
    time,    ///< `value`: wall time in milliseconds
    ago,     ///< `value`: so many milliseconds
  };
  At at{At::next};
  std::int64_t value{0};
  bool operator==(const StreamStart&) const = default;
};
/// `stream`, here and below: as errors name it.
/// Errors: invalid_argument, naming the value.
Result<StreamStart> parse_stream_start(const FieldTable& arguments,
                                       std::string_view stream = "a stream");

/// Messages whose header x-stream-filter-value is one of these. Without values: all messages.
struct StreamFilter {
  std::vector<std::string> values;  ///< sorted
  bool match_unfiltered{false};     ///< also those without the header
  /// `properties` as the message has them.
  bool passes(std::string_view properties) const;
};
/// Errors: invalid_argument, naming the value.
Result<StreamFilter> parse_stream_filter(const FieldTable& arguments,
                                         std::string_view stream = "a stream");

}  // namespace warren::broker
