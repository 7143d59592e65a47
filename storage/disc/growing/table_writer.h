#pragma once
// Appends bodies to the newest growing table. Owner: the open database.

#include <rocksdb/status.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/disc/growing/growing_tables.h"
#include "storage/disc/growing/table_file.h"

namespace warren::storage {

class TableWriter {
 public:
  struct Row {
    std::string prefix;
    std::string_view bytes;
  };

  /// A table is finished by the write that brings it to `table_bytes`.
  TableWriter(GrowingTables& tables, std::uint64_t table_bytes)
      : tables_(tables), table_bytes_(table_bytes) {}

  /// Numbers the rows from GrowingTables::next_number() on, and makes them durable. Only the
  /// store's writer calls it.
  rocksdb::Status append(std::span<const Row> rows, std::vector<GrownBody>& places);
  /// Finishes the newest table, and waits for an append that is under way. Any thread may call.
  void finish();
  /// Does nothing during an append, which may be waiting for space.
  void finish_if_unused();

  std::uint64_t table_bytes() const { return table_bytes_; }
  bool is_open() const { return is_open_; }
  std::uint64_t memory_bytes() const { return is_open() ? TableFile::kBufferBytes : 0; }

 private:
  void close_file();

  GrowingTables& tables_;
  const std::uint64_t table_bytes_;
  std::mutex mutex_;
  std::optional<TableFile> file_;  // under mutex_
  std::atomic<bool> is_open_{false};
};

}  // namespace warren::storage
