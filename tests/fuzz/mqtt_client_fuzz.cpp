// The packets that a migration reads from the MQTT listener of the old broker.

#include "node/migration/mqtt/client_packets.h"
#include "tests/fuzz/fuzz.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using warren::migration::decode_server_packet;
  using warren::mqtt::Version;
  Input input(data, size);
  const Version version = input.below(2) == 0 ? Version::v311 : Version::v5;
  for (std::string_view rest = input.rest();;) {
    const auto packet = decode_server_packet(rest, version);
    if (!packet || packet->size == 0) return 0;
    FUZZ_CHECK(packet->size <= rest.size());
    const auto alone = decode_server_packet(rest.substr(0, packet->size), version);
    FUZZ_CHECK(alone && alone->size == packet->size &&
               alone->publish.payload == packet->publish.payload);
    const auto cut = decode_server_packet(rest.substr(0, packet->size - 1), version);
    FUZZ_CHECK(cut && cut->size == 0);
    rest.remove_prefix(packet->size);
  }
}
