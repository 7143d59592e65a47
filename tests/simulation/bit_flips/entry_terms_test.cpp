// A copy learns the term of an unreadable entry from an anchor or from its stored terms.

#include <gtest/gtest.h>

#include "cluster/replica/log_comparison.h"
#include "cluster/replica/takeover.h"
#include "tests/simulation/bit_flips/fixture.h"

namespace warren::bit_flips {
namespace {

TEST_F(BitFlips, TwoClosedCopiesRepairEntriesOfUnknownTermsWithoutALeader) {
  for (int term = 0; term < 3; ++term) restart_all();  // each term has one entry
  const Index last = cluster.core(1)->log().last_index();
  cluster.crash(3);
  for (int n = 1; n <= 2; ++n) {
    rot_uncommitted(n, last - static_cast<Index>(n));
    forget_terms(n);
    cluster.start(n);
  }
  cluster.run(400);
  ASSERT_EQ(counts(1).entries_repaired + counts(2).entries_repaired, 0U) << "no anchor was needed";
  cluster.run(5'000);
  for (int n = 1; n <= 2; ++n) EXPECT_EQ(counts(n).entries_repaired, 1U);
  cluster.start(3);
  cluster.run(5'000);
  EXPECT_EQ(cluster.verdict(), "");
}

TEST_F(BitFlips, AnEntryOfUnknownTermIsTakenOnlyFromALogWithTheSameAnchor) {
  restart_all();
  const raft::LogEnd hole = cluster.core(1)->log().end();  // the only entry of its term
  restart_all();
  const raft::LogEnd anchor = cluster.core(1)->log().end();
  ASSERT_GT(anchor.term, hole.term);
  cluster.isolated = 1;
  ASSERT_TRUE(cluster.rot_entry(1, hole.index));
  forget_terms(1);
  cluster.start(1);
  const auto repaired_by = [&](Index index, std::optional<raft::Term> term) {
    replica::EntryAnswer answer{
        {{index | replica::kAnchorBit, std::nullopt, false},
         {hole.index, raft::Entry{hole.index, hole.term, raft::EntryKind::noop, {}}, false}}};
    if (term) answer.copies.front().entry = raft::Entry{index, *term, raft::EntryKind::noop, {}};
    const auto bytes = std::make_shared<const std::string>(replica::encode_repair_frame(
        {replica::ReplicaOptions().cluster, NodeId(1), kGroup, answer}));
    EXPECT_TRUE(cluster.host(1).repair->on_frame(NodeId(2), bytes));
    return counts(1).entries_repaired;
  };
  EXPECT_EQ(repaired_by(anchor.index, std::nullopt), 0U) << "the answer of an older version";
  EXPECT_EQ(repaired_by(anchor.index, anchor.term + 1), 0U) << "another history";
  const raft::Term before = cluster.core(2)->log().term(hole.index - 1).value();
  EXPECT_EQ(repaired_by(hole.index - 1, before), 0U) << "an anchor before the entry";
  EXPECT_EQ(repaired_by(anchor.index, anchor.term), 1U);
  cluster.isolated = 0;
  cluster.run(5'000);
  EXPECT_EQ(cluster.verdict(), "");
}

TEST_F(BitFlips, StoredTermsLetTwoCopiesRepairNeighbouringEntriesAtAChangeOfLeader) {
  for (int term = 0; term < 3; ++term) restart_all();  // each term has one entry
  const Index last = cluster.core(1)->log().last_index();
  cluster.crash(3);
  rot_uncommitted(1, last - 1);  // its anchor is the entry that the other copy cannot read
  rot_uncommitted(2, last);
  for (int n = 1; n <= 2; ++n) cluster.start(n);
  cluster.run(5'000);
  for (int n = 1; n <= 2; ++n) EXPECT_EQ(counts(n).entries_repaired, 1U);
  EXPECT_NE(cluster.leader(), 0);
  cluster.start(3);
  cluster.run(5'000);
  EXPECT_EQ(cluster.verdict(), "");
}

TEST_F(BitFlips, StoredTermsLetACopyThatHasVotedSinceRepairItsLastEntry) {
  publish(2);
  const Index last = cluster.core(1)->log().last_index();
  for (int n = 1; n <= 3; ++n) cluster.crash(n);
  rot_uncommitted(1, last);
  replica::GroupRecord record = cluster.record(1);
  ++record.hard.term;  // an election that nobody won
  store_record(1, record);
  for (int n = 1; n <= 2; ++n) cluster.start(n);
  cluster.run(5'000);
  EXPECT_EQ(counts(1).entries_repaired, 1U);
  EXPECT_NE(cluster.leader(), 0);
}

TEST_F(BitFlips, AnOldMessageIsFetchedFromACopyThatDoesNotKnowItAsCommitted) {
  publish(1);
  const Index old = cluster.messages().back();  // the last message of its term
  cluster.crash(3);
  replica::GroupRecord record = cluster.record(3);
  record.hard.commit = old - 1;
  store_record(3, record);
  for (int restart = 0; restart < 2; ++restart) {
    for (int n = 1; n <= 2; ++n) cluster.start(n);
    cluster.run(5'000);
    publish(2);
    cluster.checkpoint();
  }
  for (int n = 1; n <= 2; ++n) {
    ASSERT_GT(cluster.core(n)->log().base_index(), old) << "node 3 needs a snapshot";
    ASSERT_TRUE(cluster.rot_entry(n, old));
    cluster.host(n).store.start();
  }
  cluster.start(3);
  cluster.run(12'000);
  EXPECT_EQ(cluster.verdict(), "");
}

TEST_F(BitFlips, AnEntryOfAnotherTermThanTheStoredOneIsNotTaken) {
  for (int term = 0; term < 2; ++term) restart_all();
  const raft::LogEnd hole = cluster.core(1)->log().end();
  const raft::Term before = cluster.core(1)->log().term(hole.index - 1).value();
  cluster.isolated = 1;
  rot_uncommitted(1, hole.index);
  cluster.start(1);
  const auto repaired_by = [&](raft::Term term) {
    const replica::EntryAnswer answer{
        {{hole.index, raft::Entry{hole.index, term, raft::EntryKind::noop, {}}, false}}};
    const auto bytes = std::make_shared<const std::string>(replica::encode_repair_frame(
        {replica::ReplicaOptions().cluster, NodeId(1), kGroup, answer}));
    EXPECT_TRUE(cluster.host(1).repair->on_frame(NodeId(2), bytes));
    return counts(1).entries_repaired;
  };
  EXPECT_EQ(repaired_by(before), 0U);
  EXPECT_EQ(repaired_by(hole.term), 1U);
}

TEST_F(BitFlips, ARecordWithoutTermsGetsThoseOfItsNewEntries) {
  forget_terms(1);
  restart_all();
  cluster.checkpoint();
  restart_all();
  EXPECT_EQ(cluster.wrong_stored_term(1), "");
  const raft::LogEnd end = cluster.core(1)->log().end();
  EXPECT_EQ(cluster.record(1).terms.term_at(end.index), end.term);
}

TEST_F(BitFlips, AForcedStartNotesTheTermOfItsEntry) {
  publish(1);
  const raft::LogEnd end = cluster.core(1)->log().end();
  cluster.crash(1);
  ASSERT_TRUE(replica::take_over(cluster.host(1).store, kGroup, NodeId(1)));
  EXPECT_EQ(cluster.record(1).terms.term_at(end.index), end.term);
  EXPECT_EQ(cluster.record(1).terms.term_at(end.index + 1), end.term + 1);
}

TEST_F(BitFlips, AClosedCopyTellsAnOutdatedNodeItsTermAndItsEnd) {
  const raft::Term term = cluster.core(1)->term();
  const raft::LogEnd end = cluster.core(1)->log().end();
  ASSERT_TRUE(cluster.rot_entry(1, message(3)));
  cluster.start(1);
  ASSERT_EQ(cluster.core(1), nullptr);
  const auto page = replica::LogComparison::page_of(*cluster.host(1).node, NodeId(2), {});
  ASSERT_EQ(page.logs.size(), 1U);
  EXPECT_EQ(page.logs.front().term, term);
  EXPECT_EQ(page.logs.front().copy.end, end);
}

TEST(RepairSources, AnAnswerWithAnAnchorComesFromOneLog) {
  RottingStore store;
  storage::WriteBatch batch;
  replica::put_entry(batch, 1, {2, 3, raft::EntryKind::noop, {}});
  replica::put_entry(batch, 2, {2, 4, raft::EntryKind::noop, {}});
  replica::put_entry(batch, 1, {3, 5, raft::EntryKind::noop, {}});
  ASSERT_TRUE(store.write(batch, storage::Durability::synced));
  const std::vector<replica::ReadableLog> logs{{1, 0, 1, 3}, {2, 0, 1, 2}};
  const auto terms = [&](std::vector<Index> indexes) {
    replica::EntryAnswer answer;
    replica::RepairSource(store).answer(
        {std::move(indexes)}, logs, nullptr,
        [&](replica::EntryAnswer read) { answer = std::move(read); });
    std::vector<raft::Term> found;
    found.reserve(answer.copies.size());
    for (const auto& copy : answer.copies) found.push_back(copy.entry ? copy.entry->term : 0);
    return found;
  };
  EXPECT_EQ(terms({2, 3}), (std::vector<raft::Term>{4, 5}));
  EXPECT_EQ(terms({3 | replica::kAnchorBit, 2}), (std::vector<raft::Term>{5, 3}));
  EXPECT_EQ(terms({4 | replica::kAnchorBit, 2}), (std::vector<raft::Term>{0, 0}));
}

}  // namespace
}  // namespace warren::bit_flips
