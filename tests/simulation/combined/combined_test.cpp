// The seeds of the combined simulation.
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <numeric>
#include <set>
#include <sstream>

#include "tests/simulation/combined/operated_draw.h"
#include "tests/simulation/combined/run.h"
#include "tests/simulation/standby/seeds.h"
#include "tests/simulation/whole_nodes/operator.h"
#include "tests/simulation/whole_nodes/process.h"
#include "tests/simulation/world/probe_report.h"

namespace warren::simulation::combined {
namespace {

std::string report(std::uint64_t seed, const Plan& plan, const Outcome& outcome) {
  std::string text;
  for (const auto& [invariant, story] : outcome.verdict.violations)
    text += fmt::format("seed {} broke {}: {}\n", seed, invariant, story);
  text += describe(plan);
  for (const auto& [name, value] : outcome.small_bounds)
    text += fmt::format("\n  the bound '{}' is {}", name, value);
  for (const Fault& fault : outcome.history.faults)
    text += fmt::format("\n  {} of {} from {} to {}", name_of(fault.kind), fault.nodes,
                        time_text(fault.span.begin), time_text(fault.span.end));
  if (!plan.is_operated) return text;
  for (const Outage& outage : outcome.history.outages)
    text += fmt::format("\n  outage of {} from {} to {}", plan.queues[outage.queue].name,
                        time_text(outage.span.begin), time_text(outage.span.end));
  for (const Request& request : outcome.history.requests)
    if (request.kind != Request::Kind::declare && !request.is_refused)
      text += fmt::format("\n  {} of {} from {} to {}, which counts {}", name_of(request.kind),
                          plan.queues[request.queue].name, time_text(request.sent_at),
                          time_text(request.succeeded_at), request.count);
  return text;
}

/// Whether the description of the plan has each of the texts in WARREN_PLAN.
bool is_wanted(const Plan& plan) {
  const char* const wanted = std::getenv("WARREN_PLAN");
  std::istringstream texts(wanted != nullptr ? wanted : "");
  const std::string description = describe(plan);
  for (std::string text; std::getline(texts, text, ';');)
    if (description.find(text) == std::string::npos) return false;
  return true;
}

constexpr std::uint64_t kSeedsOfShortRun = 20, kSeedsOfFullRun = 280, kOperatedSeeds = 10;

using DrawOfSeed = std::function<Plan(Prng&, std::uint64_t seed)>;

Plan draw_ordinary_seed(Prng& prng, std::uint64_t /*seed*/) { return draw_plan(prng); }

Plan draw_operated_seed(Prng& prng, std::uint64_t seed) {
  return draw_operated_plan(prng, seed, chosen_switches());
}

std::vector<std::uint64_t> seeds_behind(std::uint64_t done, std::uint64_t last) {
  std::vector<std::uint64_t> seeds(last - std::min(last, done));
  std::iota(seeds.begin(), seeds.end(), done + 1);
  return seeds;
}

std::set<std::string_view> probes_of_switches() {
  std::set<std::string_view> probes;
  for (const Switch& row : all_switches())
    if (row.probe != nullptr) probes.insert(row.probe);
  return probes;
}

void check_seeds(const std::vector<std::uint64_t>& seeds,
                 const DrawOfSeed& draw = draw_ordinary_seed) {
  std::map<std::string, std::size_t> totals;
  const sites::SeedRun check = [&](World& world, std::uint64_t seed) {
    const Plan plan = draw(world.prng, seed);
    if (!is_wanted(plan)) return;
    ++totals["all runs"];
    const Outcome outcome = run_plan(world, plan);
    if (!outcome.verdict.violations.empty()) ADD_FAILURE() << report(seed, plan, outcome);
    EXPECT_FALSE(outcome.history.deliveries.empty());
    totals["all messages"] += outcome.history.messages.size();
    totals["all deliveries"] += outcome.history.deliveries.size();
    totals["all faults"] += outcome.history.faults.size();
    totals["all declarations of altered queues"] += outcome.history.declarations.size();
    totals["all changes of policies"] += outcome.history.policy_changes.size();
    totals["all tenures of temporary queues"] += outcome.history.tenures.size();
    totals["all small bounds"] += outcome.small_bounds.size();
    totals["all finished backups"] += outcome.history.backups.size();
    totals["all commits"] += outcome.history.commits.size();
    totals["all messages that the operator has taken"] += outcome.history.removals.size();
    totals["all outages of queues"] += outcome.history.outages.size();
    totals["all ends of operated queues"] += outcome.history.endings.size();
    totals["all backups of flows"] += outcome.history.flow_backups.size();
    totals["all pauses"] += outcome.history.pauses.size();
    totals["all observations"] += outcome.history.observations.size();
    for (const Commit& commit : outcome.history.commits)
      if (commit.succeeded_at == kNever)
        ++totals[commit.is_refused() ? "all refused commits" : "all commits without an answer"];
    for (const Alteration& alteration : outcome.history.alterations)
      if (alteration.succeeded_at != kNever) ++totals["all completed alterations"];
    for (const auto& [reason, count] : outcome.verdict.reasons) totals[reason] += count;
  };
  for (const std::uint64_t seed : seeds) sites::run_seed(seed, check);
  for (const auto& [name, count] : totals) fmt::print("{:>8} {}\n", count, name);
}

TEST(CombinedSimulation, EachSeedKeepsTheGuarantees) {
  const std::vector<std::uint64_t> seeds = test_seeds(kSeedsOfShortRun);
  check_seeds(seeds);
  if (seeds.size() > kSeedsOfShortRun) report_probes("node/", probes_of_switches());
}

TEST(CombinedSimulation, TheFurtherSeedsOfTheFullRunKeepTheGuarantees) {
  check_seeds(seeds_behind(kSeedsOfShortRun, kSeedsOfFullRun));
  report_probes("node/", probes_of_switches());
}

TEST(CombinedSimulation, EachSeedWithAnOperatorKeepsTheLaw) {
  check_seeds(test_seeds(kOperatedSeeds), draw_operated_seed);
}

TEST(CombinedSimulation, TheFurtherSeedsWithAnOperatorDrawTheRemainingSwitches) {
  check_seeds(seeds_behind(kOperatedSeeds, seeds_for_all(chosen_switches())), draw_operated_seed);
}

TEST(CombinedSimulation, TheFurtherSeedsOfEachSwitchReachItsProbe) {
  constexpr std::uint64_t kMostSeeds = 30;
  for (const Switch& row : chosen_switches()) {
    if (row.probe == nullptr) continue;
    SCOPED_TRACE("WARREN_DRAW=" + row.name());
    ASSERT_TRUE(probe_hits("node/").contains(row.probe)) << row.probe;
    const auto hits = [&row] { return probe_hits("node/").at(row.probe); };
    const auto draw = [&row](Prng& prng, std::uint64_t seed) {
      return draw_operated_plan(prng, seed, {row});
    };
    const std::uint64_t before = hits();
    for (std::uint64_t seed = 1; seed <= kMostSeeds && hits() == before; ++seed) {
      fmt::print("seed {} of {}\n", seed, row.name());
      check_seeds({seed}, draw);
    }
    EXPECT_GT(hits(), before) << "no run has reached the probe '" << row.probe << "'";
  }
}

TEST(CombinedSimulation, AQueueThatIsTakenOutOfServiceFailsTheRun) {
  World world(1);
  whole_nodes::Site site(world, 1);
  whole_nodes::Operator(site).install();
  broker::Broker& broker = site.machine(0).app()->broker();
  const auto* queue = broker.catalogue().find_queue("/", whole_nodes::kQueues[0]);
  broker.queues().faults().report(queue->uid, "a planted fault");
  try {
    site.run_for(1'000);
    ADD_FAILURE() << "the run goes on";
  } catch (const Violation& violation) {
    EXPECT_EQ(std::string(violation.invariant), "queue-stays-in-service");
  }
}

TEST(CombinedSimulation, ASeedRepeatsExactly) {
  const auto trace = [] {
    World world(1);
    world.tracing = true;
    run_plan(world, draw_plan(world.prng));
    return world.lines;
  };
  const auto first = trace();
  EXPECT_TRUE(first == trace());
}

}  // namespace
}  // namespace warren::simulation::combined
