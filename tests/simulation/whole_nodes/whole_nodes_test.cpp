// Whole nodes under limping faults, with an operator who relies on what the nodes say.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>

#include "cluster/membership/majority.h"
#include "tests/simulation/standby/seeds.h"
#include "tests/simulation/whole_nodes/incidents.h"
#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::whole_nodes {
namespace {

using sites::run_seeds;

/// Installs the cluster, plays the incidents, and reads all confirmed messages after a restart.
void play(Site& site, const std::function<void(Incidents&)>& plot) {
  Operator(site).install();
  Incidents incidents(site);
  plot(incidents);
  Operator(site).restart_and_read_all();
}

int three_or_five(std::uint64_t seed) { return seed % 3 == 0 ? 5 : 3; }

class SafeToLoseTest : public ::testing::TestWithParam<int> {};

TEST_P(SafeToLoseTest, ConfirmsGoOnAfterEveryLossThatWasCalledSafe) {
  run_seeds(2, 20, [](World& world, std::uint64_t seed) {
    Site site(world, three_or_five(seed + static_cast<std::uint64_t>(GetParam())));
    for (Machine* machine : site.machines()) machine->zone = fmt::format("z{}", machine->slot % 3);
    play(site, [](Incidents& incidents) {
      const auto ailment = static_cast<Ailment>(GetParam());
      for (const Promise promise : {Promise::not_critical, Promise::can_lose, Promise::zone,
                                    Promise::drained, Promise::stopped}) {
        const bool is_lost = incidents.lose_what_is_called_safe(ailment, promise);
        EXPECT_TRUE(is_lost || ailment != Ailment::none) << "a healthy cluster can lose a node";
      }
    });
  });
}

constexpr std::array kAilmentNames{"Healthy",   "Dead",        "HungDisc",  "SlowDisc",
                                   "Throttled", "StarvedLink", "LossyLink", "MtuHole",
                                   "CutLink",   "Abstaining"};
INSTANTIATE_TEST_SUITE_P(Beside, SafeToLoseTest, ::testing::Range<int>(0, kAilmentNames.size()),
                         [](const auto& test) {
                           return std::string(kAilmentNames.at(test.index));
                         });

TEST(WholeNodesTest, AVerdictThatCountsAHungDiscBreaksTheInvariant) {
  World world(1);
  Site site(world, 3);
  Operator(site).install();
  Incidents incidents(site);
  incidents.is_critical = [](const Machine& machine) {
    const membership::MemberTable& table = machine.app()->group().table();
    return !membership::survival(table.metadata_config(), table.standings(),
                                 membership::Ability::answer, {machine.id()})
                .survives();
  };
  try {
    // The loss of the sick node itself is harmless, so one attempt may not be enough.
    for (int attempt = 0; attempt < 20; ++attempt)
      incidents.lose_what_is_called_safe(Ailment::hung_disc, Promise::not_critical);
    FAIL() << "the wrong verdict was not noticed";
  } catch (const Violation& violation) {
    EXPECT_EQ(violation.invariant, "safe-to-lose") << violation.text;
  }
}

TEST(WholeNodesTest, ADiscThatHasRecoveredDoesNotExcuseOneThatHangs) {
  run_seeds(2, 20, [](World& world, std::uint64_t) {
    Site site(world, 3);
    Operator admin(site);
    admin.install();
    // Each node remembers a stall for five to ten seconds, depending on when it ends.
    for (const Micros first_stall : {2'000'000, 4'000'000, 6'000'000}) {
      site.machine(0).disc.stall(first_stall);
      site.run_for(first_stall / 1'000);
      site.machine(1).disc.stall(7'000'000);
      site.run_for(6'000);
      EXPECT_TRUE(Operator::is_quorum_critical(site.machine(0)));
      EXPECT_EQ(admin.can_lose(site.machine(2)), 0U);
      admin.await_whole(site.machines());
    }
  });
}

TEST(WholeNodesTest, DiscsThatStallTogetherForEightSecondsAreNotCalledHung) {
  run_seeds(3, 20, [](World& world, std::uint64_t seed) {
    Site site(world, three_or_five(seed));
    Operator(site).install();
    Machines sharing = site.machines();
    if (sharing.size() == 5) {  // One disc has been hanging for a long time.
      sharing.back()->disc.stall(60'000'000);
      sharing.pop_back();
    }
    site.run_for(world.prng.between(6'000, 11'000));
    for (Machine* machine : sharing) machine->disc.stall(8'000'000);
    const auto calls_itself_hung = [](const Machine* each) {
      const membership::Standings& standings = each->app()->group().table().standings();
      return standings.of(each->id()).has(membership::Reason::hung_disc);
    };
    EXPECT_FALSE(
        site.run_until(12'000, [&] { return std::ranges::any_of(sharing, calls_itself_hung); }));
  });
}

TEST(WholeNodesTest, TheOnlyNodeThatReachesBothOthersIsNotCalledSafeToLose) {
  run_seeds(2, 20, [](World& world, std::uint64_t seed) {
    Site site(world, 3);
    Operator admin(site);
    admin.install();
    site.network.cut_both(0, 1);
    site.run_for(8'000);
    Machine& bridge = site.machine(2);
    EXPECT_TRUE(Operator::is_quorum_critical(bridge));
    EXPECT_EQ(admin.can_lose(bridge), 0U);
    EXPECT_FALSE(seed % 2 == 0 ? admin.drain(bridge) : admin.stop(bridge));
    site.heal();
    admin.restart_and_read_all();
  });
}

/// The starved node is suspected and heard again, and at times reports that it is cut off.
TEST(WholeNodesTest, ADrainDoesNotEndWhileAQueueWouldDependOnAStarvedNode) {
  run_seeds(4, 20, [](World& world, std::uint64_t) {
    Site site(world, 5);
    Operator admin(site);
    admin.install();
    const Machines holders = site.machines([](const Machine& each) {
      const auto* def = each.app()->broker().catalogue().find_queue("/", kQueues.front());
      return def->has_copy(each.id().value);
    });
    ASSERT_EQ(holders.size(), 3U);
    site.network.limps.starve(holders[0]->slot, 60'000);
    site.run_for(8'000);
    // The drain may end if the remaining healthy copy has received the only vote.
    if (admin.drain(*holders[1])) holders[1]->kill();
    admin.expect_service("safe-to-lose", {holders[2]});
  });
}

TEST(WholeNodesTest, OneOfTwoNodesMayGoOnlyAfterItHasHandedItsVotesOver) {
  run_seeds(3, 20, [](World& world, std::uint64_t) {
    Site site(world, 2);
    play(site, [](Incidents& incidents) {
      EXPECT_FALSE(incidents.lose_what_is_called_safe(Ailment::none, Promise::not_critical));
      EXPECT_FALSE(incidents.lose_what_is_called_safe(Ailment::none, Promise::can_lose));
      EXPECT_TRUE(incidents.lose_what_is_called_safe(Ailment::none, Promise::drained));
      EXPECT_TRUE(incidents.lose_what_is_called_safe(Ailment::none, Promise::stopped));
    });
  });
}

TEST(WholeNodesTest, APairWithAWitnessSurvivesEveryLossThatWasCalledSafe) {
  run_seeds(3, 20, [](World& world, std::uint64_t) {
    Site site(world, 3);
    site.machine(2).type = membership::NodeType::named("witness");
    play(site, [&](Incidents& incidents) {
      for (const Ailment ailment :
           {Ailment::none, Ailment::dead, Ailment::hung_disc, Ailment::slow_disc})
        incidents.lose_what_is_called_safe(
            ailment, world.prng.chance(1, 2) ? Promise::not_critical : Promise::can_lose);
    });
  });
}

TEST(WholeNodesTest, AllClientsAreServedWhileOneLinkIsCut) {
  run_seeds(3, 20, [](World& world, std::uint64_t seed) {
    Site site(world, three_or_five(seed));
    play(site, [](Incidents& incidents) { incidents.partial_partition(); });
  });
}

TEST(WholeNodesTest, OneOfTwoNodesGoesOnAloneAndTheOtherReturns) {
  run_seeds(4, 20, [](World& world, std::uint64_t seed) {
    Site site(world, 2);
    site.lifecycle_options.autoheal = seed % 2 == 0;
    play(site, [&](Incidents& incidents) {
      for (const bool loses_store : {false, true, false})
        incidents.lose_one_of_two(site.machines(), loses_store);
    });
  });
}

TEST(WholeNodesTest, LostNodesJoinTheSurvivorsOfAForcedStart) {
  run_seeds(6, 20, [](World& world, std::uint64_t seed) {
    Site site(world, three_or_five(seed));
    play(site, [](Incidents& incidents) { incidents.lose_majority(); });
  });
}

TEST(WholeNodesTest, ANodeWithAnOlderDiscJoinsAsANewMember) {
  run_seeds(3, 20, [](World& world, std::uint64_t seed) {
    Site site(world, three_or_five(seed));
    play(site, [](Incidents& incidents) { incidents.restore_older_disc(); });
  });
}

TEST(WholeNodesTest, ASecondClusterGivesWayToTheOlderOne) {
  run_seeds(3, 20, [](World& world, std::uint64_t seed) {
    Site site(world, three_or_five(seed));
    play(site, [](Incidents& incidents) { incidents.found_second_cluster(); });
  });
}

}  // namespace

}  // namespace warren::simulation::whole_nodes
