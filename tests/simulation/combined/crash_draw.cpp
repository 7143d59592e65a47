#include "tests/simulation/combined/crash_draw.h"

namespace warren::simulation::combined {
namespace {

/// A message of such a queue can become a dead letter only by the delivery limit.
bool suits_crashes(const Flow& flow, const QueuePlan& settings, const Queue& queue) {
  using enum Queue::Limit;
  return (queue.type == Queue::Type::quorum || queue.type == Queue::Type::classic) &&
         queue.lifetime == Queue::Lifetime::permanent && queue.dead_letter_queue &&
         (queue.limit == none || queue.limit == delivery_count) && !queue.has_auto_ack &&
         !queue.is_altered && !queue.has_consumer_timeout && flow.result_queues.empty() &&
         settings.policy_limits.empty() && !settings.loses_messages_to_operator;
}

}  // namespace

void draw_crashes(const Prng& original, Plan& plan) {
  Prng prng = generator_for("crashes", original);
  for (Flow& flow : plan.flows)
    for (QueuePlan& settings : flow.queues) {
      Queue& queue = plan.queues[settings.id];
      if (!suits_crashes(flow, settings, queue) || !prng.chance(2, 3)) continue;
      queue.limit = Queue::Limit::delivery_count;
      queue.has_crashing_workers = true;
      for (WorkerPlan& worker : settings.workers)
        worker = {.prefetch = pick<std::uint16_t>(prng, {1, 3, 20, 250}),
                  .job_time = pick<Micros>(prng, {0, kSecond / 4}),
                  .starts_after = worker.starts_after,
                  .crashes = true,
                  .answer_period = pick<Micros>(prng, {0, 0, kSecond / 2, 2 * kSecond})};
    }
}

}  // namespace warren::simulation::combined
