// Where leaderships go when syncs take long.
#include "bench_nodes.h"

namespace warren::replica::testing {
namespace {

constexpr storage::GroupUid kGroup = 7;

class StallsTest : public ::testing::Test {
 protected:
  StallsTest() {
    nodes_.found(kGroup, 3);
    nodes_.run(3'000);
    first_ = nodes_.leader(kGroup);
  }

  /// Each node's syncs follow each other and take so long; the first is that of the first leader.
  void run_with(std::array<Millis, 3> sync_ms, Millis length) {
    for (Millis passed = 0; passed < length; passed += 20) {
      for (int i = 0; i < 3; ++i) {
        const Millis each = sync_ms[static_cast<std::size_t>(i)];
        nodes_.at(node(i)).committer->stalled = each == 0 ? 0 : passed % each;
      }
      nodes_.run(20);
    }
  }
  /// True: the first leader has committed it.
  bool propose(std::string body) {
    const auto committed = std::make_shared<bool>(false);
    ReplicaNode& leader = nodes_.replica(first_);
    leader.propose(kGroup, leader.core(kGroup)->term(), {raft::Slice::of(std::move(body))},
                   [committed](const Result<Index>& at) { *committed = at.has_value(); });
    nodes_.settle();
    return *committed;
  }
  int node(int behind_first) const { return (first_ - 1 + behind_first) % 3 + 1; }
  static NodeId id(int node) { return NodeId(static_cast<std::uint64_t>(node)); }

  Nodes nodes_{3};
  int first_{0};
};

TEST_F(StallsTest, ALeaderStaysWhenAllDiscsAreSlow) {
  const raft::Term term = nodes_.replica(first_).core(kGroup)->term();
  run_with({900, 700, 1'500}, 30'000);
  EXPECT_EQ(nodes_.leader(kGroup), first_);
  EXPECT_EQ(nodes_.replica(first_).core(kGroup)->term(), term);
}

TEST_F(StallsTest, ALeaderAnswersWithoutItsOwnDiscAndGetsTheEntryBackAfterAPowerLoss) {
  nodes_.machine(first_, kGroup).waits = false;
  nodes_.at(first_).committer->holds = true;
  EXPECT_TRUE(propose("confirmed"));
  nodes_.replica(first_).write_checkpoints([] {});
  nodes_.settle();
  ASSERT_TRUE(nodes_.start(first_));
  nodes_.run(3'000);
  EXPECT_EQ(nodes_.machine(first_, kGroup).items, std::vector<std::string>{"confirmed"});
}

TEST_F(StallsTest, ALeaderWaitsForItsDiscWhenTooManyBytesAreUnsynced) {
  nodes_.machine(first_, kGroup).waits = false;
  nodes_.at(first_).committer->holds = true;
  const std::string half(GroupOptions().unsynced_bytes / 2, 'x');
  EXPECT_TRUE(propose(half));
  EXPECT_FALSE(propose(half));
}

TEST(SlowFollowerTest, AFollowerThatClientsWaitForAppliesWithoutItsDisc) {
  ReplicaOptions options;
  options.raft.prompt_commit = true;
  Nodes nodes(3, options);
  nodes.found(kGroup, 3);
  nodes.run(3'000);
  ReplicaNode& leader = nodes.replica(nodes.leader(kGroup));
  const int slow = nodes.leader(kGroup) % 3 + 1;
  nodes.at(slow).committer->holds = true;
  nodes.at(slow).committer->stalled = 1'000;
  for (std::size_t count = 1; count <= 5; ++count) {
    nodes.run(300);
    leader.propose(kGroup, leader.core(kGroup)->term(), {raft::Slice::of("x")}, [](const auto&) {});
    nodes.settle();
    EXPECT_EQ(nodes.machine(slow, kGroup).items.size(), count);
  }
}

TEST_F(StallsTest, ALeaderHandsOverToTheOneQuickDisc) {
  run_with({900, 0, 900}, 3'000);
  EXPECT_EQ(nodes_.leader(kGroup), node(1));
}

TEST_F(StallsTest, ALongerStallHandsOverToADiscThatIsLessSlow) {
  run_with({1'900, 400, 1'900}, 900);
  EXPECT_EQ(nodes_.leader(kGroup), first_);
  run_with({1'900, 400, 1'900}, 1'200);
  EXPECT_EQ(nodes_.leader(kGroup), node(1));
}

TEST_F(StallsTest, ADiscThatHasRecoveredTakesLeadershipsAgain) {
  run_with({0, 1'500, 1'500}, 3'000);
  run_with({0, 0, 0}, 10'200);
  run_with({600, 0, 0}, 600);
  EXPECT_NE(nodes_.leader(kGroup), first_);
  EXPECT_NE(nodes_.leader(kGroup), 0);
}

TEST_F(StallsTest, ADrainPrefersAQuickDisc) {
  for (const int quick : {1, 2}) {
    run_with({0, 0, 0}, 10'200);
    run_with({0, quick == 1 ? 0 : 900, quick == 2 ? 0 : 900}, 1'000);
    ASSERT_TRUE(nodes_.replica(first_).drain_leaderships());
    nodes_.settle();
    ASSERT_EQ(nodes_.leader(kGroup), node(quick));
    ASSERT_TRUE(nodes_.replica(node(quick)).transfer(kGroup, id(first_)));
  }
}

TEST_F(StallsTest, ADrainPrefersASlowDiscToAMemberThatIsBehind) {
  run_with({0, 900, 0}, 1'000);
  nodes_.lose = [&](const Nodes::InFlight& f) {
    return f.to == id(node(2)) && f.frame->size() > 1'000;
  };
  ASSERT_TRUE(propose(std::string(2'000, 'x')));
  ASSERT_TRUE(nodes_.replica(first_).drain_leaderships());
  nodes_.settle();
  EXPECT_EQ(nodes_.leader(kGroup), node(1));
}

TEST_F(StallsTest, AHandOverDoesNotWaitForTheDiscOfADeadHeir) {
  run_with({0, 900, 0}, 1'000);
  nodes_.lose = [&](const Nodes::InFlight& f) {
    return f.to == id(node(1)) || f.from == id(node(1));
  };
  ASSERT_TRUE(nodes_.replica(first_).transfer(kGroup, id(node(1))));
  nodes_.run(700);
  EXPECT_TRUE(propose("taken again"));
}

TEST_F(StallsTest, HeartbeatsTellAllPeersOfASlowDisc) {
  run_with({400, 0, 0}, 1'000);
  EXPECT_EQ(nodes_.replica(node(1)).peers().disc_ms(id(first_)), 380);
  EXPECT_EQ(nodes_.replica(node(2)).peers().disc_ms(id(first_)), 380);
}

}  // namespace
}  // namespace warren::replica::testing
