// Copies with unreadable entries and checkpoints repair each other.

#include <gtest/gtest.h>

#include "cluster/replica/takeover.h"
#include "tests/simulation/bit_flips/fixture.h"

namespace warren::bit_flips {
namespace {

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

TEST_F(BitFlips, ASecondRebuildSoonAfterTheFirstKeepsTheLastGoodCopyOfAnEntry) {
  const int hit = follower();
  const std::vector others{cluster.leader(), follower(2)};
  const auto rebuild = [&] {
    ASSERT_TRUE(cluster.rot_rows(hit));
    cluster.start(hit);
    for (int step = 0; step < 500 && counts(hit).copies_rebuilt == 0; ++step) cluster.run(20);
    ASSERT_EQ(counts(hit).copies_rebuilt, 1U);
  };
  cluster.checkpoint();
  cluster.crash(hit);
  publish(10);
  cluster.checkpoint();
  const Index late = message(12);  // The first log of `hit` lacks it.
  rebuild();
  const auto is_refilled = [&] {
    return cluster.core(hit) != nullptr && cluster.core(hit)->applied_index() >= message(19);
  };
  for (int step = 0; step < 500 && !is_refilled(); ++step) cluster.run(20);
  cluster.checkpoint();
  cluster.crash(hit);
  ASSERT_TRUE(
      cluster.host(hit).store.get(Keyspace::log, storage::log_key(kGroup, message(0))).value())
      << "the first log has been released already";

  for (const int n : others) cluster.start(n);
  cluster.run(5'000);
  for (const int n : others) ASSERT_TRUE(cluster.rot_entry(n, late));
  rebuild();
  for (const int n : others) cluster.host(n).store.start();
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

TEST_F(BitFlips, ARunningCopyKeepsItsLogWhileTheLeaderHasNotStoredAsMuch) {
  cluster.checkpoint();
  const int hit = follower();
  cluster.stalled = cluster.leader();
  cluster.propose("on the followers alone");
  cluster.run(100);
  ASSERT_GT(cluster.core(hit)->durable_index(), cluster.core(cluster.stalled)->durable_index());
  ASSERT_TRUE(cluster.rot_rows(hit));
  cluster.host(hit).store.start();
  cluster.run(1'000);
  ASSERT_EQ(cluster.leader(), cluster.stalled);
  EXPECT_EQ(counts(hit).copies_rebuilt, 0U);
  cluster.stalled = 0;
  cluster.run(5'000);
  EXPECT_EQ(counts(hit).copies_rebuilt, 1U);
  EXPECT_EQ(cluster.verdict(), "");
}

TEST_F(BitFlips, ARunningCopyIsRebuiltAlthoughItsLogGrowsAllTheTime) {
  cluster.checkpoint();
  const int hit = follower();
  const int leader = cluster.leader();
  ASSERT_TRUE(cluster.rot_rows(hit));
  for (int step = 0; step < 100; ++step) {
    if (step == 10) cluster.host(hit).store.start();
    cluster.stalled = step % 4 == 0 ? 0 : leader;
    cluster.propose("step " + std::to_string(step));
    cluster.run(20);
  }
  EXPECT_EQ(counts(hit).copies_rebuilt, 1U);
  cluster.stalled = 0;
  cluster.run(5'000);
  EXPECT_EQ(cluster.verdict(), "");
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

}  // namespace
}  // namespace warren::bit_flips
