// A body that several log entries share is stored once, and lives as long as one of them.

#include <chrono>
#include <random>
#include <thread>

#include "storage/disc/bodies/shared_body.h"
#include "tests/storage/disc_support.h"

namespace warren::storage {
namespace {

class DiscSharedBodyTest : public DiscLayoutTest {
 protected:
  static constexpr GroupUid kQueues = 20;
  static constexpr std::uint64_t kMessages = 6, kBodyBytes = 50'000;
  static constexpr std::uint64_t kAllBodies = kMessages * kBodyBytes;

  static std::string body(std::uint64_t index) {
    std::mt19937_64 random(index);
    std::string bytes(kBodyBytes, '\0');
    for (char& byte : bytes) byte = static_cast<char>(random());
    return bytes;
  }
  static std::string head(GroupUid uid) { return "head " + std::to_string(uid); }

  void reopen(const std::string& path) {
    store_.reset();
    path_ = path;
    store_ = must_open(path);
    use_layout(*store_);
  }
  void fan_out(std::uint64_t index) {
    const auto bytes = std::make_shared<const std::string>(body(index));
    WriteBatch batch;
    for (GroupUid uid = 1; uid <= kQueues; ++uid)
      batch.put_shared(Keyspace::log, log_key(uid, index), head(uid), *bytes, bytes);
    ASSERT_TRUE(store_->write(batch, Durability::synced));
  }
  void fill() {
    reopen(dir_.store());
    for (std::uint64_t index = 1; index <= kMessages; ++index) fan_out(index);
  }
  void consume(GroupUid uid, std::vector<std::uint64_t> but = {}) {
    store_->set_floor(
        uid, {kMessages, std::make_shared<const std::vector<std::uint64_t>>(std::move(but))});
  }
  bool is_whole(GroupUid uid, std::uint64_t index) {
    const auto row = store_->get(Keyspace::log, log_key(uid, index));
    return row && *row == head(uid) + body(index);
  }
  void expect_all_whole(std::uint64_t messages = kMessages) {
    const auto all = store_->scan(Keyspace::log, "", "");
    for (GroupUid uid = 1; uid <= kQueues; ++uid)
      for (std::uint64_t index = 1; index <= messages; ++index, (*all)->next()) {
        ASSERT_TRUE(is_whole(uid, index) && (*all)->valid()) << uid << " " << index;
        ASSERT_TRUE((*all)->value() == head(uid) + body(index)) << uid << " " << index;
      }
    EXPECT_TRUE(!(*all)->valid() && (*all)->status());
  }
  /// In units of bodies, rounded down.
  std::uint64_t stored_bodies() const {
    std::uint64_t bytes = 0;
    for (const std::string& table : files(path_, ".sst")) bytes += content(table).size();
    return bytes / kBodyBytes;
  }
  /// Closing waits until the files that were replaced are deleted.
  std::uint64_t bodies_after_reclaiming() {
    disc(*store_).reclaim();
    reopen(path_);
    return stored_bodies();
  }
  void TearDown() override { store_.reset(); }

  std::string path_;
  std::unique_ptr<Store> store_;
};
INSTANTIATE_TEST_SUITE_P(, DiscSharedBodyTest, all_layouts(), DiscLayoutTest::name_of);

TEST_P(DiscSharedBodyTest, IsWrittenOnceAndReadWholeAlsoAfterACrash) {
  fill();
  EXPECT_LT(store_->stats().bytes_written, kAllBodies + kBodyBytes);
  expect_all_whole();
  reopen(crash_copy(path_));
  expect_all_whole();
  store_->floors_loaded();
  ASSERT_TRUE(disc(*store_).flush_all());
  EXPECT_EQ(stored_bodies(), kMessages);
  reopen(crash_copy(path_));
  fan_out(kMessages + 1);  // its number is a new one, although the write-ahead log is empty
  expect_all_whole(kMessages + 1);
}

TEST_P(DiscSharedBodyTest, NeverReachesATableWhenAllQueuesHaveConsumedIt) {
  fill();
  for (GroupUid uid = 2; uid <= kQueues; ++uid) consume(uid);
  consume(1, {4});
  store_->floors_loaded();
  ASSERT_TRUE(disc(*store_).flush_all());
  // One live body keeps a whole growing table, until a second round finds it undrained.
  disc(*store_).reclaim();
  EXPECT_EQ(GetParam() == BodyLayout::growing_tables ? bodies_after_reclaiming() : stored_bodies(),
            1U);
  EXPECT_TRUE(is_whole(1, 4));
}

TEST_P(DiscSharedBodyTest, StaysUntilTheLastQueueHasDroppedIt) {
  fill();
  ASSERT_TRUE(disc(*store_).flush_all());
  for (const GroupUid consumed : {kQueues / 2, kQueues - 1, kQueues}) {
    for (GroupUid uid = 1; uid <= consumed; ++uid) consume(uid);
    store_->floors_loaded();
    EXPECT_EQ(bodies_after_reclaiming(), consumed < kQueues ? kMessages : 0);
    EXPECT_EQ(is_whole(kQueues, 1), consumed < kQueues);
  }
}

TEST_P(DiscSharedBodyTest, GoesWhenItsQueuesAreDeletedAndForgotten) {
  fill();
  ASSERT_TRUE(disc(*store_).flush_all());
  store_->floors_loaded();
  for (GroupUid uid = 1; uid < kQueues; ++uid) store_->retire(uid);
  ASSERT_TRUE(disc(*store_).compact_log());
  EXPECT_EQ(bodies_after_reclaiming(), kMessages);
  EXPECT_TRUE(is_whole(kQueues, 1));
  store_->floors_loaded();
  store_->retire(kQueues);
  EXPECT_EQ(bodies_after_reclaiming(), 0U);
}

TEST_P(DiscSharedBodyTest, DamageToItIsDamageToEachOfItsEntries) {
  fill();
  ASSERT_TRUE(disc(*store_).flush_all());
  store_.reset();
  for (const std::string& table : files(path_, ".sst")) {
    std::string bytes = content(table);
    const std::size_t at = bytes.find(body(3).substr(20'000, 32));
    if (at == std::string::npos) continue;
    bytes[at] ^= 0x10;
    replace(table, bytes);
  }
  reopen(path_);
  Scrub& scrub = *scrub_of(*store_);
  for (const std::uint64_t pass = scrub.start(); scrub.state().passes < pass;)
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  std::vector<LostRows> users;
  for (GroupUid uid = 1; uid <= kQueues; ++uid)
    users.push_back({Keyspace::log, log_key(uid, 3), log_key(uid, 4)});
  EXPECT_TRUE(scrub.lost() == users);
  reopen(path_);
  for (GroupUid uid = 1; uid <= kQueues; ++uid) {
    const auto row = store_->get(Keyspace::log, log_key(uid, 3));
    EXPECT_TRUE(!row && row.error().code == Errc::corruption);
    EXPECT_TRUE(is_whole(uid, 2) && is_whole(uid, 4));
  }
  fan_out(3);
  expect_all_whole();
  EXPECT_EQ(broken_, 0);
}

TEST_P(DiscSharedBodyTest, NoValuePassesForAReference) {
  fill();
  const auto value = std::make_shared<const std::string>(reference_prefix(1) + "head");
  for (std::size_t split = 0; split <= value->size(); ++split) {
    WriteBatch batch;
    batch.put_shared(Keyspace::log, log_key(99, 1), value->substr(0, split),
                     std::string_view(*value).substr(split), value);
    ASSERT_TRUE(store_->write(batch, Durability::buffered));
    EXPECT_EQ(*store_->get(Keyspace::log, log_key(99, 1)), *value) << split;
  }
}

}  // namespace
}  // namespace warren::storage
