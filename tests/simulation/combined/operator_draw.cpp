#include "tests/simulation/combined/operator_draw.h"

#include <algorithm>

namespace warren::simulation::combined {
namespace {

void draw_operator_policies(Prng prng, Plan& plan) {
  if (!prng.chance(1, 4)) return;
  for (Flow& flow : plan.flows)
    for (QueuePlan& queue : flow.queues) queue.has_operator_policy = prng.chance(3, 4);
}

void draw_brake(Prng prng, Plan& plan) {
  using enum Fault::Brake;
  if (plan.faults.empty() || !prng.chance(1, 4)) return;
  plan.brake = pick(prng, {disc, disc, memory_of_one_node, stored_bytes, publish_rate});
  plan.faults.push_back(Fault::Kind::alarm);
}

bool is_lasting_work_queue(const Queue& queue) {
  return queue.lifetime == Queue::Lifetime::permanent &&
         (queue.type == Queue::Type::quorum || queue.type == Queue::Type::classic);
}

/// The checker expects a consumer with auto-ack to get each message at once.
void draw_pauses(Prng prng, Plan& plan) {
  if (!prng.chance(1, 6)) return;
  for (Flow& flow : plan.flows)
    for (QueuePlan& queue : flow.queues)
      queue.is_paused = is_lasting_work_queue(plan.queues[queue.id]) &&
                        !plan.queues[queue.id].has_auto_ack && prng.chance(1, 2);
}

/// The rules for commits and for windows count the deliveries of each message.
void draw_moves(Prng prng, Plan& plan) {
  if (!prng.chance(1, 4)) return;
  for (Flow& flow : plan.flows)
    for (QueuePlan& settings : flow.queues) {
      if (!flow.result_queues.empty() || flow.publishers.front().sets_message_ids ||
          flow.publishers.back().sets_message_ids ||
          !is_lasting_work_queue(plan.queues[settings.id]))
        continue;
      settings.loses_messages_to_operator = true;
      if (settings.keys.empty()) settings.workers.front().starts_after = 50 * kSecond;
    }
}

void draw_delay_operators(Prng prng, Plan& plan) {
  for (Flow& flow : plan.flows) flow.has_delay_operator = flow.is_delayed() && prng.chance(2, 3);
}

}  // namespace

void draw_operators_work(const Prng& prng, Plan& plan) {
  draw_operator_policies(generator_for("operator policies", prng), plan);
  draw_brake(generator_for("brakes", prng), plan);
  draw_pauses(generator_for("pauses", prng), plan);
  draw_moves(generator_for("moves", prng), plan);
  draw_delay_operators(generator_for("delayed messages", prng), plan);
  plan.compares_copies = generator_for("comparison", prng).chance(1, 5);
  plan.has_observer = generator_for("observer", prng).chance(1, 4);
}

}  // namespace warren::simulation::combined
