// Large bodies are received only as far as the node has room, and no client can stall the others.
#include "node/broker/large_body_admission.h"

#include <gtest/gtest.h>

namespace warren::broker {
namespace {

struct LargeBodyAdmissionTest : ::testing::Test {
  using Clients = std::vector<std::uint64_t>;
  static constexpr Millis kPatience = LargeBodyAdmission::kPatienceMs;

  LargeBodyAdmissionTest() { admission.set_room(40 << 20); }
  bool ask(std::uint64_t client, std::uint64_t missing_mib, std::uint64_t received_mib = 0,
           Millis now = 0) {
    return admission.may_send(client, missing_mib << 20, received_mib << 20, now);
  }
  LargeBodyAdmission admission;
};

TEST_F(LargeBodyAdmissionTest, BodiesThatDoNotFitWaitInOrder) {
  for (std::uint64_t client = 1; client <= 24; ++client) EXPECT_EQ(ask(client, 16), client <= 2);
  EXPECT_FALSE(ask(25, 2)) << "it fits, but others came first";
  EXPECT_TRUE(ask(26, 1)) << "a small body never waits";
  EXPECT_EQ(admission.admit(0), Clients{});
  admission.forget(3);
  admission.forget(1);
  EXPECT_EQ(admission.admit(0), Clients{4});
  EXPECT_TRUE(ask(4, 16));
  EXPECT_FALSE(ask(5, 16));
}

TEST_F(LargeBodyAdmissionTest, OneBodyIsAdmittedWhateverItsSize) {
  EXPECT_TRUE(ask(1, 128));
  EXPECT_FALSE(ask(2, 128));
  EXPECT_FALSE(admission.is_waiting(1));
  EXPECT_TRUE(admission.is_waiting(2));
  EXPECT_FALSE(admission.is_waiting(3));
  admission.forget(1);
  EXPECT_EQ(admission.admit(0), Clients{2});
}

TEST_F(LargeBodyAdmissionTest, ASlowClientContinuesWithoutHoldingOthersUp) {
  EXPECT_TRUE(ask(1, 40));
  EXPECT_FALSE(ask(2, 40));
  EXPECT_TRUE(ask(1, 39, 1, kPatience));
  EXPECT_TRUE(ask(1, 39, 1, 2 * kPatience));
  EXPECT_EQ(admission.admit(2 * kPatience), Clients{});
  EXPECT_EQ(admission.admit(2 * kPatience + 1), Clients{2});
  EXPECT_TRUE(ask(1, 38, 2, 3 * kPatience));
  admission.forget(1);
  EXPECT_FALSE(ask(3, 40)) << "the second client keeps its reservation";
}

TEST_F(LargeBodyAdmissionTest, AClientThatTheNodeHoldsIsNotSlow) {
  EXPECT_TRUE(ask(1, 40));
  EXPECT_FALSE(ask(2, 40));
  admission.excuse_delay(10 * kPatience);
  EXPECT_EQ(admission.admit(11 * kPatience), Clients{});
}

TEST_F(LargeBodyAdmissionTest, OtherMessagesDoNotKeepAnAbandonedReservation) {
  EXPECT_TRUE(ask(1, 40));
  EXPECT_FALSE(ask(2, 40));
  EXPECT_TRUE(ask(1, 1, 80));
  EXPECT_EQ(admission.admit(0), Clients{2});
}

TEST_F(LargeBodyAdmissionTest, BodiesWaitWhileTheirSumExceedsTheLimit) {
  admission.set_limit(20 << 20);
  EXPECT_TRUE(ask(1, 16));
  EXPECT_FALSE(ask(2, 8));
  EXPECT_EQ(admission.admit(0), Clients{});
  EXPECT_TRUE(ask(1, 12, 4));
  EXPECT_EQ(admission.admit(0), Clients{2});
}

TEST_F(LargeBodyAdmissionTest, ABodyAboveTheLimitIsAdmittedAloneOnceTheNodeHasSettled) {
  constexpr Millis kSettle = LargeBodyAdmission::kSettleMs;
  admission.set_limit(0);
  EXPECT_FALSE(ask(1, 16));
  EXPECT_FALSE(ask(2, 16));
  EXPECT_EQ(admission.admit(kSettle - 1), Clients{});
  EXPECT_EQ(admission.admit(kSettle), Clients{1});
  EXPECT_EQ(admission.admit(kSettle + 500), Clients{});
  admission.forget(1);
  EXPECT_EQ(admission.admit(2 * kSettle + 499), Clients{});
  EXPECT_EQ(admission.admit(2 * kSettle + 500), Clients{2});
}

TEST_F(LargeBodyAdmissionTest, ASlowBodyThatNoAlarmStopsCountsUntilItsClientIsSilent) {
  constexpr Millis kSilence = LargeBodyAdmission::kSilenceMs;
  admission.set_limit(20 << 20);
  EXPECT_TRUE(admission.may_send(1, 16 << 20, 0, 0, InAlarm::continues));
  EXPECT_FALSE(ask(2, 16));
  EXPECT_TRUE(admission.may_send(1, (16 << 20) - 1, 1, kSilence - 1, InAlarm::continues));
  EXPECT_EQ(admission.admit(2 * kSilence - 2), Clients{});
  EXPECT_EQ(admission.admit(2 * kSilence - 1), Clients{2});
}

}  // namespace
}  // namespace warren::broker
