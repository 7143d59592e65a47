#include "tests/simulation/whole_nodes/incidents.h"

#include <algorithm>
#include <utility>

#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::whole_nodes {

namespace {

/// A verdict may be wrong for this long after a fault has begun.
constexpr Millis kNoticeMs = 8'000;

bool has_process(const Machine& machine) { return machine.process != nullptr; }

}  // namespace

Machines Incidents::shuffled(Machines machines) {
  for (std::size_t left = machines.size(); left > 1; --left)
    std::swap(machines[left - 1], machines[site_.world.prng.below(left)]);
  return machines;
}

void Incidents::heal_and_start_all() {
  site_.heal();
  for (Machine* machine : site_.machines()) machine->start();
  operator_.await_whole(site_.machines());
}

void Incidents::put_disc_back(Machine& machine) {
  if (!machine.disc.take_snapshot()) throw Violation{"simulator", "the disc takes no snapshot"};
  site_.run_for(3'000);
  machine.kill();
  // The other copies become equal. Otherwise a further loss could take a confirmed message.
  site_.run_for(1'000);
  machine.disc.restore_snapshot();
}

void Incidents::afflict(Machine& sick, const Machine& peer, Ailment ailment) {
  constexpr Micros kForever = 3'600'000'000;
  Prng& prng = site_.world.prng;
  site_.world.trace("{} gets ailment {}; its peer is {}", sick.name, static_cast<int>(ailment),
                    peer.name);
  switch (ailment) {
    case Ailment::none: return;
    case Ailment::dead: return sick.kill(prng.chance(1, 2));
    case Ailment::hung_disc: return sick.disc.stall(kForever);
    case Ailment::slow_disc: return sick.disc.slow_down(prng.between(100'000, 1'000'000), kForever);
    case Ailment::throttled: return sick.processor.throttle(prng.between(1'000, 10'000));
    case Ailment::starved_link: return site_.network.limps.starve(sick.slot, 125'000);
    case Ailment::lossy_link: return site_.network.limps.lose(sick.slot, 200);
    case Ailment::mtu_hole: return site_.network.limps.drop_large(sick.slot, peer.slot, 1'400);
    case Ailment::cut_link: return site_.network.cut_both(sick.slot, peer.slot);
    case Ailment::abstaining:
      put_disc_back(sick);
      site_.network.cut_both(sick.slot, peer.slot);
      return sick.start();
  }
}

bool Incidents::lose_if_promised(Machines candidates, Promise promise) {
  Machine& first = *candidates.front();
  std::size_t count = 0;
  switch (promise) {
    case Promise::not_critical: count = is_critical(first) ? 0 : 1; break;
    case Promise::can_lose: count = operator_.can_lose(*shuffled(candidates).front()); break;
    case Promise::zone:
      if (!operator_.can_lose_zone(*shuffled(candidates).front(), first.zone)) break;
      candidates = site_.machines([&](const Machine& each) { return each.zone == first.zone; });
      count = candidates.size();
      break;
    case Promise::drained: count = operator_.drain(first) ? 1 : 0; break;
    case Promise::stopped: count = operator_.stop(first) ? 1 : 0; break;
  }
  site_.world.trace("promise {} covers {} nodes, beginning with {}", static_cast<int>(promise),
                    count, first.name);
  for (std::size_t i = 0; i < count; ++i) candidates.at(i)->kill(site_.world.prng.chance(1, 2));
  if (count == 0 && promise == Promise::drained) first.kill();  // A restart ends maintenance mode.
  return count != 0;
}

bool Incidents::lose_what_is_called_safe(Ailment ailment, Promise promise) {
  const Machines all = shuffled(site_.machines());
  Machine& sick = *all[0];
  const Machine& peer = *all[1];
  afflict(sick, peer, ailment);
  site_.run_for(kNoticeMs + site_.world.prng.between(0, 2'000));
  Machines candidates =
      shuffled(site_.machines([](const Machine& each) { return each.app() != nullptr; }));
  // A link that drops large packets looks healthy while it carries none. The nodes can therefore
  // vouch only for the loss of one of its ends.
  if (ailment == Ailment::mtu_hole)
    std::stable_partition(candidates.begin(), candidates.end(),
                          [&](const Machine* each) { return each == &sick; });
  const bool is_lost = lose_if_promised(std::move(candidates), promise);
  // The promise is to the clients of healthy nodes. Both ends of a sick link count as sick, unless
  // no other node remains.
  const auto is_healthy = [&](const Machine& each) {
    return has_process(each) && (&each != &sick || ailment == Ailment::none);
  };
  Machines healthy = site_.machines(is_healthy);
  if (ailment >= Ailment::mtu_hole && healthy.size() > 1) std::erase(healthy, &peer);
  if (is_lost) operator_.expect_service("safe-to-lose", healthy);
  heal_and_start_all();
  return is_lost;
}

void Incidents::partial_partition() {
  const Machines all = shuffled(site_.machines());
  afflict(*all[0], *all[1], Ailment::cut_link);
  operator_.expect_service("partition-is-bridged", all);
  heal_and_start_all();
}

/// Types `force_recover` until every queue has a leader.
void Incidents::recover_queues(const Machines& members) {
  operator_.await("advice-works", [&]() -> std::string {
    for (const Machine* machine : members)
      if (machine->app() == nullptr || machine->state_file.taking_over ||
          machine->state_file.members.size() != members.size())
        return machine->name + " does not start with the remaining members";
    operator_.force_recover();
    site_.run_for(500);
    const App* app = members.front()->app();
    return app != nullptr && app->broker().queues().leaderless().empty() ? ""
                                                                         : "a queue has no leader";
  });
}

void Incidents::lose_one_of_two(const Machines& pair, bool loses_store) {
  const Machines order = shuffled(pair);
  Machine &lost = *order[0], &survivor = *order[1];
  if (operator_.go_on_alone(survivor))
    throw Violation{"alone-only-when-alone", survivor.name + " goes on beside a running node"};
  lost.kill(site_.world.prng.chance(1, 2));
  site_.run_for(kNoticeMs);
  if (!site_.lifecycle_options.autoheal)
    if (const auto gone = operator_.go_on_alone(survivor); !gone)
      throw Violation{"survivor-goes-on", gone.error().text};
  // A classic queue has one vote in a cluster of two, and waits if the lost node had that.
  operator_.expect_service("survivor-goes-on", {&survivor},
                           std::span(kQueues).first(kQueues.size() - 1));
  if (loses_store) lost.disc.wipe();
  lost.start();
  if (loses_store) recover_queues(order);
  operator_.await_whole(pair);
}

void Incidents::lose_majority() {
  const Machines all = shuffled(site_.machines());
  const auto kept = 1 + static_cast<std::ptrdiff_t>(site_.world.prng.below(all.size() / 2));
  Machines members(all.begin(), all.begin() + kept);
  const Machines lost(all.begin() + kept, all.end());
  // A survivor may lack the last moment's messages, and has none of a queue without a copy there.
  const std::uint64_t surely_copied = site_.history.published;
  site_.run_for(3'000);
  for (Machine* machine : lost) machine->kill(true);
  site_.run_for(1'000);
  std::erase_if(site_.history.unread, [&](const auto& message) {
    const auto* def = members.front()->app()->broker().catalogue().find_queue("/", message.second);
    return message.first > surely_copied ||
           std::ranges::none_of(
               members, [def](const Machine* each) { return def->has_copy(each->id().value); });
  });
  Operator::force_boot(*members.front());
  recover_queues(members);
  operator_.declare_queues(*members.front());
  for (Machine* machine : lost) {
    operator_.await_whole(members);
    if (members.size() == 2) lose_one_of_two(members, true);
    Operator::force_boot(*machine);
    members.push_back(machine);
  }
  operator_.await_whole(members);
}

void Incidents::restore_older_disc() {
  Machine& machine = *shuffled(site_.machines()).front();
  const raft::NodeId former = machine.id();
  put_disc_back(machine);
  machine.start();
  operator_.await("lost-member-rejoins", [&] {
    return machine.id() != former ? "" : machine.name + " keeps its identity";
  });
  operator_.await_whole(site_.machines());
}

void Incidents::found_second_cluster() {
  Machine& founder = site_.machine(0);
  const Machines others =
      shuffled(site_.machines([](const Machine& each) { return each.slot != 0; }));
  const std::string former = founder.state_file.node_id;
  for (Machine* machine : site_.machines()) machine->kill();
  founder.lose_volume();
  founder.start();
  operator_.await("cluster-forms",
                  [&] { return founder.app() != nullptr ? "" : "no second cluster is founded"; });
  const auto expect_silence = [&] {
    site_.run_for(kNoticeMs);
    if (founder.app() != nullptr)
      throw Violation{"second-cluster-gives-way",
                      founder.name + " serves beside the older cluster"};
  };
  others.front()->start();
  expect_silence();
  // The founder must remember the older cluster, also when no node of it answers.
  others.front()->kill();
  founder.kill(true);
  founder.start();
  expect_silence();
  for (Machine* machine : others) machine->start();
  operator_.expect_service("older-cluster-serves", others);
  operator_.force_reset(founder);
  founder.kill();
  operator_.forget(*others.front(), former);
  heal_and_start_all();
}

}  // namespace warren::simulation::whole_nodes
