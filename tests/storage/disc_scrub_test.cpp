// A damaged block of the log or of the checkpoints costs its rows and nothing else.

#include <chrono>
#include <random>
#include <thread>

#include "tests/storage/disc_support.h"

namespace warren::storage {
namespace {

class DiscScrubTest : public DiscTest {
 protected:
  static constexpr std::uint64_t kEntries = 12;

  /// Larger than a block, so that each entry has its own.
  static std::string body(GroupUid uid, std::uint64_t index, std::uint64_t version = 0) {
    std::mt19937_64 random(uid * 1'000'000 + index * 100 + version);
    std::string bytes(40'000, '\0');
    for (char& byte : bytes) byte = static_cast<char>(random());
    return bytes;
  }
  void put(Keyspace space, const std::string& key, const std::string& value) {
    ASSERT_TRUE(store_->write(one_put(space, key, value), Durability::synced));
  }
  void fill(std::uint64_t version = 0, Keyspace space = Keyspace::log) {
    if (!store_) store_ = must_open(dir_.store());
    for (GroupUid uid = 1; uid <= 2; ++uid)
      for (std::uint64_t i = 1; i <= kEntries; ++i)
        put(space, log_key(uid, i), body(uid, i, version));
    ASSERT_TRUE(disc(*store_).flush_all());
  }
  void flip(const std::string& value) {
    store_.reset();
    int hits = 0;
    for (const auto& table : files(dir_.store(), ".sst")) {
      std::string bytes = content(table);
      const std::size_t at = bytes.find(value.substr(20'000, 32));
      if (at == std::string::npos) continue;
      bytes[at] ^= 0x10;
      replace(table, bytes);
      ++hits;
    }
    ASSERT_EQ(hits, 1);
    store_ = must_open(dir_.store());
  }
  Scrub& scrub() { return *scrub_of(*store_); }
  void run_pass() {
    const std::uint64_t pass = scrub().start();
    while (scrub().state().passes < pass) std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
  /// Indexes of the group that cannot be read. All others must be what was written.
  std::vector<std::uint64_t> unreadable(GroupUid uid, std::uint64_t version = 0) {
    std::vector<std::uint64_t> indexes;
    for (std::uint64_t i = 1; i <= kEntries; ++i) {
      const auto row = store_->get(Keyspace::log, log_key(uid, i));
      if (row) {
        EXPECT_TRUE(*row == body(uid, i, version)) << uid << " " << i;
        continue;
      }
      EXPECT_EQ(row.error().code, Errc::corruption);
      indexes.push_back(i);
    }
    return indexes;
  }
  /// How many rows of the group a scan gives, and whether it reaches the end.
  std::pair<std::uint64_t, bool> scanned(GroupUid uid, Keyspace space = Keyspace::log) {
    auto rows = store_->scan(space, log_key(uid, 0), log_key(uid + 1, 0));
    std::uint64_t count = 0;
    for (; (*rows)->valid(); (*rows)->next()) ++count;
    return {count, (*rows)->status().has_value()};
  }
  void TearDown() override { store_.reset(); }

  using Indexes = std::vector<std::uint64_t>;
  std::unique_ptr<Store> store_;
};

TEST_F(DiscScrubTest, ADamagedBlockCostsOnlyItsRowsAlsoAfterARestart) {
  fill();
  flip(body(1, 5));
  for (int start = 0; start < 2; ++start) {
    EXPECT_EQ(unreadable(1), Indexes{5});
    EXPECT_EQ(unreadable(2), Indexes{});
    EXPECT_EQ(scanned(1), std::pair(std::uint64_t{4}, false));
    EXPECT_EQ(scanned(2), std::pair(kEntries, true));
    store_.reset();
    store_ = must_open(dir_.store());
  }
  EXPECT_EQ(broken_, 0);
  EXPECT_EQ(files(dir_.store(), ".block").size(), 1U);
}

TEST_F(DiscScrubTest, BlocksAtTheEndsOfLogsAndFilesSpareTheirNeighbours) {
  fill();
  flip(body(1, 1));
  flip(body(1, kEntries));
  flip(body(2, kEntries - 1));
  flip(body(2, kEntries));
  run_pass();
  EXPECT_EQ(unreadable(1), (Indexes{1, kEntries}));
  EXPECT_EQ(unreadable(2), (Indexes{kEntries - 1, kEntries}));
  EXPECT_FALSE(store_->get(Keyspace::log, log_key(1, kEntries + 1)).value().has_value());
  EXPECT_EQ(scrub().state().faults, 4U);
}

TEST_F(DiscScrubTest, BlocksOfAnySizeCanBeEmptied) {
  constexpr std::uint64_t kSizes = 260;  // across the two forms, and a whole period of the larger
  store_ = must_open(dir_.store());
  const std::string bytes = body(1, 1) + body(1, 2);
  WriteBatch batch;
  for (std::uint64_t i = 0; i < kSizes + 20; ++i)
    batch.put(Keyspace::log, log_key(1, i), bytes.substr(0, 65'480 + i));
  batch.put(Keyspace::log, log_key(2, 1), "sound");
  ASSERT_TRUE(store_->write(batch, Durability::synced));
  ASSERT_TRUE(disc(*store_).flush_log());
  store_.reset();
  for (const auto& table : files(dir_.store(), ".sst")) {
    std::string all = content(table);
    const std::string mark = bytes.substr(100, 16);
    for (std::size_t at = all.find(mark); at != std::string::npos; at = all.find(mark, at))
      all[at] ^= 1;
    replace(table, all);
  }
  store_ = must_open(dir_.store());
  run_pass();
  EXPECT_EQ(scrub().state().faults, kSizes + 20);
  for (std::uint64_t i = 0; i < kSizes + 20; ++i)
    EXPECT_FALSE(store_->get(Keyspace::log, log_key(1, i)));
  store_->floors_loaded();
  EXPECT_TRUE(disc(*store_).compact_log());
  EXPECT_EQ(store_->get(Keyspace::log, log_key(2, 1)).value(), "sound");
  EXPECT_EQ(broken_, 0);
}

TEST_F(DiscScrubTest, ARowThatIsWrittenAgainIsReadable) {
  fill();
  flip(body(1, 5));
  flip(body(1, 6));
  run_pass();
  put(Keyspace::log, log_key(1, 5), body(1, 5));
  EXPECT_EQ(unreadable(1), Indexes{6});
  put(Keyspace::log, log_key(1, 6), body(1, 6));
  store_ = must_open(crash_copy(dir_.store()));
  EXPECT_EQ(scanned(1), std::pair(kEntries, true));
  EXPECT_TRUE(scrub().lost().empty());
}

TEST_F(DiscScrubTest, ACompactionPassesADamagedBlockAndShowsNoOlderVersion) {
  fill(0);
  fill(1);
  flip(body(2, 3, 1));
  store_->floors_loaded();
  EXPECT_FALSE(disc(*store_).compact_log());
  while (scrub().state().faults == 0 && broken_ == 0)
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  EXPECT_TRUE(disc(*store_).compact_log());
  put(Keyspace::log, log_key(3, 1), "the store still takes writes");
  EXPECT_EQ(unreadable(2, 1), Indexes{3});
  EXPECT_EQ(broken_, 0);
  store_->retire(2);
  EXPECT_TRUE(scrub().lost().empty());
}

TEST_F(DiscScrubTest, DamagedCheckpointRowsConcernTheirGroup) {
  fill(0, Keyspace::queue_state);
  flip(body(2, 4));
  EXPECT_EQ(scanned(2, Keyspace::queue_state), std::pair(std::uint64_t{3}, false));
  EXPECT_EQ(scanned(1, Keyspace::queue_state), std::pair(kEntries, true));
  EXPECT_EQ(broken_, 0);
}

TEST_F(DiscScrubTest, APassFindsWhatNobodyReadsAndIsRemembered) {
  fill();
  flip(body(2, 7));
  EXPECT_EQ(scrub().state().last_pass_ms, 0);
  run_pass();
  EXPECT_EQ(scrub().lost(), (std::vector<LostRows>{{Keyspace::log, log_key(2, 7), log_key(2, 8)}}));
  const ScrubState state = scrub().state();
  EXPECT_GT(state.bytes_total, 2 * kEntries * 40'000);
  EXPECT_EQ(state.bytes_read, state.bytes_total);
  store_.reset();
  store_ = must_open(dir_.store());
  EXPECT_EQ(scrub().state().last_pass_ms, state.last_pass_ms);
  run_pass();
  EXPECT_EQ(scrub().state().faults, 0U) << "the block is no longer damaged";
}

TEST_F(DiscScrubTest, PassesComeByThemselves) {
  fill();
  flip(body(1, 2));
  store_.reset();
  DiscOptions options;
  options.path = dir_.store();
  options.scrub_interval = std::chrono::milliseconds(20);
  store_ = open_disc_store(options, log_).value();
  while (scrub().state().passes < 2) std::this_thread::sleep_for(std::chrono::milliseconds(2));
  EXPECT_EQ(scrub().state().faults, 1U);
}

TEST_F(DiscScrubTest, DamageToVotesIsReportedAndStopsNothingByItself) {
  fill(0, Keyspace::hard_state);
  flip(body(1, 2));
  run_pass();
  EXPECT_EQ(scrub().state().unconfined.size(), 1U);
  EXPECT_EQ(broken_, 0);
  EXPECT_FALSE(scanned(1, Keyspace::hard_state).second);
  EXPECT_EQ(broken_, 1);
}

}  // namespace
}  // namespace warren::storage
