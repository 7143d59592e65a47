#include "node/runtime/crash/crash_report.h"

#include <absl/debugging/symbolize.h>
#include <execinfo.h>
#include <fcntl.h>
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <poll.h>
#include <semaphore.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <csignal>
#include <cstdlib>
#include <exception>
#include <fstream>
#include <sstream>
#include <string_view>
#include <thread>
#include <utility>

#include "base/assert.h"
#include "base/release.h"
#include "node/config/logging/log_sink.h"
#include "node/runtime/crash/signal_stack.h"

namespace warren::server {

namespace {

struct FatalSignal {
  int number;
  const char* name;
};

constexpr auto kFatalSignals = std::to_array<FatalSignal>({{SIGSEGV, "SIGSEGV"},
                                                           {SIGBUS, "SIGBUS"},
                                                           {SIGFPE, "SIGFPE"},
                                                           {SIGILL, "SIGILL"},
                                                           {SIGABRT, "SIGABRT"},
                                                           {SIGTRAP, "SIGTRAP"},
                                                           {SIGSYS, "SIGSYS"},
                                                           {SIGQUIT, "SIGQUIT"},
                                                           {SIGXCPU, "SIGXCPU"},
                                                           {SIGXFSZ, "SIGXFSZ"},
                                                           {SIGUSR1, "SIGUSR1"},
                                                           {SIGUSR2, "SIGUSR2"},
                                                           {SIGALRM, "SIGALRM"}});

constexpr const char* kCrashFileName = "/crash_report";
constexpr int kCrashReportMaxMs = 5'000;
/// The handler and the kernel's return from it lie above the interrupted function.
constexpr std::size_t kHandlerFrames = 2;

/// The handler fills this in, and the reporting thread reads it after `begun`.
struct CrashFacts {
  std::atomic<pid_t> thread{0};
  siginfo_t signal{};
  std::array<char, 16> thread_name{};
  FatalAssertion assertion{};
  const char* exception{nullptr};
  std::array<void*, 64> frames{};
  sem_t begun{};
  std::atomic<bool> is_reported{false};
};

CrashFacts crash_facts;
std::atomic<config::LogSink*> crash_log{nullptr};
std::array<struct sigaction, NSIG> former_signal_actions;
std::terminate_handler former_terminate_handler;
thread_local const char* uncaught_exception_text = nullptr;

/// Text in a fixed buffer, because the heap may be damaged or locked. What does not fit is cut off.
class CrashText {
 public:
  template <class... Args>
  void add(fmt::format_string<Args...> form, Args&&... args) {
    const std::size_t room = bytes_.size() - size_;
    const auto added =
        fmt::format_to_n(bytes_.data() + size_, room, form, std::forward<Args>(args)...);
    size_ += std::min(added.size, room);
  }
  std::string_view view() const { return {bytes_.data(), size_}; }

 private:
  std::array<char, 32 << 10> bytes_{};
  std::size_t size_{0};
};

void describe_crash(const CrashFacts& crash, CrashText& text) {
  const siginfo_t& signal = crash.signal;
  text.add("Warren {} has crashed with {} in thread {} ({})", release().version,
           std::ranges::find(kFatalSignals, signal.si_signo, &FatalSignal::number)->name,
           crash.thread.load(), crash.thread_name.data());
  if (const FatalAssertion& failed = crash.assertion; failed.condition != nullptr)
    text.add(", because {} does not hold at {}:{}", failed.condition, failed.file, failed.line);
  else if (crash.exception != nullptr)
    text.add(", because an exception was not caught: {:.500}", crash.exception);
  else if (signal.si_code > 0)
    text.add(", at the address {}", signal.si_addr);
  else if (signal.si_pid != ::getpid())
    text.add(", which process {} has sent", signal.si_pid);
  text.add("\n");
  for (std::size_t n = kHandlerFrames; n < crash.frames.size(); ++n) {
    const char* const address = static_cast<const char*>(crash.frames[n]);
    if (address == nullptr) continue;
    // A return address may already belong to the next function.
    std::array<char, 400> name{};
    const bool is_known = absl::Symbolize(n == kHandlerFrames ? address : address - 1, name.data(),
                                          static_cast<int>(name.size()));
    text.add("  #{} {} {}\n", n - kHandlerFrames, crash.frames[n], is_known ? name.data() : "?");
  }
}

void log_crash_lines(Logger& log, std::string_view text) {
  std::istringstream lines{std::string(text)};
  for (std::string line; std::getline(lines, line);) log.error(LogArea::general, "{}", line);
}

/// The steps that need no memory and no lock come first.
void write_crash_report(const std::string& path, bool logs_to_console) {
  static CrashText text;
  describe_crash(crash_facts, text);
  const auto write_to = [](int file) {
    return ::write(file, text.view().data(), text.view().size()) >= 0;
  };
  config::LogSink* const log = crash_log;
  pollfd console{STDERR_FILENO, POLLOUT, 0};
  if ((log == nullptr || !logs_to_console) && ::poll(&console, 1, 0) > 0) write_to(STDERR_FILENO);
  if (const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0640);
      file >= 0) {
    write_to(file);
    ::close(file);
  }
  if (log == nullptr) return;
  log_crash_lines(*log, text.view());
  log->flush();
}

[[noreturn]] void await_end_of_process() {
  for (;;) ::pause();
}

void on_fatal_signal(int number, siginfo_t* signal, void*) {
  CrashFacts& crash = crash_facts;
  pid_t first = 0;
  if (crash.thread.compare_exchange_strong(first, ::gettid())) {
    crash.signal = *signal;
    crash.assertion = fatal_assertion;
    crash.exception = uncaught_exception_text;
    ::prctl(PR_GET_NAME, crash.thread_name.data());
    // A damaged stack makes this fault too. The second call then reports the frames found so far.
    ::backtrace(crash.frames.data(), static_cast<int>(crash.frames.size()));
  } else if (first != ::gettid()) {
    await_end_of_process();
  }
  ::sem_post(&crash.begun);
  for (int ms = 0; ms < kCrashReportMaxMs && !crash.is_reported; ms += 10) ::poll(nullptr, 0, 10);

  // The instruction faults again, and a sanitizer then adds its own report.
  const struct sigaction& former = former_signal_actions[static_cast<std::size_t>(number)];
  if (former.sa_handler != SIG_DFL && signal->si_code > 0) {
    ::sigaction(number, &former, nullptr);
    return;
  }
  (void)std::signal(crash.signal.si_signo, SIG_DFL);
  (void)std::raise(crash.signal.si_signo);
  std::_Exit(128 + crash.signal.si_signo);  // Process 1 of a container survives its own signals.
}

[[noreturn]] void on_uncaught_exception() {
  // The exception stays alive, because its first handler never ends.
  try {
    if (const std::exception_ptr active = std::current_exception()) std::rethrow_exception(active);
  } catch (const std::exception& error) {
    uncaught_exception_text = error.what();
  } catch (...) {
    uncaught_exception_text = "its type is unknown";
  }
  former_terminate_handler();
  std::abort();
}

}  // namespace

void report_crashes(config::LogSink& log, const std::string& data_dir, bool logs_to_console) {
  crash_log = &log;
  absl::InitializeSymbolizer("warren");
  void* frame = nullptr;
  ::backtrace(&frame, 1);  // The first call loads a library, which a handler must not do.
  ::sem_init(&crash_facts.begun, 0, 0);
  std::thread([path = data_dir + kCrashFileName, logs_to_console] {
    ::prctl(PR_SET_NAME, "crash-report");
    sigset_t all;
    ::sigfillset(&all);
    ::pthread_sigmask(SIG_BLOCK, &all, nullptr);
    while (::sem_wait(&crash_facts.begun) != 0) continue;
    write_crash_report(path, logs_to_console);
    crash_facts.is_reported = true;
  }).detach();

  give_thread_a_signal_stack();
  former_terminate_handler = std::set_terminate(on_uncaught_exception);
  struct sigaction action {};
  action.sa_sigaction = on_fatal_signal;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER;
  for (const FatalSignal& fatal : kFatalSignals) {
    struct sigaction& former = former_signal_actions.at(static_cast<std::size_t>(fatal.number));
    ::sigaction(fatal.number, nullptr, &former);
    if (former.sa_handler != SIG_IGN) ::sigaction(fatal.number, &action, nullptr);
  }
}

void detach_log_from_crashes() {
  crash_log = nullptr;
  if (crash_facts.thread != 0) await_end_of_process();
}

std::optional<EarlierCrash> log_earlier_crash(const std::string& data_dir, Logger& log) {
  const std::string path = data_dir + kCrashFileName;
  struct stat file {};
  if (::stat(path.c_str(), &file) != 0) return std::nullopt;
  std::string text;  // It is empty if the disc was full.
  std::getline(std::ifstream(path), text, '\0');
  const auto* const fatal = std::ranges::find_if(kFatalSignals, [&](const FatalSignal& one) {
    return text.find(fmt::format("crashed with {} ", one.name)) != std::string::npos;
  });
  EarlierCrash crash{Millis{file.st_mtim.tv_sec} * 1000 + file.st_mtim.tv_nsec / 1'000'000,
                     fatal == kFatalSignals.end() ? "an unknown signal" : fatal->name};
  log.error(LogArea::general, "the previous run of this node crashed at {:%F %T} UTC with {}:",
            fmt::gmtime(file.st_mtim.tv_sec), crash.signal);
  log_crash_lines(log, text);
  ::unlink(path.c_str());
  return crash;
}

}  // namespace warren::server
