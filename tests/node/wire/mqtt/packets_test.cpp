// The boundaries of MQTT's encodings. The conformance suite covers whole packets.
#include "node/wire/mqtt/packets.h"

#include <gtest/gtest.h>

#include <string>

#include "node/wire/mqtt/section.h"
#include "node/wire/mqtt/topic.h"

namespace warren::mqtt {
namespace {

TEST(MqttWireTest, EveryLengthIsDecodedOnlyWhenItIsComplete) {
  for (const std::size_t size :
       {0U, 127U, 128U, 16'383U, 16'384U, 2'097'151U, 2'097'152U, kVarintMax}) {
    std::string bytes(1, '\x30');
    put_varint(bytes, size);
    EXPECT_EQ(bytes.size(), 1 + varint_size(size));
    FixedHeader header;
    for (std::size_t cut = 0; cut < bytes.size(); ++cut) {
      EXPECT_FALSE(decode_header(std::string_view(bytes).substr(0, cut), Version::v5, header));
      EXPECT_EQ(header.header_size, 0U);
    }
    EXPECT_FALSE(decode_header(bytes, Version::v5, header));
    EXPECT_EQ(header.packet_size(), bytes.size() + size);
  }
}

TEST(MqttWireTest, StringsAreWellFormedUtf8) {
  for (const char* good : {"", "a", "\xC2\x80", "\xE0\xA0\x80", "\xEF\xBB\xBF", "\xF4\x8F\xBF\xBF"})
    EXPECT_TRUE(valid_string(good)) << good;
  for (const char* bad : {"\x80", "\xC1\xBF", "\xC2", "\xE0\x9F\xBF", "\xED\xA0\x80",
                          "\xF0\x8F\xBF\xBF", "\xF4\x90\x80\x80"})
    EXPECT_FALSE(valid_string(bad)) << bad;
}

TEST(MqttWireTest, FiltersMatchByLevels) {
  for (const char* filter : {"a/b.c", "a/+", "+/+", "a/#", "a/b.c/#", "#"})
    EXPECT_TRUE(matches(filter, "a/b.c")) << filter;
  for (const char* filter : {"a", "+", "a/b/c", "a/*", "a/+/+", "a/b.c/"})
    EXPECT_FALSE(matches(filter, "a/b.c")) << filter;
  EXPECT_FALSE(matches("+/x", "$SYS/x"));
  EXPECT_TRUE(matches("+/+", "/"));
}

TEST(MqttSection, ExchangesFindItsTopicWithoutTheCodec) {
  Section section;
  section.topic = "a.b/c";
  section.publisher = "p";
  std::string bytes;
  encode_section(section, bytes);
  EXPECT_EQ(topic_of_section(bytes), "a.b/c");
  for (std::size_t size = 0; size < 8; ++size)
    EXPECT_EQ(topic_of_section(std::string_view(bytes).substr(0, size)), "");
}

}  // namespace
}  // namespace warren::mqtt
