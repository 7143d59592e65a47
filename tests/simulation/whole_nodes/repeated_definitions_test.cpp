// Commands that repeat a definition, and that the metadata therefore does not log.
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <vector>

#include "tests/simulation/standby/seeds.h"
#include "tests/simulation/whole_nodes/amqp_client.h"
#include "tests/simulation/whole_nodes/app.h"
#include "tests/simulation/whole_nodes/operator.h"

namespace warren::simulation::whole_nodes {
namespace {

const metadata::BindingDef kRepeatedBinding{"/", "amq.direct", "amq.fanout", false, "key"};

using ProposalResult = std::shared_ptr<std::optional<bool>>;

void install_for_repetitions(Site& site) {
  Operator(site).install();
  site.is_idle = true;
  add_guest_user(site);
  site.run_for(3'000);
}

raft::Index metadata_log_end(const Machine& machine) {
  return machine.app()->group().replica().core(server::kMetadataGroup)->log().last_index();
}

bool knows_repeated_binding(const Machine& machine) {
  return broker::binding_exists(machine.app()->broker().catalogue(), kRepeatedBinding);
}

/// Bypasses the broker, which accepts a known binding when the majority is lost.
ProposalResult begin_proposal(const Machine& machine, const metadata::Command& command) {
  auto result = std::make_shared<std::optional<bool>>();
  machine.app()->group().propose({command},
                                 [result](const auto& all) { *result = all.front().has_value(); });
  machine.app()->want_turn();
  return result;
}

TEST(RepeatedDefinitionsTest, ARepetitionAddsNothingToTheLog) {
  sites::run_seeds(1, 5, [](World& world, std::uint64_t) {
    Site site(world, 3);
    install_for_repetitions(site);
    const metadata::Catalogue& catalogue = site.machine(0).app()->broker().catalogue();
    const std::vector<metadata::Command> commands{
        metadata::Bind{kRepeatedBinding}, metadata::PutVhost{catalogue.find_vhost("/")->def},
        metadata::PutUser{*catalogue.find_user("guest")},
        metadata::PutPermission{*catalogue.find_permission("guest", "/")}};
    Operator(site).apply("liveness", site.machine(0), commands.front());
    site.run_for(1'000);
    const raft::Index end = metadata_log_end(site.machine(0));
    for (Machine* machine : site.machines())
      for (const metadata::Command& command : commands)
        Operator(site).apply("liveness", *machine, command);
    EXPECT_EQ(metadata_log_end(site.machine(0)), end);
  });
}

TEST(RepeatedDefinitionsTest, ANodeThatHasMissedTheRemovalDoesNotAcceptTheBinding) {
  sites::run_seeds(2, 20, [](World& world, std::uint64_t) {
    Site site(world, 3);
    install_for_repetitions(site);
    Machine &first = site.machine(0), &lone = site.machine(2);
    Operator(site).apply("liveness", first, metadata::Bind{kRepeatedBinding});
    for (const int other : {0, 1}) site.network.cut_both(lone.slot, other);
    Operator(site).apply("liveness", first, metadata::Unbind{kRepeatedBinding});
    ASSERT_TRUE(knows_repeated_binding(lone));
    const ProposalResult bound = begin_proposal(lone, metadata::Bind{kRepeatedBinding});
    site.run_for(world.prng.between(0, 1'000));
    site.heal();
    ASSERT_TRUE(site.run_until(30'000, [&] { return bound->has_value(); }));
    EXPECT_TRUE(!**bound || knows_repeated_binding(first));
  });
}

TEST(RepeatedDefinitionsTest, ABindingBehindItsRemovalOnTheSameNodeIsMadeAgain) {
  sites::run_seeds(1, 5, [](World& world, std::uint64_t) {
    Site site(world, 3);
    install_for_repetitions(site);
    Machine& machine = site.machine(1);
    Operator(site).apply("liveness", machine, metadata::Bind{kRepeatedBinding});
    site.run_for(1'000);
    const ProposalResult unbound = begin_proposal(machine, metadata::Unbind{kRepeatedBinding});
    const ProposalResult bound = begin_proposal(machine, metadata::Bind{kRepeatedBinding});
    ASSERT_TRUE(site.run_until(10'000, [&] { return *unbound == true && *bound == true; }));
    EXPECT_TRUE(knows_repeated_binding(machine));
  });
}

TEST(RepeatedDefinitionsTest, ARepetitionWaitsForANodeThatLacksTheOriginal) {
  sites::run_seeds(2, 20, [](World& world, std::uint64_t) {
    Site site(world, 3);
    install_for_repetitions(site);
    const Machines followers =
        site.machines([](const Machine& machine) { return !machine.app()->group().leads(); });
    const Machine &repeating = *followers.at(0), &late = *followers.at(1);
    const Machine& leader = *site.find(repeating.app()->group().leader());
    site.network.cut_one_way(leader.slot, late.slot);
    begin_proposal(leader, metadata::Bind{kRepeatedBinding});
    ASSERT_TRUE(site.run_until(5'000, [&] { return knows_repeated_binding(repeating); }));
    const ProposalResult bound = begin_proposal(repeating, metadata::Bind{kRepeatedBinding});
    ASSERT_TRUE(site.run_until(30'000, [&] { return *bound == true; }));
    EXPECT_TRUE(knows_repeated_binding(late) || !late.app()->broker().env().freshness().is_current);
  });
}

}  // namespace
}  // namespace warren::simulation::whole_nodes
