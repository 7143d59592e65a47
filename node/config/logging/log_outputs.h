#pragma once
// Makes sure that a node has a log, or says that it has none.

#include <string>

#include "node/config/settings.h"

namespace warren::config {

/// The outputs that lead somewhere on this host.
struct LogHost {
  bool has_console{true};  ///< false for a detached node
  bool has_syslog{true};
};

LogHost this_log_host(bool is_detached);

/// Turns on the console if no file, console or syslog would get the log. Returns a warning for the
/// standard error if it did so, or if the node keeps no log because it is detached or the level is
/// `none`. Otherwise the result is empty.
std::string ensure_log_output(Config& config, LogHost host);

}  // namespace warren::config
