#include "tests/simulation/combined/access_draw.h"

namespace warren::simulation::combined {
namespace {

/// Changes most of the publishers that await confirms in AMQP 0-9-1.
void change_publishers(Prng& prng, Flow& flow, Access access) {
  for (PublisherPlan& publisher : flow.publishers)
    if (publisher.wants_confirms && !publisher.uses_mqtt && !publisher.uses_amqp10 &&
        publisher.access == Access::amqp && prng.chance(2, 3))
      publisher.access = access;
}

void draw_stomp(Prng prng, Plan& plan) {
  if (!prng.chance(1, 4)) return;
  for (Flow& flow : plan.flows) {
    change_publishers(prng, flow, Access::stomp);
    for (QueuePlan& queue : flow.queues)
      for (WorkerPlan& worker : queue.workers)
        if (!worker.polls && !worker.uses_amqp10 && prng.chance(2, 3))
          worker.access = Access::stomp;
  }
}

void draw_stream_protocol(Prng prng, Plan& plan) {
  if (!prng.chance(2, 3)) return;
  for (Flow& flow : plan.flows)
    for (QueuePlan& queue : flow.queues) {
      if (plan.queues[queue.id].type != Queue::Type::stream) continue;
      queue.has_stream_publishers = !queue.keys.empty() && prng.chance(3, 4);
      if (prng.chance(2, 3)) queue.workers.front().access = Access::stream_protocol;
    }
}

void draw_http(Prng prng, Plan& plan) {
  if (!prng.chance(1, 5)) return;
  for (Flow& flow : plan.flows) {
    change_publishers(prng, flow, Access::http);
    for (QueuePlan& settings : flow.queues) {
      settings.has_owner_with_http = true;
      const Queue& queue = plan.queues[settings.id];
      if (queue.type == Queue::Type::stream || queue.has_auto_ack ||
          queue.has_single_active_consumer)
        continue;
      for (WorkerPlan& worker : settings.workers)
        if (!worker.uses_transactions && prng.chance(1, 3)) worker.access = Access::http;
    }
  }
}

}  // namespace

void draw_access(const Prng& prng, Plan& plan) {
  draw_stomp(generator_for("STOMP", prng), plan);
  draw_stream_protocol(generator_for("stream protocol", prng), plan);
  draw_http(generator_for("HTTP", prng), plan);
}

}  // namespace warren::simulation::combined
