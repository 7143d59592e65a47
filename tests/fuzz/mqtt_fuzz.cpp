// MQTT: a client's packets are decoded or refused, and an accepted message is written back
// unchanged.

#include <array>
#include <string>

#include "node/wire/mqtt/packets.h"
#include "node/wire/mqtt/section.h"
#include "node/wire/mqtt/topic.h"
#include "tests/fuzz/fuzz.h"

using namespace warren;
using namespace warren::mqtt;

namespace {

void check_message(const Publish& message, Version version) {
  std::string bytes;
  encode_section({message.qos, message.retain, message.topic, "", message.properties}, bytes);
  const auto section = decode_section(bytes);
  FUZZ_CHECK(section && section->topic == message.topic && section->qos == message.qos);
  if (!message.topic.empty()) {
    FUZZ_CHECK(matches(message.topic, message.topic));
    FUZZ_CHECK(matches("#", message.topic) != message.topic.starts_with('$'));
  }

  OutputBuffer out;
  write_publish(out, version, message, nullptr);
  std::array<std::string_view, 1> written;
  FUZZ_CHECK(out.gather(written) == 1 && written[0].size() == publish_size(version, message));
  FixedHeader header;
  Publish again;
  FUZZ_CHECK(!decode_header(written[0], version, header));
  FUZZ_CHECK(!decode_publish(header.flags, written[0].substr(header.header_size), version, again));
  FUZZ_CHECK(again.topic == message.topic && again.payload == message.payload &&
             again.id == message.id);
  FUZZ_CHECK(again.properties.encoded == message.properties.encoded);
}

void check_packet(const FixedHeader& header, std::string_view body, Version& version) {
  if (header.type == PacketType::connect) {
    Connect connect;
    if (decode_connect(body, connect)) return;
    version = connect.version;
    FUZZ_CHECK(valid_string(connect.client_id) &&
               (!connect.will || valid_topic(connect.will->topic)));
  } else if (header.type == PacketType::publish) {
    if (Publish message; !decode_publish(header.flags, body, version, message))
      check_message(message, version);
  } else if (header.type == PacketType::subscribe || header.type == PacketType::unsubscribe) {
    FilterList list;
    if (decode_filters(header.type, body, version, list)) return;
    for (const FilterList::Entry& entry : list.entries)
      FUZZ_CHECK(!survives_translation(entry.filter) ||
                 to_filter(to_routing_key(entry.filter)) == entry.filter);
  } else if (header.type == PacketType::disconnect) {
    Disconnect disconnect;
    FUZZ_CHECK(decode_disconnect(body, version, disconnect) || version == Version::v5 ||
               body.empty());
  } else {
    Acknowledgement ack;
    FUZZ_CHECK(decode_acknowledgement(body, version, ack) || ack.id != 0);
  }
}

}  // namespace

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::string_view rest = Input(data, size).rest();
  std::string topic;
  to_topic(rest, topic);
  FUZZ_CHECK(valid_topic(topic) && valid_string(topic));
  if (const auto section = decode_section(rest)) FUZZ_CHECK(section->qos < 3);
  Version version = Version::v311;
  for (FixedHeader header; !decode_header(rest, version, header) && header.header_size != 0 &&
                           header.packet_size() <= rest.size();
       rest.remove_prefix(header.packet_size()))
    check_packet(header, rest.substr(header.header_size, header.body_size), version);
  return 0;
}
