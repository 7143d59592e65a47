#include "cluster/membership/lost_identity.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "cluster/membership/majority.h"

namespace warren::membership {
namespace {

/// Member 5 of five has lost its volume.
struct LostIdentityTest : testing::Test {
  void SetUp() override {
    for (std::uint64_t id = 1; id <= 5; ++id)
      ASSERT_TRUE(catalogue.apply(metadata::PutMember{
          {id, std::string(16, static_cast<char>(id)), "r@" + std::to_string(id)}, 0}));
    metadata::PutVhost vhost;
    vhost.def.name = "/";
    ASSERT_TRUE(catalogue.apply(vhost));
  }

  void declare(const std::vector<std::uint64_t>& copies, bool durable = true) {
    metadata::QueueDef def;
    def.vhost = "/";
    def.name = "q";
    def.durable = durable;
    def.home = copies.front();
    if (durable) def.replicas = copies;
    ASSERT_TRUE(catalogue.apply(metadata::DeclareQueue{def}));
  }

  std::string ask_after(Millis pause) {
    const Standings standings([this](raft::NodeId node) { return table[node.value]; });
    const auto may = decision.may_replace(*catalogue.find_member(std::uint64_t{5}),
                                          {catalogue,
                                           standings,
                                           {raft::NodeId(1), &voters},
                                           [this](metadata::QueueUid) { return queue; }},
                                          now += pause);
    return may ? "replaced" : may.error().text;
  }

  void expect_verdict(const std::string& text) {
    ask_after(1);
    EXPECT_THAT(ask_after(LostIdentity::kSettleMs), testing::HasSubstr(text));
    EXPECT_EQ(ask_after(1) == "replaced", text == "replaced");
  }

  /// The settled verdict on member 5 as a vanished one, while the copy of `failed` is out of
  /// service.
  std::string obstacle_to_removal(std::uint64_t failed = 0) {
    const Standings standings([this](raft::NodeId node) { return table[node.value]; });
    const auto copies = [&](metadata::QueueUid) {
      return Standings([&](raft::NodeId node) {
        return standings.of(node).set(Reason::failed_copy, node.value == failed);
      });
    };
    const LostIdentity::Facts facts{catalogue,
                                    standings,
                                    {raft::NodeId(1), &voters},
                                    [this](metadata::QueueUid) { return queue; },
                                    copies};
    const metadata::MemberDef& lost = *catalogue.find_member(std::uint64_t{5});
    decision.obstacle_to_removal(lost, facts, now);
    return decision.obstacle_to_removal(lost, facts, now += LostIdentity::kSettleMs);
  }

  metadata::Catalogue catalogue;
  std::map<std::uint64_t, Standing> table{{5, {Reason::down}}};
  raft::Config voters = all_voting({1, 2, 3, 4, 5});
  LostIdentity::Group queue{raft::NodeId(3)};
  LostIdentity decision;
  Millis now{0};
};

TEST_F(LostIdentityTest, TheMemberMustBeSilentBeforeAndAfterTheSettlingTime) {
  EXPECT_NE(ask_after(0), "replaced");
  table[5] = {};
  expect_verdict("still answers");
  table[5] = {Reason::down};
  EXPECT_NE(ask_after(1), "replaced");
  EXPECT_NE(ask_after(LostIdentity::kSettleMs - 1), "replaced");
  EXPECT_EQ(ask_after(1), "replaced");
}

TEST_F(LostIdentityTest, AVanishedMemberStaysWhileTheOtherLeadersCopyHasFailed) {
  declare({5, 3, 4});
  EXPECT_EQ(obstacle_to_removal(), "");
  EXPECT_THAT(obstacle_to_removal(3), testing::HasSubstr("has no leader among the other nodes"));
}

TEST_F(LostIdentityTest, AVanishedMemberStaysWhileItsNonDurableQueueExists) {
  declare({5}, false);
  EXPECT_THAT(obstacle_to_removal(), testing::HasSubstr("until net_ticktime has passed"));
}

TEST_F(LostIdentityTest, TheMetadataNeedsAMajorityOfSoundVoters) {
  table[4] = {Reason::down};
  expect_verdict("replaced");
  table[3] = {Reason::lost_entries};
  expect_verdict("metadata has no majority");
}

TEST_F(LostIdentityTest, AQueueNeedsAnotherLeaderAndAMajority) {
  declare({3, 4, 5});
  expect_verdict("replaced");
  table[4] = {Reason::hung_disc};
  expect_verdict("'q' in vhost '/' has no majority");
  table[4] = {};
  for (const raft::NodeId leader : {raft::kNoNode, raft::NodeId(5)}) {
    queue.leader = leader;
    expect_verdict("has no leader");
  }
}

TEST_F(LostIdentityTest, ACopyWithoutAVoteDoesNotCount) {
  declare({3, 4, 5});
  const raft::Config two = all_voting({3, 5});
  queue.config = &two;
  expect_verdict("has no majority");
}

TEST_F(LostIdentityTest, TheOnlyCopyOfAQueueIsLeftToAnOperator) {
  declare({5});
  expect_verdict("has no other copy");
}

TEST_F(LostIdentityTest, AQueueThatIsDownOnOtherNodesIsNoObstacle) {
  declare({4});
  table[4] = {Reason::down};
  expect_verdict("replaced");
}

}  // namespace
}  // namespace warren::membership
