#include "node/protocols/stomp/headers.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "base/plumbing/strings.h"
#include "node/protocols/stomp/destination.h"

namespace warren::stomp {
namespace {

using amqp::BasicProperties;
using amqp::PropertiesScan;

constexpr std::size_t kShortStringMax = 255;

struct TextProperty {
  std::string_view header;
  std::optional<std::string> BasicProperties::*value;
  std::string_view PropertiesScan::*scanned;
  amqp::PropertyFlag flag;
};

constexpr std::array<TextProperty, 9> kTextProperties{{
    {"content-type", &BasicProperties::content_type, &PropertiesScan::content_type,
     amqp::kFlagContentType},
    {"content-encoding", &BasicProperties::content_encoding, &PropertiesScan::content_encoding,
     amqp::kFlagContentEncoding},
    {"correlation-id", &BasicProperties::correlation_id, &PropertiesScan::correlation_id,
     amqp::kFlagCorrelationId},
    {"reply-to", &BasicProperties::reply_to, &PropertiesScan::reply_to, amqp::kFlagReplyTo},
    {"expiration", &BasicProperties::expiration, &PropertiesScan::expiration,
     amqp::kFlagExpiration},
    {"amqp-message-id", &BasicProperties::message_id, &PropertiesScan::message_id,
     amqp::kFlagMessageId},
    {"type", &BasicProperties::type, &PropertiesScan::type, amqp::kFlagType},
    {"user-id", &BasicProperties::user_id, &PropertiesScan::user_id, amqp::kFlagUserId},
    {"app-id", &BasicProperties::app_id, &PropertiesScan::app_id, amqp::kFlagAppId},
}};

/// A message's own headers must not pass for those that the server sets or has checked.
constexpr std::array<std::string_view, 7> kServerHeaders{
    "subscription", "destination", "message-id", "redelivered", "ack", "content-length", "user-id"};

constexpr std::array kNumberArguments{"x-message-ttl",
                                      "x-expires",
                                      "x-max-length",
                                      "x-max-length-bytes",
                                      "x-max-priority",
                                      "x-group-window",
                                      "x-stream-max-segment-size-bytes",
                                      "x-stream-filter-size-bytes"};
constexpr std::array kTextArguments{"x-queue-type",
                                    "x-max-age",
                                    "x-overflow",
                                    "x-group-by",
                                    "x-dead-letter-exchange",
                                    "x-dead-letter-routing-key",
                                    "x-dead-letter-strategy"};

/// Returns nothing for the types that STOMP leaves out.
std::optional<std::string> header_text(const FieldValue& value) {
  if (const auto text = value.as_string()) return std::string(*text);
  if (const auto number = value.as_int()) return std::to_string(*number);
  if (const auto* number = std::get_if<double>(&value.v)) return fmt::format("{}", *number);
  if (const auto* number = std::get_if<float>(&value.v)) return fmt::format("{}", *number);
  return std::nullopt;
}

OrRefusal<FieldValue> stream_offset_of(std::string_view text) {
  const std::size_t equals = text.find('=');
  if (equals == std::string_view::npos) return FieldValue(std::string(text));  // such as "first"
  const std::string_view kind = text.substr(0, equals);
  const auto number = number_from<std::int64_t>(text.substr(equals + 1));
  if (number && *number >= 0 && kind == "offset") return FieldValue(*number);
  if (number && *number >= 0 && kind == "timestamp")
    return FieldValue(FieldTimestamp{static_cast<std::uint64_t>(*number)});
  return invalid_header("x-stream-offset", "first, last, next, offset=N or timestamp=N");
}

}  // namespace

bool flag_of(const Frame& frame, std::string_view name, bool otherwise) {
  const std::string* text = frame.find(name);
  if (text == nullptr) return otherwise;
  if (*text == "true" || *text == "True") return true;
  return *text != "false" && *text != "False" && otherwise;
}

OrRefusal<BasicProperties> properties_of(const Frame& frame) {
  BasicProperties properties;
  FieldTable& table = properties.headers.emplace();
  for (const auto& [name, value] : frame.headers) {
    if (name == "destination" || name == "content-length") continue;
    if (name == "message-id")
      return Refusal{"Invalid header", "'message-id' is not allowed on 'SEND'.\n"};
    if (const auto* text = std::ranges::find(kTextProperties, name, &TextProperty::header);
        text != kTextProperties.end()) {
      if (value.size() > kShortStringMax) return invalid_header(name, "at most 255 bytes long");
      properties.*text->value = value;
    } else if (name == "persistent") {
      if (flag_of(frame, name, false)) properties.delivery_mode = 2;
    } else if (name == "priority") {
      const auto number = number_from<std::uint64_t>(value);
      if (!number || *number > UINT8_MAX) return invalid_header(name, "a number from 0 to 255");
      properties.priority = static_cast<std::uint8_t>(*number);
    } else if (name == "timestamp") {
      properties.timestamp = number_from<std::uint64_t>(value);
      if (!properties.timestamp) return invalid_header(name, "a number of seconds");
    } else if (name.size() > kShortStringMax) {
      return Refusal{"Invalid header", "The name of a header has at most 255 bytes.\n"};
    } else {
      table.entries().emplace_back(name, FieldValue(value));
    }
  }
  return properties;
}

void append_properties(std::string& head, Version version, std::string_view properties) {
  PropertiesScan scan;
  if (!amqp::scan_properties(properties, scan)) return;
  const auto add = [&](std::string_view name, std::string_view value) {
    append_header(head, version, name, value);
  };
  for (const TextProperty& text : kTextProperties) {
    if (!scan.has(text.flag)) continue;
    if (text.flag == amqp::kFlagReplyTo)
      add(text.header, reply_destination(scan.reply_to));
    else
      add(text.header, scan.*text.scanned);
  }
  if (scan.persistent()) add("persistent", "true");
  if (scan.has(amqp::kFlagPriority)) add("priority", std::to_string(scan.priority));
  if (scan.has(amqp::kFlagTimestamp)) add("timestamp", std::to_string(scan.timestamp));
  if (scan.headers.empty()) return;
  const auto table = FieldTable::decode(scan.headers);
  if (!table) return;
  for (const auto& [name, value] : *table)
    if (std::ranges::find(kServerHeaders, name) == kServerHeaders.end())
      if (const auto text = header_text(value)) add(name, *text);
}

OrRefusal<FieldTable> queue_arguments_of(const Frame& frame) {
  FieldTable arguments;
  for (const char* name : kNumberArguments) {
    const std::string* text = frame.find(name);
    if (text == nullptr) continue;
    const auto number = number_from<std::int64_t>(*text);
    if (!number) return invalid_header(name, "a number");
    arguments.set(name, FieldValue(*number));
  }
  for (const char* name : kTextArguments)
    if (const std::string* text = frame.find(name)) arguments.set(name, FieldValue(*text));
  return arguments;
}

OrRefusal<FieldTable> consumer_arguments_of(const Frame& frame) {
  FieldTable arguments;
  if (const std::string* text = frame.find("x-priority")) {
    const auto number = number_from<std::int64_t>(*text);
    if (!number) return invalid_header("x-priority", "a number");
    arguments.set("x-priority", FieldValue(*number));
  }
  if (const std::string* text = frame.find("x-stream-offset")) {
    auto offset = stream_offset_of(*text);
    if (!offset) return offset.error();
    arguments.set("x-stream-offset", std::move(*offset));
  }
  if (const std::string* text = frame.find("x-stream-filter")) {
    constexpr std::ptrdiff_t kValuesMax = 4096;
    if (std::ranges::count(*text, ',') >= kValuesMax)
      return invalid_header("x-stream-filter", "a list of at most 4096 values");
    FieldArray values;
    for (const std::string_view value : split(*text, ',')) values.emplace_back(std::string(value));
    arguments.set("x-stream-filter", FieldValue(std::move(values)));
  }
  if (const char* name = "x-stream-match-unfiltered"; frame.find(name) != nullptr)
    arguments.set(name, FieldValue(flag_of(frame, name, false)));
  return arguments;
}

}  // namespace warren::stomp
