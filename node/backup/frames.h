#pragma once
// The container of a backup file: a preamble, then typed sections in checksummed and compressed
// frames. docs/reference/backup-format.md is the specification. Owner: one thread per instance.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"

struct ZSTD_CCtx_s;
struct ZSTD_DCtx_s;

namespace warren::backup {

inline constexpr std::string_view kMagic = "WARRENBK";
inline constexpr std::uint32_t kFormatVersion = 1;
inline constexpr std::size_t kPreambleBytes = 16, kFrameHeaderBytes = 20;
/// The most that one frame holds before compression. A longer section has several frames.
inline constexpr std::size_t kFrameBytesMax = std::size_t{4} << 20;
/// The longest section. It has room for the largest message that a node accepts.
inline constexpr std::size_t kSectionBytesMax = std::size_t{1} << 30;

/// The numbers are stored, and never reused.
enum class SectionType : std::uint8_t {
  header = 1,
  definitions = 2,
  queue = 3,
  messages = 4,
  end = 5,
  routes = 6,  ///< this and the following ones are optional
  letter_routes = 7,
  transfers = 8,
};

/// Takes all of the bytes, or fails.
using ByteSink = std::function<Result<>(std::string_view bytes)>;
/// Fills the buffer and returns the count, which is lower only at the end of the input.
using ByteSource = std::function<Result<std::size_t>(std::span<char> into)>;

class FrameWriter {
 public:
  explicit FrameWriter(ByteSink sink);

  /// A reader that does not know the type of an `optional` section skips it. It refuses the file
  /// for any other unknown section. Errors: those of the sink; exhausted (kSectionBytesMax).
  Result<> write(SectionType type, std::string_view content, bool optional = false);
  std::uint64_t bytes_written() const { return written_; }

 private:
  Result<> write_frame(SectionType type, std::uint8_t flags, std::string_view plain);
  Result<> emit(std::string_view bytes);

  ByteSink sink_;
  std::unique_ptr<ZSTD_CCtx_s, std::size_t (*)(ZSTD_CCtx_s*)> zstd_;
  std::string packed_;
  std::uint32_t chain_{0};
  std::uint64_t written_{0};
};

/// Where a section begins, and the checksum that its first frame continues.
struct SectionPlace {
  std::uint64_t offset{0};
  std::uint32_t chain{0};
};

struct Section {
  SectionType type{};
  bool optional{false};
  SectionPlace place;
  std::string_view content;  ///< valid until the reader is called again
};

class FrameReader {
 public:
  explicit FrameReader(ByteSource source, std::size_t section_bytes_max = kSectionBytesMax);

  /// Errors: those of the source; invalid_argument (no backup), unsupported (a newer format),
  /// corruption (cut or changed; the text names the offset).
  Result<Section> next();
  /// Goes on at a section that was read before. Requires: the source is at that offset.
  void continue_at(SectionPlace place) {
    read_ = place.offset;
    chain_ = place.chain;
  }
  /// Errors: corruption, if the input has more bytes.
  Result<> expect_end();
  std::uint64_t bytes_read() const { return read_; }

 private:
  struct Header {
    SectionType type;
    std::uint8_t flags;
    std::uint32_t stored_size, plain_size, checksum;
  };
  Result<> read_preamble();
  Result<Header> read_header();
  Result<> append_content(const Header& header, std::uint64_t offset);
  Result<> fill(std::span<char> into);

  ByteSource source_;
  const std::size_t section_bytes_max_;
  std::unique_ptr<ZSTD_DCtx_s, std::size_t (*)(ZSTD_DCtx_s*)> zstd_;
  std::string packed_, content_;
  std::uint32_t chain_{0};
  std::uint64_t read_{0};
};

/// The error for bytes at `offset` that are not what the format allows.
Error damaged_at(std::uint64_t offset, std::string_view what);

}  // namespace warren::backup
