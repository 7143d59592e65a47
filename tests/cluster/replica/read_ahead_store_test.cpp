#include "cluster/replica/reads/read_ahead_store.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/prng.h"
#include "storage/memory/memory_store.h"

namespace warren::replica {
namespace {

using storage::Keyspace;
using storage::log_key;

/// Counts the scans and the rows that they reach. A scan fails when it reaches the damaged key.
class WatchedStore final : public storage::Store {
 public:
  Result<std::unique_ptr<storage::Iterator>> scan(Keyspace space, std::string_view from,
                                                  std::string_view to) const override {
    ++scans;
    return std::unique_ptr<storage::Iterator>(
        std::make_unique<Walk>(*this, *rows_.scan(space, from, to)));
  }
  Result<void> write(const storage::WriteBatch& batch, storage::Durability durability) override {
    return rows_.write(batch, durability);
  }
  Result<std::optional<std::string>> get(Keyspace space, std::string_view key) const override {
    return rows_.get(space, key);
  }
  void set_floor(storage::GroupUid, storage::Floor) override {}
  void retire(storage::GroupUid) override {}
  void floors_loaded() override {}
  storage::StoreStats stats() const override { return {}; }
  void close() override {}

  void fill(storage::GroupUid uid, std::uint64_t rows, Keyspace space = Keyspace::queue_state) {
    storage::WriteBatch batch;
    for (std::uint64_t index = 1; index <= rows; ++index)
      batch.put(space, log_key(uid, index), "value");
    ASSERT_TRUE(write(batch, storage::Durability::synced));
  }

  std::string damaged;
  mutable int scans{0}, rows_reached{0};

 private:
  class Walk final : public storage::Iterator {
   public:
    Walk(const WatchedStore& store, std::unique_ptr<storage::Iterator> rows)
        : store_(store), rows_(std::move(rows)) {
      store_.rows_reached += rows_->valid();
    }
    bool valid() const override { return rows_->valid() && status(); }
    void next() override {
      rows_->next();
      store_.rows_reached += rows_->valid();
    }
    std::string_view key() const override { return rows_->key(); }
    std::string_view value() const override { return rows_->value(); }
    Result<void> status() const override {
      if (!rows_->valid() || key() != store_.damaged) return {};
      return make_error(Errc::corruption, "damaged");
    }

   private:
    const WatchedStore& store_;
    std::unique_ptr<storage::Iterator> rows_;
  };

  storage::MemoryStore rows_;
};

/// The keys of a group's rows from `first` on, followed by the error that ended the scan.
std::vector<std::string> rows_of(const storage::Store& store, storage::GroupUid uid,
                                 std::uint64_t first, Keyspace space = Keyspace::queue_state) {
  std::vector<std::string> keys;
  const auto rows = *store.scan(space, log_key(uid, first), log_key(uid + 1, 0));
  for (; rows->valid(); rows->next()) keys.emplace_back(rows->key());
  if (const auto status = rows->status(); !status) keys.push_back(status.error().text);
  return keys;
}

TEST(ReadAheadStoreTest, SmallGroupsInOrderShareOneIterator) {
  WatchedStore store;
  for (storage::GroupUid uid = 1; uid <= 1'000; ++uid) store.fill(uid, 3);
  const ReadAheadStore in_order(store);
  for (storage::GroupUid uid = 1; uid <= 1'000; ++uid)
    ASSERT_EQ(rows_of(in_order, uid, 3), std::vector{log_key(uid, 3)});
  EXPECT_EQ(store.scans, 1);
}

TEST(ReadAheadStoreTest, LogsAreNotReadBeyondTheirRange) {
  WatchedStore store;
  for (storage::GroupUid uid = 1; uid <= 100; ++uid) store.fill(uid, 5, Keyspace::log);
  const ReadAheadStore in_order(store);
  for (storage::GroupUid uid = 1; uid <= 100; ++uid)
    ASSERT_TRUE(rows_of(in_order, uid, 6, Keyspace::log).empty());
  EXPECT_EQ(store.rows_reached, 0);
}

TEST(ReadAheadStoreTest, RowsAndErrorsAreThoseOfTheStoreInAnyOrder) {
  constexpr storage::GroupUid kGroups = 30;
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    Prng prng(seed);
    WatchedStore store;
    for (storage::GroupUid uid = 1; uid <= kGroups; ++uid) store.fill(uid, prng.next() % 24);
    store.damaged = log_key(1 + prng.next() % kGroups, 1 + prng.next() % 4);
    const ReadAheadStore in_order(store);
    for (storage::GroupUid next = 1; next <= kGroups; ++next) {
      const storage::GroupUid uid = prng.next() % 8 == 0 ? 1 + prng.next() % kGroups : next;
      const std::uint64_t first = 1 + prng.next() % 6;
      ASSERT_EQ(rows_of(in_order, uid, first), rows_of(store, uid, first))
          << "seed " << seed << ", group " << uid;
    }
  }
}

}  // namespace
}  // namespace warren::replica
