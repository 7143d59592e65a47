#include "node/migration/queues/arrival.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstring>

#include "node/broker/routing/stable_hash.h"
#include "node/message/message.h"
#include "node/message/properties.h"
#include "node/message/return_counts.h"
#include "node/migration/core/record.h"
#include "node/migration/mqtt/session_queues.h"

namespace warren::migration {

namespace {

constexpr std::size_t kReturnPrefixBytes = kOwnPrefix.size() + 17;  // with the hash and a dot
/// A batch is a part of the prefetch window, so that the old broker works during its load.
constexpr std::size_t kBatchBytes = 1 << 20, kBatchMessages = 250;
constexpr std::string_view kDeaths = "x-death", kDeliveryCount = "x-delivery-count",
                           kArrivalStamp = "timestamp_in_ms";

/// The facts that the old broker reveals only in headers.
struct History {
  bool dead_lettered{false};
  std::uint32_t deliveries{0};
  Millis arrived_ms{0};    ///< 0 if it is unknown
  std::string properties;  ///< without the delivery count; empty if they are unchanged
};

std::int64_t integer_header(const FieldTable& table, std::string_view name) {
  const FieldValue* value = table.find(name);
  return value == nullptr ? 0 : value->as_int().value_or(0);
}

/// An entry of x-death has the time of its first occurrence, in whole seconds.
Millis time_of_last_death(const FieldValue& deaths) {
  const FieldArray* entries = deaths.as_array();
  const FieldTable* last =
      entries == nullptr || entries->empty() ? nullptr : entries->front().as_table();
  if (last == nullptr || integer_header(*last, "count") != 1) return 0;
  return (std::clamp<std::int64_t>(integer_header(*last, "time"), 0, UINT32_MAX) + 1) * 1000;
}

bool has_history(std::string_view headers) {
  for (amqp::RawPair pair; amqp::take_pair(headers, pair);)
    if (pair.name == kDeaths || pair.name == kDeliveryCount || pair.name == kArrivalStamp)
      return true;
  return false;
}

std::string_view original_exchange(std::string_view exchange) {
  return is_return_exchange(exchange) ? exchange.substr(kReturnPrefixBytes) : exchange;
}

/// Applications replay a dead letter through the exchange that its headers name. Returns true if
/// one of them was an exchange of the migration.
bool restore_exchanges_of_deaths(FieldTable& headers) {
  bool is_changed = false;
  const auto restore = [&is_changed](FieldTable& table, const char* key) {
    const FieldValue* value = table.find(key);
    const std::string_view name = value == nullptr ? "" : value->as_string().value_or("");
    if (!is_return_exchange(name)) return;
    table.set(key, FieldValue(std::string(original_exchange(name))));
    is_changed = true;
  };
  restore(headers, "x-first-death-exchange");
  restore(headers, "x-last-death-exchange");
  for (auto& [name, value] : headers.entries())
    if (auto* deaths = name == kDeaths ? std::get_if<FieldArray>(&value.v) : nullptr)
      for (FieldValue& death : *deaths)
        if (auto* entry = std::get_if<FieldTable>(&death.v)) restore(*entry, "exchange");
  return is_changed;
}

/// Requires: the properties are valid, and have headers.
History history_of(const shovel::Incoming& message, const ArrivalRules& rules) {
  amqp::BasicProperties properties = *amqp::decode_properties(message.properties);
  FieldTable& headers = *properties.headers;
  History history;
  const FieldValue* deaths = headers.find(kDeaths);
  history.dead_lettered = deaths != nullptr;
  history.arrived_ms =
      deaths != nullptr ? time_of_last_death(*deaths) : integer_header(headers, kArrivalStamp);
  if (restore_exchanges_of_deaths(headers))
    history.properties = amqp::encode_properties(properties);
  if (!rules.counts_deliveries || !message.redelivered) return history;
  history.deliveries = static_cast<std::uint32_t>(
      std::clamp<std::int64_t>(integer_header(headers, kDeliveryCount), 0, INT32_MAX));
  if (headers.erase(kDeliveryCount)) history.properties = amqp::encode_properties(properties);
  return history;
}

/// The old broker has just delivered the message, so a time by which it would have expired is
/// wrong.
Millis arrival_time(Millis revealed, std::uint64_t ttl_ms, Millis now) {
  const bool plausible =
      revealed > 0 && revealed <= now && static_cast<std::uint64_t>(now - revealed) < ttl_ms;
  return plausible && ttl_ms != broker::kNoExpiration ? revealed : now;
}

}  // namespace

bool is_return_exchange(std::string_view name) {
  return name.starts_with(kOwnPrefix) && name.size() >= kReturnPrefixBytes;
}

/// Version 0.4.0 declares transient exchanges with the seed 0, and a durable one cannot have the
/// same name.
std::string return_exchange(std::string_view queue, std::string_view exchange) {
  return fmt::format("{}{:016x}.{}", kOwnPrefix, broker::routing::stable_hash(queue, 1),
                     exchange.substr(0, broker::kMaxNameBytes - kReturnPrefixBytes));
}

bool ArrivalBatch::takes(const shovel::Incoming& message) const {
  return bytes() < kBatchBytes && count_ < kBatchMessages &&
         (!message.redelivered || redelivered_ == count_);
}

Result<void> ArrivalBatch::add(const shovel::Incoming& message, const ArrivalRules& rules,
                               Millis wall_ms) {
  amqp::PropertiesScan scan;
  if (!amqp::scan_properties(message.properties, scan))
    return make_error(Errc::invalid_argument, "a message has malformed properties");
  const History history = has_history(scan.headers) ? history_of(message, rules) : History{};
  const std::string_view properties =
      history.properties.empty() ? message.properties : history.properties;
  const std::string_view exchange = original_exchange(message.exchange);
  const std::size_t front =
      broker::record_bytes(exchange.size(), message.routing_key.size(), properties.size(), 0);
  if (front + message.body.size() > rules.record_bytes_max)
    return make_error(
        Errc::exhausted,
        fmt::format("a message of {} bytes is larger than this type of queue takes ({})",
                    message.body.size(), rules.record_bytes_max));

  broker::RecordHeader header{};
  header.body_size = static_cast<std::uint32_t>(message.body.size());
  header.priority = scan.priority;
  if (scan.persistent()) header.flags |= broker::kPersistent;
  if (scan.has_headers) header.flags |= broker::kHasHeaders;
  if (history.dead_lettered) header.flags |= broker::kDeadLettered;
  header.expiration_ms = broker::kNoExpiration;
  if (scan.has(amqp::kFlagExpiration))
    if (const auto expiration = amqp::parse_expiration(scan.expiration))
      header.expiration_ms = *expiration;
  const std::uint64_t queue_ttl =
      rules.ttl_ms ? static_cast<std::uint64_t>(*rules.ttl_ms) : broker::kNoExpiration;
  header.timestamp_ms = static_cast<std::uint64_t>(
      arrival_time(history.arrived_ms, std::min(header.expiration_ms, queue_ttl), wall_ms));
  if (rules.of_session) {
    records_ += session_record(message, exchange, rules.from_mqtt_proxy,
                               std::min(header.expiration_ms, queue_ttl), wall_ms);
  } else {
    if (header.timestamp_ms == static_cast<std::uint64_t>(wall_ms))
      of_unknown_age_.push_back(records_.size());
    const BlockRef head = Block::make(front);
    broker::append_record(*head, header, exchange, message.routing_key, properties, 0);
    records_.append(head->bytes()).append(message.body);
  }

  if (history.deliveries != 0)
    returned_.push_back({count_, broker::ReturnCounts{history.deliveries, 0}.encode()});
  ++count_;
  if (message.redelivered) ++redelivered_;
  last_tag_ = message.tag;
  return {};
}

void ArrivalBatch::restart_lifetimes(Millis wall_ms) {
  const auto timestamp = static_cast<std::uint64_t>(wall_ms);
  for (const std::size_t record : of_unknown_age_)
    std::memcpy(&records_[record + offsetof(broker::RecordHeader, timestamp_ms)], &timestamp,
                sizeof timestamp);
}

std::string ArrivalBatch::encode(std::uint64_t first) const {
  broker::ContentsSlice slice;
  slice.from = first;
  slice.next = slice.source_end = first + count_;
  slice.delivered_below = first + redelivered_;
  slice.stretches.push_back({first, count_, records_.size()});
  slice.returned = returned_;
  for (auto& returned : slice.returned) returned.position += first;
  slice.records = records_;
  return broker::encode_slice(slice);
}

}  // namespace warren::migration
