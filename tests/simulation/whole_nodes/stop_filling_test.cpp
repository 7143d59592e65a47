// A node that stops with the last or the deciding copy of a queue first fills another node.
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "tests/simulation/standby/seeds.h"
#include "tests/simulation/whole_nodes/operator.h"
#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::whole_nodes {
namespace {

/// Three nodes whose queues have a backlog, and three spare machines. Nothing is balanced.
class SiteWithSuccessors : public Site {
 public:
  SiteWithSuccessors(World& in, int copies, bool replaces_hosts) : Site(in, 6) {
    settings.queues.rebalance_after_ms = config::kInfinity;
    settings.queues.replicas = settings.queues.quorum_initial_size = copies;
    settings.queues.reconciliation.auto_remove = replaces_hosts;
    settings.queues.reconciliation.trigger_interval_ms = kTriggerMs;
    for (const int slot : {3, 4, 5}) machine(slot).is_spare = true;
    admin.install();
    run_for(1'000);
    is_idle = true;
  }

  void join(Machine& spare) {
    spare.start();
    admin.await("liveness", [&] { return spare.app() != nullptr ? "" : "a spare does not join"; });
    run_for(1'500);
  }
  static std::vector<std::vector<std::uint64_t>> places(const Machine& asked) {
    std::vector<std::vector<std::uint64_t>> all;
    all.reserve(std::size(kQueues));
    for (const std::string_view name : kQueues)
      all.push_back(asked.app()->broker().catalogue().find_queue("/", name)->replicas);
    return all;
  }
  /// Forgets the first three nodes, and reads every confirmed message from their successors.
  void read_from_successors() {
    for (const int slot : {0, 1, 2}) {
      admin.forget(machine(5), machine(slot).state_file.node_id);
      machine(slot).is_spare = true;
    }
    is_idle = false;
    admin.restart_and_read_all();
  }

  static constexpr Millis kTriggerMs = 6'000;
  Operator admin{*this};
};

void replace_hosts_in_turn(World& world, int copies, bool replaces_hosts) {
  SiteWithSuccessors site(world, copies, replaces_hosts);
  const int first = static_cast<int>(world.prng.below(3));
  for (int turn = 0; turn < 3; ++turn) {
    const bool joins_first = world.prng.chance(1, 2);
    if (joins_first) site.join(site.machine(3 + turn));
    EXPECT_TRUE(site.admin.stop(site.machine((first + turn) % 3)));
    if (!joins_first) site.join(site.machine(3 + turn));
    site.run_for(replaces_hosts ? world.prng.between(0, 2'000) : site.kTriggerMs + 1'000);
  }
  site.read_from_successors();
}

TEST(StopFillingTest, QueuesFollowHostsThatAreReplacedInTurn) {
  sites::run_seeds(2, 20, [](World& world, std::uint64_t seed) {
    replace_hosts_in_turn(world, 3, seed % 2 == 0);
  });
}

TEST(StopFillingTest, OnlyCopiesFollowHostsThatAreKnownToBeReplaced) {
  sites::run_seeds(1, 20,
                   [](World& world, std::uint64_t) { replace_hosts_in_turn(world, 1, true); });
}

TEST(StopFillingTest, QueuesLeaveHostsThatStopTogether) {
  sites::run_seeds(1, 20, [](World& world, std::uint64_t) {
    SiteWithSuccessors site(world, 3, true);
    for (const int slot : {3, 4, 5}) site.join(site.machine(slot));
    const auto stopped = std::make_shared<int>(0);
    for (const int slot : {0, 1, 2}) {
      Machine& old = site.machine(slot);
      old.process->stop_app([stopped] { ++*stopped; });
      old.process->scheduler().want_turn();
    }
    site.admin.await("stop-ends", [&] { return *stopped == 3 ? "" : "a node still runs"; });
    for (const int slot : {0, 1, 2}) site.machine(slot).kill();
    site.run_for(2'000);
    site.read_from_successors();
  });
}

TEST(StopFillingTest, RestartsAndAStopOfTheWholeClusterMoveNoCopy) {
  sites::run_seeds(2, 10, [](World& world, std::uint64_t seed) {
    SiteWithSuccessors site(world, seed % 2 == 0 ? 3 : 1, false);
    Machine& empty = site.machine(3);
    site.join(empty);
    const auto before = site.places(empty);
    for (const int slot : {0, 1, 2}) {
      site.admin.stop(site.machine(slot));
      site.join(site.machine(slot));
    }
    for (const int slot : {0, 1, 2}) site.admin.stop(site.machine(slot));
    EXPECT_EQ(site.places(empty), before);
  });
}

}  // namespace
}  // namespace warren::simulation::whole_nodes
