// The record of a message: its sections, its validation and its copies.
#include <gtest/gtest.h>

#include <cstring>
#include <optional>
#include <string>

#include "node/message/copy_record.h"
#include "node/message/message.h"

namespace warren::broker {
namespace {

constexpr std::string_view kNoProperties("\0\0", 2);
constexpr NativeSection kTopic{NativeFormat::mqtt, std::string_view("a/b\0\xff", 5)};
constexpr MessageSource kSource{7, 8, 9};

std::string record_with(std::optional<NativeSection> native, bool source = false) {
  const BlockRef block = Block::make(1024);
  RecordHeader header{};
  header.body_size = 4;
  header.priority = 3;
  header.flags = kPersistent | kAllCopies;
  header.timestamp_ms = 100;
  header.expiration_ms = 200;
  std::memcpy(append_record(*block, header, "x", "key", kNoProperties), "body", 4);
  if (native) append_native(*block, block->data(), *native);
  if (source) append_source(*block, block->data(), kSource);
  return std::string(block->bytes());
}

TEST(RecordTest, StoresNativeSectionBetweenBodyAndSource) {
  const std::string record = record_with(kTopic, true);
  ASSERT_TRUE(MessageView::valid(record));
  EXPECT_EQ(record.substr(38, 14), std::string("body\5\0\0\0\1a/b\0\xff", 14));
  const MessageView message(record.data());
  EXPECT_EQ(message.record_size(), 38 + 14 + sizeof kSource);
  EXPECT_EQ(message.flags(), 128 + 64 + 32 + 1);
  EXPECT_EQ(message.body(), "body");
  EXPECT_EQ(message.native(), kTopic);
  EXPECT_EQ(message.source(), kSource);
}

TEST(RecordTest, AcceptsEmptySectionAndFormatOfLaterRelease) {
  for (const NativeSection& native :
       {NativeSection{NativeFormat::amqp10, {}}, NativeSection{NativeFormat{200}, "new"}}) {
    const std::string record = record_with(native);
    ASSERT_TRUE(MessageView::valid(record));
    EXPECT_EQ(MessageView(record.data()).native(), native);
  }
}

TEST(RecordTest, RejectsDamagedNativeSection) {
  for (const bool source : {false, true}) {
    const std::string record = record_with(kTopic, source);
    for (std::size_t size = 0; size < record.size(); ++size)
      EXPECT_FALSE(MessageView::valid(record.substr(0, size))) << size;
    const auto valid_with = [&](std::size_t at, int byte) {
      std::string changed = record;
      changed[at] = static_cast<char>(byte);
      return MessageView::valid(changed);
    };
    EXPECT_FALSE(valid_with(42, 4)) << "too short";
    EXPECT_FALSE(valid_with(42, 6)) << "too long";
    EXPECT_FALSE(valid_with(45, 255)) << "far beyond the record";
    EXPECT_FALSE(valid_with(46, 0)) << "no format";
    EXPECT_FALSE(valid_with(7, 255)) << "the body ends beyond the record";
    EXPECT_FALSE(valid_with(15, record[15] & 127)) << "a section without its flag";

    std::string plain = record_with(std::nullopt, source);
    EXPECT_TRUE(MessageView::valid(plain));
    plain[15] = static_cast<char>(plain[15] | 128);
    EXPECT_FALSE(MessageView::valid(plain)) << "the flag without a section";
  }
}

TEST(RecordDeathTest, NeverCutsALongName) {
  const BlockRef block = Block::make(2048);
  const std::string longest(255, 'k'), longer(256, 'k');
  append_record(*block, RecordHeader{}, longest, longest, kNoProperties);
  EXPECT_EQ(MessageView(block->data()).routing_key(), longest);
  EXPECT_DEATH(append_record(*block, RecordHeader{}, "", longer, kNoProperties), "kMaxNameBytes");
  EXPECT_DEATH(append_record(*block, RecordHeader{}, longer, "", kNoProperties), "kMaxNameBytes");
}

TEST(CopyRecordTest, CopiesEverythingButTheSource) {
  for (const auto& native : {std::optional<NativeSection>(), std::optional(kTopic)}) {
    const std::string record = record_with(native, true);
    EXPECT_EQ(copy_record(MessageView(record.data()), {})->bytes(), record_with(native));
    EXPECT_EQ(copy_record(MessageView(record.data()), {.source = kSource})->bytes(), record);
  }
}

TEST(CopyRecordTest, KeepsNativeSectionWhenEverythingElseChanges) {
  const std::string record = record_with(kTopic);
  const std::string_view props("\x10\0\2", 3);
  const BlockRef block = copy_record(MessageView(record.data()), {.exchange = "",
                                                                  .routing_key = "another key",
                                                                  .props = props,
                                                                  .timestamp_ms = 5,
                                                                  .expiration_ms = kNoExpiration,
                                                                  .set_flags = kDeadLettered,
                                                                  .clear_flags = kAllCopies});
  ASSERT_TRUE(MessageView::valid(block->bytes()));
  const MessageView copy(block->data());
  EXPECT_EQ(copy.exchange(), "");
  EXPECT_EQ(copy.routing_key(), "another key");
  EXPECT_EQ(copy.props(), props);
  EXPECT_EQ(copy.timestamp_ms(), 5U);
  EXPECT_EQ(copy.expiration_ms(), kNoExpiration);
  EXPECT_EQ(copy.flags(), kPersistent | kDeadLettered | kHasNative);
  EXPECT_EQ(copy.priority(), 3);
  EXPECT_EQ(copy.body(), "body");
  EXPECT_EQ(copy.native(), kTopic);
}

TEST(CopyRecordTest, DropsSectionAndFlagWithTheContent) {
  const std::string record = record_with(kTopic);
  const BlockRef block = copy_record(MessageView(record.data()), {.without_content = true});
  ASSERT_TRUE(MessageView::valid(block->bytes()));
  const MessageView copy(block->data());
  EXPECT_FALSE(copy.has_native());
  EXPECT_EQ(copy.record_size(), record_bytes(1, 3, 2, 0));
}

}  // namespace
}  // namespace warren::broker
