#include "storage/disc/log_files.h"

#include "base/plumbing/durable_file.h"
#include "storage/disc/batch_count.h"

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

LogSpace log_space(const std::string& directory) {
  LogSpace out;
  std::error_code failed;
  for (const auto& entry : fs::directory_iterator(directory, failed)) {
    struct stat info {};
    if (!is_log(entry.path().string()) || ::stat(entry.path().c_str(), &info) != 0) continue;
    ++out.files;
    out.bytes += static_cast<std::uint64_t>(info.st_blocks) * 512;
  }
  return out;
}

LogFiles::LogFiles(std::shared_ptr<rocksdb::FileSystem> base, std::string directory,
                   std::size_t spares_max, std::shared_ptr<Room> room)
    : FileSystemWrapper(std::move(base)), directory_(std::move(directory)), spares_max_(spares_max),
      room_(std::move(room)) {}

void LogFiles::drop_spares(std::size_t keep) {
  const auto found = spares(directory_);
  for (std::size_t at = keep; at < found.size(); ++at) {
    // An open file keeps its blocks, so the slow part of the deletion happens outside the lock.
    const int fd = ::open(found[at].c_str(), O_RDONLY | O_CLOEXEC);
    {
      std::lock_guard lock(mutex_);
      ::unlink(found[at].c_str());
    }
    if (fd >= 0) ::close(fd);
  }
}

std::string LogFiles::take_spare() {
  const auto found = spares(directory_);
  return found.empty() ? std::string() : found.front();
}

bool LogFiles::mark_base(const std::string& log) {
  return write_mark(directory_, base_mark(log, last_number_.load(std::memory_order_relaxed)));
}

rocksdb::IOStatus LogFiles::NewWritableFile(const std::string& name,
                                            const rocksdb::FileOptions& options,
                                            std::unique_ptr<rocksdb::FSWritableFile>* result,
                                            rocksdb::IODebugContext* debug) {
  if (!is_log(name)) return target()->NewWritableFile(name, options, result, debug);
  std::lock_guard lock(mutex_);
  // Otherwise a loss of power could keep unsynced batches of the new file and lose those before them,
  // which the next opening would take for damage.
  if (ahead_ && !ahead_->sync()) return rocksdb::IOStatus::IOError("cannot sync the log before", name);
  const std::string spare = take_spare();
  const bool reuse = !spare.empty() && mark_base(name);
  std::error_code failed;
  const std::uint64_t ready = reuse ? fs::file_size(spare, failed) : 0;
  const auto status = reuse ? target()->ReuseWritableFile(name, spare, options, result, debug)
                            : target()->NewWritableFile(name, options, result, debug);
  if (!status.ok()) return status;
  if (reuse) reused_.fetch_add(1, std::memory_order_relaxed);
  ahead_ = std::make_shared<WalPreallocator>(name, failed ? 0 : ready);
  *result = std::make_unique<PreparedLog>(std::move(*result), ahead_);
  return status;
}

void LogFiles::prepare_ahead() {
  const std::uint64_t written = bytes();
  // The first call must not count the bytes that the opening has replayed.
  const std::uint64_t recent = written - std::exchange(prepared_at_bytes_, written).value_or(written);
  if (room_ && room_->is_tight()) return;
  std::shared_ptr<WalPreallocator> ahead;
  {
    std::lock_guard lock(mutex_);
    ahead = ahead_;
  }
  if (ahead) ahead->prepare(recent);
}

rocksdb::IOStatus LogFiles::DeleteFile(const std::string& name, const rocksdb::IOOptions& options,
                                       rocksdb::IODebugContext* debug) {
  if (!is_log(name)) return target()->DeleteFile(name, options, debug);
  const std::string file = fs::path(name).filename().string();
  BatchCount count{0, highest_number_.load(std::memory_order_relaxed)};
  std::from_chars(file.data(), file.data() + file.size(), count.file);
  // Not under mutex_, which the committer needs. A failure must not keep the space of the file.
  (void)count.write(directory_);
  const auto base = read_base(name);
  const bool tight = room_ && room_->is_tight();
  rocksdb::IOStatus status;
  if (std::unique_lock lock(mutex_); !tight && spares(directory_).size() < spares_max_) {
    const std::string spare = directory_ + "/" + std::string(kSpare) + std::to_string(next_spare_++);
    status = target()->RenameFile(name, spare, options, debug);
  } else {
    lock.unlock();  // Freeing the blocks can take tens of milliseconds.
    status = target()->DeleteFile(name, options, debug);
  }
  // Only now: the mark must outlive the log file's name.
  if (status.ok() && base != 0) ::unlink(base_mark(name, base).c_str());
  return status;
}

}  // namespace warren::storage
