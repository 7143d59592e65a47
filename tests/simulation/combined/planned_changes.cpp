#include "tests/simulation/combined/planned_changes.h"

#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::combined {

PlannedChanges::PlannedChanges(Site& site, Scene& scene, const Plan& plan)
    : site_(site), scene_(scene) {
  for (int spare = 0; spare < plan.layout.spares; ++spare)
    site.world.after(site.world.prng.between(2 * kSecond, 15 * kSecond),
                     [&machine = site.machine(plan.layout.nodes + spare)] { machine.start(); });
  if (plan.changes_policies) later(&PlannedChanges::change_policy);
  if (plan.empties_a_node) later(&PlannedChanges::empty_node);
}

void PlannedChanges::later(void (PlannedChanges::*change)()) {
  site_.world.after(site_.world.prng.between(kSecond, 15 * kSecond), [this, change] {
    if (scene_.phase != Phase::traffic) return;
    (this->*change)();
    later(change);
  });
}

void PlannedChanges::change_policy() {
  Prng& prng = site_.world.prng;
  whole_nodes::App* app = pick(prng, site_.machines())->app();
  if (app == nullptr) return;
  const std::string queue = pick(prng, scene_.history.queues).name;
  const std::string definition = fmt::format(R"({{"replicas":{}}})", pick(prng, {1, 1, 3, 5}));
  site_.world.trace("the operator gives {} the policy {}", queue, definition);
  const metadata::PutPolicy policy{{"/", queue, "^" + queue + "$", "all", definition}};
  app->loop().defer([app, policy] {
    app->member().apply(policy, [](const Result<void>&) {});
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
