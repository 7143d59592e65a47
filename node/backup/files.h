#pragma once
// The files and pipes that a backup is written to and read from. Owner: one thread per instance.

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"

namespace warren::backup {

/// A regular file has mode 600, and appears under its name only when commit() has synced it.
/// Standard output ("-"), a pipe and a device are written in place.
class OutputFile {
 public:
  /// Errors: io, invalid_argument (a terminal).
  static Result<std::unique_ptr<OutputFile>> open(const std::string& path);
  /// Discards the file unless it was committed.
  ~OutputFile();
  OutputFile(const OutputFile&) = delete;
  OutputFile& operator=(const OutputFile&) = delete;

  Result<> write(std::string_view bytes);
  Result<> commit();

 private:
  OutputFile() = default;
  Result<> open_beside(const std::string& path);
  Result<> give_name();
  Error failure() const;

  int fd_{-1};
  std::string shown_;
  std::string final_path_;  ///< empty when the output is written in place
  std::string temporary_path_;
  std::uint64_t written_{0}, flushed_{0};
};

class InputFile {
 public:
  /// "-" is standard input. With `rewindable`, whatever is read from a pipe is also kept in a file
  /// without a name in `spool_folder`. Errors: not_found, io, invalid_argument (a terminal).
  static Result<std::unique_ptr<InputFile>> open(const std::string& path, bool rewindable = false,
                                                 const std::string& spool_folder = {});
  /// Takes over the descriptor.
  InputFile(int fd, std::string shown) : fd_(fd), shown_(std::move(shown)) {}
  ~InputFile();
  InputFile(const InputFile&) = delete;
  InputFile& operator=(const InputFile&) = delete;

  /// A ByteSource.
  Result<std::size_t> read(std::span<char> into);
  /// Requires: the file is rewindable, and was read to its end once.
  Result<> seek(std::uint64_t offset);

 private:
  int fd_;
  int spool_{-1};
  std::int64_t start_{0};
  std::string shown_, spool_folder_;
};

}  // namespace warren::backup
