// A state machine that has failed, and its replay while the Raft group goes on.
#include "cluster/replica/machine_replay.h"

#include <string>

#include "bench_nodes.h"

namespace warren::replica::testing {
namespace {

class MachineReplayTest : public ::testing::Test {
 protected:
  static constexpr storage::GroupUid kGroup = 7;

  static ReplicaOptions small_steps() {
    ReplicaOptions options;
    options.group.checkpoint_entries = 4;
    options.group.trailing_entries = 1;
    options.group.apply_per_turn = 2;
    return options;
  }
  /// Both members are needed for a commit. The follower fails at the seventh of 20 commands.
  void SetUp() override {
    nodes_.found(kGroup, 2);
    nodes_.run(3'000);
    leader_ = nodes_.leader(kGroup);
    ASSERT_NE(leader_, 0);
    follower_ = 3 - leader_;
    failing().poison = "6";
    for (int i = 0; i < 20; ++i) propose(std::to_string(i));
    ASSERT_TRUE(failing().failed);
  }
  void propose(const std::string& text) {
    ReplicaNode& leader = nodes_.replica(leader_);
    leader.propose(kGroup, leader.core(kGroup)->term(), {raft::Slice::of(text)},
                   [](const Result<Index>&) {});
    nodes_.run(200);
  }
  ListMachine& failing() { return nodes_.machine(follower_, kGroup); }
  const ListMachine& sound() { return nodes_.machine(leader_, kGroup); }
  void begin_replay() { ASSERT_TRUE(MachineReplay::begin(nodes_.replica(follower_), kGroup)); }
  bool is_replaying() { return MachineReplay::is_running(nodes_.replica(follower_), kGroup); }

  Nodes nodes_{2, small_steps()};
  int leader_{0}, follower_{0};
};

TEST_F(MachineReplayTest, AFailedMemberStillCountsForCommitsAndWritesNoCheckpoint) {
  EXPECT_EQ(sound().items.size(), 20U);
  nodes_.at(follower_).replica.reset();
  ASSERT_TRUE(nodes_.start(follower_));
  nodes_.run(5'000);
  EXPECT_EQ(failing().items, sound().items);
}

TEST_F(MachineReplayTest, AReplayReachesTheStateOfTheOtherMembers) {
  failing().poison.clear();
  begin_replay();
  EXPECT_TRUE(is_replaying());
  for (int i = 20; i < 30; ++i) propose(std::to_string(i));
  EXPECT_FALSE(is_replaying());
  EXPECT_EQ(failing().items.size(), 30U);
  EXPECT_EQ(failing().items, sound().items);
  EXPECT_GT(failing().written, 20U) << "checkpoints are written again";
}

TEST_F(MachineReplayTest, AReplayEndsWhenTheFaultRecurs) {
  begin_replay();
  propose("20");
  EXPECT_FALSE(is_replaying());
  EXPECT_TRUE(failing().failed);
  EXPECT_EQ(sound().items.size(), 21U);
}

}  // namespace
}  // namespace warren::replica::testing
