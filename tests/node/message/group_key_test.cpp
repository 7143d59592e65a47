// The keys of message groups. The conformance suite covers those in native sections.

#include "node/message/group_key.h"

#include <gtest/gtest.h>

#include "node/message/properties.h"

namespace warren::broker {
namespace {

std::string group_key_with(const amqp::BasicProperties& properties, const GroupBy& by) {
  const std::string encoded = amqp::encode_properties(properties);
  const BlockRef block = Block::make(record_bytes(1, 3, encoded.size(), 0));
  append_record(*block, {}, "x", "a.b", encoded);
  std::string scratch = "left over";
  return std::string(group_key(MessageView(block->data()), by, scratch));
}

std::string group_key_of_header(const FieldValue& value, const std::string& name = "k") {
  amqp::BasicProperties properties;
  FieldTable& headers = properties.headers.emplace();
  headers.set("other", "text");
  headers.set(name, value);
  return group_key_with(properties, {GroupBy::Part::header, "k"});
}

TEST(GroupKey, is_the_named_part_of_the_message) {
  amqp::BasicProperties properties;
  properties.app_id = "group";
  EXPECT_EQ(group_key_with(properties, {GroupBy::Part::routing_key}), "a.b");
  EXPECT_EQ(group_key_with(properties, {GroupBy::Part::group_id}), "group");
  EXPECT_EQ(group_key_of_header("customer"), "customer");
}

TEST(GroupKey, is_empty_without_that_part) {
  EXPECT_EQ(group_key_with({}, {GroupBy::Part::group_id}), "");
  EXPECT_EQ(group_key_with({}, {GroupBy::Part::header, "k"}), "");
  EXPECT_EQ(group_key_of_header("customer", "K"), "");
  EXPECT_EQ(group_key_of_header(FieldValue()), "");
}

TEST(GroupKey, of_a_number_is_its_text_at_every_width) {
  for (const FieldValue& seven : FieldArray{
           std::int8_t{7}, std::uint8_t{7}, std::int16_t{7}, std::uint16_t{7}, std::int32_t{7},
           std::uint32_t{7}, std::int64_t{7}, 7.0F, 7.0, FieldTimestamp{7}, FieldBytes{"7"}})
    EXPECT_EQ(group_key_of_header(seven), "7") << seven.type_name();
  for (const FieldValue& negative :
       FieldArray{std::int8_t{-7}, std::int16_t{-7}, std::int32_t{-7}, std::int64_t{-7}})
    EXPECT_EQ(group_key_of_header(negative), "-7") << negative.type_name();
  EXPECT_EQ(group_key_of_header(false), "false");
}

TEST(GroupKey, is_shortened_between_characters_and_stays_distinct) {
  const std::string longest(kGroupKeyBytesMax, 'a');
  EXPECT_EQ(group_key_of_header(longest), longest);
  EXPECT_LE(group_key_of_header(longest + "b").size(), kGroupKeyBytesMax);
  EXPECT_NE(group_key_of_header(longest + "b"), group_key_of_header(longest + "c"));
  const std::string prefix(199, 'a');
  EXPECT_TRUE(group_key_of_header(prefix + "\u20ac" + longest).starts_with(prefix + "..."));
}

TEST(GroupKey, has_three_kinds_of_name) {
  for (const char* text : {"routing-key", "group-id", "header:a:b"})
    EXPECT_EQ(group_by_text(parse_group_by(text).value_or(GroupBy{GroupBy::Part::header})), text);
  for (const char* text : {"", "customer", "routing_key", "header:", "header: a"})
    EXPECT_FALSE(parse_group_by(text)) << text;
  EXPECT_FALSE(parse_group_by("header:" + std::string(256, 'a')));
}

}  // namespace
}  // namespace warren::broker
