// The number of discs that a confirm waits for, over real Raft groups.
#include "node/queues/logs/confirm_discs.h"

#include <gtest/gtest.h>

#include <cstring>
#include <set>
#include <string>
#include <vector>

#include "tests/cluster/replica/bench_nodes.h"

namespace warren::queue_logs {
namespace {

class ConfirmDiscsTest : public ::testing::Test, public GroupsOwner, public broker::Publisher {
 protected:
  using Answers = std::vector<std::string>;
  static constexpr metadata::QueueUid kUid = 7;
  static constexpr Millis kPatience = ConfirmOptions{}.patience_ms;

  const metadata::Catalogue& catalogue() const override { return catalogue_; }
  WorkLine& work() override { return work_; }
  void apply_all(std::vector<metadata::Command>, std::function<void(Result<void>)>) override {}
  std::uint64_t policy_epoch() const override { return 1; }
  std::string confirm_after(const metadata::QueueDef&) const override { return {}; }
  std::size_t min_confirm_discs(const metadata::QueueDef&) const override { return policy; }
  bool has_disc_alarm(std::uint64_t) const override { return false; }
  void won(metadata::QueueUid, std::uint64_t) override {}
  void deposed(metadata::QueueUid) override {}
  void on_settled(broker::PublishBatch& batch) override {
    answers_.emplace_back(batch.lost ? "lost" : batch.rejected.empty() ? "ack" : "nack");
  }

  /// Node 1 leads with the only vote. The others listen if they are `joined`.
  void begin(std::uint64_t copies, const ConfirmOptions& options = {}, bool joined = true) {
    metadata::QueueDef def;
    def.vhost = "/";
    def.name = "q";
    def.uid = kUid;
    def.home = 1;
    def.copies = static_cast<std::uint32_t>(copies);
    for (std::uint64_t id = 1; id <= copies; ++id) {
      const std::string node_id(16, static_cast<char>(id));
      ASSERT_TRUE(catalogue_.apply(
          metadata::PutMember{{id, node_id, "rabbit@n" + std::to_string(id), false}, 0}));
      def.replicas.push_back(id);
    }
    ASSERT_TRUE(catalogue_.apply(metadata::PutVhost{{"/"}}));
    ASSERT_TRUE(catalogue_.apply(metadata::DeclareQueue{def}));
    nodes.found(kUid, 1);
    nodes.run(1'000);
    nodes.lose = [this](const replica::testing::Nodes::InFlight& frame) {
      return stalled.contains(frame.to.value) || down.contains(frame.to.value);
    };
    discs.emplace(
        ConfirmDiscs::Links{nodes.replica(1), *this, nodes.clock,
                            [this](raft::NodeId node) { return !down.contains(node.value); },
                            [this](raft::NodeId node) { return stopping == node.value; },
                            [](const metadata::QueueDef& queue) { return queue.copies; }},
        options);
    discs->lead(kUid);
    if (!joined) return;
    join_others();
    pass(kPatience);
  }

  void join_others() {
    std::vector<raft::NodeId> others;
    for (const std::uint64_t id : catalogue_.find_queue(kUid)->replicas) {
      if (id == 1) continue;
      others.emplace_back(id);
      ASSERT_TRUE(nodes.replica(static_cast<int>(id))
                      .join(kUid, std::make_unique<replica::testing::ListMachine>()));
    }
    ASSERT_TRUE(nodes.replica(1).change_config(kUid, core().term(),
                                               raft::make_config({raft::NodeId(1)}, others)));
    discs->look_at(kUid);
  }

  const raft::Core& core() { return *nodes.replica(1).core(kUid); }

  /// As a queue does it, whose own disc has the message at once. False: it is refused.
  bool publish() {
    constexpr std::size_t kBlank = 256;
    const broker::PublishBatchRef batch(new broker::PublishBatch(this));
    batch->block = Block::make(kBlank);
    std::memset(batch->block->append(kBlank), 0, kBlank);
    const std::vector<broker::RecordRef> records{{0, 0}};
    if (!discs->takes(kUid, *batch, records)) return false;
    nodes.replica(1).propose(kUid, core().term(), {raft::Slice::of("m")},
                             [](const Result<raft::Index>&) {});
    batch->expect();
    discs->add(kUid, core().log().last_index(), *batch, records);
    batch->answered();
    nodes.settle();
    discs->answer();
    return true;
  }

  void pass(Millis ms) {
    for (Millis passed = 0; passed < ms; passed += 20) {
      nodes.run(20);
      discs->tick();
      discs->answer();
    }
  }

  Answers answers() { return std::exchange(answers_, {}); }
  std::size_t discs_now() { return discs->discs_of(kUid)->discs; }

  replica::testing::Nodes nodes{3};
  std::optional<ConfirmDiscs> discs;
  std::set<std::uint64_t> stalled;  ///< They run, and store nothing.
  std::set<std::uint64_t> down;
  std::uint64_t stopping{0};
  std::size_t policy{0};

 private:
  metadata::Catalogue catalogue_;
  WorkLine work_{[] {}};
  Answers answers_;
};

TEST_F(ConfirmDiscsTest, AConfirmWaitsForTheCopyWithoutAVote) {
  begin(2);
  EXPECT_EQ(discs_now(), 2U);
  stalled = {2};
  publish();
  pass(kPatience - 100);
  ASSERT_EQ(core().commit_index(), core().log().last_index());
  EXPECT_EQ(answers(), Answers{});
  EXPECT_EQ(discs->queues_on_one_disc(), 0U);
}

TEST_F(ConfirmDiscsTest, ANewQueueWaitsForItsSecondCopy) {
  begin(2, {}, false);
  constexpr std::size_t kBurst = 100;  // more than a new copy may lag and still be in sync
  for (std::size_t i = 0; i < kBurst; ++i) publish();
  pass(1'000);
  EXPECT_EQ(answers(), Answers{});
  stalled = {2};
  join_others();
  pass(1'000);
  EXPECT_EQ(answers(), Answers{});
  stalled = {};
  pass(1'000);
  EXPECT_EQ(answers(), Answers(kBurst, "ack"));
}

TEST_F(ConfirmDiscsTest, ANewQueueGoesOnWhenTheSecondNodeFails) {
  begin(2, {}, false);
  publish();
  EXPECT_EQ(answers(), Answers{});
  down = {2};
  pass(20);
  EXPECT_EQ(answers(), Answers{"ack"});
}

TEST_F(ConfirmDiscsTest, ASecondCopyThatNeverComesHoldsANewQueueUpOnce) {
  begin(2, {}, false);
  publish();
  pass(kPatience - 100);
  EXPECT_EQ(answers(), Answers{});
  pass(140);
  publish();
  EXPECT_EQ(answers(), Answers(2, "ack"));
}

TEST_F(ConfirmDiscsTest, EitherOfTwoOtherCopiesIsEnough) {
  begin(3);
  stalled = {2};
  publish();
  EXPECT_EQ(answers(), Answers{"ack"});
  stalled = {2, 3};
  publish();
  pass(1'000);
  EXPECT_EQ(answers(), Answers{});
  stalled = {3};
  pass(1'000);
  EXPECT_EQ(answers(), Answers{"ack"});
}

TEST_F(ConfirmDiscsTest, ANewLeaderWaitsForACopyThatHasNotAnsweredYet) {
  begin(2);
  stalled = {2};
  nodes.replica(1).nominate(kUid);
  nodes.settle();
  ASSERT_EQ(core().progress(raft::NodeId(2))->match(), 0U);
  discs->lead(kUid);
  publish();
  EXPECT_EQ(answers(), Answers{});
  stalled = {};
  pass(1'000);
  EXPECT_EQ(answers(), Answers{"ack"});
}

TEST_F(ConfirmDiscsTest, TheQueueGoesOnWithoutANodeThatIsDownAndSaysSo) {
  begin(2);
  stalled = {2};
  publish();
  down = {2};
  pass(20);
  EXPECT_EQ(answers(), Answers{"ack"});
  EXPECT_EQ(discs_now(), 1U);
  EXPECT_EQ(discs->queues_on_one_disc(), 1U);
  for (int i = 0; i < 100; ++i) publish();
  EXPECT_EQ(answers().size(), 100U);
  down = {};
  publish();
  EXPECT_EQ(answers(), Answers{"ack"}) << "it runs again, and is behind";
  stalled = {};
  pass(1'000);
  EXPECT_EQ(discs->queues_on_one_disc(), 0U);
  stalled = {2};
  publish();
  EXPECT_EQ(answers(), Answers{});
}

TEST_F(ConfirmDiscsTest, AStalledDiscHoldsTheQueueUpOnce) {
  begin(2);
  stalled = {2};
  publish();
  pass(kPatience + 40);
  EXPECT_EQ(answers(), Answers{"ack"});
  EXPECT_EQ(discs->queues_on_one_disc(), 1U);
  publish();
  EXPECT_EQ(answers(), Answers{"ack"})
      << "the copy lacks only one entry, and is behind all the same";
  stalled = {};
  pass(1'000);
  EXPECT_EQ(discs_now(), 2U);
}

TEST_F(ConfirmDiscsTest, ANodeThatStopsIsWaitedForOnlyBriefly) {
  begin(2);
  stopping = 2;
  stalled = {2};
  publish();
  EXPECT_EQ(answers(), Answers{});
  pass(120);
  EXPECT_EQ(answers(), Answers{"ack"});
}

TEST_F(ConfirmDiscsTest, TheNextLeaderGetsWhatWaited) {
  begin(2);
  stalled = {2};
  publish();
  discs->end(kUid);
  EXPECT_EQ(answers(), Answers{"lost"});
  EXPECT_FALSE(discs->waits());
}

TEST_F(ConfirmDiscsTest, AQueueWithOneCopyIsNotCounted) {
  begin(1, {.least_discs = 2}, false);
  pass(kPatience);
  EXPECT_TRUE(publish()) << "the setting asks for no more copies than the queue is to have";
  EXPECT_EQ(answers(), Answers{"ack"});
  EXPECT_EQ(discs->queues_on_one_disc(), 0U);
}

TEST_F(ConfirmDiscsTest, TooFewDiscsRefuseWhatWaitsAndWhatComes) {
  begin(2, {.least_discs = 2});
  stalled = {2};
  ASSERT_TRUE(publish());
  down = {2};
  pass(20);
  EXPECT_EQ(answers(), Answers{"nack"});
  EXPECT_FALSE(publish());
  down = stalled = {};
  pass(1'000);
  EXPECT_TRUE(publish());
  EXPECT_EQ(answers(), Answers{"ack"});
}

TEST_F(ConfirmDiscsTest, APolicyGoesBeforeTheSetting) {
  policy = 3;
  begin(3, {.least_discs = 2});
  EXPECT_EQ(discs_now(), 3U);
  stalled = {3};
  publish();
  pass(1'000);
  EXPECT_EQ(answers(), Answers{});
  pass(kPatience);
  EXPECT_EQ(answers(), Answers{"nack"});
  EXPECT_FALSE(publish());
  EXPECT_EQ(discs_now(), 2U);
}

TEST_F(ConfirmDiscsTest, TheFirstPublishOfANewQueueWaitsForItsSecondCopy) {
  policy = 2;
  begin(2, {}, false);
  ASSERT_TRUE(publish());
  pass(500);
  EXPECT_EQ(answers(), Answers{});
  join_others();
  pass(1'000);
  EXPECT_EQ(answers(), Answers{"ack"});
}

}  // namespace
}  // namespace warren::queue_logs
