// Rare orders of events between two data nodes that share a queue and have a witness.
#include "node/queues/logs/witness_failover.h"

#include <gtest/gtest.h>

#include "cluster/metadata/witness.h"
#include "node/broker/groups_owner.h"
#include "node/queues/logs/group_members.h"
#include "tests/cluster/replica/bench_nodes.h"
#include "tests/node/broker/broker_fixture.h"

namespace warren::queue_logs {
namespace {

/// Both data nodes begin in sync. They read the same catalogue.
class WitnessFailoverTest : public ::testing::Test {
 protected:
  static constexpr metadata::QueueUid kShared = 7;
  static constexpr std::uint64_t kToken = metadata::kUncheckedToken + 1;

  void SetUp() override {
    env.broker = &broker;
    broker.begin_boot();  // Only the catalogue is needed.
    for (std::uint64_t id = 1; id <= 3; ++id)
      commit(metadata::PutMember{{id, std::string(16, static_cast<char>(id)),
                                  "rabbit@n" + std::to_string(id), false, id == 3},
                                 0});
    for (const std::uint64_t id : {1U, 2U})
      for (const bool is_out : {true, false})
        commit(metadata::MarkMember{id, 3 - id, kToken, is_out});
    commit(metadata::PutVhost{{"/"}});
    metadata::QueueDef def;
    def.vhost = "/";
    def.name = "shared";
    def.uid = kShared;
    def.type = metadata::QueueType::quorum;
    def.home = 1;
    def.copies = 2;
    def.replicas = {1, 2};
    commit(metadata::DeclareQueue{def});
    nodes.found(kShared, 2);
    nodes.run(3'000);
    leader = current_leader();
    ASSERT_NE(leader, raft::kNoNode);
    follower = raft::NodeId(3 - leader.value);
  }

  void commit(const metadata::Command& command) { ASSERT_TRUE(broker.commit(command, true)); }
  raft::NodeId current_leader() {
    return raft::NodeId(static_cast<std::uint64_t>(nodes.leader(kShared)));
  }
  replica::ReplicaNode& replica_of(raft::NodeId node) {
    return nodes.replica(static_cast<int>(node.value));
  }

  WitnessFailover failover_of(raft::NodeId self) {
    replica::ReplicaNode& own = replica_of(self);
    return WitnessFailover(
        {.replica = own,
         .owner = owner,
         .clock = nodes.clock,
         .log = env.log(),
         .self = self,
         .incarnation = 1,
         .stalled_ms = 10'000,
         .connected = [&own](raft::NodeId node) { return !own.peers().suspected(node); },
         .rests = nullptr,
         .proposed = [](metadata::QueueUid) { return true; },
         .skip = [](metadata::QueueUid) {},
         .next_copy = [](metadata::QueueUid behind) { return behind < kShared ? kShared : 0; },
         .wanted_copies = [](const metadata::QueueDef&) { return std::size_t{2}; },
         .want_turn = [] {}});
  }

  broker::test::FakeEnv env;
  broker::Broker broker{env, {}};
  broker::GroupsOwner owner{broker};
  replica::testing::Nodes nodes{2};
  raft::NodeId leader, follower;
};

TEST_F(WitnessFailoverTest, ANodeGoesOnWithoutAMarkedPartnerThatIsHeardButDoesNotHear) {
  WitnessFailover failover = failover_of(follower);
  nodes.lose = [](const auto&) { return true; };
  nodes.run(6'000);
  failover.tick();
  // One direction of the link returns before the mark is committed.
  nodes.lose = [this](const auto& frame) { return frame.from == follower; };
  nodes.run(6'000);
  ASSERT_FALSE(replica_of(follower).peers().suspected(leader));
  env.sync_metadata();
  ASSERT_TRUE(broker.catalogue().find_member(leader.value)->out_for(follower.value));

  failover.tick();
  nodes.run(3'000);
  EXPECT_EQ(replica_of(follower).core(kShared)->config().voters, std::vector{follower});
  EXPECT_TRUE(replica_of(follower).core(kShared)->effective());
}

TEST_F(WitnessFailoverTest, AStoppingNodeHandsOverAQueueThatItLeadsAfterItWasMarked) {
  commit(metadata::MarkMember{leader.value, follower.value, kToken, true});
  const raft::Config both = replica_of(leader).core(kShared)->config();
  EXPECT_FALSE(failover_of(leader).permits(kShared, both, raft::make_config({follower}, {leader})));
  nodes.run(1'000);
  EXPECT_EQ(current_leader(), follower);
}

TEST_F(WitnessFailoverTest, APartnerIsNotRecordedAsInSyncWhileASharedQueueHasNoLeader) {
  nodes.found(kShared + 1, 2);  // This Raft group keeps the nodes in contact.
  WitnessFailover failover = failover_of(follower);
  const auto keeps_a_mark = [&] {
    commit(metadata::MarkMember{leader.value, follower.value, kToken, true});
    for (int round = 0; round < 10; ++round) {
      failover.tick();
      env.sync_metadata();
      nodes.run(50);
    }
    return broker.catalogue().find_member(leader.value)->out_for(follower.value);
  };
  EXPECT_FALSE(keeps_a_mark());

  // The partner returns without a usable copy.
  nodes.lose = [](const auto&) { return true; };
  replica_of(leader).remove(kShared);
  nodes.run(6'000);
  nodes.lose = nullptr;
  nodes.run(3'000);
  ASSERT_TRUE(replica_of(follower).peers().is_present(leader));
  EXPECT_TRUE(keeps_a_mark());
  EXPECT_EQ(current_leader(), raft::kNoNode);
}

TEST_F(WitnessFailoverTest, ANodeGetsItsVoteBackOnlyAfterItHasAcknowledgedTheLoss) {
  const membership::Standings all_are_heard{[](raft::NodeId) { return membership::Standing(); }};
  GroupMembers members({.replica = replica_of(leader),
                        .owner = owner,
                        .self = leader,
                        .standings = all_are_heard,
                        .plan =
                            [](const metadata::QueueDef&) {
                              return CopyPlan{2, {}};
                            },
                        .proposed = [](metadata::QueueUid) { return true; },
                        .skip = [](metadata::QueueUid) {}});
  const raft::Core& core = *replica_of(leader).core(kShared);
  const auto voters_after_a_while = [&] {
    for (int round = 0; round < 30; ++round) {
      nodes.run(100);
      members.hurry(kShared);
    }
    return core.config().voters.size();
  };
  nodes.lose = [this](const auto& frame) { return frame.from == leader; };
  ASSERT_TRUE(replica_of(leader).change_config(kShared, core.term(),
                                               raft::make_config({leader}, {follower})));
  EXPECT_EQ(voters_after_a_while(), 1U);
  EXPECT_TRUE(core.effective());
  nodes.lose = nullptr;
  EXPECT_EQ(voters_after_a_while(), 2U);
}

}  // namespace
}  // namespace warren::queue_logs
