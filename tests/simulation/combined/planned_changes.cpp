#include "tests/simulation/combined/planned_changes.h"

#include <boost/json/serialize.hpp>

#include "tests/simulation/combined/queue_versions.h"
#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::combined {

metadata::Command policy_command(const Queue& queue, const boost::json::object& definition,
                                 bool is_operator) {
  if (definition.empty()) return metadata::DeletePolicy{"/", queue.name, is_operator};
  const bool limits_classic_queues =
      queue.has_crashing_workers && definition.contains("delivery-limit");
  return metadata::PutPolicy{{"/", queue.name, "^" + queue.name + "$",
                              is_operator ? "queues" : "all", boost::json::serialize(definition), 0,
                              is_operator, limits_classic_queues}};
}

PlannedChanges::PlannedChanges(Site& site, Scene& scene, const Plan& plan)
    : site_(site), scene_(scene) {
  for (int spare = 0; spare < plan.layout.spares; ++spare)
    site.world.after(site.world.prng.between(2 * kSecond, 15 * kSecond),
                     [&machine = site.machine(plan.layout.nodes + spare)] { machine.start(); });
  if (plan.changes_policies) later(&PlannedChanges::change_copies);
  for (QueueId id = 0; id < plan.queues.size(); ++id) {
    if (plan.plan_of(id).policy_limits.empty()) continue;
    limited_queues_.push_back(id);
    later(&PlannedChanges::change_limits);
  }
  if (plan.empties_a_node) later(&PlannedChanges::empty_node);
}

void PlannedChanges::later(void (PlannedChanges::*change)()) {
  site_.world.after(site_.world.prng.between(kSecond, 15 * kSecond), [this, change] {
    if (scene_.phase != Phase::traffic) return;
    (this->*change)();
    later(change);
  });
}

void PlannedChanges::change_copies() {
  Prng& prng = site_.world.prng;
  const QueueId queue = prng.below(scene_.plan.queues.size());
  copies_[queue] = pick(prng, {1, 1, 3, 5});
  send_policy(queue);
}

void PlannedChanges::change_limits() {
  const QueueId queue = pick(site_.world.prng, limited_queues_);
  const bool had_limit = limits_[queue].limit != Queue::Limit::none;
  if (lifted_for_good_.contains(queue)) return;
  limits_[queue] = pick(site_.world.prng, scene_.plan.plan_of(queue).policy_limits);
  // A later limit would explain the loss of the messages that follow the answer to this removal.
  if (on_policy_answered && had_limit) {
    limits_[queue] = {};
    lifted_for_good_.insert(queue);
  }
  send_policy(queue);
}

void PlannedChanges::lift_limits() {
  limits_.clear();
  for (const QueueId queue : limited_queues_) send_policy(queue);
}

void PlannedChanges::send_policy(QueueId id) {
  World& world = site_.world;
  History& history = scene_.history;
  whole_nodes::App* app = pick(world.prng, site_.machines())->app();
  if (app == nullptr) return;
  const bool is_operator = scene_.plan.plan_of(id).has_operator_policy;
  boost::json::object definition = queue_policy(scene_.plan, id, is_operator, limits_[id]);
  if (copies_.contains(id)) definition["replicas"] = copies_[id];
  const Queue& queue = history.queues[id];
  world.trace("the operator gives {} the policy {}", queue.name,
              boost::json::serialize(definition));
  history.policy_changes.push_back({id, limits_[id], world.now()});
  const auto record = [this, &world, &history, &queue,
                       index = history.policy_changes.size() - 1](const Result<void>& result) {
    world.trace("the policy of {}: {}", queue.name, result ? "done" : result.error().text);
    if (result) history.policy_changes[index].succeeded_at = world.now();
    if (result && on_policy_answered && scene_.phase == Phase::traffic)
      world.after(0, [this] { on_policy_answered(); });
  };
  app->loop().defer([app, command = policy_command(queue, definition, is_operator), record] {
    app->member().apply(command, record);
    app->loop().want_turn();
  });
}

void PlannedChanges::empty_node() {
  if (is_emptying_) return;
  const Machine* emptied = pick(site_.world.prng, site_.machines());
  const auto note = [this, emptied](const Result<void>& result) {
    site_.world.trace("the operator empties {}: {}", emptied->name,
                      result ? "accepted" : result.error().text);
    if (result) is_emptying_ = true;
  };
  for (const Machine* machine : site_.machines())
    if (whole_nodes::App* app = machine->app())
      app->loop().defer([app, emptied, note] {
        if (auto* balancer = app->balancing().balancer())
          balancer->empty_node(emptied->id().value, note);
      });
}

}  // namespace warren::simulation::combined
