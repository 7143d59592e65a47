// Each test crashes a child process, and reads what it has left in the log and the data directory.

#include "node/runtime/crash/crash_report.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <stdexcept>
#include <thread>

#include "base/assert.h"
#include "base/plumbing/signal_mask.h"
#include "node/config/logging/log_sink.h"
#include "node/runtime/crash/signal_stack.h"

namespace warren::server {
namespace {

using testing::HasSubstr;

volatile int depth_of_overflow = 0;

[[gnu::noinline]] void overflow_the_stack() {
  if (depth_of_overflow >= 0) overflow_the_stack();
  depth_of_overflow = 1;
}

class CrashReportDeathTest : public testing::Test {
 protected:
  CrashReportDeathTest() {
    EXPECT_NE(::mkdtemp(folder_.data()), nullptr);
    settings_.path = folder_ + "/log";
    settings_.file.on = true;
  }
  ~CrashReportDeathTest() override { std::filesystem::remove_all(folder_); }

  void crash_by(void (*fault)()) {
    const rlimit no_core{};
    ::setrlimit(RLIMIT_CORE, &no_core);
    const auto log = config::LogSink::open(settings_, "n");
    report_crashes(**log, folder_, false);
    for (int line = 1; line <= 2'000; ++line) (*log)->info(LogArea::general, "line {}", line);
    fault();
  }
  std::string logged() const {
    std::string text;
    std::getline(std::ifstream(settings_.path), text, '\0');
    return text;
  }

  std::string folder_{testing::TempDir() + "crash-XXXXXX"};
  config::LogSettings settings_;
};

TEST_F(CrashReportDeathTest, AFailedAssertionFollowsTheQueuedLinesAndIsToldToTheNextStart) {
  EXPECT_EXIT(crash_by([] { WARREN_ASSERT(depth_of_overflow == 7); }),
              testing::KilledBySignal(SIGABRT), "has crashed with SIGABRT");
  EXPECT_THAT(logged(),
              testing::ContainsRegex("line 2000\n.*depth_of_overflow == 7 does not hold"));
  NullLogger log;
  EXPECT_EQ(log_earlier_crash(folder_, log).value_or(EarlierCrash()).signal, "SIGABRT");
  EXPECT_FALSE(log_earlier_crash(folder_, log));
}

TEST_F(CrashReportDeathTest, AnUncaughtExceptionOfAnotherThreadIsNamed) {
  EXPECT_EXIT(crash_by([] { std::thread([] { throw std::runtime_error("no luck"); }).join(); }),
              testing::KilledBySignal(SIGABRT), "");
  EXPECT_THAT(logged(), HasSubstr("an exception was not caught: no luck"));
}

TEST_F(CrashReportDeathTest, AStackOverflowOfAThreadThatBlocksSignalsNamesItsFunction) {
  const auto overflow = [] {
    std::thread([] {
      give_thread_a_signal_stack();
      block_signals_from_outside();
      overflow_the_stack();
    }).join();
  };
  EXPECT_DEATH(crash_by(overflow), "");
  EXPECT_THAT(logged(), testing::AllOf(HasSubstr("SIGSEGV"), HasSubstr("overflow_the_stack")));
}

}  // namespace
}  // namespace warren::server
