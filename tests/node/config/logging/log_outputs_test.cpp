// Settings that would leave a node without a log.

#include "node/config/logging/log_outputs.h"

#include <array>

#include "tests/node/config/config_fixture.h"

namespace warren::config {
namespace {

using LogOutputsTest = ConfigFixture;

TEST_F(LogOutputsTest, TheJournalGetsTheLogThroughTheConsole) {
  Config config = with(
      "log.journald = True\nlog.journald.level = error\nlog.file = false\n"
      "log.console = false\nlog.console.level = none\n");
  EXPECT_EQ(ensure_log_output(config, {}), "");
  EXPECT_TRUE(config.warnings().empty());
  EXPECT_TRUE(make_settings(config).logs.console.on);
  EXPECT_EQ(make_settings(config).logs.console.level, LogLevel::error);
}

TEST_F(LogOutputsTest, TheConsoleReplacesOutputsThatKeepNothing) {
  for (const std::string other : {"", "log.syslog = true\n", "log.exchange = true\n"}) {
    Config config = with("log.file = false\n" + other);
    EXPECT_TRUE(contains(ensure_log_output(config, {.has_syslog = false}), "goes to the console"));
    EXPECT_TRUE(make_settings(config).logs.console.on) << other;
  }
}

TEST_F(LogOutputsTest, EveryCombinationKeepsErrorsOrSaysThatItHasNoLog) {
  constexpr std::array kLines{"log.file = false\n", "log.file.level = none\n",
                              "log.console = true\n", "log.console.level = none\n",
                              "log.syslog = true\n"};
  for (unsigned chosen = 0; chosen < 1U << kLines.size(); ++chosen) {
    std::string lines;
    for (std::size_t i = 0; i < kLines.size(); ++i)
      if ((chosen >> i & 1U) != 0) lines += kLines[i];
    const Config given = with(lines);
    for (const LogHost place : {LogHost{true, false}, LogHost{false, true}}) {
      Config config = given;
      const std::string warning = ensure_log_output(config, place);
      const LogSettings logs = make_settings(config).logs;
      const auto keeps_errors = [&](const LogOutput& output) {
        return output.on && std::max(output.level, logs.default_level) <= LogLevel::error;
      };
      EXPECT_NE(
          keeps_errors(logs.file) || keeps_errors(place.has_console ? logs.console : logs.syslog),
          contains(warning, "keeps no log"))
          << lines;
    }
  }
}

TEST_F(LogOutputsTest, AnOutputAtDebugLowersADefaultLevelThatIsNotSet) {
  const auto level = [&](const char* lines) {
    return make_settings(with(lines)).logs.default_level;
  };
  EXPECT_EQ(level("log.file.level = debug\n"), LogLevel::debug);
  EXPECT_EQ(level("log.file.level = debug\nlog.default.level = info\n"), LogLevel::info);
  EXPECT_EQ(level("log.console.level = debug\n"), LogLevel::info) << "the console is off";
}

TEST_F(LogOutputsTest, ADefaultLevelOfNoneIsReported) {
  Config config = with("log.default.level = none\n");
  EXPECT_TRUE(contains(ensure_log_output(config, {}), "keeps no log"));
}

}  // namespace
}  // namespace warren::config
