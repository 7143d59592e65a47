#include "base/plumbing/strings.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace warren {
namespace {

TEST(StringsTest, SplitTextKeepsEmptyParts) {
  using Parts = std::vector<std::string_view>;
  EXPECT_EQ(split_text(",a,,b,", ','), (Parts{"", "a", "", "b", ""}));
  EXPECT_EQ(split_text(std::string_view(), ','), Parts{""});
}

TEST(StringsTest, SplitWordsOmitsEmptyParts) {
  EXPECT_EQ(split_words(" a \tb c\t", " \t"), (std::vector<std::string>{"a", "b", "c"}));
  EXPECT_TRUE(split_words("", ",").empty());
}

TEST(StringsTest, OnlyAsciiIsTrimmedAndChangesItsCase) {
  EXPECT_EQ(trim_ascii("\t\r\n a b\u00A0 "), "a b\u00A0");
  EXPECT_EQ(to_lower("A\u00C4z"), "a\u00C4z");
  EXPECT_EQ(to_upper("a\u00E4Z"), "A\u00E4Z");
}

TEST(StringsTest, ANumberMustFillTheTextAndFitItsType) {
  EXPECT_EQ(number_from<std::int64_t>("-12"), -12);
  EXPECT_EQ(number_from<std::uint16_t>("65535"), 65535);
  EXPECT_EQ(number_from<double>("0.5"), 0.5);
  for (const char* bad : {"", "65536", "-1", "+1", " 1", "1 ", "1.0", "0x1"})
    EXPECT_FALSE(number_from<std::uint16_t>(bad)) << bad;
}

}  // namespace
}  // namespace warren
