#include "base/uri.h"

#include <gtest/gtest.h>

namespace warren {
namespace {

using Segments = std::vector<std::string>;

TEST(UriText, PlusIsASpaceOnlyOnRequest) {
  EXPECT_EQ(percent_decode("a+b%2b%C3%A4"), "a+b+\xC3\xA4");
  EXPECT_EQ(percent_decode("a+b%2b", Plus::space), "a b+");
  const auto letters = [](char c) { return c >= 'a' && c <= 'z'; };
  EXPECT_EQ(percent_encode("a b+\xC3", letters), "a%20b%2B%C3");
  EXPECT_EQ(percent_encode("a b+", letters, Plus::space), "a+b%2B");
  EXPECT_EQ(percent_encode("5%", [](char) { return true; }), "5%25");
}

TEST(UriText, MalformedEscapesAreRefused) {
  for (const char* bad : {"%", "%2", "a%2", "%zz", "%-1", "%%41", "%4 "}) {
    EXPECT_FALSE(percent_decode(bad)) << bad;
    EXPECT_FALSE(path_segments(bad)) << bad;
    EXPECT_FALSE(query_parameters(bad, Plus::space)) << bad;
  }
}

TEST(UriText, APathKeepsEverySegment) {
  EXPECT_EQ(path_segments(""), Segments{""});
  EXPECT_EQ(path_segments("a%2Fb//"), (Segments{"a/b", "", ""}));
  EXPECT_EQ(path_segments("/a"), (Segments{"", "a"}));
  EXPECT_EQ(path_segments("./../a b#+"), (Segments{".", "..", "a b#+"}));
}

TEST(UriText, AQueryTellsAnEmptyValueFromNone) {
  const auto all = query_parameters("a&&b=&c%26=d=e+f", Plus::space).value();
  ASSERT_EQ(all.size(), 3U);
  EXPECT_EQ(all[0].value, std::nullopt);
  EXPECT_EQ(all[1].value, "");
  EXPECT_EQ(all[2].name, "c&");
  EXPECT_EQ(all[2].value, "d=e f");
}

}  // namespace
}  // namespace warren
