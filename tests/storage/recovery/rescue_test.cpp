// A store that cannot be opened gives all its readable rows to a rescue, and stays as it is.

#include "storage/disc/rescue_store.h"
#include "tests/storage/disc_support.h"

namespace warren::storage {
namespace {

class RescueTest : public DiscTest {
 protected:
  static constexpr GroupUid kOld = 1, kRecent = 2, kOther = 3;
  static constexpr std::uint64_t kEntries = 10;

  static std::string value(GroupUid uid, std::uint64_t index, std::size_t size = 100) {
    return "<" + std::to_string(uid) + "." + std::to_string(index) + ">" + incompressible(size);
  }
  void put(GroupUid uid, std::uint64_t index) {
    ASSERT_TRUE(store_->write(one_put(Keyspace::log, log_key(uid, index), value(uid, index)),
                              Durability::synced));
  }
  /// One log is in a table file, and another one is only in the write-ahead log.
  void SetUp() override {
    store_ = must_open(dir_.store());
    for (std::uint64_t index = 1; index <= kEntries; ++index) put(kOld, index);
    ASSERT_TRUE(disc(*store_).flush_all());
    for (std::uint64_t index = 1; index <= kEntries; ++index) put(kRecent, index);
  }
  void TearDown() override { store_.reset(); }

  /// Leaves in `path_` what a crash would leave, with a byte of the log changed.
  void crash_and_flip(const std::string& mark, std::ptrdiff_t distance = 0) {
    path_ = crash_copy(dir_.store());
    std::string bytes = content(last_wal(path_));
    const std::size_t at = bytes.find(mark);
    ASSERT_NE(at, std::string::npos);
    bytes[at + static_cast<std::size_t>(distance)] ^= 0x40;
    replace(last_wal(path_), bytes);
  }
  RescuedStore rescue() {
    const auto refused = open_at(path_);
    EXPECT_TRUE(!refused && refused.error().code == Errc::corruption);
    return open_for_rescue(path_, dir_.path()).value();
  }
  static std::vector<std::uint64_t> missing(const Store& store, GroupUid uid) {
    std::vector<std::uint64_t> indexes;
    for (std::uint64_t index = 1; index <= kEntries; ++index) {
      const auto row = store.get(Keyspace::log, log_key(uid, index));
      if (!row || *row != value(uid, index)) indexes.push_back(index);
    }
    return indexes;
  }

  std::unique_ptr<Store> store_;
  std::string path_;
};

TEST_F(RescueTest, AFlippedBitInTheLogCostsOneEntryWhichIsNamed) {
  crash_and_flip("<2.5>", 20);
  const std::string before = content(last_wal(path_));
  {
    const RescuedStore rescued = rescue();
    EXPECT_TRUE(missing(*rescued.store, kOld).empty());
    EXPECT_EQ(missing(*rescued.store, kRecent), std::vector<std::uint64_t>{5});
    ASSERT_EQ(rescued.damage.keys.size(), 1U);
    EXPECT_EQ(rescued.damage.keys[0].second, log_key(kRecent, 5));
    EXPECT_FALSE(rescued.damage.unidentified);
  }
  EXPECT_TRUE(content(last_wal(path_)) == before);
  EXPECT_FALSE(open_at(path_)) << "no node may start from a store with a gap";
}

TEST_F(RescueTest, NoDamagedByteOfABatchCostsAnotherBatchOrPassesUnreported) {
  const std::string log = content(last_wal(dir_.store()));
  const auto batch_bytes = static_cast<std::ptrdiff_t>(log.find("<2.6>") - log.find("<2.5>"));
  for (std::ptrdiff_t distance = -80; distance < batch_bytes - 80;
       distance += distance < 0 ? 3 : 40) {
    crash_and_flip("<2.5>", distance);
    const RescuedStore rescued = rescue();
    EXPECT_LE(missing(*rescued.store, kRecent).size(), 1U) << distance;
    EXPECT_EQ(rescued.damage.notes.size(), 1U) << distance;
    EXPECT_TRUE(rescued.damage.unidentified || !rescued.damage.keys.empty()) << distance;
  }
}

TEST_F(RescueTest, TheEntriesInTheIntactFragmentsOfADamagedBatchAreSaved) {
  constexpr std::size_t kSize = 70'000;
  WriteBatch batch;
  for (std::uint64_t index = 1; index <= 3; ++index)
    batch.put(Keyspace::log, log_key(kOther, index), value(kOther, index, kSize));
  ASSERT_TRUE(store_->write(batch, Durability::synced));
  put(kOther, 4);
  crash_and_flip("<3.2>", kSize / 2);
  const RescuedStore rescued = rescue();
  for (std::uint64_t index = 1; index <= 3; ++index)
    EXPECT_EQ(
        read(*rescued.store, Keyspace::log, log_key(kOther, index)) == value(kOther, index, kSize),
        index != 2);
}

TEST_F(RescueTest, ADamagedManifestCostsNoRow) {
  path_ = crash_copy(dir_.store());
  const std::string current = content(path_ + "/CURRENT");
  const std::string manifest = path_ + "/" + current.substr(0, current.size() - 1);
  std::string bytes = content(manifest);
  bytes[20] ^= 1;
  replace(manifest, bytes);
  const RescuedStore rescued = rescue();
  EXPECT_TRUE(missing(*rescued.store, kOld).empty());
  EXPECT_TRUE(missing(*rescued.store, kRecent).empty());
  EXPECT_EQ(rescued.damage.notes.size(), 1U);
}

}  // namespace
}  // namespace warren::storage
