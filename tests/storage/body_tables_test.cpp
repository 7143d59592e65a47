// Bodies in their order of arrival are written to one table file, and their space comes back.

#include <fmt/format.h>

#include <chrono>
#include <set>
#include <thread>

#include "base/prng.h"
#include "base/varint.h"
#include "storage/disc/rescue_store.h"
#include "tests/storage/disc_support.h"

namespace warren::storage {
namespace {

class BodyTablesTest : public DiscTest {
 protected:
  static constexpr GroupUid kQueues = 10;
  static constexpr std::uint64_t kBodyBytes = 20'000;

  static std::string mark(GroupUid uid, std::uint64_t index) {
    return fmt::format("<body {}.{}>", uid, index);
  }
  static std::string body(GroupUid uid, std::uint64_t index) {
    Prng prng(uid << 32 | index);
    std::string bytes = mark(uid, index);
    while (bytes.size() < kBodyBytes) bytes.push_back(static_cast<char>(prng.next()));
    return bytes;
  }
  void SetUp() override { reopen(dir_.store()); }
  void TearDown() override { store_.reset(); }
  void reopen(const std::string& path) {
    store_.reset();
    path_ = path;
    store_ = must_open(path);
    store_->floors_loaded();
  }
  void publish_to_each_queue() {
    ++last_;
    for (GroupUid uid = 1; uid <= kQueues; ++uid)
      ASSERT_TRUE(store_->write(one_entry(uid, last_, body(uid, last_)), Durability::synced));
  }
  /// Each table gets one message of each queue. The reopening waits for RocksDB's threads.
  void fill(int tables) {
    for (int n = 0; n < tables; ++n) {
      publish_to_each_queue();
      ASSERT_TRUE(disc(*store_).flush_all());
    }
    reopen(path_);
  }
  void consume(GroupUid first, GroupUid last, const std::vector<std::uint64_t>& but = {}) {
    for (GroupUid uid = first; uid <= last; ++uid)
      store_->set_floor(uid, {last_, std::make_shared<const std::vector<std::uint64_t>>(but)});
  }
  bool is_whole(GroupUid uid, std::uint64_t index) const {
    const auto row = store_->get(Keyspace::log, log_key(uid, index));
    return row && *row == body(uid, index);
  }
  std::uint64_t whole_messages() const {
    std::uint64_t count = 0;
    for (GroupUid uid = 1; uid <= kQueues; ++uid)
      for (std::uint64_t index = 1; index <= last_; ++index) count += is_whole(uid, index) ? 1 : 0;
    return count;
  }
  std::set<std::string> tables_with(const std::string& text = "<body ") const {
    std::set<std::string> found;
    for (const std::string& table : files(path_, ".sst"))
      if (content(table).find(text) != std::string::npos) found.insert(table);
    return found;
  }
  std::uint64_t stored_bodies() const {
    std::uint64_t bytes = 0;
    for (const std::string& table : tables_with()) bytes += content(table).size();
    return bytes / kBodyBytes;
  }
  /// RocksDB moves and deletes files on its own threads, so a round may come too early.
  bool reclaims_until(const std::function<bool()>& holds) {
    for (int round = 0; round < 2'000 && !holds(); ++round) {
      disc(*store_).reclaim();
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    return holds();
  }
  static void flip(const std::string& file, const std::string& behind) {
    std::string bytes = content(file);
    bytes.at(bytes.find(behind) + 100) ^= 0x10;
    replace(file, bytes);
  }

  std::string path_;
  std::unique_ptr<Store> store_;
  std::uint64_t last_{0};
};

TEST_F(BodyTablesTest, BodyStaysInItsFirstTableWhileTheBacklogGrows) {
  fill(1);
  const auto first = tables_with(mark(1, 1));
  fill(13);
  EXPECT_EQ(disc(*store_).reclaim(), 0U);
  EXPECT_EQ(tables_with(mark(1, 1)), first);
  EXPECT_EQ(tables_with().size(), 14U);
  EXPECT_EQ(whole_messages(), 14 * kQueues);
}

TEST_F(BodyTablesTest, AStoreWithTheEarlierLayoutGetsTheNewOneAndReadsBoth) {
  disc(*store_).set_layout(BodyLayout::log_tables);
  publish_to_each_queue();
  ASSERT_TRUE(disc(*store_).flush_all());
  EXPECT_FALSE(BodyFamily::exists({}, path_));
  publish_to_each_queue();
  disc(*store_).set_layout(BodyLayout::body_tables);
  publish_to_each_queue();
  EXPECT_TRUE(BodyFamily::exists({}, path_));
  reopen(crash_copy(path_));
  EXPECT_EQ(whole_messages(), 3 * kQueues);
  EXPECT_EQ(rows(*store_, Keyspace::log).size(), 3 * kQueues);
}

TEST_F(BodyTablesTest, OneOldMessagePinsOnlyItself) {
  fill(4);
  consume(1, 1, {2});
  consume(2, kQueues);
  EXPECT_TRUE(reclaims_until([this] { return stored_bodies() == 1; }));
  reopen(path_);
  EXPECT_TRUE(is_whole(1, 2));
}

TEST_F(BodyTablesTest, DeadFilesGoWithOneChangeOfTheManifest) {
  fill(3);
  const std::set<std::string> dead = tables_with();
  fill(1);  // The newest file may still be in level 0.
  consume(1, kQueues);
  EXPECT_TRUE(reclaims_until([this] { return tables_with().empty(); }));
  // One record lists its deleted files in a row, each as a tag, its level and its number.
  std::string deletions;
  for (const std::string& table : dead) {
    deletions += "\x06\x01";
    put_varint(deletions, std::stoull(std::filesystem::path(table).stem().string()));
  }
  std::string manifests;
  for (const auto& [file, size] : file_sizes(path_))
    if (file.filename().string().starts_with("MANIFEST")) manifests += content(file.string());
  EXPECT_NE(manifests.find(deletions), std::string::npos);
}

TEST_F(BodyTablesTest, SmallWaitingMessagesDoNotPinTheLargeOnesBetweenThem) {
  std::vector<std::uint64_t> small;
  for (int n = 0; n < 5; ++n) {
    ASSERT_TRUE(store_->write(one_entry(1, ++last_, body(1, 1) + incompressible(200'000)),
                              Durability::synced));
    ASSERT_TRUE(
        store_->write(one_entry(1, small.emplace_back(++last_), "small"), Durability::synced));
  }
  ASSERT_TRUE(disc(*store_).flush_all());
  ASSERT_EQ(tables_with().size(), 1U);
  consume(1, 1, small);
  EXPECT_TRUE(reclaims_until([this] { return tables_with().empty(); }));
  EXPECT_EQ(rows(*store_, Keyspace::log).size(), small.size());
}

/// Bodies that the census counts together, with a small message behind each.
class SmallNeighboursTest : public BodyTablesTest {
 protected:
  void publish_pairs() {
    for (int n = 0; n < 150; ++n) {
      ++last_;
      ASSERT_TRUE(store_->write(one_entry(1, last_, body(1, last_)), Durability::synced));
      for (int small = 0; small < 2; ++small)
        ASSERT_TRUE(
            store_->write(one_entry(1, small_.emplace_back(++last_), "small"), Durability::synced));
    }
    ASSERT_TRUE(disc(*store_).flush_all());
    reopen(path_);
    ASSERT_GE(stored_bodies(), 150U);
  }
  /// Consumes the large messages but the first `kept`.
  void consume_large(std::uint64_t kept) {
    std::vector<std::uint64_t> live = small_;
    for (std::uint64_t n = 0; n < kept; ++n) live.push_back(1 + 3 * n);
    std::ranges::sort(live);
    consume(1, 1, live);
  }
  void expect_waiting_messages(std::uint64_t large) {
    for (const std::uint64_t index : small_) {
      const auto row = store_->get(Keyspace::log, log_key(1, index));
      EXPECT_TRUE(row && *row == "small") << index;
    }
    for (std::uint64_t n = 0; n < large; ++n) EXPECT_TRUE(is_whole(1, 1 + 3 * n)) << n;
  }

  std::vector<std::uint64_t> small_;
};

TEST_F(SmallNeighboursTest, ConsumedBodiesGoAndACrashAtAnyTimeKeepsTheOthers) {
  publish_pairs();
  consume_large(3);
  std::vector<std::string> crashes;
  std::atomic<bool> is_done{false};
  std::thread reclaimer([&] {
    EXPECT_TRUE(reclaims_until([this] { return stored_bodies() == 3; }));
    is_done = true;
  });
  while (!is_done && crashes.size() < 5) crashes.push_back(crash_copy(path_));
  reclaimer.join();
  crashes.push_back(crash_copy(path_));
  for (const std::string& crash : crashes) {
    reopen(crash);
    consume_large(3);
    EXPECT_TRUE(reclaims_until([this] { return stored_bodies() == 3; }));
    expect_waiting_messages(3);
  }
}

TEST_F(SmallNeighboursTest, ConsumedBodiesLeaveTheTablesOfTheLogToo) {
  publish_pairs();
  consume_large(3);
  EXPECT_TRUE(reclaims_until([this] { return stored_bodies() == 3; }));
  reopen(crash_copy(path_));
  expect_waiting_messages(3);
}

TEST_F(SmallNeighboursTest, AFileThatIsMostlyLiveIsNotRewritten) {
  publish_pairs();
  for (int round = 0; round < 3; ++round) {
    consume_large(90);
    EXPECT_EQ(disc(*store_).reclaim(), 0U);
  }
}

TEST(ByteSampleTest, ARowIsPickedInProportionToItsSize) {
  for (const std::uint64_t rows : {10U, 1'000U, 100'000U}) {
    ByteSampler sampler;
    for (std::uint64_t n = 0; n < rows; ++n) sampler.add({1, n}, n % 2 == 0 ? 9'000 : 1'000);
    const ByteSample sample = decode_byte_sample(encode_byte_sample(sampler.sample()));
    ASSERT_GE(sample.size(), 64U);
    ASSERT_LT(sample.size(), 128U);
    const auto large =
        std::ranges::count_if(sample, [](BodyUser row) { return row.index % 2 == 0; });
    EXPECT_NEAR(static_cast<double>(large) / static_cast<double>(sample.size()), 0.9, 0.09);
  }
  EXPECT_TRUE(decode_byte_sample("\1short").empty());
}

TEST_F(BodyTablesTest, FirstKeyOfALogIsFoundWithoutItsBodyAlsoInARescue) {
  ASSERT_TRUE(store_->write(one_entry(1, ++last_, body(1, 1)), Durability::synced));
  for (std::uint64_t index = 2; index < 6; ++index)
    ASSERT_TRUE(store_->write(one_entry(1, index, "later"), Durability::synced));
  ASSERT_TRUE(disc(*store_).flush_all());
  consume(1, 1);
  ASSERT_TRUE(reclaims_until([this] { return tables_with().empty(); }));
  const auto first_key = [this] {
    const auto keys = scan_log_keys(*store_, log_key(1, 0), "");
    return std::string((*keys)->valid() ? (*keys)->key() : "");
  };
  EXPECT_EQ(first_key(), log_key(1, 1));
  store_.reset();
  store_ = open_for_rescue(path_, dir_.path()).value().store;
  EXPECT_EQ(first_key(), log_key(1, 1));
}

TEST_F(BodyTablesTest, SlowQueueKeepsOnlyItsOwnBodiesAndFewFiles) {
  fill(16);
  consume(2, kQueues);
  EXPECT_TRUE(
      reclaims_until([this] { return stored_bodies() == 16 && tables_with().size() == 1; }));
  EXPECT_EQ(whole_messages(), 16U);
  store_->retire(1);
  EXPECT_TRUE(reclaims_until([this] { return tables_with().empty(); }));
}

TEST_F(BodyTablesTest, BodiesOfQueuesThatWereDeletedAndForgottenGoAfterARestart) {
  fill(2);
  for (GroupUid uid = 1; uid <= kQueues; ++uid) store_->retire(uid);
  ASSERT_TRUE(store_->write(one_entry(99, 1, "carries the deletions"), Durability::synced));
  reopen(path_);
  EXPECT_TRUE(reclaims_until([this] { return tables_with().empty(); }));
}

TEST_F(BodyTablesTest, LiveBodyInPiecesIsNotRewritten) {
  ASSERT_TRUE(store_->write(one_entry(1, ++last_, incompressible(6 << 20)), Durability::synced));
  ASSERT_TRUE(disc(*store_).flush_all());
  reopen(path_);
  consume(1, 1, {1});
  EXPECT_EQ(disc(*store_).reclaim() + disc(*store_).reclaim(), 0U);
}

TEST_F(BodyTablesTest, ScrubConfinesDamageToOneMessageWhichCanBeWrittenAgain) {
  fill(3);
  store_.reset();
  flip(*tables_with(mark(4, 2)).begin(), mark(4, 2));
  reopen(path_);
  Scrub& scrub = *scrub_of(*store_);
  for (const std::uint64_t pass = scrub.start(); scrub.state().passes < pass;)
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  const std::vector<LostRows> lost{{Keyspace::log, log_key(4, 2), log_key(4, 3)}};
  EXPECT_TRUE(scrub.lost() == lost);
  EXPECT_EQ(store_->get(Keyspace::log, log_key(4, 2)).error().code, Errc::corruption);
  EXPECT_EQ(whole_messages(), 3 * kQueues - 1);
  ASSERT_TRUE(store_->write(one_entry(4, 2, body(4, 2)), Durability::synced));
  EXPECT_EQ(whole_messages(), 3 * kQueues);
  EXPECT_EQ(broken_, 0);
}

TEST_F(BodyTablesTest, RescueReadsBodiesFromTablesAndFromADamagedLog) {
  fill(1);
  publish_to_each_queue();
  path_ = crash_copy(path_);
  flip(last_wal(path_), mark(1, 2));
  ASSERT_FALSE(open_at(path_));
  store_ = open_for_rescue(path_, dir_.path()).value().store;
  EXPECT_FALSE(is_whole(1, 2));
  EXPECT_EQ(whole_messages(), 2 * kQueues - 1);
}

constexpr std::uint64_t kFullFile = 32 << 20;

BodyFile body_file(std::uint64_t first, std::uint64_t last, std::uint64_t live,
                   std::uint64_t earlier = kFullFile) {
  return {first, last, kFullFile, live, earlier, true, false};
}

TEST(ReclaimPlanTest, DeletesAFileUnreadOnlyIfItIsCertainlyDeadAndOverlapsNoOther) {
  std::vector files{body_file(1, 9, 0), body_file(10, 29, 0), body_file(15, 19, kFullFile),
                    body_file(30, 39, 0)};
  files.back().is_exact = false;
  const std::vector<ReclaimStep> steps{{1, 9, 0, true}, {10, 29, 0, false}, {30, 39, 0, false}};
  EXPECT_EQ(plan_reclaiming(files, ReclaimRound::cheap).steps, steps);
}

TEST(ReclaimPlanTest, AFileIsCompressedInAnyRoundUnlessConsumersAreAboutToEmptyIt) {
  std::vector files{body_file(1, 9, kFullFile / 4), body_file(10, 19, kFullFile)};
  for (BodyFile& file : files) {
    file.earlier_live_bytes = kFullFile;
    file.needs_compression = true;
  }
  const std::vector<ReclaimStep> steps{{10, 19, kFullFile, false}};
  EXPECT_EQ(plan_reclaiming(files, ReclaimRound::cheap).steps, steps);
  EXPECT_EQ(plan_reclaiming(files, ReclaimRound::regular).steps, steps);
}

TEST(ReclaimPlanTest, CheapRoundsExamineNoMoreFilesPerByteInALargerStore) {
  EXPECT_EQ(bytes_between_cheap_rounds(0), 128U << 20);
  EXPECT_GE(bytes_between_cheap_rounds(20'000), 10 * bytes_between_cheap_rounds(2'000));
}

TEST(ReclaimPlanTest, WaitsForAFileThatIsBeingDrainedUnlessTheDiscIsTight) {
  const std::vector draining{body_file(1, 9, kFullFile / 4)};
  const std::vector resting{body_file(1, 9, kFullFile / 4, kFullFile / 4)};
  const ReclaimPlan waiting = plan_reclaiming(draining, ReclaimRound::regular);
  EXPECT_TRUE(waiting.steps.empty() && waiting.has_deferred);
  EXPECT_EQ(plan_reclaiming(draining, ReclaimRound::urgent).steps.size(), 1U);
  EXPECT_EQ(plan_reclaiming(resting, ReclaimRound::regular).steps.size(), 1U);
  EXPECT_TRUE(plan_reclaiming(resting, ReclaimRound::cheap).steps.empty());
}

}  // namespace
}  // namespace warren::storage
