#pragma once
// Reports a fatal signal with the stack of its thread: at once in the log, and through a file in
// the data directory at the next start.

#include <optional>
#include <string>

#include "base/clock.h"
#include "base/log.h"

namespace warren::config {
class LogSink;
}

namespace warren::server {

/// From now on a fatal signal is reported before it ends the process. The report also goes to the
/// standard error unless `logs_to_console`. Requires: one call in a process, after any fork.
void report_crashes(config::LogSink& log, const std::string& data_dir, bool logs_to_console);

/// Call it before that log is destroyed. It does not return while a crash is being reported.
void detach_log_from_crashes();

struct EarlierCrash {
  Millis wall_ms{0};
  std::string signal;  ///< such as SIGSEGV
};

/// Writes the report of the previous run into the log, if that run has crashed, and removes it.
std::optional<EarlierCrash> log_earlier_crash(const std::string& data_dir, Logger& log);

}  // namespace warren::server
