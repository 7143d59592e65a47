// Hosts are replaced by others with new names, and the cluster follows without an operator.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/simulation/standby/seeds.h"
#include "tests/simulation/whole_nodes/operator.h"
#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::whole_nodes {
namespace {

using HostNames = std::vector<std::string>;
constexpr Millis kCleanupIntervalMs = 1'000, kManyCleanupsMs = 12 * kCleanupIntervalMs;

/// Peer discovery names the machines that are not spare.
class ScalingGroup : public Site {
 public:
  ScalingGroup(World& in, int size, int successors) : Site(in, size + successors), next_(size) {
    lifecycle_options.cleanup_interval_ms = kCleanupIntervalMs;
    lifecycle_options.cleanup_removes = true;
    tell_the_truth();
    for (int spare = 0; spare < successors; ++spare) machine(size + spare).is_spare = true;
    admin.install();
  }

  HostNames names_without(const Machines& left_out) const {
    HostNames names;
    for (Machine* each : machines())
      if (std::ranges::count(left_out, each) == 0) names.push_back(each->name);
    return names;
  }
  void tell_the_truth() {
    list_members = [this](const Machine&) { return names_without({}); };
  }
  void launch() { machine(next_++).start(); }
  Machine& any() { return *machines().at(world.prng.below(machines().size())); }
  bool is_member(const Machine& one, const Machine& asked) const {
    return asked.app()->broker().catalogue().find_member(one.id().value) != nullptr;
  }

  /// The successor comes before or after the end, and discovery learns of the end early or late.
  void replace_oldest() {
    Machine& old = *machines().front();
    const bool launches_first = world.prng.chance(1, 3);
    if (launches_first) launch();
    old.is_spare = world.prng.chance(1, 3);
    run_for(world.prng.between(0, 2'000));
    if (world.prng.chance(1, 2))
      admin.stop(old);
    else
      old.kill(world.prng.chance(1, 2));
    run_for(world.prng.between(0, 2'000));
    old.is_spare = true;
    run_for(world.prng.between(0, 6'000));
    if (!launches_first) launch();
    admin.await_whole(machines());
  }

  /// A member is away for long, and discovery gives an answer that must not remove it.
  void mislead(std::uint64_t kind) {
    Machine& away = any();
    Machine* const other = machines([&](const Machine& each) { return &each != &away; }).front();
    list_members = [this, kind, gone = &away, other](const Machine& asking) -> Result<HostNames> {
      if (kind == 0) return make_error(Errc::unavailable, "the API is down");
      if (kind == 1) return HostNames{};
      if (kind == 2) return HostNames{asking.name};
      if (kind == 3) return &asking == other ? names_without({gone}) : names_without({});
      return &asking == gone ? HostNames{asking.name} : names_without({});
    };
    if (world.prng.chance(1, 2))
      away.kill(world.prng.chance(1, 2));
    else
      isolate(away);
    run_for(kManyCleanupsMs);
    if (!is_member(away, *other)) throw Violation{"only-vanished-members-go", away.name};
    heal();
    tell_the_truth();
    away.start();
    admin.await_whole(machines());
  }
  void isolate(const Machine& one) {
    for (const Machine* each : machines())
      if (each != &one) network.cut_both(one.slot, each->slot);
  }

  Operator admin{*this};

 private:
  int next_;
};

constexpr std::uint64_t kMisleadingAnswers = 5;

TEST(ReplacedHostsTest, EveryHostIsReplacedThreeTimesByStopsAndKills) {
  sites::run_seeds(2, 30, [](World& world, std::uint64_t seed) {
    const int size = seed % 4 == 0 ? 5 : 3;
    const int steps = std::min(3 * size, 16 - size);  // The network has 16 places.
    ScalingGroup group(world, size, steps);
    for (int step = 0; step < steps; ++step) {
      group.replace_oldest();
      if (world.prng.chance(1, 6)) group.mislead(world.prng.below(kMisleadingAnswers));
    }
    group.admin.restart_and_read_all();
  });
}

TEST(ReplacedHostsTest, FailedEmptyPartialAndDisputedAnswersRemoveNobody) {
  sites::run_seeds(1, 20, [](World& world, std::uint64_t) {
    ScalingGroup group(world, 3, 0);
    for (std::uint64_t kind = 0; kind < kMisleadingAnswers; ++kind) group.mislead(kind);
    group.admin.restart_and_read_all();
  });
}

TEST(ReplacedHostsTest, AMemberThatDiscoveryHasNeverNamedStays) {
  sites::run_seeds(1, 20, [](World& world, std::uint64_t) {
    ScalingGroup group(world, 3, 1);
    Machine& unlisted = group.machine(3);
    group.list_members = [&](const Machine&) { return group.names_without({&unlisted}); };
    group.launch();
    group.admin.await_whole(group.machines());
    unlisted.kill(true);
    group.run_for(kManyCleanupsMs);
    EXPECT_TRUE(group.is_member(unlisted, group.machine(0)));
  });
}

TEST(ReplacedHostsTest, AMemberWithAnOnlyCopyStaysButDoesNotCostTheMajority) {
  sites::run_seeds(1, 20, [](World& world, std::uint64_t) {
    ScalingGroup group(world, 3, 1);
    metadata::QueueDef def;
    def.vhost = "/";
    def.name = "single";
    def.durable = true;
    def.type = metadata::QueueType::quorum;
    def.arguments.set("x-quorum-initial-group-size", FieldValue(std::int32_t{1}));
    Machine& holder = group.machine(0);
    group.admin.apply("liveness", holder, metadata::DeclareQueue{def});
    ASSERT_EQ(holder.app()->broker().catalogue().find_queue("/", "single")->replicas,
              std::vector{holder.id().value});
    holder.kill(true);
    holder.is_spare = true;
    group.launch();
    group.run_for(kManyCleanupsMs);
    Machine& asked = group.machine(2);
    EXPECT_TRUE(group.is_member(holder, asked));
    const auto problems = asked.process->lifecycle().discovery_watch().problems();
    ASSERT_EQ(problems.size(), 1U);
    EXPECT_NE(problems[0].text.find("'single'"), std::string::npos) << problems[0].text;
    group.machine(1).kill(true);
    group.admin.expect_service("liveness", {&asked}, {});
  });
}

TEST(ReplacedHostsTest, ARemovedNodeThatStillRunsStopsServingAndKeepsItsIdentity) {
  sites::run_seeds(1, 20, [](World& world, std::uint64_t) {
    ScalingGroup group(world, 3, 1);
    Machine& removed = group.any();
    const raft::NodeId identity = removed.id();
    group.launch();
    group.admin.await_whole(group.machines());
    group.isolate(removed);
    removed.is_spare = true;
    group.admin.await_whole(group.machines());
    group.heal();
    group.admin.await("liveness", [&] { return removed.app() != nullptr ? "it serves" : ""; });
    group.run_for(kManyCleanupsMs);
    EXPECT_EQ(removed.app(), nullptr);
    EXPECT_EQ(removed.id(), identity);
    group.admin.restart_and_read_all();
  });
}

}  // namespace
}  // namespace warren::simulation::whole_nodes
