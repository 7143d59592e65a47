// On a full disc, nothing fails or is lost, consumers continue, and freed space is reused.

#include <chrono>
#include <optional>
#include <thread>

#include "tests/storage/disc_support.h"
#include "tests/storage/small_disc.h"

namespace warren::storage {
namespace {

constexpr auto kLog = Keyspace::log;
constexpr std::uint64_t kMiB = 1u << 20;

class DiscFullTest : public DiscLayoutTest {
 protected:
  void SetUp() override {
    disc_.emplace(dir_.path() + "/disc", 200);
    if (!disc_->mounted()) GTEST_SKIP() << "only root may mount a small file system";
  }
  void TearDown() override { store_.reset(); }

  Result<void> open(std::uint64_t reserve) {
    room_ = std::make_shared<Room>(path(), reserve, log_);
    DiscOptions options;
    options.path = path();
    options.log_write_buffer_bytes = 8u << 20;
    options.spare_log_bytes_max = 0;
    options.reclaim_interval = {};
    options.growing_write_bytes = kLongTailBytes;
    options.room = room_;
    options.on_broken = [this](const Error&) { ++broken_; };
    auto opened = open_disc_store(options, log_);
    if (!opened) return opened.error();
    store_ = std::move(*opened);
    use_layout(*store_);
    return {};
  }
  std::string path() const { return disc_->path() + "/store"; }

  /// So many rows of 1 MiB, in tables.
  void fill_tables(std::uint64_t first, std::uint64_t last) {
    for (auto i = first; i <= last; ++i)
      ASSERT_TRUE(store_->write(one_entry(1, i, body(i)), Durability::synced));
    ASSERT_TRUE(disc(*store_).flush_all());
  }
  static std::string body(std::uint64_t i) {
    std::string out(kMiB, '\0');
    std::uint64_t x = i * 0x9e3779b97f4a7c15ull + 1;  // nothing that compresses
    for (std::size_t at = 0; at + 8 <= out.size(); at += 8) {
      x ^= x << 13, x ^= x >> 7, x ^= x << 17;
      std::memcpy(out.data() + at, &x, 8);
    }
    return out;
  }
  void await_line(std::string_view part) {
    while (!log_.has(part)) std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }

  /// Old files go on a thread of the store's own.
  void await_free(std::uint64_t bytes) {
    const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(10);
    while (disc_->free_bytes() <= bytes && std::chrono::steady_clock::now() < until)
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
    EXPECT_GT(disc_->free_bytes(), bytes);
  }

  std::optional<SmallDisc> disc_;
  std::shared_ptr<Room> room_;
  std::unique_ptr<Store> store_;
};
INSTANTIATE_TEST_SUITE_P(, DiscFullTest, all_layouts(), DiscLayoutTest::name_of);

TEST_P(DiscFullTest, AcknowledgementsLiveOnTheReserve) {
  ASSERT_TRUE(open(32 * kMiB));
  room_->refill();
  EXPECT_EQ(room_->reserve(), 32 * kMiB);
  EXPECT_FALSE(room_->is_short());
  disc_->fill();
  for (std::uint64_t i = 1; i <= 2000; ++i)
    ASSERT_TRUE(
        store_->write(one_put(kLog, log_key(1, i), std::string(100, 'a')), Durability::synced));
  EXPECT_TRUE(room_->is_short());
  EXPECT_LT(room_->reserve(), 32 * kMiB);
  EXPECT_GT(room_->reserve(), 0u) << "little by little, or others take it";
  EXPECT_TRUE(log_.has("is full"));
  disc_->empty();
  room_->refill();
  EXPECT_FALSE(room_->is_short());
  EXPECT_EQ(room_->reserve(), 32 * kMiB);
  EXPECT_EQ(broken_, 0);
}

TEST_P(DiscFullTest, AWriteWaitsForRoomAndLosesNothing) {
  ASSERT_TRUE(open(0));
  ASSERT_TRUE(store_->write(one_put(kLog, log_key(1, 1), "before"), Durability::synced));
  disc_->fill();
  std::atomic<bool> written{false};
  std::thread writer([&] {
    for (std::uint64_t i = 2; i <= 20; ++i)
      EXPECT_TRUE(store_->write(one_entry(1, i, body(i)), Durability::synced));
    written = true;
  });
  await_line("the reserve is used up");
  EXPECT_FALSE(written);
  EXPECT_EQ(read(*store_, kLog, log_key(1, 1)), "before") << "reading goes on";
  disc_->empty();
  writer.join();
  EXPECT_EQ(broken_, 0);
  store_.reset();
  ASSERT_TRUE(open(0));
  for (std::uint64_t i = 2; i <= 20; ++i) EXPECT_EQ(read(*store_, kLog, log_key(1, i)), body(i));
}

TEST_P(DiscFullTest, AStoreOnAFullDiscOpensAndCanBeEmptied) {
  ASSERT_TRUE(open(32 * kMiB));
  fill_tables(1, 60);
  for (std::uint64_t i = 61; i <= 75; ++i)
    ASSERT_TRUE(store_->write(one_entry(1, i, body(i)), Durability::synced));
  room_->refill();
  store_.reset();
  disc_->fill();
  make_room_to_start(path());
  ASSERT_TRUE(open(32 * kMiB));
  for (std::uint64_t i = 1; i <= 75; ++i) ASSERT_EQ(read(*store_, kLog, log_key(1, i)), body(i));
  store_->floors_loaded();
  store_->on_floors_wanted([this] {
    store_->set_floor(1, Floor{75, nullptr});
    store_->floors_current();
  });
  ASSERT_TRUE(
      store_->write(one_put(kLog, log_key(1, 76), "an acknowledgement"), Durability::synced));
  disc(*store_).reclaim();
  await_free(60 * kMiB);
  EXPECT_EQ(read(*store_, kLog, log_key(1, 76)), "an acknowledgement");
  EXPECT_EQ(broken_, 0);
}

class GrowingFullTest : public DiscFullTest {};
INSTANTIATE_TEST_SUITE_P(, GrowingFullTest, testing::Values(BodyLayout::growing_tables),
                         DiscLayoutTest::name_of);

TEST_P(GrowingFullTest, ADeadTableFreesItsSpaceWhileTheWriterWaits) {
  ASSERT_TRUE(open(0));
  store_->floors_loaded();
  for (std::uint64_t i = 1; i <= 34; ++i)
    ASSERT_TRUE(store_->write(one_entry(1, i, body(i)), Durability::synced));
  disc_->fill();
  std::thread writer([&] {
    for (std::uint64_t i = 35; i <= 46; ++i)
      EXPECT_TRUE(store_->write(one_entry(1, i, body(i)), Durability::synced));
  });
  await_line("the reserve is used up");
  store_->set_floor(1, Floor{32, nullptr});
  disc(*store_).reclaim();
  writer.join();
  for (std::uint64_t i = 33; i <= 46; ++i)
    EXPECT_TRUE(read(*store_, kLog, log_key(1, i)) == body(i)) << i;
  EXPECT_EQ(broken_, 0);
}

TEST_P(GrowingFullTest, AHandoverWaitsForRoomForTheIndex) {
  ASSERT_TRUE(open(0));
  WriteBatch batch;  // The index of so many bodies does not fit into their last page.
  for (std::uint64_t i = 1; i <= 900; ++i)
    batch.append(one_entry(1, i, body(i).substr(0, kLongTailBytes)));
  ASSERT_TRUE(store_->write(batch, Durability::synced));
  disc_->fill();
  std::thread flusher([&] { EXPECT_TRUE(disc(*store_).flush_all()); });
  await_line("the reserve is used up");
  disc_->empty();
  flusher.join();
  EXPECT_TRUE(files(path(), ".open").empty());
  EXPECT_TRUE(read(*store_, kLog, log_key(1, 900)) == body(900).substr(0, kLongTailBytes));
  EXPECT_EQ(broken_, 0);
}

TEST_P(DiscFullTest, ACompactionThatDoesNotFitIsPutOff) {
  ASSERT_TRUE(open(0));
  fill_tables(1, 30);
  fill_tables(31, 60);
  disc_->fill(20 * kMiB);
  EXPECT_FALSE(disc(*store_).compact_log());
  EXPECT_EQ(broken_, 0);
  EXPECT_GE(disc_->free_bytes(), 15 * kMiB) << "what it wrote is gone";
  ASSERT_TRUE(store_->write(one_put(kLog, log_key(1, 61), "x"), Durability::synced));
  disc_->empty();
  EXPECT_TRUE(disc(*store_).compact_log());
  for (std::uint64_t i = 1; i <= 60; ++i) EXPECT_EQ(read(*store_, kLog, log_key(1, i)), body(i));
}

TEST_P(DiscFullTest, OpeningAndClosingNeverWait) {
  ASSERT_TRUE(open(0));
  ASSERT_TRUE(store_->write(one_put(kLog, log_key(1, 1), "kept"), Durability::synced));
  disc_->fill();
  store_.reset();
  EXPECT_EQ(broken_, 0);
  const auto opened = open(0);
  EXPECT_TRUE(opened || opened.error().text.find("full") != std::string::npos)
      << opened.error().text;
  store_.reset();
  disc_->empty();
  ASSERT_TRUE(open(0));
  EXPECT_EQ(read(*store_, kLog, log_key(1, 1)), "kept");
}

TEST_P(DiscFullTest, TheReserveLeavesWhatOthersNeed) {
  ASSERT_TRUE(open(100 * kMiB));
  room_->keep_free(120 * kMiB);
  room_->refill();
  EXPECT_LT(room_->reserve(), 40 * kMiB);
  EXPECT_GE(disc_->free_bytes(), 120 * kMiB) << "it must not set off the alarm";
  EXPECT_FALSE(room_->is_tight());
  disc_->fill(100 * kMiB);
  room_->refill();
  EXPECT_TRUE(room_->is_tight());
  EXPECT_FALSE(room_->is_short()) << "nobody found the disc full";
}

}  // namespace
}  // namespace warren::storage
