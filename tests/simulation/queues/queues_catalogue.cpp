// The founding of the cluster, the changes that the world proposes to its catalogue, and the newest
// catalogue that any node has.

#include <algorithm>
#include <optional>
#include <utility>

#include "node/broker/policies/queue_arguments.h"
#include "tests/simulation/queues/queue_witness.h"
#include "tests/simulation/queues/queues.h"
#include "tests/simulation/whole_nodes/operator.h"

namespace warren::simulation {

void Queues::found_cluster() {
  for (const auto& host : hosts_) host->start();
  whole_nodes::Operator(site_).await("cluster-forms", [this]() -> std::string {
    const whole_nodes::Machines members = site_.machines();
    for (const whole_nodes::Machine* machine : members)
      if (machine->app() == nullptr || machine->state_file.members.size() != members.size() ||
          machine->app()->group().config().voters.size() != members.size())
        return machine->name + " does not count all members";
    for (const whole_nodes::Machine* machine : members)
      if (!machine->zone.empty() && catalogue_.find_member(machine->id().value)->tags.empty())
        return machine->name + " has no zone";
    return "";
  });
  for (const auto& host : hosts_) host->may_rejoin = false;
}

void Queues::number_to_ids(metadata::QueueDef& def) const {
  for (std::uint64_t& place : def.replicas) place = hosts_[place - 1]->id.value;
  def.home = def.replicas.front();
}

/// The metadata gives each declaration the next uid. Queues that are deleted at once therefore take
/// the uids that this world leaves out.
void Queues::install(std::vector<metadata::Command> first) {
  std::vector<metadata::Command> commands;
  metadata::QueueDef filler;
  filler.vhost = "/";
  filler.name = "filler";
  filler.durable = false;
  filler.home = hosts_.front()->id.value;
  QueueUid next = catalogue_.next_uid();
  for (metadata::Command& command : first) {
    if (auto* declare = std::get_if<metadata::DeclareQueue>(&command)) {
      if (witness_) Witness::place(declare->def);
      number_to_ids(declare->def);
      while (next++ < declare->def.uid) {
        commands.emplace_back(metadata::DeclareQueue{filler});
        commands.emplace_back(metadata::DeleteQueue{filler.vhost, filler.name});
      }
    }
    commands.push_back(std::move(command));
  }
  const auto outcome = std::make_shared<std::optional<Result<void>>>();
  hosts_.front()->app->group().propose(
      commands, [outcome](const std::vector<Result<void>>& results) { *outcome = results.back(); });
  while (!*outcome) world_.run(world_.now() + 500);
  if (!**outcome) throw Violation{"cluster-forms", (*outcome)->error().text};
  is_installed_ = true;
  for (const auto& host : hosts_)
    if (host->app != nullptr) host->after_turn();
}

void Queues::propose(std::vector<metadata::Command> commands, std::function<void()> on_success) {
  Host* const through = host_with_majority();
  if (through == nullptr) return;
  on(*through, [through, commands = std::move(commands), on_success = std::move(on_success)] {
    through->app->group().propose(commands, [on_success](const std::vector<Result<void>>& results) {
      if (on_success && results.back()) on_success();
    });
  });
}

void Queues::follow_catalogue(const Host& host) {
  const raft::Core* core = host.replica->core(replica::kMetadataGroup);
  if (core == nullptr || core->applied_index() < catalogue_index_) return;
  if (core->applied_index() == catalogue_index_ && !catalogue_.is_sweeping()) return;
  catalogue_index_ = core->applied_index();
  const metadata::Catalogue before = std::exchange(catalogue_, host.broker->catalogue());
  follow_passing_queue();
  for (const auto& [uid, truth] : truths_) {
    const metadata::QueueDef *was = before.find_queue(uid), *def = catalogue_.find_queue(uid);
    if (def == nullptr && was != nullptr) truth->deleted();
    if (def == nullptr || def->type != metadata::QueueType::classic) continue;
    const bool loses_copy = was != nullptr && !std::ranges::all_of(was->replicas, [def](auto id) {
                              return def->has_copy(id);
                            });
    if (def->replicas.size() < 2 || loses_copy || forced_boots_) lone_.insert(uid);
  }
  if (witness_) witness_->on_catalogue_changed(before);
}

void Queues::follow_passing_queue() {
  const metadata::QueueDef* def = catalogue_.find_queue("/", "passing");
  if (std::exchange(passing_, def == nullptr ? 0 : def->uid) == passing_ || def == nullptr) return;
  if (def->uid <= truths_.rbegin()->first)
    throw Violation{"uids-grow", fmt::format("a new queue has the uid {}", def->uid)};
  world_.trace("q{} is declared with {} copies{}", def->uid, def->copies,
               def->type == metadata::QueueType::classic ? ", classic" : "");
  truths_[passing_] = std::make_shared<QueueTruth>(world_, *def, false);
  expires_ = broker::integer_argument(def->arguments, "x-expires").value_or(0);
}

Queues::Host* Queues::host_of(NodeId id) const {
  const auto found = std::ranges::find(hosts_, id, [](const auto& host) { return host->id; });
  return found == hosts_.end() ? nullptr : found->get();
}

Queues::Host* Queues::anybody() const {
  const auto found = std::ranges::find_if(
      hosts_, [](const auto& host) { return host->up() && !host->is_witness(); });
  return found == hosts_.end() ? nullptr : found->get();
}

Queues::Host* Queues::host_with_majority() const {
  const std::size_t first = world_.prng.below(hosts_.size());
  for (std::size_t n = 0; n < hosts_.size(); ++n) {
    Host& host = *hosts_[(first + n) % hosts_.size()];
    if (host.has_majority() && host.app->group().leader() != raft::kNoNode) return &host;
  }
  return nullptr;
}

const raft::Config* Queues::settled_members(QueueUid uid) {
  const Host* leader = leader_of(uid);
  const raft::Core* core = leader == nullptr ? nullptr : leader->replica->core(uid);
  return core == nullptr || core->config_pending() || core->config().joint() ? nullptr
                                                                             : &core->config();
}

void Queues::forget(const std::string& node_id) {
  Host* const through = host_with_majority();
  if (through == nullptr) return;
  world_.trace("n{} forgets n{}", through->id.value, membership::member_number(node_id));
  on(*through, [this, through, node_id] {
    through->machine.process->lifecycle().member_changes().dismiss(
        node_id, [this](const Result<void>& removed) {
          if (!removed) world_.trace("the removal fails: {}", removed.error().text);
        });
  });
}

}  // namespace warren::simulation
