// Claims about elections. Sections are those of the Raft thesis.
#include "lab.h"

namespace warren::raft::testing {
namespace {

TEST(ElectionTest, AClusterElectsExactlyOneLeader) {  // 3.4
  for (int size : {1, 2, 3, 5, 7}) {
    Lab lab(size);
    lab.run(3'000);
    EXPECT_EQ(lab.leader_count(), 1) << size;
  }
}

TEST(ElectionTest, TheLeaderKeepsItsTermWhileAllIsWell) {  // 3.4
  Lab lab(3);
  lab.elect(1);
  Term term = lab.core(1).term();
  lab.run(20'000);
  EXPECT_EQ(lab.core(1).role(), Role::leader);
  EXPECT_EQ(lab.core(1).term(), term);
}

TEST(ElectionTest, AVoterVotesOncePerTerm) {  // 3.4, election safety
  Lab lab(3);
  lab.core(1).step(message(2, 1, 5, Vote{1, 1, false}));
  lab.core(1).step(message(3, 1, 5, Vote{1, 1, false}));
  lab.collect(lab.at(1));
  ASSERT_EQ(lab.at(1).held.size(), 2u);
  EXPECT_TRUE(std::get<VoteReply>(lab.at(1).held[0].message.payload).granted);
  EXPECT_FALSE(std::get<VoteReply>(lab.at(1).held[1].message.payload).granted);
}

TEST(ElectionTest, AVoteSurvivesACrash) {  // 3.4, 3.8
  Lab lab(3);
  lab.core(1).step(message(2, 1, 5, Vote{1, 1, false}));
  lab.collect(lab.at(1));
  lab.sync_one(lab.at(1));
  lab.crash(1);
  lab.core(1).step(message(3, 1, 5, Vote{1, 1, false}));
  lab.collect(lab.at(1));
  EXPECT_FALSE(std::get<VoteReply>(lab.wire.back().payload).granted);
}

TEST(ElectionTest, NoVoteLeavesBeforeItIsDurable) {  // B.9-5
  Lab lab(3);
  lab.core(1).step(message(2, 1, 5, Vote{1, 1, false}));
  lab.collect(lab.at(1));
  EXPECT_TRUE(lab.wire.empty());
  lab.sync_one(lab.at(1));
  EXPECT_EQ(lab.wire.size(), 1u);
}

TEST(ElectionTest, ACandidateCountsItsOwnVoteOnlyOnceDurable) {  // B.9-5
  Lab lab(2);
  lab.at(1).disc_holds = true;
  lab.core(1).stand();
  lab.settle();
  EXPECT_EQ(lab.core(1).role(), Role::candidate);
  lab.at(1).disc_holds = false;
  lab.settle();
  EXPECT_EQ(lab.core(1).role(), Role::leader);
}

/// Nobody else hears of the term before its first entry is on the disc.
TEST(ElectionTest, AMemberAloneWritesItsVoteWithItsFirstEntry) {
  Lab lab(1);
  lab.at(1).disc_holds = true;
  lab.run(3'000);
  EXPECT_FALSE(lab.core(1).effective());
  EXPECT_EQ(lab.at(1).unwritten.size(), 1U);
  lab.at(1).disc_holds = false;
  lab.run(20);
  EXPECT_TRUE(lab.core(1).effective());
}

TEST(ElectionTest, ALogThatIsBehindGetsNoVote) {  // 3.6.1
  Lab lab(3);
  lab.elect(1);
  ASSERT_TRUE(lab.propose(1, "x"));
  lab.settle();
  lab.core(2).peer_suspected(NodeId(1), 1'000);
  Term term = lab.core(2).term() + 1;
  lab.core(2).step(message(3, 2, term, Vote{1, 1, false}));
  lab.collect(lab.at(2));
  ASSERT_FALSE(lab.at(2).held.empty());
  EXPECT_FALSE(std::get<VoteReply>(lab.at(2).held.back().message.payload).granted);
}

TEST(ElectionTest, PreVoteChangesNothingAtTheReceiver) {  // 9.6, B.9-9
  Lab lab(3);
  Term term = lab.core(1).term();
  lab.core(1).step(message(2, 1, 1, PreVote{9, 5, 5}));
  EXPECT_EQ(lab.core(1).term(), term);
  EXPECT_EQ(lab.core(1).vote(), kNoNode);
  EXPECT_EQ(lab.core(1).role(), Role::follower);
  lab.collect(lab.at(1));
  EXPECT_TRUE(lab.at(1).unwritten.empty());
  EXPECT_TRUE(std::get<PreVoteReply>(lab.wire.back().payload).granted);
}

TEST(ElectionTest, AnIsolatedMemberDoesNotRaiseItsTerm) {  // 9.6
  Lab lab(3);
  lab.elect(1);
  Term term = lab.core(1).term();
  lab.isolate(3);
  lab.run(10'000);
  EXPECT_EQ(lab.core(3).term(), term);
  lab.heal();
  lab.run(1'000);
  EXPECT_EQ(lab.core(1).role(), Role::leader);
  EXPECT_EQ(lab.core(1).term(), term);
}

TEST(ElectionTest, WhoHearsALeaderSupportsNobodyElse) {  // 4.2.3
  Lab lab(3);
  lab.elect(1);
  Term term = lab.core(2).term();
  lab.core(2).step(message(3, 2, term + 7, Vote{100, term + 6, false}));
  EXPECT_EQ(lab.core(2).term(), term) << "a disruptive member moved the term";
  lab.core(2).step(message(3, 2, term, PreVote{term + 1, 100, term}));
  lab.collect(lab.at(2));
  EXPECT_FALSE(std::get<PreVoteReply>(lab.wire.back().payload).granted);
}

TEST(ElectionTest, ALeaderWithoutAMajorityStepsDown) {  // 6.2
  Lab lab(5);
  lab.elect(1);
  lab.cut(1, 2), lab.cut(1, 3), lab.cut(1, 4);
  lab.run(1'000);
  EXPECT_NE(lab.core(1).role(), Role::leader);
}

TEST(ElectionTest, TheLeaseEndsBeforeAnotherCanBeElected) {  // 6.4.1
  Lab lab(3);
  lab.elect(1);
  ASSERT_TRUE(lab.core(1).lease_valid(lab.now));
  lab.isolate(1);
  while (lab.core(2).role() != Role::leader && lab.core(3).role() != Role::leader) {
    ASSERT_LT(lab.now, 60'000);
    lab.run(10);
  }
  EXPECT_FALSE(lab.core(1).lease_valid(lab.now));
}

TEST(ElectionTest, LeadershipIsHandedOverWithoutATimeout) {  // 3.10
  Lab lab(3);
  lab.elect(1);
  ASSERT_TRUE(lab.core(1).transfer(NodeId(3)));
  EXPECT_FALSE(lab.propose(1, "refused meanwhile"));
  lab.settle();
  EXPECT_EQ(lab.core(3).role(), Role::leader);
  EXPECT_EQ(lab.core(1).role(), Role::follower);
  EXPECT_TRUE(lab.core(3).progress(NodeId(1))->is_predecessor());
  EXPECT_FALSE(lab.core(3).progress(NodeId(2))->is_predecessor());
}

TEST(ElectionTest, ALeaderHandsOverWhenItsProposalsAreCommitted) {
  Lab lab(3);
  lab.elect(1);
  lab.at(1).disc_holds = lab.at(2).disc_holds = true;
  const auto index = lab.propose(1, "last");
  ASSERT_TRUE(index);
  ASSERT_TRUE(lab.core(1).transfer(NodeId(3), /*disc_stalls=*/true));
  lab.settle();
  EXPECT_EQ(lab.core(1).role(), Role::leader) << "the heir alone has it on disc";
  lab.at(2).disc_holds = false;  // the leader's own disc need not answer
  lab.settle();
  EXPECT_EQ(lab.core(3).role(), Role::leader);
  EXPECT_GE(lab.core(1).commit_index(), *index);
}

TEST(ElectionTest, ALeaderHandsOverWhenItCanApplyItsProposals) {
  Lab lab(3);
  lab.elect(1);
  lab.at(1).disc_holds = true;
  const auto index = lab.propose(1, "last");
  ASSERT_TRUE(index);
  ASSERT_TRUE(lab.core(1).transfer(NodeId(3)));
  lab.settle();
  EXPECT_EQ(lab.core(1).commit_index(), *index);
  EXPECT_EQ(lab.core(1).role(), Role::leader) << "its own disc is slower than the others";
  lab.at(1).disc_holds = false;
  lab.settle();
  EXPECT_EQ(lab.core(3).role(), Role::leader);
}

TEST(ElectionTest, AFailedHandOverIsCalledOff) {  // 3.10
  Lab lab(3);
  lab.elect(1);
  lab.isolate(3);
  ASSERT_TRUE(lab.core(1).transfer(NodeId(3)));
  lab.run(600);
  EXPECT_TRUE(lab.propose(1, "accepted again"));
}

TEST(ElectionTest, AMemberThatForgetsNeitherVotesNorLeads) {
  Options options;
  options.may_vote = false;
  Lab lab(3, 0, options);
  lab.run(5'000);
  EXPECT_EQ(lab.leader_count(), 0);
  EXPECT_EQ(lab.core(1).term(), 1u);
}

TEST(ElectionTest, ElectedIsNotYetEffective) {  // 6.4, B.9-2
  Lab lab(3);
  lab.elect(1);
  lab.isolate(1);
  lab.run(900);
  lab.heal();
  lab.at(1).disc_holds = lab.at(2).disc_holds = lab.at(3).disc_holds = false;
  lab.elect(2);
  EXPECT_TRUE(lab.core(2).effective());
  lab.at(1).disc_holds = lab.at(2).disc_holds = lab.at(3).disc_holds = true;
  EXPECT_FALSE(lab.core(1).effective());
}

TEST(ElectionTest, ASuspectedLeaderIsReplacedAfterTheGivenDelay) {
  Lab lab(3);
  lab.elect(1);
  lab.isolate(1);
  lab.core(2).peer_suspected(NodeId(1), 20);
  lab.core(3).peer_suspected(NodeId(1), 60);
  lab.run(50);
  EXPECT_EQ(lab.core(2).role(), Role::leader);
}

/// A leader that is heard is not stood against; who was not heard asks again.
TEST(ElectionTest, WhoKnowsThatNobodyLeadsStandsAtOnce) {
  Lab lab(3);
  lab.isolate(1);
  lab.core(1).stand();
  lab.run(10);
  EXPECT_EQ(lab.core(1).role(), Role::pre_candidate);
  lab.heal();
  lab.core(1).stand();
  lab.run(30);
  EXPECT_EQ(lab.core(1).role(), Role::leader);
  const Term term = lab.core(1).term();
  lab.core(2).stand();
  lab.run(30);
  EXPECT_EQ(lab.core(1).role(), Role::leader);
  EXPECT_EQ(lab.core(1).term(), term);
}

/// The others hear a leader, and vote all the same: it is the one that asks.
TEST(ElectionTest, ALeaderBeginsAnotherTerm) {
  Lab lab(3);
  lab.elect(1);
  const Term term = lab.core(1).term();
  lab.isolate(1);
  ASSERT_TRUE(lab.core(1).propose(term, {Slice::of("on its way")}));
  lab.heal();
  lab.core(1).stand();
  EXPECT_FALSE(lab.core(1).effective());
  lab.run(30);
  EXPECT_TRUE(lab.core(1).effective());
  EXPECT_EQ(lab.core(1).term(), term + 1);
  EXPECT_EQ(lab.core(1).applied_index(), lab.core(1).log().last_index());
}

/// On a network whose heartbeats come late now and then, a pause is no death: neither side gives
/// up.
TEST(ElectionTest, ABadNetworkIsGivenMoreTime) {
  Lab lab(3);
  lab.elect(1);
  lab.settle();
  for (int id : {1, 2, 3}) lab.at(id).liveness.patience = 2'000;
  const Term term = lab.core(1).term();
  lab.isolate(1);
  lab.run(1'500);
  EXPECT_EQ(lab.core(1).role(), Role::leader);
  EXPECT_FALSE(lab.core(1).lease_valid(lab.now));
  lab.heal();
  lab.run(200);
  EXPECT_EQ(lab.core(1).role(), Role::leader);
  EXPECT_EQ(lab.core(1).term(), term);
  lab.isolate(1);
  lab.run(6'000);
  EXPECT_NE(lab.core(1).role(), Role::leader);
  EXPECT_EQ(lab.leader_count(), 1);
}

/// TCP may stand still for seconds on a link that loses what is too much, and go on.
TEST(ElectionTest, QUE25_AFullLinkIsGivenMoreTime) {
  for (const bool full : {false, true}) {
    Lab lab(2);
    lab.elect(1);
    lab.settle();
    lab.at(1).liveness.full = full;
    lab.isolate(1);
    lab.run(3 * Options{}.quorum_ms);
    EXPECT_EQ(lab.core(1).role() == Role::leader, full);
    lab.run(6 * Options{}.quorum_ms);
    EXPECT_NE(lab.core(1).role(), Role::leader);
  }
}

/// Every answer from afar is older than the lease: then one that is as young as it can be will do.
TEST(ElectionTest, FarMembersVouchAsWellAsTheyCan) {
  Lab lab(3);
  lab.elect(1);
  lab.isolate(1);
  const Millis last = lab.now;
  lab.now = last + Options{}.lease_ms + 150;
  EXPECT_FALSE(lab.core(1).vouched_for(lab.now));
  lab.at(1).liveness.round_trip = 400;
  EXPECT_TRUE(lab.core(1).vouched_for(lab.now));
  EXPECT_FALSE(lab.core(1).lease_valid(lab.now));
  EXPECT_FALSE(lab.core(1).vouched_for(last + 400 + 2 * Options{}.heartbeat_ms + 1));
  EXPECT_FALSE(lab.core(2).vouched_for(lab.now)) << "does not lead";
}

/// The core's own time stands still between its ticks; whoever asks for the lease does not.
TEST(ElectionTest, TheLeaseEndsWithoutATick) {  // 6.4.1
  Lab lab(3);
  lab.elect(1);
  ASSERT_TRUE(lab.core(1).lease_valid(lab.now));
  EXPECT_TRUE(lab.core(1).lease_valid(lab.now - 50)) << "time does not go back";
  EXPECT_FALSE(lab.core(1).lease_valid(lab.now + Options{}.lease_ms + 1));
}

TEST(ElectionTest, NodeHeartbeatsStandForTheGroups) {
  Options options;
  options.quiet = true;
  Lab lab(3, 0, options);
  lab.elect(1);
  lab.settle();
  std::size_t messages = 0;
  for (int i = 0; i < 500; ++i) {
    lab.now += 10;
    for (int id : {2, 3}) {
      lab.at(1).liveness.confirmed[NodeId(static_cast<std::uint64_t>(id))] = lab.now;
      lab.at(id).liveness.heard[NodeId(1)] = lab.now;
    }
    for (auto& [id, m] : lab.members) m.core->tick(lab.now), lab.collect(m);
    messages += lab.wire.size();
    lab.settle();
  }
  EXPECT_LE(messages, 4u);
  EXPECT_TRUE(lab.core(1).lease_valid(lab.now));
  for (int id : {1, 2, 3}) EXPECT_TRUE(lab.core(id).rests(lab.now)) << id;
  for (int id : {1, 2, 3})
    EXPECT_FALSE(lab.core(id).rests(lab.now + 2 * options.heartbeat_ms)) << id;
  ASSERT_TRUE(lab.core(1).propose(lab.core(1).term(), {Slice::of("a")}));
  EXPECT_FALSE(lab.core(1).rests(lab.now)) << "the others have to hear of it";
}

/// Its timer is over for long, since nobody looked at it: it waits for its turn all the same.
TEST(ElectionTest, AMemberThatRestedStandsAfterTheGivenDelay) {
  Options options;
  options.quiet = true;
  Lab lab(3, 0, options);
  lab.elect(1);
  lab.settle();
  lab.isolate(1);
  lab.now += 5'000;
  lab.core(2).tick(lab.now);
  EXPECT_EQ(lab.core(2).role(), Role::follower) << "its leader may speak for itself first";
  lab.now += 5'000;
  lab.core(2).peer_suspected(NodeId(1), 40, lab.now);
  EXPECT_EQ(lab.core(2).role(), Role::follower);
  lab.core(2).tick(lab.now + 39);
  EXPECT_EQ(lab.core(2).role(), Role::follower);
  lab.core(2).tick(lab.now + 40);
  EXPECT_EQ(lab.core(2).role(), Role::pre_candidate);
}

}  // namespace
}  // namespace warren::raft::testing
