#include "node/control/messages/last_death.h"

#include <algorithm>
#include <utility>

#include "node/broker/dead_letter.h"
#include "node/message/copy_record.h"
#include "node/message/properties.h"

namespace warren::server {
namespace {

constexpr const char* kSentBackCountHeader = "x-sent-back-count";

std::optional<std::string> short_string_of(const FieldValue* value) {
  const auto text = value == nullptr ? std::nullopt : value->as_string();
  if (!text || text->size() > broker::kMaxNameBytes) return std::nullopt;
  return std::string(*text);
}

const FieldArray& array_field(const FieldTable& table, std::string_view name) {
  static const FieldArray kEmpty;
  const FieldValue* value = table.find(name);
  return value != nullptr && value->as_array() != nullptr ? *value->as_array() : kEmpty;
}

std::int64_t count_field(const FieldTable& table, std::string_view name, std::int64_t least) {
  const FieldValue* value = table.find(name);
  return std::clamp<std::int64_t>(value == nullptr ? 0 : value->as_int().value_or(0), least,
                                  INT32_MAX);
}

std::optional<LastDeath> read_death(const FieldTable& entry) {
  const FieldArray& keys = array_field(entry, "routing-keys");
  auto queue = short_string_of(entry.find("queue"));
  auto exchange = short_string_of(entry.find("exchange"));
  auto key = short_string_of(keys.empty() ? nullptr : &keys.front());
  if (!queue || queue->empty() || !exchange || !key) return std::nullopt;
  LastDeath death{std::move(*queue),
                  std::move(*exchange),
                  std::move(*key),
                  short_string_of(entry.find("reason")).value_or(""),
                  count_field(entry, "count", 1),
                  {}};
  if (const auto text = short_string_of(entry.find("original-expiration")))
    if (const auto ms = amqp::parse_expiration(*text)) death.expiration_ms = *ms;
  return death;
}

}  // namespace

std::optional<LastDeath> last_death(const broker::MessageView& message, std::string_view current) {
  const auto properties = amqp::decode_properties(message.props());
  if (!properties) return std::nullopt;
  const auto& headers = properties->headers;
  if (!headers) return std::nullopt;
  for (const FieldValue& entry : array_field(*headers, "x-death")) {
    auto death = entry.as_table() == nullptr ? std::nullopt : read_death(*entry.as_table());
    if (!death || death->queue != current) return death;
  }
  return std::nullopt;
}

BlockRef sent_back_record(const broker::MessageView& message, const LastDeath& death,
                          std::uint64_t now_ms, const broker::MessageSource& source) {
  auto properties = amqp::decode_properties(message.props());
  WARREN_ASSERT(properties && properties->headers);
  FieldTable headers = std::move(properties->headers).value_or(FieldTable());
  FieldArray deaths = array_field(headers, "x-death");
  for (FieldValue& entry : deaths)
    if (auto* table = std::get_if<FieldTable>(&entry.v))
      table->set(broker::kSentBackField, FieldTimestamp{now_ms / 1000});
  headers.set("x-death", std::move(deaths));
  headers.set(kSentBackCountHeader, count_field(headers, kSentBackCountHeader, 0) + 1);
  properties->headers = std::move(headers);
  if (death.expiration_ms) properties->expiration = std::to_string(*death.expiration_ms);
  const std::string props = amqp::encode_properties(*properties);
  return broker::copy_record(message, {.exchange = death.exchange,
                                       .routing_key = death.routing_key,
                                       .props = props,
                                       .timestamp_ms = now_ms,
                                       .expiration_ms = death.expiration_ms,
                                       .source = source});
}

}  // namespace warren::server
