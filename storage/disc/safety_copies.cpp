#include "storage/disc/safety_copies.h"

#include <filesystem>
#include <fstream>
#include <iterator>
#include <utility>
#include <vector>

#include "base/plumbing/durable_file.h"
#include "storage/disc/lost_ranges.h"
#include "storage/disc/safety_copy.h"
#include "storage/disc/vital_ranges.h"

namespace warren::storage {
namespace {

/// Two different tables differ in more bytes than this, because each contains the random id of the
/// RocksDB session that wrote it.
constexpr std::uint64_t kFewDifferingBytes = 8;

bool is_present(const std::string& path) {
  std::error_code failed;
  return std::filesystem::exists(path, failed);
}

class RestoringFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  RestoringFileSystem(const std::shared_ptr<rocksdb::FileSystem>& files,
                      std::shared_ptr<SafetyCopies> copies)
      : FileSystemWrapper(files), copies_(std::move(copies)) {}

  const char* Name() const override { return "warren.restoring_files"; }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& name,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* result,
                                        rocksdb::IODebugContext* debug) override {
    copies_->restore_deferred(name);
    return target()->NewRandomAccessFile(name, options, result, debug);
  }

 private:
  std::shared_ptr<SafetyCopies> copies_;
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> with_deferred_restores(
    const std::shared_ptr<rocksdb::FileSystem>& files, std::shared_ptr<SafetyCopies> copies) {
  return std::make_shared<RestoringFileSystem>(files, std::move(copies));
}

SafetyCopies::SafetyCopies(const DiscOptions& options, Logger& log)
    : directory_(options.path), vital_group_(options.vital_group), room_(options.room), log_(log) {}

void SafetyCopies::restore_all(std::uint64_t deferred_bytes) {
  std::vector<std::string> names;
  std::error_code failed;
  for (std::filesystem::directory_iterator at(directory_, failed), end; !failed && at != end;
       at.increment(failed))
    if (at->path().extension() == kSafetyCopySuffix) names.push_back(at->path().stem().string());
  for (const std::string& name : names) {
    const std::string path = directory_ + "/" + name;
    if (!is_present(path)) {
      SafetyCopy::remove(path);
    } else if (name.ends_with(".sst")) {
      if (std::filesystem::file_size(path, failed) > deferred_bytes)
        deferred_.insert(name);
      else
        restore_table(path);
    } else if (name.starts_with("MANIFEST-")) {
      restore_manifest(name);
    }
  }
}

void SafetyCopies::restore_deferred(const std::string& path) {
  const std::lock_guard lock(deferred_mutex_);
  if (deferred_.erase(std::filesystem::path(path).filename().string()) != 0) restore_table(path);
}

bool SafetyCopies::restore_table(const std::string& path) {
  const auto copy = SafetyCopy::load(path);
  if (!copy || !is_present(path)) return false;
  const std::uint64_t differing = copy->differing_bytes();
  if (differing == 0) return false;
  // An earlier release knows nothing of safety copies, and may have reused the file number for
  // another table. A table that differs only slightly from its copy is restored without being
  // opened, because the footer has no checksum.
  if (differing > kFewDifferingBytes && is_sound_table(path)) {
    SafetyCopy::remove(path);
    return false;
  }
  return note_restored(path, copy->restore());
}

bool SafetyCopies::restore_table_of(const rocksdb::Status& status) {
  if (!status.IsCorruption()) return false;
  const std::string text = status.ToString();
  const std::size_t end = text.rfind(".sst");
  const std::size_t slash = text.rfind('/', end);
  if (end == std::string::npos || slash == std::string::npos) return false;
  return restore_table(directory_ + text.substr(slash, end - slash) + ".sst");
}

void SafetyCopies::protect_table(const std::string& path) {
  if (!vital_group_ || !active() || SafetyCopy::load(path)) return;
  const auto ranges = vital_ranges(path, *vital_group_);
  const auto copy = ranges ? SafetyCopy::take(path, *ranges) : std::nullopt;
  if (copy && copy->save() && !is_present(path)) SafetyCopy::remove(path);  // compacted meanwhile
}

std::string SafetyCopies::current_manifest() const {
  std::ifstream in(directory_ + "/CURRENT", std::ios::binary);
  const std::string line(std::istreambuf_iterator<char>(in), {});
  return line.ends_with('\n') ? line.substr(0, line.size() - 1) : std::string();
}

void SafetyCopies::protect_manifest() {
  if (!active()) return;
  const std::string path = directory_ + "/" + current_manifest();
  std::error_code failed;
  const std::uint64_t size = std::filesystem::file_size(path, failed);
  if (failed) return;
  if (const auto copy = SafetyCopy::take(path, {{0, size}})) copy->save();
}

/// RocksDB begins a new manifest and deletes the old one each time it opens. So the copy is deleted
/// before the opening, and only a store that was closed cleanly has a copy.
void SafetyCopies::restore_manifest(const std::string& name) {
  const std::string path = directory_ + "/" + name;
  const auto copy = SafetyCopy::load(path);
  if (copy && copy->has_same_size()) {
    if (copy->differing_bytes() != 0) note_restored(path, copy->restore());
    const std::string current = current_manifest();
    if (current.empty() || !is_present(directory_ + "/" + current))
      note_restored(directory_ + "/CURRENT",
                    replace_file(directory_ + "/CURRENT", name + "\n", 0640));
  }
  SafetyCopy::remove(path);
}

bool SafetyCopies::note_restored(const std::string& path, const Result<void>& outcome) {
  if (!outcome) {
    log_.error(LogArea::storage, "a damaged file cannot be restored: {}", outcome.error().text);
    return false;
  }
  ++restored_;
  log_.error(LogArea::storage,
             "damaged file restored from its safety copy file={}: check the disc and the memory of "
             "this host",
             path);
  return true;
}

void SafetyCopies::OnTableFileCreationStarted(const rocksdb::TableFileCreationBriefInfo& info) {
  SafetyCopy::remove(info.file_path);
}

void SafetyCopies::OnTableFileCreated(const rocksdb::TableFileCreationInfo& info) {
  if (info.status.ok() && info.file_size != 0) protect_table(info.file_path);
}

void SafetyCopies::OnExternalFileIngested(rocksdb::DB* /*db*/,
                                          const rocksdb::ExternalFileIngestionInfo& info) {
  SafetyCopy::remove(info.internal_file_path);
  protect_table(info.internal_file_path);
}

void SafetyCopies::OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& info) {
  SafetyCopy::remove(info.file_path);
}

}  // namespace warren::storage
