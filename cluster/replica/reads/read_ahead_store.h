#pragma once
// A view of a store for reading the checkpoints of many groups in the order of their uids, as a
// node does at its start. Opening an iterator costs ten times as much as reading a row, so a scan
// continues the iterator of the previous scan when that is close to its range. Logs are not read
// ahead, because any number of dead entries may lie between two of them.

#include <memory>

#include "storage/api/store.h"

namespace warren::replica {

/// Requires: the checkpoints do not change while the view is in use, and one is read at a time.
/// Damage is reported only by the scan in whose range it lies.
class ReadAheadStore final : public storage::Store {
 public:
  explicit ReadAheadStore(storage::Store& store) : store_(store) {}

  Result<std::unique_ptr<storage::Iterator>> scan(storage::Keyspace space, std::string_view from,
                                                  std::string_view to) const override;

  Result<void> write(const storage::WriteBatch& batch, storage::Durability durability) override {
    return store_.write(batch, durability);
  }
  Result<std::optional<std::string>> get(storage::Keyspace space,
                                         std::string_view key) const override {
    return store_.get(space, key);
  }
  void set_floor(storage::GroupUid uid, storage::Floor floor) override {
    store_.set_floor(uid, std::move(floor));
  }
  void retire(storage::GroupUid uid) override { store_.retire(uid); }
  void floors_loaded() override { store_.floors_loaded(); }
  storage::StoreStats stats() const override { return store_.stats(); }
  void close() override { store_.close(); }

 private:
  class Range;
  struct Cursor {
    std::unique_ptr<storage::Iterator> rows;  ///< reaches to the end of the keyspace
    std::string passed;                       ///< `rows` is at the first row from this key on
  };

  bool moves_to(std::string_view from) const;

  storage::Store& store_;
  mutable Cursor cursor_;
};

}  // namespace warren::replica
