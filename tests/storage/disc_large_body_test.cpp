// A large body is stored in pieces, which live exactly as long as its entry.

#include <chrono>
#include <random>
#include <thread>

#include "storage/disc/batch_encoder.h"
#include "storage/disc/long_body_write.h"
#include "tests/storage/disc_support.h"

namespace warren::storage {
namespace {

class DiscLargeBodyTest : public DiscLayoutTest {
 protected:
  static constexpr std::size_t kLarge = BatchEncoder::kLargeBodyBytes;

  static std::string body(std::size_t size) {
    std::mt19937_64 random(size);
    std::string bytes(size, '\0');
    for (char& byte : bytes) byte = static_cast<char>(random());
    return bytes;
  }
  void reopen(const std::string& path) {
    store_.reset();
    path_ = path;
    store_ = must_open(path);
    use_layout(*store_);
  }
  /// Writes one batch, with an entry in group 1, 2, ... for each size.
  void write(const std::vector<std::size_t>& sizes) {
    WriteBatch batch;
    GroupUid uid = 0;
    for (const std::size_t size : sizes) {
      const auto bytes = std::make_shared<const std::string>(body(size));
      batch.put_shared(Keyspace::log, log_key(++uid, 1), "head", *bytes, bytes);
    }
    ASSERT_TRUE(store_->write(batch, Durability::synced));
  }
  bool is_whole(GroupUid uid, std::size_t size) {
    const auto row = store_->get(Keyspace::log, log_key(uid, 1));
    return row && *row == "head" + body(size);
  }
  std::uint64_t table_bytes() const {
    std::uint64_t bytes = 0;
    for (const std::string& table : files(path_, ".sst")) bytes += content(table).size();
    return bytes;
  }
  void SetUp() override { reopen(dir_.store()); }
  void TearDown() override { store_.reset(); }

  std::string path_;
  std::unique_ptr<Store> store_;
};
INSTANTIATE_TEST_SUITE_P(, DiscLargeBodyTest, all_layouts(), DiscLayoutTest::name_of);

TEST_P(DiscLargeBodyTest, IsReadWholeAlsoAfterACrash) {
  const std::vector<std::size_t> sizes{kLarge - 1, kLarge, kLarge + 1};
  write(sizes);
  reopen(crash_copy(path_));
  const auto all = store_->scan(Keyspace::log, "", "");
  for (std::size_t n = 0; n < sizes.size(); ++n, (*all)->next()) {
    ASSERT_TRUE(is_whole(n + 1, sizes[n]) && (*all)->valid()) << n;
    EXPECT_TRUE((*all)->value() == "head" + body(sizes[n])) << n;
  }
  EXPECT_TRUE(!(*all)->valid() && (*all)->status());
}

TEST_P(DiscLargeBodyTest, IsLargerThanAllWriteBuffersAndGoesWithItsEntry) {
  constexpr std::size_t kBytes = 72U << 20;
  store_->floors_loaded();
  write({kBytes});
  if (GetParam() != BodyLayout::log_tables) EXPECT_LT(memory_of(*store_), kLarge);
  ASSERT_TRUE(disc(*store_).flush_all());
  EXPECT_TRUE(is_whole(1, kBytes));
  store_->set_floor(1, {1, nullptr});
  disc(*store_).reclaim();
  ASSERT_TRUE(disc(*store_).compact_log());
  reopen(path_);
  EXPECT_LT(table_bytes(), LongBodyWrite::kPieceBytes);
}

TEST_P(DiscLargeBodyTest, PiecesWithoutAnEntryAreDroppedAfterACrash) {
  write({kLarge});
  const std::string crashed = crash_copy(path_);
  const std::string log = last_wal(crashed);
  replace(log, content(log).substr(0, content(log).find(log_key(1, 1))));
  reopen(crashed);
  EXPECT_EQ(*store_->get(Keyspace::log, log_key(1, 1)), std::nullopt);
  store_->floors_loaded();
  write({kLarge + 1});
  ASSERT_TRUE(disc(*store_).flush_all());
  EXPECT_TRUE(is_whole(1, kLarge + 1));
  store_->retire(1);
  ASSERT_TRUE(disc(*store_).compact_log());
  reopen(path_);
  EXPECT_LT(table_bytes(), LongBodyWrite::kPieceBytes);
}

TEST_P(DiscLargeBodyTest, DamageToOnePieceIsDamageToItsEntryAlone) {
  write({kLarge, kLarge + 1});
  ASSERT_TRUE(disc(*store_).flush_all());
  store_.reset();
  const std::string mark = body(kLarge).substr(kLarge * 5 / 8, 32);
  for (const std::string& table : files(path_, ".sst")) {
    std::string bytes = content(table);
    const std::size_t at = bytes.find(mark);
    if (at == std::string::npos) continue;
    bytes[at] ^= 0x10;
    replace(table, bytes);
  }
  reopen(path_);
  Scrub& scrub = *scrub_of(*store_);
  for (const std::uint64_t pass = scrub.start(); scrub.state().passes < pass;)
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  const std::vector<LostRows> entry{{Keyspace::log, log_key(1, 1), log_key(1, 2)}};
  EXPECT_TRUE(scrub.lost() == entry);
  const auto row = store_->get(Keyspace::log, log_key(1, 1));
  EXPECT_TRUE(!row && row.error().code == Errc::corruption);
  EXPECT_TRUE(is_whole(2, kLarge + 1));
  write({kLarge});
  EXPECT_TRUE(is_whole(1, kLarge));
  EXPECT_EQ(broken_, 0);
}

}  // namespace
}  // namespace warren::storage
