#include "tests/simulation/combined/plan.h"

#include <algorithm>
#include <array>
#include <boost/json/serialize.hpp>

#include "base/crc32c.h"
#include "tests/simulation/combined/access_draw.h"
#include "tests/simulation/combined/checker/evidence.h"
#include "tests/simulation/combined/crash_draw.h"
#include "tests/simulation/combined/feature_draw.h"
#include "tests/simulation/combined/load_draw.h"
#include "tests/simulation/combined/neutral_settings.h"
#include "tests/simulation/combined/once_draw.h"
#include "tests/simulation/combined/operator_draw.h"

namespace warren::simulation::combined {
namespace {

constexpr std::array kFaultNames{"stall",    "isolation", "deafness", "muteness",
                                 "cut link", "hung disc", "crash",    "power loss",
                                 "stop",     "drain",     "alarm"};

Queue draw_queue(Prng& prng, const Plan& plan, const Flow& flow) {
  using enum Queue::Type;
  Queue queue{fmt::format("{}q{}", flow.name, flow.queues.size())};
  queue.type = pick(prng, {quorum, quorum, quorum, classic, classic, classic, stream, non_durable});
  if (plan.has_library_defaults) queue.type = classic;
  if (flow.exchange == "amq.topic" && prng.chance(1, 2)) {
    queue.type = mqtt_session;
    queue.name = fmt::format("mqtt-subscription-{}qos1", queue.name);
  }
  if (queue.type == stream || queue.type == mqtt_session) return queue;
  queue.has_message_groups = queue.type != non_durable && !flow.is_delayed() && prng.chance(1, 3);
  if (queue.has_message_groups) queue.group_window = pick(prng, {1, 1, 2, 10});
  queue.has_auto_ack = !queue.has_message_groups && prng.chance(1, 6);
  queue.has_single_active_consumer = !queue.has_auto_ack && prng.chance(1, 8);
  return queue;
}

std::vector<WorkerPlan> draw_workers(Prng& prng, const Queue& queue) {
  const bool has_one = queue.type == Queue::Type::stream || queue.type == Queue::Type::mqtt_session;
  const bool has_backlog = prng.chance(1, 3);
  std::vector<WorkerPlan> workers(has_one ? 1 : 1 + prng.below(3));
  for (WorkerPlan& worker : workers) {
    worker.prefetch = pick<std::uint16_t>(prng, {1, 3, 20, 250});
    worker.job_time = pick<Micros>(prng, {0, kSecond / 4, 2 * kSecond});
    worker.has_long_jobs = prng.chance(1, 3);
    worker.starts_after = has_backlog ? prng.between(20, 80) * kSecond : 0;
  }
  return workers;
}

std::vector<Request::Kind> draw_requests(Prng& prng, const Flow& flow, const Queue& queue) {
  using enum Request::Kind;
  std::vector<Request::Kind> kinds;
  if (queue.type == Queue::Type::mqtt_session) return kinds;
  if (queue.type != Queue::Type::stream) {
    if ((flow.queues.empty() || !flow.chooses_one_queue()) && prng.chance(1, 3))
      kinds.push_back(purge);
    if (prng.chance(1, 8)) kinds.push_back(delete_queue);
  }
  if (!flow.exchange.empty() && prng.chance(1, 6)) kinds.push_back(unbind);
  if (!kinds.empty() || queue.type == Queue::Type::non_durable) kinds.push_back(declare);
  return kinds;
}

void add_queue(Prng& prng, Flow& flow, Plan& whole) {
  std::vector<Queue>& queues = whole.queues;
  Queue queue = draw_queue(prng, whole, flow);
  QueuePlan plan{queues.size(), {0, 1, 2, 3, 4, 5}};
  const bool can_select = flow.exchange_type == "direct" || flow.exchange_type == "topic" ||
                          flow.exchange_type == "headers" || flow.is_delayed();
  if (can_select && !flow.queues.empty()) plan.keys = {0, 1, 3};
  plan.workers = draw_workers(prng, queue);
  plan.requests = draw_requests(prng, flow, queue);
  const bool is_work_queue =
      queue.type == Queue::Type::quorum || queue.type == Queue::Type::classic;
  const bool has_dead_letters = is_work_queue && prng.chance(1, 4);
  if (has_dead_letters && !queue.has_message_groups) {
    using enum Queue::Limit;
    queue.limit = pick(prng, {none, time_to_live, length});
  }
  flow.queues.push_back(plan);
  queues.push_back(queue);
  if (has_dead_letters) add_dead_letter_queue(flow, whole);
}

void add_flow(Prng& prng, Plan& plan) {
  Flow flow;
  flow.name = fmt::format("f{}", plan.flows.size());
  const bool has_mqtt = prng.chance(1, 4);
  flow.exchange_type = has_mqtt ? "topic"
                                : pick(prng, {"", "", "direct", "fanout", "topic", "headers",
                                              "x-consistent-hash", "x-modulus-hash", "x-random",
                                              "x-delayed-message", "x-message-deduplication"});
  if (!flow.exchange_type.empty()) {
    using enum Flow::Entry;
    flow.exchange = has_mqtt ? "amq.topic" : flow.name;
    if (!has_mqtt && prng.chance(1, 4))
      flow.entry = pick(prng, {exchange_binding, alternate_exchange});
  }
  add_queue(prng, flow, plan);
  if (!flow.exchange.empty() && prng.chance(1, 2)) add_queue(prng, flow, plan);
  bool needs_order = false, has_session = false;
  for (const QueuePlan& queue : flow.queues) {
    needs_order |= plan.queues[queue.id].has_message_groups;
    has_session |= plan.queues[queue.id].type == Queue::Type::mqtt_session;
  }
  flow.publishers = {{{0, 1, 2}}, {{3, 4, 5}}};
  for (PublisherPlan& publisher : flow.publishers) {
    publisher.longest_gap = pick<Micros>(prng, {kSecond / 2, kSecond, 3 * kSecond});
    publisher.uses_mqtt = has_mqtt && prng.chance(2, 3);
    if (publisher.uses_mqtt) continue;
    publisher.wants_confirms = needs_order || prng.chance(3, 4);
    // A session would get a transient message with QoS 0, for which nothing is promised.
    if (has_session) continue;
    publisher.transient_percent =
        plan.has_library_defaults ? 100 : pick<std::uint64_t>(prng, {0, 50, 100});
  }
  plan.flows.push_back(std::move(flow));
}

/// Takes a copy of the generator, so that the other draws of a seed do not depend on these.
void draw_alterations(Prng original, Plan& plan) {
  Prng prng(original.next());
  if (!prng.chance(1, 3)) return;
  plan.alteration_seed = prng.next();
  for (const Flow& flow : plan.flows)
    for (const QueuePlan& each : flow.queues) {
      Queue& queue = plan.queues[each.id];
      queue.is_altered =
          (queue.type == Queue::Type::quorum || queue.type == Queue::Type::classic) &&
          std::ranges::count(each.requests, Request::Kind::delete_queue) == 0 && prng.chance(3, 4);
    }
}

/// Replaces some exchanges with rarer types that give their messages to the same queues.
void draw_exchange_variants(Prng prng, Plan& plan) {
  const auto stays_classic = [&plan](const QueuePlan& each) {
    const Queue& queue = plan.queues[each.id];
    return each.keys.empty() || queue.type == Queue::Type::non_durable ||
           (queue.type == Queue::Type::classic && !queue.is_altered);
  };
  for (Flow& flow : plan.flows) {
    if (!prng.chance(1, 2)) continue;
    if (flow.exchange_type == "fanout") flow.exchange_type = "x-federation-upstream";
    if (flow.chooses_one_queue() && std::ranges::all_of(flow.queues, stays_classic))
      flow.exchange_type = "x-local-random";
  }
}

const char* access_text(Access access) {
  return std::array{"", ", STOMP", ", stream protocol", ", HTTP"}.at(
      static_cast<std::size_t>(access));
}

std::string describe_queue(const Queue& queue, const QueuePlan& plan) {
  constexpr std::array kTypes{"quorum", "classic", "stream", "non-durable", "MQTT session"};
  constexpr std::array kLimits{"", ", time to live", ", length limit", ", delivery limit",
                               ", refusing limit"};
  constexpr std::array kLifetimes{"", ", auto-delete", ", exclusive", ", expiring"};
  std::string text = fmt::format(
      "\n    {}: {}, {} workers{}", queue.name, kTypes.at(static_cast<std::size_t>(queue.type)),
      plan.workers.size(), kLimits.at(static_cast<std::size_t>(queue.limit)));
  if (queue.has_message_groups)
    text += fmt::format(", message groups with a window of {}", queue.group_window);
  text += kLifetimes.at(static_cast<std::size_t>(queue.lifetime));
  if (queue.has_priorities) text += ", priorities";
  if (queue.retention != Queue::Retention::none) text += ", retention";
  if (queue.has_consumer_timeout) text += ", a consumer timeout";
  if (queue.has_crashing_workers) text += ", crashing workers";
  if (queue.retry_delay != 0) text += ", delayed retries";
  if (queue.deduplication_window != 0)
    text += fmt::format(", a deduplication window of {}", time_text(queue.deduplication_window));
  if (std::ranges::any_of(plan.workers, &WorkerPlan::uses_transactions)) text += ", commits";
  if (std::ranges::any_of(plan.workers, &WorkerPlan::republishes)) text += ", republishing workers";
  if (!plan.policy_limits.empty()) text += ", changing limits";
  if (queue.type != Queue::Type::mqtt_session)
    for (const WorkerPlan& worker : plan.workers) text += access_text(worker.access);
  if (plan.has_stream_publishers) text += ", publishers in the stream protocol";
  if (plan.is_paused) text += ", paused";
  if (plan.loses_messages_to_operator) text += ", moved messages";
  if (plan.is_backed_up) text += ", backed up";
  if (plan.has_arguments_in_policy) text += ", arguments in a policy";
  if (plan.has_operator_policy) text += ", an operator policy";
  for (const boost::json::object& settings : {plan.neutral_arguments, plan.neutral_policy})
    if (!settings.empty()) text += ", " + boost::json::serialize(settings);
  if (queue.is_altered) text += ", altered";
  if (queue.has_auto_ack) text += ", auto-ack";
  if (queue.has_single_active_consumer) text += ", single active consumer";
  for (const Request::Kind kind : plan.requests) text += fmt::format(", {}", name_of(kind));
  return text;
}

}  // namespace

Prng generator_for(std::string_view feature, Prng original) {
  return Prng(original.next() ^ crc32c(0, feature));
}

const char* name_of(Fault::Kind kind) { return kFaultNames.at(static_cast<std::size_t>(kind)); }

const char* name_of(Request::Kind kind) {
  return std::array{"declare", "purge", "delete", "unbind", "delete exchange"}.at(
      static_cast<std::size_t>(kind));
}

const Flow& Plan::flow_of(QueueId queue) const {
  return *std::ranges::find_if(flows, [queue](const Flow& flow) {
    return std::ranges::count(flow.queues, queue, &QueuePlan::id) != 0;
  });
}

const QueuePlan& Plan::plan_of(QueueId queue) const {
  return *std::ranges::find(flow_of(queue).queues, queue, &QueuePlan::id);
}

void add_dead_letter_queue(Flow& flow, Plan& plan) {
  Queue& source = plan.queues[flow.queues.back().id];
  source.dead_letter_queue = plan.queues.size();
  flow.queues.push_back({.id = plan.queues.size(), .workers = {{.prefetch = 20}}});
  plan.queues.push_back({source.name + "-dead"});
}

Plan draw_plan(Prng& prng) {
  Plan plan;
  plan.layout = pick<Layout>(prng, {{3}, {3}, {3}, {1, 2}, {1, 2}, {3, 1}, {5}, {3, 0, true}});
  plan.has_library_defaults = prng.chance(1, 3);
  const bool has_commits = prng.chance(1, 3);
  for (int flow = has_commits ? 1 : 0; flow < 3; ++flow) add_flow(prng, plan);
  // A run with few kinds of fault has few reasons behind which a loss can hide.
  for (int kinds = pick(prng, {1, 1, 2, 2, 3, 6}); kinds > 0; --kinds) {
    using enum Fault::Kind;
    plan.faults.push_back(
        pick(prng, {stall, stall, isolation, isolation, deafness, deafness, muteness, cut_link,
                    hung_disc, crash, power_loss, stop, stop, drain, alarm}));
  }
  plan.has_multiple_faults = prng.chance(1, 3);
  plan.changes_policies = prng.chance(1, 3);
  plan.empties_a_node = plan.layout.nodes + plan.layout.spares > 3 && prng.chance(2, 3);
  const bool has_moves = plan.layout.spares > 0 || plan.changes_policies || plan.empties_a_node;
  if (has_moves && prng.chance(1, 3)) plan.faults.clear();
  draw_alterations(prng, plan);
  draw_features(prng, plan);
  draw_exchange_variants(prng, plan);
  if (has_commits) add_flow_with_commits(prng, plan);
  draw_deduplication_windows(prng, plan);
  draw_neutral_settings(prng, plan);
  draw_backups(prng, plan);
  if (prng.chance(1, 2)) plan.bounds_seed = prng.next();
  if (plan.bounds_seed != 0 && generator_for("full turns", prng).chance(2, 3))
    plan.full_turn = 1'000;
  draw_operators_work(prng, plan);
  draw_access(prng, plan);
  draw_load(prng, plan);
  draw_crashes(prng, plan);
  draw_repeating_clients(prng, plan);
  return plan;
}

std::string describe(const Plan& plan) {
  constexpr std::array kEntries{"", " behind a binding", " as an alternate exchange",
                                " behind a federation link"};
  constexpr std::array kBrakes{"", ", disc alarms", ", alarms of single nodes",
                               ", a limit of stored bytes", ", a publish rate"};
  std::string text = fmt::format("  {} nodes, {} spares", plan.layout.nodes, plan.layout.spares);
  text += fmt::format(", level {}", metadata::compat_level_name(plan.level));
  if (plan.layout.has_witness) text += ", a witness";
  if (plan.layout.has_ram_node) text += ", a RAM node";
  text += kBrakes.at(static_cast<std::size_t>(plan.brake));
  if (plan.full_turn != 0) text += ", long turns";
  if (plan.sync_time != 0) text += fmt::format(", syncs of {}", time_text(plan.sync_time));
  if (plan.idle_queues != 0) text += ", idle queues";
  if (plan.has_slow_stops) text += ", slow stops";
  if (plan.has_little_memory) text += ", little memory";
  if (plan.has_shipped_store) text += ", the shipped store";
  if (plan.compares_copies) text += ", compared copies";
  if (plan.has_observer) text += ", an observer";
  if (plan.changes_policies) text += ", changing policies";
  if (plan.empties_a_node) text += ", an emptied node";
  for (const Fault::Kind kind : plan.faults) text += fmt::format(", fault {}", name_of(kind));
  for (const Flow& flow : plan.flows) {
    text += fmt::format("\n  exchange '{}' {}{}", flow.exchange, flow.exchange_type,
                        kEntries.at(static_cast<std::size_t>(flow.entry)));
    for (const std::string& name : flow.switches) text += ", " + name;
    if (flow.has_delay_operator) text += ", cancelled and released messages";
    for (const PublisherPlan& publisher : flow.publishers) {
      text += access_text(publisher.access);
      if (publisher.priorities.back())
        text += fmt::format(", priority {}", *publisher.priorities.back());
      if (publisher.burst != 0) text += fmt::format(", bursts of {}", publisher.burst);
      if (publisher.sends_huge_messages) text += ", huge messages";
    }
    for (const QueuePlan& queue : flow.queues) text += describe_queue(plan.queues[queue.id], queue);
  }
  return text;
}

}  // namespace warren::simulation::combined
