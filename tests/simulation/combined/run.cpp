#include "tests/simulation/combined/run.h"

#include <algorithm>
#include <deque>
#include <set>
#include <utility>

#include "base/bound.h"
#include "node/protocols/mqtt/mqtt.h"
#include "node/protocols/stream/access/entry_conversion.h"
#include "node/wire/amqp10/message/conversion.h"
#include "tests/simulation/combined/account_watch.h"
#include "tests/simulation/combined/backup_taker.h"
#include "tests/simulation/combined/clients/roles.h"
#include "tests/simulation/combined/copy_comparer.h"
#include "tests/simulation/combined/copy_watch.h"
#include "tests/simulation/combined/fault_injector.h"
#include "tests/simulation/combined/planned_changes.h"
#include "tests/simulation/combined/queue_alterer.h"
#include "tests/simulation/combined/queue_versions.h"
#include "tests/simulation/combined/small_bounds.h"
#include "tests/simulation/combined/tools/tools.h"
#include "tests/simulation/whole_nodes/amqp_client.h"
#include "tests/simulation/whole_nodes/operator.h"
#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::combined {
namespace {

auto publisher_factory(const PublisherPlan& plan) {
  if (plan.uses_mqtt) return make_mqtt_publisher;
  if (plan.access == Access::stomp) return make_stomp_publisher;
  return plan.uses_amqp10 ? make_amqp10_publisher : make_publisher;
}

auto worker_factory(const WorkerPlan& plan) {
  if (plan.crashes) return make_crashing_worker;
  if (plan.access == Access::stomp) return make_stomp_worker;
  if (plan.access == Access::stream_protocol) return make_stream_reader;
  return plan.uses_amqp10 ? make_amqp10_worker : make_worker;
}

class Run {
 public:
  Run(World& world, const Plan& plan, History& history)
      : world_(world),
        plan_(plan),
        accounts_(history),
        site_(world, plan.layout.nodes + plan.layout.spares, "h",
              plan.has_shipped_store ? StoreKind::disc : StoreKind::rows),
        scene_{world, site_, sockets_, history, plan} {
    // The second time meets the last steps of an operation that needs several syncs.
    scene_.hurry_clients = [this] {
      hurry_all(clients_);
      world_.after(world_.prng.between(0, 4'000 + 2 * plan_.sync_time), [this] {
        if (scene_.phase == Phase::traffic) hurry_all(clients_);
      });
    };
  }

  Verdict play() {
    install_cluster();
    watch_copies(site_, scene_.history);
    if (plan_.compares_copies) compare_copies(site_);
    add_clients();
    add_tools();
    await_clients(clients_);
    add_shovels();
    add_links();
    run_traffic();
    return finish();
  }

 private:
  void install_cluster() {
    const Layout& layout = plan_.layout;
    site_.settings.queues.rebalance_after_ms = 2'000;
    site_.settings.alarms.node_scope = plan_.brake == Fault::Brake::memory_of_one_node;
    if (plan_.bounds_seed != 0) site_.adjust_queues = SmallBounds::shrink;
    for (int slot = 0; slot < layout.nodes + layout.spares; ++slot)
      site_.machine(slot).processor.set_full_turn(plan_.full_turn);
    if (plan_.is_operated) site_.inspector = &accounts_;
    if (std::ranges::any_of(
            plan_.queues, [](const Queue& each) { return each.shovelled_to || each.is_federated; }))
      site_.make_service = [&history = scene_.history](whole_nodes::App& app) {
        return make_bridge_service(app, history);
      };
    if (plan_.has_little_memory) site_.memory_bytes = 64 << 20;
    // The broker copies the body of a dead letter in one piece.
    for (const Flow& flow : plan_.flows)
      if (flow.publishers.front().sends_oversized_message)
        site_.large_item = broker::kCopiedRecordMax / 2;
    scene_.history.full_turn = plan_.full_turn;
    for (int spare = 0; spare < layout.spares; ++spare)
      site_.machine(layout.nodes + spare).is_spare = true;
    if (layout.has_ram_node)
      site_.machine(layout.nodes + layout.spares - 1).type = membership::NodeType::named("ram");
    if (layout.has_witness)
      site_.machine(layout.nodes - 1).type = membership::NodeType::named("witness");
    admin_.install();
    site_.is_idle = true;
    // The balancer would otherwise even the nodes out with these queues, which no client uses.
    for (const std::string_view queue : whole_nodes::kQueues)
      admin_.apply("liveness", site_.machine(0), metadata::DeleteQueue{"/", std::string(queue)});
    add_idle_queues();
    whole_nodes::add_guest_user(site_);
    for (const Flow& flow : plan_.flows)
      if (flow.discards == Discard::vhost)
        for (const metadata::Command& command : vhost_commands(flow.vhost()))
          admin_.apply("liveness", site_.machine(0), command);
    metadata::PutCluster level;
    level.def.choose_level(plan_.level);
    admin_.apply("liveness", site_.machine(0), level);
    for (QueueId id = 0; id < plan_.queues.size(); ++id)
      for (const bool is_operator : {false, true})
        if (const auto definition = queue_policy(plan_, id, is_operator); !definition.empty())
          admin_.apply("liveness", site_.machine(0),
                       policy_command(plan_.queues[id], definition, is_operator));
  }

  /// Their names precede those of all other queues.
  void add_idle_queues() {
    for (int n = 0; n < plan_.idle_queues; ++n) {
      metadata::QueueDef def;
      def.vhost = "/";
      def.name = fmt::format("a{}", n);
      def.durable = true;
      admin_.apply("liveness", site_.machine(0), metadata::DeclareQueue{std::move(def)});
    }
  }

  void add_clients() {
    for (const Flow& flow : plan_.flows) {
      for (const PublisherPlan& publisher : flow.publishers)
        if (publisher.access == Access::http)
          api_users_.push_back(make_http_publisher(scene_, flow, publisher));
        else
          clients_.push_back(publisher_factory(publisher)(scene_, flow, publisher));
      if (!flow.result_queues.empty()) clients_.push_back(make_committing_publisher(scene_, flow));
      for (const QueuePlan& queue : flow.queues) add_clients_of(flow, queue);
    }
  }

  void add_clients_of(const Flow& flow, const QueuePlan& settings) {
    const Queue& queue = plan_.queues[settings.id];
    if (queue.type == Queue::Type::mqtt_session)
      return clients_.push_back(make_mqtt_subscriber(scene_, flow, settings));
    if ((queue.lifetime == Queue::Lifetime::auto_delete && !plan_.is_operated) ||
        queue.lifetime == Queue::Lifetime::exclusive)
      return clients_.push_back(make_tenant(scene_, settings.id));
    clients_.push_back(make_owner(scene_, flow, settings));
    if (queue.is_altered) clients_.push_back(make_declarer(scene_, settings.id));
    for (const WorkerPlan& worker : settings.workers)
      if (worker.access == Access::http)
        api_users_.push_back(make_http_worker(scene_, settings.id, worker));
      else
        clients_.push_back(worker_factory(worker)(scene_, settings.id, worker));
    if (!settings.has_stream_publishers) return;
    for (const bool is_named : {false, true})
      clients_.push_back(make_stream_publisher(scene_, settings.id, is_named));
  }

  void add_tools() {
    if (plan_.has_observer) api_users_.push_back(make_observer(scene_));
    for (const Flow& flow : plan_.flows) {
      if (flow.has_delay_operator) api_users_.push_back(make_delay_operator(scene_, flow));
      if (!flow.chores.empty()) api_users_.push_back(make_administrator(scene_, flow));
      if (auto user = make_discarder(flow)) api_users_.push_back(std::move(user));
      if (flow.is_backed_up) api_users_.push_back(make_flow_backup(scene_, flow));
      for (const QueuePlan& queue : flow.queues) {
        if (queue.failure != QueuePlan::Failure::never)
          api_users_.push_back(make_rescuer(scene_, queue.id));
        if (const Queue& source = plan_.queues[queue.id]; source.moved_to)
          api_users_.push_back(make_bulk_mover(scene_, source, plan_.queues[*source.moved_to]));
        if (queue.is_paused) api_users_.push_back(make_pauser(scene_, queue.id));
        if (queue.loses_messages_to_operator) api_users_.push_back(make_mover(scene_, queue.id));
      }
    }
  }

  std::unique_ptr<ApiUser> make_discarder(const Flow& flow) {
    switch (flow.discards) {
      case Discard::vhost:
      case Discard::super_stream: return make_flow_remover(scene_, flow);
      case Discard::mqtt_session:
      case Discard::retained_messages: return make_mqtt_operator(scene_, flow);
      case Discard::stored_offset:
        return make_offset_resetter(scene_, plan_.queues[flow.queues.front().id]);
      case Discard::nothing: break;
    }
    return nullptr;
  }

  /// An upstream keeps messages only when the link has bound its queue.
  void add_links() {
    for (const Flow& flow : plan_.flows) {
      if (flow.entry != Flow::Entry::federation_link) continue;
      const bool is_foreign = plan_.queues[flow.queues.front().id].has_foreign_upstream;
      admin_.apply("liveness", site_.machine(0),
                   upstream_command(flow, pick(world_.prng, {10, 1'000}), is_foreign));
      const auto lacks_binding = [&flow](const Machine& machine) {
        return machine.app() != nullptr && machine.app()
                                               ->broker()
                                               .catalogue()
                                               .bindings_from("/", flow.entry_exchange())
                                               .empty();
      };
      admin_.await("liveness", [&] {
        return site_.machines(lacks_binding).empty() ? "" : "a link does not run";
      });
    }
  }

  void add_shovels() {
    for (const Queue& queue : plan_.queues) {
      if (!queue.shovelled_to) continue;
      const Queue& target = plan_.queues[*queue.shovelled_to];
      const auto command = target.is_federated ? queue_link_command : shovel_command;
      admin_.apply("liveness", site_.machine(0),
                   command(queue, target, pick(world_.prng, {1, 10, 1'000})));
    }
  }

  void await_clients(const auto& clients) {
    for (const auto& client : clients)
      admin_.await("clients-finish",
                   [&] { return client->is_done() ? "" : client->name() + " is not served"; });
  }

  void run_traffic() {
    constexpr Micros kTrafficTime = 45 * kSecond;
    scene_.phase = Phase::traffic;
    for (int slot = 0; slot < plan_.layout.nodes + plan_.layout.spares; ++slot)
      site_.machine(slot).disc.sync_time = plan_.sync_time;
    changes_.emplace(site_, scene_, plan_);
    if (plan_.idle_queues != 0) changes_->on_policy_answered = [this] { hurry_all(clients_); };
    QueueAlterer& alterer = alterer_.emplace(site_, scene_, plan_);
    for (QueueId id = 0; id < plan_.queues.size(); ++id)
      if (plan_.plan_of(id).is_backed_up) backups_.emplace_back(site_, scene_, id);
    FaultInjector faults(site_, scene_, plan_, clients_);
    faults.on_hurry = [this] {
      for (const auto& user : api_users_) user->hurry();
    };
    scene_.is_operable = true;
    for (const Micros end = world_.now() + kTrafficTime; world_.now() < end;) {
      site_.run_for(world_.prng.between(2'000, 14'000));
      alterer.anticipate_fault();
      if (!plan_.faults.empty()) faults.play_incident();
    }
    scene_.is_operable = false;
    world_.run(world_.now() + kRecovery);
  }

  void await_silence(Micros length) {
    await_clients(clients_);
    await_clients(api_users_);
    const auto& deliveries = scene_.history.deliveries;
    world_.run(world_.now() + length);
    const auto is_silent = [&] {
      return deliveries.empty() || deliveries.back().at + length < world_.now();
    };
    // A worker that acknowledges on a timer may need minutes for a backlog.
    constexpr Millis kRoundMs = 60'000;
    constexpr int kRounds = 10;
    for (int round = 0; round < kRounds; ++round) {
      const std::size_t finished = count_finished_jobs();
      if (site_.run_until(kRoundMs, is_silent)) return;
      if (count_finished_jobs() == finished) break;
    }
    throw Violation{"clients-finish", "the deliveries do not end"};
  }

  /// A message that is delivered again and again counts once.
  std::size_t count_finished_jobs() const {
    std::set<std::pair<QueueId, MessageId>> jobs;
    for (const Delivery& delivery : scene_.history.deliveries)
      if (delivery.is_final()) jobs.emplace(delivery.queue, delivery.message);
    return jobs.size();
  }

  Verdict finish() {
    // A kept dead letter is sent again after 64 s at the latest.
    constexpr Millis kLongestRetryMs = 70'000;
    world_.trace("the traffic ends");
    scene_.phase = Phase::finish;
    changes_->lift_limits();
    for (const BackupTaker& backup : backups_)
      admin_.await("backup-succeeds",
                   [&] { return backup.is_done() ? "" : "a backup or a restore does not end"; });
    await_silence(kRecovery);
    // A message whose acknowledgement was lost returns when its worker leaves.
    for (const auto& client : clients_) client->hang_up("all clients reconnect");
    await_silence(kTransit);
    if (Verdict verdict = check(scene_.history); verdict.violations.empty()) return verdict;
    site_.run_for(kLongestRetryMs);
    return check(scene_.history);
  }

  World& world_;
  const Plan& plan_;
  AccountWatch accounts_;
  std::optional<PlannedChanges> changes_;  ///< A node that ends may still answer its commands.
  std::optional<QueueAlterer> alterer_;
  std::deque<BackupTaker> backups_;
  Site site_;
  whole_nodes::Operator admin_{site_};
  Sockets sockets_{site_};
  Scene scene_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::vector<std::unique_ptr<ApiUser>> api_users_;
};

}  // namespace

Outcome run_plan(World& world, const Plan& plan) {
  broker::install_mqtt_converter();
  amqp10::install_message_converter();
  stream_protocol::install_entry_decoder();
  Outcome outcome;
  outcome.history.queues = plan.queues;
  outcome.history.has_quorum_priorities = plan.level >= metadata::CompatLevel::v4_2;
  outcome.history.began_with_one_node = plan.layout.nodes == 1;
  outcome.history.is_operated = plan.is_operated;
  const SmallBounds bounds(plan.bounds_seed);
  // A bound has the same value wherever its name is used.
  outcome.history.most_departed_publishers =
      Bound<std::size_t>("sessions that outstay their peers", 512, 1);
  try {
    outcome.verdict = Run(world, plan, outcome.history).play();
  } catch (const Violation& violation) {
    outcome.verdict.violations.emplace(violation.invariant, violation.text);
  }
  outcome.small_bounds = bounds.shrunk();
  return outcome;
}

}  // namespace warren::simulation::combined
