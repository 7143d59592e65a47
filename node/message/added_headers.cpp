#include "node/message/added_headers.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/field_table.h"
#include "node/message/copy_record.h"
#include "node/message/properties.h"

namespace warren::broker {
namespace {

/// Both sides may have many names, so the table is walked only once.
void set_encoded_pairs(FieldTable& table, std::string_view pairs) {
  const auto decoded = FieldTable::decode(pairs);
  if (!decoded) return;
  std::map<std::string_view, const FieldValue*> unset;
  for (const auto& [name, value] : *decoded) unset[name] = &value;
  for (auto& [name, value] : table.entries())
    if (const auto found = unset.extract(name)) value = *found.mapped();
  for (const auto& entry : *decoded)
    if (const auto found = unset.extract(entry.first))
      table.entries().emplace_back(entry.first, *found.mapped());
}

/// A header that a client has published does not count.
std::uint32_t former_failures_in(const MessageView& message, const FieldTable& headers) {
  const FieldValue* value = headers.find(kFormerFailuresHeader);
  if (value == nullptr || (message.flags() & kDeadLettered) == 0) return 0;
  return static_cast<std::uint32_t>(
      std::clamp<std::int64_t>(value->as_int().value_or(0), 0, INT32_MAX));
}

}  // namespace

std::string merge_added_headers(std::string_view earlier, std::string_view later) {
  FieldTable table;
  set_encoded_pairs(table, earlier);
  set_encoded_pairs(table, later);
  std::string merged = table.encode();
  if (merged.size() > kAddedHeadersBytesMax) merged = later;
  return merged;
}

std::uint32_t former_failures(const MessageView& message, std::string_view headers) {
  if ((message.flags() & kDeadLettered) == 0 ||
      headers.find(kFormerFailuresHeader) == std::string_view::npos)
    return 0;
  const auto table = FieldTable::decode(headers);
  return table ? former_failures_in(message, *table) : 0;
}

BlockRef with_added_headers(const MessageView& message, std::string_view added,
                            std::uint32_t failures, bool defers_large_body) {
  if (added.empty() && failures == 0) return nullptr;
  auto properties = amqp::decode_properties(message.props());
  if (!properties) return nullptr;
  FieldTable headers = properties->headers.value_or(FieldTable());
  const std::int64_t former = former_failures_in(message, headers);
  set_encoded_pairs(headers, added);
  if (failures != 0) headers.set(std::string(kFormerFailuresHeader), FieldValue(former + failures));
  properties->headers = std::move(headers);
  const std::string props = amqp::encode_properties(*properties);
  return copy_record(
      message, {.props = props, .set_flags = kHasHeaders, .defers_large_body = defers_large_body});
}

}  // namespace warren::broker
