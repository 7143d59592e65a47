#pragma once
// The Logger of a node: file, console, syslog and the log exchange. Only log_sink.cpp sees spdlog.
// Owner: the runtime. Thread safety: all methods from any thread. Each file, the console and syslog
// have their own queue and thread, so one that hangs holds up neither the caller nor the others.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "base/result.h"
#include "node/config/settings.h"

namespace warren::config {

/// The log lines that may wait for one destination on a node with much memory; beyond, the oldest
/// are dropped and counted.
inline constexpr std::size_t kLogQueueLength = 8192;

class LogSink final : public Logger {
 public:
  /// Publishes one formatted line to the log exchange.
  /// Owner: called on the thread that logs; must only post, and lines it logs itself do not return
  /// to it.
  using ExchangeHook = std::function<void(LogLevel, LogArea, std::string)>;

  /// Errors: io when the log file cannot be opened, invalid_argument for a bad rotation date.
  static Result<std::unique_ptr<LogSink>> open(const LogSettings& settings, std::string node_name,
                                               std::size_t queue_length = kLogQueueLength);
  ~LogSink() override;

  bool enabled(LogLevel level, LogArea area) const override;
  void write(LogLevel level, LogArea area, std::string_view line) override;

  /// `set_log_level`: of all areas but the audit log (their own levels are given up), or of one.
  void set_level(LogLevel level);
  void set_level(LogArea area, LogLevel level);
  LogLevel level(LogArea area) const;

  enum class Stream : std::uint8_t { out, error };
  /// Queues text for the standard output or error as it is, whatever the settings say.
  void print(Stream stream, std::string_view text);

  /// `rotate_logs`. Waits up to five seconds, so it must not run on the event loop.
  /// Errors: io when the new file cannot be opened; timeout when the disc does not answer.
  Result<void> rotate();

  /// Takes effect only with `log.exchange = true`; an empty function takes it away.
  void set_exchange_hook(ExchangeHook hook);
  /// The hook gets each line of the audit log with its wall time, on the thread that logs. It must
  /// not log. An empty function takes it away.
  void set_audit_hook(std::function<void(Millis, std::string_view)> hook);

  /// Waits until all that was logged before has been written, at most two seconds.
  void flush();

  /// Lines that were dropped or could not be written.
  std::uint64_t lost() const;
  /// The memory of the queues and of the lines in them.
  std::uint64_t memory_bytes() const;

  /// Where lines go, for `status`: paths, `<stdout>`, `<syslog>`, `<exchange>`.
  std::vector<std::string> places() const;

 private:
  struct Parts;
  explicit LogSink(std::unique_ptr<Parts> parts);
  std::unique_ptr<Parts> parts_;
};

/// The area of a name as rabbitmq.conf and `set_log_level` write it (`ra` and `raft` are one).
std::optional<LogArea> parse_log_area(std::string_view name);

}  // namespace warren::config
