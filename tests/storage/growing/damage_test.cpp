// Damage to a growing table costs only the bodies in its damaged blocks, and is always reported.

#include <filesystem>

#include "storage/disc/rescue_store.h"
#include "tests/storage/growing/growing_support.h"

namespace warren::storage {
namespace {

using Indexes = std::vector<std::uint64_t>;

class GrowingDamageTest : public GrowingTest {
 protected:
  /// Leaves in `path_` what a crash would leave of `source`, and returns its table with `index`.
  std::string crash(const std::string& source, std::uint64_t index = 1) {
    const std::string copy = crash_copy(source);
    store_.reset();
    path_ = copy;
    return files_with(index, ".open").at(0);
  }
  static void flip(const std::string& file, std::size_t at) {
    std::string bytes = content(file);
    bytes.at(at) ^= 0x04;
    replace(file, bytes);
  }
  Indexes scrubbed_losses() {
    Scrub& scrub = *scrub_of(*store_);
    const std::uint64_t pass = scrub.start();
    EXPECT_TRUE(eventually([&] { return scrub.state().passes >= pass; }));
    EXPECT_TRUE(scrub.state().unconfined.empty());
    Indexes indexes;
    for (std::uint64_t index = 1; index <= published_; ++index)
      if (store_->is_lost(Keyspace::log, log_key(kQueue, index))) indexes.push_back(index);
    return indexes;
  }
};

TEST_F(GrowingDamageTest, AFlippedBitAnywhereInABlockCostsExactlyItsEntry) {
  publish(3);
  const std::string source = crash_copy(path_);
  const std::string table = content(files_with(1, ".open").at(0));
  const std::size_t block = table.find(body(2)) - table.find(body(1));
  const std::size_t tail = block - table.find(body(1)) - kBodyBytes;
  // The lengths, the key, the list of users, the body, the restart points and the trailer.
  const std::vector<std::size_t> places{0,         1,        3, 20, 24, 50, block / 2, block - tail,
                                        block - 5, block - 1};
  for (std::uint64_t index = 1; index <= 3; ++index)
    for (std::size_t n = 0; n < places.size(); ++n) {
      SCOPED_TRACE(testing::Message() << "entry " << index << ", byte " << places[n]);
      flip(crash(source), (index - 1) * block + places[n]);
      reopen(path_);
      // A reader meets the damage first in half of the cases, and the scrub in the others.
      if (n % 2 == 0) EXPECT_EQ(damaged(*store_), Indexes{index});
      EXPECT_EQ(scrubbed_losses(), Indexes{index});
      EXPECT_TRUE(files(path_, ".open").empty());
      ASSERT_TRUE(disc(*store_).compact_log());
      reopen(path_);
      EXPECT_EQ(damaged(*store_), Indexes{index});
    }
  EXPECT_EQ(broken_, 0);
}

TEST_F(GrowingDamageTest, AReadReportsTheLossWithoutAScrubAndAWriteRepairsIt) {
  publish(3);
  flip(crash(path_), kBodyBytes * 3 / 2);
  reopen(path_);
  EXPECT_EQ(damaged(*store_), Indexes{2});
  const std::vector<LostRows> entry{{Keyspace::log, log_key(kQueue, 2), log_key(kQueue, 3)}};
  EXPECT_TRUE(eventually([&] { return scrub_of(*store_)->lost() == entry; }));
  EXPECT_TRUE(log_.has("damaged blocks found in a growing table"));
  ASSERT_TRUE(store_->write(one_entry(kQueue, 2, body(2)), Durability::synced));
  EXPECT_EQ(scrubbed_losses(), Indexes{});
  EXPECT_TRUE(all_are_whole());
}

TEST_F(GrowingDamageTest, AShortenedFileCostsTheBodiesThatItLacks) {
  publish(4);
  const std::string source = crash_copy(path_);
  for (const auto& [bytes, lost] : {std::pair(kBodyBytes * 5 / 2, Indexes{3, 4}),
                                    std::pair(std::size_t{0}, Indexes{1, 2, 3, 4})}) {
    std::filesystem::resize_file(crash(source), bytes);
    reopen(path_);
    EXPECT_EQ(scrubbed_losses(), lost);
    EXPECT_EQ(damaged(*store_), lost);
  }
  EXPECT_EQ(broken_, 0);
}

TEST_F(GrowingDamageTest, TheIndexOfAnIngestedTableHasASafetyCopy) {
  options_.vital_group = 1;
  reopen(path_);
  publish(3);
  store_.reset();
  EXPECT_TRUE(files(path_, ".open").empty()) << "closing hands the tables over";
  const std::string table = files_with(1, ".sst").at(0);
  flip(table, content(table).find(body(3)) + kBodyBytes + 30);
  reopen(path_);
  EXPECT_TRUE(all_are_whole());
  EXPECT_TRUE(log_.has("restored from its safety copy"));
}

TEST_F(GrowingDamageTest, AMissingTableStopsTheOpeningAndARescueReadsTheOthers) {
  publish(kPerTable);
  ASSERT_TRUE(disc(*store_).flush_all());
  publish(kPerTable + 2);
  std::filesystem::remove(crash(path_, published_));
  const auto refused = open(path_);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Errc::corruption);
  EXPECT_NE(refused.error().text.find(".open"), std::string::npos);
  const RescuedStore rescued = open_for_rescue(path_, dir_.path()).value();
  EXPECT_EQ(damaged(*rescued.store), (Indexes{published_ - 1, published_}));
}

TEST_F(GrowingDamageTest, ARescueWithoutTheManifestReadsIngestedAndGrowingTables) {
  publish(kPerTable);
  ASSERT_TRUE(disc(*store_).flush_all());
  publish(3);
  crash(path_, published_);
  const std::string current = content(path_ + "/CURRENT");
  flip(path_ + "/" + current.substr(0, current.size() - 1), 20);
  const RescuedStore rescued = open_for_rescue(path_, dir_.path()).value();
  EXPECT_EQ(rescued.damage.notes.size(), 1U);
  EXPECT_EQ(damaged(*rescued.store), Indexes{});
}

}  // namespace
}  // namespace warren::storage
