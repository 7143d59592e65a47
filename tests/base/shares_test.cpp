// Which peer loses its slot when there are more peers than slots.

#include "base/shares.h"

#include <gtest/gtest.h>

namespace warren {
namespace {

constexpr Millis kPatience = 1'000;

TEST(Shares, TheGreediestAddressGivesWayFirst) {
  Shares<int> shares(100, kPatience);
  for (int i = 0; i < 100; ++i) EXPECT_FALSE(shares.take("10.0.0.1", i, i));
  EXPECT_EQ(shares.take("10.0.0.2", 1000, 100), 0) << "at once, however new its places are";
  EXPECT_EQ(shares.take("10.0.0.3", 1001, 100), 1);
  EXPECT_EQ(shares.size(), 100U);
  shares.heard(2, 101);
  EXPECT_EQ(shares.take("10.0.0.2", 1002, 101), 3) << "who speaks stays longer than who is silent";
}

TEST(Shares, OneAddressDoesNotPushItsOwnPeersOutBeforeTheyHadTime) {
  Shares<int> shares(10, kPatience);
  for (int i = 0; i < 10; ++i) EXPECT_FALSE(shares.take("10.0.0.1", i, 0));
  EXPECT_EQ(shares.take("10.0.0.1", 10, 999), 10) << "the new one has to come again";
  EXPECT_EQ(shares.take("10.0.0.1", 11, 1'000), 0) << "a silent one had its time";
}

TEST(Shares, EqualsKeepTheirPlacesUntilTheyHadTime) {
  Shares<int> shares(3, kPatience);
  EXPECT_FALSE(shares.take("10.0.0.1", 1, 0));
  EXPECT_FALSE(shares.take("10.0.0.2", 2, 0));
  EXPECT_FALSE(shares.take("10.0.0.3", 3, 500));
  shares.heard(1, 600);
  EXPECT_EQ(shares.take("10.0.0.4", 4, 900), 4);
  EXPECT_EQ(shares.take("10.0.0.4", 4, 1'000), 2);
}

TEST(Shares, ALeavingPeerMakesRoom) {
  Shares<int> shares(2, kPatience);
  EXPECT_FALSE(shares.take("10.0.0.1", 1, 0));
  EXPECT_FALSE(shares.take("10.0.0.1", 2, 0));
  shares.leave(1);
  shares.leave(1);
  EXPECT_FALSE(shares.take("10.0.0.1", 3, 0));
  EXPECT_EQ(shares.size(), 2U);
}

TEST(Shares, AnAddressOfIPv6IsItsNetwork) {
  EXPECT_EQ(share_of("2001:db8:1:2:3:4:5:6"), share_of("2001:db8:1:2::9"));
  EXPECT_NE(share_of("2001:db8:1:2::9"), share_of("2001:db8:1:3::9"));
  EXPECT_EQ(share_of("::ffff:10.0.0.1"), "10.0.0.1");
  EXPECT_EQ(share_of("10.0.0.1"), "10.0.0.1");
}

TEST(Shares, TheLogHearsOfItOnce) {
  Shares<int> shares(1, kPatience);
  EXPECT_TRUE(shares.worth_a_line(5));
  EXPECT_FALSE(shares.worth_a_line(6));
  EXPECT_TRUE(shares.worth_a_line(600'005));
}

}  // namespace
}  // namespace warren
