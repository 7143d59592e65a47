#include "base/plumbing/hashes.h"

#include <gtest/gtest.h>

namespace warren {
namespace {

TEST(HashesTest, Fnv1aKeepsItsValues) {
  EXPECT_EQ(fnv1a_64(""), 0xCBF29CE484222325U);
  EXPECT_EQ(fnv1a_64("foobar"), 0x85944171F73967E8U);
  EXPECT_EQ(fnv1a_64("bar", fnv1a_64("foo")), 0x85944171F73967E8U);
  EXPECT_EQ(fnv1a_64("\xFF\x80"), 0x0A9A2607B6F6E56AU);
  EXPECT_EQ(fnv1a_32("foobar"), 0xBF9CF968U);
  EXPECT_EQ(fnv1a_32("\xFF\x80"), 0xEE1EEA4AU);
}

TEST(HashesTest, SplitMixKeepsItsValues) {
  EXPECT_EQ(split_mix(1), 0x5692161D100B05E5U);
  EXPECT_EQ(split_mix(UINT64_MAX), 0xB4D055FCF2CBBD7BU);
}

}  // namespace
}  // namespace warren
