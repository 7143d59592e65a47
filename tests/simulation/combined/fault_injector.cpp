#include "tests/simulation/combined/fault_injector.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "node/access/limit_names.h"
#include "node/queues/queue/once/outbox.h"
#include "node/queues/queue/queue.h"
#include "tests/simulation/combined/copy_watch.h"
#include "tests/simulation/whole_nodes/operator.h"
#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::combined {
namespace {

/// Whether a queue that this node leads awaits the answer to a transfer, or keeps a refused letter.
bool awaits_transfer(const Machine& machine, const Plan& plan) {
  if (machine.app() == nullptr) return false;
  broker::Broker& node = machine.app()->broker();
  const auto is_sending = [&node](const metadata::QueueDef* def, bool is_moved = false) {
    using enum broker::TransferKind;
    const auto queue = def == nullptr ? nullptr : node.queues().queue(def->uid);
    const broker::Outbox* const outbox = queue ? outbox_of(*queue) : nullptr;
    if (outbox == nullptr) return false;
    // A move that bypassed the outbox would show only in the messages that it holds.
    return (is_moved && queue->stats().unacked != 0) || !outbox->debts(letter).empty() ||
           outbox->under_way(letter) + outbox->under_way(due) + outbox->under_way(parcel) != 0;
  };
  const auto has_sending_queue = [&](const Queue& queue) {
    return is_sending(node.catalogue().find_queue(queue.vhost, queue.name),
                      queue.moved_to.has_value());
  };
  const auto has_sending_exchange = [&](const Flow& flow) {
    return is_sending(node.catalogue().find_delay("/", flow.exchange));
  };
  return std::ranges::any_of(plan.queues, has_sending_queue) ||
         std::ranges::any_of(plan.flows, has_sending_exchange);
}

/// Runs the world until a transfer is under way, and up to two rounds of syncs further. Returns
/// the node of its source, or no node if `until` comes first.
std::set<int> run_into_transfer(Site& site, const Plan& plan, Micros until) {
  constexpr Micros kStep = 200, kRoundTrip = 1'000;
  World& world = site.world;
  for (; world.now() < until; world.run(world.now() + kStep))
    for (const Machine* machine : site.machines()) {
      if (!awaits_transfer(*machine, plan)) continue;
      const Micros round = kRoundTrip + plan.sync_time;
      world.run(world.now() + world.prng.between(0, pick(world.prng, {kRoundTrip, 2 * round})));
      return {machine->slot};
    }
  return {};
}

}  // namespace

std::set<int> FaultInjector::choose_nodes(Fault::Kind kind) {
  Prng& prng = site_.world.prng;
  const auto running = site_.machines([](const Machine& each) { return each.app() != nullptr; });
  std::size_t count = 1;
  if (kind == Fault::Kind::cut_link)
    count = 2;
  else if (plan_.has_multiple_faults && kind != Fault::Kind::drain)
    count = pick<std::size_t>(prng, {1, 1, 2, running.size()});
  std::set<int> nodes;
  while (nodes.size() < std::min(count, running.size())) nodes.insert(pick(prng, running)->slot);
  return nodes;
}

void FaultInjector::set_alarm(const Machine& machine, bool is_active) {
  const char* resource = plan_.brake == Fault::Brake::disc ? "disk" : "memory";
  // The other nodes learn of most alarms only from their node.
  for (const Machine* each : site_.machines())
    if (whole_nodes::App* app = each->app();
        app != nullptr && (each == &machine || plan_.brake == Fault::Brake::memory))
      app->loop().defer([app, &machine, resource, is_active] {
        if (app->broker().alarms().set(machine.name, resource, is_active))
          app->broker().alarms_changed();
        app->want_turn();
      });
}

void FaultInjector::set_quota(const Machine& machine) {
  metadata::PutVhost vhost{{"/"}};
  if (plan_.brake == Fault::Brake::publish_rate)
    vhost.def.limits[access::kMaxPublishRate] = kPublishRate;
  else
    vhost.def.limits[access::kMaxStoredBytes] = 1;
  if (!quota_) quota_ = std::make_shared<char>();
  machine.app()->loop().defer([app = machine.app(), vhost, wanted = std::weak_ptr(quota_)] {
    const Requester requester([wanted] { return !wanted.expired(); });
    if (!requester.has_gone())
      app->broker().apply(
          vhost, [](const auto&) {}, requester);
    app->want_turn();
  });
}

void FaultInjector::stop_node(Machine& machine) {
  if (plan_.has_slow_stops) machine.disc.sync_time = 300'000;
  const auto end_process = [this, &machine, fault = scene_.history.faults.size() - 1] {
    scene_.history.faults[fault].given_up += machine.process->given_up();
    site_.world.after(0, [this, &machine] { scene_.sockets.kill(machine, false); });
  };
  machine.process->scheduler().defer(
      [&machine, end_process] { machine.process->stop_app(end_process); });
}

void FaultInjector::afflict(Machine& machine, const Fault& fault) {
  using enum Fault::Kind;
  switch (fault.kind) {
    case stall: return machine.processor.stall(fault.span.length());
    case hung_disc: return machine.disc.stall(fault.span.length());
    case crash:
    case power_loss: return scene_.sockets.kill(machine, fault.kind == power_loss);
    case stop: return stop_node(machine);
    case alarm: return fault.is_quota() ? set_quota(machine) : set_alarm(machine, true);
    case drain:
      return machine.app()->loop().defer([app = machine.app()] { app->maintenance().drain(0); });
    case isolation:
    case deafness:
    case muteness:
    case cut_link:
      for (int other = 0; other < plan_.layout.nodes + plan_.layout.spares; ++other) {
        if (other == machine.slot || (fault.kind == cut_link && !fault.nodes.contains(other)))
          continue;
        if (fault.kind != muteness) site_.network.cut_one_way(other, machine.slot);
        if (fault.kind == isolation || fault.kind == muteness)
          site_.network.cut_one_way(machine.slot, other);
      }
  }
}

void FaultInjector::begin_fault(Micros ends_at) {
  const Fault::Kind kind = pick(site_.world.prng, plan_.faults);
  std::set<int> nodes;
  if (plan_.is_operated && Fault{kind}.ends_process() && site_.world.prng.chance(3, 4)) {
    on_hurry();
    nodes = run_into_transfer(site_, plan_, (site_.world.now() + ends_at) / 2);
  }
  if (nodes.empty()) nodes = choose_nodes(kind);
  const Fault fault{kind, std::move(nodes), {site_.world.now(), ends_at}, {}, plan_.brake};
  site_.world.trace("fault: {} of {}", name_of(kind), fault.nodes);
  record_copies(site_, scene_.history);
  scene_.history.faults.push_back(fault);
  for (const int slot : fault.nodes) afflict(site_.machine(slot), fault);
  for (const auto& client : clients_)
    if (client->machine() != nullptr && fault.nodes.contains(client->machine()->slot) &&
        site_.world.prng.chance(2, 3))
      client->on_fault();
  // A mute leader still takes returns and passes their messages on, but commits none of them.
  if (kind == Fault::Kind::muteness) hurry_all(clients_);
}

void FaultInjector::play_incident() {
  World& world = site_.world;
  std::vector<Fault>& faults = scene_.history.faults;
  const std::size_t first = faults.size();
  if (world.prng.chance(1, 2)) {
    hurry_all(clients_);
    on_hurry();
    world.run(world.now() +
              world.prng.between(0, pick<Micros>(world.prng, {4'000, 10'000, 30'000})));
  }
  const Micros longest = pick(world.prng, {1, 4, 10, 10, 16, 24}) * kSecond;
  const Micros ends_at = world.now() + world.prng.between(longest * 2 / 3, longest);
  begin_fault(ends_at);
  if (plan_.has_multiple_faults && world.prng.chance(1, 2)) {
    world.run(world.prng.between(world.now(), ends_at - kSecond / 2));
    begin_fault(ends_at);
  }
  world.run(ends_at);
  site_.heal();

  whole_nodes::Operator admin(site_);
  const auto incident = std::span(faults).subspan(first);
  for (const Machine* machine : site_.machines()) set_alarm(*machine, false);
  for (const Fault& fault : incident)
    for (const int slot : fault.nodes)
      if (const Machine& machine = site_.machine(slot); fault.ends_process())
        admin.await("stop-ends", [&] { return machine.process ? machine.name + " runs on" : ""; });
  for (Machine* machine : site_.machines()) {
    machine->disc.sync_time = plan_.sync_time;
    machine->start();
    if (whole_nodes::App* app = machine->app())
      app->loop().defer([app] {
        if (app->maintenance().draining() && !app->maintenance().revive())
          throw Violation{"advice-works", "a drained node cannot be revived"};
      });
  }
  for (const Machine* machine : site_.machines())
    admin.await("node-starts", [&] { return machine->app() ? "" : machine->name + " is down"; });
  if (std::exchange(quota_, nullptr)) {
    site_.run_for(500);  // A node that was stalled may have sent the quota only now.
    admin.apply("liveness", site_.machine(0), metadata::PutVhost{{"/"}});
  }
  for (Fault& fault : incident)
    if (fault.ends_process() || fault.is_quota()) fault.span.end = world.now();
}

}  // namespace warren::simulation::combined
