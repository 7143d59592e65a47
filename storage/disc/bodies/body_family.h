#pragma once
// The column family that holds message bodies in their order of arrival. A store gets it with its
// first such body, because earlier releases cannot open a store that has it. Owner: the open
// database.

#include <rocksdb/db.h>

#include <atomic>
#include <string>
#include <utility>
#include <vector>

namespace warren::storage {

class BodyFamily {
 public:
  static constexpr const char* kName = "bodies";
  using Handles = std::vector<rocksdb::ColumnFamilyHandle*>;

  /// Whether the closed store in `path` has the family.
  static bool exists(const rocksdb::DBOptions& database, const std::string& path);
  /// Whether a family's rows belong to Keyspace::log.
  static bool holds_log_rows(const std::string& family) {
    return family == "log" || family == kName;
  }

  /// `opened` is null if the store does not have the family yet.
  void attach(rocksdb::ColumnFamilyOptions options, rocksdb::ColumnFamilyHandle* opened) {
    options_ = std::move(options);
    handle_ = opened;
  }
  /// The family is durable when this returns. Only the writer calls it.
  rocksdb::Status create(rocksdb::DB& db);

  /// Null until the family exists. Any thread may call.
  rocksdb::ColumnFamilyHandle* handle() const { return handle_; }
  /// Returns `others`, followed by this family if it exists.
  Handles with(Handles others) const;

 private:
  rocksdb::ColumnFamilyOptions options_;
  std::atomic<rocksdb::ColumnFamilyHandle*> handle_{nullptr};
};

}  // namespace warren::storage
