// A node has the standing `cut` while a link of it is broken, and not when a peer comes or goes.
#include <gtest/gtest.h>

#include <string>

#include "tests/simulation/standby/seeds.h"
#include "tests/simulation/whole_nodes/app.h"
#include "tests/simulation/whole_nodes/operator.h"
#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::whole_nodes {
namespace {

membership::Standing standing_of(const Machine& machine, const Machine& observer) {
  return observer.app()->member().standings().of(machine.id());
}

/// Runs the world, and fails if one of the other machines doubts that one of them may lead, or
/// takes the affected one for cut.
void expect_others_stay_fit(const Machine& affected, Millis length) {
  Site& site = affected.site;
  const Machines others = site.machines([&](const Machine& one) { return &one != &affected; });
  std::string doubt;
  site.run_until(length, [&] {
    for (const Machine* observer : others) {
      if (standing_of(affected, *observer).has(membership::Reason::cut))
        doubt = fmt::format("{} says that {} is cut", observer->name, affected.name);
      for (const Machine* machine : others)
        if (const auto reason = standing_of(*machine, *observer).why_not(membership::Ability::lead))
          doubt = fmt::format("{} says that {} {}", observer->name, machine->name,
                              membership::reason_text(*reason));
    }
    return !doubt.empty();
  });
  EXPECT_EQ(doubt, "");
}

TEST(PartitionWatchTest, ANodeThatReachesAReturningPeerLateMayStillLead) {
  sites::run_seeds(1, 20, [](World& world, std::uint64_t) {
    Site site(world, 3);
    Operator admin(site);
    admin.install();
    Machine& returning = site.machine(2);
    const auto is_heard_by = [&](int slot) {
      return site.machine(slot).app()->member().answers(returning.id());
    };
    int judged_rounds = 0;
    for (int round = 0; round < 8; ++round) {
      returning.kill();
      expect_others_stay_fit(returning, world.prng.between(2'000, 3'000));
      site.network.cut_both(returning.slot, 0);
      returning.start();
      ASSERT_TRUE(site.run_until(10'000, [&] { return is_heard_by(1); }));
      expect_others_stay_fit(returning, 400);
      site.heal();
      // The link comes up after a random time, and a node is rightly cut after a whole second.
      if (site.run_until(450, [&] { return is_heard_by(0); })) {
        expect_others_stay_fit(returning, 3'000);
        ++judged_rounds;
      }
      admin.await_whole(site.machines());
    }
    EXPECT_GT(judged_rounds, 0);
  });
}

TEST(PartitionWatchTest, ARestartOfEachNodeInTurnLeavesTheOthersFitToLead) {
  sites::run_seeds(2, 20, [](World& world, std::uint64_t seed) {
    Site site(world, seed % 2 == 0 ? 5 : 3);
    Operator admin(site);
    admin.install();
    for (const bool loses_power : {false, true}) {
      for (Machine* machine : site.machines()) {
        site.run_for(world.prng.between(1'000, 2'000));
        machine->kill(loses_power);
        expect_others_stay_fit(*machine, world.prng.between(2'000, 3'000));
        machine->start();
        expect_others_stay_fit(*machine, 3'000);
        admin.await_whole(site.machines());
      }
    }
  });
}

TEST(PartitionWatchTest, BothEndsOfABrokenLinkAreCutUntilItWorksAgain) {
  sites::run_seeds(1, 20, [](World& world, std::uint64_t) {
    Site site(world, 3);
    Operator(site).install();
    const auto is_cut = [&](int slot) {
      return standing_of(site.machine(slot), site.machine(1)).has(membership::Reason::cut);
    };
    site.run_for(world.prng.between(1'000, 2'000));
    site.network.cut_both(0, 2);
    EXPECT_TRUE(site.run_until(4'000, [&] { return is_cut(0) && is_cut(2); }));
    EXPECT_FALSE(site.run_until(10'000, [&] { return !is_cut(0) || is_cut(1) || !is_cut(2); }));
    site.heal();
    EXPECT_TRUE(site.run_until(3'000, [&] { return !is_cut(0) && !is_cut(2); }));
  });
}

TEST(PartitionWatchTest, ANodeForgetsItsBrokenLinkWhenItsAppStops) {
  World world(1);
  Site site(world, 3);
  Operator(site).install();
  Process& process = *site.machine(0).process;
  site.network.cut_both(0, 2);
  ASSERT_TRUE(site.run_until(4'000, [&] { return process.lifecycle().brief().is_cut; }));
  bool has_stopped = false;
  process.stop_app([&] { has_stopped = true; });
  ASSERT_TRUE(site.run_until(30'000, [&] { return has_stopped; }));
  EXPECT_FALSE(process.lifecycle().brief().is_cut);
}

}  // namespace
}  // namespace warren::simulation::whole_nodes
