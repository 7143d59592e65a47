#include "storage/disc/wal_format.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <filesystem>

#include "base/crc32c.h"
#include "storage/disc/batch_stamp.h"
#include "storage/disc/growing/table_format.h"

namespace warren::storage {
namespace {

std::uint32_t load_le32(const char* at) {
  std::uint32_t v;
  std::memcpy(&v, at, sizeof v);
  return v;
}

Error mapping_error(const char* what, const std::string& path) {
  return make_error(Errc::io, fmt::format("cannot {} {}: {}", what, path, std::strerror(errno)));
}

}  // namespace

MappedFile::~MappedFile() {
  if (data_ != nullptr) ::munmap(data_, size_);
  if (fd_ >= 0) ::close(fd_);
}

Result<void> MappedFile::open(const std::string& path) {
  fd_ = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  struct stat info {};
  if (fd_ < 0 || ::fstat(fd_, &info) != 0) return mapping_error("read", path);
  if (::fdatasync(fd_) != 0) return mapping_error("sync", path);
  size_ = static_cast<std::size_t>(info.st_size);
  if (size_ == 0) return {};
  void* at = ::mmap(nullptr, size_, PROT_READ, MAP_PRIVATE, fd_, 0);
  if (at == MAP_FAILED) return mapping_error("map", path);
  data_ = at;
  ::madvise(data_, size_, MADV_SEQUENTIAL);
  return {};
}

std::optional<Fragment> fragment_at(std::string_view file, std::size_t at) {
  const std::size_t block_end = std::min(file.size(), (at / kBlock + 1) * kBlock);
  if (at + kHeader > block_end) return {};
  const std::size_t length = static_cast<unsigned char>(file[at + 4]) |
                             static_cast<std::size_t>(static_cast<unsigned char>(file[at + 5]))
                                 << 8;
  const auto type = static_cast<unsigned char>(file[at + 6]);
  if (type < kFull || type > kLast || at + kHeader + length > block_end) return {};
  const auto checked = file.substr(at + 6, 1 + length);
  if (masked_crc(crc32c(0, checked)) != load_le32(file.data() + at)) return {};
  return Fragment{type, checked.substr(1), at + kHeader + length};
}

std::size_t skip_filler(std::size_t at) {
  return kBlock - at % kBlock < kHeader ? (at / kBlock + 1) * kBlock : at;
}

bool may_begin_batch(std::string_view file, std::size_t at) {
  const auto type = static_cast<unsigned char>(file[at + kHeader - 1]);
  if (type != kFull && type != kFirst) return false;
  const bool stamp_crosses_block = kBlock - at % kBlock < kHeader + kStampHeadBytes;
  return stamp_crosses_block || BatchStamp::decode(file.substr(at + kHeader, kStampHeadBytes));
}

Result<std::vector<std::pair<std::uint64_t, std::string>>> wal_files(const std::string& directory) {
  namespace fs = std::filesystem;
  std::vector<std::pair<std::uint64_t, std::string>> files;
  std::error_code failed;
  for (const auto& entry : fs::directory_iterator(directory, failed)) {
    if (entry.path().extension() != ".log") continue;
    const std::string stem = entry.path().stem().string();
    std::uint64_t number = 0;
    const auto [end, bad] = std::from_chars(stem.data(), stem.data() + stem.size(), number);
    if (bad == std::errc{} && end == stem.data() + stem.size()) {
      files.emplace_back(number, entry.path().string());
    }
  }
  if (failed) return make_error(Errc::io, "cannot list " + directory + ": " + failed.message());
  std::sort(files.begin(), files.end());
  return files;
}

}  // namespace warren::storage
