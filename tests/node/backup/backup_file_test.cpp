#include "node/backup/backup_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <iterator>
#include <map>
#include <string>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/plumbing/json_reader.h"
#include "node/backup/json_fields.h"
#include "node/backup/message_section.h"
#include "node/message/message.h"

namespace warren::backup {
namespace {

using broker::ContentsSlice;
using testing::HasSubstr;

ByteSink sink_into(std::string& file) {
  return [&file](std::string_view bytes) -> Result<> {
    file.append(bytes);
    return {};
  };
}

ByteSource source_of(std::string_view file) {
  return [file](std::span<char> into) mutable -> Result<std::size_t> {
    const std::size_t count = file.copy(into.data(), into.size());
    file.remove_prefix(count);
    return count;
  };
}

Result<BackupSummary> summary_of(std::string_view file) {
  FrameReader frames(source_of(file));
  return read_backup(frames);
}

std::string record_with(std::string_view body, bool with_sections) {
  const std::string_view props("\x10\x00\x02", 3);
  const BlockRef block = Block::make(body.size() + 256);
  broker::RecordHeader header{};
  header.body_size = static_cast<std::uint32_t>(body.size());
  header.priority = 7;
  header.flags = broker::kPersistent | broker::kDeadLettered;
  header.timestamp_ms = 1'700'000'000'123;
  header.expiration_ms = 60'000;
  char* const at = broker::append_record(*block, header, "ex", "key", props);
  body.copy(at, body.size());
  char* const record = at - broker::record_bytes(2, 3, props.size(), 0);
  if (with_sections) {
    broker::append_native(*block, record, {broker::NativeFormat::mqtt, "native"});
    broker::append_source(*block, record, {11, 12, 13});
  }
  return std::string(broker::MessageView(record).record());
}

/// Three messages in two runs, of which the second message has come back twice.
ContentsSlice slice_in(std::string& records, const std::string& last_body = "three") {
  records = record_with("one", false) + record_with("", true);
  const std::size_t first_run = records.size();
  records += record_with(last_body, false);
  ContentsSlice slice;
  slice.next = 10;
  slice.source_first = 4;
  slice.source_end = 12;
  slice.delivered_below = 6;
  slice.stretches = {{4, 2, first_run}, {9, 1, records.size() - first_run}};
  slice.returned = {{5, 2, 1'700'000'000'999, ContentsSlice::Returned::State::rejected}};
  slice.records = records;
  return slice;
}

std::string small_backup(const std::string& last_body = "three") {
  std::string file, records;
  BackupWriter writer(sink_into(file));
  EXPECT_TRUE(writer.begin({.id = "id", .began_ms = 5, .vhost = "v"}, json::object{{"users", 1}}));
  EXPECT_TRUE(writer.add_queue({{"v", "down\xff"}, "quorum"}));
  EXPECT_TRUE(writer.add_queue({{"v", "q"}, "classic"}));
  EXPECT_TRUE(writer.add_messages(1, slice_in(records, last_body)));
  writer.mark_incomplete(0, "no majority");
  EXPECT_TRUE(writer.finish(9));
  return file;
}

ContentsSlice slice_at(std::string_view file, SectionPlace place, std::string& records) {
  FrameReader frames(source_of(file.substr(place.offset)));
  frames.continue_at(place);
  return decode_messages(frames.next().value().content, &records).value().slice;
}

TEST(BackupFile, EverythingThatIsWrittenIsReadAgain) {
  for (const std::string& body : {std::string("three"), std::string(2 * kFrameBytesMax + 1, 'x')}) {
    const std::string file = small_backup(body);
    EXPECT_LT(file.size(), 2'000U) << "the file is compressed";
    const BackupSummary summary = summary_of(file).value();
    EXPECT_EQ(summary.header.vhost, "v");
    EXPECT_FALSE(summary.header.queue_pattern);
    EXPECT_EQ(number_in(summary.definitions, "users"), 1U);
    ASSERT_EQ(summary.queues.size(), 2U);
    EXPECT_EQ(summary.queues[0].queue.id.name, "down\xff");
    EXPECT_EQ(summary.queues[0].incomplete, "no majority");
    EXPECT_EQ(summary.messages, 3U);
    EXPECT_EQ(summary.body_bytes, 3 + body.size());
    std::string written, read;
    EXPECT_TRUE(slice_at(file, summary.queues[1].parts.at(0).place, read) ==
                slice_in(written, body));
  }
}

TEST(BackupFile, AllBytesOfTheTimeOfArrivalAreReadAgain) {
  std::string written, section, read;
  const ContentsSlice slice = slice_in(written);
  broker::set_restore_mark(written.data(), UINT16_MAX);
  encode_messages(0, slice, section);
  ASSERT_TRUE(decode_messages(section, &read));
  EXPECT_EQ(read, written);
}

TEST(BackupFile, EveryCutIsRefusedWithItsPlace) {
  const std::string file = small_backup();
  EXPECT_THAT(summary_of("").error().text, HasSubstr("empty"));
  for (std::size_t size = 1; size < file.size(); ++size) {
    const auto summary = summary_of(std::string_view(file).substr(0, size));
    ASSERT_FALSE(summary) << size;
    EXPECT_THAT(summary.error().text, HasSubstr("ends at byte " + std::to_string(size) + ","));
  }
  EXPECT_THAT(summary_of(file + "x").error().text, HasSubstr("follows the end record"));
}

TEST(BackupFile, EveryChangedByteIsRefusedWithItsPlace) {
  const std::string file = small_backup();
  for (std::size_t at = 0; at < file.size(); ++at) {
    std::string changed = file;
    changed[at] = static_cast<char>(changed[at] ^ (1 << (at % 8)));
    const auto summary = summary_of(changed);
    ASSERT_FALSE(summary) << at;
    EXPECT_THAT(summary.error().text, HasSubstr("byte ")) << at;
  }
}

TEST(BackupFile, AWholeFrameThatIsMissingIsNoticed) {
  std::string file = small_backup();
  const std::size_t offset = summary_of(file).value().queues[1].parts.at(0).place.offset;
  file.erase(offset, kFrameHeaderBytes + load_be<std::uint32_t>(file.data() + offset + 4));
  EXPECT_THAT(summary_of(file).error().text, HasSubstr("at byte " + std::to_string(offset) + ":"));
}

TEST(BackupFile, ANewerVersionIsNamed) {
  std::string file = small_backup();
  store_be<std::uint32_t>(file.data() + 8, 2);
  store_be(file.data() + 12, crc32c(0, std::string_view(file).substr(0, 12)));
  EXPECT_EQ(summary_of(file).error().code, Errc::unsupported);
  EXPECT_THAT(summary_of(file).error().text, HasSubstr("format version 2"));
}

TEST(BackupFile, AnUnknownSectionIsSkippedOnlyIfItIsOptional) {
  for (const bool optional : {true, false}) {
    std::string file;
    FrameWriter frames(sink_into(file));
    ASSERT_TRUE(frames.write(SectionType::header, "{}"));
    ASSERT_TRUE(frames.write(SectionType::definitions, "{}"));
    ASSERT_TRUE(frames.write(static_cast<SectionType>(200), "later", optional));
    ASSERT_TRUE(frames.write(SectionType::end, "{}"));
    const auto summary = summary_of(file);
    ASSERT_EQ(summary.has_value(), optional);
    if (optional) {
      EXPECT_THAT(summary->skipped_types, testing::ElementsAre(200U));
    }
  }
}

// tests/cluster/test_backup.py restores the same file and compares every message.
TEST(BackupFile, TheKeptFileOfVersion1IsRead) {
  std::ifstream in(WARREN_KEPT_BACKUP, std::ios::binary);
  const std::string file(std::istreambuf_iterator<char>(in), {});
  std::map<std::string, std::uint64_t> messages;
  const BackupSummary summary = summary_of(file).value();
  for (const QueueSummary& queue : summary.queues)
    messages[queue.queue.type + " " + queue.queue.id.name] = queue.messages;
  EXPECT_EQ(messages, (std::map<std::string, std::uint64_t>{{"classic due", 0},
                                                            {"classic ranked", 6},
                                                            {"delayed later", 1},
                                                            {"quorum orders", 4},
                                                            {"stream events", 3}}));
}

}  // namespace
}  // namespace warren::backup
