// Recovery in clusters whose processors are far too slow for their queues. A slowdown of 30 with
// 3,000 queues has the work of 90,000 queues.
#include "tests/simulation/crowd/crowd.h"

#include <gtest/gtest.h>

#include <cstdlib>

namespace warren::simulation {
namespace {

constexpr Micros kSecond = 1'000'000;
constexpr CrowdOptions kOverloaded{.queues = 3'000, .slowdown = 30};

/// Runs `plot` in a cluster that has its queues and a message in each, and checks the end.
template <class Plot>
void play(CrowdOptions options, const Plot& plot) {
  options.traces = std::getenv("WARREN_TRACE") != nullptr;
  try {
    Crowd crowd(options);
    crowd.import_queues();
    crowd.publish_to_all(1);
    crowd.await_recovery();
    plot(crowd);
    crowd.await_recovery();
    crowd.check_messages();
  } catch (const Violation& violation) {
    ADD_FAILURE() << violation.invariant << ": " << violation.text;
  }
}

void restart_all(Crowd& crowd) {
  for (std::uint64_t id = 1; id <= crowd.options.nodes; ++id) crowd.kill(id);
  for (std::uint64_t id = 1; id <= crowd.options.nodes; ++id) crowd.start(id);
}

TEST(CrowdTest, AKilledNodeIsReplacedAndCatchesUp) {
  play(kOverloaded, [](Crowd& crowd) {
    crowd.kill(1);
    crowd.publish_to_all(2);
    crowd.start(1);
    crowd.publish_to_all(1);
  });
}

TEST(CrowdTest, NoPublishIsRefusedWhenRecoveryOutlastsThePatience) {
  play({.queues = 3'000, .slowdown = 100}, [](Crowd& crowd) {
    crowd.move_all_leaders_to(1);  // The overloaded import scatters them.
    crowd.await_recovery();
    crowd.kill(1);
    crowd.run(5 * kSecond);
    EXPECT_LT(crowd.leaders_on(2) + crowd.leaders_on(3), 3'000U) << "the recovery is too quick";
    crowd.publish_to_all(2);
    crowd.start(1);
    EXPECT_GT(crowd.publish_to_all(1), 10 * kSecond);
  });
}

TEST(CrowdTest, AFrozenNodeIsReplacedAndFollowsAgain) {
  for (const Micros length : {kSecond, 20 * kSecond})
    play(kOverloaded, [length](Crowd& crowd) {
      crowd.freeze(1, length);
      crowd.publish_to_all(2);
      crowd.run(length);
      crowd.publish_to_all(1);
    });
}

TEST(CrowdTest, ANodeThatWasCutOffFollowsAgain) {
  play(kOverloaded, [](Crowd& crowd) {
    crowd.isolate(1, true);
    crowd.publish_to_all(2);
    crowd.run(15 * kSecond);
    crowd.isolate(1, false);
    crowd.run(2 * kSecond);
    crowd.publish_to_all(1);
  });
}

TEST(CrowdTest, AllNodesStartAgain) {
  play(kOverloaded, [](Crowd& crowd) {
    restart_all(crowd);
    crowd.publish_to_all(1);
  });
}

TEST(CrowdTest, QueuesThatWereGivenUpTakePublishesWhenTheMajorityReturns) {
  play(kOverloaded, [](Crowd& crowd) {
    crowd.kill(1);
    crowd.kill(2);
    crowd.run(15 * kSecond);
    crowd.start(1);
    crowd.run(2 * kSecond);
    crowd.publish_to_all(3);
  });
}

TEST(CrowdTest, PublishesAreRefusedWithoutAMajority) {
  Crowd crowd({.queues = 3'000});
  crowd.import_queues();
  crowd.await_recovery();
  crowd.kill(1);
  crowd.kill(2);
  const Micros begin = crowd.world.now();
  try {
    crowd.publish_to_all(3);
    ADD_FAILURE() << "the publish was confirmed";
  } catch (const Violation& violation) {
    EXPECT_EQ(violation.invariant, "no-refusal");
    EXPECT_LT(crowd.world.now() - begin, 15 * kSecond);
  }
}

TEST(CrowdTest, ANewNodeGetsACopyOfEveryQueue) {
  play({.queues = 3'000, .slowdown = 30, .joined = 2}, [](Crowd& crowd) {
    crowd.join(3);
    crowd.publish_to_all(1);
  });
}

TEST(CrowdTest, ADrainedNodeGivesAllLeadershipsAway) {
  play(kOverloaded, [](Crowd& crowd) {
    crowd.drain(1);
    EXPECT_GT(crowd.leaders_on(2), 1'000U);
    EXPECT_GT(crowd.leaders_on(3), 1'000U);
    crowd.publish_to_all(2);
  });
}

TEST(CrowdTest, AllLeadersMove) {
  play(kOverloaded, [](Crowd& crowd) {
    crowd.move_all_leaders_to(3);
    crowd.publish_to_all(2);
  });
}

TEST(CrowdTest, AZoneIsLostAndReturns) {
  play({.queues = 3'000, .nodes = 6, .slowdown = 30, .has_zones = true}, [](Crowd& crowd) {
    for (const std::uint64_t id : {1, 4}) crowd.kill(id);
    crowd.publish_to_all(2);
    for (const std::uint64_t id : {1, 4}) crowd.start(id);
    crowd.publish_to_all(4);
  });
}

TEST(CrowdTest, WithAWitnessOneNodeGoesOnAlone) {
  play({.queues = 3'000, .slowdown = 30, .has_witness = true}, [](Crowd& crowd) {
    crowd.kill(1);
    crowd.publish_to_all(2);
    crowd.start(1);
    crowd.publish_to_all(1);
  });
}

TEST(CrowdTest, BusyQueuesRecoverBeforeIdleOnes) {
  for (const bool freezes : {false, true})
    play({.queues = 12'000, .slowdown = 8}, [freezes](Crowd& crowd) {
      crowd.keep_busy(2, {7, 5'000, 9'001, 11'998, 11'999, 12'000});
      crowd.run(kSecond);
      (void)crowd.take_longest_pause();
      freezes ? crowd.freeze(1, 10 * kSecond) : crowd.kill(1);
      const Micros all = crowd.publish_to_all(2);
      EXPECT_LT(crowd.take_longest_pause(), all / 4);
      crowd.run(10 * kSecond);
    });
}

TEST(CrowdTest, AfterAStartTheQueuesThatClientsWaitForComeFirst) {
  play({.queues = 12'000, .slowdown = 8}, [](Crowd& crowd) {
    restart_all(crowd);
    crowd.keep_busy(2, {7, 5'000, 6'001, 7'998, 8'999, 12'000});
    const Micros all = crowd.await_recovery();
    EXPECT_LT(crowd.take_longest_pause(), all / 3);
  });
}

TEST(CrowdTest, TheWorkOfARecoveryGrowsInProportionToTheQueues) {
  const auto work_for_each_queue = [](std::uint64_t queues, std::int64_t slowdown) {
    Micros work = 0;
    play({.queues = queues, .slowdown = slowdown}, [&work](Crowd& crowd) {
      work = -crowd.work_us();
      crowd.kill(1);
      crowd.publish_to_all(2);
      crowd.start(1);
      crowd.await_recovery();
      restart_all(crowd);
      crowd.await_recovery();
      work += crowd.work_us();
    });
    return work / static_cast<Micros>(queues);
  };
  const Micros usual = work_for_each_queue(1'000, 3);
  EXPECT_LT(work_for_each_queue(5'000, 3), usual * 3 / 2);
  EXPECT_LT(work_for_each_queue(1'000, 30), usual * 3 / 2);
}

TEST(CrowdTest, IdleQueuesCostNoWorkWhileANodeIsAway) {
  play({.queues = 3'000}, [](Crowd& crowd) {
    crowd.kill(3);
    crowd.publish_to_all(1);
    crowd.run(5 * kSecond);
    const Micros before = crowd.work_us();
    crowd.run(10 * kSecond);
    EXPECT_LT(crowd.work_us() - before, 20'000) << "only the nodes' heartbeats are needed";
  });
}

}  // namespace
}  // namespace warren::simulation
