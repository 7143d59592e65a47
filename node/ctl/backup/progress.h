#pragma once
// The progress lines, the summary and the pace of a backup or a restore.

#include <chrono>
#include <cstdint>
#include <string>

#include "node/backup/backup_file.h"
#include "node/ctl/invocation/context.h"

namespace warren::ctl {

using SteadyTime = std::chrono::steady_clock::time_point;

Millis ms_since(SteadyTime then);

/// Prints to standard error, unless the tool is to be quiet.
class Progress {
 public:
  Progress(Surroundings& world, const Invocation& invocation);

  void note(const std::string& line);
  /// True when the last line is so old that another one should be printed.
  bool due() const;
  /// `total` is an estimate of the messages; 0 if there is none.
  void count(std::string_view verb, std::uint64_t messages, std::uint64_t bytes,
             std::uint64_t total);
  Millis elapsed_ms() const { return ms_since(began_); }

 private:
  Surroundings& world_;
  const bool quiet_;
  const SteadyTime began_;
  SteadyTime printed_;
};

/// Keeps the tool at work for only a share of the time.
class Pace {
 public:
  Pace(Surroundings& world, std::int64_t percent);
  /// Sleeps in proportion to the time that has passed since the last rest.
  void rest();

 private:
  Surroundings& world_;
  const std::int64_t percent_;
  SteadyTime rested_;
};

/// "1.5 MB"
std::string size_text(std::uint64_t bytes);
/// "3 queues", "1 queue"
std::string count_text(std::uint64_t count, std::string_view noun);
/// "2026-03-01 15:04:05 UTC"
std::string utc_text(std::uint64_t unix_ms);

json::object summary_json(const backup::BackupSummary& summary);
/// Names the queues of the backup that may lack messages, and the parts that this release skips.
void warn_of_gaps(Surroundings& world, const backup::BackupSummary& summary);

/// Prints the error of a backup command, and returns its exit code.
int backup_error(Context& context, const Invocation& invocation, const Error& error);

}  // namespace warren::ctl
