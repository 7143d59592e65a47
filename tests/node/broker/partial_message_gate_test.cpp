// Clients in the middle of a message during a memory alarm.
#include "node/broker/partial_message_gate.h"

#include <gtest/gtest.h>

namespace warren::broker {
namespace {

constexpr std::uint64_t kMost = 100;

struct PartialMessageGateTest : ::testing::Test {
  /// The client has sent `here` bytes of a message with `left` to come, and `received` bytes in
  /// total.
  bool ask(std::uint64_t session, std::uint64_t here, std::uint64_t left,
           std::uint64_t received = 0) {
    return turns.may_send(session, {1, here, left}, received);
  }
  PartialMessageGate turns;
};

TEST_F(PartialMessageGateTest, NothingComesWhileOthersHaveTheMemory) {
  EXPECT_FALSE(ask(1, 50, 10));
  turns.look(51, kMost);
  EXPECT_FALSE(ask(1, 50, 10)) << "its end would not clear the alarm";
  turns.look(50, kMost);
  EXPECT_TRUE(ask(1, 50, 10));
}

TEST_F(PartialMessageGateTest, OneAtATimeAndTheOneThatLacksLeastFirst) {
  for (const std::uint64_t session : {1, 2, 3})
    EXPECT_FALSE(ask(session, 50, session == 2 ? 5 : 20));
  turns.look(60, kMost);
  EXPECT_FALSE(ask(1, 50, 20));
  EXPECT_TRUE(ask(2, 50, 5));
  turns.forget(2);
  EXPECT_FALSE(ask(1, 50, 20)) << "not before the next look";
  turns.look(60, kMost);
  EXPECT_TRUE(ask(1, 50, 20));
}

TEST_F(PartialMessageGateTest, SeveralClientsDoNotAddUp) {
  for (std::uint64_t session = 1; session <= 9; ++session) EXPECT_FALSE(ask(session, 500, 40));
  std::uint64_t finished = 0;
  const auto finish_one = [&] {
    for (std::uint64_t session = finished + 1; session <= 9; ++session) {
      if (!ask(session, 500, 40)) continue;
      EXPECT_TRUE(ask(session, 540, 0, 40));
      turns.forget(session);
      ++finished;
      return true;
    }
    return false;
  };
  for (int i = 0; i < 9; ++i) {
    turns.look(1'000, kMost);
    finish_one();
  }
  EXPECT_EQ(finished, kMost / 40) << "nothing of it has left memory";
  turns.look(960, kMost);
  EXPECT_TRUE(finish_one());
}

TEST_F(PartialMessageGateTest, WhoSendsNothingOrOnlyPartsComesLast) {
  EXPECT_FALSE(ask(1, 50, 1));
  EXPECT_FALSE(ask(2, 50, 90));
  turns.look(60, kMost);
  EXPECT_TRUE(ask(1, 50, 1));
  turns.pass_over(1);
  turns.look(60, kMost);
  EXPECT_FALSE(ask(1, 50, 1));
  EXPECT_TRUE(ask(2, 50, 90));
  EXPECT_FALSE(ask(2, 151, 90, 101)) << "parts of many messages";
}

}  // namespace
}  // namespace warren::broker
