#include "storage/disc/batch_count.h"

#include <fmt/format.h>

#include <charconv>
#include <filesystem>
#include <string_view>
#include <utility>

#include "storage/disc/log_files.h"

namespace warren::storage {
namespace {

constexpr std::string_view kCountMark = "batches-";  // then <file>-<number>

std::string count_mark(const std::string& directory, const BatchCount& count) {
  return fmt::format("{}/{}{}-{}", directory, kCountMark, count.file, count.number);
}

}  // namespace

BatchCount BatchCount::read(const std::string& directory) {
  BatchCount newest;
  std::error_code failed;
  for (const auto& entry : std::filesystem::directory_iterator(directory, failed)) {
    const std::string name = entry.path().filename().string();
    if (!name.starts_with(kCountMark)) continue;
    const char* const end = name.data() + name.size();
    BatchCount count;
    const char* const dash = std::from_chars(name.data() + kCountMark.size(), end, count.file).ptr;
    if (dash != end && *dash == '-' && std::from_chars(dash + 1, end, count.number).ptr == end &&
        count.file > newest.file)
      newest = count;
  }
  return newest;
}

BatchCountKeeper::BatchCountKeeper(std::string directory)
    : directory_(std::move(directory)), written_(BatchCount::read(directory_)) {}

void BatchCountKeeper::keep(const BatchCount& count) {
  const std::lock_guard lock(mutex_);
  // An opening counts on from the newest log with batches, whose own deletion comes here too.
  if (count.file <= written_.file || count.file < durable_log_) return;
  const std::uint64_t finished = finished_;
  const std::string path = count_mark(directory_, count);
  std::error_code ignored;  // write_mark() then creates the file
  if (written_.file != 0) std::filesystem::rename(count_mark(directory_, written_), path, ignored);
  if (!write_mark(directory_, path)) return;
  written_ = count;
  durable_log_ = finished;
}

}  // namespace warren::storage
