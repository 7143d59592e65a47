#include "tests/simulation/combined/queue_alterer.h"

#include <algorithm>

#include "node/broker/alteration/alter_queue.h"
#include "tests/simulation/combined/queue_versions.h"
#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::combined {
namespace {

FieldTable with_type(FieldTable arguments, bool is_quorum) {
  arguments.set("x-queue-type", FieldValue(std::string(is_quorum ? "quorum" : "classic")));
  std::ranges::sort(arguments.entries(), {}, [](const auto& entry) { return entry.first; });
  return arguments;
}

void record_outcome(World& world, Alteration& alteration,
                    const Result<broker::AlterationPlan>& plan) {
  if (!plan) return world.trace("an alteration fails: {}", plan.error().text);
  if (plan->verdict != broker::AlterationPlan::Verdict::allowed)
    return world.trace("{} is not altered. {}", plan->result.name, plan->reason);
  world.trace("{} is altered to version {}", plan->result.name, alteration.version);
  alteration.succeeded_at = world.now();
  alteration.revision = plan->result.revision + 1;
}

}  // namespace

QueueAlterer::QueueAlterer(Site& site, Scene& scene, const Plan& plan)
    : site_(site), scene_(scene), prng_(plan.alteration_seed) {
  for (const Flow& flow : plan.flows)
    for (const QueuePlan& each : flow.queues) {
      const Queue& queue = plan.queues[each.id];
      if (!queue.is_altered) continue;
      for (int version = 0; version < kQueueVersions; ++version)
        versions_[each.id].push_back(
            with_type(queue_arguments(plan, each.id, version),
                      type_in_version(queue, version) == Queue::Type::quorum));
      alter_later(each.id);
    }
  if (!versions_.empty()) watch_definitions();
}

void QueueAlterer::anticipate_fault() {
  if (versions_.empty() || prng_.chance(1, 2)) return;
  for (const auto& [id, versions] : versions_) alter(id);
  if (prng_.chance(1, 2)) return await_answer();
  site_.world.run(site_.world.now() +
                  prng_.between(0, pick<Micros>(prng_, {5'000, 30'000, 300'000})));
}

void QueueAlterer::await_answer() {
  const std::vector<Alteration>& alterations = scene_.history.alterations;
  World& world = site_.world;
  for (const Micros end = world.now() + kSecond;
       world.now() < end && !alterations.empty() && alterations.back().succeeded_at == kNever;)
    world.run(world.now() + 200);
}

void QueueAlterer::alter_later(QueueId id) {
  site_.world.after(prng_.between(kSecond, 20 * kSecond), [this, id] {
    if (scene_.phase != Phase::traffic) return;
    alter(id);
    alter_later(id);
  });
}

void QueueAlterer::alter(QueueId id) {
  const Machine* machine = pick(prng_, site_.machines());
  whole_nodes::App* app = machine->app();
  if (app == nullptr) return;
  World& world = site_.world;
  History& history = scene_.history;
  const std::size_t version = prng_.below(kQueueVersions), index = history.alterations.size();
  world.trace("the operator alters {} to version {} through h{}", history.queues[id].name, version,
              machine->slot);
  history.alterations.push_back({id, static_cast<int>(version), world.now()});
  history.alterations.back().lifts_limit = lifts_limit(static_cast<int>(version));
  history.alterations.back().ends_former =
      scene_.plan.plan_of(id).ends_former_arguments && prng_.chance(1, 3);
  app->loop().defer([&world, &history, app, id, index, wanted = versions_[id][version]] {
    const auto* def = app->broker().catalogue().find_queue("/", history.queues[id].name);
    if (def == nullptr) return;
    broker::Alteration request{
        .set = wanted, .ends_former = history.alterations[index].ends_former, .force = true};
    for (const auto& [name, value] : def->arguments)
      if (wanted.find(name) == nullptr) request.remove.push_back(name);
    broker::alter_queue(app->broker(), def->uid, request, {},
                        [&world, &history, index](const auto& plan) {
                          record_outcome(world, history.alterations[index], plan);
                        });
    app->loop().want_turn();
  });
}

void QueueAlterer::watch_definitions() {
  site_.world.after(kSecond / 10, [this] { watch_definitions(); });
  for (const Machine* machine : site_.machines()) {
    if (machine->app() == nullptr) continue;
    const metadata::Catalogue& catalogue = machine->app()->broker().catalogue();
    for (const auto& [id, versions] : versions_)
      if (const auto* def = catalogue.find_queue("/", scene_.history.queues[id].name))
        record_definition(id, machine->slot, *def);
  }
}

void QueueAlterer::record_definition(QueueId id, int node, const metadata::QueueDef& def) {
  const Micros now = site_.world.now();
  Sighting seen{
      id, {now, now}, def.revision, std::nullopt, def.type == metadata::QueueType::quorum};
  const std::vector<FieldTable>& versions = versions_[id];
  const auto found = std::ranges::find(versions, with_type(def.arguments, seen.is_quorum));
  if (found != versions.end()) seen.version = static_cast<int>(found - versions.begin());
  std::vector<Sighting>& sightings = scene_.history.sightings;
  if (const auto known = last_sightings_.find({id, node}); known != last_sightings_.end()) {
    Sighting& last = sightings[known->second];
    last.span.end = now;
    if (last.revision == seen.revision && last.version == seen.version) return;
  }
  last_sightings_[{id, node}] = sightings.size();
  sightings.push_back(seen);
}

}  // namespace warren::simulation::combined
