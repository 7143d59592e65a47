#include "base/prng.h"

#include <gtest/gtest.h>

namespace warren {
namespace {

TEST(PrngTest, GivesTheNumbersOfSplitMix64) {
  Prng prng(0);
  EXPECT_EQ(prng.next(), 0xE220A8397B1DCDAFU);
  EXPECT_EQ(prng.next(), 0x6E789E6AA1B965F4U);
}

}  // namespace
}  // namespace warren
