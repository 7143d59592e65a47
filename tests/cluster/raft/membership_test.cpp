// Claims about membership and snapshots. Sections of the Raft thesis.
#include "lab.h"

namespace warren::raft::testing {
namespace {

NodeId node(std::uint64_t id) { return NodeId(id); }

/// Carries a snapshot as a shell would: one chunk, stored at once.
void stream(Lab& lab, int from, int to) {
  Member& leader = lab.at(from);
  LogBase base = describe(lab.core(from), lab.core(from).applied_index());
  lab.deliver(message(from, to, lab.core(from).term(),
                      SnapshotChunk{1, 0, true, base, Slice::of("state")}));
  lab.collect(lab.at(to));
  ASSERT_EQ(lab.at(to).chunks.size(), 1u);
  lab.at(to).chunks.clear();
  lab.core(to).chunk_stored(leader.id, 1, 0);
  lab.settle();
}

TEST(MembershipTest, ALearnerReceivesEverythingAndDecidesNothing) {  // 4.2.1
  Lab lab(3, 1);
  lab.elect(1);
  ASSERT_TRUE(lab.propose(1, "x"));
  lab.run(200);
  EXPECT_EQ(lab.at(4).applied.size(), 1u);
  lab.isolate(2), lab.isolate(3);
  Index before = lab.core(1).commit_index();
  ASSERT_TRUE(lab.propose(1, "y"));
  lab.settle();
  EXPECT_EQ(lab.core(1).commit_index(), before);
  lab.run(5'000);
  EXPECT_EQ(lab.core(4).role(), Role::follower);
}

/// Else the group looks led to whoever asks this member, and an operator cannot recover it.
TEST(MembershipTest, ALearnerForgetsALeaderThatLeadsNoMore) {
  Lab lab(2, 1);
  lab.elect(1);
  ASSERT_TRUE(lab.propose(1, "x"));
  lab.run(200);
  ASSERT_EQ(lab.core(3).leader(), node(1));
  lab.isolate(2);
  lab.run(5'000);
  ASSERT_NE(lab.core(1).role(), Role::leader) << "it has no majority";
  EXPECT_EQ(lab.core(3).leader(), kNoNode);
  lab.heal();
  lab.run(5'000);
  EXPECT_NE(lab.core(3).leader(), kNoNode);
}

TEST(MembershipTest, AMemberJoinsThroughASnapshotAndThenVotes) {  // 4.2.1, 5
  Lab lab(3);
  lab.elect(1);
  ASSERT_TRUE(lab.propose(1, "x"));
  lab.settle();
  lab.add(node(4));
  ASSERT_TRUE(lab.core(1).change_config(lab.core(1).term(),
                                        make_config({node(1), node(2), node(3)}, {node(4)})));
  lab.run(300);
  ASSERT_FALSE(lab.at(1).snapshots.empty());
  stream(lab, 1, 4);
  lab.run(300);
  EXPECT_EQ(lab.core(4).log().last_index(), lab.core(1).log().last_index());
  ASSERT_TRUE(lab.core(1).change_config(lab.core(1).term(),
                                        make_config({node(1), node(2), node(3), node(4)})));
  lab.run(300);
  lab.elect(4);
  EXPECT_EQ(lab.core(4).config().voters.size(), 4u);
}

TEST(MembershipTest, OnlyOneChangeAtATime) {  // 4.1
  Lab lab(3, 1);
  lab.elect(1);
  lab.isolate(1);
  Term term = lab.core(1).term();
  ASSERT_TRUE(lab.core(1).change_config(term, make_config({node(1), node(2)}, {node(4)})));
  EXPECT_EQ(lab.core(1).change_config(term, make_config({node(1), node(2), node(3)})).error().code,
            Errc::conflict);
}

TEST(MembershipTest, ATransferToARemovedMemberTimesOutOnTheLastMember) {
  Lab lab(3);
  lab.elect(1);
  Core& leader = lab.core(1);
  ASSERT_TRUE(leader.change_config(leader.term(), make_config({node(1)})));
  ASSERT_TRUE(leader.transfer(node(2)));
  lab.settle();
  ASSERT_TRUE(leader.config().single());
  ASSERT_EQ(leader.transferee(), node(2));
  // A node ticks a group only at its deadline.
  for (const Millis end = lab.now + 60'000; leader.deadline() < end;) leader.tick(lab.now = leader.deadline());
  EXPECT_TRUE(lab.propose(1, "x"));
}

TEST(MembershipTest, NoChangeBeforeTheOwnTermCommitted) {  // 4.1, the 2015 erratum
  Lab lab(3);
  lab.elect(1);
  const Term term = lab.core(1).term() + 1;
  lab.isolate(2);  // its votes come, its entries go nowhere
  Core& next = lab.core(2);
  next.peer_suspected(node(1), 0);
  next.tick(lab.now += 1);
  next.step(message(3, 2, term - 1, PreVoteReply{term, true}));
  lab.settle();
  next.step(message(3, 2, term, VoteReply{true}));
  ASSERT_EQ(next.role(), Role::leader);
  lab.settle();
  const Config target = make_config({node(1), node(2)});
  const auto early = next.change_config(term, target);
  ASSERT_FALSE(early) << "a change of the former term may still come back";
  EXPECT_EQ(early.error().code, Errc::conflict);
  EXPECT_EQ(next.config().voters.size(), 3u);
  lab.heal();
  lab.run(300);
  ASSERT_TRUE(next.effective());
  EXPECT_TRUE(next.change_config(term, target));
}

TEST(MembershipTest, ALeaderStoresTheLossOfItsVoteBeforeTheOtherVoterGoesOnAlone) {
  Lab lab(2);
  lab.elect(1);
  lab.at(1).disc_holds = true;
  const auto before = lab.propose(1, "x");
  ASSERT_TRUE(before);
  ASSERT_TRUE(lab.core(1).change_config(lab.core(1).term(), make_config({node(2)}, {node(1)})));
  ASSERT_TRUE(lab.propose(1, "y"));
  lab.run(200);
  EXPECT_EQ(lab.core(2).log().last_index(), *before);
  lab.at(1).disc_holds = false;
  lab.settle();  // no heartbeat is needed
  EXPECT_EQ(lab.core(2).role(), Role::leader);
  EXPECT_EQ(lab.at(2).applied, (std::vector<std::string>{"x", "y"}));
}

TEST(MembershipTest, ALeaderThatLeavesSeveralVotersDoesNotWaitForItsDisc) {
  Lab lab(3);
  lab.elect(1);
  lab.at(1).disc_holds = true;
  ASSERT_TRUE(lab.core(1).change_config(lab.core(1).term(), make_config({node(2), node(3)})));
  lab.settle();
  EXPECT_FALSE(lab.core(2).config().is_voter(node(1)));
}

TEST(MembershipTest, ACutTailTakesItsMembershipWithIt) {  // 4.1, B.9-10
  Lab lab(3);
  lab.elect(1);
  lab.isolate(1);
  ASSERT_TRUE(lab.core(1).change_config(lab.core(1).term(), make_config({node(1), node(2)})));
  EXPECT_EQ(lab.core(1).config().voters.size(), 2u) << "in force as soon as it is in the log";
  lab.run(1'000);
  lab.elect(3);
  lab.heal();
  lab.run(1'000);
  EXPECT_EQ(lab.core(1).config().voters.size(), 3u);
}

TEST(MembershipTest, TwoServersChangeAtOnceThroughAJointMembership) {  // 4.3
  Lab lab(3);
  lab.elect(1);
  lab.add(node(4), LogBase{1, 1, {}, 1});
  lab.add(node(5), LogBase{1, 1, {}, 1});
  Config target = make_config({node(1), node(4), node(5)});
  ASSERT_TRUE(lab.core(1).change_config(lab.core(1).term(), target));
  EXPECT_TRUE(lab.core(1).config().joint());
  lab.run(500);
  EXPECT_EQ(lab.core(1).config(), target);
  EXPECT_FALSE(lab.core(1).config_pending());
  lab.isolate(2), lab.isolate(3);
  ASSERT_TRUE(lab.propose(1, "with the new majority"));
  lab.run(300);
  EXPECT_EQ(lab.at(4).applied.size(), 1u);
}

TEST(MembershipTest, AJointMembershipNeedsBothMajorities) {  // 4.3
  const Config target = make_config({node(1), node(4), node(5)});
  for (const auto& away : {std::pair{2, 3}, std::pair{4, 5}}) {
    Lab lab(3, 2);
    lab.elect(1);
    lab.isolate(away.first), lab.isolate(away.second);
    const Index before = lab.core(1).commit_index();
    ASSERT_TRUE(lab.core(1).change_config(lab.core(1).term(), target));
    ASSERT_TRUE(lab.core(1).config().joint());
    lab.run(300);
    ASSERT_TRUE(lab.core(1).config().joint()) << away.first << " and " << away.second << " are a majority";
    const Index joint = lab.core(1).log().last_index();
    for (const int there : {2, 3, 4, 5}) {
      const bool gone = there == away.first || there == away.second;
      EXPECT_EQ(lab.core(1).progress(node(there))->match(), gone ? before : joint) << there;
    }
    EXPECT_EQ(lab.core(1).commit_index(), before);
    lab.heal();
    lab.run(500);
    EXPECT_EQ(lab.core(1).config(), target);
    EXPECT_FALSE(lab.core(1).config_pending());
  }
}

TEST(MembershipTest, ALeaderThatLeavesOneMemberBehindKeepsItsTimer) {
  Lab lab(2);
  lab.elect(1);
  lab.isolate(2);
  ASSERT_TRUE(lab.core(1).change_config(lab.core(1).term(), make_config({node(2)})));
  lab.settle();
  ASSERT_TRUE(lab.core(1).config().single());
  EXPECT_LT(lab.core(1).deadline(), std::numeric_limits<Millis>::max()) << "it must send the entry again";
  lab.heal();
  lab.run(1'500);
  EXPECT_EQ(lab.core(2).role(), Role::leader);
}

TEST(MembershipTest, ARemovedLeaderCommitsItsRemovalAndGoes) {  // 4.2.2
  Lab lab(3);
  lab.elect(1);
  ASSERT_TRUE(lab.core(1).change_config(lab.core(1).term(), make_config({node(2), node(3)})));
  lab.run(1'500);
  EXPECT_EQ(lab.core(1).role(), Role::follower);
  EXPECT_EQ(lab.leader_count(), 1);
  EXPECT_EQ(lab.core(2).config().voters.size(), 2u);
}

TEST(MembershipTest, ARemovedMembersAnswersDoNotCount) {  // B.9-11
  Lab lab(3);
  lab.elect(1);
  ASSERT_TRUE(lab.core(1).change_config(lab.core(1).term(), make_config({node(1), node(2)})));
  lab.run(300);
  lab.isolate(2);
  Index before = lab.core(1).commit_index();
  ASSERT_TRUE(lab.propose(1, "x"));
  lab.core(1).step(message(3, 1, lab.core(1).term(), AppendReply{true, before + 1, 0, 0, 0, 0, {}}));
  lab.settle();
  EXPECT_EQ(lab.core(1).commit_index(), before);
  EXPECT_EQ(lab.core(1).refused(Refusal::not_member), 1u);
}

TEST(SnapshotTest, AMemberBehindTheLogsStartGetsASnapshot) {  // 5
  Lab lab(3);
  lab.elect(1);
  lab.isolate(3);
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(lab.propose(1, "x"));
  lab.run(100);
  lab.core(1).compact(lab.core(1).applied_index());
  lab.at(1).snapshots.clear();
  lab.heal();
  lab.run(700);
  ASSERT_EQ(lab.at(1).snapshots.size(), 1u);
  stream(lab, 1, 3);
  ASSERT_TRUE(lab.propose(1, "behind the snapshot"));
  lab.run(300);
  EXPECT_EQ(lab.at(3).applied, std::vector<std::string>{"behind the snapshot"});
  lab.crash(3);
  EXPECT_EQ(lab.core(3).log().base_index(), lab.at(3).durable_base.index);
}

/// Others are told what a member has carried out, and send clients to it.
TEST(SnapshotTest, WhatASnapshotHoldsIsAppliedOnceItIsRestored) {
  Lab lab(3);
  LogBase base{50, 4, make_config({node(1), node(2), node(3)}), 1};
  Member& m = lab.at(2);
  m.disc_holds = true;
  lab.core(2).step(message(1, 2, 5, SnapshotChunk{1, 0, true, base, Slice::of("state")}));
  lab.collect(m);
  lab.core(2).chunk_stored(node(1), 1, 0);
  lab.settle();
  ASSERT_EQ(lab.core(2).log().base_index(), 50u);
  EXPECT_EQ(lab.core(2).applied_index(), 1u) << "the switch is not on disc, the machine is the old one";
  m.disc_holds = false;
  lab.settle();
  EXPECT_EQ(lab.core(2).applied_index(), 50u);
}

TEST(SnapshotTest, ALearnerThatForgotEverythingIsServedAgain) {
  Lab lab(3, 1);
  lab.elect(1);
  for (int i = 0; i < 5; ++i) ASSERT_TRUE(lab.propose(1, "x"));
  lab.run(200);
  Index last = lab.core(1).log().last_index();
  ASSERT_EQ(lab.core(1).progress(node(4))->match(), last);
  lab.forget(4);
  lab.run(500);  // nobody says that it restarted: it refuses what it had acknowledged
  ASSERT_FALSE(lab.at(1).snapshots.empty());
  stream(lab, 1, 4);
  ASSERT_TRUE(lab.propose(1, "y"));
  lab.run(300);
  EXPECT_EQ(lab.core(4).log().last_index(), last + 1);
  EXPECT_EQ(lab.core(1).progress(node(4))->match(), last + 1);
}

TEST(SnapshotTest, WhatAVoterAcknowledgedOutlivesItsRestart) {
  Lab lab(3);
  lab.elect(1);
  ASSERT_TRUE(lab.propose(1, "x"));
  lab.run(200);
  Index match = lab.core(1).progress(node(2))->match();
  lab.crash(2);
  lab.core(1).peer_restarted(node(2));
  EXPECT_EQ(lab.core(1).progress(node(2))->match(), match);
  ASSERT_TRUE(lab.propose(1, "y"));
  lab.run(300);
  EXPECT_EQ(lab.at(2).applied.back(), "y");
}

TEST(SnapshotTest, SeveralChunksAreOnTheWayAtOnce) {
  Lab lab(3);
  LogBase base{50, 4, make_config({node(1), node(2), node(3)}), 1};
  auto chunk = [&](std::uint64_t number, bool last) {
    lab.core(2).step(message(1, 2, 5, SnapshotChunk{1, number, last, base, Slice::of("part")}));
  };
  for (std::uint64_t i = 0; i < 4; ++i) chunk(i, i == 3);
  lab.collect(lab.at(2));
  EXPECT_EQ(lab.at(2).chunks.size(), 4u);
  chunk(4, false);
  chunk(2, false);
  lab.collect(lab.at(2));
  EXPECT_EQ(lab.at(2).chunks.size(), 4u) << "behind the last, or again";
  lab.core(2).chunk_stored(node(1), 1, 1);
  for (std::uint64_t i = 0; i < 3; ++i) lab.core(2).chunk_stored(node(1), 1, i);
  EXPECT_EQ(lab.core(2).log().base_index(), 1u);
  lab.core(2).chunk_stored(node(1), 1, 3);
  EXPECT_EQ(lab.core(2).log().base_index(), 50u);
}

/// The leader was silent for a moment while the disc was busy: what was written in it is not asked for again.
TEST(SnapshotTest, APieceStoredByWhoIsAboutToStandCounts) {
  Lab lab(3);
  LogBase base{50, 4, make_config({node(1), node(2), node(3)}), 1};
  auto chunk = [&](std::uint64_t number, bool last) {
    lab.core(2).step(message(1, 2, 5, SnapshotChunk{1, number, last, base, Slice::of("part")}));
  };
  chunk(0, false);
  chunk(1, true);
  lab.collect(lab.at(2));
  lab.sync_one(lab.at(2));  // the leader's term
  lab.core(2).peer_suspected(node(1), 0);
  lab.core(2).tick(lab.now += 1);
  ASSERT_EQ(lab.core(2).role(), Role::pre_candidate);
  lab.core(2).chunk_stored(node(1), 1, 0);
  lab.core(2).chunk_stored(node(1), 1, 1);
  EXPECT_EQ(lab.core(2).log().base_index(), 1u) << "it stands with its old log";
  chunk(1, true);  // heard again: stored once more, so that the whole is judged before it replaces anything
  lab.core(2).chunk_stored(node(1), 1, 1);
  EXPECT_EQ(lab.core(2).log().base_index(), 50u);
}

TEST(SnapshotTest, AnInterruptedSnapshotGoesOnWhereItsDiscStands) {
  Lab lab(3);
  LogBase base{50, 4, make_config({node(1), node(2), node(3)}), 1};
  Member& m = lab.at(2);
  m.durable_hard.term = 5;
  m.staged = StagedSnapshot{node(1), 5, 1, 3, base};
  lab.crash(2);
  auto chunk = [&](std::uint64_t number, bool last) {
    lab.core(2).step(message(1, 2, 5, SnapshotChunk{1, number, last, base, Slice::of("part")}));
    lab.collect(m);
  };
  chunk(1, false);
  ASSERT_TRUE(m.chunks.empty());
  ASSERT_FALSE(lab.wire.empty());
  EXPECT_EQ(std::get<SnapshotReply>(lab.wire.back().payload).next, 3u);
  chunk(3, true);
  ASSERT_EQ(m.chunks.size(), 1u);
  lab.core(2).chunk_stored(node(1), 1, 3);
  EXPECT_EQ(lab.core(2).log().base_index(), 50u);
  m.staged->next = 4;
  lab.crash(2);
  chunk(3, true);
  ASSERT_EQ(m.chunks.size(), 2u) << "the last one again, for who judges the whole";
  EXPECT_EQ(lab.core(2).log().base_index(), 1u);
  lab.core(2).chunk_stored(node(1), 1, 3);
  EXPECT_EQ(lab.core(2).log().base_index(), 50u) << "all of it was on disc before the crash";
  m.staged->term = 4;
  lab.crash(2);
  chunk(3, true);
  EXPECT_EQ(std::get<SnapshotReply>(lab.wire.back().payload).next, 0u) << "of a leader that is gone";
}

TEST(MembershipTest, TheLeaderOfTwoMayLeave) {  // 4.2.2 with the smallest majority
  Lab lab(2);
  lab.elect(1);
  ASSERT_TRUE(lab.core(1).change_config(lab.core(1).term(), make_config({node(2)})));
  lab.run(1'500);
  EXPECT_EQ(lab.core(2).role(), Role::leader);
  EXPECT_TRUE(lab.core(2).effective());
  EXPECT_EQ(lab.core(1).role(), Role::follower);
  lab.isolate(1);
  ASSERT_TRUE(lab.propose(2, "alone"));
  lab.run(100);
  EXPECT_EQ(lab.at(2).applied.back(), "alone");
}

TEST(MembershipTest, WhoIsLeftOutStillStandsUntilThatIsCommitted) {  // 4.2.2
  Lab lab(2);
  lab.elect(1);
  for (std::uint64_t id : {3, 4}) lab.add(node(id), LogBase{1, 1, {}, 1});
  // The joint membership commits; the one behind it, without 1, reaches only the disc of 1.
  ASSERT_TRUE(lab.core(1).change_config(lab.core(1).term(), make_config({node(2), node(3), node(4)})));
  for (int i = 0; i < 1'000 && lab.core(1).config().joint(); ++i) {
    lab.collect(lab.at(1));
    while (!lab.at(1).unwritten.empty()) lab.sync_one(lab.at(1)), lab.collect(lab.at(1));
    if (!lab.core(1).config().joint()) break;
    if (lab.wire.empty()) {  // new members are probed with the next heartbeat
      lab.now += 10;
      lab.core(1).tick(lab.now);
      continue;
    }
    Message next = std::move(lab.wire.front());
    lab.wire.pop_front();
    Member& to = lab.at(static_cast<int>(next.to.value));
    lab.deliver(std::move(next));
    lab.collect(to);
    while (!to.unwritten.empty()) lab.sync_one(to), lab.collect(to);
  }
  ASSERT_FALSE(lab.core(1).config().joint());
  lab.wire.clear();
  while (!lab.at(1).unwritten.empty()) lab.sync_one(lab.at(1));
  for (int id = 1; id <= 4; ++id) lab.crash(id);
  lab.wire.clear();
  ASSERT_TRUE(lab.core(2).config().joint());
  ASSERT_FALSE(lab.core(1).config().is_voter(node(1)));
  lab.run(4'000);
  EXPECT_EQ(lab.leader_count(), 1) << "2 needs the vote of 1, whose log is ahead";
  EXPECT_EQ(lab.core(2).config(), make_config({node(2), node(3), node(4)}));
  EXPECT_NE(lab.core(1).role(), Role::leader);
}

TEST(MembershipTest, TwoVotersNeedEachOther) {
  Lab lab(2);
  lab.elect(1);
  lab.isolate(1);
  ASSERT_TRUE(lab.propose(1, "x"));
  EXPECT_TRUE(lab.core(1).lease_valid(lab.now));
  lab.run(310);
  EXPECT_FALSE(lab.core(1).lease_valid(lab.now));
  lab.run(5'000);
  EXPECT_EQ(lab.leader_count(), 0) << "half is no majority";
  Term before = std::max(lab.core(1).term(), lab.core(2).term());
  lab.heal();
  lab.run(1'700);
  EXPECT_EQ(lab.leader_count(), 1);
  EXPECT_LE(std::max(lab.core(1).term(), lab.core(2).term()), before + 2) << "pre-votes cost no terms";
  EXPECT_EQ(lab.at(2).applied, std::vector<std::string>{"x"}) << "only the holder of x can win";
}

TEST(MembershipTest, OfTwoOneMayHandItsVoteOverWhateverTheDiscsKeep) {  // 4.2.2, power lost to both
  for (const bool on_leader : {false, true}) {
    SCOPED_TRACE(on_leader ? "the entry is on the leader's disc alone" : "on the other's alone");
    Lab lab(2);
    lab.elect(1);
    lab.at(on_leader ? 2 : 1).disc_holds = true;
    ASSERT_TRUE(lab.core(1).change_config(lab.core(1).term(), make_config({node(1)}, {node(2)})));
    lab.settle();
    lab.at(1).disc_holds = lab.at(2).disc_holds = false;
    lab.crash(1), lab.crash(2);
    lab.wire.clear();
    lab.run(4'000);
    EXPECT_EQ(lab.leader_count(), 1);
    ASSERT_EQ(lab.core(1).role(), Role::leader);
    EXPECT_EQ(lab.core(1).config(), make_config({node(1)}, {node(2)}));
    lab.crash(2);  // started alone, it waits
    lab.isolate(2);
    lab.run(4'000);
    EXPECT_NE(lab.core(2).role(), Role::leader);
  }
}

TEST(MembershipTest, OfTwoOneGoesOnWithoutTheOtherWhenToldTo) {
  Lab lab(2);
  lab.elect(2);
  ASSERT_TRUE(lab.propose(2, "both"));
  lab.settle();
  lab.isolate(2);
  ASSERT_TRUE(lab.propose(2, "only there"));
  lab.run(3'000);
  EXPECT_EQ(lab.leader_count(), 0);
  ASSERT_TRUE(lab.core(1).go_on_alone());
  lab.run(100);
  EXPECT_TRUE(lab.core(1).effective());
  EXPECT_EQ(lab.core(1).config(), make_config({node(1)}, {node(2)}));
  ASSERT_TRUE(lab.propose(1, "alone"));
  lab.run(100);
  EXPECT_EQ(lab.at(1).applied, (std::vector<std::string>{"both", "alone"}));
  lab.crash(1);
  lab.run(1'000);
  EXPECT_EQ(lab.core(1).role(), Role::leader) << "and after a restart";
  lab.heal();
  lab.run(2'000);
  EXPECT_EQ(lab.at(2).applied, lab.at(1).applied) << "what was never confirmed is gone";
  EXPECT_FALSE(lab.core(2).go_on_alone()) << "it only listens";
  EXPECT_FALSE(lab.core(1).go_on_alone());
  EXPECT_FALSE(Lab(3).core(1).go_on_alone()) << "the two others may have agreed without it";
}

/// The other one took its vote over while this one was away, and needed nobody to agree since.
TEST(MembershipTest, WhoHeardOfMoreThanItHasDoesNotGoOnAlone) {
  Lab lab(2);
  lab.elect(2);
  ASSERT_TRUE(lab.propose(2, "both"));
  lab.settle();
  lab.isolate(1);
  Core& other = lab.core(2);
  ASSERT_TRUE(other.change_config(other.term(), make_config({node(2)}, {node(1)})));
  ASSERT_TRUE(lab.propose(2, "confirmed"));
  lab.settle();
  EXPECT_EQ(lab.at(2).applied.back(), "confirmed");
  lab.crash(1);
  const Index last = other.log().last_index();
  lab.heal();
  lab.deliver({node(2), node(1), other.term(), Append{last, other.log().last_term(), last, other.commit_index(), {}, {}}});
  lab.isolate(1);
  lab.run(3'000);
  EXPECT_EQ(lab.core(1).config(), make_config({node(1), node(2)})) << "it knows no better";
  EXPECT_FALSE(lab.core(1).go_on_alone());
}

TEST(SnapshotTest, ASnapshotNeverDiscardsEntriesThatAgreeWithIt) {  // 5.2, restart with old commit
  Lab lab(3);
  lab.core(2).step(message(1, 2, 2, append(1, 1, 1, {data(2, 2, "a"), data(3, 2, "b")})));
  lab.settle();
  LogBase base{2, 2, make_config({node(1), node(2), node(3)}), 1};
  lab.core(2).step(message(1, 2, 2, SnapshotChunk{1, 0, true, base, {}}));
  EXPECT_EQ(lab.core(2).log().last_index(), 3u) << "entry 3 was acknowledged";
  EXPECT_EQ(lab.core(2).commit_index(), 2u);
}

TEST(SnapshotTest, TheOldLogCountsUntilTheSwitchIsDurable) {  // B.9-6
  Lab lab(3);
  LogBase base{50, 4, make_config({node(1), node(2), node(3)}), 1};
  lab.core(2).step(message(1, 2, 5, SnapshotChunk{1, 0, false, base, Slice::of("part")}));
  lab.settle();
  EXPECT_EQ(lab.core(2).log().last_index(), 1u);
  lab.core(2).peer_suspected(NodeId(1), 10);
  lab.run(20);
  bool asked = false;
  for (auto& [id, m] : lab.members) asked |= m.core->leader() == node(2);
  EXPECT_TRUE(asked) << "its right to stand with its old log remains";
  EXPECT_EQ(lab.core(2).log().base_index(), 1u);
}

TEST(SnapshotTest, ChunksOfAnOlderTransferAreIgnored) {
  Lab lab(3);
  LogBase base{50, 4, make_config({node(1), node(2), node(3)}), 1};
  lab.core(2).step(message(1, 2, 5, SnapshotChunk{1, 0, false, base, {}}));
  lab.core(2).chunk_stored(node(1), 1, 0);
  lab.core(2).step(message(1, 2, 5, SnapshotChunk{2, 0, false, base, {}}));
  lab.core(2).chunk_stored(node(1), 1, 0);
  lab.core(2).step(message(1, 2, 5, SnapshotChunk{1, 1, true, base, {}}));
  lab.core(2).chunk_stored(node(1), 1, 1);
  EXPECT_EQ(lab.core(2).log().base_index(), 1u);
}

}  // namespace
}  // namespace warren::raft::testing
