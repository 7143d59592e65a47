// Nodes that lose their volumes or are forgotten, and come back without an operator.
#include <gtest/gtest.h>

#include "tests/simulation/standby/seeds.h"
#include "tests/simulation/whole_nodes/operator.h"
#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::whole_nodes {
namespace {

/// Installs the cluster with the settings of the shipped StatefulSet.
void install_as_pods(Site& site) {
  site.operations_options.founding_wait_ms = -1;
  site.operations_options.replaces_lost_identity = true;
  site.lifecycle_options.returns_after_removal = true;
  Operator(site).install();
}

Machine& any_pod(Site& site) {
  const Machines all = site.machines();
  return *all.at(site.world.prng.below(all.size()));
}

TEST(LostVolumeTest, ANodeReplacesItsIdentityWhileNodesCrash) {
  sites::run_seeds(6, 90, [](World& world, std::uint64_t seed) {
    Site site(world, seed % 3 == 0 ? 5 : 3);
    if (seed % 3 == 1) site.machine(2).type = membership::NodeType::named("witness");
    install_as_pods(site);
    for (int round = 0; round < 2; ++round) {
      Machine& emptied = any_pod(site);
      emptied.lose_volume();
      emptied.start();
      for (int crash = 0; crash < 2; ++crash) {
        site.run_for(world.prng.between(0, 5'000));
        Machine& crashed = any_pod(site);
        crashed.kill(world.prng.chance(1, 2));
        site.run_for(world.prng.between(0, 3'000));
        crashed.start();
      }
      Operator(site).await_whole(site.machines());
    }
    Operator(site).restart_and_read_all();
  });
}

TEST(LostVolumeTest, TheIdentityStaysWhileAQueueHasNoMajorityWithoutIt) {
  sites::run_seeds(2, 30, [](World& world, std::uint64_t) {
    Site site(world, 5);
    install_as_pods(site);
    const auto copies =
        site.machine(0).app()->broker().catalogue().find_queue("/", kQueues.front())->replicas;
    ASSERT_EQ(copies.size(), 3U);
    Machine& emptied = *site.find(raft::NodeId(copies[0]));
    Machine& absent = *site.find(raft::NodeId(copies[1]));
    const Machine& remaining = *site.find(raft::NodeId(copies[2]));
    absent.kill(true);
    emptied.lose_volume();
    emptied.start();
    site.run_for(30'000);
    EXPECT_EQ(emptied.app(), nullptr);
    EXPECT_NE(remaining.app()->broker().catalogue().find_member(copies[0]), nullptr);
    absent.start();
    Operator(site).await_whole(site.machines());
    Operator(site).restart_and_read_all();
  });
}

TEST(LostVolumeTest, AnEmptyNodeThatStartsFirstAfterAnOutageJoinsTheOthers) {
  sites::run_seeds(3, 60, [](World& world, std::uint64_t seed) {
    Site site(world, seed % 3 == 0 ? 5 : 3);
    install_as_pods(site);
    for (Machine* machine : site.machines()) machine->kill(true);
    site.machine(0).lose_volume();
    for (Machine* machine : site.machines()) {
      machine->start();
      site.run_for(world.prng.between(0, 15'000));
    }
    Operator(site).await_whole(site.machines());
    Operator(site).restart_and_read_all();
  });
}

TEST(LostVolumeTest, AForgottenNodeReturnsAlthoughNoMemberRunsAtItsStart) {
  sites::run_seeds(2, 30, [](World& world, std::uint64_t) {
    Site site(world, 4);
    install_as_pods(site);
    Machine& last = site.machine(3);
    const Machines others = site.machines([](const Machine& each) { return each.slot < 3; });
    Operator(site).stop(last);
    Operator(site).forget(site.machine(0), last.state_file.node_id);
    Operator(site).await_whole(others);
    for (Machine* machine : others) machine->kill();
    last.start();
    site.run_for(5'000);
    for (Machine* machine : others) machine->start();
    Operator(site).await_whole(site.machines());
    Operator(site).restart_and_read_all();
  });
}

}  // namespace
}  // namespace warren::simulation::whole_nodes
