#include "node/config/logging/log_sink.h"

#include <poll.h>
#include <spdlog/async.h>
#include <spdlog/sinks/base_sink.h>
#include <sys/stat.h>
#include <syslog.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <list>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "node/config/logging/log_file.h"

namespace warren::config {

namespace {

constexpr auto kAreas = static_cast<std::size_t>(LogArea::count);

/// spdlog has six levels as we do, under partly other names; they are matched in order, so that
/// none is lost on the way (`info` is its `debug`, `notice` its `info`).
spdlog::level::level_enum to_spdlog(LogLevel level) {
  return static_cast<spdlog::level::level_enum>(static_cast<int>(level));
}
static_assert(static_cast<int>(LogLevel::critical) == SPDLOG_LEVEL_CRITICAL);
static_assert(static_cast<int>(LogLevel::none) == SPDLOG_LEVEL_OFF);

LogLevel level_of(const spdlog::details::log_msg& msg) {
  return static_cast<LogLevel>(static_cast<int>(msg.level));
}

std::int64_t micros(spdlog::log_clock::time_point at) {
  return std::chrono::duration_cast<std::chrono::microseconds>(at.time_since_epoch()).count();
}

LogArea area_of(const spdlog::details::log_msg& msg) {
  for (std::size_t i = 0; i < kAreas; ++i) {
    const auto area = static_cast<LogArea>(i);
    if (std::string_view{msg.logger_name.data(), msg.logger_name.size()} == log_area_name(area)) {
      return area;
    }
  }
  return LogArea::general;
}

std::string formatted(const spdlog::details::log_msg& msg, bool json, std::string_view node) {
  const std::string_view text{msg.payload.data(), msg.payload.size()};
  return format_log_line(json, level_of(msg), area_of(msg), micros(msg.time), text, node);
}

int priority_of(const spdlog::details::log_msg& msg) {
  static constexpr int kPriorities[] = {LOG_DEBUG, LOG_INFO, LOG_NOTICE, LOG_WARNING, LOG_ERR, LOG_CRIT};
  return kPriorities[std::min<std::size_t>(msg.level, 5)];
}

/// systemd names the device and the inode of the journal's stream in a variable (systemd.exec(5)).
bool leads_to_journal(int descriptor) {
  const char* stream = std::getenv("JOURNAL_STREAM");
  struct stat file {};
  return stream != nullptr && ::fstat(descriptor, &file) == 0 && fmt::format("{}:{}", file.st_dev, file.st_ino) == stream;
}

// Entries of a queue that are no log lines. They are told apart by the name of their logger.
constexpr std::size_t kPlainText = kAreas, kRotation = kAreas + 1;
constexpr const char* kPlainTextName = "(text)";
constexpr const char* kRotationName = "(rotation)";

/// The place to which one thread writes. Other threads read only its atomic fields, because the
/// thread may hang in a write.
class Destination : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
 public:
  spdlog::details::thread_pool* queue{nullptr};
  std::size_t queue_length{0};
  std::atomic<std::uint64_t> queued{0};
  std::atomic<std::uint64_t> finished{0};  ///< entries that were handled or dropped
  std::atomic<std::uint64_t> failed{0};    ///< lines that could not be written
  std::atomic<std::uint64_t> refused{0};   ///< long lines that found no room in the queue

 protected:
  virtual void put(const spdlog::details::log_msg& msg) = 0;

 private:
  void sink_it_(const spdlog::details::log_msg& msg) final {
    const std::uint64_t dropped = queue->overrun_counter();
    if (dropped + refused > reported_) report_gap(dropped, msg.time);
    put(msg);
    finished = ++handled_ + dropped;
  }
  void flush_() final {}

  /// A destination that stays too slow gets one report for each queue's worth of lines.
  void report_gap(std::uint64_t dropped, spdlog::log_clock::time_point at) {
    if (handled_ < next_report_ && handled_ + dropped + 1 < queued) return;
    dropped += refused;
    const std::string text = fmt::format(
        "{} log lines were dropped, because this log was blocked or too slow", dropped - reported_);
    put({at, {}, log_area_name(LogArea::general), to_spdlog(LogLevel::warning), text});
    reported_ = dropped;
    next_report_ = handled_ + queue_length;
  }

  std::uint64_t handled_{0}, reported_{0}, next_report_{0};
};

/// Writes to the descriptor, because a thread that hangs in stdio keeps the process from exiting.
class ConsoleSink final : public Destination {
 public:
  ConsoleSink(int descriptor, bool json, bool colour, bool is_journal, std::string node)
      : descriptor_(descriptor), json_(json), colour_(colour && !json), is_journal_(is_journal), node_(std::move(node)) {}

 private:
  void put(const spdlog::details::log_msg& msg) override {
    static constexpr const char* kColours[] = {"37", "36", "32", "33;1", "31;1", "1;41"};
    if (msg.logger_name == kPlainTextName)
      return write_whole({msg.payload.data(), msg.payload.size()});
    std::string line = formatted(msg, json_, node_);
    if (is_journal_) {
      line.insert(0, fmt::format("<{}>", priority_of(msg)));
    } else if (colour_) {
      line.pop_back();
      line = fmt::format("\033[{}m{}\033[m\n", kColours[std::min<std::size_t>(msg.level, 5)], line);
    }
    write_whole(line);
  }

  void write_whole(std::string_view text) {
    while (!text.empty()) {
      const ssize_t written = ::write(descriptor_, text.data(), text.size());
      if (written > 0) {
        text.remove_prefix(static_cast<std::size_t>(written));
      } else if (written < 0 && (errno == EAGAIN || errno == EINTR)) {
        pollfd room{descriptor_, POLLOUT, 0};
        ::poll(&room, 1, -1);
      } else {
        ++failed;
        return;
      }
    }
  }

  int descriptor_;
  bool json_, colour_, is_journal_;
  std::string node_;
};

class FileSink final : public Destination {
 public:
  FileSink(LogFile file, bool json, bool audit_json, std::string node)
      : file_(std::move(file)), json_(json), audit_json_(audit_json), node_(std::move(node)) {}

  /// The result of the last rotation, if there has been one since the previous call.
  std::optional<Result<void>> take_rotation() {
    const std::lock_guard lock{rotation_mutex_};
    return std::exchange(rotation_, std::nullopt);
  }

 private:
  void put(const spdlog::details::log_msg& msg) override {
    if (msg.logger_name == kRotationName) {
      const Result<void> rotated = file_.rotate(std::time(nullptr));
      const std::lock_guard lock{rotation_mutex_};
      rotation_.emplace(rotated);
      return;
    }
    const bool json = json_ || (audit_json_ && area_of(msg) == LogArea::audit);
    file_.write(formatted(msg, json, node_), spdlog::log_clock::to_time_t(msg.time));
    failed = file_.lost();
  }

  LogFile file_;
  bool json_, audit_json_;
  std::string node_;
  std::mutex rotation_mutex_;
  std::optional<Result<void>> rotation_;
};

/// The host's syslog; its own daemon forwards to others if wanted.
class SyslogSink final : public Destination {
 public:
  SyslogSink(std::string identity, int facility, bool json, std::string node)
      : identity_(std::move(identity)), json_(json), node_(std::move(node)) {
    ::openlog(identity_.c_str(), LOG_PID, facility);
  }
  ~SyslogSink() override { ::closelog(); }

 private:
  void put(const spdlog::details::log_msg& msg) override {
    ::syslog(priority_of(msg), "%s", formatted(msg, json_, node_).c_str());
  }

  std::string identity_;  // openlog keeps the pointer
  bool json_;
  std::string node_;
};

/// A destination with its queue and its thread.
class QueuedOutput {
 public:
  QueuedOutput(std::shared_ptr<Destination> destination, LogLevel level, std::size_t length)
      : destination_(std::move(destination)) {
    constexpr std::size_t kPlainTexts = 16;
    levels.fill(level);
    destination_->queue_length = level == LogLevel::none ? kPlainTexts : length;
    pool_ = std::make_shared<spdlog::details::thread_pool>(destination_->queue_length, 1);
    destination_->queue = pool_.get();
    for (std::size_t i = 0; i < loggers_.size(); ++i) {
      const char* name = i == kPlainText  ? kPlainTextName
                         : i == kRotation ? kRotationName
                                          : log_area_name(static_cast<LogArea>(i));
      loggers_[i] = std::make_shared<spdlog::async_logger>(
          name, destination_, pool_, spdlog::async_overflow_policy::overrun_oldest);
      loggers_[i]->set_level(spdlog::level::trace);
    }
  }
  /// The pool joins its thread when it ends. If that thread hangs, another one waits for it.
  ~QueuedOutput() {
    if (destination_->finished < destination_->queued)
      std::thread([pool = std::move(pool_)] {}).detach();
  }

  /// `kind` is the number of an area, kPlainText or kRotation.
  void add(std::size_t kind, std::string_view text, LogLevel level = LogLevel::info) {
    if (destination_->finished >= destination_->queued) long_bytes_ = 0;
    if (kind < kAreas && text.size() > kShortLineBytes) {
      if (long_bytes_ > long_bytes_max() && is_far_behind()) {
        ++destination_->refused;
        return;
      }
      long_bytes_ += text.size();
    }
    ++destination_->queued;
    loggers_[kind]->log(to_spdlog(level), spdlog::string_view_t{text.data(), text.size()});
  }
  /// Waits for the entries that are queued now. It takes no lock, so a signal handler may call it.
  void await_written(std::chrono::steady_clock::time_point deadline) const {
    const std::uint64_t wanted = destination_->queued;
    while (destination_->finished < wanted && std::chrono::steady_clock::now() < deadline)
      std::this_thread::sleep_for(std::chrono::milliseconds{1});
  }
  std::uint64_t lost() const {
    return pool_->overrun_counter() + destination_->failed + destination_->refused;
  }
  std::uint64_t memory_bytes() const {
    return destination_->queue_length * sizeof(spdlog::details::async_msg) +
           std::min<std::uint64_t>(is_far_behind() ? long_bytes_.load() : 0, long_bytes_max());
  }

  std::array<LogLevel, kAreas> levels{};  ///< the lowest that it takes from each area

 private:
  static constexpr std::size_t kShortLineBytes = 1024, kFewLines = 16;

  bool is_far_behind() const { return destination_->finished + kFewLines < destination_->queued; }
  std::uint64_t long_bytes_max() const { return destination_->queue_length * kShortLineBytes; }

  std::atomic<std::uint64_t> long_bytes_{0};  // of long lines since the queue was last empty
  std::shared_ptr<Destination> destination_;
  std::shared_ptr<spdlog::details::thread_pool> pool_;
  std::array<std::shared_ptr<spdlog::async_logger>, kRotation + 1> loggers_;
};

int facility_of(const std::string& name) {
  static constexpr std::pair<const char*, int> kNames[] = {
      {"kern", LOG_KERN},     {"kernel", LOG_KERN},   {"user", LOG_USER},
      {"mail", LOG_MAIL},     {"daemon", LOG_DAEMON}, {"auth", LOG_AUTH},
      {"syslog", LOG_SYSLOG}, {"lpr", LOG_LPR},       {"news", LOG_NEWS},
      {"uucp", LOG_UUCP},     {"cron", LOG_CRON},     {"authpriv", LOG_AUTHPRIV},
      {"ftp", LOG_FTP},       {"local0", LOG_LOCAL0}, {"local1", LOG_LOCAL1},
      {"local2", LOG_LOCAL2}, {"local3", LOG_LOCAL3}, {"local4", LOG_LOCAL4},
      {"local5", LOG_LOCAL5}, {"local6", LOG_LOCAL6}, {"local7", LOG_LOCAL7},
      // RFC 5424 has these too, but the C library has no names for them.
      {"ntp", 12 << 3},       {"audit", 13 << 3},     {"alert", 14 << 3},
      {"clock", 15 << 3},
  };
  for (const auto& [known, facility] : kNames) {
    if (name == known) return facility;
  }
  return LOG_DAEMON;
}

Result<std::shared_ptr<FileSink>> open_file_sink(const LogSettings& settings,
                                                 const std::string& path, bool json,
                                                 const std::string& node) {
  LogFile::Options options{path, settings.rotate_size, std::nullopt, settings.rotate_count};
  if (!settings.rotate_date.empty()) {
    options.rotate_date = parse_rotation_date(settings.rotate_date);
    if (!options.rotate_date) {
      return make_error(Errc::invalid_argument,
                        "log.file.rotation.date: '" + settings.rotate_date +
                            "' is not of the form $D0, $H, $W0, $W5D16, $M1 or $M1D16");
    }
  }
  auto file = LogFile::open(std::move(options), std::time(nullptr));
  if (!file) return file.error();
  return std::make_shared<FileSink>(std::move(file.value()), json, settings.audit_json, node);
}

}  // namespace

struct LogSink::Parts {
  LogSettings settings;
  std::string node;
  std::size_t queue_length{0};
  std::array<std::atomic<int>, kAreas> levels{};
  std::list<QueuedOutput> outputs;
  std::vector<std::pair<QueuedOutput*, std::shared_ptr<FileSink>>> files;
  QueuedOutput* standard_out{nullptr};
  QueuedOutput* standard_error{nullptr};
  std::vector<std::string> places;
  int lowest_output{static_cast<int>(LogLevel::none)};
  std::mutex hook_mutex;
  std::shared_ptr<const ExchangeHook> hook;
  std::function<void(Millis, std::string_view)> audit_hook;

  QueuedOutput* add_output(std::shared_ptr<Destination> destination, LogLevel level) {
    lowest_output = std::min(lowest_output, static_cast<int>(level));
    return &outputs.emplace_back(std::move(destination), level, queue_length);
  }

  QueuedOutput* add_console(int descriptor) {
    const bool has_lines =
        settings.console.on && settings.console_stderr == (descriptor == STDERR_FILENO);
    const bool colour =
        settings.colors == "on" || (settings.colors != "off" && ::isatty(descriptor) != 0);
    const bool is_journal = settings.journald && leads_to_journal(descriptor);
    return add_output(
        std::make_shared<ConsoleSink>(descriptor, settings.console.json, colour, is_journal, node),
        has_lines ? settings.console.level : LogLevel::none);
  }

  /// The audit lines go there instead of into the main file.
  void add_audit_file(const std::shared_ptr<FileSink>& file) {
    constexpr auto kAudit = static_cast<std::size_t>(LogArea::audit);
    if (!files.empty()) files.front().first->levels[kAudit] = LogLevel::none;
    QueuedOutput& output = outputs.emplace_back(file, LogLevel::debug, queue_length);
    output.levels.fill(LogLevel::none);
    output.levels[kAudit] = LogLevel::debug;
    files.emplace_back(&output, file);
  }
};

LogSink::LogSink(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

LogSink::~LogSink() { flush(); }

Result<std::unique_ptr<LogSink>> LogSink::open(const LogSettings& settings, std::string node_name,
                                               std::size_t queue_length) {
  auto parts = std::make_unique<Parts>();
  parts->queue_length = queue_length;
  parts->settings = settings;
  parts->node = std::move(node_name);
  for (std::size_t i = 0; i < kAreas; ++i) {
    parts->levels[i] = static_cast<int>(settings.areas[i].value_or(settings.default_level));
  }
  if (settings.file.on) {
    auto file = open_file_sink(settings, settings.path, settings.file.json, parts->node);
    if (!file) return file.error();
    parts->files.emplace_back(parts->add_output(*file, settings.file.level), *file);
    parts->places.push_back(settings.path);
  }
  parts->standard_out = parts->add_console(STDOUT_FILENO);
  parts->standard_error = parts->add_console(STDERR_FILENO);
  if (settings.console.on)
    parts->places.emplace_back(settings.console_stderr ? "<stderr>" : "<stdout>");
  if (settings.syslog.on) {
    parts->add_output(std::make_shared<SyslogSink>(settings.syslog_identity,
                                                   facility_of(settings.syslog_facility),
                                                   settings.syslog.json, parts->node),
                      settings.syslog.level);
    parts->places.emplace_back("<syslog>");
  }
  if (settings.exchange.on) {
    parts->lowest_output =
        std::min(parts->lowest_output, static_cast<int>(settings.exchange.level));
    parts->places.emplace_back("<exchange>");
  }
  if (!settings.audit_path.empty() && !(settings.file.on && settings.audit_path == settings.path)) {
    auto file = open_file_sink(settings, settings.audit_path, false, parts->node);
    if (!file) return file.error();
    parts->add_audit_file(*file);
    parts->places.push_back(settings.audit_path);
  }
  return std::unique_ptr<LogSink>(new LogSink(std::move(parts)));
}

bool LogSink::enabled(LogLevel level, LogArea area) const {
  const int value = static_cast<int>(level);
  return value >= parts_->levels[static_cast<std::size_t>(area)].load(std::memory_order_relaxed) &&
         (value >= parts_->lowest_output || area == LogArea::audit) &&
         level != LogLevel::none;
}

void LogSink::write(LogLevel level, LogArea area, std::string_view line) {
  if (!enabled(level, area)) return;
  const auto index = static_cast<std::size_t>(area);
  for (QueuedOutput& output : parts_->outputs)
    if (level >= output.levels[index]) output.add(index, line, level);
  if (area == LogArea::audit) {
    const std::lock_guard lock{parts_->hook_mutex};
    if (parts_->audit_hook) parts_->audit_hook(micros(spdlog::log_clock::now()) / 1000, line);
  }

  if (!parts_->settings.exchange.on || level < parts_->settings.exchange.level) return;
  thread_local bool publishing = false;  // what the hook logs must not come back to it
  if (publishing) return;
  std::shared_ptr<const ExchangeHook> hook;
  {
    const std::lock_guard lock{parts_->hook_mutex};
    hook = parts_->hook;
  }
  if (!hook) return;
  publishing = true;
  std::string text = format_log_line(parts_->settings.exchange.json, level, area,
                                     micros(spdlog::log_clock::now()), line, parts_->node);
  text.pop_back();
  (*hook)(level, area, std::move(text));
  publishing = false;
}

void LogSink::set_level(LogLevel level) {
  for (std::size_t i = 0; i < kAreas; ++i) {
    if (const auto area = static_cast<LogArea>(i); area != LogArea::audit) set_level(area, level);
  }
}

void LogSink::set_level(LogArea area, LogLevel level) {
  parts_->levels[static_cast<std::size_t>(area)].store(static_cast<int>(level),
                                                       std::memory_order_relaxed);
}

LogLevel LogSink::level(LogArea area) const {
  return static_cast<LogLevel>(parts_->levels[static_cast<std::size_t>(area)].load());
}

void LogSink::print(Stream stream, std::string_view text) {
  (stream == Stream::out ? parts_->standard_out : parts_->standard_error)->add(kPlainText, text);
}

Result<void> LogSink::rotate() {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds{5};
  for (const auto& [output, file] : parts_->files) {
    (void)file->take_rotation();
    output->add(kRotation, "");
  }
  for (const auto& [output, file] : parts_->files) {
    output->await_written(deadline);
    const auto rotated = file->take_rotation();
    if (!rotated)
      return make_error(
          Errc::timeout,
          "a log file has not been rotated yet, because its disc is blocked or too slow");
    if (!*rotated) return *rotated;
  }
  return {};
}

void LogSink::set_exchange_hook(ExchangeHook hook) {
  auto shared = hook ? std::make_shared<const ExchangeHook>(std::move(hook)) : nullptr;
  const std::lock_guard lock{parts_->hook_mutex};
  parts_->hook = std::move(shared);
}

void LogSink::set_audit_hook(std::function<void(Millis, std::string_view)> hook) {
  const std::lock_guard lock{parts_->hook_mutex};
  parts_->audit_hook = std::move(hook);
}

void LogSink::flush() {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds{2};
  for (const QueuedOutput& output : parts_->outputs) output.await_written(deadline);
}

std::uint64_t LogSink::lost() const {
  std::uint64_t lines = 0;
  for (const QueuedOutput& output : parts_->outputs) lines += output.lost();
  return lines;
}

std::uint64_t LogSink::memory_bytes() const {
  std::uint64_t bytes = 0;
  for (const QueuedOutput& output : parts_->outputs) bytes += output.memory_bytes();
  return bytes;
}

std::vector<std::string> LogSink::places() const { return parts_->places; }

std::optional<LogArea> parse_log_area(std::string_view name) {
  if (name == "ra") return LogArea::raft;
  if (name == "default") return LogArea::general;
  for (std::size_t i = 0; i < kAreas; ++i) {
    const auto area = static_cast<LogArea>(i);
    if (name == log_area_name(area)) return area;
  }
  return std::nullopt;
}

}  // namespace warren::config
