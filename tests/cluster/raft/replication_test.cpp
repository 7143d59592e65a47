// Claims about replication, commit, reads and damage from peers. Sections of the Raft thesis.
#include "lab.h"

namespace warren::raft::testing {
namespace {

TEST(ReplicationTest, ACommittedEntryReachesEveryMember) {  // 3.5
  Lab lab(3);
  lab.elect(1);
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(lab.propose(1, std::to_string(i)));
  lab.run(300);
  for (auto& [id, m] : lab.members) {
    ASSERT_EQ(m.applied.size(), 20u) << id;
    EXPECT_EQ(m.applied[19], "19");
  }
}

/// A term once taken over stays: the highest possible one would end all elections.
TEST(ReplicationTest, AnAbsurdTermIsRefused) {
  Lab lab(3);
  lab.elect(1);
  const Term term = lab.core(2).term();
  lab.core(2).step(message(3, 2, kMaxTerm + 1, append(1, 1, 1, {})));
  lab.core(2).step(message(3, 2, ~Term{0}, VoteReply{}));
  EXPECT_EQ(lab.core(2).term(), term);
  EXPECT_EQ(lab.core(2).refused(Refusal::wrong_term), 2u);
}

TEST(ReplicationTest, NothingCommitsWithoutAMajorityOnDisc) {  // 3.5, B.9-4
  Lab lab(3);
  lab.elect(1);
  Index before = lab.core(1).commit_index();
  lab.at(2).disc_holds = lab.at(3).disc_holds = true;
  ASSERT_TRUE(lab.propose(1, "x"));
  lab.settle();
  EXPECT_EQ(lab.core(1).commit_index(), before);
  lab.at(2).disc_holds = false;
  lab.settle();
  EXPECT_EQ(lab.core(1).commit_index(), before + 1);
}

TEST(ReplicationTest, ALateMemberHearsOfTheCommitWithoutAHeartbeat) {
  Options options;
  options.prompt_commit = true;
  Lab lab(3, 1, options);
  lab.elect(1);
  lab.settle();
  Index before = lab.core(1).commit_index();
  lab.at(2).disc_holds = lab.at(3).disc_holds = true;
  ASSERT_TRUE(lab.propose(1, "x"));
  lab.settle();
  lab.cut(1, 3);
  lab.at(2).disc_holds = false;
  lab.settle();
  for (const int id : {1, 2, 4}) EXPECT_EQ(lab.core(id).commit_index(), before + 1) << id;
  EXPECT_EQ(lab.core(3).commit_index(), before) << "it was not there when the commit was told";
  lab.heal();
  lab.at(3).disc_holds = false;
  lab.settle();
  EXPECT_EQ(lab.core(3).commit_index(), before + 1);
}

TEST(ReplicationTest, TheLeadersOwnDiscCountsLikeAnyOther) {  // 10.2.1
  Lab lab(3);
  lab.elect(1);
  Index before = lab.core(1).commit_index();
  lab.at(1).disc_holds = true;
  lab.cut(1, 3);
  ASSERT_TRUE(lab.propose(1, "x"));
  lab.settle();
  EXPECT_EQ(lab.core(1).commit_index(), before) << "only one disc holds it";
  lab.heal();
  lab.run(300);
  EXPECT_EQ(lab.core(1).commit_index(), before + 1) << "two followers are a majority";
  EXPECT_LT(lab.at(1).applied_index, before + 1) << "not applied before it is on the own disc";
}

TEST(ReplicationTest, EntriesOfFormerTermsNeverCommitByCounting) {  // 3.6.2, figure 3.7, B.9-1
  Options options;
  options.max_append_bytes = 1;  // an entry at a time, so that X travels alone
  Lab lab(5, 0, options);
  lab.elect(1);
  lab.cut(1, 3), lab.cut(1, 4), lab.cut(1, 5);
  ASSERT_TRUE(lab.propose(1, "X"));
  lab.settle();
  const Index x = lab.core(1).log().last_index();
  ASSERT_EQ(lab.core(2).log().last_index(), x);
  // 5 leads meanwhile: its first entry stays its own.
  lab.isolate(5);
  const Term term = lab.core(1).term();
  Core& rival = lab.core(5);
  rival.peer_suspected(NodeId(1), 0);
  rival.tick(lab.now += 1);
  for (const int voter : {3, 4}) rival.step(message(voter, 5, term, PreVoteReply{term + 1, true}));
  lab.settle();
  for (const int voter : {3, 4}) rival.step(message(voter, 5, term + 1, VoteReply{true}));
  ASSERT_EQ(rival.role(), Role::leader);
  lab.settle();
  ASSERT_GT(rival.log().end(), lab.core(1).log().end());
  // 1 leads again, two terms later. 3 gets X: three discs of five hold it, and not the entry behind it.
  for (const int id : {1, 2, 3, 4}) lab.core(id).step(message(5, id, term + 1, AppendReply{}));
  lab.heal();
  lab.isolate(4), lab.isolate(5);
  lab.core(1).stand();
  Index committed = 0;
  bool held = false;
  for (int i = 0; i < 10'000 && !held; ++i) {
    for (auto& [id, m] : lab.members) {
      lab.collect(m);
      while (!m.unwritten.empty()) lab.sync_one(m), lab.collect(m);
    }
    if (lab.core(1).role() == Role::leader) committed = std::max(committed, lab.core(1).commit_index());
    const Progress* third = lab.core(1).progress(NodeId(3));
    held = third != nullptr && third->match() == x;
    if (held) break;
    if (lab.wire.empty()) {
      for (auto& [id, m] : lab.members) m.core->tick(lab.now += 10);
      continue;
    }
    Message next = std::move(lab.wire.front());
    lab.wire.pop_front();
    lab.deliver(std::move(next));
  }
  ASSERT_TRUE(held);
  EXPECT_LT(lab.core(1).commit_index(), x) << "by counting";
  EXPECT_LT(committed, x);
  // Then 1 is gone, and 5 wins with its later entry: X was replaced, and nobody had applied it.
  lab.wire.clear();
  lab.heal();
  lab.isolate(1);
  rival.step_down(0);
  lab.elect(5);
  lab.heal();
  lab.run(500);
  for (auto& [id, m] : lab.members) {
    EXPECT_EQ(m.log.at(x).term, term + 1) << id;
    for (const std::string& text : m.applied) EXPECT_NE(text, "X");
  }
}

TEST(ReplicationTest, AFollowerCommitsOnlyWhatItMatched) {  // B.9-3
  Lab lab(3);
  lab.core(2).step(message(1, 2, 3, append(1, 1, 1, {data(2, 2, "a"), data(3, 2, "b")})));
  lab.settle();
  lab.core(2).step(message(1, 2, 3, append(1, 1, 3, {})));
  EXPECT_EQ(lab.core(2).commit_index(), 1u) << "entries behind prev may be obsolete";
  lab.core(2).step(message(1, 2, 3, append(2, 2, 3, {})));
  EXPECT_EQ(lab.core(2).commit_index(), 2u);
}

TEST(ReplicationTest, AConflictReplacesTheTail) {  // 3.5, log matching
  Lab lab(3);
  lab.core(2).step(message(1, 2, 2, append(1, 1, 1, {data(2, 2, "old"), data(3, 2, "old")})));
  lab.settle();
  lab.core(2).step(message(3, 2, 3, append(1, 1, 1, {data(2, 3, "new")})));
  lab.settle();
  EXPECT_EQ(lab.core(2).log().last_index(), 2u);
  EXPECT_EQ(lab.at(2).durable.at(2).body.bytes, "new");
  EXPECT_FALSE(lab.at(2).durable.contains(3));
}

TEST(ReplicationTest, AnOldShorterAppendDoesNotTruncate) {  // 3.5, idempotence
  Lab lab(3);
  lab.core(2).step(message(1, 2, 2, append(1, 1, 1, {data(2, 2, "a"), data(3, 2, "b")})));
  lab.core(2).step(message(1, 2, 2, append(1, 1, 1, {data(2, 2, "a")})));
  EXPECT_EQ(lab.core(2).log().last_index(), 3u);
}

TEST(ReplicationTest, AWriteOfAnOldTermConfirmsNothingNew) {  // B.9-7
  Lab lab(3);
  Member& m = lab.at(2);
  lab.core(2).step(message(1, 2, 2, append(1, 1, 1, {data(2, 2, "old"), data(3, 2, "old")})));
  lab.collect(m);
  lab.core(2).step(message(3, 2, 3, append(1, 1, 1, {data(2, 3, "new"), data(3, 3, "new")})));
  lab.collect(m);
  ASSERT_EQ(m.unwritten.size(), 2u);
  lab.sync_one(m);
  EXPECT_EQ(lab.core(2).durable_index(), 1u);
  for (const Message& sent : lab.wire) EXPECT_EQ(sent.term, 2u);
  lab.sync_one(m);
  EXPECT_EQ(lab.core(2).durable_index(), 3u);
}

TEST(ReplicationTest, AFailedWriteSilencesTheMember) {  // B.9-8
  Lab lab(3);
  lab.elect(1);
  ASSERT_TRUE(lab.propose(1, "x"));
  lab.core(1).write_failed();
  lab.wire.clear();
  lab.core(1).tick(lab.now + 10'000);
  lab.core(1).step(message(2, 1, 90, Vote{100, 89, false}));
  Output out = lab.core(1).take();
  EXPECT_TRUE(out.now.empty() && out.held.empty() && out.writes.empty());
  EXPECT_EQ(lab.core(1).role(), Role::stopped);
  EXPECT_FALSE(lab.propose(1, "y"));
}

TEST(ReplicationTest, ALaggardIsFoundInFewSteps) {  // 5.3 of the paper, accelerated backtracking
  Lab lab(3);
  lab.elect(1);
  lab.isolate(3);
  for (int i = 0; i < 500; ++i) ASSERT_TRUE(lab.propose(1, "e"));
  lab.run(200);
  lab.heal();
  lab.run(400);
  EXPECT_EQ(lab.core(3).log().last_index(), lab.core(1).log().last_index());
}

TEST(ReplicationTest, PipelinesWithoutWaitingAndWithinBounds) {  // 10.2.1
  Options options;
  options.inflight.count = 8;
  options.max_append_bytes = 200;
  Lab lab(3, 0, options);
  lab.elect(1);
  lab.isolate(3);
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(lab.propose(1, std::string(100, 'x')));
  EXPECT_EQ(lab.core(1).progress(NodeId(2))->inflight_count(), 8u);
  lab.settle();
  EXPECT_EQ(lab.core(1).commit_index(), lab.core(1).log().last_index())
      << "a member that is away holds nobody up";
  EXPECT_LE(lab.core(1).progress(NodeId(3))->inflight_count(), 8u);
}

/// The most bytes that are in flight while a member catches up with 2 MB of committed entries.
std::uint64_t bytes_sent_to_a_lagging_member(bool yields, Millis round_trip) {
  Options options;
  options.yields_catch_up = yields;
  options.max_append_bytes = 10'000;
  Lab lab(3, 0, options);
  lab.elect(1);
  lab.set_stored_entry_bytes(10'000);
  lab.at(1).liveness.round_trip = round_trip;
  lab.isolate(3);
  for (int i = 0; i < 200; ++i) EXPECT_TRUE(lab.propose(1, "x"));
  lab.settle();
  lab.heal();
  EXPECT_TRUE(lab.propose(1, "shows the gap"));
  std::uint64_t most = 0;
  for (int round = 0; round < 100; ++round) {
    for (auto& [id, member] : lab.members) {
      lab.collect(member);
      while (!member.unwritten.empty()) lab.sync_one(member);
    }
    for (Message& message : std::exchange(lab.wire, {})) lab.deliver(std::move(message));
    const Progress& lagging = *lab.core(1).progress(NodeId(3));
    if (round > 2) most = std::max(most, lagging.inflight_bytes());
  }
  EXPECT_EQ(lab.core(1).progress(NodeId(3))->match(), lab.core(1).log().last_index());
  return most;
}

TEST(ReplicationTest, YieldingCatchUpKeepsLittleInFlightUnlessTheRoundTripIsLong) {
  EXPECT_GT(bytes_sent_to_a_lagging_member(false, 0), 1'500'000U);
  EXPECT_LT(bytes_sent_to_a_lagging_member(true, 0), 550'000U);
  EXPECT_GT(bytes_sent_to_a_lagging_member(true, 50), 1'500'000U);
}

TEST(ReplicationTest, LostMessagesAreMadeGood) {
  Lab lab(3);
  lab.elect(1);
  lab.isolate(2), lab.isolate(3);
  ASSERT_TRUE(lab.propose(1, "lost on the way"));
  lab.settle();
  lab.heal();
  lab.run(400);
  EXPECT_EQ(lab.at(3).applied.size(), 1u);
}

TEST(ReplicationTest, UncommittedBytesAreCapped) {
  Options options;
  options.max_uncommitted_bytes = 1'000;
  Lab lab(3, 0, options);
  lab.elect(1);
  lab.isolate(1);
  int taken = 0;
  while (lab.propose(1, std::string(100, 'x'))) ASSERT_LT(++taken, 100);
  EXPECT_EQ(lab.propose(1, "x").error().code, Errc::exhausted);
  lab.heal();
  lab.run(400);
  EXPECT_TRUE(lab.propose(1, "x"));
}

TEST(ReplicationTest, AProposalOfAnOldLeadershipIsRefused) {  // B.9-12
  Lab lab(3);
  lab.elect(1);
  Term old_term = lab.core(1).term();
  lab.elect(2);
  lab.elect(1);
  EXPECT_EQ(lab.core(1).propose(old_term, {Slice::of("x")}).error().code, Errc::conflict);
}

TEST(ReplicationTest, AReadIsConfirmedByAMajorityFirst) {  // 6.4
  Lab lab(3);
  lab.elect(1);
  lab.isolate(1);
  lab.core(1).read(7);
  lab.settle();
  EXPECT_TRUE(lab.at(1).reads.empty());
  lab.heal();
  lab.run(200);
  ASSERT_EQ(lab.at(1).reads.size(), 1u);
  EXPECT_TRUE(lab.at(1).reads[0].ok);
  EXPECT_EQ(lab.at(1).reads[0].index, lab.core(1).commit_index());
}

TEST(ReplicationTest, AFollowerReadsThroughTheLeader) {  // 6.4
  Lab lab(3);
  lab.elect(1);
  ASSERT_TRUE(lab.propose(1, "x"));
  lab.settle();
  lab.core(2).read(9);
  lab.settle();
  ASSERT_EQ(lab.at(2).reads.size(), 1u);
  EXPECT_TRUE(lab.at(2).reads[0].ok);
  EXPECT_EQ(lab.at(2).reads[0].index, lab.core(1).commit_index());
}

TEST(ReplicationTest, ReadsOfADeposedLeaderFail) {  // B.9-16
  Lab lab(3);
  lab.elect(1);
  lab.isolate(1);
  lab.core(1).read(7);
  lab.run(2'000);
  ASSERT_EQ(lab.at(1).reads.size(), 1u);
  EXPECT_FALSE(lab.at(1).reads[0].ok);
}

TEST(ReplicationTest, NonsenseFromAPeerIsCountedAndChangesNothing) {
  Lab lab(3);
  lab.elect(1);
  Core& core = lab.core(1);
  Index last = core.log().last_index();
  core.step(message(2, 1, core.term(), AppendReply{true, last + 1000, 0, 0, 0, 0, {}}));
  EXPECT_EQ(core.refused(Refusal::impossible_index), 1u);
  core.step(message(9, 1, core.term(), AppendReply{true, last, 0, 0, 0, 0, {}}));
  EXPECT_EQ(core.refused(Refusal::not_member), 1u);
  core.step(message(2, 1, core.term(), append(1, 1, 1, {})));
  EXPECT_EQ(core.refused(Refusal::second_leader), 1u);
  Core& other = lab.core(2);
  Term term = other.term();
  other.step(message(1, 2, term, Append{1, 1, 9, 1, {}, {}}));
  EXPECT_EQ(other.refused(Refusal::not_contiguous), 1u);
  other.step(message(1, 2, term, append(last, term, 1, {data(last + 1, term + 5, "x")})));
  EXPECT_EQ(other.refused(Refusal::wrong_term), 1u);
  Entry config{last + 1, term, EntryKind::config, Slice::of("junk")};
  other.step(message(1, 2, term, append(last, term, 1, {config})));
  EXPECT_EQ(other.refused(Refusal::bad_config), 1u);
  other.step(message(1, 2, term, append(1, 1, 1, {data(2, 1, "not the committed one")})));
  EXPECT_EQ(core.log().last_index(), last);
  EXPECT_EQ(other.log().last_index(), last);
  // In order by itself, but of an older term than what is committed before it.
  const auto refused = other.refused(Refusal::committed_conflict);
  std::vector<Entry> old;
  for (Index i = 2; i <= last + 1; ++i) old.push_back(data(i, 1, "old"));
  other.step(message(1, 2, term, append(1, 1, 1, std::move(old))));
  EXPECT_EQ(other.refused(Refusal::committed_conflict), refused + 1);
  EXPECT_EQ(other.log().last_index(), last);
}

/// Reads come at any pace; only a heartbeat interval without an answer says that entries were lost.
TEST(ReplicationTest, ReadsDoNotBreakThePipeline) {
  Lab lab(3);
  lab.elect(1);
  ASSERT_TRUE(lab.propose(1, "x"));
  lab.settle();
  lab.isolate(1);
  ASSERT_TRUE(lab.propose(1, "y"));
  lab.collect(lab.at(1));
  for (std::uint64_t ticket = 1; ticket <= 3; ++ticket) lab.core(1).read(ticket);
  EXPECT_EQ(lab.core(1).progress(NodeId(2))->state(), Progress::State::replicate);
}

TEST(ReplicationTest, DamagedStateIsRefusedNotForgotten) {  // B.9-18
  FlatSizes sizes;
  HandLiveness liveness;
  LogBase base{1, 1, make_config({NodeId(1)}), 1};
  auto restore = [&](HardState hard, std::vector<Term> terms) {
    Options options;
    options.self = NodeId(1);
    return Core::restore(options, sizes, liveness, {hard, base, terms, {}}, 0);
  };
  EXPECT_TRUE(restore({3, NodeId(1), 2}, {2, 3}));
  EXPECT_FALSE(restore({3, NodeId(1), 9}, {2, 3})) << "log shorter than the commit hint";
  EXPECT_FALSE(restore({2, NodeId(1), 1}, {2, 3})) << "log newer than the hard state";
  EXPECT_FALSE(restore({3, NodeId(1), 1}, {3, 2})) << "terms run backwards";
}

}  // namespace
}  // namespace warren::raft::testing
