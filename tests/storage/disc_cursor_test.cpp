// A cursor returns the same rows as look-ups, and leaves the bodies of a run where RocksDB has read
// them.

#include <random>

#include "storage/api/log_cursor.h"
#include "tests/storage/disc_support.h"

namespace warren::storage {
namespace {

class DiscCursorTest : public DiscTest {
 protected:
  static constexpr std::uint64_t kRows = 40;

  /// Writes the same body for each group. `repeats` makes it compressible.
  void append(std::initializer_list<GroupUid> groups, std::uint64_t index, std::size_t size,
              bool repeats = false) {
    const auto body = std::make_shared<std::string>(size, 'x');
    for (std::size_t at = 0; at < size; at += repeats ? 100 : 1)
      (*body)[at] = static_cast<char>(random_());
    WriteBatch batch;
    for (const GroupUid uid : groups) {
      batch.put_shared(Keyspace::log, log_key(uid, index), "head", *body, body);
      written_[log_key(uid, index)] = "head" + *body;
    }
    ASSERT_TRUE(store_->write(batch, Durability::buffered));
  }
  void append_run(std::size_t size, bool repeats = false) {
    for (std::uint64_t index = 1; index <= kRows; ++index) append({1}, index, size, repeats);
    ASSERT_TRUE(disc(*store_).flush_all());
  }
  static std::string text_of(const SplitBytes& row) { return row.head + std::string(row.rest); }
  /// Reads the rows of a group in steps of `stride`, and compares each with what was written.
  std::vector<SplitBytes> read_run(GroupUid uid, std::uint64_t stride = 1) {
    const auto cursor = store_->log_cursor(kRows);
    std::vector<SplitBytes> run;
    for (std::uint64_t n = 0; n < kRows; ++n) {
      const std::string key = log_key(uid, 1 + n * stride % kRows);
      const SplitBytes& row = run.emplace_back(cursor->read(key).value());
      EXPECT_EQ(row.block != nullptr, written_.contains(key)) << n;
      if (!row.block) continue;
      EXPECT_TRUE(text_of(row) == written_.at(key)) << n;
      EXPECT_LE(row.block->capacity(), LogCursor::kBlockFactorMax * row.rest.size()) << n;
    }
    return run;
  }

  std::unique_ptr<Store> store_ = must_open(dir_.store());
  std::map<std::string, std::string> written_;
  std::mt19937 random_{1};
};

TEST_F(DiscCursorTest, EveryStoredFormIsReadInAnyOrder) {
  for (std::uint64_t index = 1; index <= kRows; ++index) {
    if (index % 10 == 0) {
      append({1, 2}, index, 20'000);
      continue;
    }
    append({1}, index, index == 17 ? (4 << 20) + 100 : index * 400, true);
    if (index % 3 == 0) append({2}, index, 70'000);
    if (index == 25) {
      ASSERT_TRUE(disc(*store_).flush_all());
    }
  }
  for (const std::uint64_t stride : {1U, 3U, 11U, 39U})
    for (const GroupUid uid : {1U, 2U, 3U}) read_run(uid, stride);
}

TEST_F(DiscCursorTest, NeighboursStayInTheBlockIntoWhichTheyWereDecompressed) {
  append_run(12'000, true);
  const auto run = read_run(1);
  for (std::size_t n = 0; n < kRows; n += 2)
    EXPECT_EQ(run[n].block.get(), run[n + 1].block.get()) << n;
}

TEST_F(DiscCursorTest, ABodyThatFillsLittleOfItsBlockIsCopied) {
  append_run(2'100);
  for (const SplitBytes& row : read_run(1)) EXPECT_EQ(row.block->capacity(), 2'104U);
}

TEST_F(DiscCursorTest, SlicesKeepNeitherTheirFilesNorTheStore) {
  append_run(12'000);
  const auto run = read_run(1);
  ASSERT_EQ(run[0].block.get(), run[1].block.get());
  store_->floors_loaded();
  store_->retire(1);
  ASSERT_TRUE(disc(*store_).compact_log());
  store_.reset();
  for (const auto& table : files(dir_.store(), ".sst")) EXPECT_LT(content(table).size(), 12'000U);
  EXPECT_TRUE(open_at(dir_.store()));
  for (std::size_t n = 0; n < kRows; ++n)
    EXPECT_TRUE(text_of(run[n]) == written_.at(log_key(1, n + 1))) << n;
}

TEST_F(DiscCursorTest, ADamagedBlockCostsARunOnlyItsRow) {
  append_run(20'000);
  store_.reset();
  const std::string damaged = log_key(1, 7);
  for (const auto& table : files(dir_.store(), ".sst")) {
    std::string bytes = content(table);
    const std::size_t at = bytes.find(written_.at(damaged).substr(10'000, 32));
    if (at == std::string::npos) continue;
    bytes[at] ^= 0x10;
    replace(table, bytes);
  }
  store_ = must_open(dir_.store());
  const auto cursor = store_->log_cursor(kRows);
  for (const auto& [key, value] : written_) {
    const auto row = cursor->read(key);
    ASSERT_EQ(row.has_value(), key != damaged);
    EXPECT_TRUE(row ? text_of(*row) == value : row.error().code == Errc::corruption);
  }
  EXPECT_EQ(broken_, 0);
}

TEST_F(DiscCursorTest, AClosedStoreAnswersWithAnError) {
  store_->close();
  EXPECT_EQ(store_->log_cursor(kRows)->read(log_key(1, 1)).error().code, Errc::io);
}

}  // namespace
}  // namespace warren::storage
