#pragma once
// Keeps the number of the newest batch when the write-ahead log that holds it is deleted, so that a
// store whose rows are all in table files goes on counting. Owner: LogFiles.

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>

namespace warren::storage {

/// The count is kept in the name of an empty file, so a full disc does not prevent its update.
struct BatchCount {
  std::uint64_t file{0};    ///< a log file that has been deleted
  std::uint64_t number{0};  ///< no batch in it or before it has a higher number

  /// Gives zeros if the directory has no count.
  static BatchCount read(const std::string& directory);
};

/// Keeps a directory's count up to date. The deletion of many logs in a row costs at most two
/// syncs, in ascending as in descending order. Thread safety: any thread.
class BatchCountKeeper {
 public:
  explicit BatchCountKeeper(std::string directory);

  /// Reports that the log with this number holds batches, and that all of them are synced.
  void note_finished(std::uint64_t file) { finished_ = file; }
  /// Called before the log `count.file` is deleted. Makes the count durable, unless a newer count
  /// or a newer log on disc makes it needless. A failure is ignored, because it must not keep the
  /// space of the log.
  void keep(const BatchCount& count);

 private:
  const std::string directory_;
  std::atomic<std::uint64_t> finished_{0};
  std::mutex mutex_;
  BatchCount written_;            // under mutex_
  std::uint64_t durable_log_{0};  // under mutex_: a finished log whose name has been synced too
};

}  // namespace warren::storage
