// The search for a text regardless of case.
#include "base/plumbing/caseless.h"

#include <gtest/gtest.h>

namespace warren {
namespace {

TEST(CaselessTest, APartIsFoundInEitherCase) {
  EXPECT_TRUE(contains_caseless("new-ORDERS", "w-orderS"));
  EXPECT_TRUE(contains_caseless("", ""));
  EXPECT_FALSE(contains_caseless("order", "orders"));
  EXPECT_FALSE(contains_caseless("a[1]", "a{1}"));
}

TEST(CaselessTest, ALetterBeyondAsciiIsFoldedOnEitherSide) {
  EXPECT_TRUE(contains_caseless("GRÜN", "rün"));
  EXPECT_TRUE(contains_caseless("5 \u212A", "5 k"));  // The sign for kelvin is a capital K.
  EXPECT_TRUE(contains_caseless("5 k", "5 \u212A"));
}

}  // namespace
}  // namespace warren
