#pragma once
// The files of the write-ahead log, as RocksDB writes them. A file consists of blocks, and a block
// of fragments. A batch is one full fragment, or a first, any middle and a last fragment.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"

namespace warren::storage {

inline constexpr std::size_t kBlock = 32768;
inline constexpr std::size_t kHeader = 7;
enum FragmentType : unsigned char { kFull = 1, kFirst = 2, kMiddle = 3, kLast = 4 };

struct Fragment {
  unsigned char type{};
  std::string_view payload;
  std::size_t end{};  // offset of the byte behind it
};

/// A whole file in memory, read only.
class MappedFile {
 public:
  ~MappedFile();
  MappedFile() = default;
  MappedFile(const MappedFile&) = delete;
  MappedFile& operator=(const MappedFile&) = delete;

  /// Also syncs the file. Errors: io.
  Result<void> open(const std::string& path);
  std::string_view bytes() const { return {static_cast<const char*>(data_), size_}; }

 private:
  int fd_{-1};
  void* data_{nullptr};
  std::size_t size_{0};
};

/// The intact fragment that begins exactly at `at`, if there is one. Requires: at is not within
/// the last six bytes of a block.
std::optional<Fragment> fragment_at(std::string_view file, std::size_t at);
/// Skips the filler at the end of a block.
std::size_t skip_filler(std::size_t at);
/// Whether a batch may begin at `at`. The test needs no checksum, so that no content makes the
/// search slow.
bool may_begin_batch(std::string_view file, std::size_t at);

/// The numbers and paths of the log files in a directory, in ascending order. Errors: io.
Result<std::vector<std::pair<std::uint64_t, std::string>>> wal_files(const std::string& directory);

}  // namespace warren::storage
