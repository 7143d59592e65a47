// The shipped core under random faults: thirty simulated hours, or what five minutes of all cores allow.
// WARREN_LONG=1 runs ten minutes, however many hours that makes.
#include "tests/simulation/cluster.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <ctime>
#include <map>
#include <mutex>
#include <thread>

namespace warren::simulation {
namespace {

double cpu_seconds() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }
bool long_run() { return std::getenv("WARREN_LONG") != nullptr; }

constexpr double kWantedHours = 30;
#ifdef __SANITIZE_ADDRESS__
constexpr int kSecondsMax = 60;  // ten times slower: the hours are for the build without
#else
constexpr int kSecondsMax = 300;
#endif

std::string story(const RunOptions& options, const RunResult& result) {
  return fmt::format("seed {} broke {}: {}\nreplay: warren-simulate --seed {} --count 1 --trace",
                     options.seed, result.violation.invariant, result.violation.text, options.seed);
}

/// Every core of the machine runs seeds of its own.
TEST(SimulationTest, NoInvariantBreaksUnderRandomFaults) {
  using Wall = std::chrono::steady_clock;
  const char* chosen = std::getenv("WARREN_SEED");
  std::atomic<std::uint64_t> next{chosen ? std::strtoull(chosen, nullptr, 10) : 1};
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

/// Hosts join, leave, are forgotten and change their type meanwhile.
TEST(SimulationTest, MembersComeAndGoWithoutLosingTheirCluster) {
  RunResult sum;
  double begin = cpu_seconds();
  std::uint64_t runs = 0;
  for (std::uint64_t seed = 1; cpu_seconds() - begin < (long_run() ? 120 : 8); ++seed, ++runs) {
    RunOptions options;
    options.seed = seed;
    options.scene = Scene::members;
    options.plan = plan_for(seed, options.chaos_ms);
    RunResult result = run_once(options);
    ASSERT_FALSE(result.failed) << story(options, result) << " --members";
    sum.simulated_ms += result.simulated_ms;
    sum.joined += result.joined, sum.left += result.left, sum.forgotten += result.forgotten;
    sum.changed_type += result.changed_type, sum.resumed += result.resumed;
  }
  fmt::print("members: runs={} simulated_hours={:.1f} joined={} left={} forgotten={} changed_type={} wipes_resumed={}\n",
             runs, static_cast<double>(sum.simulated_ms) / 3.6e6, sum.joined, sum.left, sum.forgotten,
             sum.changed_type, sum.resumed);
  EXPECT_GT(sum.joined, 0u);
  EXPECT_GT(sum.left, 0u);
  EXPECT_GT(sum.forgotten, 0u);
  EXPECT_GT(sum.changed_type, 0u);
}

/// Seeds from 1 on with all cores for so long, or until one breaks; gives their sums.
RunResult run_seeds(const RunOptions& kind, int seconds, const char* argument, std::uint64_t& runs) {
  using Wall = std::chrono::steady_clock;
  const char* chosen = std::getenv("WARREN_SEED");
  const auto end = Wall::now() + std::chrono::seconds(seconds);
  std::atomic<std::uint64_t> next{chosen ? std::strtoull(chosen, nullptr, 10) : 1};
  std::mutex mutex;
  RunResult sum;
  auto work = [&] {
    while (Wall::now() < end) {
      RunOptions options = kind;
      options.seed = next++;
      options.plan = plan_for(options.seed, options.chaos_ms, options.scene);
      const RunResult result = run_once(options);
      std::lock_guard lock(mutex);
      ++runs;
      sum.acks += result.acks, sum.reads += result.reads, sum.again += result.again;
      sum.refused += result.refused, sum.simulated_ms += result.simulated_ms;
      sum.rebuilt += result.rebuilt, sum.gone += result.gone, sum.recovered += result.recovered;
      sum.stopped += result.stopped, sum.went_on += result.went_on;
      EXPECT_FALSE(result.failed) << story(options, result) << ' ' << argument;
      if (result.failed) return;
    }
  };
  std::vector<std::thread> workers;
  for (unsigned i = 0; i < std::max(1u, std::thread::hardware_concurrency()); ++i) workers.emplace_back(work);
  for (std::thread& worker : workers) worker.join();
  return sum;
}

/// Publishers and consumers of quorum queues meanwhile: what they were promised holds.
TEST(SimulationTest, QuorumQueuesKeepTheirWord) {
  RunOptions options;
  options.scene = Scene::queues;
  std::uint64_t runs = 0;
  const RunResult sum = run_seeds(options, long_run() ? 300 : 15, "--queues", runs);
  fmt::print("quorum queues: runs={} simulated_hours={:.1f} confirmed={} delivered={} redelivered={} refused={}\n", runs,
             static_cast<double>(sum.simulated_ms) / 3.6e6, sum.acks, sum.reads, sum.again, sum.refused);
  EXPECT_GT(sum.acks, 0u);
  EXPECT_GT(sum.reads, 0u);
  EXPECT_GT(sum.again, 0u);
}

/// Discs are damaged, and hosts never come back: what a majority had confirmed is there all the same.
TEST(SimulationTest, QuorumQueuesOutliveDamagedDiscsAndLostHosts) {
  RunOptions options;
  options.scene = Scene::damaged_queues;
  std::uint64_t runs = 0;
  const RunResult sum = run_seeds(options, long_run() ? 300 : 5, "--damaged-queues", runs);
  fmt::print("damaged queues: runs={} simulated_hours={:.1f} confirmed={} nodes_rebuilt={} nodes_lost={} queues_recovered={}\n", runs,
             static_cast<double>(sum.simulated_ms) / 3.6e6, sum.acks, sum.rebuilt, sum.gone, sum.recovered);
  EXPECT_GT(sum.acks, 0u);
  EXPECT_GT(sum.rebuilt, 0u);
  EXPECT_GT(sum.gone, 0u);
  EXPECT_GT(sum.recovered, 0u);
}

/// Nodes of small clusters stop in order, also several at a time: whoever stays serves their queues.
TEST(SimulationTest, QueuesGoOnWhenTheirNodesStopInOrder) {
  RunOptions options;
  options.scene = Scene::planned_stops;
  std::uint64_t runs = 0;
  const RunResult sum = run_seeds(options, long_run() ? 300 : 5, "--planned-stops", runs);
  fmt::print("planned stops: runs={} simulated_hours={:.1f} confirmed={} nodes_stopped={} queues_went_on={}\n", runs,
             static_cast<double>(sum.simulated_ms) / 3.6e6, sum.acks, sum.stopped, sum.went_on);
  EXPECT_GT(sum.acks, 0u);
  EXPECT_GT(sum.stopped, 0u);
  EXPECT_GT(sum.went_on, 0u);
}

/// The leader has just started, and takes the node that has gone for one that stays when it hears that the third one stops.
TEST(SimulationTest, VotesAreTakenWhenANodeFallsSilentDuringAStop) {
  RunOptions options;
  options.scene = Scene::planned_stops;
  options.seed = 35'250;
  options.plan = plan_for(options.seed, options.chaos_ms, options.scene);
  const RunResult result = run_once(options);
  EXPECT_FALSE(result.failed) << story(options, result) << " --planned-stops";
}

/// Everything again over the shipped store, on real files that lose what was not synced.
TEST(SimulationTest, NoInvariantBreaksOverTheShippedStore) {
  RunOptions options;
  options.store = StoreKind::disc;
  std::uint64_t runs = 0;
  const RunResult sum = run_seeds(options, long_run() ? 300 : 8, "--store disc", runs);
  fmt::print("over the shipped store: runs={} simulated_minutes={:.1f} acks={}\n", runs,
             static_cast<double>(sum.simulated_ms) / 6e4, sum.acks);
  EXPECT_GT(sum.acks, 0u);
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
