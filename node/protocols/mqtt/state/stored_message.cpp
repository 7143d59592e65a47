#include "node/protocols/mqtt/state/stored_message.h"

#include "node/message/properties.h"

namespace warren::broker::mqtt_state {

std::string make_record(std::string_view exchange, std::string_view key, std::string_view props,
                        std::string_view body, const NativeSection* native, std::uint64_t wall_ms) {
  amqp::PropertiesScan scan;
  const bool scanned = amqp::scan_properties(props, scan);
  WARREN_ASSERT(scanned);
  RecordHeader header{};
  header.body_size = static_cast<std::uint32_t>(body.size());
  header.priority = scan.priority;
  header.flags = static_cast<std::uint8_t>((scan.persistent() ? kPersistent : 0) |
                                           (scan.has_headers ? kHasHeaders : 0));
  header.timestamp_ms = wall_ms;
  header.expiration_ms = kNoExpiration;
  if (scan.has(amqp::kFlagExpiration))
    if (auto expiration = amqp::parse_expiration(scan.expiration))
      header.expiration_ms = *expiration;
  const std::size_t plain = record_bytes(exchange.size(), key.size(), props.size(), body.size());
  const BlockRef block = Block::make(plain + (native == nullptr ? 0 : native_bytes(*native)));
  char* const at = append_record(*block, header, exchange, key, props);
  body.copy(at, body.size());
  char* const record = at + body.size() - plain;
  if (native != nullptr) append_native(*block, record, *native);
  return std::string(MessageView(record).record());
}

}  // namespace warren::broker::mqtt_state
