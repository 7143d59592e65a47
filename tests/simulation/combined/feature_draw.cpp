#include "tests/simulation/combined/feature_draw.h"

#include <algorithm>

namespace warren::simulation::combined {
namespace {

bool is_work_queue(const Queue& queue) {
  return queue.type == Queue::Type::quorum || queue.type == Queue::Type::classic ||
         queue.type == Queue::Type::non_durable;
}

/// A refused publisher repeats its message, which would flood the other queues of its route. An
/// exchange that keeps messages would hide the refusal, and MQTT 3.1.1 cannot express it.
bool suits_refusals(const Flow& flow) {
  const auto is_bound = [](const QueuePlan& queue) { return !queue.keys.empty(); };
  return std::ranges::count_if(flow.queues, is_bound) == 1 && !flow.is_delayed() &&
         !flow.deduplicates() && std::ranges::none_of(flow.publishers, &PublisherPlan::uses_mqtt);
}

/// AMQP 1.0 refuses a message without a route, and its client sets no delay or id for an exchange.
bool suits_amqp10_publishers(const Flow& flow) {
  const auto is_unbound = [](const QueuePlan& queue) {
    return std::ranges::count(queue.requests, Request::Kind::unbind) != 0;
  };
  return !flow.is_delayed() && !flow.deduplicates() &&
         std::ranges::none_of(flow.queues, is_unbound);
}

void add_temporary_queue(Prng& prng, Flow& flow, Plan& plan) {
  using enum Queue::Lifetime;
  Queue queue{fmt::format("{}q{}", flow.name, flow.queues.size()), Queue::Type::classic};
  queue.lifetime = pick(prng, {auto_delete, auto_delete, exclusive, expiring, expiring});
  QueuePlan settings{plan.queues.size(), {0, 1, 2, 3, 4, 5}};
  if (queue.lifetime == expiring) {
    queue.limit = Queue::Limit::time_to_live;
    settings.requests = {Request::Kind::declare};
    settings.has_arguments_in_policy = prng.chance(1, 3);
  } else if (queue.lifetime == exclusive || prng.chance(1, 2)) {
    queue.type = Queue::Type::non_durable;
  }
  flow.queues.push_back(settings);
  plan.queues.push_back(queue);
  if (queue.lifetime == expiring || prng.chance(2, 3)) add_dead_letter_queue(flow, plan);
}

void draw_limits(Prng& prng, const Flow& flow, QueuePlan& settings, Queue& queue) {
  using enum Queue::Limit;
  // The manual promises no order within a key for messages that a length limit has dropped.
  const bool takes_limit = queue.limit == none && !queue.has_message_groups;
  if (takes_limit && queue.type == Queue::Type::quorum && queue.dead_letter_queue &&
      prng.chance(1, 2)) {
    queue.limit = delivery_count;
  } else if (takes_limit && suits_refusals(flow) && prng.chance(1, 8)) {
    queue.limit = refusal;
  } else if (takes_limit && prng.chance(1, 4)) {
    const Queue::Limit limit = pick(prng, {time_to_live, length, refusal});
    settings.policy_limits = {{}, {limit == refusal && !suits_refusals(flow) ? length : limit}};
  }
  if (!prng.chance(1, 4)) return;
  const Limits unacked{.max_unacked = pick<std::size_t>(prng, {1, 2, 5})};
  const Limits rate{.deliveries_per_second = pick(prng, {1, 3})};
  const Limits both{none, unacked.max_unacked, rate.deliveries_per_second};
  settings.policy_limits.insert(settings.policy_limits.end(), {{}, unacked, unacked, rate, both});
}

void draw_queue_features(Prng& prng, const Flow& flow, QueuePlan& settings, Queue& queue) {
  draw_limits(prng, flow, settings, queue);
  queue.has_priorities =
      queue.type != Queue::Type::quorum && !queue.is_altered && prng.chance(1, 4);
  if (!queue.has_auto_ack && prng.chance(1, 5)) queue.retry_delay = 2 * kSecond;
  // A new leader finds such a returned message at its old place, until a node reports the return.
  if (!queue.has_message_groups && prng.chance(1, 4))
    settings.neutral_arguments["x-requeue-to"] = "back";
  settings.has_arguments_in_policy = !queue.is_altered && prng.chance(1, 4);
  settings.ends_former_arguments = queue.is_altered && prng.chance(1, 3);
  for (WorkerPlan& worker : settings.workers) {
    worker.polls = !queue.has_auto_ack && !queue.has_single_active_consumer && prng.chance(1, 6);
    worker.closes_at_once = prng.chance(1, 4);
    worker.uses_amqp10 = !queue.has_auto_ack && !worker.polls && prng.chance(1, 5);
  }
}

void draw_publisher_features(Prng& prng, const Flow& flow, PublisherPlan& publisher,
                             bool uses_priorities) {
  publisher.closes_at_once = prng.chance(1, 4);
  publisher.uses_transactions = publisher.wants_confirms && prng.chance(1, 6);
  publisher.uses_amqp10 =
      !publisher.uses_transactions && suits_amqp10_publishers(flow) && prng.chance(1, 4);
  if (!uses_priorities) return;
  // A queue with higher priorities refuses most alterations, so some publishers use only 0.
  publisher.priorities = {std::nullopt, 0};
  if (prng.chance(2, 3)) publisher.priorities.insert(publisher.priorities.end(), {2, 5, 9});
  // The default priority of AMQP 1.0 is not 0.
  if (publisher.uses_amqp10) publisher.priorities.front() = 0;
}

/// A queue with higher priorities refuses most alterations, so all publishers must do without them.
void draw_lowest_priorities(Prng prng, Plan& plan) {
  const auto is_altered = [&plan](const QueuePlan& each) {
    return plan.queues[each.id].is_altered;
  };
  for (Flow& flow : plan.flows) {
    if (std::ranges::none_of(flow.queues, is_altered) || !prng.chance(1, 3)) continue;
    for (PublisherPlan& publisher : flow.publishers)
      if (!publisher.uses_mqtt) publisher.priorities = {0};
  }
}

}  // namespace

void draw_backups(Prng& prng, Plan& plan) {
  if (!prng.chance(1, 2)) return;
  for (Flow& flow : plan.flows)
    for (std::size_t n = flow.queues.size(); n-- > 0;) {
      Queue& queue = plan.queues[flow.queues[n].id];
      if (flow.queues[n].keys.empty() || queue.type == Queue::Type::non_durable ||
          queue.lifetime != Queue::Lifetime::permanent)
        continue;
      flow.queues[n].is_backed_up = true;
      // A saved dead letter would leave the target at once.
      if (queue.dead_letter_queue || !prng.chance(1, 2)) continue;
      queue.restored_into = plan.queues.size();
      flow.queues.push_back({.id = plan.queues.size(), .workers = {{.prefetch = 20}}});
      const bool is_stream = queue.type == Queue::Type::stream;
      plan.queues.push_back({fmt::format("{}q{}-restored", flow.name, n),
                             is_stream ? Queue::Type::stream : Queue::Type::quorum});
    }
}

void draw_features(Prng& prng, Plan& plan) {
  plan.layout.has_ram_node = plan.layout.spares > 0 && prng.chance(1, 3);
  plan.level = static_cast<metadata::CompatLevel>(
      prng.below(static_cast<std::uint64_t>(metadata::kNewestLevel) + 1));
  for (Flow& flow : plan.flows) {
    if (!flow.exchange.empty() && !flow.chooses_one_queue() && prng.chance(1, 2))
      add_temporary_queue(prng, flow, plan);
    bool uses_priorities = prng.chance(1, 3);
    for (QueuePlan& settings : flow.queues) {
      Queue& queue = plan.queues[settings.id];
      if (is_work_queue(queue) && queue.lifetime == Queue::Lifetime::permanent &&
          !settings.keys.empty())
        draw_queue_features(prng, flow, settings, queue);
      uses_priorities |= queue.has_priorities;
    }
    for (PublisherPlan& publisher : flow.publishers)
      if (!publisher.uses_mqtt) draw_publisher_features(prng, flow, publisher, uses_priorities);
  }
  draw_lowest_priorities(generator_for("lowest priorities", prng), plan);
}

}  // namespace warren::simulation::combined
