#include "storage/disc/log_files.h"

#include "base/plumbing/durable_file.h"
#include "storage/disc/wal_format.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <string_view>
#include <utility>
#include <vector>

namespace warren::storage {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kBase = ".base-";
constexpr std::string_view kSpare = "spare-";

bool is_log(const std::string& name) { return name.ends_with(".log"); }

std::uint64_t log_number(const std::string& path) {
  const std::string file = fs::path(path).filename().string();
  std::uint64_t number = 0;
  std::from_chars(file.data(), file.data() + file.size(), number);
  return number;
}

std::vector<std::string> spares(const std::string& directory) {
  std::vector<std::string> out;
  std::error_code failed;
  for (const auto& entry : fs::directory_iterator(directory, failed)) {
    if (entry.path().filename().string().starts_with(kSpare)) out.push_back(entry.path().string());
  }
  return out;
}

}  // namespace

std::string base_mark(const std::string& log, std::uint64_t base) {
  return log + std::string(kBase) + std::to_string(base);
}

bool write_mark(const std::string& directory, const std::string& path) {
  const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0640);
  if (fd < 0) return false;
  ::close(fd);
  return static_cast<bool>(sync_directory(directory));
}

std::uint64_t read_base(const std::string& log) {
  const fs::path path(log);
  const std::string prefix = path.filename().string() + std::string(kBase);
  std::uint64_t highest = 0;
  std::error_code failed;
  for (const auto& entry : fs::directory_iterator(path.parent_path(), failed)) {
    const std::string name = entry.path().filename().string();
    if (!name.starts_with(prefix)) continue;
    std::uint64_t base = 0;
    std::from_chars(name.data() + prefix.size(), name.data() + name.size(), base);
    highest = std::max(highest, base);
  }
  return highest;
}

bool clear_bases(const std::string& directory) {
  std::vector<std::string> marks;
  std::error_code failed;
  for (const auto& entry : fs::directory_iterator(directory, failed)) {
    const std::string path = entry.path().string();
    if (path.find(std::string(".log") + std::string(kBase)) != std::string::npos) marks.push_back(path);
  }
  if (failed) return false;
  if (marks.empty()) return true;
  for (const auto& mark : marks) {
    if (::unlink(mark.c_str()) != 0) return false;
  }
  return static_cast<bool>(sync_directory(directory));
}

bool clear_spares(const std::string& directory) {
  const auto found = spares(directory);
  for (const auto& path : found) {
    if (::unlink(path.c_str()) != 0) return false;
  }
  return found.empty() || static_cast<bool>(sync_directory(directory));
}

LogFiles::LogFiles(std::shared_ptr<rocksdb::FileSystem> base, std::string directory,
                   std::uint64_t spare_bytes_max, std::shared_ptr<Room> room)
    : FileSystemWrapper(std::move(base)), directory_(std::move(directory)), spare_bytes_max_(spare_bytes_max),
      room_(std::move(room)), count_(directory_) {
  if (const auto found = wal_files(directory_))
    for (const auto& [number, path] : *found) logs_.emplace(number, Log{path});
}

LogSpace LogFiles::space() const {
  std::vector<std::string> paths;
  {
    std::lock_guard lock(mutex_);
    for (const auto& [number, log] : logs_) paths.push_back(log.path);
  }
  LogSpace out;
  for (const auto& path : paths) {
    struct stat info {};
    if (::stat(path.c_str(), &info) != 0) continue;
    ++out.files;
    out.bytes += static_cast<std::uint64_t>(info.st_blocks) * 512;
  }
  return out;
}

void LogFiles::drop_spares(std::size_t keep) {
  std::vector<std::string> dropped;
  {
    std::lock_guard lock(mutex_);
    for (; spares_.size() > keep; spares_.pop_back()) {
      spare_bytes_ -= spares_.back().bytes;
      dropped.push_back(spares_.back().path);
    }
  }
  for (const auto& path : dropped) ::unlink(path.c_str());
}

/// One thread of RocksDB may close a log after another has deleted it. Closing cuts the file to its old
/// length, so an open file must not take new batches.
std::optional<LogFiles::Spare> LogFiles::take_spare() {
  std::lock_guard lock(mutex_);
  const auto closed = std::find_if(spares_.rbegin(), spares_.rend(), [](const Spare& one) { return one.writer.expired(); });
  if (closed == spares_.rend()) return std::nullopt;
  Spare spare = std::move(*closed);
  spares_.erase(std::next(closed).base());
  spare_bytes_ -= spare.bytes;
  return spare;
}

bool LogFiles::keep_as_spare(const Log& log) {
  if (room_ && room_->is_tight()) return false;
  Spare spare{directory_ + "/" + std::string(kSpare), 0, log.writer};
  if (!target()->GetFileSize(log.path, {}, &spare.bytes, nullptr).ok()) return false;
  std::unique_lock lock(mutex_);
  if (spare_bytes_ + spare.bytes >= spare_bytes_max_) return false;
  spare.path += std::to_string(next_spare_++);
  lock.unlock();
  if (!target()->RenameFile(log.path, spare.path, {}, nullptr).ok()) return false;
  lock.lock();
  spare_bytes_ += spare.bytes;
  spares_.push_back(std::move(spare));
  return true;
}

/// RocksDB begins one log at a time.
rocksdb::IOStatus LogFiles::NewWritableFile(const std::string& name,
                                            const rocksdb::FileOptions& options,
                                            std::unique_ptr<rocksdb::FSWritableFile>* result,
                                            rocksdb::IODebugContext* debug) {
  if (!is_log(name)) return target()->NewWritableFile(name, options, result, debug);
  const auto before = newest();
  // Otherwise a loss of power could keep unsynced batches of the new file and lose those before them,
  // which the next opening would take for damage.
  if (before && !before->sync()) return rocksdb::IOStatus::IOError("cannot sync the log before", name);
  if (before && !before->is_empty()) count_.note_finished(newest_number_);
  Log log{name};
  const auto spare = take_spare();
  std::uint64_t ready = 0;
  // An operator who needs space may have deleted the spare.
  if (spare && target()->GetFileSize(spare->path, {}, &ready, debug).ok()) log.mark = base_mark(name, last_number());
  const bool reuse = !log.mark.empty() && write_mark(directory_, log.mark);
  if (spare && !reuse) ::unlink(spare->path.c_str());
  const auto status = reuse ? target()->ReuseWritableFile(name, spare->path, options, result, debug)
                            : target()->NewWritableFile(name, options, result, debug);
  if (!status.ok()) return status;
  if (reuse) reused_.fetch_add(1, std::memory_order_relaxed);
  const auto ahead = std::make_shared<WalPreallocator>(name, reuse ? ready : 0);
  *result = std::make_unique<PreparedLog>(std::move(*result), ahead);
  log.writer = ahead;
  newest_number_ = log_number(name);
  std::lock_guard lock(mutex_);
  ahead_ = ahead;
  logs_[newest_number_] = std::move(log);
  return status;
}

std::shared_ptr<WalPreallocator> LogFiles::newest() const {
  std::lock_guard lock(mutex_);
  return ahead_;
}

void LogFiles::prepare_ahead() {
  const std::uint64_t written = bytes();
  // The first call must not count the bytes that the opening has replayed.
  const std::uint64_t recent = written - std::exchange(prepared_at_bytes_, written).value_or(written);
  if (room_ && room_->is_tight()) return;
  if (const auto ahead = newest()) ahead->prepare(recent);
}

/// RocksDB's only flush thread deletes up to some hundred logs in a row, so each of them must be cheap.
rocksdb::IOStatus LogFiles::DeleteFile(const std::string& name, const rocksdb::IOOptions& options,
                                       rocksdb::IODebugContext* debug) {
  if (!is_log(name)) return target()->DeleteFile(name, options, debug);
  const std::uint64_t number = log_number(name);
  count_.keep({number, highest_number_.load(std::memory_order_relaxed)});
  Log log{name};
  {
    std::lock_guard lock(mutex_);
    if (auto known = logs_.extract(number)) log = std::move(known.mapped());
  }
  const auto status = keep_as_spare(log) ? rocksdb::IOStatus::OK() : target()->DeleteFile(name, options, debug);
  // Only now: the mark must outlive the log file's name.
  if (status.ok() && !log.mark.empty()) ::unlink(log.mark.c_str());
  return status;
}

}  // namespace warren::storage
