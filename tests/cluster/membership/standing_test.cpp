// The table of standings, and what groups make of it.
#include "cluster/membership/standing.h"

#include <gtest/gtest.h>

#include <map>

#include "cluster/membership/majority.h"
#include "cluster/membership/votes.h"
#include "cluster/membership/witness_status.h"
#include "cluster/raft/quorum.h"

namespace warren::membership {
namespace {

class StandingTest : public testing::Test {
 protected:
  bool survives_first(Ability ability) const {
    return survival(all_voting({1, 2, 3}), standings_, ability, {raft::NodeId(1)}).survives();
  }

  std::map<std::uint64_t, Standing> rows_;
  const Standings standings_{[this](raft::NodeId node) { return rows_[node.value]; }};
};

TEST_F(StandingTest, FailedCopiesCountOnlyBesideASoundOne) {
  const auto spare = [this] {
    return survival(all_voting({1, 2, 3}), standings_, Ability::secure_queues).spare();
  };
  rows_[3] = {Reason::failed_copy};
  EXPECT_TRUE(survives_first(Ability::secure_queues));
  EXPECT_EQ(spare(), 1U);
  rows_[2] = {Reason::failed_copy};
  EXPECT_FALSE(survives_first(Ability::secure_queues));
  EXPECT_EQ(spare(), 0U);
  rows_[2] = {Reason::witness};
  EXPECT_FALSE(survives_first(Ability::secure_queues));
}

TEST_F(StandingTest, ASlowNodeCountsButDoesNotLead) {
  rows_[3] = {Reason::slow};
  EXPECT_TRUE(survives_first(Ability::secure_queues));
  EXPECT_TRUE(rows_[3].can(Ability::serve_clients));
  EXPECT_EQ(rows_[3].why_not(Ability::lead), Reason::slow);
}

TEST_F(StandingTest, NoPromiseRestsOnANodeThatMayNotStoreTheNextMessage) {
  for (const Reason reason :
       {Reason::down, Reason::unlinked, Reason::unheard, Reason::hung_disc, Reason::outdated,
        Reason::lost_entries, Reason::abstains_on_queues, Reason::broken_link}) {
    rows_[3] = {reason};
    EXPECT_FALSE(survives_first(Ability::secure_queues)) << reason_name(reason);
  }
}

TEST_F(StandingTest, ANodeThatAbstainsOnQueuesStillCountsForTheMetadata) {
  rows_[3] = {Reason::outdated, Reason::abstains_on_queues};
  EXPECT_TRUE(survives_first(Ability::secure_metadata));
  rows_[3].set(Reason::abstains_on_metadata);
  EXPECT_FALSE(survives_first(Ability::secure_metadata));
}

TEST_F(StandingTest, TheMostSeriousReasonNamesTheStanding) {
  EXPECT_EQ(Standing({Reason::slow, Reason::hung_disc}).name(), "hung_disc");
  EXPECT_EQ(Standing({Reason::ram}).name(), "good");
}

TEST_F(StandingTest, SurvivalAgreesWithRaftForEveryMembershipOfFourNodes) {
  const auto subset = [](unsigned bits) {
    std::vector<raft::NodeId> nodes;
    for (std::uint64_t id = 1; id <= 4; ++id, bits >>= 1U)
      if ((bits & 1U) != 0) nodes.emplace_back(id);
    return nodes;
  };
  for (unsigned bits = 0; bits < 1U << 12U; ++bits) {
    const raft::Config config{subset(bits), subset(bits >> 4U), {}};
    const auto failed = subset(bits >> 8U);
    const auto runs = [&](raft::NodeId node) { return !raft::Config::contains(failed, node); };
    ASSERT_EQ(survival(config, standings_, Ability::run, failed).survives(),
              raft::has_quorum(config, runs))
        << bits;
  }
}

TEST_F(StandingTest, AStoppingNodeHandsItsVoteOverBesideAVoterThatDoesNotCount) {
  rows_[1] = {Reason::stopping};
  const Look look = look_at(standings_, GroupKind::metadata);
  EXPECT_FALSE(has_to_give(all_voting({1, 2, 3}), false, raft::NodeId(1), look));
  for (const Reason reason : {Reason::abstains_on_metadata, Reason::hung_disc}) {
    rows_[3] = {reason};
    EXPECT_TRUE(has_to_give(all_voting({1, 2, 3}), false, raft::NodeId(1), look));
  }
}

TEST_F(StandingTest, TheOnlyVoterWaitsForAStartingNodeButNotForAHungOne) {
  const raft::Config config = raft::make_config({raft::NodeId(1)}, {raft::NodeId(2)});
  const Look look = look_at(standings_, GroupKind::queue);
  rows_ = {{1, {Reason::stopping}}, {2, {Reason::abstains_on_queues}}};
  EXPECT_TRUE(has_to_give(config, false, raft::NodeId(1), look));
  rows_[2] = {Reason::hung_disc};
  EXPECT_FALSE(has_to_give(config, false, raft::NodeId(1), look));
}

TEST_F(StandingTest, AWitnessGivesUpItsVoteWhenNoDataNodeStays) {
  metadata::Members members;
  for (std::uint64_t id = 1; id <= 3; ++id) members[id].id = id;
  members[3].witness = true;
  const auto witness_votes = [&] {
    return standing_in(members, raft::NodeId(3),
                       [&](raft::NodeId node) { return standings_.of(node); })
        .can(Ability::keep_vote);
  };
  rows_[1] = {Reason::down};
  EXPECT_TRUE(witness_votes());
  rows_[2] = {Reason::stopping};
  EXPECT_FALSE(witness_votes());
}

}  // namespace
}  // namespace warren::membership
