#include "node/broker/publish_fingerprint.h"

#include <array>
#include <string>
#include <string_view>

#include "node/broker/routing/stable_hash.h"
#include "node/message/conversion.h"
#include "node/message/properties.h"

namespace warren::broker {
namespace {

class FingerprintHash {
 public:
  void add(std::string_view bytes) {
    key_ = {routing::stable_hash(bytes, key_.high), routing::stable_hash(bytes, key_.low)};
  }
  void add(std::uint64_t first, std::uint64_t second) {
    const std::array<std::uint64_t, 2> numbers{first, second};
    add({reinterpret_cast<const char*>(numbers.data()), sizeof numbers});
  }
  /// Some libraries encode a table in another order each time, so its entries are summed.
  template <class Filter>
  void add_table(std::string_view pairs, const Filter& is_compared) {
    MessageKey sum;
    for (amqp::RawPair pair; amqp::take_pair(pairs, pair);) {
      if (!is_compared(pair.name)) continue;
      FingerprintHash entry;
      entry.add(pair.name);
      entry.add_value(pair.value);
      sum = {sum.high + entry.key_.high, sum.low + entry.key_.low};
    }
    add(sum.high, sum.low);
  }
  MessageKey key() const { return key_; }

 private:
  static bool is_any_name(std::string_view /*name*/) { return true; }

  /// The nesting of a published table is limited.
  void add_value(const amqp::RawValue& value) {
    add({&value.tag, 1});
    if (value.tag == 'F') return add_table(value.payload, is_any_name);
    if (value.tag != 'A') return add(value.payload);
    std::string_view rest = value.payload;
    std::uint64_t count = 0;
    for (amqp::RawValue element; amqp::take_value(rest, element); ++count) add_value(element);
    add(count, 0);
  }

  MessageKey key_{0x243F6A8885A308D3, 0x13198A2E03707344};
};

bool has_header(std::string_view headers, std::string_view name) {
  for (amqp::RawPair pair; amqp::take_pair(headers, pair);)
    if (pair.name == name) return true;
  return false;
}

}  // namespace

MessageKey publish_fingerprint(const MessageView& message, VaryingHeaders varying) {
  const std::string native = message.has_native() ? native_identity(message.native()) : "";
  amqp::PropertiesScan scan;
  if (!amqp::scan_properties(message.props(), scan) || (scan.message_id.empty() && native.empty()))
    return {};
  FingerprintHash hash;
  hash.add(message.body());
  hash.add_table(scan.headers, [varying](std::string_view name) {
    return !(varying.of_stomp && (name == "receipt" || name == "transaction")) &&
           !(varying.time_stamp && name == "timestamp_in_ms") &&
           !(varying.node_stamp && name == "x-routed-by");
  });
  const bool is_stamped = varying.time_stamp && has_header(scan.headers, "timestamp_in_ms");
  hash.add(is_stamped ? 0 : scan.timestamp, std::uint64_t{scan.delivery_mode} << 8 | scan.priority);
  if (message.has_native()) hash.add(native.empty() ? message.native().bytes : native);
  for (const std::string_view text :
       {message.exchange(), message.routing_key(), scan.content_type, scan.content_encoding,
        scan.correlation_id, scan.reply_to, scan.expiration, scan.type, scan.user_id, scan.app_id,
        scan.cluster_id, scan.message_id})
    hash.add(text);
  return hash.key();
}

}  // namespace warren::broker
