#include "node/queues/stream/stream_start.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <functional>

#include "node/message/properties.h"
#include "node/queues/stream/stream_requests.h"

namespace warren::broker {

namespace {

constexpr std::string_view kOffsetArgument = "x-stream-offset", kFilter = "x-stream-filter",
                           kMatchUnfiltered = "x-stream-match-unfiltered",
                           kFilterValue = "x-stream-filter-value";

Error refused_start(std::string_view name, std::string_view stream, std::string_view why) {
  return make_error(Errc::invalid_argument,
                    fmt::format("invalid arg '{}' for {}: {}", name, stream, why));
}

Error unreadable(const FieldValue& value, std::string_view stream) {
  const auto text = value.as_string();
  return refused_start(
      kOffsetArgument, stream,
      fmt::format("{} is no offset; expected first, last, next, a number, a timestamp or "
                  "a time such as 1h",
                  text ? fmt::format("'{}'", text->substr(0, 64)) : value.type_name()));
}

}  // namespace

std::optional<std::int64_t> parse_max_age_ms(std::string_view text) {
  std::int64_t number = 0;
  const char* const end = text.data() + text.size();
  const auto [at, error] = std::from_chars(text.data(), end, number);
  if (error != std::errc() || number <= 0 || end - at != 1) return std::nullopt;
  std::int64_t seconds = 0;
  switch (*at) {
    case 'Y': seconds = 365 * 86400; break;
    case 'M': seconds = 30 * 86400; break;
    case 'D': seconds = 86400; break;
    case 'h': seconds = 3600; break;
    case 'm': seconds = 60; break;
    case 's': seconds = 1; break;
    default: return std::nullopt;
  }
  std::int64_t out = 0;
  if (__builtin_mul_overflow(number, seconds * 1000, &out)) return std::nullopt;
  return out;
}

Result<StreamStart> parse_stream_start(const FieldTable& arguments, std::string_view stream) {
  using At = StreamStart::At;
  const FieldValue* value = arguments.find(kOffsetArgument);
  if (value == nullptr) return StreamStart{};
  if (const auto* time = std::get_if<FieldTimestamp>(&value->v)) {
    constexpr std::uint64_t kMost = std::uint64_t{1} << 40;  // seconds; later is as good as never
    return StreamStart{At::time, static_cast<std::int64_t>(std::min(time->seconds, kMost) * 1000)};
  }
  if (const auto offset = value->as_int()) return StreamStart{At::offset, *offset};
  const auto* text = std::get_if<std::string>(&value->v);
  if (text == nullptr) return unreadable(*value, stream);
  if (*text == "first") return StreamStart{At::first};
  if (*text == "last") return StreamStart{At::last};
  if (*text == "next") return StreamStart{At::next};
  if (const auto ago = parse_max_age_ms(*text)) return StreamStart{At::ago, *ago};
  return unreadable(*value, stream);
}

Result<StreamStart> parse_chunk_start(const FieldTable& arguments, std::uint64_t next_offset) {
  using At = StreamStart::At;
  // After a change of leader, the reader's node adds the offset at which it continues.
  const FieldValue* since = arguments.find(kSinceMsArgument);
  if (since != nullptr && arguments.find(kOffsetArgument) == nullptr)
    return StreamStart{At::time, since->as_int().value_or(0)};
  auto start = parse_stream_start(arguments);
  if (start && start->at == At::offset && start->value > static_cast<std::int64_t>(next_offset))
    return StreamStart{At::next};
  return start;
}

Result<StreamFilter> parse_stream_filter(const FieldTable& arguments, std::string_view stream) {
  StreamFilter out;
  if (const FieldValue* match = arguments.find(kMatchUnfiltered)) {
    if (!match->as_bool()) return refused_start(kMatchUnfiltered, stream, "expected a boolean");
    out.match_unfiltered = *match->as_bool();
  }
  const FieldValue* value = arguments.find(kFilter);
  if (value == nullptr) return out;
  const FieldArray one{*value};
  const FieldArray& all = value->as_array() != nullptr ? *value->as_array() : one;
  for (const FieldValue& each : all) {
    const auto* text = std::get_if<std::string>(&each.v);
    if (text == nullptr)
      return refused_start(
          kFilter, stream,
          fmt::format("expected text or a list of texts, got {}", each.type_name()));
    out.values.push_back(*text);
    out.match_unfiltered |= text->empty();  // The empty value stands for none, as in RabbitMQ.
  }
  std::sort(out.values.begin(), out.values.end());
  return out;
}

bool StreamFilter::passes(std::string_view properties) const {
  if (values.empty()) return true;
  const std::string_view value = filter_value_of(properties);
  if (value.empty()) return match_unfiltered;
  return std::binary_search(values.begin(), values.end(), value, std::less<>());
}

std::string_view filter_value_of(std::string_view properties) {
  amqp::PropertiesScan scan;
  if (!amqp::scan_properties(properties, scan)) return {};
  amqp::RawPair pair;
  for (std::string_view pairs = scan.headers; amqp::take_pair(pairs, pair);)
    if (pair.name == kFilterValue && pair.value.tag == 'S' && !pair.value.payload.empty())
      return pair.value.payload;
  return {};
}

}  // namespace warren::broker
