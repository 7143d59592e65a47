// The machine dies at each file operation of a store that writes, reuses and hands over growing
// tables, and the store loses no synced body.

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <tuple>

#include "storage/disc/disc_store_impl.h"
#include "tests/simulation/world/lossy_files.h"
#include "tests/storage/store_support.h"

namespace warren::simulation {
namespace {

class GrowingTableLife {
 public:
  /// Without `has_flag`, the bodies are so large that they still go through a growing table.
  explicit GrowingTableLife(bool has_flag) : has_flag_(has_flag) { open(); }
  ~GrowingTableLife() { switch_off(); }
  GrowingTableLife(const GrowingTableLife&) = delete;
  GrowingTableLife& operator=(const GrowingTableLife&) = delete;

  /// Returns false if the machine has died on the way.
  bool work(std::int64_t operations) {
    files_->die_in(operations);
    if (!has_flag_) return publish(1);
    // Two tables die and are reused, and the next ones become a backlog.
    if (!publish(7)) return false;
    store_->set_floor(kQueue, {consumed_ = synced_ - 1, nullptr});
    shipped().reclaim();
    if (!publish(16)) return false;
    shipped().reclaim();
    return !files_->dead();
  }
  void crash(std::uint64_t random, bool loses_power) {
    switch_off();
    files_->lose(random, loses_power);
    open();
  }
  /// An entry whose write was not answered may exist, but only with its body.
  void check() {
    if (storage::read(*store_, storage::Keyspace::log, storage::log_key(kQueue, synced_ + 1)))
      ++synced_;
    for (const bool is_flushed : {false, true}) {
      if (is_flushed) ASSERT_TRUE(shipped().flush_all());
      for (std::uint64_t index = consumed_ + 1; index <= synced_; ++index)
        ASSERT_TRUE(storage::read(*store_, storage::Keyspace::log,
                                  storage::log_key(kQueue, index)) == body(index))
            << index;
    }
    const auto keys = shipped().scan_keys(storage::log_key(kQueue, synced_ + 1), "");
    EXPECT_FALSE((*keys)->valid());
    EXPECT_TRUE(storage::scrub_of(*store_)->lost().empty());
  }
  bool publish(int count) {
    for (; count > 0; --count, ++synced_) {
      const auto bytes = std::make_shared<const std::string>(body(synced_ + 1));
      storage::WriteBatch batch;
      batch.put_shared(storage::Keyspace::log, storage::log_key(kQueue, synced_ + 1), "", *bytes,
                       bytes);
      if (!store_->write(batch, storage::Durability::synced)) return false;
    }
    return true;
  }

 private:
  static constexpr storage::GroupUid kQueue = 3;

  std::string body(std::uint64_t index) const {
    static const std::string kBytes =
        storage::incompressible(storage::BatchEncoder::kLargeBodyBytes);
    return std::to_string(index) + kBytes.substr(0, has_flag_ ? 50'000 : kBytes.size());
  }
  storage::DiscStore& shipped() { return dynamic_cast<storage::DiscStore&>(*store_); }
  void open() {
    files_ = std::make_shared<LossyFiles>();
    env_ = rocksdb::NewCompositeEnv(files_);
    storage::DiscOptions options;
    options.path = folder_.store();
    options.log_write_buffer_bytes = 64U << 10;  // A table then has three bodies.
    options.reclaim_interval = {};
    options.growing_write_bytes = storage::kLongTailBytes;
    store_ = storage::open_disc_store_on(env_.get(), options, log_).value();
    if (has_flag_) storage::allow_growing_tables(*store_);
    store_->set_floor(kQueue, {consumed_, nullptr});
    store_->floors_loaded();
  }
  void switch_off() {
    files_->die();
    store_.reset();
    env_.reset();
  }

  const bool has_flag_;
  const storage::TempDir folder_;
  NullLogger log_;
  std::shared_ptr<LossyFiles> files_;
  std::unique_ptr<rocksdb::Env> env_;
  std::unique_ptr<storage::Store> store_;
  std::uint64_t synced_{0}, consumed_{0};
};

class GrowingTableSweep : public testing::TestWithParam<std::tuple<bool, bool>> {};
INSTANTIATE_TEST_SUITE_P(ByFlagAndPower, GrowingTableSweep,
                         testing::Combine(testing::Bool(), testing::Bool()));

TEST_P(GrowingTableSweep, NoSyncedBodyIsLostWhereverTheMachineDies) {
  const auto [has_flag, loses_power] = GetParam();
  std::int64_t operations = 0;
  for (bool has_survived = false; !has_survived && !HasFailure(); ++operations) {
    SCOPED_TRACE(testing::Message() << "death at operation " << operations);
    GrowingTableLife life(has_flag);
    has_survived = life.work(operations);
    life.crash(static_cast<std::uint64_t>(operations), loses_power);
    life.check();
    ASSERT_TRUE(life.publish(has_flag ? 4 : 1));
    life.check();
  }
  EXPECT_GT(operations, has_flag ? 100 : 20);
}

}  // namespace
}  // namespace warren::simulation
