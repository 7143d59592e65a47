// Discs that go back in time, in every layout, forced starts after the loss of a majority, and held
// queues.
#include <gtest/gtest.h>

#include "tests/simulation/raft/cluster.h"

namespace warren::simulation {
namespace {

/// Runs `seeds` seeds, and more until the setback has happened three times.
void run_setbacks(Scene scene, Setback setback, std::uint64_t seeds, const char* arguments,
                  std::uint64_t first = 1, std::uint64_t step = 1) {
  constexpr std::uint64_t kWanted = 3, kSeedsMax = 100;
  std::uint64_t happened = 0;
  for (std::uint64_t n = 0; n < seeds || (happened < kWanted && n < kSeedsMax); ++n) {
    RunOptions options;
    options.seed = first + n * step;
    options.scene = scene;
    options.setback = setback;
    options.plan = plan_for(options.seed, options.chaos_ms, scene, setback);
    const RunResult result = run_once(options);
    ASSERT_FALSE(result.failed) << result.violation.invariant << ": " << result.violation.text
                                << "\nreplay: warren-simulate --count 1 --trace --seed "
                                << options.seed << ' ' << arguments;
    happened += result.setbacks;
  }
  EXPECT_GE(happened, kWanted);
}

TEST(SmallWindowTest, NoFaultLetsAMessageArriveTwiceWithoutTheMark) {
  for (const Scene scene : {Scene::queues, Scene::planned_stops, Scene::mixed_queues,
                            Scene::lone_survivor, Scene::witness})
    for (std::uint64_t seed = 2; seed <= 4; seed += 2) {
      RunOptions options;
      options.seed = seed;
      options.scene = scene;
      options.setback = Setback::small_windows;
      options.plan = plan_for(seed, options.chaos_ms, scene, options.setback);
      const RunResult result = run_once(options);
      ASSERT_FALSE(result.failed) << result.violation.invariant << ": " << result.violation.text
                                  << "\nscene " << static_cast<int>(scene) << ", seed " << seed;
    }
}

TEST(LimpingHostTest, DemotionsLoseAndRepeatNoMessage) {
  run_setbacks(Scene::mixed_queues, Setback::limping, 2, "--mixed-queues --limping");
  run_setbacks(Scene::streams, Setback::limping, 1, "--streams --limping");
}

TEST(RestoredDiscTest, TwoNodesLoseNoConfirmedMessage) {
  run_setbacks(Scene::lone_survivor, Setback::restores, 3, "--lone-survivor --restores");
}

TEST(RestoredDiscTest, ThreeOrFiveNodesLoseNoConfirmedMessage) {
  run_setbacks(Scene::mixed_queues, Setback::restores, 3, "--mixed-queues --restores");
}

/// All three copies of a queue are restored in turn. The node with the only complete copy is
/// demoted, and is told to rejoin.
TEST(RestoredDiscTest, TheOnlyCompleteCopyRefillsTheOthers) {
  run_setbacks(Scene::mixed_queues, Setback::restores, 1, "--mixed-queues --restores", 790842645);
}

/// After the time of the restored data, a third voter has handed its vote over. The restored node
/// is told to rejoin before its copy has learnt that.
TEST(RestoredDiscTest, ANodeKeepsItsStoreWhileAQueueNeedsItsVote) {
  run_setbacks(Scene::zones, Setback::restores, 1, "--zones --restores", 73783530);
}

TEST(RestoredDiscTest, TwoNodesAndAWitnessLoseNoConfirmedMessage) {
  run_setbacks(Scene::witness, Setback::restores, 2, "--witness --restores", 2, 6);
}

TEST(RestoredDiscTest, TwoZonesAndAWitnessLoseNoConfirmedMessage) {
  run_setbacks(Scene::witness, Setback::restores, 2, "--witness --restores", 4, 6);
}

TEST(RestoredDiscTest, ThreeZonesLoseNoConfirmedMessage) {
  run_setbacks(Scene::zones, Setback::restores, 1, "--zones --restores", 2, 2);
}

TEST(ForcedBootTest, QueuesGoOnWithAllThatTheSurvivorsHave) {
  run_setbacks(Scene::damaged_queues, Setback::forced_boots, 4, "--damaged-queues --forced-boots");
}

TEST(HeldQueueTest, DeadLettersAndDelayedMessagesWaitWithoutLoss) {
  run_setbacks(Scene::mixed_queues, Setback::holds, 2, "--mixed-queues --holds");
}

TEST(HeldQueueTest, ClientsOfEachProtocolWaitWithoutLoss) {
  run_setbacks(Scene::mqtt, Setback::holds, 1, "--mqtt --holds");
  run_setbacks(Scene::streams, Setback::holds, 1, "--streams --holds");
  run_setbacks(Scene::amqp10, Setback::holds, 1, "--amqp10 --holds");
}

/// With this seed, a member of a consumer group disconnects while its claim is delayed.
TEST(SharedSubscriptionTest, ALateClaimGivesNoMessageToASecondMember) {
  run_setbacks(Scene::mqtt, Setback::holds, 1, "--mqtt --holds", 790842613);
}

}  // namespace
}  // namespace warren::simulation
