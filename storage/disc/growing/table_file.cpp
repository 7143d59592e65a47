#include "storage/disc/growing/table_file.h"

#include <algorithm>
#include <cstring>
#include <string>

#include "base/crc32c.h"
#include "storage/disc/growing/table_format.h"

namespace warren::storage {

GrownBody TableFile::add(std::uint64_t number, std::string_view prefix, std::string_view bytes) {
  const std::uint64_t offset = size();
  const std::string head = block_head(number, prefix.size() + bytes.size());
  put(block_tail(put(bytes, put(prefix, put(head, 0)))), 0);
  return {number, first_body_, offset, static_cast<std::uint32_t>(size() - offset),
          std::string(prefix)};
}

std::uint32_t TableFile::put(std::string_view bytes, std::uint32_t crc) {
  constexpr std::size_t kCachedBytes = 64U << 10;  // The copy finds them in the processor's cache.
  while (!bytes.empty()) {
    if (buffered_ == kBufferBytes) write_buffer();
    const std::string_view part = bytes.substr(0, std::min(kCachedBytes, kBufferBytes - buffered_));
    crc = crc32c(crc, part);
    buffered_ += part.copy(buffer_->bytes.data() + buffered_, part.size());
    bytes.remove_prefix(part.size());
  }
  return crc;
}

void TableFile::write_buffer() {
  char* const bytes = buffer_->bytes.data();
  const std::size_t in_last_page = buffered_ % kPageBytes;
  const std::size_t full_pages = buffered_ - in_last_page;
  const std::size_t written = in_last_page == 0 ? full_pages : full_pages + kPageBytes;
  std::memset(bytes + buffered_, 0, written - buffered_);
  if (status_.ok()) {
    file_->PrepareWrite(buffer_offset_, written, {}, nullptr);
    status_ = file_->PositionedAppend({bytes, written}, buffer_offset_, {}, nullptr);
  }
  std::memmove(bytes, bytes + full_pages, in_last_page);
  buffer_offset_ += full_pages;
  buffered_ = in_last_page;
}

rocksdb::IOStatus TableFile::sync() {
  write_buffer();
  if (status_.ok()) status_ = file_->Sync({}, nullptr);
  return status_;
}

}  // namespace warren::storage
