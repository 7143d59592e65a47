// A node whose store has gone back in time neither leads nor votes with its old data.
#include "cluster/replica/rollback_guard.h"

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "tests/cluster/replica/bench_nodes.h"

namespace warren::replica::testing {
namespace {

using Items = std::vector<std::string>;
using StoreState = StoreHistory::State;

/// Guarded nodes with the metadata's group, in which `metadata_voters` vote.
class GuardedNodes : public Nodes {
 public:
  GuardedNodes(int count, int metadata_voters, bool is_guarded = true) : Nodes(count) {
    lose = [this](const InFlight& frame) {
      return down.contains(frame.from.value) || down.contains(frame.to.value) ||
             apart == std::set{frame.from.value, frame.to.value};
    };
    if (is_guarded) before_load = [this](Node& node) { add_guard(node); };
    for (int i = 1; i <= count; ++i) EXPECT_TRUE(start(i));
    found_with(kMetadataGroup, metadata_voters);
  }

  /// The first nodes vote, and the others are learners.
  void found_with(storage::GroupUid uid, int voters) {
    std::vector<NodeId> voting, learning;
    for (const auto& node : nodes)
      (static_cast<int>(node->id.value) <= voters ? voting : learning).push_back(node->id);
    for (const auto& node : nodes) {
      auto machine = std::make_unique<ListMachine>();
      machine->waits = uid == kMetadataGroup;
      EXPECT_TRUE(
          node->replica->found(uid, raft::make_config(voting, learning), std::move(machine)));
    }
    replica(1).nominate(uid);
  }
  void put(storage::GroupUid uid, const std::string& item) {
    run(500);
    const int at = leader(uid);
    ASSERT_NE(at, 0);
    propose(at, uid, item);
    run(1'000);
  }
  void propose(int at, storage::GroupUid uid, const std::string& item) {
    ASSERT_EQ(replica(at).core(uid)->role(), raft::Role::leader);
    replica(at).propose(uid, replica(at).core(uid)->term(), {raft::Slice::of(item)},
                        [](const auto&) {});
  }
  void take_snapshot(int i) {
    run(1'000);
    for (std::size_t n = 0; n < storage::kKeyspaceCount; ++n) {
      const auto space = static_cast<storage::Keyspace>(n);
      for (auto rows = *at(i).store->scan(space, "", ""); rows->valid(); rows->next())
        snapshot_.put(space, std::string(rows->key()), std::string(rows->value()));
    }
  }
  void restore(int i) {
    at(i).guard.reset();
    at(i).replica.reset();
    at(i).store = std::make_unique<storage::MemoryStore>();
    ASSERT_TRUE(at(i).store->write(snapshot_, storage::Durability::synced));
    ASSERT_TRUE(start(i));
  }
  void restart_with_guards() {
    before_load = [this](Node& node) { add_guard(node); };
    for (std::size_t i = 1; i <= nodes.size(); ++i) ASSERT_TRUE(start(static_cast<int>(i)));
    run(3'000);
  }
  RollbackGuard& guard(int i) { return *at(i).guard; }

  std::set<std::uint64_t> down;
  std::set<std::uint64_t> apart;  ///< two nodes that cannot reach each other
  NodeId unlisted{};              ///< a member that the nodes which start from now on do not know

 private:
  void add_guard(Node& node) {
    std::vector<NodeId> others;
    for (const auto& other : nodes)
      if (other->id != node.id && other->id != unlisted) others.push_back(other->id);
    const auto has_leader = [&node] {
      const raft::Core* core = node.replica->core(kMetadataGroup);
      return core != nullptr && core->leader() != raft::kNoNode;
    };
    node.guard = std::make_unique<RollbackGuard>(
        *node.replica, RollbackGuard::Links{[others] { return others; }, has_leader,
                                            [](const raft::Slice&) { return true; },
                                            [](NodeId id) { return std::to_string(id.value); }});
    EXPECT_TRUE(node.guard->load());
  }

  storage::WriteBatch snapshot_;
};

TEST(RollbackGuardTest, RestartsAreNoRollbackAndIdleNodesStopWriting) {
  GuardedNodes nodes(2, 2);
  nodes.found_with(7, 1);
  nodes.run(1'000);
  for (std::size_t n = 0; n < StoreHistory::kRunsMax + 5; ++n) {
    nodes.down = {2};
    ASSERT_TRUE(nodes.start(1));
    nodes.found_with(100 + n + 1, 2);
    nodes.run(40);
  }
  nodes.down.clear();
  nodes.run(5'000);
  EXPECT_TRUE(nodes.guard(2).once_outdated().empty());
  EXPECT_EQ(nodes.leader(7), 1);
  const std::uint64_t writes = nodes.at(1).committer->writes();
  nodes.run(5'000);
  EXPECT_EQ(nodes.at(1).committer->writes(), writes);
}

TEST(RollbackGuardTest, ARollbackAtOnceAfterTheFirstWriteIsFound) {
  GuardedNodes nodes(2, 2);
  nodes.found_with(7, 1);
  nodes.take_snapshot(1);
  nodes.propose(1, 7, "confirmed");
  nodes.settle();  // No time passes.
  nodes.restore(1);
  nodes.run(3'000);
  EXPECT_TRUE(nodes.guard(2).once_outdated().contains(NodeId(1)));
  EXPECT_EQ(nodes.machine(2, 7).items, Items{"confirmed"});
}

TEST(RollbackGuardTest, TheNewerCopiesTakeOverFromARestoredSoleVoter) {
  constexpr storage::GroupUid kGroups = 2 * kLogsPerPage + 10;
  GuardedNodes nodes(2, 2);
  for (storage::GroupUid uid = 1; uid <= kGroups; ++uid) nodes.found_with(uid, 1);
  nodes.take_snapshot(1);
  nodes.put(kGroups, "confirmed");
  nodes.found_with(kGroups + 1, 1);
  nodes.put(kGroups + 1, "in a new group");
  nodes.down = {2};
  nodes.restore(1);
  nodes.run(10'000);
  EXPECT_EQ(nodes.leader(kGroups), 0) << "the partner is down";
  nodes.down.clear();
  nodes.run(3'000);
  EXPECT_EQ(nodes.leader(kGroups), 2);
  EXPECT_EQ(nodes.leader(kGroups + 1), 2);
  EXPECT_EQ(nodes.leader(1), 1) << "this copy has lost nothing";
  EXPECT_EQ(nodes.machine(2, kGroups).items, Items{"confirmed"});
  EXPECT_EQ(nodes.replica(1).left().size(), 2U);
  EXPECT_TRUE(nodes.replica(1).left().contains(kGroups));
  EXPECT_TRUE(nodes.replica(1).left().contains(kGroups + 1));
  ASSERT_TRUE(nodes.start(1));
  nodes.run(3'000);
  EXPECT_EQ(nodes.guard(1).state(), StoreState::sound);
  EXPECT_EQ(nodes.replica(1).core(kGroups)->role(), raft::Role::follower) << "the promise lasts";
}

TEST(RollbackGuardTest, ARestoredVoterDoesNotElectALaggingCopyWhileTheNewestIsDown) {
  GuardedNodes nodes(3, 3);
  nodes.found_with(7, 3);
  nodes.take_snapshot(2);
  nodes.put(7, "on all");
  nodes.down = {3};
  nodes.put(7, "on two");
  nodes.down = {1};
  nodes.restore(2);
  nodes.run(10'000);
  EXPECT_EQ(nodes.guard(2).state(), StoreState::outdated);
  EXPECT_EQ(nodes.leader(7), 0);
  EXPECT_NE(nodes.leader(kMetadataGroup), 0) << "node 3 has been running all the time";
  nodes.down.clear();
  nodes.run(5'000);
  for (int i = 1; i <= 3; ++i) EXPECT_EQ(nodes.machine(i, 7).items, (Items{"on all", "on two"}));
}

/// Runs for a queue and for the metadata. Node 1 leads at first, and node 2 is restored.
class DeposedLeaderTest : public ::testing::TestWithParam<storage::GroupUid> {
 protected:
  DeposedLeaderTest() {
    nodes.found_with(7, 3);
    nodes.put(uid, "on all");
    nodes.take_snapshot(2);
  }

  /// Node 1 hears nothing of its successor, and the time is too short for it to give up.
  void elect_successor() {
    nodes.down = {1};
    for (const int node : {2, 3}) nodes.replica(node).on_peer_down(NodeId(1));
    const auto leads = [this](int node) { return nodes.replica(node).core(uid)->effective(); };
    for (int step = 0; step < 10 && !leads(2) && !leads(3); ++step) nodes.run(20);
    nodes.propose(leads(2) ? 2 : 3, uid, "newer");
    nodes.run(20);
  }
  /// Node 1 learns of a write that the snapshot lacks.
  void write_after_snapshot() { nodes.put(uid == 7 ? kMetadataGroup : 7, "elsewhere"); }
  void expect_that_only_the_successor_has_committed() {
    nodes.propose(1, uid, "stale");
    nodes.run(400);
    EXPECT_EQ(nodes.machine(1, uid).items, Items{"on all"});
    nodes.down.clear();
    nodes.apart.clear();
    nodes.run(5'000);
    for (int i = 1; i <= 3; ++i) EXPECT_EQ(nodes.machine(i, uid).items, (Items{"on all", "newer"}));
  }

  const storage::GroupUid uid{GetParam()};
  GuardedNodes nodes{3, 3};
};

INSTANTIATE_TEST_SUITE_P(Groups, DeposedLeaderTest, ::testing::Values(7, kMetadataGroup),
                         [](const auto& test) { return test.param == 7 ? "queue" : "metadata"; });

TEST_P(DeposedLeaderTest, CommitsNothingWithANodeThatKnowsItIsOutdated) {
  write_after_snapshot();
  elect_successor();
  nodes.down = {3};
  nodes.restore(2);
  nodes.run(120);
  ASSERT_EQ(nodes.guard(2).state(), StoreState::outdated);
  expect_that_only_the_successor_has_committed();
}

TEST_P(DeposedLeaderTest, CommitsNothingWithANodeThatStillWaitsForTheMarkOfAnother) {
  elect_successor();
  nodes.down = {3};
  nodes.restore(2);
  nodes.run(120);
  ASSERT_TRUE(nodes.guard(2).has_greeted(NodeId(1)));
  ASSERT_EQ(nodes.guard(2).state(), StoreState::sound);
  expect_that_only_the_successor_has_committed();
}

TEST_P(DeposedLeaderTest, IsRefusedByANodeThatHasComparedItsLogs) {
  write_after_snapshot();
  elect_successor();
  const raft::Term term = nodes.replica(3).core(uid)->term();
  nodes.down.clear();
  nodes.apart = {1, 3};
  ASSERT_TRUE(nodes.start(3));  // It no longer leads, so no append of it shows the term.
  nodes.restore(2);
  for (int step = 0; step < 50 && !nodes.guard(2).may_lead_queues(); ++step) nodes.run(20);
  ASSERT_TRUE(nodes.guard(2).once_outdated().contains(NodeId(2)));
  EXPECT_GE(nodes.replica(2).core(uid)->term(), term);
  nodes.run(5'000);
  for (int i = 2; i <= 3; ++i) EXPECT_EQ(nodes.machine(i, uid).items, (Items{"on all", "newer"}));
}

TEST_P(DeposedLeaderTest, AForcedComparisonUsesNoTermThatTheMissingNodeHas) {
  write_after_snapshot();
  elect_successor();
  const raft::Term unseen = nodes.replica(3).core(uid)->term();
  nodes.down = {3};
  nodes.restore(2);
  nodes.guard(2).stop_waiting();
  nodes.run(5'000);
  nodes.put(uid, "forced");
  EXPECT_GT(nodes.replica(2).core(uid)->log().last_term(), unseen + 100);
}

class DeposedMetadataLeaderTest : public DeposedLeaderTest {};
INSTANTIATE_TEST_SUITE_P(Groups, DeposedMetadataLeaderTest, ::testing::Values(kMetadataGroup));

TEST_P(DeposedMetadataLeaderTest, GoesOnInANewTermSoThatTheReturningSuccessorSeesTheConflict) {
  write_after_snapshot();
  elect_successor();
  nodes.down = {3};
  nodes.restore(2);
  nodes.propose(1, uid, "stale");
  nodes.run(5'000);
  ASSERT_NE(nodes.leader(uid), 0);
  EXPECT_GT(nodes.replica(2).core(uid)->term(), nodes.replica(3).core(uid)->term());
  nodes.down.clear();
  nodes.run(5'000);
  EXPECT_TRUE(nodes.replica(3).lost_entries().contains(NodeId(3)));
}

TEST(RollbackGuardTest, ARestoredNodeCastsNoSecondVoteInATermThatHasNoEntryYet) {
  GuardedNodes nodes(3, 3);
  nodes.found_with(7, 3);
  nodes.take_snapshot(2);
  nodes.put(kMetadataGroup, "a later write");
  const raft::Term term = nodes.replica(3).core(7)->term() + 1;
  // Node 3 enters a later term, and the others hear nothing more of that group.
  Frame frame;
  frame.head = {5, NodeId(1), NodeId(3), nodes.replica(3).peers().incarnation(NodeId(1))};
  frame.messages.push_back({7, {NodeId(1), NodeId(3), term, raft::Vote{0, 0, true}}});
  nodes.replica(3).on_frame(NodeId(1),
                            std::make_shared<const std::string>(encode_frame(frame).flat()));
  ASSERT_EQ(nodes.replica(3).core(7)->term(), term);
  nodes.lose = [](const Nodes::InFlight& sent) { return !is_rollback_frame(*sent.frame); };
  nodes.restore(2);
  nodes.run(300);
  ASSERT_TRUE(nodes.guard(2).may_lead_queues());
  ASSERT_TRUE(nodes.start(2));
  EXPECT_EQ(nodes.replica(2).core(7)->term(), term);
  EXPECT_EQ(nodes.replica(2).core(7)->vote(), raft::kForgottenVote);
}

TEST(RollbackGuardTest, AWaitingNodeIsRefilledButKeepsNoLeaderInOffice) {
  GuardedNodes nodes(5, 5);
  nodes.found_with(7, 5);
  nodes.take_snapshot(2);
  nodes.put(7, "on all");
  nodes.down = {5};
  nodes.restore(2);
  nodes.put(7, "with a majority of the others");
  const Items committed{"on all", "with a majority of the others"};
  ASSERT_EQ(nodes.guard(2).state(), StoreState::outdated);
  EXPECT_EQ(nodes.machine(2, 7).items, committed);
  EXPECT_TRUE(nodes.replica(1).core(7)->abstains(NodeId(2)));
  nodes.down = {4, 5};
  nodes.propose(1, 7, "with the outdated node");
  nodes.run(3'000);
  EXPECT_EQ(nodes.machine(1, 7).items, committed);
  EXPECT_EQ(nodes.leader(7), 0);
  nodes.down.clear();
  nodes.run(3'000);
  for (int i = 1; i <= 5; ++i) EXPECT_FALSE(nodes.replica(i).core(7)->abstains(NodeId(2)));
}

TEST(RollbackGuardTest, AnOperatorCanEndTheWaitForALostNode) {
  GuardedNodes nodes(3, 3);
  nodes.found_with(7, 3);
  nodes.take_snapshot(2);
  nodes.put(7, "on all");
  nodes.down = {1};
  nodes.restore(2);
  ASSERT_TRUE(nodes.start(3));
  nodes.run(10'000);
  EXPECT_EQ(nodes.leader(kMetadataGroup), 0);
  nodes.guard(2).stop_waiting();
  nodes.run(5'000);
  EXPECT_EQ(nodes.machine(2, 7).items, Items{"on all"});
}

TEST(RollbackGuardTest, TheComparisonWaitsForAMemberThatJoinedAfterTheSnapshot) {
  GuardedNodes nodes(3, 3);
  nodes.found_with(7, 3);
  nodes.take_snapshot(2);
  nodes.put(kMetadataGroup, "a later change");
  nodes.down = {3};
  nodes.put(7, "on two");
  nodes.down = {1};
  nodes.unlisted = NodeId(1);
  nodes.restore(2);
  nodes.run(10'000);
  EXPECT_EQ(nodes.leader(7), 0);
  nodes.down.clear();
  nodes.run(5'000);
  EXPECT_EQ(nodes.machine(3, 7).items, Items{"on two"});
  EXPECT_FALSE(nodes.replica(1).lost_entries().contains(NodeId(1)));
}

TEST(RollbackGuardTest, ASnapshotFromBeforeTheFirstStampIsRepairedInPlace) {
  GuardedNodes nodes(2, 2, false);
  nodes.found_with(7, 1);
  nodes.put(7, "early");
  nodes.take_snapshot(1);
  nodes.restart_with_guards();
  nodes.put(7, "late");
  nodes.restore(1);
  nodes.run(3'000);
  EXPECT_EQ(nodes.guard(1).state(), StoreState::sound);
  EXPECT_EQ(nodes.leader(7), 2);
  EXPECT_EQ(nodes.machine(2, 7).items, (Items{"early", "late"}));
}

/// Node 1 has all votes, and goes on from its snapshot while node 2 is down.
void go_on_from_snapshot(GuardedNodes& nodes) {
  nodes.found_with(7, 1);
  nodes.take_snapshot(1);
  nodes.put(7, "confirmed");
  nodes.down = {2};
  nodes.restore(1);
  nodes.run(3'000);
  ASSERT_EQ(nodes.leader(7), 1);
}

TEST(RollbackGuardTest, ANodeThatWentOnAloneWithoutNewMessagesYieldsToItsPartner) {
  GuardedNodes nodes(2, 1);
  go_on_from_snapshot(nodes);
  nodes.down.clear();
  nodes.run(3'000);
  EXPECT_TRUE(nodes.guard(1).is_abandoned());
  EXPECT_TRUE(nodes.replica(1).lost_entries().contains(NodeId(1)));
  EXPECT_EQ(nodes.leader(7), 2);
  EXPECT_EQ(nodes.leader(kMetadataGroup), 2);
  EXPECT_EQ(nodes.machine(2, 7).items, Items{"confirmed"});
}

TEST(RollbackGuardTest, ThePartnerYieldsToNewMessagesAndKeepsItsLog) {
  GuardedNodes nodes(2, 1);
  go_on_from_snapshot(nodes);
  nodes.put(7, "newer");
  const raft::LogEnd end = nodes.replica(2).core(7)->log().end();
  ASSERT_TRUE(nodes.start(2));
  nodes.down.clear();
  nodes.run(10'000);
  EXPECT_TRUE(nodes.guard(2).is_abandoned());
  EXPECT_EQ(nodes.leader(7), 1);
  EXPECT_EQ(nodes.replica(2).core(7)->log().end(), end);
}

TEST(RollbackGuardTest, ATruncatedFrameIsRefused) {
  const LogReport log{{7, {2, 9}}, 1, raft::make_config({NodeId(1)}), true, 3};
  for (const RollbackFrame::Payload& payload :
       {RollbackFrame::Payload(StampReport{}), RollbackFrame::Payload(LogPage{1, 7, {log}}),
        RollbackFrame::Payload(LogRequest{1, 0, {log.copy}})}) {
    const std::string bytes = encode_rollback_frame({5, NodeId(1), 3, payload});
    EXPECT_EQ(encode_rollback_frame(*decode_rollback_frame(bytes)), bytes);
    for (std::size_t size = 0; size < bytes.size(); ++size)
      EXPECT_FALSE(decode_rollback_frame(bytes.substr(0, size)));
  }
}

}  // namespace
}  // namespace warren::replica::testing
