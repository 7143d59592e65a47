#include "node/wire/mqtt/section.h"

namespace warren::mqtt {

void encode_section(const Section& section, std::string& out) {
  out.assign(1, static_cast<char>(section.qos | (section.retain ? 4 : 0)));
  put_string(out, section.topic);
  put_string(out, section.publisher);
  section.properties.copy_to(out, kForwardedProperties);
}

std::optional<Section> decode_section(std::string_view bytes) {
  FieldReader in(bytes);
  Section section;
  const std::uint8_t flags = in.u8();
  section.qos = flags & 3;
  section.retain = (flags & 4) != 0;
  section.topic = in.binary();
  section.publisher = in.binary();
  section.properties = {in.rest()};
  if (in.verdict() || section.qos == 3) return std::nullopt;
  return section;
}

}  // namespace warren::mqtt
