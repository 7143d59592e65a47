#include "node/config/memory_sizes.h"

#include <gtest/gtest.h>

#include "base/memory/node_memory.h"
#include "tests/node/config/config_fixture.h"

namespace warren::config {
namespace {

class MemorySizesTest : public ConfigFixture {
 protected:
  static constexpr std::uint64_t kMebibyte = 1 << 20;

  MemorySizes sizes_at(std::uint64_t limit_mib, const std::string& text = {}) {
    const Settings settings = make_settings(with(text));
    const std::uint64_t limit = limit_mib * kMebibyte;
    return memory_sizes(settings, {limit, memory_watermark(settings.alarms, limit)});
  }
};

TEST_F(MemorySizesTest, ALargeMachineHasTheDocumentedDefaults) {
  const MemorySizes sizes = sizes_at(8 << 10);
  EXPECT_EQ(sizes.max_message_size, 128 * kMebibyte);
  EXPECT_EQ(sizes.journal_bytes, 64 * kMebibyte);
  EXPECT_EQ(sizes.uncommitted_bytes, 8 * kMebibyte);
  EXPECT_EQ(sizes.queue_memory, 16 * kMebibyte);
  EXPECT_EQ(sizes.queues_memory, 256 * kMebibyte);
  EXPECT_EQ(sizes.write_buffer, 16 * kMebibyte);
  EXPECT_EQ(sizes.small_write_buffer, 4 * kMebibyte);
  EXPECT_GT(sizes.all_write_buffers, 16 * sizes.write_buffer + 20 * sizes.small_write_buffer);
  EXPECT_EQ(sizes.block_cache, 16 * kMebibyte);
  EXPECT_EQ(sizes.store_write, 8 * kMebibyte);
  EXPECT_EQ(sizes.log_caches, 32 * kMebibyte);
  EXPECT_EQ(sizes.unsynced_entries, 16 * kMebibyte);
  EXPECT_EQ(sizes.append_window, 4 * kMebibyte);
  EXPECT_EQ(sizes.snapshot_rows, 16 * kMebibyte);
  EXPECT_EQ(sizes.snapshot_chunks, 32 * kMebibyte);
  EXPECT_EQ(sizes.peer_window, 32 * kMebibyte);
  EXPECT_EQ(sizes.peer_unsent, 128 * kMebibyte);
  EXPECT_EQ(sizes.peer_untaken, 8 * kMebibyte);
  EXPECT_EQ(sizes.log_queue_lines, 8'192U);
  EXPECT_EQ(sizes.page_retention_ms, 30'000);
}

TEST_F(MemorySizesTest, TheSizesOfASmallNodeFitTheirShares) {
  for (const std::uint64_t limit_mib : {256U, 512U, 1024U}) {
    SCOPED_TRACE(limit_mib);
    const MemorySizes sizes = sizes_at(limit_mib);
    const auto share = [limit_mib](MemoryUse use) {
      return memory_share(use, limit_mib * kMebibyte * 2 / 5);
    };
    EXPECT_EQ(sizes.max_message_size, limit_mib * kMebibyte / 8);
    EXPECT_LE(sizes.journal_bytes, share(MemoryUse::in_flight));
    EXPECT_LE(sizes.queues_memory, share(MemoryUse::resident_bodies));
    EXPECT_LT(sizes.queue_memory, sizes.queues_memory);
    EXPECT_LE(sizes.uncommitted_bytes, share(MemoryUse::waiting_messages));
    EXPECT_LT(sizes.all_write_buffers + sizes.block_cache, share(MemoryUse::store));
    EXPECT_LE(sizes.snapshot_rows + sizes.snapshot_chunks, share(MemoryUse::catch_ups));
    EXPECT_GT(sizes.peer_unsent, sizes.peer_window + sizes.journal_bytes);
  }
}

TEST_F(MemorySizesTest, ASizeThatTheOperatorHasSetIsKept) {
  const MemorySizes sizes = sizes_at(256,
                                     "max_message_size = 134217728\n"
                                     "warren.journal_bytes = 64MiB\n"
                                     "warren.queue_memory = 70000\n"
                                     "warren.queues_memory = 1GiB\n"
                                     "warren.store_write_buffer = 16MiB\n"
                                     "warren.store_block_cache = 0\n"
                                     "warren.peer_window = 32MiB\n");
  EXPECT_EQ(sizes.max_message_size, 128 * kMebibyte);
  EXPECT_EQ(sizes.journal_bytes, 64 * kMebibyte);
  EXPECT_EQ(sizes.uncommitted_bytes, 0U) << "it stays an eighth of the given size";
  EXPECT_EQ(sizes.queue_memory, 70'000U);
  EXPECT_EQ(sizes.queues_memory, 1024 * kMebibyte);
  EXPECT_EQ(sizes.write_buffer, 16 * kMebibyte);
  EXPECT_EQ(sizes.all_write_buffers, MemoryAccount::kUnlimited);
  EXPECT_EQ(sizes.block_cache, 0U);
  EXPECT_EQ(sizes.peer_window, 32 * kMebibyte);
}

TEST_F(MemorySizesTest, ALowWatermarkShrinksTheBuffersButRefusesNoMessage) {
  const MemorySizes sizes = sizes_at(8 << 10, "vm_memory_high_watermark.absolute = 200MiB\n");
  EXPECT_LT(sizes.queues_memory, 50 * kMebibyte);
  EXPECT_EQ(sizes.max_message_size, 128 * kMebibyte);
}

}  // namespace
}  // namespace warren::config
