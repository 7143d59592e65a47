// Configuration files with the invisible characters of pasted text.

#include <gtest/gtest.h>

#include "node/config/formats/conf_file.h"
#include "node/config/formats/env_conf.h"
#include "node/config/formats/erlang_terms.h"

namespace warren::config {
namespace {

class PastedSpaces : public ::testing::TestWithParam<const char*> {
 protected:
  /// Replaces each `^` with the space under test.
  static std::string pasted(std::string_view text) {
    std::string out;
    for (const char c : text) out += c == '^' ? std::string(GetParam()) : std::string(1, c);
    return out;
  }
};

TEST_P(PastedSpaces, AreIgnoredAroundKeysAndValues) {
  const auto conf = parse_conf(pasted("^\n^# note\n^a^=^ ^x^\nb =^'x'^\nc = x^# note"), "f", {});
  ASSERT_TRUE(conf) << conf.error().text;
  ASSERT_EQ(conf->lines.size(), 3U);
  EXPECT_EQ(conf->lines[0].key, "a");
  for (const auto& line : conf->lines) EXPECT_EQ(line.value, "x");
  EXPECT_TRUE(conf->notes.empty());
  EXPECT_FALSE(parse_conf(pasted("a =^"), "f", {}));
}

TEST_P(PastedSpaces, AreKeptInsideValuesAndQuotes) {
  // The last byte of U+00E0 is also the last byte of a no-break space.
  const auto conf = parse_conf(pasted("a = x^\u00E0\nb = '^x^'"), "f", {});
  ASSERT_TRUE(conf) << conf.error().text;
  EXPECT_EQ(conf->lines.at(0).value, pasted("x^\u00E0"));
  EXPECT_EQ(conf->lines.at(1).value, pasted("^x^"));
}

TEST_P(PastedSpaces, AreIgnoredAroundShellAssignments) {
  const auto conf =
      parse_env_conf(pasted("^export^A=^x^\nB=x^# note\nC=x^ D=x^y\nE='^x'^"), "f", {});
  ASSERT_TRUE(conf) << conf.error().text;
  for (const char* name : {"A", "B", "C"}) EXPECT_EQ(conf->values.at(name).value, "x");
  EXPECT_EQ(conf->values.at("D").value, pasted("x^y"));
  EXPECT_EQ(conf->values.at("E").value, pasted("^x"));
  EXPECT_TRUE(conf->notes.empty());
}

TEST_P(PastedSpaces, SeparateErlangTerms) { EXPECT_TRUE(parse_term(pasted("^[{a,^1}^].^"), "f")); }

INSTANTIATE_TEST_SUITE_P(Unicode, PastedSpaces,
                         ::testing::Values("\u00A0", "\u2009", "\u200B", "\u202F", "\u3000",
                                           "\uFEFF"));
INSTANTIATE_TEST_SUITE_P(Latin1, PastedSpaces, ::testing::Values("\xA0"));

TEST(PastedSpacesInLatin1, AreIgnoredAroundKeysAndValues) {
  const auto conf =
      parse_conf("\xA0x\xA0=\xA0 \xA0p\xE4ss\xA0\ny = \u00E0\xA0\nz = \u2820", "f", {});
  ASSERT_TRUE(conf) << conf.error().text;
  EXPECT_EQ(conf->lines.at(0).key, "x");
  EXPECT_EQ(conf->lines.at(0).value, "p\xE4ss");
  EXPECT_EQ(conf->lines.at(1).value, "\u00E0");
  EXPECT_EQ(conf->lines.at(2).value, "\u2820");
}

TEST(PastedSpacesInLatin1, AreNotSeenInCharactersOfShellAssignments) {
  const auto conf = parse_env_conf("A=\u00E0\nB=\u2820\xA0\nC=\\\u00E0", "f", {});
  ASSERT_TRUE(conf) << conf.error().text;
  EXPECT_EQ(conf->values.at("A").value, "\u00E0");
  EXPECT_EQ(conf->values.at("B").value, "\u2820");
  EXPECT_EQ(conf->values.at("C").value, "\u00E0");
}

}  // namespace
}  // namespace warren::config
