// A large group is written in parts, and one sync at the end covers all of them.

#include "storage/journal/group_write.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "storage/faulty/faulty_store.h"
#include "storage/memory/memory_store.h"
#include "tests/storage/store_support.h"

namespace warren::storage {
namespace {

class GroupWriteTest : public testing::Test {
 protected:
  /// Adds a batch with one entry, which has a body of its own unless `body` is given.
  void add(std::size_t bytes, std::shared_ptr<const std::string> body = nullptr) {
    if (!body) body = std::make_shared<const std::string>(bytes, 'b');
    WriteBatch batch;
    batch.put_shared(Keyspace::log, log_key(1, ++added_), "", *body, body);
    group_.add(std::move(batch));
  }
  /// How many entries, from the first one on, are left after a loss of power.
  std::uint64_t survivors() {
    store_.crash();
    std::uint64_t count = 0;
    while (read(store_, Keyspace::log, log_key(1, count + 1))) ++count;
    return count;
  }

  static constexpr std::size_t kPart = GroupWrite::kPartBytes;
  MemoryStore memory_;
  FaultyStore store_{memory_};
  GroupWrite group_;
  std::uint64_t added_{0};
};

TEST_F(GroupWriteTest, SyncsOnlyTheLastPartAndThatCoversAll) {
  for (int i = 0; i < 6; ++i) add(kPart / 3);
  std::size_t unsynced_before_last = 0;
  store_.on_write([&] { unsynced_before_last = store_.unsynced_batches(); });
  ASSERT_TRUE(group_.write_to(store_, Durability::synced).has_value());
  EXPECT_EQ(store_.writes(), 3U);
  EXPECT_EQ(unsynced_before_last, 2U);
  EXPECT_EQ(survivors(), 6U);
}

TEST_F(GroupWriteTest, KeepsTheOrderOfBatchesAcrossParts) {
  for (const char letter : {'a', 'b', 'c'})
    group_.add(one_put(Keyspace::meta, "key", std::string(kPart, letter)));
  ASSERT_TRUE(group_.write_to(store_, Durability::synced).has_value());
  EXPECT_EQ(read(store_, Keyspace::meta, "key"), std::string(kPart, 'c'));
}

TEST_F(GroupWriteTest, GivesASmallBatchNoWriteOfItsOwn) {
  add(100);
  add(2 * kPart);
  add(100);
  ASSERT_TRUE(group_.write_to(store_, Durability::synced).has_value());
  EXPECT_EQ(store_.writes(), 1U);
  EXPECT_EQ(survivors(), 3U);
}

TEST_F(GroupWriteTest, KeepsTheEntriesOfOneBodyInOneWrite) {
  const auto body = std::make_shared<const std::string>(kPart, 'b');
  for (int i = 0; i < 3; ++i) add(0, body);
  add(kPart);
  ASSERT_TRUE(group_.write_to(store_, Durability::synced).has_value());
  EXPECT_EQ(store_.writes(), 2U);
}

TEST_F(GroupWriteTest, FailsAsAWholeWhenAnEarlyPartFails) {
  for (int i = 0; i < 3; ++i) add(kPart);
  store_.fail_nth_write(2);
  EXPECT_FALSE(group_.write_to(store_, Durability::synced).has_value());
  EXPECT_EQ(survivors(), 0U);
}

TEST_F(GroupWriteTest, SyncsEarlierWritesEvenIfItIsEmpty) {
  add(100);
  ASSERT_TRUE(group_.write_to(store_, Durability::buffered).has_value());
  group_.clear();
  group_.add(WriteBatch());
  EXPECT_EQ(group_.bytes(), 0U);
  ASSERT_TRUE(group_.write_to(store_, Durability::synced).has_value());
  EXPECT_EQ(survivors(), 1U);
}

}  // namespace
}  // namespace warren::storage
