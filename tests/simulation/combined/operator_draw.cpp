#include "tests/simulation/combined/operator_draw.h"

#include <algorithm>

namespace warren::simulation::combined {
namespace {

void draw_operator_policies(Prng prng, Plan& plan) {
  if (!prng.chance(1, 4)) return;
  for (Flow& flow : plan.flows)
    for (QueuePlan& queue : flow.queues) queue.has_operator_policy = prng.chance(3, 4);
}

void draw_disc_alarms(Prng prng, Plan& plan) {
  plan.has_disc_alarms = !plan.faults.empty() && prng.chance(1, 8);
  if (plan.has_disc_alarms) plan.faults.push_back(Fault::Kind::alarm);
}

}  // namespace

void draw_operators_work(const Prng& prng, Plan& plan) {
  draw_operator_policies(generator_for("operator policies", prng), plan);
  draw_disc_alarms(generator_for("disc alarms", prng), plan);
}

}  // namespace warren::simulation::combined
