// The claims of a consumer group's members on a shared QoS 2 message.
#include "node/protocols/mqtt/state/kept_deliveries.h"
#include "tests/node/protocols/mqtt_state/state_fixture.h"

namespace warren::broker::mqtt_state {
namespace {

class SharedClaimsTest : public StateCluster {
 protected:
  static constexpr SharedMessage kMessage{99, 7};

  KeptDeliveries kept(MemberId id) { return {broker(id), "/", "member"}; }
  Change check_on(MemberId id, bool is_redelivered) {
    Change change{.vhost = "/"};
    kept(id).expect_unclaimed(change, kMessage);
    if (is_redelivered) kept(id).fence(change, kMessage);
    return change;
  }
  Change claim_on(MemberId id, bool is_redelivered) {
    Change change = check_on(id, is_redelivered);
    kept(id).claim(change, kMessage, 600);
    return change;
  }
  bool commits(MemberId id, Change change) {
    std::optional<bool> committed;
    broker(id).apply(std::move(change),
                     [&](const Result<void>& result) { committed = result.has_value(); });
    settle();
    return committed.value();
  }
};

TEST_F(SharedClaimsTest, ALateClaimFailsAfterTheNextHolderHasEndedItsOwn) {
  const Change late = claim_on(2, false);
  ASSERT_TRUE(commits(3, claim_on(3, true)));
  kept(3).end_claim(kMessage);
  settle();
  ASSERT_FALSE(kept(1).is_claimed(kMessage));
  EXPECT_FALSE(commits(2, late));
}

TEST_F(SharedClaimsTest, ALateClaimFailsAfterAMemberWithoutAStoredSessionHasTakenTheMessage) {
  const Change late = claim_on(2, false);
  ASSERT_TRUE(commits(3, check_on(3, true)));
  EXPECT_FALSE(commits(2, late));
}

TEST_F(SharedClaimsTest, ALateClaimFailsAfterAThirdHolderHasEndedTheClaimOfTheFirst) {
  const Change late = claim_on(2, true);
  ASSERT_TRUE(commits(1, claim_on(1, false)));
  ASSERT_FALSE(commits(3, claim_on(3, true)));
  kept(3).end_claim(kMessage, KeptDeliveries::Claimant::former_holder);
  settle();
  ASSERT_FALSE(kept(1).is_claimed(kMessage));
  EXPECT_FALSE(commits(2, late));
}

TEST_F(SharedClaimsTest, AFenceDoesNotKeepALaterHolderFromTheMessage) {
  ASSERT_TRUE(commits(3, check_on(3, true)));
  EXPECT_TRUE(commits(2, claim_on(2, true)));
}

TEST_F(SharedClaimsTest, AFenceExpires) {
  ASSERT_TRUE(commits(3, check_on(3, true)));
  run(50'000);
  EXPECT_EQ(entries(), 1);
  run(15'000);
  EXPECT_EQ(entries(), 0);
}

}  // namespace
}  // namespace warren::broker::mqtt_state
