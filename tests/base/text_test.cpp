#include "base/text.h"

#include <gtest/gtest.h>

#include <array>
#include <boost/json.hpp>
#include <string>

#include "base/json_text.h"

namespace warren {
namespace {

TEST(Text, ATextIsCutBetweenCharacters) {
  EXPECT_EQ(cut_text("a\xC3\xA4z", 2), "a");
  EXPECT_EQ(cut_text("a\xC3\xA4z", 3), "a\xC3\xA4");
}

TEST(Text, KnowsTextFromBytes) {
  EXPECT_TRUE(is_utf8("plain \xC3\xA4 \xE2\x82\xAC \xF0\x9F\x90\x87"));
  for (const char* bad :
       {"\xC0\xAF", "\xE0\x80\x80", "\xED\xA0\x80", "\xF4\x90\x80\x80", "\xFF", "\xC3", "\x80"})
    EXPECT_FALSE(is_utf8(bad));
}

TEST(Text, NothingActsOnATerminal) {
  EXPECT_EQ(printable("a\x1b]0;owned\x07"), "a\\x1b]0;owned\\x07");
  EXPECT_EQ(printable("\xC2\x9B"
                      "31m"),
            "\\xc2\\x9b31m");  // the same sequence in one character
  EXPECT_EQ(printable("\x9B\n"), "\\x9b\\x0a");
  // A bidirectional control character reverses the text after it.
  EXPECT_EQ(printable("\xE2\x80\xAE"), "\\xe2\\x80\\xae");
  EXPECT_EQ(printable("\xC3\xA4 \xE2\x82\xAC"), "\xC3\xA4 \xE2\x82\xAC");
  EXPECT_EQ(one_line("a\tb\n\xFF"), "a\\x09b\\x0a\xFF");
}

TEST(Text, CharactersThatChangeTheDirectionAreEscapedEverywhere) {
  for (const auto& [bytes, escaped, in_json] :
       {std::array<std::string, 3>{"\xD8\x9C", "\\xd8\\x9c", "\\u061c"},
        {"\xE2\x80\x8F", "\\xe2\\x80\\x8f", "\\u200f"},
        {std::string{'\xE2', '\x80', '\xAE'}, "\\xe2\\x80\\xae", "\\u202e"},
        {std::string{'\xE2', '\x81', '\xA7'}, "\\xe2\\x81\\xa7", "\\u2067"}}) {
    EXPECT_EQ(printable(bytes), escaped);
    EXPECT_EQ(one_line(bytes), escaped);
    EXPECT_EQ(json_text(boost::json::value(bytes)), '"' + in_json + '"');
  }
  // A Hebrew letter and the joiner of emoji are ordinary text.
  EXPECT_EQ(one_line("\xD7\x90\xE2\x80\x8D"), "\xD7\x90\xE2\x80\x8D");
}

TEST(Text, C1ControlsAreEscapedInLinesAndInJson) {
  EXPECT_EQ(one_line("\xC2\x9B \x9B \xC2\xA0\xC3\x9B"), "\\xc2\\x9b \\x9b \xC2\xA0\xC3\x9B");
  EXPECT_EQ(json_text("\xC2\x85\xC3\x9B"), "\"\\u0085\xC3\x9B\"");
}

TEST(JsonText, IsAlwaysValid) {
  const boost::json::value value{
      {"name", "bad\xFF\x01\"\\\n"}, {"nothing", nullptr}, {"list", {1, -2, true}}};
  const std::string text = json_text(value);
  EXPECT_TRUE(is_utf8(text));
  EXPECT_EQ(boost::json::parse(text).at("name"), "bad\xEF\xBF\xBD\x01\"\\\n");
  EXPECT_EQ(json_text(boost::json::object{}), "{}");
  EXPECT_EQ(json_text(boost::json::array{}), "[]");
}

TEST(JsonText, FractionsHaveAPoint) {
  EXPECT_EQ(json_text(0.0), "0.0");
  EXPECT_EQ(json_text(1.0), "1.0");
  EXPECT_EQ(json_text(35.2), "35.2");
  EXPECT_EQ(json_text(7), "7");
}

std::string with_operand(const std::string& name) { return printed_command("do", {}, {name}); }

TEST(PrintedCommand, PlainWordsAreNotQuoted) {
  EXPECT_EQ(printed_command("tool run", {"-p", "/"}, {"rabbit@n1"}, {"--dry-run"}),
            "tool run -p / rabbit@n1 --dry-run");
}

TEST(PrintedCommand, EachNameIsOneWordOfTheShell) {
  EXPECT_EQ(with_operand(""), "do ''");
  EXPECT_EQ(with_operand("a; b #"), "do 'a; b #'");
  EXPECT_EQ(with_operand("$(a)`b`*"), "do '$(a)`b`*'");
  EXPECT_EQ(with_operand("it's"), R"(do 'it'\''s')");
  EXPECT_EQ(with_operand("=ls"), "do '=ls'");
  EXPECT_EQ(printed_command("do", {"-p", "a b"}, {}, {"c&d"}), "do -p 'a b' 'c&d'");
}

TEST(PrintedCommand, ControlCharactersAndApostrophesBesideThemAreNumbers) {
  EXPECT_EQ(with_operand("a\n'; b\\"), R"(do $'a\x0a\x27; b\\')");
}

TEST(PrintedCommand, AnOperandIsNeverReadAsAnOption) {
  EXPECT_EQ(printed_command("do", {"-p", "/"}, {"--force"}, {"--dry-run"}),
            "do -p / --dry-run -- --force");
}

}  // namespace
}  // namespace warren
