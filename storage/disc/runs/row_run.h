#pragma once
// Finds ascending rows of one column family with a single iterator, for as long as they are
// neighbours. Owner: a DiscCursor.

#include <rocksdb/db.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

namespace warren::storage {

class RowRun {
 public:
  enum class Rows : std::uint8_t { entries, bodies };

  /// The database outlives the run.
  RowRun(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, Rows rows)
      : db_(db), family_(family), rows_(rows) {}

  /// The value is valid until the next call. Without a value, the caller must look the key up,
  /// because only a look-up tells an absent row from a damaged one.
  std::optional<std::string_view> find(std::string_view key);
  /// From now on, find() finds nothing.
  void end();
  /// The failure that has ended the run, if any.
  const rocksdb::Status& status() const { return status_; }

 private:
  void begin(std::string_view key);
  void advance_to(std::string_view key);

  rocksdb::DB& db_;
  rocksdb::ColumnFamilyHandle* const family_;
  const Rows rows_;
  std::unique_ptr<rocksdb::Iterator> at_;
  rocksdb::Status status_;
  int steps_over_seeks_{0};  ///< the rows that were neighbours, less those that were not
  bool has_ended_{false};
};

}  // namespace warren::storage
