#include "tests/simulation/migration/two_brokers.h"

namespace warren::simulation::sites {

TwoBrokers::TwoBrokers(World& world, int old_nodes, int new_nodes, FaultMix mix)
    : faults(mix),
      old_site(world, "old", old_nodes),
      new_site(world, "new", new_nodes),
      world_(world) {
  old_site.on_stop = new_site.on_stop = [this](ClusterNode& node, bool silent) {
    old_port.note_stop(node, silent);
    new_port.note_stop(node, silent);
    leads_.erase(&node);
    history.note_disturbed(node.site);
  };
  tick();
  strike();
}

TwoBrokers::~TwoBrokers() {
  new_site.stop_all();
  old_site.stop_all();
}

migration::Driver* TwoBrokers::driver() {
  const auto lead = leads_.find(new_site.leader());
  return lead == leads_.end() || !lead->second.env ? nullptr : &lead->second.env->driver();
}

void TwoBrokers::tick() {
  world_.after(50'000, [this] { tick(); });
  for (Site* site : {&old_site, &new_site}) {
    if (world_.now() >= calm_at_) site->start_all();
    for (const ClusterNode& node : site->nodes)
      if (!site->has_majority(node)) history.note_disturbed(*site);
  }
  for (ClusterNode& node : new_site.nodes) node.run([&] { run_migration(node); });
}

void TwoBrokers::run_migration(ClusterNode& node) {
  Lead& lead = leads_[&node];
  if (new_site.leader() == &node) {
    lead.ends_at = world_.now() + world_.prng.between(0, 2'000'000);
    if (!lead.env) {
      world_.trace("{} begins to lead", node.name);
      lead.env = std::make_unique<LeaderEnv>(node, new_port, old_port, history);
    }
  } else if (lead.env && world_.now() >= lead.ends_at) {
    world_.trace("{} notices that it was deposed", node.name);
    lead.env.reset();
  }
  if (!lead.env) return;
  lead.env->loses_answers = faults.answers && world_.now() < calm_at_;
  lead.env->driver().tick();
}

void TwoBrokers::strike() {
  Prng& prng = world_.prng;
  world_.after(prng.between(1'000, 600'000), [this] { strike(); });
  if (world_.now() >= calm_at_) return;
  const std::uint64_t choice = prng.below(7);
  if (choice == 0 && faults.connections) {
    const bool silent = prng.chance(1, 4);
    world_.trace("connections to the old broker {}", silent ? "fall silent" : "are reset");
    old_port.break_some(silent);
  }
  if (choice >= 1 && choice <= 3 && faults.old_nodes) strike_node(old_site);
  if (choice >= 4 && faults.new_nodes) strike_node(new_site);
}

void TwoBrokers::strike_node(Site& site) {
  Prng& prng = world_.prng;
  ClusterNode& node = site.leader() != nullptr && prng.chance(1, 2)
                          ? *site.leader()
                          : site.nodes[prng.below(site.nodes.size())];
  const std::uint64_t choice = prng.below(4);
  if (choice == 0) return node.stop(prng.chance(1, 3));
  if (choice != 1) return site.start_all();
  const Micros length = prng.between(100'000, 3'000'000);
  world_.trace("{} is cut off for {} ms", node.name, length / 1000);
  site.network.isolate(node.slot, static_cast<int>(site.nodes.size()), length);
}

void TwoBrokers::restart_all() {
  for (Site* site : {&old_site, &new_site})
    for (ClusterNode& node : site->nodes)
      node.run([&node] { node.replica->write_checkpoints([] {}); });
  world_.run(world_.now() + world_.prng.between(0, 50'000));
  new_site.stop_all();
  old_site.stop_all();
}

}  // namespace warren::simulation::sites
