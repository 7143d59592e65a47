#include "node/shovel/tenure.h"

#include <gtest/gtest.h>

namespace warren::shovel {
namespace {

class TenureTest : public ::testing::Test {
 protected:
  using Lead = Tenure::Lead;

  bool runs_after(Millis duration, Lead lead) {
    bool runs = false;
    for (; duration > 0; duration -= 50) runs = tenure_.update(lead, now_ += 50, false);
    return runs;
  }

  Tenure tenure_;
  Millis now_{1};
};

TEST_F(TenureTest, APartitionedLeaderStopsSoonerThanANewLeaderBegins) {
  EXPECT_FALSE(runs_after(900, Lead::confirmed));
  EXPECT_TRUE(runs_after(200, Lead::confirmed));
  EXPECT_TRUE(runs_after(500, Lead::unconfirmed));
  EXPECT_FALSE(runs_after(50, Lead::unconfirmed));
}

TEST_F(TenureTest, ALeaderThatWasPausedGetsTimeToBeConfirmed) {
  for (const Millis pause : {600, 5000}) {
    ASSERT_TRUE(runs_after(2000, Lead::confirmed));
    now_ += pause;
    EXPECT_TRUE(runs_after(400, Lead::unconfirmed));
  }
  EXPECT_FALSE(runs_after(150, Lead::unconfirmed));
}

TEST_F(TenureTest, ADeposedLeaderStopsAtOnce) {
  ASSERT_TRUE(runs_after(2000, Lead::confirmed));
  now_ += 600;
  EXPECT_FALSE(runs_after(50, Lead::none));
}

}  // namespace
}  // namespace warren::shovel
