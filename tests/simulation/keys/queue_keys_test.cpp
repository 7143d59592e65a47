// Message groups under faults, and the proof that each of their checks can fail.
#include <gtest/gtest.h>

#include "tests/simulation/keys/key_checker.h"
#include "tests/simulation/raft/cluster.h"

namespace warren::simulation {
namespace {

RunResult run_with_keys(Scene scene, Setback setback, std::uint64_t seed) {
  RunOptions options;
  options.seed = seed;
  options.scene = scene;
  options.setback = setback;
  options.plan = plan_for(seed, options.chaos_ms, scene, setback);
  return run_once(options);
}

void expect_order_of_keys(Scene scene, const char* argument, std::uint64_t seeds) {
  std::map<std::string, std::uint64_t> counts;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    const RunResult result = run_with_keys(scene, Setback::message_groups, seed);
    ASSERT_FALSE(result.failed) << result.violation.invariant << ": " << result.violation.text
                                << "\nreplay: warren-simulate --count 1 --trace --message-groups "
                                << argument << " --seed " << seed;
    for (const auto& [event, times] : result.protocol_counts) counts[event] += times;
  }
  EXPECT_GT(counts["checked deliveries"], 2 * counts["excused deliveries"]);
  for (const char* event :
       {"deliveries after a return", "deliveries beside a predecessor", "backlog at the policy"})
    EXPECT_GT(counts[event], seeds) << event;
}

TEST(MessageGroupRuns, KeysKeepTheirOrderThroughCrashesCutsAndStalls) {
  expect_order_of_keys(Scene::mixed_queues, "--mixed-queues", 8);
}

TEST(MessageGroupRuns, KeysKeepTheirOrderThroughPlannedStops) {
  expect_order_of_keys(Scene::planned_stops, "--planned-stops", 4);
}

TEST(MessageGroupRuns, PlainQueuesFailTheChecks) {
  for (std::uint64_t seed = 1; seed <= 2; ++seed) {
    const RunResult result = run_with_keys(Scene::mixed_queues, Setback::ignored_keys, seed);
    EXPECT_TRUE(result.violation.invariant.starts_with("key-")) << result.violation.text;
  }
}

constexpr KeyChecker::Holder kOneWorker{1, 1}, kOtherWorker{2, 1};

std::string broken_by_receipt(KeyChecker& checker, const KeyChecker::Receipt& receipt) {
  try {
    checker.received(receipt);
  } catch (const Violation& violation) {
    return violation.invariant;
  }
  return "";
}

TEST(KeyCheckerTest, AKeyHasOneHolderUntilItsGraceEnds) {
  KeyChecker checker("q", 1);
  checker.received({kOneWorker, "a", 1});
  EXPECT_EQ(broken_by_receipt(checker, {kOtherWorker, "b", 2}), "");
  EXPECT_EQ(broken_by_receipt(checker, {kOtherWorker, "a", 1}), "key-has-one-holder");
  checker.forfeit(kOneWorker.first);
  EXPECT_EQ(broken_by_receipt(checker, {kOtherWorker, "a", 1}), "");
}

TEST(KeyCheckerTest, AnAcknowledgementCountsOnlyWhenItIsCommitted) {
  KeyChecker checker("q", 1);
  checker.received({kOneWorker, "a", 1});
  checker.settled(kOneWorker, 1, true);
  EXPECT_EQ(broken_by_receipt(checker, {kOneWorker, "a", 2, {1}}), "key-window-is-kept");
  EXPECT_EQ(broken_by_receipt(checker, {kOneWorker, "a", 2}), "");
  EXPECT_EQ(broken_by_receipt(checker, {kOneWorker, "a", 1}), "key-never-goes-back");
}

TEST(KeyCheckerTest, AWindowSkipsNoMessage) {
  KeyChecker checker("q", 3);
  checker.received({kOneWorker, "a", 1});
  EXPECT_EQ(broken_by_receipt(checker, {kOneWorker, "a", 3, {1, 2}}), "key-in-order");
  checker.settled(kOneWorker, 1, false);
  EXPECT_EQ(broken_by_receipt(checker, {kOtherWorker, "a", 2, {1}}), "key-in-order");
  EXPECT_EQ(broken_by_receipt(checker, {kOneWorker, "a", 2, {1}}), "");
}

}  // namespace
}  // namespace warren::simulation
