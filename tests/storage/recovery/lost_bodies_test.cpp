// The scrub names every entry of a lost shared body, however many there are.

#include <chrono>
#include <thread>

#include "tests/storage/disc_support.h"

namespace warren::storage {
namespace {

class LostBodiesTest : public DiscTest {
 protected:
  static std::size_t lost_entries_after_scrub(Store& store) {
    Scrub& scrub = *scrub_of(store);
    for (const std::uint64_t pass = scrub.start(); scrub.state().passes < pass;)
      std::this_thread::sleep_for(std::chrono::milliseconds(2));
    EXPECT_TRUE(scrub.state().unconfined.empty());
    return lost_entries(store);
  }
  static std::size_t lost_entries(Store& store) {
    return static_cast<std::size_t>(std::ranges::count_if(
        scrub_of(store)->lost(), [](const LostRows& rows) { return !is_body_range(rows); }));
  }
};

TEST_F(LostBodiesTest, MoreUsersThanTheFileTakesAreListedUntilTheyAreWrittenAgain) {
  constexpr GroupUid kQueues = LostRanges::kRangesMax + 100;
  const auto body = std::make_shared<const std::string>(incompressible(50'000));
  auto store = must_open(dir_.store());
  WriteBatch fan_out, repair;
  for (GroupUid uid = 1; uid <= kQueues; ++uid) {
    fan_out.put_shared(Keyspace::log, log_key(uid, 1), "head", *body, body);
    if (uid > 10) repair.put(Keyspace::log, log_key(uid, 1), "repaired");
  }
  ASSERT_TRUE(store->write(fan_out, Durability::synced));
  ASSERT_TRUE(disc(*store).flush_all());
  store.reset();
  for (const std::string& table : files(dir_.store(), ".sst")) {
    std::string bytes = content(table);
    const std::size_t at = bytes.find(body->substr(20'000, 32));
    if (at == std::string::npos) continue;
    bytes[at] ^= 1;
    replace(table, bytes);
  }
  for (int opening = 0; opening < 2; ++opening) {
    store.reset();
    store = must_open(dir_.store());
    EXPECT_EQ(lost_entries_after_scrub(*store), kQueues);
    EXPECT_FALSE(store->get(Keyspace::log, log_key(kQueues, 1)));
  }
  ASSERT_TRUE(store->write(repair, Durability::synced));
  EXPECT_EQ(lost_entries(*store), 10U);
  EXPECT_EQ(read(*store, Keyspace::log, log_key(kQueues, 1)), "repaired");
  EXPECT_EQ(lost_entries_after_scrub(*store), 10U);
  EXPECT_EQ(scrub_of(*store)->lost().size(), 10U) << "the body is forgotten";
}

}  // namespace
}  // namespace warren::storage
