#include "node/broker/publish_fingerprint.h"

#include <array>
#include <string>
#include <string_view>

#include "node/broker/reply_registry.h"
#include "node/broker/routing/stable_hash.h"
#include "node/message/conversion.h"
#include "node/message/delivery_mark.h"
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

/// The broker gives each channel another one. AMQP 1.0 puts a path in front of it.
bool is_direct_reply_address(std::string_view text) {
  return text.find(kReplyToPrefix) != std::string_view::npos;
}

}  // namespace

PublishDigest publish_digest(const MessageView& message, VaryingHeaders varying) {
  PublishDigest digest{.is_marked = has_delivery_mark(message.props(), native_of(message))};
  const bool is_shovelled = varying.publisher.role == PublisherTraits::Role::shovel;
  const auto is_chosen = [&](std::string_view name) {
    // The broker adds the counts to a redelivery, which its consumer may then pass on again.
    const bool is_count = name == "x-delivery-count" || name == "x-acquired-count";
    const bool is_stamp =
        varying.has_lasting_transfers && (is_library_stamp(name) || is_direct_reply_address(name) ||
                                          (is_count && (digest.is_marked || is_shovelled)));
    digest.has_stamps |= is_stamp;
    return !is_stamp;
  };
  const NativeIdentity native =
      message.has_native() ? native_identity(message.native(), is_chosen) : NativeIdentity();
  amqp::PropertiesScan scan;
  if (!amqp::scan_properties(message.props(), scan) ||
      (scan.message_id.empty() && native.message_id.empty()))
    return {};
  digest.id = routing::stable_hash(native.message_id, routing::stable_hash(scan.message_id, 0));
  if (is_direct_reply_address(scan.reply_to) && !is_chosen(scan.reply_to)) scan.reply_to = kReplyTo;
  FingerprintHash hash;
  // A shovel may bring back a message that the queue has had, so it repeats only its own kind.
  if (is_shovelled) hash.add("shovel");
  hash.add(message.body());
  hash.add_table(scan.headers, [&](std::string_view name) {
    return !(varying.publisher.is_stomp && is_stomp_stamp(name)) &&
           !(varying.time_stamp && name == "timestamp_in_ms") &&
           !(varying.node_stamp && name == "x-routed-by") && is_chosen(name);
  });
  const bool is_stamped = varying.time_stamp && has_header(scan.headers, "timestamp_in_ms");
  hash.add(is_stamped ? 0 : scan.timestamp, std::uint64_t{scan.delivery_mode} << 8 | scan.priority);
  if (message.has_native())
    hash.add(native.bytes.empty() ? message.native().bytes : std::string_view(native.bytes));
  for (const std::string_view text :
       {message.exchange(), message.routing_key(), scan.content_type, scan.content_encoding,
        scan.correlation_id, scan.reply_to, scan.expiration, scan.type, scan.user_id, scan.app_id,
        scan.cluster_id, scan.message_id})
    hash.add(text);
  digest.content = hash.key();
  return digest;
}

}  // namespace warren::broker
