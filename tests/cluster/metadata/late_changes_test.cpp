// Changes of the metadata that are delayed on their way to the leader.

#include <gtest/gtest.h>

#include "tests/cluster/metadata/group_model.h"

namespace warren::metadata::test {
namespace {

/// Member 2 has the caller, and member 1 leads.
class LateChangeTest : public testing::Test {
 protected:
  LateChangeTest() {
    group_.elect(1, 0);
    submit(put_user("u"));
    run();
    answers_.clear();
  }
  void submit(const Command& command) {
    group_.at(2).proposer.submit(
        {command}, [this](const auto& results) { answers_.push_back(results.front()); },
        Deadline::normal, Requester([this] { return is_waiting_; }));
    group_.at(2).proposer.flush();
  }
  void run(Millis delay = 50) {
    for (int round = 0; round < 20; ++round) {
      group_.now += delay;
      while (group_.deliver(2, 1) || group_.deliver(1, 2)) continue;
      group_.commit(group_.log.size());
      group_.apply(group_.at(2), group_.log.size());
      group_.at(2).proposer.tick();
      group_.at(2).proposer.flush();
    }
  }
  bool has_user() { return group_.at(1).catalogue().find_user("u") != nullptr; }

  Group group_{2};
  bool is_waiting_{true};
  std::vector<Result<void>> answers_;
};

TEST_F(LateChangeTest, ADeletionThatOutlastsItsCallerOnTheWireDoesNotAct) {
  submit(DeleteUser{"u"});
  group_.now += 900;
  is_waiting_ = false;
  run();
  EXPECT_TRUE(has_user());
  ASSERT_EQ(answers_.size(), 1U);
  EXPECT_EQ(answers_[0].error().code, Errc::cancelled);
}

TEST_F(LateChangeTest, ADeletionActsOnceOverALinkThatIsSlowerThanItsValidity) {
  submit(DeleteUser{"u"});
  run(1'500);
  EXPECT_FALSE(has_user());
  ASSERT_EQ(answers_.size(), 1U);
  EXPECT_TRUE(answers_[0]);
}

TEST_F(LateChangeTest, AChangeWithoutDelayActsAlthoughItsCallerLeavesAtOnce) {
  is_waiting_ = false;
  submit(DeleteUser{"u"});
  run();
  EXPECT_FALSE(has_user());
}

TEST_F(LateChangeTest, AClockThatHasFallenBehindDropsNoDeletionOfACallerThatLeavesAtOnce) {
  is_waiting_ = false;
  for (const Millis lead : {5'000, 3'600'000}) {
    submit(put_user("u"));
    run();
    ASSERT_TRUE(has_user());
    group_.at(1).clock_lead_ms = lead;
    submit(DeleteUser{"u"});
    run();
    EXPECT_FALSE(has_user());
  }
}

TEST_F(LateChangeTest, AClockThatIsBehindDoesNotKeepADelayedDeletionValid) {
  group_.at(1).clock_lead_ms = 5'000;
  for (const char* stage : {"before the node knows the leader's clock", "afterwards"}) {
    is_waiting_ = true;
    submit(DeleteUser{"u"});
    group_.now += 400;
    is_waiting_ = false;
    run();
    EXPECT_TRUE(has_user()) << stage;
  }
}

TEST_F(LateChangeTest, AFaultAfterARefusalForTheClockStillDropsTheDeletion) {
  group_.at(1).clock_lead_ms = 5'000;
  submit(DeleteUser{"u"});
  is_waiting_ = false;
  ASSERT_TRUE(group_.deliver(2, 1) && group_.deliver(1, 2));
  group_.now += 2'000;
  run();
  EXPECT_TRUE(has_user());
}

TEST_F(LateChangeTest, ALostDeclarationIsNotSentAgainForACallerThatHasGone) {
  submit(DeclareQueue{queue("q")});
  group_.now += 900;
  is_waiting_ = false;
  group_.break_stream(2, 1);
  run();
  EXPECT_EQ(group_.at(1).catalogue().find_queue("/", "q"), nullptr);
  EXPECT_TRUE(group_.at(2).proposer.idle());
}

}  // namespace
}  // namespace warren::metadata::test
