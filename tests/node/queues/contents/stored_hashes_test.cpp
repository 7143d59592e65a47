// These hashes are stored, or are compared between nodes of different releases.
// No release may compute another value.
#include <gtest/gtest.h>

#include <cstdint>

#include "node/broker/definitions/last_backup.h"
#include "node/queues/contents/contents_source.h"
#include "node/queues/letter_run.h"
#include "node/queues/logs/state_digest.h"

namespace warren::broker {
namespace {

BlockRef golden_record(std::uint32_t body_size) {
  RecordHeader header{};
  header.body_size = body_size;
  header.timestamp_ms = 1'700'000'000'000;
  BlockRef block = Block::make(record_bytes(0, 0, 0, body_size));
  char* body = append_record(*block, header, "", "", "");
  for (std::uint32_t i = 0; i < body_size; ++i) body[i] = static_cast<char>(i * 7);
  return block;
}

TEST(StoredHashesTest, TheMarkOfARestoreKeepsItsValue) {
  EXPECT_EQ(restore_mark_of(""), 7907);
  EXPECT_EQ(restore_mark_of("00c0ffee00c0ffee"), 17585);
  EXPECT_EQ(restore_mark_of("\xFF\x80"), 55402);
}

TEST(StoredHashesTest, TheFingerprintOfAMessageKeepsItsValue) {
  EXPECT_EQ(fingerprint_of(MessageView(golden_record(3)->data())), 0xE52A2880F7974A03U);
  EXPECT_EQ(fingerprint_of(MessageView(golden_record(2000)->data())), 0x1BE9F999B624A941U);
}

TEST(StoredHashesTest, TheLineOfADelayedMessageKeepsItsValue) {
  metadata::QueueDef target;
  target.name = "Auftr\u00E4ge";
  EXPECT_EQ(line_of(target, {golden_record(3), {}}), 0x2A9E6CCBDFB27F02U);
}

TEST(StoredHashesTest, TheDigestOfAQueueKeepsItsValue) {
  EXPECT_EQ(queue_logs::digest_with(0, {1, 0, UINT64_MAX}), 0xDB538F85FE401082U);
}

}  // namespace
}  // namespace warren::broker
