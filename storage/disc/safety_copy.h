#pragma once
// The safety copy of an immutable file: some ranges of its bytes, with a checksum. It is stored
// under the file's name with ".copy" appended. Owner: SafetyCopies.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace warren::storage {

inline constexpr std::string_view kSafetyCopySuffix = ".copy";

struct ByteRange {
  std::uint64_t offset{0};
  std::uint64_t size{0};
};

class SafetyCopy {
 public:
  /// Copies these ranges of the file. Returns nullopt if they cannot be read.
  static std::optional<SafetyCopy> take(const std::string& file,
                                        const std::vector<ByteRange>& ranges);
  /// Returns nullopt if the file has no copy, or the copy is incomplete or damaged.
  static std::optional<SafetyCopy> load(const std::string& file);
  static void remove(const std::string& file);

  /// The file is not synced, because load() ignores a copy that a crash has torn. Returns whether
  /// the copy was written.
  bool save() const;
  /// Whether the file has the size that it had when the copy was taken.
  bool has_same_size() const;
  /// How many bytes of the file differ from the copy, or cannot be read.
  std::uint64_t differing_bytes() const;
  /// Writes the copied bytes into the file, synced. Errors: io.
  Result<void> restore() const;

 private:
  struct Part {
    std::uint64_t offset{0};
    std::string bytes;
  };

  std::string file_;
  std::uint64_t file_size_{0};
  std::vector<Part> parts_;
};

}  // namespace warren::storage
