#include <gmock/gmock.h>

#include "base/prng.h"
#include "tests/cluster/balancing/model_cluster.h"

namespace warren::balancing {
namespace {

using enum Status::State;
using membership::Reason;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

class BalancerTest : public ::testing::Test, public ModelCluster {
 protected:
  void add_nodes(std::initializer_list<std::uint64_t> gib) {
    for (const std::uint64_t size : gib) add_node(size * kGiB);
  }
  void add_equal_queues(MemberId count, std::uint64_t bytes) {
    for (MemberId i = 0; i < count; ++i)
      add_queue({i % 3 + 1, (i + 1) % 3 + 1, (i + 2) % 3 + 1}, bytes);
  }
  /// A tenth of the queues are busy, and the sizes differ by orders of magnitude.
  void add_unequal_queues(int count, std::uint64_t largest) {
    Prng prng(1);
    for (int i = 0; i < count; ++i) {
      std::vector<MemberId> replicas;
      while (replicas.size() < 3)
        if (const MemberId id = prng.below(nodes.size()) + 1; std::ranges::count(replicas, id) == 0)
          replicas.push_back(id);
      const std::uint64_t drawn = prng.below(largest), bytes = drawn >> prng.below(20);
      add_queue(replicas, bytes, i % 10 == 0 ? static_cast<double>(prng.between(10, 1000)) : 0);
    }
  }

  /// Balances, and compares the result with a cluster whose queues could be divided at will.
  void expect_even_result_with_few_moves() {
    double bytes = 0, capacity = 0, load = 0, necessary = 0;
    for (const auto& [id, node] : nodes) {
      bytes += static_cast<double>(node.used);
      capacity += static_cast<double>(node.capacity);
    }
    const auto share = [&](const Node& node) {
      return bytes * static_cast<double>(node.capacity) / capacity;
    };
    for (const auto& [id, node] : nodes)
      necessary += std::max(0.0, static_cast<double>(node.used) - share(node));
    for (const Queue& queue : queues) load += queue.rate / static_cast<double>(nodes.size());
    run_for(4 * kMinute);
    ASSERT_TRUE(run_until(balanced));
    const std::uint64_t moves_at_rest = moves;
    run_for(6 * kMinute, 2'000);
    EXPECT_EQ(moves, moves_at_rest);
    EXPECT_LE(static_cast<double>(moved_bytes), 1.3 * necessary);
    for (const auto& [id, node] : nodes) {
      EXPECT_NEAR(static_cast<double>(node.used) / share(node), 1, 0.2) << "node " << id;
      EXPECT_NEAR(status().nodes[id - 1].figures.load / load, 1, 0.2) << "node " << id;
    }
  }

  /// Asks for all nodes at once, and returns the refusals.
  std::vector<std::string> empty_nodes(std::initializer_list<MemberId> ids) {
    answers_.clear();
    for (const MemberId id : ids)
      balancer().empty_node(id, [this](const Result<void>& result) {
        answers_.push_back(result ? "" : result.error().text);
      });
    run_for(10'000);
    EXPECT_EQ(answers_.size(), ids.size());
    std::erase(answers_, "");
    return answers_;
  }

  /// The node must lead no queue.
  void lose(MemberId id) {
    nodes[id].standing = {Reason::down, Reason::long_absent};
    for (Queue& queue : queues) queue.awaits_plan = true;
  }
  std::size_t copies_on(MemberId id) { return status().nodes.at(id - 1).figures.copies; }
  void TearDown() override { change_metadata_leader(); }

 private:
  std::vector<std::string> answers_;
};

TEST_F(BalancerTest, AClusterGrowsFromThreeToSevenUnequalNodesAndBack) {
  add_nodes({100, 100, 150});
  add_unequal_queues(300, 4 * kGiB);
  add_nodes({20, 200, 60, 100});
  expect_even_result_with_few_moves();
  EXPECT_THAT(empty_nodes({4, 5, 6, 7}), ElementsAre());
  change_metadata_leader();
  ASSERT_TRUE(run_until(balanced));
  for (const NodeStatus& node : status().nodes) {
    EXPECT_EQ(node.is_empty, node.figures.id > 3);
    EXPECT_EQ(node.figures.copies, node.is_empty ? 0U : 300U);
  }
}

TEST_F(BalancerTest, ThirtyNodesShareAHundredThousandQueuesInBoundedSteps) {
  encodes_calls = false;
  for (int i = 0; i < 8; ++i) add_nodes({60, 80, 100});
  add_unequal_queues(100'000, 50 * kMiB);
  add_nodes({10, 40, 80, 80, 100, 120});
  expect_even_result_with_few_moves();
  EXPECT_LE(largest_request, 200U);
}

TEST_F(BalancerTest, AnIdleClusterIsSurveyedRarelyUntilANodeHasNews) {
  encodes_calls = false;
  activity = 7;
  add_nodes({100, 100, 100});
  add_equal_queues(6'000, kMiB);
  ASSERT_TRUE(run_until(balanced));
  const auto surveys_within = [this](Millis ms) {
    surveyed_pages = 0;
    run_for(ms);
    return surveyed_pages != 0;
  };
  encodes_calls = true;
  for (int waits = 0; !surveys_within(5'000); ++waits) ASSERT_LT(waits, 40);
  run_for(10'000);
  EXPECT_FALSE(surveys_within(90'000));
  ++activity;
  EXPECT_TRUE(surveys_within(10'000));
  run_for(10'000);
  activity = 0;
  EXPECT_TRUE(surveys_within(40'000)) << "the activity is unknown";
}

TEST_F(BalancerTest, SeveralNodesAreEmptiedOnlyIfTheRestHasRoomForAllOfThem) {
  add_nodes({100, 100, 100, 100, 10});
  add_equal_queues(20, kGiB);
  EXPECT_THAT(empty_nodes({1, 2}), ElementsAre(HasSubstr("no room")));
  EXPECT_EQ(read_controls(catalogue).emptied, std::set<MemberId>{1});
  apply(metadata::RemoveMember{1});
  run_for(1'000);
  EXPECT_FALSE(is_being_emptied(catalogue, 1));
}

TEST_F(BalancerTest, ASilentNodeDoesNotCountAsEmpty) {
  add_nodes({100, 100, 100, 100});
  add_queue({4, 1, 2}, 50 * kGiB);
  EXPECT_THAT(empty_nodes({4}), ElementsAre());
  nodes[4].standing = {Reason::down};
  for (int seconds = 0; seconds < 30; ++seconds) {
    run_for(1'000);
    EXPECT_FALSE(status().nodes.at(3).is_empty);
  }
}

TEST_F(BalancerTest, ANodeWhoseLastCopyIsLeavingDoesNotCountAsEmptyInAPause) {
  add_nodes({100, 100, 100, 100});
  add_queue({1, 2, 4}, 50 * kGiB);
  EXPECT_THAT(empty_nodes({4}), ElementsAre());
  run_for(2 * kMinute);
  apply(record_pause(true));
  run_for(2 * kMinute);
  ASSERT_THAT(queues[0].leaving, ElementsAre(4U));
  EXPECT_FALSE(status().nodes.at(3).is_empty);
}

TEST(Balancer, APeriodicLoadStopsCausingMoves) {
  for (const Millis period : {2 * kMinute, kHour, 24 * kHour}) {
    ModelCluster cluster;
    cluster.encodes_calls = false;
    for (int i = 0; i < 3; ++i) cluster.add_node(kGiB);
    for (int i = 0; i < 12; ++i) cluster.add_queue({1, 2, 3}, 0);
    const auto run_periods = [&](QueueId count) {
      for (QueueId phase = 0; phase < 4 * count; ++phase) {
        for (auto& queue : cluster.queues)
          cluster.set_rate(
              queue, queue.uid % 4 == phase % 4 ? static_cast<double>(500 + 100 * queue.uid) : 0);
        cluster.run_for(period / 4, std::min<Millis>(period / 60, kMinute));
      }
    };
    run_periods(4);
    EXPECT_GE(std::exchange(cluster.moves, 0), 7U) << period;
    run_periods(10);
    EXPECT_EQ(cluster.moves, 0U) << period;
  }
}

TEST_F(BalancerTest, ABurstThatHasEndedDoesNotOutweighThePresentLoad) {
  add_nodes({100, 100, 100});
  add_equal_queues(9, 0);
  set_rate(queues[1], 50'000);
  run_for(2 * kMinute);
  set_rate(queues[1], 0);
  for (const std::size_t at : {0U, 3U, 6U}) set_rate(queues[at], 200);
  run_for(4 * kMinute);
  EXPECT_EQ((std::set{queues[0].leader, queues[3].leader, queues[6].leader}).size(), 3U);
}

TEST_F(BalancerTest, AMissingCopyWaitsForRoomButNotForAPause) {
  add_nodes({100, 100, 100, 5});
  for (int i = 0; i < 10; ++i) add_queue({1, 2, 3}, kGiB);
  lose(3);
  ASSERT_TRUE(run_until(no_room));
  EXPECT_THAT(status().summary.problems,
              ElementsAre("No node has room for a new copy of 6 queues."));
  apply(record_pause(true));
  add_nodes({100});
  run_for(5 * kMinute);
  EXPECT_EQ(copies_on(5), 6U);
  EXPECT_THAT(status().summary.problems, ElementsAre());
}

TEST_F(BalancerTest, ANewBalancerCountsTheMovesOfItsPredecessor) {
  add_nodes({100, 100, 100, 25});
  for (int i = 0; i < 6; ++i) add_queue({1, 2, 3}, 10 * kGiB);
  lose(3);
  for (int i = 0; i < 50; ++i) {
    change_metadata_leader();
    run_for(10'000);
  }
  EXPECT_EQ(copies_on(4), 2U);
}

TEST_F(BalancerTest, AMoveIsTakenBackWhenItsTargetRunsOutOfSpace) {
  add_nodes({100, 100, 100, 100});
  add_equal_queues(2, 30 * kGiB);
  run_for(3 * kMinute);
  ASSERT_EQ(copies_on(4), 1U);
  nodes[4].used += 75 * kGiB;
  ASSERT_TRUE(run_until(balanced));
  EXPECT_EQ(copies_on(4), 0U);
}

TEST_F(BalancerTest, ADiscThatReclaimsSpaceLateDoesNotGiveEverythingAway) {
  add_nodes({10, 100, 100, 100, 100});
  add_equal_queues(95, 100 * kMiB);
  nodes[5].standing = {Reason::maintenance};
  run_for(20 * kMinute);
  EXPECT_EQ(copies_on(1), 81U);
  EXPECT_EQ(status().obstacle, "rabbit@n5 is in maintenance mode");
}

TEST_F(BalancerTest, APausedPlanIsShownAndItsEndIsForeseen) {
  add_nodes({100, 100, 100, 100});
  add_equal_queues(12, kGiB);
  nodes[add_node(0, true)].standing = {Reason::down};
  apply(record_pause(true));
  run_for(5 * kMinute);
  EXPECT_EQ(moves, 0U);
  EXPECT_EQ(status().summary.bytes_left, 9 * kGiB);
  EXPECT_EQ(status().moves.front().move.reason, MoveReason::disc_use);
  apply(record_pause(false));
  run_for(10'000);
  EXPECT_LT(status().summary.bytes_left, 9 * kGiB);
  const Millis expected = status().expected_ms.value();
  EXPECT_FALSE(run_until(balanced, expected * 3 / 4));
  EXPECT_TRUE(run_until(balanced, expected / 2));
}

TEST_F(BalancerTest, AMoveByHandStandsUntilItsHoldEnds) {
  add_nodes({100, 100, 100});
  Holds holds;
  for (QueueId uid = 1; uid <= 300; ++uid) {
    add_queue({1, 2, 3}, 0);
    holds.merge({{{uid, clock.wall_ms() + kHour}}});
  }
  EXPECT_EQ(holds.queues.size(), 1U) << "many holds become one";
  apply(record_holds(holds));
  run_for(59 * kMinute, 10'000);
  EXPECT_EQ(moves, 0U);
  run_for(2 * kMinute);
  EXPECT_EQ(moves, 200U);
}

TEST_F(BalancerTest, ADiscThatStallsAgainAndAgainGetsNoMoreLeaders) {
  add_nodes({100, 100, 100});
  add_equal_queues(12, 0);
  std::vector<std::size_t> returned;
  for (int stall = 0; stall < 5; ++stall) {
    for (const QueueId uid : std::set(nodes[3].led)) set_leader(queues[uid - 1], uid % 2 + 1);
    nodes[3].has_stalled = true;
    run_for(5'000);
    nodes[3].has_stalled = false;
    run_for(5 * kMinute);
    returned.push_back(nodes[3].led.size());
  }
  EXPECT_THAT(returned, ElementsAre(4, 4, 4, 0, 0));
}

TEST_F(BalancerTest, MalformedControlsAndReportsAreIgnored) {
  for (const char* value : {"-1", "\"x\"", "{}", "[7, [[]], 3]", "1e300"}) {
    for (const std::string key : {"paused", "rate", "holds"})
      apply(metadata::PutParameter{{"", "", "warren_balancing_" + key, value}});
    Controls controls = read_controls(catalogue);
    controls.holds.expire(clock.wall_ms(), kHour);
    EXPECT_EQ(controls, Controls()) << value;
    EXPECT_EQ(read_rate(catalogue), std::nullopt) << value;
    EXPECT_FALSE(report_from_json(boost::json::parse(value))) << value;
  }
}

}  // namespace
}  // namespace warren::balancing
