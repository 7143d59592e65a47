#include "storage/disc/safety_copy.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <utility>

#include "base/bytes.h"
#include "base/crc32c.h"

namespace warren::storage {
namespace {

constexpr std::uint8_t kSafetyCopyVersion = 1;

std::string safety_copy_path(const std::string& file) {
  return file + std::string(kSafetyCopySuffix);
}

/// Zero when the file is absent.
std::uint64_t size_of_file(const std::string& path) {
  std::error_code failed;
  const std::uint64_t size = std::filesystem::file_size(path, failed);
  return failed ? 0 : size;
}

/// The result is shorter than the range if the file ends early or a read fails.
std::string read_byte_range(const std::string& path, ByteRange range) {
  std::string bytes(range.size, '\0');
  std::ifstream in(path, std::ios::binary);
  in.seekg(static_cast<std::streamoff>(range.offset));
  in.read(bytes.data(), std::ssize(bytes));
  bytes.resize(static_cast<std::size_t>(in.gcount()));
  return bytes;
}

}  // namespace

std::optional<SafetyCopy> SafetyCopy::take(const std::string& file,
                                           const std::vector<ByteRange>& ranges) {
  SafetyCopy copy;
  copy.file_ = file;
  copy.file_size_ = size_of_file(file);
  for (const ByteRange range : ranges) {
    copy.parts_.push_back({range.offset, read_byte_range(file, range)});
    if (copy.parts_.back().bytes.size() != range.size) return std::nullopt;
  }
  return copy;
}

std::optional<SafetyCopy> SafetyCopy::load(const std::string& file) {
  const std::string path = safety_copy_path(file);
  const std::string bytes = read_byte_range(path, {0, size_of_file(path)});
  ByteReader in(bytes);
  const std::uint32_t check = in.u32();
  if (!in.ok() || check != crc32c(0, std::string_view(bytes).substr(sizeof check)) ||
      in.u8() != kSafetyCopyVersion)
    return std::nullopt;
  SafetyCopy copy;
  copy.file_ = file;
  copy.file_size_ = in.u64();
  while (in.ok() && !in.at_end()) copy.parts_.push_back({in.u64(), std::string(in.str32())});
  if (!in.ok()) return std::nullopt;
  return copy;
}

void SafetyCopy::remove(const std::string& file) { ::unlink(safety_copy_path(file).c_str()); }

bool SafetyCopy::save() const {
  std::string body;
  ByteWriter out(body);
  out.u8(kSafetyCopyVersion);
  out.u64(file_size_);
  for (const Part& part : parts_) {
    out.u64(part.offset);
    out.str32(part.bytes);
  }
  std::string check;
  ByteWriter(check).u32(crc32c(0, body));
  std::ofstream to(safety_copy_path(file_), std::ios::binary | std::ios::trunc);
  to << check << body;
  to.close();
  if (!to) remove(file_);
  return !to.fail();
}

bool SafetyCopy::has_same_size() const { return size_of_file(file_) == file_size_; }

std::uint64_t SafetyCopy::differing_bytes() const {
  std::uint64_t count = 0;
  for (const Part& part : parts_) {
    const std::string stored = read_byte_range(file_, {part.offset, part.bytes.size()});
    if (stored == part.bytes) continue;
    count += part.bytes.size() - stored.size();
    for (std::size_t at = 0; at < stored.size(); ++at)
      count += stored[at] != part.bytes[at] ? 1 : 0;
  }
  return count;
}

Result<void> SafetyCopy::restore() const {
  const int fd = ::open(file_.c_str(), O_WRONLY | O_CLOEXEC);
  if (fd < 0) return make_error(Errc::io, "cannot open " + file_ + ": " + std::strerror(errno));
  const auto write = [fd](const Part& part) {
    return ::pwrite(fd, part.bytes.data(), part.bytes.size(), static_cast<off_t>(part.offset)) ==
           std::ssize(part.bytes);
  };
  const bool written = std::ranges::all_of(parts_, write) && ::fsync(fd) == 0;
  const int error = errno;
  ::close(fd);
  if (!written) return make_error(Errc::io, "cannot write " + file_ + ": " + std::strerror(error));
  return {};
}

}  // namespace warren::storage
