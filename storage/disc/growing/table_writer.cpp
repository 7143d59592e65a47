#include "storage/disc/growing/table_writer.h"

#include <memory>
#include <utility>

namespace warren::storage {

rocksdb::Status TableWriter::append(std::span<const Row> rows, std::vector<GrownBody>& places) {
  const std::lock_guard lock(mutex_);
  std::uint64_t number = tables_.next_number();
  if (!file_) {
    std::unique_ptr<rocksdb::FSWritableFile> created;
    if (auto status = tables_.create_file(created); !status.ok()) return status;
    file_.emplace(std::move(created), number);
    is_open_ = true;
  }
  for (const Row& row : rows) places.push_back(file_->add(number++, row.prefix, row.bytes));
  rocksdb::Status status = file_->sync();
  if (status.ok()) status = tables_.add(places);
  if (file_->size() >= table_bytes_) close_file();
  return status;
}

void TableWriter::finish() {
  const std::lock_guard lock(mutex_);
  close_file();
}

void TableWriter::finish_if_unused() {
  if (const std::unique_lock lock(mutex_, std::try_to_lock); lock) close_file();
}

void TableWriter::close_file() {
  file_.reset();
  is_open_ = false;
  tables_.finish();
}

}  // namespace warren::storage
