#include "tests/simulation/combined/operated_draw.h"

#include <algorithm>

#include "tests/simulation/combined/once_draw.h"

namespace warren::simulation::combined {
namespace {

/// Adds one flow. Its first queue is the source, and its last one a target. A flow without a way
/// between queues has one queue, which is both.
class OperatedFlowDraw {
 public:
  OperatedFlowDraw(Prng& prng, Plan& plan, Way way) : prng_(prng), plan_(plan), way_(way) {
    if (way == Way::commit) {
      add_flow_with_commits(prng, plan);
      flow().publishers.front().transient_percent = 0;
      flow().has_large_commits = prng.chance(1, 2);
      // A backup reads the queues in the order of their names.
      if (prng.chance(1, 2)) queue(source()).name = flow().name + "q9";
      return;
    }
    add_flow();
    add_queue().keys = {0, 1, 2, 3, 4, 5};
    if (way == Way::publish || way == Way::delay) return;
    add_queue();
    if (way == Way::federation) add_federation();
    if (way == Way::overflow) add_overflow();
    if (way == Way::expiry || way == Way::shovel || way == Way::move) source().workers.clear();
    if (way == Way::shovel) queue(source()).shovelled_to = target().id;
    if (way == Way::move) add_move();
    if (way == Way::rejection || way == Way::expiry) add_dead_letters();
  }

  void add(const Switch& row) {
    flow().switches.push_back(row.name());
    switch (row.act) {
      case Act::none: return add_fault(Fault::Kind::crash);
      case Act::purge: return add_request(delay_workers(any_queue()), Request::Kind::purge);
      case Act::delete_source: return add_request(source(), Request::Kind::delete_queue);
      case Act::delete_target: return add_target_deletions();
      case Act::delete_empty_target: return add_deletions_if_empty();
      case Act::delete_exchange: return add_exchange_deletions();
      case Act::fail: any_queue().failure = QueuePlan::Failure::retried; return;
      case Act::change_level: return add_changes_of_level();
      case Act::trace: return flow().chores.push_back(Chore::trace);
      case Act::delete_shovel: return flow().chores.push_back(Chore::delete_shovel);
      case Act::restart_shovel: return flow().chores.push_back(Chore::restart_shovel);
      case Act::back_up: return add_backups();
      case Act::rescue_source: return add_rescues(source());
      case Act::rescue_target: return add_rescues(target());
      case Act::fail_auto_delete: return make_auto_delete();
      case Act::expire_source: return make_expiring();
      case Act::refuse: return make_refusing();
      case Act::second_target: return add_second_target();
      case Act::send_back: delay_workers(target()).loses_messages_to_operator = true; return;
      case Act::stream_source:
        flow().is_backed_up = true;
        return make_stream(source(), pick(prng_, {Fault::Kind::stop, Fault::Kind::crash}));
      case Act::stream_target: return make_stream(target(), Fault::Kind::crash);
      case Act::waiting_bind: return add_waiting_binds();
      case Act::import_target: return add_imports_with_binary_bindings();
      case Act::inert_source: return add_inert_imports();
      case Act::change_retention: return add_changes_of_retention();
      case Act::full_target: return make_target_full();
      case Act::large_letter: return add_large_letter();
      case Act::two_priorities: return add_bulk_commits();
      case Act::auto_delete_source: return make_jobs_auto_delete();
      case Act::waiting_quota: return add_waiting_quota();
      case Act::full_sibling: return make_sibling_full();
      case Act::restart_link: return flow().chores.push_back(Chore::restart_link);
      case Act::queue_link: return replace_shovel_by_link();
      case Act::delete_vhost: return move_to_own_vhost();
      case Act::delete_super_stream: return make_super_stream();
      case Act::delete_mqtt_session: return make_mqtt_session(Discard::mqtt_session);
      case Act::clear_retained: return make_mqtt_session(Discard::retained_messages);
      case Act::reset_offset: return add_offset_resets();
    }
  }

 private:
  Flow& flow() { return plan_.flows.back(); }
  QueuePlan& source() { return flow().queues.front(); }
  QueuePlan& target() { return flow().queues.back(); }
  QueuePlan& target_of_results() {
    return *std::ranges::find(flow().queues, flow().result_queues.front(), &QueuePlan::id);
  }
  QueuePlan& any_queue() { return flow().queues[prng_.below(flow().queues.size())]; }
  Queue& queue(const QueuePlan& settings) { return plan_.queues[settings.id]; }

  void add_flow() {
    Flow added;
    added.exchange = added.name = fmt::format("f{}", plan_.flows.size());
    added.exchange_type = way_ == Way::delay ? "x-delayed-message" : "direct";
    PublisherPlan publisher{{0, 1, 2, 3, 4, 5}};
    publisher.longest_gap = pick<Micros>(prng_, {kSecond / 2, 2 * kSecond});
    publisher.burst = way_ == Way::delay ? 0 : pick(prng_, {0, 15});
    if (prng_.chance(1, 4)) publisher.priorities = {0, 5};
    added.publishers = {publisher};
    plan_.flows.push_back(std::move(added));
  }

  QueuePlan& add_queue() {
    Queue added{fmt::format("{}q{}", flow().name, flow().queues.size())};
    added.type = pick(prng_, {Queue::Type::quorum, Queue::Type::classic});
    const WorkerPlan worker{.prefetch = pick<std::uint16_t>(prng_, {1, 3, 20})};
    flow().queues.push_back({.id = plan_.queues.size(), .workers = {worker}});
    plan_.queues.push_back(std::move(added));
    return target();
  }

  void add_dead_letters() {
    flow().letter_exchange = flow().name + "-letters";
    queue(source()).dead_letter_queue = target().id;
    target().letter_keys = {0, 1, 2, 3, 4, 5};
    if (way_ == Way::expiry) queue(source()).limit = Queue::Limit::time_to_live;
    for (WorkerPlan& worker : source().workers) worker.jobs_per_failure = 2;
  }

  /// Both queues are bound to the federated exchange.
  void add_federation() {
    flow().entry = Flow::Entry::federation_link;
    target().keys = source().keys;
    queue(source()).is_federated = queue(target()).is_federated = true;
    queue(source()).has_foreign_upstream = queue(target()).has_foreign_upstream =
        prng_.chance(1, 3);
  }

  void replace_shovel_by_link() {
    queue(target()).is_federated = true;
    add_fault(Fault::Kind::crash);
  }

  /// Only a classic queue knows `reject-publish-dlx`.
  void add_overflow() {
    add_dead_letters();
    Queue& full = queue(delay_workers(source()));
    full.type = Queue::Type::classic;
    full.limit = Queue::Limit::refusal;
    full.sheds_refused = true;
  }

  void add_move() {
    source().workers = target().workers;
    queue(delay_workers(source())).moved_to = target().id;
  }

  /// Only purges make room in the target, because a message that a worker returns may exceed it.
  void make_target_full() {
    queue(target()).limit = Queue::Limit::length;
    target().workers.front().starts_after = 3'600 * kSecond;
    add_request(target(), Request::Kind::purge);
    prng_.chance(1, 3) ? add_fault(Fault::Kind::crash) : add_refusals();
  }

  void add_fault(Fault::Kind kind) { plan_.faults.push_back(kind); }

  /// The queue then has a backlog for much of the run.
  QueuePlan& delay_workers(QueuePlan& settings) {
    for (WorkerPlan& worker : settings.workers)
      worker.starts_after = prng_.between(25, 60) * kSecond;
    return settings;
  }

  static void add_request(QueuePlan& settings, Request::Kind kind) {
    settings.requests.push_back(kind);
  }

  /// The oldest queue of a commit without jobs keeps that commit, so each may be deleted.
  void add_target_deletions() {
    add_request(target(), Request::Kind::delete_queue);
    for (QueuePlan& settings : flow().queues)
      if (std::ranges::count(flow().result_queues, settings.id) != 0 && prng_.chance(1, 2))
        add_request(settings, Request::Kind::delete_queue);
  }

  /// A quorum queue refuses that condition.
  void add_deletions_if_empty() {
    queue(target()).type = Queue::Type::classic;
    add_request(target(), Request::Kind::delete_queue);
    target().is_deleted_if_empty = true;
  }

  void add_exchange_deletions() {
    add_request(target(), Request::Kind::declare);
    source().workers.front().deletes_letter_exchange = true;
  }

  void add_backups() {
    flow().is_backed_up = true;
    for (QueuePlan& settings : flow().queues)
      if (&settings != &source() || &settings == &target()) delay_workers(settings);
  }

  void add_rescues(QueuePlan& settings) {
    settings.failure = QueuePlan::Failure::rescued;
    add_request(settings, Request::Kind::declare);
    if (prng_.chance(1, 2)) delay_workers(settings);
  }

  /// Its worker declares it again, so it has no binding.
  void make_auto_delete() {
    flow().exchange.clear();
    flow().exchange_type.clear();
    queue(target()).type = Queue::Type::classic;
    queue(target()).lifetime = Queue::Lifetime::auto_delete;
    target().workers.front().job_time = 2 * kSecond;
    target().failure = QueuePlan::Failure::retried;
  }

  void make_expiring() {
    queue(source()).lifetime = Queue::Lifetime::expiring;
    add_request(source(), Request::Kind::declare);
    target().failure = QueuePlan::Failure::retried;
  }

  /// The target refuses publishes while one of the three nodes is down.
  void add_refusals() {
    plan_.layout = {3};
    target().neutral_policy["min-confirm-discs"] = 3;
    add_fault(Fault::Kind::stop);
  }

  void make_refusing() {
    add_refusals();
    add_deletions_if_empty();
  }

  /// Letters wait for the first target, while the second takes some of them.
  void add_second_target() {
    target().failure = QueuePlan::Failure::retried;
    add_queue().letter_keys = {0, 2, 4};
    queue(source()).letter_queue_of_even_keys = target().id;
    add_fault(Fault::Kind::stop);
  }

  void make_stream(QueuePlan& settings, Fault::Kind fault) {
    queue(settings).type = Queue::Type::stream;
    add_fault(fault);
  }

  void add_waiting_binds() {
    PublisherPlan& publisher = flow().publishers.front();
    publisher.wants_confirms = false;
    publisher.closes_at_once = publisher.binds_without_waiting = true;
    add_fault(pick(prng_, {Fault::Kind::isolation, Fault::Kind::isolation, Fault::Kind::alarm}));
  }

  /// The queues then get the arguments that they need at any level.
  void add_changes_of_level() {
    plan_.level = metadata::kNewestLevel;
    flow().chores.push_back(Chore::change_level);
  }

  void add_imports_with_binary_bindings() {
    flow().exchange_type = "headers";
    flow().has_binary_headers = true;
    add_request(target(), Request::Kind::delete_queue);
    target().returns = QueuePlan::Return::imported;
  }

  void add_inert_imports() {
    add_request(source(), Request::Kind::delete_queue);
    source().returns = QueuePlan::Return::imported_inert;
    flow().chores.push_back(Chore::activate);
  }

  void add_changes_of_retention() {
    make_stream(target(), Fault::Kind::crash);
    flow().chores.push_back(Chore::change_retention);
  }

  void add_large_letter() {
    queue(source()).type = Queue::Type::classic;
    queue(target()).type = Queue::Type::quorum;
    flow().publishers.front().sends_oversized_message = true;
  }

  /// The time of a commit then shows the number of its syncs.
  void add_bulk_commits() {
    flow().has_bulk_commits = true;
    flow().has_large_commits = false;
    Queue& results = queue(target_of_results());
    results = {.name = results.name, .type = Queue::Type::classic};
    results.has_priorities = prng_.chance(1, 2);
    plan_.bounds_seed = 0;
    plan_.full_turn = 0;
    plan_.sync_time = 10'000;
  }

  /// The only worker leaves behind a commit that waits for its target, and declares its queue
  /// again.
  void make_jobs_auto_delete() {
    queue(source()).type = Queue::Type::classic;
    queue(source()).lifetime = Queue::Lifetime::auto_delete;
    source().workers = {
        {.job_time = kSecond / 4, .closes_at_once = true, .uses_transactions = true}};
    target_of_results().failure = QueuePlan::Failure::retried;
  }

  /// A limit of stored bytes holds the queue instead, and a node keeps no input for a held queue.
  void add_waiting_quota() {
    PublisherPlan& publisher = flow().publishers.front();
    publisher.wants_confirms = false;
    publisher.closes_at_once = true;
    plan_.brake = Fault::Brake::publish_rate;
    add_fault(Fault::Kind::alarm);
  }

  /// The backlog must pass through that queue in the finish, so it is kept small.
  void make_sibling_full() {
    queue(delay_workers(source())).limit = Queue::Limit::refusal;
    if (prng_.chance(1, 2)) add_fault(Fault::Kind::crash);
    flow().publishers.front().burst = 0;
    flow().publishers.front().longest_gap = 2 * kSecond;
  }

  /// The owners declare their queues again. A slow worker leaves messages for the deletions.
  void add_wholesale_deletions(Discard discard) {
    flow().discards = discard;
    for (QueuePlan& settings : flow().queues) add_request(settings, Request::Kind::declare);
    prng_.chance(1, 2) ? void(delay_workers(target()))
                       : void(target().workers.front().job_time = kSecond);
  }

  void move_to_own_vhost() {
    add_wholesale_deletions(Discard::vhost);
    for (const QueuePlan& settings : flow().queues) queue(settings).vhost = flow().vhost();
  }

  /// The partition of each key has the name that `add_super_stream` gives it.
  void make_super_stream() {
    flow().publishers.front().keys = {0, 1};
    add_queue();
    for (const int key : flow().publishers.front().keys) {
      QueuePlan& partition = flow().queues.at(static_cast<std::size_t>(key));
      partition.keys = {key};
      queue(partition) = {flow().name + "-" + flow().routing_key(key), Queue::Type::stream};
    }
    add_wholesale_deletions(Discard::super_stream);
  }

  /// A device has one packet id for each key, so it sends no bursts.
  void make_mqtt_session(Discard discard) {
    flow().discards = discard;
    flow().exchange = "amq.topic";
    flow().exchange_type = "topic";
    flow().publishers = {{.keys = target().keys, .uses_mqtt = true, .longest_gap = kSecond}};
    queue(target()) = {fmt::format("mqtt-subscription-{}qos1", queue(target()).name),
                       Queue::Type::mqtt_session};
  }

  void add_offset_resets() {
    flow().discards = Discard::stored_offset;
    queue(target()).type = Queue::Type::stream;
    target().workers.front().access = Access::stream_protocol;
  }

  Prng& prng_;
  Plan& plan_;
  const Way way_;
};

void add_operated_flow(Prng& prng, Plan& plan, const Switch& first,
                       const std::vector<Switch>& switches) {
  OperatedFlowDraw flow(prng, plan, first.way);
  flow.add(first);
  std::vector<Switch> others = switches;
  std::erase_if(others, [&first](const Switch& row) {
    return row.way != first.way || row.act == first.act || !row.can_combine();
  });
  if (first.can_combine() && !others.empty() && prng.chance(1, 3)) flow.add(pick(prng, others));
}

}  // namespace

std::uint64_t seeds_for_all(const std::vector<Switch>& switches) {
  return (switches.size() + 1) / 2;
}

Plan draw_operated_plan(Prng& prng, std::uint64_t seed, const std::vector<Switch>& switches) {
  using enum Fault::Kind;
  Plan plan;
  plan.is_operated = true;
  plan.layout = pick<Layout>(prng, {{3}, {3}, {3}, {3}, {1, 2}, {3, 1}, {3, 0, true}});
  plan.level = static_cast<metadata::CompatLevel>(
      prng.below(static_cast<std::uint64_t>(metadata::kNewestLevel) + 1));
  // A fault explains some losses, so half of the runs have only those that their flows add.
  for (int kinds = pick(prng, {0, 0, 1, 2}); kinds > 0; --kinds)
    plan.faults.push_back(pick(prng, {stall, isolation, deafness, muteness, cut_link, hung_disc,
                                      crash, power_loss, stop, drain, alarm}));
  if (prng.chance(1, 2)) plan.bounds_seed = prng.next();
  if (plan.bounds_seed != 0 && prng.chance(2, 3)) plan.full_turn = 1'000;
  plan.sync_time = pick<Micros>(prng, {0, 3'000, 10'000});
  // The two flows are half a table apart, and one row further in each later pass.
  const std::uint64_t distance = seeds_for_all(switches) + (seed - 1) / switches.size();
  for (const std::uint64_t row : {seed - 1, seed - 1 + distance})
    add_operated_flow(prng, plan, switches[row % switches.size()], switches);
  return plan;
}

}  // namespace warren::simulation::combined
