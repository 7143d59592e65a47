#include "tests/simulation/whole_nodes/operator.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "cluster/membership/fault_tolerance.h"
#include "cluster/membership/majority.h"
#include "cluster/placement/recovery_plan.h"
#include "cluster/placement/zone_losses.h"
#include "node/queues/logs/group_members.h"
#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::whole_nodes {

namespace {

constexpr Millis kPatienceMs = 60'000;

std::string unsettled_queue(App& app, std::string_view name) {
  const metadata::Catalogue& catalogue = app.broker().catalogue();
  const auto* def = catalogue.find_queue("/", name);
  if (def == nullptr) return "is unknown";
  const auto places = std::ranges::count_if(
      catalogue.members(), [](const auto& entry) { return entry.second.holds_copies(); });
  if (std::ssize(def->replicas) < std::min<std::ptrdiff_t>(places, def->copies) ||
      !def->leaving.empty())
    return "lacks a copy";
  if (!def->has_copy(app.group().self().value)) return "";
  const raft::Core* core = app.group().replica().core(def->uid);
  if (core == nullptr || core->leader() == raft::kNoNode) return "has no leader";
  const bool has_one_vote =
      def->type == metadata::QueueType::classic && catalogue.members().size() == 2;
  const bool all_vote = core->config().voters.size() == (has_one_vote ? 1 : def->replicas.size());
  return all_vote && !core->config_pending() && !core->config().joint() ? "" : "lacks a vote";
}

std::string unsettled_member(const Machine& machine, const Machines& members) {
  App* const app = machine.app();
  if (app == nullptr) return "the app does not run";
  if (machine.state_file.rested || machine.state_file.rested_copies)
    return "it is not sure of its votes";
  const membership::MemberTable& table = app->group().table();
  if (table.catalogue().members().size() != members.size()) return "it lists other members";
  for (const Machine* other : members) {
    // A node that was slow stays demoted for a while, which keeps no queue from working.
    if (const auto reason =
            table.standings().of(other->id()).set(membership::Reason::slow, false).main_reason())
      return table.describe(other->id(), *reason);
    if (!table.metadata_config().is_voter(other->id())) return other->name + " has no vote";
  }
  for (const std::string_view queue : kQueues)
    if (const std::string why = unsettled_queue(*app, queue); !why.empty())
      return fmt::format("queue '{}' {}", queue, why);
  return "";
}

}  // namespace

void Operator::await(const char* invariant, const std::function<std::string()>& obstacle) {
  std::string why;
  const auto is_done = [&] {
    why = obstacle();
    return why.empty();
  };
  if (!site_.run_until(kPatienceMs, is_done)) throw Violation{invariant, why};
}

template <class Value>
Result<Value> Operator::run(
    Machine& machine, std::function<void(Process&, std::function<void(Result<Value>)>)> command) {
  const auto result = std::make_shared<std::optional<Result<Value>>>();
  command(*machine.process, [result](Result<Value> answer) { result->emplace(std::move(answer)); });
  machine.process->scheduler().want_turn();
  site_.run_until(kPatienceMs, [&] { return result->has_value(); });
  return result->value_or(make_error(Errc::timeout, machine.name + " does not end the command"));
}

void Operator::apply(const char* invariant, Machine& through, const metadata::Command& command) {
  await(invariant, [&]() -> std::string {
    if (through.app() == nullptr) return through.name + " does not run";
    const auto applied = run<void>(through, [&](Process& process, const auto& done) {
      process.member()->apply(command, done);
    });
    return applied ? "" : applied.error().text;
  });
}

void Operator::install() {
  const Machines all = site_.machines();
  for (Machine* machine : all) machine->start();
  for (const Machine* machine : all)
    await("cluster-forms",
          [&] { return machine->app() != nullptr ? "" : machine->name + " does not start"; });
  metadata::PutVhost vhost;
  vhost.def.name = "/";
  apply("cluster-forms", *all.front(), vhost);
  declare_queues(*all.front());
  await_whole(all);
}

void Operator::declare_queues(Machine& through) {
  for (const std::string_view name : kQueues) {
    if (through.app()->broker().catalogue().find_queue("/", name) != nullptr) continue;
    metadata::QueueDef def;
    def.vhost = "/";
    def.name = name;
    def.durable = true;
    def.type = name == kQueues.back() ? metadata::QueueType::classic : metadata::QueueType::quorum;
    def.arguments.set("x-queue-leader-locator", FieldValue(std::string("balanced")));
    apply("liveness", through, metadata::DeclareQueue{std::move(def)});
  }
}

std::size_t Operator::can_lose(Machine& asked) {
  const membership::MemberTable& table = asked.app()->group().table();
  const std::size_t metadata = membership::metadata_can_lose(table, table.standings()).nodes;
  membership::QueueLosses queues;
  for (const Machine* machine : site_.machines())
    if (machine->app() != nullptr && !site_.is_cut(asked, *machine))
      queues.add(membership::led_queues(machine->app()->group().table()).to_json());
  return std::min(metadata, queues.least(kQueues.size(), metadata).nodes);
}

bool Operator::can_lose_zone(Machine& asked, const std::string& zone) {
  const membership::MemberTable& table = asked.app()->group().table();
  const auto nodes = placement::zones_of(table.catalogue().members()).at(zone);
  std::size_t queues = 0;
  for (const Machine* machine : site_.machines())
    if (machine->app() != nullptr && !site_.is_cut(asked, *machine))
      queues += membership::led_queues_surviving(machine->app()->group().table(), nodes);
  return queues >= kQueues.size() &&
         membership::survival(table.metadata_config(), table.standings(),
                              membership::Ability::secure_metadata, nodes)
             .survives();
}

bool Operator::is_quorum_critical(const Machine& machine) {
  return !membership::quorum_critical_text(machine.app()->group().table()).empty();
}

bool Operator::stop(Machine& machine) {
  site_.world.trace("the operator stops {}", machine.name);
  const auto stopped = run<void>(
      machine, [](Process& process, const auto& done) { process.stop_app([done] { done({}); }); });
  if (!stopped) throw Violation{"stop-ends", stopped.error().text};
  const bool has_handed_over = machine.process->votes_left_behind() == 0;
  machine.kill();
  return has_handed_over;
}

bool Operator::drain(Machine& machine) {
  constexpr Millis kDrainMs = 15'000;
  site_.world.trace("the operator drains {}", machine.name);
  lifecycle::VoteHandOver& hand_over = machine.process->lifecycle().vote_hand_over();
  const auto noted = run<void>(machine, [&](Process&, const auto& done) {
    hand_over.about_to_rest([&machine, done](const Result<void>& written) {
      if (machine.app() != nullptr) machine.app()->maintenance().drain(0);
      machine.process->lifecycle().peer_status().tell_members(1'000,
                                                              [done, written] { done(written); });
    });
  });
  return noted && site_.run_until(kDrainMs, [&] {
    return machine.app() != nullptr && hand_over.groups_to_hand_over() == 0;
  });
}

Result<std::string> Operator::go_on_alone(Machine& machine) {
  site_.world.trace("the operator tells {} to go on alone", machine.name);
  return run<std::string>(machine, [](Process& process, const auto& done) {
    process.lifecycle().two_node_failover().go_on_alone(done);
  });
}

void Operator::force_boot(Machine& machine) {
  machine.kill();
  if (const auto may = membership::may_force_boot(machine.state_file); !may)
    throw Violation{"forced-boot-starts", may.error().text};
  machine.state_file.force_boot = true;
  machine.start();
}

void Operator::force_recover() {
  const Machines running =
      site_.machines([](const Machine& each) { return each.app() != nullptr; });
  for (const std::string_view name : kQueues) {
    const auto* def = running.at(0)->app()->broker().catalogue().find_queue("/", name);
    if (def == nullptr) continue;
    std::vector<server::CopyReport> copies;
    std::vector<std::string> holders;
    std::set<std::string> answered;
    for (const Machine* machine : running) {
      answered.insert(machine->name);
      if (def->still_has_copy(machine->id().value)) holders.push_back(machine->name);
      if (const auto copy = machine->app()->queue_groups().members().without_leader(def->uid))
        copies.push_back({machine->name, copy->end, copy->committed, copy->messages,
                          copy->rest.voters, copy->rest.gone.size(), copy->rest.lost});
    }
    const auto choice = server::choose_copy(copies, holders, answered);
    if (!choice || !choice->obstacle.empty()) continue;
    const Machine& chosen = **std::ranges::find(running, choice->copy->node, &Machine::name);
    if (chosen.app()->queue_groups().members().take_over(def->uid, choice->copy->end))
      site_.world.trace("queue '{}' goes on with the copy of {}", name, chosen.name);
  }
}

void Operator::force_reset(Machine& machine) {
  const auto reset = run<std::string>(machine, [](Process& process, const auto& done) {
    process.stop_app([&process, done] { process.operations().reset(true, done); });
  });
  if (!reset) throw Violation{"advice-works", reset.error().text};
}

void Operator::forget(Machine& through, const std::string& node_id) {
  const auto removed = run<void>(through, [&](Process& process, const auto& done) {
    process.lifecycle().member_changes().dismiss(node_id, done);
  });
  if (!removed) throw Violation{"advice-works", removed.error().text};
}

void Operator::expect_service(const char* invariant, const Machines& through,
                              std::span<const std::string_view> queues) {
  const std::uint64_t last = site_.history.published;
  for (const Machine* machine : through)
    for (const std::string_view queue : queues)
      await(invariant, [&] {
        const Client* client = machine->app() == nullptr ? nullptr : machine->app()->client();
        const bool is_served =
            machine->type.witness || (client != nullptr && client->has_confirm_after(queue, last));
        return is_served
                   ? ""
                   : fmt::format("queue '{}' confirms nothing through {}", queue, machine->name);
      });
  metadata::PutVhost vhost;
  vhost.def.name = fmt::format("v{}", site_.world.now());
  apply(invariant, *through.at(0), vhost);
}

void Operator::await_whole(const Machines& members) {
  await("cluster-becomes-whole", [&]() -> std::string {
    for (const Machine* machine : members)
      if (const std::string why = unsettled_member(*machine, members); !why.empty())
        return machine->name + ": " + why;
    return "";
  });
  expect_service("liveness", members);
}

void Operator::restart_and_read_all() {
  const Machines all = site_.machines();
  for (Machine* machine : all) machine->kill(true);
  for (Machine* machine : all) machine->start();
  const std::uint64_t last = site_.history.published;
  await_whole(all);
  const auto& unread = site_.history.unread;
  await("confirmed-comes", [&]() -> std::string {
    if (unread.empty() || unread.begin()->first > last) return "";
    std::string missing = fmt::format("queue '{}' lacks the confirmed message {}",
                                      unread.begin()->second, unread.begin()->first);
    if (App* app = all.front()->app()) app->client()->read();
    return missing;
  });
}

}  // namespace warren::simulation::whole_nodes
