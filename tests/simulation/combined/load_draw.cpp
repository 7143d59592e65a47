#include "tests/simulation/combined/load_draw.h"

#include <algorithm>

namespace warren::simulation::combined {
namespace {

template <class Test>
bool any_queue_of(const Plan& plan, const Flow& flow, const Test& test) {
  return std::ranges::any_of(flow.queues,
                             [&](const QueuePlan& each) { return test(plan.queues[each.id]); });
}

/// The order of a key is promised only if its publisher awaits each confirm.
bool keeps_order_of_keys(const Queue& queue) {
  return queue.has_message_groups || queue.type == Queue::Type::mqtt_session;
}

/// Work lasts only if several causes coincide, so one draw decides all of them.
void draw_strain(Prng prng, Plan& plan) {
  if (!prng.chance(1, 4)) return;
  if (plan.bounds_seed == 0) plan.bounds_seed = prng.next();
  plan.full_turn = 1'000;
  plan.sync_time = pick<Micros>(prng, {0, 10'000, 30'000});
  plan.has_slow_stops = prng.chance(1, 2);
  plan.idle_queues = pick(prng, {0, 0, 40});
  for (Flow& flow : plan.flows) {
    for (QueuePlan& settings : flow.queues)
      if (plan.queues[settings.id].type == Queue::Type::classic && prng.chance(1, 2))
        settings.neutral_arguments["x-replicas"] = 1;
    // These flows need several syncs for each message, so a burst would outlast the checker's
    // waits.
    const bool syncs_often =
        flow.is_delayed() || flow.deduplicates() || !flow.result_queues.empty();
    if (any_queue_of(plan, flow, keeps_order_of_keys) || (syncs_often && plan.sync_time != 0))
      continue;
    // A large commit needs a sync for each piece, and a refusing limit would never take it.
    const bool suits_large_commits =
        plan.sync_time == 0 && !any_queue_of(plan, flow, [](const Queue& queue) {
          return queue.limit == Queue::Limit::refusal;
        });
    for (PublisherPlan& publisher : flow.publishers)
      if (publisher.access != Access::http && !publisher.uses_mqtt &&
          (suits_large_commits || !publisher.uses_transactions) && prng.chance(2, 3))
        publisher.burst = pick(prng, {15, 30, 60});
  }
}

void draw_huge_messages(Prng prng, Plan& plan) {
  if (!prng.chance(1, 10)) return;
  if (plan.bounds_seed == 0) plan.bounds_seed = prng.next();
  plan.has_little_memory = prng.chance(2, 3);
  plan.has_shipped_store = prng.chance(1, 3);
  const auto has_small_frames = [](const Queue& queue) {
    return queue.type == Queue::Type::stream || queue.type == Queue::Type::mqtt_session;
  };
  for (Flow& flow : plan.flows)
    for (PublisherPlan& publisher : flow.publishers)
      publisher.sends_huge_messages =
          publisher.access != Access::http && !any_queue_of(plan, flow, has_small_frames);
}

void draw_retention(Prng prng, Plan& plan) {
  for (Flow& flow : plan.flows)
    for (QueuePlan& settings : flow.queues) {
      Queue& queue = plan.queues[settings.id];
      if (queue.type != Queue::Type::stream || settings.keys.empty() || !prng.chance(1, 3))
        continue;
      queue.retention = pick(prng, {Queue::Retention::bytes, Queue::Retention::age});
      for (const char* name : {"x-max-length-bytes", "x-max-age"})
        settings.neutral_arguments.erase(name);
    }
}

/// The other workers keep their connections at a timeout, or have none.
bool leaves_at_timeout(const WorkerPlan& worker) {
  return !worker.uses_amqp10 && !worker.uses_transactions && !worker.polls &&
         worker.access != Access::http;
}

void draw_consumer_timeouts(Prng prng, Plan& plan) {
  if (!prng.chance(1, 6)) return;
  for (Flow& flow : plan.flows)
    for (QueuePlan& settings : flow.queues) {
      Queue& queue = plan.queues[settings.id];
      if (queue.type == Queue::Type::stream || queue.type == Queue::Type::mqtt_session ||
          queue.has_auto_ack || settings.workers.empty() ||
          !std::ranges::all_of(settings.workers, leaves_at_timeout))
        continue;
      queue.has_consumer_timeout = true;
      settings.neutral_arguments.erase("x-consumer-timeout");
      settings.neutral_policy.erase("consumer-timeout");
    }
}

}  // namespace

void draw_load(const Prng& prng, Plan& plan) {
  draw_strain(generator_for("strain", prng), plan);
  draw_huge_messages(generator_for("huge messages", prng), plan);
  draw_retention(generator_for("retention", prng), plan);
  draw_consumer_timeouts(generator_for("consumer timeouts", prng), plan);
}

}  // namespace warren::simulation::combined
