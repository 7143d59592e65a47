#include "node/message/mqtt_topic.h"

#include <algorithm>
#include <cstdint>

#include "base/bytes.h"
#include "base/text.h"

namespace warren::mqtt {

std::string_view topic_of_section(std::string_view section) {
  constexpr std::size_t kTopicAt = 3;
  if (section.size() < kTopicAt) return {};
  const std::size_t size = load_be<std::uint16_t>(section.data() + 1);
  return size > section.size() - kTopicAt ? std::string_view() : section.substr(kTopicAt, size);
}

std::string to_routing_key(std::string_view topic) {
  std::string key(topic);
  for (char& c : key) c = c == '/' ? '.' : c == '+' ? '*' : c;
  return key;
}

bool survives_translation(std::string_view topic) {
  constexpr std::size_t kKeyMax = 255;
  return topic.size() <= kKeyMax &&
         std::ranges::none_of(topic, [](char c) { return c == '.' || c == '*'; });
}

std::string to_filter(std::string_view key) {
  std::string filter(key);
  for (char& c : filter) c = c == '.' ? '/' : c == '*' ? '+' : c;
  return filter;
}

void to_topic(std::string_view key, std::string& topic) {
  topic.assign(key.empty() ? "/" : key);
  bool ascii = true;
  for (char& c : topic) {
    c = c == '.' ? '/' : c == '+' || c == '#' || c == '\0' ? '_' : c;
    ascii = ascii && (c & 0x80) == 0;
  }
  if (!ascii && !is_utf8(topic))
    std::ranges::replace_if(
        topic, [](char c) { return (c & 0x80) != 0; }, '_');
}

}  // namespace warren::mqtt
