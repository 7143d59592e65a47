// Stalls and cuts that are shorter than the consumers' grace cost a connected client nothing.
#include <gtest/gtest.h>

#include <array>
#include <deque>
#include <ostream>

#include "tests/simulation/standby/seeds.h"
#include "tests/simulation/whole_nodes/amqp_client.h"
#include "tests/simulation/whole_nodes/job_queue.h"
#include "tests/simulation/whole_nodes/operator.h"

namespace warren::simulation::whole_nodes {
namespace {

enum class Hiccup : std::uint8_t { stall, isolation, cut_link, one_way_cut, stall_of_two };
constexpr std::array kHiccupNames{"stall", "isolation", "cut link", "one-way cut", "stall of two"};

/// A stall ends by itself, and a cut when the network is healed.
void begin_hiccup(Hiccup hiccup, Machine& victim, Machine& peer, Millis length) {
  Site& site = victim.site;
  site.world.trace("hiccup: {} for {} ms at {}, with the peer {}",
                   kHiccupNames.at(static_cast<std::size_t>(hiccup)), length, victim.name,
                   peer.name);
  switch (hiccup) {
    case Hiccup::stall_of_two: peer.processor.stall(length * 1000); [[fallthrough]];
    case Hiccup::stall: return victim.processor.stall(length * 1000);
    case Hiccup::cut_link: return site.network.cut_both(victim.slot, peer.slot);
    case Hiccup::one_way_cut: return site.network.cut_one_way(victim.slot, peer.slot);
    case Hiccup::isolation:
      for (const Machine* other : site.machines())
        if (other != &victim) site.network.cut_both(victim.slot, other->slot);
  }
}

struct NamedUsage {
  const char* name;
  QueueUsage usage;
};

constexpr auto kUsages = std::to_array<NamedUsage>({
    {"AutoAck", {QueueKind::quorum, Workers::one, true}},
    {"CompetingAutoAck", {QueueKind::classic, Workers::competing, true}},
    {"QuorumWorkers", {QueueKind::quorum, Workers::competing}},
    {"ClassicWorkers", {QueueKind::classic, Workers::competing}},
    {"SingleActiveConsumer", {QueueKind::quorum, Workers::single_active}},
    {"ExclusiveConsumer", {QueueKind::classic, Workers::exclusive}},
    {"DurableAutoDelete", {QueueKind::durable_auto_delete, Workers::one}},
    {"TransientWorkers", {QueueKind::transient, Workers::competing}},
    {"TransientAutoAck", {QueueKind::transient, Workers::one, true}},
    {"TransientAutoDelete", {QueueKind::transient_auto_delete, Workers::one}},
    {"ExclusiveQueue", {QueueKind::exclusive, Workers::one, true}},
});

std::ostream& operator<<(std::ostream& out, const NamedUsage& usage) { return out << usage.name; }

class HiccupTest : public ::testing::TestWithParam<NamedUsage> {};

TEST_P(HiccupTest, ConnectedClientsLoseNothingAndNoJobRunsTwice) {
  sites::run_seeds(2, 20, [](World& world, std::uint64_t seed) {
    const int size = seed % 3 == 0 ? 5 : 3;
    Site site(world, size);
    Operator(site).install();
    add_guest_user(site);
    const auto machine_after = [&](int slot, int least_distance) -> Machine& {
      return site.machine((slot + static_cast<int>(world.prng.between(least_distance, size - 1))) %
                          size);
    };
    std::deque<JobQueue> queues;
    for (int slot = 0; slot < 3; ++slot)
      queues.emplace_back(fmt::format("work{}", slot), GetParam().usage, site.machine(slot),
                          slot < 2 ? site.machine(0) : machine_after(slot, 1));
    // Each run begins with the silence of a node that has a worker of its own queue and of another.
    for (JobQueue& queue : queues) queue.await_jobs();
    begin_hiccup(seed % 2 == 0 ? Hiccup::stall : Hiccup::isolation, site.machine(0),
                 site.machine(1), 6'000);
    site.run_for(6'000);
    site.heal();
    for (JobQueue& queue : queues) queue.await_jobs();
    for (const Millis longest : {1'000, 3'000, 10'000, 1'000, 6'000}) {
      site.run_for(world.prng.between(500, 2'000));
      const Millis length = world.prng.between(longest / 2, longest);
      const auto hiccup = static_cast<Hiccup>(world.prng.below(kHiccupNames.size()));
      Machine& victim = machine_after(0, 0);
      begin_hiccup(hiccup, victim, machine_after(victim.slot, 1), length);
      site.run_for(length * 3 / 4);
      for (JobQueue& queue : queues) queue.add_rival(machine_after(0, 0));
      site.run_for(length / 4);
      site.heal();
      for (JobQueue& queue : queues) queue.await_jobs();
    }
    for (JobQueue& queue : queues) queue.finish();
  });
}

INSTANTIATE_TEST_SUITE_P(With, HiccupTest, ::testing::ValuesIn(kUsages),
                         ::testing::PrintToStringParamName());

TEST(LongSilenceTest, TheJobsOfANodeRunAgainWhenItStallsBeyondTheGrace) {
  World world(1);
  Site site(world, 3);
  Operator(site).install();
  add_guest_user(site);
  JobQueue queue("work", {QueueKind::quorum, Workers::competing}, site.machine(0), site.machine(1));
  try {
    // The worker may be between two jobs, so one attempt may not be enough.
    for (int attempt = 0; attempt < 10; ++attempt) {
      queue.await_jobs();
      begin_hiccup(Hiccup::stall, site.machine(1), site.machine(0), 25'000);
      site.run_for(25'000);
    }
    FAIL() << "no job was given to another worker";
  } catch (const Violation& violation) {
    EXPECT_EQ(violation.invariant, "job-runs-once") << violation.text;
  }
}

}  // namespace
}  // namespace warren::simulation::whole_nodes
