// A voter whose disc forgot what it had synced, or that was put back to an older state.
#include "lab.h"

namespace warren::raft::testing {
namespace {

NodeId node(int id) { return NodeId(static_cast<std::uint64_t>(id)); }

/// Truncates the member's log to an older, intact state. The member restarts, and the others notice
/// its new incarnation.
void lose_behind(Lab& lab, int id, Index keep) {
  Member& m = lab.at(id);
  m.durable.erase(m.durable.upper_bound(keep), m.durable.end());
  m.durable_hard.commit = std::min(m.durable_hard.commit, keep);
  lab.crash(id);
  for (auto& [other, member] : lab.members) member.core->peer_restarted(m.id);
}

TEST(LostEntriesTest, AVoterGetsThemAgainAndIsNamed) {
  Lab lab(3);
  lab.elect(1);
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(lab.propose(1, std::to_string(i)));
  lab.run(300);
  const Index last = lab.core(1).log().last_index();
  lose_behind(lab, 3, last - 3);
  lab.run(300);
  EXPECT_EQ(lab.core(3).log().last_index(), last);
  EXPECT_EQ(lab.core(1).refused(Refusal::lost_entries), 1u);
  EXPECT_EQ(lab.core(1).progress(node(3))->lost(), last);
  EXPECT_EQ(lab.core(1).progress(node(2))->lost(), 0u);
  lab.isolate(2);
  ASSERT_TRUE(lab.propose(1, "with the two that are left"));
  lab.run(300);
  EXPECT_EQ(lab.at(3).applied.back(), "with the two that are left");
}

/// Else the member would acknowledge entries that it does not have, and the leader would take it
/// for the one that lost some.
TEST(LostEntriesTest, AMemberKeepsCommittedEntriesThatTheOthersLost) {
  Lab lab(3);
  lab.elect(1);
  lab.run(300);
  const Index early = lab.core(1).log().last_index();
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(lab.propose(1, std::to_string(i)));
  lab.run(300);
  const LogEnd end = lab.core(1).log().end();
  lab.isolate(1);
  for (int id : {2, 3}) lose_behind(lab, id, early);
  lab.run(5'000);
  const int leader = lab.core(2).role() == Role::leader ? 2 : 3;
  ASSERT_TRUE(lab.propose(leader, "another history"));
  lab.heal();
  lab.run(1'000);
  EXPECT_GT(lab.core(1).refused(Refusal::committed_conflict), 0u);
  EXPECT_EQ(lab.core(1).log().end(), end);
  EXPECT_EQ(lab.core(leader).progress(node(1))->lost(), 0u);
}

/// Else an entry would be confirmed that is on the discs of a minority.
TEST(LostEntriesTest, LostEntriesDoNotCountTowardsLaterCommits) {
  Lab lab(5);
  lab.elect(1);
  const Index before = lab.core(1).commit_index();
  for (int id : {3, 4, 5}) lab.at(id).disc_holds = true;
  ASSERT_TRUE(lab.propose(1, "on two discs"));
  lab.settle();
  ASSERT_EQ(lab.core(1).progress(node(2))->match(), before + 1);
  lose_behind(lab, 2, before);
  lab.at(2).disc_holds = true;  // and does not get it back yet
  lab.run(200);
  lab.at(3).disc_holds = false;
  lab.settle();
  ASSERT_EQ(lab.core(1).progress(node(3))->match(), before + 1);
  EXPECT_EQ(lab.core(1).commit_index(), before) << "1 and 3 hold it, of five";
  lab.at(2).disc_holds = false;
  lab.run(200);
  EXPECT_EQ(lab.core(1).commit_index(), before + 1);
}

/// It is therefore harmless that the member may also have forgotten its votes, and it keeps its
/// identity.
TEST(LostEntriesTest, OfTwoVotersTheOneThatLostThemCannotLead) {
  Lab lab(2);
  lab.elect(1);
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(lab.propose(1, std::to_string(i)));
  lab.run(300);
  const Index last = lab.core(1).log().last_index();
  lab.core(1).step_down(1'000'000'000);
  lose_behind(lab, 2, last - 3);
  lab.run(5'000);
  EXPECT_EQ(lab.leader_count(), 0) << "it needs the vote of the other one, which has them";
  lab.core(1).step_down(0);
  lab.run(5'000);
  EXPECT_EQ(lab.core(1).role(), Role::leader);
  EXPECT_GE(lab.core(2).log().last_index(), last);
  EXPECT_EQ(lab.at(2).applied.back(), "9");
}

/// The network may deliver a rejection after the acknowledgement that superseded it.
TEST(LostEntriesTest, ALateRefusalTakesNothingBack) {
  Lab lab(3);
  lab.elect(1);
  ASSERT_TRUE(lab.propose(1, "x"));
  lab.run(200);
  const Index match = lab.core(1).progress(node(3))->match();
  AppendReply late;
  late.prev_index = match;
  late.hint_index = match - 1;
  late.hint_term = lab.core(1).term();
  lab.core(1).step(message(3, 1, lab.core(1).term(), late));
  EXPECT_EQ(lab.core(1).progress(node(3))->match(), match);
  EXPECT_EQ(lab.core(1).refused(Refusal::lost_entries), 0u);
}

/// All of it is gone, and the leader's log does not reach back so far.
TEST(LostEntriesTest, AMemberThatLostMoreThanTheLogHoldsGetsASnapshot) {
  Lab lab(3);
  lab.elect(1);
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(lab.propose(1, "x"));
  lab.run(300);
  lab.core(1).compact(lab.core(1).applied_index());
  lose_behind(lab, 3, 2);
  lab.run(300);
  EXPECT_EQ(lab.at(1).snapshots.size(), 1u);
}

}  // namespace
}  // namespace warren::raft::testing
