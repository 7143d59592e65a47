#include "node/ctl/output/terminal.h"

#include <gtest/gtest.h>

#include <sstream>

#include "node/ctl/output/format.h"

namespace warren::ctl {
namespace {

TEST(Terminal, ShowsSequencesInsteadOfObeyingThem) {
  std::stringbuf behind;
  TerminalBuffer buffer(behind);
  std::ostream out(&buffer);
  out << "q\x1b]0;owned\x07 \x1b[1mbold\x1b[0m\tx\n" << '\x1b' << "[2J" << std::flush;
  EXPECT_EQ(behind.str(), "q\\x1b]0;owned\\x07 \x1b[1mbold\x1b[0m\tx\n\\x1b[2J");
}

TEST(Terminal, CharactersMayComeInPieces) {
  std::stringbuf behind;
  TerminalBuffer buffer(behind);
  std::ostream out(&buffer);
  for (const char c : std::string("\xE2\x82\xAC \x1b[1mx\x1b[0m")) out << c;
  out.flush();
  EXPECT_EQ(behind.str(), "\xE2\x82\xAC \x1b[1mx\x1b[0m");
}

std::string formatted(const char* formatter, const json::object& row) {
  std::ostringstream out;
  const auto columns = columns_of("name messages=number");
  const auto format = make_formatter(formatter, out, columns, {false, false});
  format->row(row);
  format->end();
  return out.str();
}

TEST(Format, ANameIsOneCell) {
  const json::object row{{"name", "x\n\x1b[2Jroot\t7"}, {"messages", 1}};
  EXPECT_EQ(formatted("table", row), "x\\x0a\\x1b[2Jroot\\x097\t1\n");
  EXPECT_EQ(formatted("csv", row), "\"x\\x0a\\x1b[2Jroot\\x097\",\"1\"\n");
}

TEST(Format, NoCellOfACsvIsAFormula) {
  for (const std::string name : {"=HYPERLINK(\"http://evil/\")", "+1", "-1", "@x"})
    EXPECT_EQ(formatted("csv", {{"name", name}, {"messages", -5}}).substr(0, 3),
              "\"'" + name.substr(0, 1));
  EXPECT_EQ(formatted("csv", {{"name", "a"}, {"messages", -5}}), "\"a\",\"-5\"\n");
}

TEST(Format, AFormulaBehindSpacesIsGuardedToo) {
  for (const std::string name : {" =1+1", "  @x", "\u00A0+1", "\u2003 -1", "\uFF1D1"})
    EXPECT_EQ(formatted("csv", {{"name", name}, {"messages", 0}}), "\"'" + name + "\",\"0\"\n");
  EXPECT_EQ(formatted("csv", {{"name", " a=1"}, {"messages", 0}}), "\" a=1\",\"0\"\n");
}

TEST(Format, ANameDoesNotReverseItsRow) {
  const json::object row{{"name", std::string{'a', '\xE2', '\x80', '\xAE'}}, {"messages", 1}};
  EXPECT_EQ(formatted("table", row), "a\\xe2\\x80\\xae\t1\n");
  EXPECT_EQ(formatted("csv", row), "\"a\\xe2\\x80\\xae\",\"1\"\n");
  EXPECT_EQ(formatted("json_stream", row), "{\"name\":\"a\\u202e\",\"messages\":1}\n");
}

TEST(Format, JsonIsValidWhateverAQueueIsCalled) {
  EXPECT_EQ(formatted("json_stream", {{"name", "bad\xff"}, {"messages", 0}}),
            "{\"name\":\"bad\xEF\xBF\xBD\",\"messages\":0}\n");
}

}  // namespace
}  // namespace warren::ctl
