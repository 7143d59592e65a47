#include "node/config/logging/log_outputs.h"

#include <fmt/format.h>
#include <unistd.h>

namespace warren::config {

namespace {

bool keeps_lines(const LogSettings& logs, LogHost host) {
  const auto takes_lines = [](const LogOutput& output) {
    return output.on && output.level != LogLevel::none;
  };
  return logs.default_level != LogLevel::none &&
         (takes_lines(logs.file) || (host.has_console && takes_lines(logs.console)) ||
          (host.has_syslog && takes_lines(logs.syslog)));
}

const char* cause_of_no_log(const LogSettings& logs) {
  if (logs.console.on) return "a detached node has no console";
  if (logs.syslog.on) return "this host has no syslog socket /dev/log";
  if (logs.exchange.on) return "log.exchange gets no lines while the broker starts or is stopped";
  return "no other output is turned on";
}

}  // namespace

LogHost this_log_host(bool is_detached) { return {!is_detached, ::access("/dev/log", W_OK) == 0}; }

std::string ensure_log_output(Config& config, LogHost host) {
  const LogSettings logs = make_settings(config).logs;
  if (keeps_lines(logs, host)) return {};
  constexpr const char* kSilenced =
      "this node keeps no log of its own errors, because a log level is none";
  if (logs.file.on || (logs.console.on && host.has_console) || (logs.syslog.on && host.has_syslog))
    return kSilenced;
  const std::string cause = fmt::format("log.file is false, and {}", cause_of_no_log(logs));
  if (!host.has_console) return "this node keeps no log, because " + cause;
  const bool is_set =
      config.set("log.console", "true", Origin{OriginKind::file, "log.file"}).has_value();
  if (!is_set || !keeps_lines(make_settings(config).logs, host)) return kSilenced;
  return "the log goes to the console, because " + cause;
}

}  // namespace warren::config
