// A bulk read gives the same rows as single reads, and never a damaged or an unresolved one.

#include <numeric>
#include <random>

#include "tests/storage/disc_support.h"

namespace warren::storage {
namespace {

class BulkReadTest : public DiscTest {
 protected:
  using Indexes = std::vector<std::uint64_t>;

  static std::string body(std::uint64_t index) {
    std::mt19937_64 random(index);
    std::string bytes(10'000, '\0');
    for (char& byte : bytes) byte = static_cast<char>(random());
    return bytes;
  }
  static Indexes range(std::uint64_t first, std::uint64_t last) {
    Indexes indexes(last - first + 1);
    std::iota(indexes.begin(), indexes.end(), first);
    return indexes;
  }
  void put(const Indexes& indexes) {
    WriteBatch batch;
    for (const std::uint64_t index : indexes)
      batch.put(Keyspace::log, log_key(1, index), body(index));
    ASSERT_TRUE(store_->write(batch, Durability::synced));
  }
  /// Returns the indexes that were visited. Their rows must be what was written.
  Indexes visited(const Indexes& indexes) {
    Indexes seen;
    disc(*store_).read_log_rows(1, indexes, [&](std::uint64_t index, std::string_view row) {
      EXPECT_TRUE(row == body(index)) << index;
      seen.push_back(index);
    });
    return seen;
  }
  void SetUp() override { store_ = must_open(dir_.store()); }
  void TearDown() override { store_.reset(); }

  std::unique_ptr<Store> store_;
};

TEST_F(BulkReadTest, SPR_7_RowsOfTablesAndBuffersComeInTheOrderAsked) {
  put(range(1, 50));
  ASSERT_TRUE(disc(*store_).flush_log());
  put(range(51, 70));
  EXPECT_EQ(visited(range(1, 75)), range(1, 70));
  EXPECT_EQ(visited({60, 3, 99, 2, 40}), (Indexes{60, 3, 2, 40}));
  store_->close();
  EXPECT_EQ(visited({1, 2}), Indexes{});
}

TEST_F(BulkReadTest, SPR_7_ARowWithASharedBodyIsLeftOut) {
  share_bodies(*store_);
  put({1, 3});
  const auto bytes = std::make_shared<const std::string>(body(2));
  WriteBatch batch;
  for (GroupUid uid = 1; uid <= 5; ++uid)
    batch.put_shared(Keyspace::log, log_key(uid, 2), "", *bytes, bytes);
  ASSERT_TRUE(store_->write(batch, Durability::synced));
  EXPECT_EQ(visited(range(1, 3)), (Indexes{1, 3}));
}

TEST_F(BulkReadTest, SPR_7_NeitherADamagedRowNorItsOlderVersionIsGiven) {
  ASSERT_TRUE(store_->write(one_put(Keyspace::log, log_key(1, 10), "older"), Durability::synced));
  ASSERT_TRUE(disc(*store_).flush_log());
  put(range(1, 20));
  ASSERT_TRUE(disc(*store_).flush_log());
  store_.reset();
  for (const std::string& table : files(dir_.store(), ".sst")) {
    std::string bytes = content(table);
    const std::size_t at = bytes.find(body(10).substr(5'000, 32));
    if (at == std::string::npos) continue;
    bytes[at] ^= 0x10;
    replace(table, bytes);
  }
  store_ = must_open(dir_.store());
  EXPECT_EQ(std::ranges::count(visited(range(1, 20)), 10), 0);

  // A scan that meets the block empties it, which uncovers the older version.
  for (const auto rows = store_->scan(Keyspace::log, "", ""); (*rows)->valid();) (*rows)->next();
  Indexes readable;
  for (const std::uint64_t index : range(1, 20))
    if (store_->get(Keyspace::log, log_key(1, index))) readable.push_back(index);
  EXPECT_EQ(std::ranges::count(readable, 10), 0);
  EXPECT_GE(readable.size(), 10U);
  EXPECT_EQ(visited(range(1, 20)), readable);
  EXPECT_EQ(broken_, 0);
}

}  // namespace
}  // namespace warren::storage
