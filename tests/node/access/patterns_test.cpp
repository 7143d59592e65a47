#include "node/access/patterns.h"

#include <gtest/gtest.h>

#include <fstream>
#include <vector>

namespace warren::access {
namespace {

TEST(Patterns, search_is_unanchored_and_bytewise) {
  Patterns patterns;
  EXPECT_TRUE(patterns.matches("b", "abc"));
  EXPECT_FALSE(patterns.matches("^b", "abc"));
  EXPECT_TRUE(patterns.matches("", "anything"));
  EXPECT_FALSE(patterns.matches("^$", "x"));
  EXPECT_TRUE(patterns.matches("^(?!amq\\.).*$", "orders"));
  EXPECT_FALSE(patterns.matches("^(?!amq\\.).*$", "amq.gen"));
  EXPECT_TRUE(patterns.matches("(?i)ABC", "xabcx"));
  EXPECT_TRUE(patterns.matches("^\xff.$", "\xff\xfe"));
  EXPECT_TRUE(patterns.matches(std::string("a\0b", 3), std::string_view("xa\0bx", 5)));
}

TEST(Patterns, an_owner_that_matches_nothing_maps_no_stack) {
  const auto mapped_pages = [] {
    std::size_t pages = 0;
    std::ifstream("/proc/self/statm") >> pages;
    return pages;
  };
  const std::size_t before = mapped_pages();
  const std::vector<Patterns> owners(4'000);
  EXPECT_LT(mapped_pages(), before + 32 * owners.size());
}

TEST(Patterns, a_bad_pattern_is_an_error_with_its_place) {
  Patterns patterns;
  for (int i = 0; i < 2; ++i) {
    const auto result = patterns.search("a(b", "ab");
    ASSERT_FALSE(result);
    EXPECT_EQ(result.error().code, Errc::invalid_argument);
    EXPECT_NE(result.error().text.find("a(b"), std::string::npos);
  }
  EXPECT_FALSE(patterns.matches("a(b", "a(b"));
  EXPECT_TRUE(check_pattern(".*"));
  EXPECT_FALSE(check_pattern("["));
  EXPECT_FALSE(check_pattern(std::string(kPatternBytesMax + 1, 'a')));
}

TEST(Patterns, a_hostile_pattern_gives_up) {
  Patterns patterns;
  const auto result = patterns.search("^(a+)+$", std::string(40, 'a') + "!");
  ASSERT_FALSE(result);
  EXPECT_EQ(result.error().code, Errc::exhausted);
  EXPECT_TRUE(patterns.matches("^(a+)+$", "aaa"));
}

TEST(Patterns, the_steps_of_a_match_can_be_set) {
  const std::string subject = std::string(12, 'a') + "!";
  const auto usual = Patterns().search("^(a+)+$", subject);
  ASSERT_TRUE(usual) << usual.error().text;
  EXPECT_FALSE(*usual);
  const auto fewer = Patterns(1, 1'000).search("^(a+)+$", subject);
  ASSERT_FALSE(fewer);
  EXPECT_EQ(fewer.error().code, Errc::exhausted);
}

TEST(Patterns, keeps_a_bounded_number_and_the_recent_ones) {
  Patterns patterns(3);
  for (int i = 0; i < 100; ++i) {
    EXPECT_TRUE(patterns.matches("keep", "keep"));
    EXPECT_TRUE(patterns.matches("^" + std::to_string(i) + "$", std::to_string(i)));
    EXPECT_LE(patterns.size(), 3u);
  }
}

TEST(ReplaceMatchesTest, EveryMatchIsReplacedWhateverTheLengthOfTheResult) {
  EXPECT_EQ(*replace_matches("a(.)", "a1-a2", "<$1$1$1>"), "<111>-<222>");
  EXPECT_EQ(*replace_matches("a", "banana", ""), "bnn");
  EXPECT_EQ(*replace_matches("x", "", "y"), "");
  EXPECT_FALSE(replace_matches("(", "a", ""));
  EXPECT_FALSE(replace_matches("a", "a", "$1"));
}

}  // namespace
}  // namespace warren::access
