#include "tests/simulation/combined/once_draw.h"

#include <algorithm>

namespace warren::simulation::combined {
namespace {

/// Returns the new queue, which has no workers yet.
Queue& add_queue_for_commits(Prng& prng, Flow& flow, Plan& plan) {
  using enum Queue::Type;
  Queue queue{fmt::format("{}q{}", flow.name, flow.queues.size())};
  queue.type = plan.has_library_defaults ? classic : pick(prng, {quorum, classic});
  queue.has_message_groups = prng.chance(1, 3);
  if (queue.has_message_groups) queue.group_window = pick(prng, {1, 1, 2, 10});
  queue.is_altered = plan.alteration_seed != 0 && prng.chance(1, 2);
  flow.queues.push_back({.id = plan.queues.size()});
  return plan.queues.emplace_back(queue);
}

void add_job_queue(Prng& prng, Flow& flow, Plan& plan) {
  Queue& queue = add_queue_for_commits(prng, flow, plan);
  if (prng.chance(1, 4)) queue.retry_delay = 2 * kSecond;
  QueuePlan& settings = flow.queues.back();
  settings.keys = {0, 1, 2, 3, 4, 5};
  settings.workers.resize(1 + prng.below(3));
  for (WorkerPlan& worker : settings.workers) {
    worker.prefetch = pick<std::uint16_t>(prng, {1, 3, 20});
    worker.job_time = pick<Micros>(prng, {kSecond / 4, kSecond, 2 * kSecond});
    worker.has_long_jobs = prng.chance(1, 3);
    worker.polls = prng.chance(1, 6);
    worker.closes_at_once = prng.chance(1, 2);
    worker.uses_transactions = &worker == &settings.workers.front() || prng.chance(5, 6);
  }
  if (prng.chance(1, 2)) add_dead_letter_queue(flow, plan);
}

void add_result_queue(Prng& prng, Flow& flow, Plan& plan) {
  Queue& queue = add_queue_for_commits(prng, flow, plan);
  WorkerPlan worker{.prefetch = 20};
  if (!flow.result_queues.empty() && !queue.has_message_groups && prng.chance(1, 2)) {
    queue.limit = Queue::Limit::refusal;
    // The queue fills while its worker is absent.
    worker.starts_after = prng.between(10, 50) * kSecond;
  }
  flow.queues.back().workers = {worker};
  flow.result_queues.push_back(flow.queues.back().id);
}

}  // namespace

void add_flow_with_commits(Prng& prng, Plan& plan) {
  Flow flow;
  flow.name = fmt::format("f{}", plan.flows.size());
  add_job_queue(prng, flow, plan);
  for (int count = pick(prng, {1, 2, 3, 3}); count > 0; --count) add_result_queue(prng, flow, plan);
  PublisherPlan publisher{{0, 1, 2, 3, 4, 5}};
  publisher.longest_gap = pick<Micros>(prng, {kSecond, 2 * kSecond});
  publisher.transient_percent = pick<std::uint64_t>(prng, {0, 0, 50});
  publisher.closes_at_once = prng.chance(1, 4);
  flow.publishers = {publisher};
  plan.flows.push_back(std::move(flow));
}

void draw_deduplication_windows(Prng& prng, Plan& plan) {
  for (Flow& flow : plan.flows) {
    if (!prng.chance(1, flow.result_queues.empty() ? 4 : 2)) continue;
    for (PublisherPlan& publisher : flow.publishers)
      publisher.sets_message_ids = !publisher.uses_mqtt;
    for (QueuePlan& settings : flow.queues) {
      Queue& queue = plan.queues[settings.id];
      if ((queue.type != Queue::Type::quorum && queue.type != Queue::Type::classic) ||
          queue.lifetime != Queue::Lifetime::permanent || prng.chance(1, 4))
        continue;
      // The short windows end many times in a run, and the long one outlasts it.
      queue.deduplication_window = pick<Micros>(prng, {4, 20, 3'600, 3'600}) * kSecond;
      settings.has_window_in_policy = prng.chance(1, 2);
    }
  }
}

void draw_repeating_clients(const Prng& original, Plan& plan) {
  Prng prng = generator_for("repeating clients", original);
  if (!plan.has_observer && prng.chance(1, 4)) {
    Flow flow;
    flow.name = fmt::format("f{}", plan.flows.size());
    Queue queue{flow.name + "q0", pick(prng, {Queue::Type::quorum, Queue::Type::classic})};
    queue.deduplication_window = 3'600 * kSecond;
    const std::vector keys{0, 1, 2, 3, 4, 5};
    flow.queues = {{plan.queues.size(), keys}};
    for (int count = pick(prng, {1, 2}); count > 0; --count)
      flow.queues[0].workers.push_back({.prefetch = pick<std::uint16_t>(prng, {1, 20}),
                                        .job_time = kSecond / 4,
                                        .polls = prng.chance(1, 4),
                                        .republishes = true});
    flow.publishers = {{.keys = keys, .longest_gap = 2 * kSecond, .sets_message_ids = true}};
    plan.queues.push_back(queue);
    plan.flows.push_back(std::move(flow));
  }
  for (Flow& flow : plan.flows)
    for (PublisherPlan& publisher : flow.publishers)
      publisher.stamps_attempts = publisher.sets_message_ids && prng.chance(2, 3);
}

}  // namespace warren::simulation::combined
