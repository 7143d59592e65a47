// The shipped core under random faults: ten simulated hours, or as many as fit into 45 seconds.
// WARREN_LONG=1 runs ten minutes, however many hours that makes.
#include "tests/simulation/raft/cluster.h"
#include "tests/simulation/world/probe_report.h"
#include "tests/support/seeds.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <ctime>
#include <initializer_list>
#include <map>
#include <mutex>
#include <thread>
#include <vector>

namespace warren::simulation {
namespace {

double cpu_seconds() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }
bool long_run() { return std::getenv("WARREN_LONG") != nullptr; }

constexpr double kWantedHours = 10;
constexpr int kSecondsMax = 45;

std::string story(const RunOptions& options, const RunResult& result) {
  return fmt::format("seed {} broke {}: {}\nreplay: warren-simulate --seed {} --count 1 --trace",
                     options.seed, result.violation.invariant, result.violation.text, options.seed);
}

/// Every core of the machine runs seeds of its own.
TEST(SimulationTest, NoInvariantBreaksUnderRandomFaults) {
  using Wall = std::chrono::steady_clock;
  std::atomic<std::uint64_t> next{number_from_environment("WARREN_SEED", 1)};
  auto start = Wall::now();
  auto end = start + std::chrono::seconds(long_run() ? 600 : kSecondsMax);
  std::atomic<Millis> simulated{0};
  auto enough = [&] { return !long_run() && static_cast<double>(simulated) >= kWantedHours * 3.6e6; };
  double begin = cpu_seconds();
  std::mutex mutex;
  RunResult sum;
  std::uint64_t runs = 0;
  std::map<std::uint64_t, std::string> broken;
  auto work = [&] {
    while (Wall::now() < end && !enough()) {
      RunOptions options;
      options.seed = next++;
      options.plan = plan_for(options.seed, options.chaos_ms);
      RunResult result = run_once(options);
      simulated += result.simulated_ms;
      std::lock_guard lock(mutex);
      ++runs;
      sum.acks += result.acks, sum.elections += result.elections;
      sum.restores += result.restores, sum.reads += result.reads;
      sum.simulated_ms += result.simulated_ms;
      sum.changes += result.changes, sum.fenced += result.fenced, sum.lost += result.lost;
      if (!result.failed) continue;
      broken[options.seed] = story(options, result);
      return;
    }
  };
  std::vector<std::thread> workers;
  for (unsigned i = 0; i < std::max(1u, std::thread::hardware_concurrency()); ++i) workers.emplace_back(work);
  for (std::thread& worker : workers) worker.join();
  double cpu = cpu_seconds() - begin;
  fmt::print("runs={} simulated_hours={:.2f} speed={:.0f}x acks={} reads={} elections={} restores={} "
             "changes={} fenced={} lost={}\n",
             runs, static_cast<double>(sum.simulated_ms) / 3.6e6,
             static_cast<double>(sum.simulated_ms) / 1000 / cpu, sum.acks, sum.reads, sum.elections,
             sum.restores, sum.changes, sum.fenced, sum.lost);
  double hours = static_cast<double>(sum.simulated_ms) / 3.6e6;
  auto seconds = std::chrono::duration_cast<std::chrono::seconds>(Wall::now() - start).count();
  fmt::print("NOTE simulated hours: {:.1f} in {} s", hours, seconds);
  if (hours < kWantedHours) fmt::print("; {} were wanted, but the machine is slow or busy", kWantedHours);
  fmt::print("\n");
  report_probes("cluster/r");  // raft and replica
  for (const auto& [seed, text] : broken) ADD_FAILURE() << text;
  EXPECT_GT(sum.acks, 0u);
  EXPECT_GT(sum.reads, 0u);
  EXPECT_GT(sum.elections, 0u);
  EXPECT_GT(sum.restores, 0u);
  EXPECT_GT(sum.changes, 0u);
  EXPECT_GT(sum.fenced, 0u);
}

/// Clocks that stand still, lost discs, failing syncs, and a minority that never comes back: always the same seeds.
TEST(SimulationTest, NoInvariantBreaksInRoughWorlds) {
  RunResult sum;
  for (std::uint64_t seed = 1; seed <= (long_run() ? 5'000 : 120); ++seed) {
    RunOptions options;
    options.seed = seed;
    options.scene = Scene::rough;
    options.plan = plan_for(seed, options.chaos_ms, options.scene);
    const RunResult result = run_once(options);
    ASSERT_FALSE(result.failed) << story(options, result) << " --rough";
    sum.acks += result.acks, sum.reads += result.reads, sum.restores += result.restores;
  }
  EXPECT_GT(sum.acks, 0u);
  EXPECT_GT(sum.reads, 0u);
  EXPECT_GT(sum.restores, 0u);
}

void add(RunResult& sum, const RunResult& run) {
  for (const auto counter :
       {&RunResult::acks, &RunResult::reads, &RunResult::again, &RunResult::refused, &RunResult::joined, &RunResult::left,
        &RunResult::forgotten, &RunResult::changed_type, &RunResult::rebuilt, &RunResult::gone, &RunResult::recovered,
        &RunResult::stopped, &RunResult::went_on, &RunResult::rests, &RunResult::went_alone, &RunResult::repaired,
        &RunResult::outvoted, &RunResult::beyond_majority, &RunResult::restored, &RunResult::mirrored, &RunResult::failed_loads})
    sum.*counter += run.*counter;
  for (const auto& [queue, messages] : run.read_back) sum.read_back[queue] += messages;
  for (const auto& [event, times] : run.protocol_counts) sum.protocol_counts[event] += times;
  sum.simulated_ms += run.simulated_ms;
  sum.failed |= run.failed;
}

/// Runs `count` seeds from `first` on with all cores, and adds their results to `sum`.
void run_round(const RunOptions& kind, std::uint64_t first, std::uint64_t count, const char* argument, RunResult& sum) {
  std::atomic<std::uint64_t> next{first};
  std::mutex mutex;
  auto work = [&] {
    for (RunOptions options = kind; (options.seed = next++) < first + count;) {
      options.plan = plan_for(options.seed, options.chaos_ms, options.scene);
      const RunResult result = run_once(options);
      std::lock_guard lock(mutex);
      add(sum, result);
      EXPECT_FALSE(result.failed) << story(options, result) << ' ' << argument;
      if (sum.failed) return;
    }
  };
  std::vector<std::thread> workers;
  for (unsigned i = 0; i < std::max(1u, std::thread::hardware_concurrency()); ++i) workers.emplace_back(work);
  for (std::thread& worker : workers) worker.join();
}

/// Runs `count` seeds, none of which may break. Each of the `wanted` events must have happened: more rounds of as many
/// seeds follow until it has. No clock takes part, so every machine runs the same seeds.
RunResult run_seeds(const RunOptions& kind, std::uint64_t count, const char* argument,
                    std::initializer_list<std::uint64_t RunResult::*> wanted) {
  constexpr std::uint64_t kRoundsMax = 20;
  const std::uint64_t first = number_from_environment("WARREN_SEED", 1);
  if (long_run()) count *= 30;
  count = number_from_environment("WARREN_SEED_COUNT", count);
  RunResult sum;
  const auto all_happened = [&] { return std::ranges::all_of(wanted, [&](auto counter) { return sum.*counter > 0; }); };
  std::uint64_t runs = 0;
  for (; runs < kRoundsMax * count && !sum.failed && !all_happened(); runs += count)
    run_round(kind, first + runs, count, argument, sum);
  fmt::print("{}: runs={} simulated_minutes={:.1f}\n", argument, runs, static_cast<double>(sum.simulated_ms) / 6e4);
  EXPECT_TRUE(sum.failed || all_happened()) << "an event that the test is about never happened";
  return sum;
}

/// Hosts join, leave, are forgotten and change their type meanwhile.
TEST(SimulationTest, MembersComeAndGoWithoutLosingTheirCluster) {
  run_seeds({.scene = Scene::members}, 80, "--members",
            {&RunResult::joined, &RunResult::left, &RunResult::forgotten, &RunResult::changed_type});
}

/// Publishers and consumers of quorum queues meanwhile: what they were promised holds.
TEST(SimulationTest, QuorumQueuesKeepTheirWord) {
  run_seeds({.scene = Scene::queues}, 20, "--queues", {&RunResult::acks, &RunResult::reads, &RunResult::again});
}

/// Discs are damaged, and hosts never come back: what a majority had confirmed is there all the same.
TEST(SimulationTest, QuorumQueuesOutliveDamagedDiscsAndLostHosts) {
  run_seeds({.scene = Scene::damaged_queues}, 10, "--damaged-queues",
            {&RunResult::acks, &RunResult::rebuilt, &RunResult::gone, &RunResult::recovered});
}

/// Nodes of small clusters stop in order, also several at a time: whoever stays serves their queues.
TEST(SimulationTest, QueuesGoOnWhenTheirNodesStopInOrder) {
  run_seeds({.scene = Scene::planned_stops}, 10, "--planned-stops", {&RunResult::acks, &RunResult::stopped, &RunResult::went_on});
}

TEST(SimulationTest, REP_8_EveryKindOfQueueKeepsItsMessagesAcrossIdleTimesAndARestart) {
  const RunResult sum = run_seeds({.scene = Scene::mixed_queues}, 6, "--mixed-queues", {&RunResult::acks, &RunResult::rests});
  EXPECT_EQ(sum.read_back.size(), 9u);  // with the three answers of the DelayOperator
  for (const auto& [queue, messages] : sum.read_back) EXPECT_GT(messages, 0u) << queue;
}

TEST(SimulationTest, OneOfTwoNodesGoesOnAloneWithAllConfirmedMessages) {
  run_seeds({.scene = Scene::lone_survivor}, 6, "--lone-survivor",
            {&RunResult::acks, &RunResult::went_alone, &RunResult::beyond_majority});
}

TEST(SimulationTest, REP_3_REP_6_CopiesWithFlippedBitsOrADroppedRemovalAreRepaired) {
  run_seeds({.scene = Scene::flipped_bits}, 4, "--flipped-bits", {&RunResult::acks, &RunResult::repaired, &RunResult::outvoted});
}

TEST(SimulationTest, WIT_2_to_6_REP_2_EitherOfTwoDataNodesGoesOnWithAWitnessAndNeverBoth) {
  run_seeds({.scene = Scene::witness}, 12, "--witness",
            {&RunResult::acks, &RunResult::went_alone, &RunResult::stopped, &RunResult::repaired});
}

TEST(SimulationTest, ZON_2_ZON_3_CopiesSpreadOverTheZonesAndOutliveTheLossOfOne) {
  run_seeds({.scene = Scene::zones}, 4, "--zones", {&RunResult::acks, &RunResult::went_on});
}

TEST(SimulationTest, BAK_2_BAK_4_SBY_3_RestoredAndMirroredQueuesHaveEveryMessageOnce) {
  run_seeds({.scene = Scene::backups}, 3, "--backups", {&RunResult::restored, &RunResult::mirrored, &RunResult::failed_loads});
}

/// Runs the clients of a wire protocol, which must have seen each of the `events`.
void run_protocol(Scene scene, std::uint64_t seeds, const char* argument, std::initializer_list<const char*> events) {
  const RunResult sum = run_seeds({.scene = scene}, seeds, argument, {&RunResult::acks, &RunResult::rests});
  for (const char* event : events) EXPECT_TRUE(sum.protocol_counts.contains(event)) << event;
}

TEST(SimulationTest, MQT_11_12_14_17_19_21_22_SessionsWillsAndRetainedMessagesOutliveFaults) {
  run_protocol(Scene::mqtt, 4, "--mqtt",
               {"acknowledged publishes", "repeated publishes", "deliveries", "repeated deliveries", "resumed sessions",
                "due wills", "withdrawn wills", "retained messages", "retained deliveries", "shared deliveries"});
}

TEST(SimulationTest, AMovingDeviceHasOneConnectionAndEveryNodeRoutesToIt) {
  run_protocol(Scene::devices, 3, "--devices",
               {"clean sessions", "persistent sessions", "moves from disturbed nodes", "probes", "due wills"});
}

TEST(SimulationTest, AMovingDeviceKeepsItsOldConnectionIfTheNodesDoNotReconcile) {
  RunOptions options;
  options.scene = Scene::devices;
  options.setback = Setback::lost_owners;
  RunResult result;
  for (options.seed = 1; options.seed <= 10 && !result.failed; ++options.seed) {
    options.plan = plan_for(options.seed, options.chaos_ms, options.scene);
    result = run_once(options);
  }
  ASSERT_TRUE(result.failed);
  EXPECT_NE(result.violation.text.find("still has a former connection"), std::string::npos) << result.violation.text;
}

TEST(SimulationTest, SPR_6_to_12_SequencesOffsetsAndGroupsOfStreamsOutliveFaults) {
  run_protocol(Scene::streams, 3, "--streams",
               {"confirmed entries", "repeated entries", "sequences", "records", "stored offsets", "activations",
                "filtered ranges", "trimmed ranges", "oversized entries"});
}

TEST(SimulationTest, A10_8_A10_15_R4_2_R4_3_LinksAndQueuesOfLevel4OutliveFaults) {
  run_protocol(Scene::amqp10, 2, "--amqp10",
               {"accepted messages", "transfers", "dead letters", "annotated transfers", "kept counts", "ranked backlogs",
                "strict backlogs"});
}

/// Everything again over the shipped store, on real files that lose what was not synced.
TEST(SimulationTest, NoInvariantBreaksOverTheShippedStore) {
  run_seeds({.store = StoreKind::disc}, 16, "--store disc", {&RunResult::acks});
}

TEST(SimulationTest, ASeedIsARunOverTheShippedStore) {
  RunOptions options;
  options.seed = 4711;
  options.store = StoreKind::disc;
  options.plan = plan_for(options.seed, options.chaos_ms);
  options.tracing = true;
  RunResult first = run_once(options);
  RunResult second = run_once(options);
  EXPECT_EQ(first.steps, second.steps);
  EXPECT_EQ(first.trace, second.trace);
}

TEST(SimulationTest, ASeedIsARun) {
  RunOptions options;
  options.seed = 4711;
  options.plan = plan_for(options.seed, options.chaos_ms);
  options.tracing = true;
  RunResult first = run_once(options);
  RunResult second = run_once(options);
  EXPECT_EQ(first.steps, second.steps);
  EXPECT_EQ(first.acks, second.acks);
  EXPECT_EQ(first.trace, second.trace);
  EXPECT_FALSE(first.trace.empty());
}

TEST(SimulationTest, ACalmClusterNeverChangesItsLeaders) {
  for (std::uint64_t seed : {1, 3, 5, 7, 9}) {  // none of them plots
    RunOptions options;
    options.seed = seed;
    options.chaos_ms = 60'000;
    RunResult result = run_once(options);
    ASSERT_FALSE(result.failed) << story(options, result);
    EXPECT_EQ(result.elections, 2u) << "one per group; seed " << seed;
  }
}

}  // namespace
}  // namespace warren::simulation
