// Copies with unreadable entries and checkpoints repair each other.

#include <gtest/gtest.h>

#include <cstdlib>

#include "cluster/raft/mutant.h"
#include "cluster/replica/repair_anchor.h"
#include "cluster/replica/takeover.h"
#include "tests/simulation/bit_flips/rotting_cluster.h"

namespace warren::bit_flips {
namespace {

class BitFlips : public testing::Test {
 protected:
  BitFlips() { publish(10); }
  void publish(int count) {
    for (int i = 0; i < count; ++i) {
      cluster.propose("message " + std::to_string(++published));
      cluster.run(100);
    }
    cluster.run(500);
  }
  void restart_all() {
    for (int n = 1; n <= 3; ++n) cluster.start(n);
    cluster.run(5'000);
  }
  /// Stops the node, and damages an entry that its store does not know to be committed.
  void rot_uncommitted(int n, Index index) {
    cluster.crash(n);
    replica::GroupRecord record = cluster.record(n);
    record.hard.commit = record.base.index;  // the stored commit index is only a hint
    store_record(n, record);
    ASSERT_TRUE(cluster.rot_entry(n, index));
  }
  void store_record(int n, const replica::GroupRecord& record) {
    storage::WriteBatch batch;
    batch.put(Keyspace::hard_state, replica::group_key(kGroup), replica::encode_record(record));
    ASSERT_TRUE(cluster.host(n).store.write(batch, storage::Durability::synced));
  }
  int follower(int which = 1) { return (cluster.leader() + which - 1) % 3 + 1; }
  Index message(std::size_t number) { return cluster.messages().at(number); }
  const replica::CopyRepair::Counts& counts(int n) { return cluster.host(n).repair->counts(); }

  RottingCluster cluster{3, 1};
  int published{0};
};

TEST_F(BitFlips, AnEntryThatTheLeaderCannotReadIsFetched) {
  cluster.checkpoint();
  restart_all();
  const int leader = cluster.leader();
  const raft::Term term = cluster.core(leader)->term();
  ASSERT_TRUE(cluster.rot_entry(leader, message(4)));
  EXPECT_EQ(cluster.host(leader).node->entry(kGroup, message(4)).error().code, Errc::unavailable);
  cluster.run(200);
  EXPECT_EQ(cluster.verdict(), "");
  EXPECT_EQ(cluster.core(leader)->term(), term) << "the queue had to pause";
  EXPECT_EQ(counts(leader).entries_repaired, 1U);
}

TEST_F(BitFlips, ThreeCopiesThatCannotBeOpenedRepairEachOther) {
  for (int n = 1; n <= 3; ++n)
    ASSERT_TRUE(cluster.rot_entry(n, message(2 * static_cast<std::size_t>(n))));
  ASSERT_TRUE(cluster.rot_entry(1, message(4)));  // which leaves one good copy
  ASSERT_TRUE(cluster.rot_entry(2, message(9)));  // the end of the log
  restart_all();
  EXPECT_EQ(cluster.verdict(), "");
  for (int n = 1; n <= 3; ++n) EXPECT_EQ(counts(n).copies_rebuilt, 0U);
}

TEST_F(BitFlips, TwoClosedCopiesRepairEntriesOfUnknownTermsWithoutALeader) {
  for (int term = 0; term < 3; ++term) restart_all();  // each term has one entry
  const Index last = cluster.core(1)->log().last_index();
  cluster.crash(3);
  for (int n = 1; n <= 2; ++n) {
    rot_uncommitted(n, last - static_cast<Index>(n));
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
  cluster.stores_terms = true;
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
  cluster.stores_terms = true;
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
  cluster.stores_terms = true;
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
  cluster.stores_terms = true;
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

TEST_F(BitFlips, TermsAreStoredOnlyOnceThatIsAllowedAndFromThenOnAlways) {
  EXPECT_TRUE(cluster.record(1).terms.empty());
  cluster.stores_terms = true;
  publish(1);
  cluster.stores_terms = false;  // as on a node that has not replayed its metadata yet
  restart_all();
  cluster.checkpoint();
  restart_all();
  EXPECT_EQ(cluster.wrong_stored_term(1), "");
  const raft::LogEnd end = cluster.core(1)->log().end();
  EXPECT_EQ(cluster.record(1).terms.term_at(end.index), end.term);
}

TEST_F(BitFlips, AForcedStartNotesTheTermOfItsEntry) {
  cluster.stores_terms = true;
  publish(1);
  const raft::LogEnd end = cluster.core(1)->log().end();
  cluster.crash(1);
  ASSERT_TRUE(replica::take_over(cluster.host(1).store, kGroup, NodeId(1)));
  EXPECT_EQ(cluster.record(1).terms.term_at(end.index), end.term);
  EXPECT_EQ(cluster.record(1).terms.term_at(end.index + 1), end.term + 1);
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
    const auto answer = replica::RepairSource(store).entries({std::move(indexes)}, logs, nullptr);
    std::vector<raft::Term> found;
    found.reserve(answer.copies.size());
    for (const auto& copy : answer.copies) found.push_back(copy.entry ? copy.entry->term : 0);
    return found;
  };
  EXPECT_EQ(terms({2, 3}), (std::vector<raft::Term>{4, 5}));
  EXPECT_EQ(terms({3 | replica::kAnchorBit, 2}), (std::vector<raft::Term>{5, 3}));
  EXPECT_EQ(terms({4 | replica::kAnchorBit, 2}), (std::vector<raft::Term>{0, 0}));
}

TEST_F(BitFlips, ACopyWithoutItsCheckpointIsRebuiltAndNobodyBlamesItsNode) {
  cluster.checkpoint();
  const int hit = follower();
  ASSERT_TRUE(cluster.rot_rows(hit));
  cluster.start(hit);
  EXPECT_EQ(cluster.core(hit), nullptr);
  publish(3);
  cluster.run(3'000);
  EXPECT_EQ(cluster.verdict(), "");
  EXPECT_EQ(counts(hit).copies_rebuilt, 1U);
  EXPECT_EQ(cluster.blames, 0);
  EXPECT_FALSE(
      cluster.host(hit).store.get(Keyspace::log, storage::log_key(kGroup, message(0))).value())
      << "the former log is still there";
}

/// One copy has given up its log for a rebuild, and then the other nodes are lost for good.
class InterruptedRebuild : public BitFlips {
 protected:
  InterruptedRebuild() {
    cluster.checkpoint();
    publish(3);
    messages = cluster.messages();
    damaged = messages.at(11);
    for (int n = 1; n <= 3; ++n) EXPECT_TRUE(cluster.rot_entry(n, damaged));
    cluster.start(survivor);
    for (int step = 0; step < 500 && counts(survivor).copies_rebuilt == 0; ++step) cluster.run(20);
    EXPECT_EQ(counts(survivor).copies_rebuilt, 1U);
    for (int n = 1; n <= 3; ++n)
      if (n != survivor) cluster.crash(n);
    cluster.isolated = survivor;
    cluster.holders = {NodeId(static_cast<std::uint64_t>(survivor))};
    cluster.run(2'000);
  }
  RottingCluster::Host& host() { return cluster.host(survivor); }

  const int survivor = follower();
  std::vector<Index> messages;
  Index damaged{0};
};

TEST_F(InterruptedRebuild, AForcedStartGoesBackToTheDamagedCopy) {
  cluster.crash(survivor);
  ASSERT_TRUE(replica::take_over_all(host().store, cluster.holders.front()));
  cluster.start(survivor);
  cluster.run(1'000);
  const auto report = host().repair->report(kGroup);
  ASSERT_TRUE(report) << "the copy goes on without any message";
  EXPECT_EQ(report->lost, std::vector{damaged});

  cluster.truth.commands.erase(damaged);
  ASSERT_TRUE(host().repair->replace(kGroup, {{damaged, "-0"}}));
  cluster.run(100);
  ASSERT_TRUE(host().node->take_over(kGroup));
  cluster.run(3'000);
  std::erase(messages, damaged);
  ASSERT_EQ(host().node->machine(kGroup)->live(), messages);
  for (const Index index : messages)
    EXPECT_EQ(host().node->entry(kGroup, index).value().bytes, cluster.truth.commands.at(index));
}

TEST_F(InterruptedRebuild, TheFormerLogOutlivesAnEmptyCopyThatTookOver) {
  ASSERT_TRUE(host().node->take_over(kGroup));
  cluster.run(1'000);
  publish(30);
  cluster.start(survivor);
  cluster.run(3'000);
  ASSERT_GT(cluster.core(survivor)->applied_index(), messages.back());
  EXPECT_TRUE(host().store.get(Keyspace::log, storage::log_key(kGroup, messages.front())).value());
  host().node->remove(kGroup);
  cluster.run(100);
  EXPECT_FALSE(host().store.get(Keyspace::log, storage::log_key(kGroup, messages.front())).value());
}

TEST_F(BitFlips, TheLogThatARebuiltCopyGaveUpStillHelpsTheLeader) {
  cluster.checkpoint();
  restart_all();
  const int hit = follower();
  ASSERT_TRUE(cluster.rot_entry(cluster.leader(), message(5)));
  ASSERT_TRUE(cluster.rot_entry(follower(2), message(5)));
  ASSERT_TRUE(cluster.rot_rows(hit));
  cluster.start(hit);
  while (counts(hit).copies_rebuilt == 0 && cluster.leader() != 0) cluster.run(20);
  cluster.run(20);
  cluster.start(hit);
  cluster.host(follower(2)).store.start();
  cluster.run(8'000);
  EXPECT_EQ(cluster.verdict(), "");
}

TEST_F(BitFlips, ARebuiltCopyKeepsItsVoteAndElectsNoShorterLog) {
  cluster.checkpoint();
  const int leader = cluster.leader();
  const int hit = follower();
  const int behind = follower(2);
  cluster.crash(behind);
  publish(2);
  const raft::HardState before = cluster.record(hit).hard;
  ASSERT_TRUE(cluster.rot_rows(hit));
  cluster.start(hit);
  for (int step = 0; step < 100 && counts(hit).copies_rebuilt == 0; ++step) cluster.run(20);
  cluster.crash(leader);
  cluster.run(100);
  cluster.start(hit);
  EXPECT_EQ(cluster.core(hit)->term(), before.term);
  EXPECT_EQ(cluster.core(hit)->vote(), before.vote);
  cluster.start(behind);
  cluster.run(5'000);
  EXPECT_EQ(cluster.leader(), 0);
  cluster.start(leader);
  cluster.run(5'000);
  EXPECT_EQ(cluster.verdict(), "");
}

TEST_F(BitFlips, ADamagedCopyElectsTheOnlyOtherOneThatRuns) {
  cluster.checkpoint();
  const int hit = follower();
  const int good = follower(2);
  cluster.crash(cluster.leader());
  ASSERT_TRUE(cluster.rot_rows(hit));
  cluster.start(hit);
  cluster.run(5'000);
  EXPECT_EQ(cluster.leader(), good);
}

TEST_F(BitFlips, ALeaderWhoseCheckpointTheScrubFindsDamagedHandsOverAndIsRebuilt) {
  cluster.checkpoint();
  const int hit = cluster.leader();
  ASSERT_TRUE(cluster.rot_rows(hit));
  cluster.host(hit).store.start();
  cluster.run(5'000);
  EXPECT_EQ(cluster.verdict(), "");
  EXPECT_EQ(counts(hit).copies_rebuilt, 1U);
  EXPECT_EQ(cluster.blames, 0);
}

TEST_F(BitFlips, AMessageWithoutAGoodCopyIsReportedUntilItIsRemoved) {
  cluster.checkpoint();
  const Index lost = message(3);
  for (int n = 1; n <= 3; ++n) ASSERT_TRUE(cluster.rot_entry(n, lost));
  for (int n = 1; n <= 3; ++n) cluster.host(n).store.start();
  cluster.run(500);
  const auto report = cluster.host(cluster.leader()).repair->report(kGroup);
  ASSERT_TRUE(report);
  EXPECT_TRUE(report->stuck);
  EXPECT_EQ(report->lost, std::vector{lost});
  EXPECT_TRUE(report->silent.empty());
  cluster.propose("-" + std::to_string(lost));
  cluster.run(7'000);
  EXPECT_EQ(cluster.verdict(), "");
}

class LostMessages : public BitFlips {
 protected:
  LostMessages() {
    cluster.checkpoint();
    restart_all();
    leader = cluster.leader();
    term = cluster.core(leader)->term();
  }
  void lose_everywhere(Index index) {
    for (int n = 1; n <= 3; ++n) ASSERT_TRUE(cluster.rot_entry(n, index));
    for (int n = 1; n <= 3; ++n) cluster.host(n).store.start();
    cluster.run(500);
    ASSERT_TRUE(cluster.host(leader).repair->is_lost(kGroup, index));
  }
  Errc read(Index index) { return cluster.host(leader).node->entry(kGroup, index).error().code; }
  void consume(Index index) {
    cluster.propose("-" + std::to_string(index));
    cluster.run(7'000);
    ASSERT_FALSE(cluster.host(leader).repair->is_unreadable(kGroup, index));
  }

  int leader{0};
  raft::Term term{0};
};

TEST_F(LostMessages, ALeaderThatWasToldOfALossBeginsANewTermWhenTheMessageIsConsumed) {
  const Index lost = message(3);
  lose_everywhere(lost);
  ASSERT_EQ(read(lost), Errc::corruption);
  consume(lost);
  EXPECT_EQ(cluster.core(leader)->term(), term + 1);
}

TEST_F(LostMessages, ALossThatNoReaderHasMetCostsNoElection) {
  const Index lost = message(3);
  lose_everywhere(lost);
  consume(lost);
  EXPECT_EQ(cluster.core(leader)->term(), term);
}

TEST_F(BitFlips, ACopyKeepsItsLogWhileTheOtherOneHasNotStoredAsMuch) {
  cluster.checkpoint();
  const int hit = follower();
  const int other = cluster.leader();
  cluster.crash(follower(2));
  cluster.stalled = other;
  publish(1);
  ASSERT_GT(cluster.core(hit)->durable_index(), cluster.core(other)->durable_index());
  ASSERT_TRUE(cluster.rot_rows(hit));
  cluster.start(hit);
  cluster.run(5'000);
  EXPECT_EQ(counts(hit).copies_rebuilt, 0U) << "a loss of power would leave nobody to elect";
  cluster.stalled = 0;
  cluster.run(5'000);
  EXPECT_EQ(counts(hit).copies_rebuilt, 1U);
  EXPECT_EQ(cluster.leader(), other);
}

TEST_F(BitFlips, NoCheckpointHoldsHalfOfACommand) {
  const int slow = follower();
  auto& machine = dynamic_cast<MessageMachine&>(*cluster.host(slow).node->machine(kGroup));
  const Index before = cluster.record(slow).base.index;
  machine.never_finishes = true;
  publish(1);
  cluster.checkpoint();
  EXPECT_EQ(cluster.record(slow).base.index, before);
  machine.never_finishes = false;
  cluster.run(100);
  EXPECT_EQ(cluster.record(slow).base.index, cluster.messages().back());
}

TEST_F(BitFlips, CopiesThatWereNotAskedAreNamedAndAskedLater) {
  cluster.checkpoint();
  cluster.may_ask = false;
  const int hit = follower();
  ASSERT_TRUE(cluster.rot_entry(hit, message(3)));
  cluster.host(hit).store.start();
  cluster.run(6'000);
  EXPECT_EQ(cluster.host(hit).repair->report(kGroup).value().silent.size(), 2U);
  cluster.may_ask = true;
  cluster.run(6'000);
  EXPECT_EQ(cluster.verdict(), "");
}

TEST_F(BitFlips, AClosedCopyGoesWithItsQueue) {
  ASSERT_TRUE(cluster.rot_entry(1, message(3)));
  cluster.isolated = 1;
  cluster.start(1);
  cluster.host(1).node->remove(kGroup);
  cluster.run(100);
  cluster.start(1);
  EXPECT_EQ(cluster.core(1), nullptr);
  EXPECT_FALSE(cluster.host(1).repair->report(kGroup));
}

TEST_F(BitFlips, AGroupThatIsFoundedAmongLostKeysOpensAfterARestart) {
  constexpr storage::GroupUid kLater = 9;
  storage::WriteBatch batch;
  batch.put(Keyspace::queue_state, replica::row_key(kLater, ""), "stands for a damaged block");
  ASSERT_TRUE(cluster.host(1).store.write(batch, storage::Durability::synced));
  ASSERT_TRUE(cluster.host(1).store.rot(Keyspace::queue_state, replica::row_key(kLater, "")));
  ASSERT_TRUE(cluster.host(1).node->found(kLater, raft::make_config({NodeId(1)}),
                                          std::make_unique<MessageMachine>(cluster.truth)));
  cluster.run(200);
  cluster.start(1);
  EXPECT_NE(cluster.host(1).node->core(kLater), nullptr);
}

TEST_F(BitFlips, MembersThatHaveLeftTheClusterAreNotWaitedFor) {
  ASSERT_TRUE(cluster.rot_entry(1, message(3)));
  cluster.crash(2);
  cluster.crash(3);
  cluster.holders = {NodeId(1)};
  cluster.start(1);
  cluster.run(100);
  const auto report = cluster.host(1).repair->report(kGroup);
  ASSERT_TRUE(report);
  EXPECT_TRUE(report->stuck);
  EXPECT_TRUE(report->silent.empty());
}

TEST_F(BitFlips, ADamagedCopyThatIsMovedAwayKeepsItsLogUntilTheQueueIsDeleted) {
  ASSERT_TRUE(cluster.rot_entry(1, message(3)));
  const auto has_log = [this] {
    return cluster.host(1)
        .store.get(Keyspace::log, storage::log_key(kGroup, message(5)))
        .value()
        .has_value();
  };
  cluster.isolated = 1;
  cluster.start(1);
  cluster.host(1).node->leave(kGroup);
  cluster.run(100);
  cluster.start(1);
  cluster.run(2'000);
  EXPECT_TRUE(has_log());
  cluster.host(1).node->remove(kGroup);
  cluster.run(100);
  EXPECT_FALSE(has_log());
}

TEST(RepairFrames, CutAndChangedFramesAreRefusedWithoutHarm) {
  const raft::Entry entry{5, 2, raft::EntryKind::data, raft::Slice::of("body")};
  const std::string bytes = replica::encode_repair_frame(
      {1, NodeId(2), kGroup, replica::EntryAnswer{{{5, entry, true}, {6, std::nullopt, false}}}});
  const auto decode = [](std::string some) {
    return replica::decode_repair_frame(std::make_shared<const std::string>(std::move(some)));
  };
  EXPECT_EQ(replica::encode_repair_frame(decode(bytes).value()), bytes);
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    EXPECT_FALSE(decode(bytes.substr(0, at))) << at;
    std::string changed = bytes;
    changed[at] = static_cast<char>(~changed[at]);
    (void)decode(changed);
  }
}

/// Each entry is hit on one node at most, so that it has a good copy. Only one node, the victim,
/// gets damage that may cost it its log.
void flip_a_bit(RottingCluster& cluster, int victim, std::set<Index>& hit) {
  const int n = static_cast<int>(cluster.random.between(1, 3));
  const replica::GroupRecord record = cluster.record(n);
  const std::vector<Index> messages = cluster.messages();
  if (messages.empty()) return;
  const Index index = cluster.random.below(2) == 0 ? messages[cluster.random.below(messages.size())]
                                                   : record.base.index + cluster.random.below(32);
  if (n == victim && cluster.random.below(2) == 0) {
    cluster.rot_rows(n);
  } else if ((n == victim || index <= record.base.index) && !hit.contains(index)) {
    if (cluster.rot_entry(n, index)) hit.insert(index);
  }
  if (cluster.random.below(2) == 0) cluster.host(n).store.start();
}

std::string run_with_bit_flips(std::uint64_t seed) {
  RottingCluster cluster(3, seed);
  Prng& random = cluster.random;
  const int victim = static_cast<int>(random.between(1, 3));
  cluster.loss_percent = random.below(2) * 5;
  std::set<Index> hit;
  std::uint64_t rebuilds = 0;
  for (int step = 0; step < 600 && cluster.truth.violation.empty(); ++step) {
    const std::uint64_t what = random.below(100);
    const std::vector<Index> messages = cluster.messages();
    cluster.stores_terms = seed % 4 >= 2 && step >= 50;  // the feature flag is enabled meanwhile
    if (what < 35) {
      cluster.propose("message " + std::to_string(step));
    } else if (what < 55 && !messages.empty()) {
      cluster.propose("-" + std::to_string(messages[random.below(messages.size())]));
    } else if (what < 65) {
      flip_a_bit(cluster, victim, hit);
    } else if (what < 67) {
      cluster.start(static_cast<int>(random.between(1, 3)));
    } else if (what < 69) {
      cluster.isolated = static_cast<int>(random.below(4));
    }
    cluster.run(40);
    for (int n = 1; n <= 3; ++n) cluster.truth.violate(cluster.wrong_stored_term(n));
    // The worst moment to lose the leader is just after a copy has given its log up.
    const std::uint64_t now = cluster.host(victim).repair->counts().copies_rebuilt;
    if (now > std::exchange(rebuilds, now) && random.below(2) == 0)
      cluster.isolated = cluster.leader();
  }
  cluster.isolated = 0;
  cluster.loss_percent = 0;
  for (int n = 1; n <= 3; ++n) cluster.start(n);
  cluster.run(6'000);
  for (int n = 1; n <= 3; ++n) cluster.host(n).store.start();
  cluster.run(12'000);
  return cluster.verdict();
}

constexpr std::uint64_t kSeeds = 40;

TEST(BitFlipRuns, NoMessageIsLostWhileOneGoodCopyExists) {
  const char* first = std::getenv("WARREN_SEED");
  const char* count = std::getenv("WARREN_SEED_COUNT");
  const std::uint64_t begin = first == nullptr ? 1 : std::stoull(first);
  const std::uint64_t end = begin + (count == nullptr ? kSeeds : std::stoull(count));
  for (std::uint64_t seed = begin; seed < end; ++seed)
    EXPECT_EQ(run_with_bit_flips(seed), "") << "seed " << seed;
}

TEST(BitFlipRuns, ASecondRebuildSoonAfterTheFirstKeepsTheLastGoodCopyOfAnEntry) {
  for (const std::uint64_t seed : {734'120'730, 734'120'831})
    EXPECT_EQ(run_with_bit_flips(seed), "") << "seed " << seed;
}

TEST(BitFlipRuns, TheMutantThatVotesForLostEntriesIsNoticed) {
  raft::active_mutant = 90;
  std::string verdict;
  for (std::uint64_t seed = 1; seed <= kSeeds && verdict.empty(); ++seed)
    verdict = run_with_bit_flips(seed);
  raft::active_mutant = 0;
  EXPECT_NE(verdict, "");
}

}  // namespace
}  // namespace warren::bit_flips
