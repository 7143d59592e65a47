#pragma once
// The summary and the pace of a backup or a restore.

#include <cstdint>

#include "node/backup/backup_file.h"
#include "node/ctl/jobs/progress.h"

namespace warren::ctl {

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

json::object summary_json(const backup::BackupSummary& summary);
/// Names the queues of the backup that may lack messages, and the parts that this release skips.
void warn_of_gaps(Surroundings& world, const backup::BackupSummary& summary);

/// Prints the error of a backup command, and returns its exit code.
int backup_error(Context& context, const Invocation& invocation, const Error& error);

}  // namespace warren::ctl
