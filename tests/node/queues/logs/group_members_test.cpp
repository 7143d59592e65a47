// The members of a queue's Raft group follow the catalogue, and a group without a majority
// continues when an operator forces it.
#include "node/queues/logs/group_members.h"

#include <gtest/gtest.h>

#include <deque>

#include "node/broker/groups_owner.h"
#include "tests/cluster/replica/bench_nodes.h"
#include "tests/node/broker/broker_fixture.h"

namespace warren::queue_logs {
namespace {

using raft::make_config;
using raft::NodeId;
using raft::Slice;
using replica::testing::ListMachine;
using replica::testing::Nodes;

constexpr metadata::QueueUid kQueue = 7;

/// Three nodes with copies of one queue; `look` is what the node of that number would do now and
/// then.
class GroupMembersTest : public ::testing::Test {
 protected:
  GroupMembersTest() : broker(env, {}) {
    env.broker = &broker;
    broker.begin_boot();  // the catalogue alone is wanted
    for (std::uint64_t id = 1; id <= 5; ++id)
      put(metadata::PutMember{
          {id, std::string(16, static_cast<char>(id)), "rabbit@n" + std::to_string(id), false}, 0});
    put(metadata::PutVhost{{"/"}});
  }

  void put(const metadata::Command& command) { ASSERT_TRUE(broker.commit(command, true)); }

  void declare(std::vector<std::uint64_t> replicas,
               metadata::QueueType type = metadata::QueueType::quorum) {
    metadata::QueueDef def;
    def.vhost = "/";
    def.name = "q";
    def.uid = kQueue;
    def.type = type;
    def.home = replicas.front();
    def.copies = static_cast<std::uint32_t>(replicas.size());
    def.replicas = std::move(replicas);
    put(metadata::DeclareQueue{def});
  }

  GroupMembers members(int node) {
    return GroupMembers(
        {nodes.replica(node), owner, NodeId(static_cast<std::uint64_t>(node)), standings,
         [this](const metadata::QueueDef& def) {
           return CopyPlan{copies == 0 ? def.copies : copies, places};
         },
         [](metadata::QueueUid) { return true; }, [](metadata::QueueUid) {},
         [](metadata::QueueUid) { return std::uint64_t{0}; }, [](metadata::QueueUid) {},
         [](metadata::QueueUid behind) { return behind < kQueue ? kQueue : 0; }, nullptr,
         [this](metadata::QueueUid) { return bytes; }});
  }

  /// Ten messages on three replicas, of which the first is cut off from the others.
  GroupMembers one_left_of_three() {
    declare({1, 2, 3});
    nodes.found(kQueue, 3);
    nodes.run(3'000);
    propose(10);
    nodes.run(300);
    only({1});
    nodes.run(5'000);
    return members(1);
  }

  /// Only these hear each other.
  void only(const std::set<std::uint64_t>& those) {
    nodes.lose = [those](const Nodes::InFlight& f) {
      return !those.contains(f.from.value) || !those.contains(f.to.value);
    };
  }

  void propose(int count) {
    const int leader = nodes.leader(kQueue);
    ASSERT_NE(leader, 0);
    for (int i = 0; i < count; ++i) {
      nodes.replica(leader).propose(kQueue, nodes.replica(leader).core(kQueue)->term(),
                                    {Slice::of("m")}, [](const Result<raft::Index>&) {});
      nodes.settle();
    }
  }

  void expect_copy_on_third_node_after_its_return(GroupMembers& all) {
    all.look_at(kQueue);
    for (const bool away : {true, false}) {
      places.back().away = away;
      resting = away ? 3 : 0;
      all.step();
      for (const auto& done : std::exchange(env.waiting, {})) done();
      EXPECT_EQ(broker.catalogue().find_queue(kQueue)->has_copy(3), !away);
    }
  }

  broker::test::FakeEnv env;
  broker::Broker broker;
  broker::GroupsOwner owner{broker};
  Nodes nodes{3};
  std::uint32_t copies{0};  ///< wanted; 0 = as many as the queue was declared with
  std::vector<CopyPlace> places;
  std::uint64_t bytes{0};    ///< of one copy
  std::uint64_t resting{0};  ///< this node is about to stop
  const membership::Standings standings{[this](NodeId node) {
    return membership::Standing().set(membership::Reason::stopping, resting == node.value);
  }};
};

TEST_F(GroupMembersTest, ACopyThatWasLateGetsItsVoteWhenItHasCaughtUp) {
  declare({1, 2, 3});
  nodes.found(kQueue, 2);
  ASSERT_TRUE(nodes.replica(3).join(kQueue, std::make_unique<ListMachine>()));
  nodes.run(3'000);
  propose(200);
  const int leader = nodes.leader(kQueue);
  GroupMembers all = members(leader);
  all.look_at(kQueue);
  only({1, 2});  // the third runs, but its messages take long
  const raft::Core& core = *nodes.replica(leader).core(kQueue);
  for (int i = 0; i < 10; ++i) all.step(), nodes.run(100);
  EXPECT_EQ(core.config(), make_config({NodeId(1), NodeId(2)}, {NodeId(3)}));
  nodes.lose = nullptr;
  for (int i = 0; i < 50; ++i) all.step(), nodes.run(100);
  EXPECT_EQ(core.config(), make_config({NodeId(1), NodeId(2), NodeId(3)}));
  EXPECT_EQ(nodes.machine(3, kQueue).items.size(), 200u);
}

TEST_F(GroupMembersTest, ACopyOfADurableQueueVotesWhenThereAreThree) {
  declare({1}, metadata::QueueType::classic);
  nodes.found(kQueue, 1);
  nodes.run(1'000);
  GroupMembers all = members(1);
  const auto change = [&](std::uint64_t member, metadata::ChangeReplica::What what) {
    put(metadata::ChangeReplica{kQueue, member, what});
    all.look_at(kQueue);
    for (int i = 0; i < 50; ++i) all.step(), nodes.run(100);
  };
  const raft::Core& core = *nodes.replica(1).core(kQueue);
  ASSERT_TRUE(nodes.replica(2).join(kQueue, std::make_unique<ListMachine>()));
  change(2, metadata::ChangeReplica::What::add);
  EXPECT_EQ(core.config(), make_config({NodeId(1)}, {NodeId(2)})) << "either may die";
  ASSERT_TRUE(nodes.replica(3).join(kQueue, std::make_unique<ListMachine>()));
  change(3, metadata::ChangeReplica::What::add);
  EXPECT_EQ(core.config(), make_config({NodeId(1), NodeId(2), NodeId(3)}));
  change(3, metadata::ChangeReplica::What::remove);
  EXPECT_EQ(core.config(), make_config({NodeId(1)}, {NodeId(2)}));
}

TEST_F(GroupMembersTest, ACopyThatIsUpToDateVotesWithoutTheThird) {
  declare({1, 2, 3}, metadata::QueueType::classic);
  nodes.found(kQueue, 1);
  ASSERT_TRUE(nodes.replica(2).join(kQueue, std::make_unique<ListMachine>()));
  only({1, 2});
  nodes.run(1'000);
  GroupMembers all = members(1);
  all.look_at(kQueue);
  for (int i = 0; i < 50; ++i) all.step(), nodes.run(100);
  EXPECT_EQ(nodes.replica(1).core(kQueue)->config(),
            make_config({NodeId(1), NodeId(2)}, {NodeId(3)}));
}

/// Two complete copies, and a third whose link lets no entries pass.
class EarlyVoteTest : public GroupMembersTest {
 protected:
  void SetUp() override {
    declare({1, 2, 3});
    nodes.found(kQueue, 2);
    nodes.run(3'000);
    propose(200);
    leader = nodes.leader(kQueue);
    ASSERT_TRUE(nodes.replica(3).join(kQueue, std::make_unique<ListMachine>()));
    nodes.lose = [this](const Nodes::InFlight& f) {
      const bool of_dead = f.from.value == dead || f.to.value == dead;
      return of_dead || (narrow && f.to.value == 3 && f.frame->size() > 1'000);
    };
    look();
    ASSERT_EQ(config(), make_config({NodeId(1), NodeId(2), NodeId(3)}));
    ASSERT_LT(nodes.machine(3, kQueue).items.size(), 200U);
  }
  void look() {
    GroupMembers all = members(leader);
    all.look_at(kQueue);
    for (int i = 0; i < 100; ++i) all.step(), nodes.run(20);
  }
  const raft::Config& config() { return nodes.replica(leader).core(kQueue)->config(); }

  int leader{0};
  std::uint64_t dead{0};
  bool narrow{true};
};

TEST_F(EarlyVoteTest, TheSurvivorFinishesTheNewCopy) {
  dead = static_cast<std::uint64_t>(leader);
  nodes.run(3'000);
  narrow = false;
  nodes.run(3'000);
  EXPECT_EQ(nodes.leader(kQueue), 3 - leader);
  propose(1);
  nodes.run(300);
  EXPECT_EQ(nodes.machine(3, kQueue).items.size(), 201U);
}

TEST_F(EarlyVoteTest, ACompleteCopyGoesOnlyWhenTheNewOneIsComplete) {
  const NodeId self(static_cast<std::uint64_t>(leader)), other(3 - self.value);
  put(metadata::ChangeReplica{kQueue, other.value, metadata::ChangeReplica::What::remove});
  look();
  EXPECT_EQ(config(), make_config({self, other}, {NodeId(3)}));
  narrow = false;
  look();
  EXPECT_EQ(config(), make_config({self, NodeId(3)}));
}

/// The catalogue may take the copy of a node that has begun to lead meanwhile.
TEST_F(GroupMembersTest, TheOnlyVoterOfADurableQueueLeavesItToTheCopyThatStays) {
  declare({1}, metadata::QueueType::classic);
  nodes.found(kQueue, 1);
  nodes.run(1'000);
  GroupMembers all = members(1);
  ASSERT_TRUE(nodes.replica(2).join(kQueue, std::make_unique<ListMachine>()));
  put(metadata::ChangeReplica{kQueue, 2, metadata::ChangeReplica::What::add});
  const auto look = [&] {
    all.look_at(kQueue);
    for (int i = 0; i < 50; ++i) all.step(), nodes.run(100);
  };
  look();
  ASSERT_EQ(nodes.replica(1).core(kQueue)->config(), make_config({NodeId(1)}, {NodeId(2)}));
  put(metadata::ChangeReplica{kQueue, 1, metadata::ChangeReplica::What::remove});
  look();
  EXPECT_EQ(nodes.leader(kQueue), 2);
  EXPECT_EQ(nodes.replica(2).core(kQueue)->config(), make_config({NodeId(2)}));
}

TEST_F(GroupMembersTest, TheOnlyVoteWaitsForACopyThatIsAboutToCome) {
  declare({1}, metadata::QueueType::classic);
  nodes.found(kQueue, 1);
  nodes.run(1'000);
  GroupMembers all = members(1);
  all.look_at(kQueue);
  EXPECT_FALSE(all.awaits_next_voter(kQueue)) << "it is to have one copy";
  copies = 2;
  EXPECT_FALSE(all.awaits_next_voter(kQueue)) << "no other node has room";
  places = {{1}, {2}};
  EXPECT_TRUE(all.awaits_next_voter(kQueue)) << "the leader will ask for the second copy";
  put(metadata::ChangeReplica{kQueue, 2, metadata::ChangeReplica::What::add});
  EXPECT_EQ(nodes.replica(1).core(kQueue)->config(), make_config({NodeId(1)}));
  EXPECT_TRUE(all.awaits_next_voter(kQueue)) << "the group does not have it yet";
}

TEST_F(GroupMembersTest, ANodeThatStopsGivesItsVoteWhenTheOtherCopyHasCaughtUp) {
  declare({1, 2}, metadata::QueueType::classic);
  nodes.found(kQueue, 1);
  ASSERT_TRUE(nodes.replica(2).join(kQueue, std::make_unique<ListMachine>()));
  nodes.run(1'000);
  propose(200);
  GroupMembers all = members(1);
  all.look_at(kQueue);
  only({1});
  resting = 1;
  const raft::Core& core = *nodes.replica(1).core(kQueue);
  for (int i = 0; i < 10; ++i) all.step(), nodes.run(100);
  EXPECT_EQ(core.config(), make_config({NodeId(1)}, {NodeId(2)}));
  nodes.lose = nullptr;
  for (int i = 0; i < 50; ++i) all.step(), nodes.run(100);
  EXPECT_EQ(nodes.replica(2).core(kQueue)->config(), make_config({NodeId(2)}, {NodeId(1)}));
}

TEST_F(GroupMembersTest, ACopyThatIsAwayForTooLongIsMadeAnewElsewhere) {
  declare({1, 2, 3});
  nodes.found(kQueue, 3);
  nodes.run(3'000);
  GroupMembers all = members(nodes.leader(kQueue));
  const auto replicas = [&] { return broker.catalogue().find_queue(kQueue)->replicas; };
  const auto look = [&] {
    all.look_at(kQueue);
    for (int i = 0; i < 5; ++i) {
      all.step();
      for (const auto& done : std::exchange(env.waiting, {})) done();
    }
  };
  const std::uint64_t lost = nodes.leader(kQueue) == 3 ? 2 : 3;
  places = {{1}, {2}, {3}};
  places[lost - 1].away = places[lost - 1].lost = true;
  look();
  EXPECT_EQ(replicas(), (std::vector<std::uint64_t>{1, 2, 3})) << "there is no other node";
  places.push_back({4});
  look();
  EXPECT_EQ(replicas(), (std::vector<std::uint64_t>{1, 5 - lost, 4}));
  EXPECT_EQ(broker.catalogue().find_queue(kQueue)->copies, 3U);
}

TEST_F(GroupMembersTest, APolicyTakesCopiesAwayAndBringsThemBack) {
  declare({1, 2, 3}, metadata::QueueType::classic);
  nodes.found(kQueue, 3);
  nodes.run(3'000);
  propose(10);
  const int leader = nodes.leader(kQueue);
  const NodeId self(static_cast<std::uint64_t>(leader));
  const raft::Core& core = *nodes.replica(leader).core(kQueue);
  GroupMembers all = members(leader);
  places = {{1}, {2}, {3}};
  const auto follow = [&](std::uint32_t wanted) {
    copies = wanted;
    all.look_at(kQueue);
    for (int i = 0; i < 100; ++i) {
      all.step();
      nodes.run(100);
      for (const auto& done : std::exchange(env.waiting, {})) done();
    }
  };
  follow(1);
  EXPECT_EQ(core.config(), make_config({self})) << "the leader's copy stays";
  EXPECT_EQ(broker.catalogue().find_queue(kQueue)->replicas, std::vector{self.value});
  propose(1);
  follow(3);
  EXPECT_EQ(core.config(), make_config({NodeId(1), NodeId(2), NodeId(3)}));
  for (int node = 1; node <= 3; ++node)
    EXPECT_EQ(nodes.machine(node, kQueue).items.size(), 11u) << node;
}

TEST_F(GroupMembersTest, ACopyThatMovesGoesWhenTheNewOneHasEverything) {
  declare({1, 2});
  nodes.found(kQueue, 2);
  nodes.run(3'000);
  propose(100);
  const int leader = nodes.leader(kQueue);
  const NodeId self(static_cast<std::uint64_t>(leader)), other(3 - self.value);
  const raft::Core& core = *nodes.replica(leader).core(kQueue);
  GroupMembers all = members(leader);
  places = {{1, 40}, {2, 40}, {3}};
  const auto look = [&] {
    for (int i = 0; i < 30; ++i) {
      all.step();
      nodes.run(100);
      for (const auto& done : std::exchange(env.waiting, {})) done();
    }
  };
  ASSERT_TRUE(nodes.replica(3).join(kQueue, std::make_unique<ListMachine>()));
  only({1, 2});
  all.begin_move(*broker.catalogue().find_queue(kQueue), {3, other.value});
  look();
  const metadata::QueueDef& def = *broker.catalogue().find_queue(kQueue);
  EXPECT_EQ(def.replicas, (std::vector<std::uint64_t>{self.value, 3}));
  EXPECT_EQ(core.config(), make_config({self, other}, {NodeId(3)})) << "the old one still votes";
  nodes.lose = nullptr;
  look();
  EXPECT_EQ(core.config(), make_config({self, NodeId(3)}));
  EXPECT_EQ(def.leaving, std::vector<std::uint64_t>{});
  EXPECT_EQ(nodes.machine(3, kQueue).items.size(), 100U);
  EXPECT_FALSE(all.is_changing(kQueue));
}

/// A queue with 100 messages. Node 3 is ready for a copy, but hears nothing at first.
class PlannedMoveTest : public GroupMembersTest {
 protected:
  using Ids = std::vector<std::uint64_t>;

  void start(const Ids& replicas, metadata::QueueType type) {
    declare(replicas, type);
    places = {{1}, {2}, {3}};
    nodes.found(kQueue, 1);
    for (const int node : {2, 3})
      ASSERT_TRUE(nodes.replica(node).join(kQueue, std::make_unique<ListMachine>()));
    for (const int node : {1, 2, 3}) by_node.push_back(members(node));
    only({1, 2});
    run();
    propose(100);
  }
  /// Each change of the catalogue makes the nodes look at the queue.
  void run() {
    for (int i = 0; i < 50; ++i) {
      for (GroupMembers& each : by_node) {
        each.look_at(kQueue);
        each.step();
      }
      nodes.run(100);
      for (const auto& done : std::exchange(env.waiting, {})) done();
    }
  }
  void connect_third_node() {
    nodes.lose = nullptr;
    run();
  }
  void expect_settled_on(const Ids& replicas, std::size_t voters) {
    EXPECT_EQ(def().replicas, replicas);
    EXPECT_EQ(def().copies, replicas.size());
    EXPECT_TRUE(def().leaving.empty());
    const int leader = nodes.leader(kQueue);
    ASSERT_NE(leader, 0);
    EXPECT_EQ(config(leader).voters.size(), voters);
    EXPECT_EQ(config(leader).learners.size(), replicas.size() - voters);
    for (const std::uint64_t node : replicas) {
      EXPECT_TRUE(config(leader).is_member(NodeId(node))) << node;
      EXPECT_EQ(nodes.machine(static_cast<int>(node), kQueue).items.size(), 100U) << node;
    }
  }
  const metadata::QueueDef& def() { return *broker.catalogue().find_queue(kQueue); }
  const raft::Config& config(int node = 1) { return nodes.replica(node).core(kQueue)->config(); }
  GroupMembers& first() { return by_node.front(); }

  std::deque<GroupMembers> by_node;
};

TEST_F(PlannedMoveTest, AnOnlyCopyStaysListedUntilTheNewOneIsComplete) {
  copies = 1;
  start({1}, metadata::QueueType::classic);
  first().begin_move(def(), {.add = 3, .remove = 1});
  run();
  EXPECT_EQ(def().replicas, (Ids{1, 3}));
  EXPECT_TRUE(first().is_moving_from(def(), 1));
  EXPECT_FALSE(first().is_moving_from(def(), 3));
  connect_third_node();
  expect_settled_on({3}, 1);
}

TEST_F(PlannedMoveTest, AnOnlyCopyStaysWhenItsTargetIsLost) {
  start({1}, metadata::QueueType::quorum);
  first().begin_move(def(), {.add = 3, .remove = 1});
  run();
  places.back().away = places.back().lost = true;
  run();
  expect_settled_on({1}, 1);
}

TEST_F(PlannedMoveTest, TheCopyWithoutAVoteStaysUntilTheNewOneIsComplete) {
  start({1, 2}, metadata::QueueType::stream);
  first().begin_move(def(), {.add = 3, .remove = 2});
  run();
  EXPECT_TRUE(config().is_member(NodeId(2)));
  connect_third_node();
  expect_settled_on({1, 3}, 1);
}

TEST_F(PlannedMoveTest, TheCopyWithTheOnlyVoteMoves) {
  start({1, 2}, metadata::QueueType::stream);
  first().begin_move(def(), {.add = 3, .remove = 1});
  run();
  EXPECT_EQ(nodes.leader(kQueue), 1);
  connect_third_node();
  expect_settled_on({2, 3}, 1);
}

TEST_F(PlannedMoveTest, AMoveIsReversedOnlyWhileTheOldCopyIsInTheGroup) {
  start({1, 2}, metadata::QueueType::quorum);
  const CopyChange move{.add = 3, .remove = 2};
  first().begin_move(def(), move);
  EXPECT_FALSE(first().reverse_move(def(), move)) << "the catalogue has not answered";
  run();
  EXPECT_TRUE(first().reverse_move(def(), move));
  connect_third_node();
  expect_settled_on({1, 2}, 2);
  first().begin_move(def(), move);
  run();
  EXPECT_FALSE(first().reverse_move(def(), move));
  run();
  expect_settled_on({1, 3}, 2);
}

TEST_F(PlannedMoveTest, TheMoveOfAnOnlyCopyIsReversed) {
  start({1}, metadata::QueueType::classic);
  first().begin_move(def(), {.add = 3, .remove = 1});
  run();
  EXPECT_TRUE(first().reverse_move(def(), {.add = 3, .remove = 1}));
  connect_third_node();
  expect_settled_on({1}, 1);
}

TEST_F(PlannedMoveTest, OnlyALargeMissingCopyAwaitsThePlan) {
  start({1}, metadata::QueueType::quorum);
  copies = 3;
  bytes = 1'000;
  places[1].unplanned_bytes = bytes;
  places[2].unplanned_bytes = bytes - 1;
  EXPECT_EQ(first().plan_requests(), 0U);
  connect_third_node();
  EXPECT_EQ(def().replicas, (Ids{1, 2}));
  EXPECT_TRUE(first().awaits_plan(kQueue));
  EXPECT_GT(first().plan_requests(), 0U);
  first().begin_move(def(), {.add = 3});
  run();
  EXPECT_FALSE(first().awaits_plan(kQueue));
  expect_settled_on({1, 2, 3}, 3);
}

TEST_F(PlannedMoveTest, ANewCopyGetsItsVoteWhileAnotherAwaitsThePlan) {
  start({1, 2, 3, 4}, metadata::QueueType::quorum);
  bytes = 1;
  places.push_back({.node = 4, .away = true, .lost = true});
  places.push_back({.node = 5, .unplanned_bytes = 0});
  run();
  ASSERT_TRUE(first().awaits_plan(kQueue));
  const std::uint64_t requests = first().plan_requests();
  for (int i = 0; i < 5; ++i) first().step();
  EXPECT_EQ(first().plan_requests(), requests) << "each request costs a survey";
  nodes.lose = nullptr;
  for (int i = 0; i < 50; ++i) first().step(), nodes.run(100);
  EXPECT_TRUE(config().is_voter(NodeId(3)));
}

TEST_F(GroupMembersTest, ACopyMovesToAZoneThatWasAwayForAMoment) {
  declare({1, 2});
  nodes.found(kQueue, 2);
  nodes.run(3'000);
  GroupMembers all = members(nodes.leader(kQueue));
  places = {{.node = 1, .zone = "a"}, {.node = 2, .zone = "a"}, {.node = 3, .zone = "b"}};
  expect_copy_on_third_node_after_its_return(all);
}

TEST_F(GroupMembersTest, ALostCopyIsReplacedOnANodeThatWasAwayForAMoment) {
  declare({1, 2});
  nodes.found(kQueue, 2);
  nodes.run(3'000);
  GroupMembers all = members(nodes.leader(kQueue));
  places = {{.node = 1}, {.node = 2}, {.node = 3}};
  places[nodes.leader(kQueue) == 1 ? 1 : 0].lost = true;
  expect_copy_on_third_node_after_its_return(all);
}

TEST_F(GroupMembersTest, ARamNodesCopyNeverVotes) {
  put(metadata::PutMember{{3, std::string(16, '\3'), "rabbit@n3", true}, 0});
  declare({1, 2, 3});
  nodes.found(kQueue, 2);
  ASSERT_TRUE(nodes.replica(3).join(kQueue, std::make_unique<ListMachine>()));
  nodes.run(3'000);
  GroupMembers all = members(nodes.leader(kQueue));
  all.look_at(kQueue);
  for (int i = 0; i < 50; ++i) all.step(), nodes.run(100);
  EXPECT_EQ(nodes.replica(nodes.leader(kQueue)).core(kQueue)->config(),
            make_config({NodeId(1), NodeId(2)}, {NodeId(3)}));
}

TEST_F(GroupMembersTest, AQueueWhoseOtherNodesLeftGoesOnWhenItIsTold) {
  GroupMembers all = one_left_of_three();
  auto copy = all.without_leader(kQueue);
  ASSERT_TRUE(copy);
  EXPECT_FALSE(copy->rest.lost) << "they are nodes of the cluster, and may come back";
  EXPECT_EQ(all.take_over(kQueue, copy->end).error().code, Errc::conflict);
  put(metadata::RemoveMember{2});
  EXPECT_FALSE(all.without_leader(kQueue)->rest.lost) << "two of three are left";
  put(metadata::RemoveMember{3});
  copy = all.without_leader(kQueue);
  EXPECT_TRUE(copy->rest.lost);
  EXPECT_EQ(copy->rest.gone, (std::vector{NodeId(2), NodeId(3)}));
  EXPECT_EQ(all.take_over(kQueue, {copy->end.term, copy->end.index - 1}).error().code,
            Errc::conflict)
      << "what was shown is not what is there";
  ASSERT_TRUE(all.take_over(kQueue, copy->end));
  nodes.run(1'000);
  EXPECT_TRUE(nodes.replica(1).core(kQueue)->effective());
  EXPECT_EQ(nodes.machine(1, kQueue).items.size(), 10u);
  EXPECT_FALSE(all.without_leader(kQueue)) << "it has a leader";
  propose(1);
  EXPECT_EQ(nodes.machine(1, kQueue).items.size(), 11u);
  ASSERT_TRUE(nodes.start(1));
  nodes.run(1'000);
  EXPECT_TRUE(nodes.replica(1).core(kQueue)->effective());
  EXPECT_EQ(nodes.machine(1, kQueue).items.size(), 11u);
}

/// A lagging replica still knows voters that the group has since removed. They are cluster nodes,
/// but hold no data.
TEST_F(GroupMembersTest, RecoveryIgnoresNodesWhoseReplicasWereRemoved) {
  GroupMembers all = one_left_of_three();
  using metadata::ChangeReplica;
  for (const std::uint64_t id : {2, 3}) {
    EXPECT_FALSE(all.without_leader(kQueue)->rest.lost);
    put(ChangeReplica{kQueue, id, ChangeReplica::What::remove});
    EXPECT_FALSE(all.without_leader(kQueue)->rest.lost) << "the group may still count on it";
    put(ChangeReplica{kQueue, id, ChangeReplica::What::gone});
  }
  ASSERT_TRUE(all.without_leader(kQueue)->rest.lost);
  ASSERT_TRUE(all.take_over(kQueue, all.without_leader(kQueue)->end));
  nodes.run(1'000);
  EXPECT_TRUE(nodes.replica(1).core(kQueue)->effective());
}

/// The node was assigned a replica and lost it again before the group added it, so recovery does
/// not wait for that node.
TEST_F(GroupMembersTest, ReportsAReplicaThatWasNeverFilled) {
  declare({1, 2, 3});
  GroupMembers all = members(3);
  EXPECT_FALSE(all.without_leader(kQueue)) << "it is to come";
  put(metadata::ChangeReplica{kQueue, 3, metadata::ChangeReplica::What::remove});
  const auto copy = all.without_leader(kQueue);
  ASSERT_TRUE(copy);
  EXPECT_EQ(copy->rest.voters, 0U);
  EXPECT_FALSE(copy->rest.lost);
  EXPECT_EQ(all.take_over(kQueue, copy->end).error().code, Errc::conflict);
  EXPECT_EQ(all.next_to_look_at({kQueue}, 0), kQueue);
  EXPECT_EQ(all.next_to_look_at({kQueue}, kQueue), 0U);
}

/// Of five copies two are left: the better one goes on, and the other follows it.
TEST_F(GroupMembersTest, AnotherCopyThatIsLeftFollows) {
  declare({1, 2, 4, 5, 3});
  for (int i = 1; i <= 3; ++i)
    ASSERT_TRUE(nodes.replica(i).found(
        kQueue, make_config({NodeId(1), NodeId(2), NodeId(3), NodeId(4), NodeId(5)}),
        std::make_unique<ListMachine>()));
  nodes.run(3'000);
  propose(10);
  nodes.run(300);
  const int last = nodes.leader(kQueue);
  const int first = last % 3 + 1, second = first % 3 + 1;
  only({static_cast<std::uint64_t>(first), static_cast<std::uint64_t>(second)});
  nodes.run(5'000);
  for (const std::uint64_t id :
       {static_cast<std::uint64_t>(last), std::uint64_t{4}, std::uint64_t{5}})
    put(metadata::RemoveMember{id});
  GroupMembers all = members(first);
  ASSERT_TRUE(all.take_over(kQueue, all.without_leader(kQueue)->end));
  nodes.run(1'000);
  all.look_at(kQueue);  // as whenever a copy begins to lead
  for (int i = 0; i < 50; ++i) all.step(), nodes.run(100);
  EXPECT_EQ(nodes.replica(first).core(kQueue)->config(),
            make_config({NodeId(static_cast<std::uint64_t>(first)),
                         NodeId(static_cast<std::uint64_t>(second))}));
  propose(1);
  nodes.run(300);
  EXPECT_EQ(nodes.machine(second, kQueue).items.size(), 11u);
}

}  // namespace
}  // namespace warren::queue_logs
