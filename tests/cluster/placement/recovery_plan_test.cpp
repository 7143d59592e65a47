// Which replica continues when a queue has lost its majority.
#include "cluster/placement/recovery_plan.h"

#include <gtest/gtest.h>

namespace warren::server {
namespace {

CopyReport copy(std::string node, raft::Term term, raft::Index index, bool lost = true) {
  CopyReport out;
  out.node = std::move(node);
  out.end = {term, index};
  out.voters = 5;
  out.gone = 3;
  out.lost = lost;
  return out;
}

TEST(RecoveryPlanTest, TheNewestTermHasEverythingThatWasAgreedOn) {
  const std::vector copies{copy("a", 3, 900), copy("b", 4, 20)};
  const auto choice = choose_copy(copies, {"a", "b"}, {"a", "b"});
  ASSERT_TRUE(choice);
  EXPECT_EQ(choice->copy->node, "b")
      << "a longer log of an older term lacks what the newer leader had";
  EXPECT_EQ(choice->obstacle, "");
}

TEST(RecoveryPlanTest, ASilentNodeMayHaveMore) {
  const std::vector copies{copy("a", 3, 9)};
  const auto choice = choose_copy(copies, {"a", "b"}, {"a"});
  ASSERT_TRUE(choice);
  EXPECT_NE(choice->obstacle.find("b has a copy and does not answer"), std::string::npos)
      << choice->obstacle;
}

TEST(RecoveryPlanTest, SeveralSilentNodesAreToldTogether) {
  const auto choice = choose_copy({copy("a", 3, 9)}, {"a", "b", "c"}, {"a"});
  ASSERT_TRUE(choice);
  EXPECT_NE(choice->obstacle.find("b, c have copies and do not answer: start those nodes"),
            std::string::npos)
      << choice->obstacle;
}

TEST(RecoveryPlanTest, NothingIsLostWhileAnotherCopyHasALeader) {
  EXPECT_FALSE(choose_copy({copy("a", 3, 9)}, {"a", "b"}, {"a", "b"}));
  EXPECT_FALSE(
      choose_copy({copy("a", 3, 9, false), copy("b", 3, 9, false)}, {"a", "b"}, {"a", "b"}))
      << "an election";
}

TEST(RecoveryPlanTest, ADamagedCopyIsNamedWhereTheQueueNeedsIt) {
  CopyReport damaged = copy("b", 3, 9);
  damaged.voters = 0;
  for (const CopyReport& sound : {copy("a", 3, 8), copy("a", 3, 9, false)}) {
    const std::vector copies{sound, damaged};
    const auto choice = choose_copy(copies, {"a", "b"}, {"a", "b"});
    ASSERT_TRUE(choice);
    EXPECT_NE(choice->obstacle.find("the copy on b is damaged"), std::string::npos);
  }
  const std::vector copies{copy("a", 3, 9), damaged};
  const auto choice = choose_copy(copies, {"a", "b"}, {"a", "b"});
  ASSERT_TRUE(choice);
  EXPECT_EQ(choice->copy->node, "a");
  EXPECT_EQ(choice->obstacle, "");
}

TEST(RecoveryPlanTest, ACopyThatWasNeverSentAnythingIsNone) {
  CopyReport empty;
  empty.node = "a";
  const auto choice = choose_copy({empty}, {"a"}, {"a"});
  ASSERT_TRUE(choice);
  EXPECT_EQ(choice->copy, nullptr);
  EXPECT_NE(choice->obstacle, "");
}

TEST(RecoveryPlanTest, AFailedCopyIsChosenByItsLogAndIsNotShownAsEmpty) {
  std::vector copies{copy("a", 3, 9), copy("b", 3, 10)};
  copies[0].messages = 7;
  copies[1].messages.reset();
  const auto choice = choose_copy(copies, {"a", "b"}, {"a", "b"});
  ASSERT_TRUE(choice);
  EXPECT_TRUE(describe_recovery(*choice->copy).starts_with("with an unknown number of messages;"));
  EXPECT_TRUE(describe_recovery(copies[0]).starts_with("with 7 messages;"));
}

TEST(RecoveryPlanTest, TheTokenStandsForWhatGoesOn) {
  const std::vector copies{copy("a", 3, 9), copy("a", 3, 10), copy("b", 3, 9)};
  const auto token = [](const CopyReport& copy, std::string obstacle = "") {
    const std::vector<std::pair<metadata::QueueUid, Choice>> plan{
        {7, {&copy, std::move(obstacle)}}};
    return plan_token(plan);
  };
  EXPECT_EQ(token(copies[0]), token(copies[0]));
  EXPECT_NE(token(copies[0]), token(copies[1])) << "the copy has got more";
  EXPECT_NE(token(copies[0]), token(copies[2])) << "another node's";
  EXPECT_EQ(token(copies[0], "a node is silent"), "") << "nothing to do";
}

}  // namespace
}  // namespace warren::server
