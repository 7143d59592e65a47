#pragma once
// Appends the blocks of bodies to the file of one growing table. Owner: TableWriter.

#include <rocksdb/file_system.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "storage/disc/growing/grown_body.h"

namespace warren::storage {

/// Writes whole pages from an aligned buffer, as O_DIRECT demands. A page that is partly filled is
/// written again with the next block.
class TableFile {
 public:
  static constexpr std::size_t kPageBytes = 4096;
  /// A body of 1 MiB needs only one write.
  static constexpr std::size_t kBufferBytes = (1U << 20) + 2 * kPageBytes;

  TableFile(std::unique_ptr<rocksdb::FSWritableFile> file, std::uint64_t first_body)
      : file_(std::move(file)), first_body_(first_body) {}

  /// Appends the row that consists of `prefix` and `bytes`. The next sync() reports a failure.
  GrownBody add(std::uint64_t number, std::string_view prefix, std::string_view bytes);
  /// Makes all blocks durable.
  rocksdb::IOStatus sync();
  std::uint64_t size() const { return buffer_offset_ + buffered_; }

 private:
  struct alignas(kPageBytes) Buffer {
    std::array<char, kBufferBytes> bytes;
  };

  /// Returns `crc`, extended by the bytes.
  std::uint32_t put(std::string_view bytes, std::uint32_t crc);
  void write_buffer();

  const std::unique_ptr<rocksdb::FSWritableFile> file_;
  const std::uint64_t first_body_;
  const std::unique_ptr<Buffer> buffer_{std::make_unique_for_overwrite<Buffer>()};
  std::uint64_t buffer_offset_{0};  // in the file
  std::size_t buffered_{0};
  rocksdb::IOStatus status_;  // the first failure
};

}  // namespace warren::storage
