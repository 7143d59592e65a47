#include "node/backup/frames.h"

#include <fmt/format.h>
#include <zstd.h>

#include <array>
#include <utility>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/crc32c.h"

namespace warren::backup {
namespace {

enum FrameFlag : std::uint8_t { kCompressedFrame = 1, kContinuedFrame = 2, kOptionalFrame = 4 };
constexpr std::uint8_t kKnownFrameFlags = kCompressedFrame | kContinuedFrame | kOptionalFrame;
constexpr int kZstdLevel = 1;

/// The bytes of a preamble or frame header that its checksum covers.
std::string_view before_checksum(std::string_view bytes) {
  return bytes.substr(0, bytes.size() - sizeof(std::uint32_t));
}

}  // namespace

Error damaged_at(std::uint64_t offset, std::string_view what) {
  return make_error(Errc::corruption,
                    fmt::format("the backup is damaged at byte {}: {}", offset, what));
}

FrameWriter::FrameWriter(ByteSink sink)
    : sink_(std::move(sink)), zstd_(ZSTD_createCCtx(), ZSTD_freeCCtx) {
  WARREN_ASSERT(zstd_ != nullptr);
}

Result<> FrameWriter::emit(std::string_view bytes) {
  written_ += bytes.size();
  return sink_(bytes);
}

Result<> FrameWriter::write(SectionType type, std::string_view content, bool optional) {
  if (content.size() > kSectionBytesMax)
    return make_error(Errc::exhausted, fmt::format("a section of {} bytes is too long for a backup",
                                                   content.size()));
  if (written_ == 0) {
    std::string preamble(kMagic);
    ByteWriter out(preamble);
    out.u32(kFormatVersion);
    chain_ = crc32c(0, preamble);
    out.u32(chain_);
    if (auto done = emit(preamble); !done) return done;
  }
  do {
    const std::string_view part = content.substr(0, kFrameBytesMax);
    content.remove_prefix(part.size());
    std::uint8_t flags = optional ? kOptionalFrame : 0;
    if (!content.empty()) flags |= kContinuedFrame;
    if (auto done = write_frame(type, flags, part); !done) return done;
  } while (!content.empty());
  return {};
}

Result<> FrameWriter::write_frame(SectionType type, std::uint8_t flags, std::string_view plain) {
  if (const std::size_t room = ZSTD_compressBound(plain.size()); packed_.size() < room)
    packed_.resize(room);
  const std::size_t size = ZSTD_compressCCtx(zstd_.get(), packed_.data(), packed_.size(),
                                             plain.data(), plain.size(), kZstdLevel);
  if (ZSTD_isError(size) != 0)
    return make_error(Errc::internal, fmt::format("zstd failed: {}", ZSTD_getErrorName(size)));
  std::string_view stored = plain;
  if (size < plain.size()) {
    stored = {packed_.data(), size};
    flags |= kCompressedFrame;
  }
  std::string header;
  ByteWriter out(header);
  out.u8(static_cast<std::uint8_t>(type));
  out.u8(flags);
  out.u16(0);
  out.u32(static_cast<std::uint32_t>(stored.size()));
  out.u32(static_cast<std::uint32_t>(plain.size()));
  out.u32(crc32c(0, stored));
  chain_ = crc32c(chain_, header);
  out.u32(chain_);
  if (auto done = emit(header); !done) return done;
  return emit(stored);
}

FrameReader::FrameReader(ByteSource source, std::size_t section_bytes_max)
    : source_(std::move(source)),
      section_bytes_max_(section_bytes_max),
      zstd_(ZSTD_createDCtx(), ZSTD_freeDCtx) {
  WARREN_ASSERT(zstd_ != nullptr);
}

Result<> FrameReader::fill(std::span<char> into) {
  const auto got = source_(into);
  if (!got) return got.error();
  read_ += *got;
  if (*got == into.size()) return {};
  return make_error(
      Errc::corruption,
      fmt::format("the backup is cut short: it ends at byte {}, before its end record", read_));
}

Result<> FrameReader::read_preamble() {
  std::array<char, kPreambleBytes> raw{};
  Result<> filled = fill(raw);
  if (!filled && filled.error().code != Errc::corruption) return filled;
  const std::string_view bytes(raw.data(), read_);
  if (bytes.empty()) return make_error(Errc::invalid_argument, "the file is empty");
  if (!kMagic.starts_with(bytes.substr(0, kMagic.size())))
    return make_error(Errc::invalid_argument,
                      bytes.starts_with("\x1f\x8b")
                          ? "the file is not a Warren backup; it is compressed with gzip"
                          : "the file is not a Warren backup: byte 0 does not begin its signature");
  if (!filled) return filled;
  ByteReader in(bytes.substr(kMagic.size()));
  const std::uint32_t version = in.u32();
  chain_ = in.u32();
  const bool intact = chain_ == crc32c(0, before_checksum(bytes));
  if (version > kFormatVersion)
    return make_error(
        Errc::unsupported,
        fmt::format("the backup has format version {}, and this release reads up to version {}; {}",
                    version, kFormatVersion,
                    intact ? "use the tools of a newer release"
                           : "it is of a newer release, or damaged at byte 8"));
  if (!intact || version == 0) return damaged_at(kMagic.size(), "the preamble fails its checksum");
  return {};
}

Result<FrameReader::Header> FrameReader::read_header() {
  const std::uint64_t offset = read_;
  std::array<char, kFrameHeaderBytes> raw{};
  if (auto filled = fill(raw); !filled) return filled.error();
  const std::string_view bytes(raw.data(), raw.size());
  ByteReader in(bytes);
  Header header{};
  header.type = static_cast<SectionType>(in.u8());
  header.flags = in.u8();
  const std::uint16_t reserved = in.u16();
  header.stored_size = in.u32();
  header.plain_size = in.u32();
  header.checksum = in.u32();
  chain_ = crc32c(chain_, before_checksum(bytes));
  if (in.u32() != chain_)
    return damaged_at(offset, "the frame's header fails its checksum, or a frame is out of place");
  if (reserved != 0 || (header.flags & ~kKnownFrameFlags) != 0)
    return make_error(Errc::unsupported,
                      fmt::format("the frame at byte {} has flags of a newer release", offset));
  const bool compressed = (header.flags & kCompressedFrame) != 0;
  if (header.plain_size > kFrameBytesMax || header.stored_size > header.plain_size ||
      (!compressed && header.stored_size != header.plain_size))
    return damaged_at(offset, "the frame's sizes are not valid");
  return header;
}

Result<> FrameReader::append_content(const Header& header, std::uint64_t offset) {
  const std::size_t before = content_.size();
  if (before + header.plain_size > section_bytes_max_)
    return damaged_at(offset, "the section is longer than the format allows");
  content_.resize(before + header.plain_size);
  const bool compressed = (header.flags & kCompressedFrame) != 0;
  if (compressed && packed_.size() < header.stored_size) packed_.resize(header.stored_size);
  char* const stored = compressed ? packed_.data() : content_.data() + before;
  if (auto filled = fill({stored, header.stored_size}); !filled) return filled;
  if (crc32c(0, {stored, header.stored_size}) != header.checksum)
    return damaged_at(offset,
                      fmt::format("the frame that ends at byte {} fails its checksum", read_));
  if (compressed && ZSTD_decompressDCtx(zstd_.get(), content_.data() + before, header.plain_size,
                                        stored, header.stored_size) != header.plain_size)
    return damaged_at(offset, "the frame cannot be decompressed");
  return {};
}

Result<Section> FrameReader::next() {
  if (read_ == 0)
    if (auto preamble = read_preamble(); !preamble) return preamble.error();
  Section section;
  section.place = {read_, chain_};
  content_.clear();
  for (bool continued = true; continued;) {
    const std::uint64_t offset = read_;
    const auto header = read_header();
    if (!header) return header.error();
    if (offset != section.place.offset && header->type != section.type)
      return damaged_at(offset, "the frame does not continue its section");
    section.type = header->type;
    section.optional = (header->flags & kOptionalFrame) != 0;
    if (auto appended = append_content(*header, offset); !appended) return appended.error();
    continued = (header->flags & kContinuedFrame) != 0;
  }
  section.content = content_;
  return section;
}

Result<> FrameReader::expect_end() {
  char more = 0;
  const auto got = source_({&more, 1});
  if (!got) return got.error();
  if (*got != 0) return damaged_at(read_, "other data follows the end record");
  return {};
}

}  // namespace warren::backup
