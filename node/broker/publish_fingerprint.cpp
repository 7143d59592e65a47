#include "node/broker/publish_fingerprint.h"

#include <array>
#include <string_view>

#include "node/broker/routing/stable_hash.h"
#include "node/message/properties.h"

namespace warren::broker {
namespace {

class FingerprintHash {
 public:
  void add(std::string_view bytes) {
    key_ = {routing::stable_hash(bytes, key_.high), routing::stable_hash(bytes, key_.low)};
  }
  MessageKey key() const { return key_; }

 private:
  MessageKey key_{0x243F6A8885A308D3, 0x13198A2E03707344};
};

/// A node adds the first two, and a STOMP client chooses the others anew for each attempt.
bool differs_between_attempts(std::string_view header) {
  return header == "timestamp_in_ms" || header == "x-routed-by" || header == "receipt" ||
         header == "transaction";
}

}  // namespace

MessageKey publish_fingerprint(const MessageView& message) {
  amqp::PropertiesScan scan;
  if (!amqp::scan_properties(message.props(), scan) || scan.message_id.empty()) return {};
  FingerprintHash hash;
  hash.add(message.body());
  if (message.has_native()) hash.add(message.native().bytes);
  bool is_stamped = false;
  amqp::RawPair header;
  for (std::string_view rest = scan.headers; amqp::take_pair(rest, header);) {
    is_stamped |= header.name == "timestamp_in_ms";
    if (!differs_between_attempts(header.name)) hash.add(header.bytes);
  }
  const std::array<std::uint64_t, 2> numbers{
      is_stamped ? 0 : scan.timestamp, std::uint64_t{scan.delivery_mode} << 8 | scan.priority};
  hash.add({reinterpret_cast<const char*>(numbers.data()), sizeof numbers});
  for (const std::string_view text :
       {message.exchange(), message.routing_key(), scan.content_type, scan.content_encoding,
        scan.correlation_id, scan.reply_to, scan.expiration, scan.type, scan.user_id, scan.app_id,
        scan.cluster_id, scan.message_id})
    hash.add(text);
  return hash.key();
}

}  // namespace warren::broker
