// A run from seed to verdict, and shrinking a failing one.
#include "tests/simulation/raft/cluster.h"
#include "tests/simulation/members/members.h"
#include "tests/simulation/queues/queues.h"

#include <algorithm>

namespace warren::simulation {

constexpr int kPlanMachines = 5;

namespace {

template <class What>
void live_through(World& world, What& what, const RunOptions& options) {
  const Micros begin = world.now();
  for (const Fault& fault : options.plan) {
    world.run(begin + fault.at * 1000);
    what.inject(fault);
  }
  world.run(begin + options.chaos_ms * 1000);
  what.heal_all();
}

}  // namespace

std::vector<Fault> plan_for(std::uint64_t seed, Millis chaos_ms, Scene scene) {
  if (scene == Scene::rough) return plan_rough(seed, kPlanMachines, chaos_ms);
  if (scene == Scene::damaged_queues) return plan_damage(seed, kPlanMachines, chaos_ms);
  if (scene == Scene::planned_stops) return plan_stops(seed, kPlanMachines, chaos_ms);
  if (scene == Scene::devices) return plan_freezes(seed, kPlanMachines, chaos_ms);
  if (scene == Scene::mixed_queues || scene >= Scene::backups) return plan_steady_clocks(seed, kPlanMachines, chaos_ms);
  if (scene == Scene::flipped_bits) return plan_flips(seed, kPlanMachines, chaos_ms);
  if (scene == Scene::witness) return plan_witness(seed, chaos_ms);
  if (scene == Scene::zones) return plan_losses(seed, kPlanMachines, 6'000, chaos_ms);  // The copies move first.
  if (scene == Scene::lone_survivor) return plan_lost_partner(seed, chaos_ms);
  return plan_faults(seed, kPlanMachines, chaos_ms);
}

std::vector<Fault> plan_for(std::uint64_t seed, Millis chaos_ms, Scene scene, Setback setback) {
  const bool forces = setback == Setback::forced_boots;
  std::vector<Fault> plan = plan_for(seed, chaos_ms, forces ? Scene::queues : scene);
  if (setback == Setback::none || setback == Setback::lost_owners || setback == Setback::small_windows) return plan;
  if (setback == Setback::message_groups || setback == Setback::ignored_keys) return plan;
  if (setback == Setback::limping) {
    add_limping(plan, seed, chaos_ms);
    return plan;
  }
  Prng prng(mix(seed, 0x5E7BAC));
  // A restore needs a moment in which all hosts run, so half of the other faults are left out.
  const auto is_left_out = [&](const Fault& fault) { return fault.kind != FaultKind::heal && fault.kind != FaultKind::restart && prng.chance(1, 2); };
  if (setback == Setback::restores) std::erase_if(plan, is_left_out);
  for (Millis at = prng.between(500, 2'000); at + 4'000 < chaos_ms; at += prng.between(1, forces ? 6'000 : 1'000))
    plan.push_back({at, FaultKind::setback, 0, 0, prng.between(200, 3'000)});
  std::ranges::stable_sort(plan, {}, &Fault::at);
  return plan;
}

RunResult run_once(const RunOptions& options) {
  RunResult result;
  World world(options.seed);
  world.tracing = options.tracing;
  Checker checker(world);
  Micros begin = world.now();
  try {
    if (options.scene == Scene::members) {
      Members members(world, options.seed, options.store);
      live_through(world, members, options);
      members.demand(4 * options.settle_ms);
      members.add_to(result);
    } else if (options.scene >= Scene::queues) {
      Queues queues(world, options.seed, options.store, options.scene, options.setback);
      queues.begin();
      live_through(world, queues, options);
      queues.demand(4 * options.settle_ms);
      queues.add_to(result);
    } else {
      Cluster cluster(world, checker, options.seed, options.store, options.scene == Scene::rough);
      live_through(world, cluster, options);
      cluster.demand_progress(options.settle_ms);
      if (const MetadataGroup* metadata = cluster.metadata()) {
        result.changes = metadata->answers;
        result.refusals = metadata->refusals;
        result.lost = metadata->lost_answers;
        result.fenced = metadata->fenced;
      }
    }
  } catch (const Violation& violation) {
    result.failed = true;
    result.violation = violation;
  }
  result.simulated_ms = (world.now() - begin) / 1000;
  result.steps = world.steps();
  result.acks += checker.acks;
  result.reads += checker.reads;
  result.elections += checker.elections;
  result.restores += checker.restores;
  result.commits += checker.commits;
  result.trace = std::move(world.lines);
  return result;
}

std::vector<Fault> shrink(RunOptions options, const std::string& invariant, int tries) {
  std::vector<Fault> best = options.plan;
  std::size_t piece = std::max<std::size_t>(1, best.size() / 2);
  while (tries > 0) {
    bool smaller = false;
    for (std::size_t at = 0; at < best.size() && tries > 0; --tries) {
      options.plan = best;
      auto first = options.plan.begin() + static_cast<std::ptrdiff_t>(at);
      options.plan.erase(first, first + static_cast<std::ptrdiff_t>(std::min(piece, best.size() - at)));
      RunResult result = run_once(options);
      if (result.failed && result.violation.invariant == invariant) {
        best = options.plan;
        smaller = true;
      } else {
        at += piece;
      }
    }
    if (piece == 1 && !smaller) break;
    piece = std::max<std::size_t>(1, piece / 2);
  }
  return best;
}

}  // namespace warren::simulation
