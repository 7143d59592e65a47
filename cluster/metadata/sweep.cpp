#include "cluster/metadata/sweep.h"

#include <deque>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "cluster/metadata/applier.h"
#include "cluster/metadata/hash_exchange.h"

namespace warren::metadata {

namespace {

/// The listed member that the command removes if it succeeds, or 0.
std::uint64_t member_removed_by(const Catalogue& catalogue, const Command& command) {
  std::uint64_t id = 0;
  if (const auto* remove = std::get_if<RemoveMember>(&command)) id = remove->id;
  if (const auto* put = std::get_if<PutMember>(&command)) id = put->replaces;
  return catalogue.members().contains(id) ? id : 0;
}

const Remains* remains_in(const Catalogue& catalogue, const std::string& vhost) {
  const auto found = catalogue.remains().find(vhost);
  return found == catalogue.remains().end() ? nullptr : &found->second;
}

bool has_loose_bindings(const Catalogue& catalogue, const std::string& vhost,
                        const std::string& name, bool is_queue) {
  const Remains* remains = remains_in(catalogue, vhost);
  return remains != nullptr && remains->bindings_of.contains({name, is_queue});
}

bool is_deleted_vhost(const Catalogue& catalogue, const std::string& name) {
  const Remains* remains = remains_in(catalogue, name);
  return remains != nullptr && remains->vhost.has_value();
}

/// A visitor of commands. It has no default case, so that a new command cannot be overlooked.
class ObstacleSearch {
 public:
  using Found = std::optional<Obstacle>;
  explicit ObstacleSearch(const Catalogue& catalogue) : catalogue_(catalogue) {}

  Found operator()(const PutVhost& c) const {
    return anything_if(is_deleted_vhost(catalogue_, c.def.name));
  }
  Found operator()(const DeleteVhost& c) const { return anything_if(swept(c.name) != nullptr); }
  Found operator()(const DeclareExchange& c) const {
    if (has_loose_bindings(catalogue_, c.def.vhost, c.def.name, false)) return Obstacle{};
    return of_exchange(c.def.vhost, c.def.name);
  }
  Found operator()(const DeleteExchange& c) const {
    return c.if_unused ? of_bindings_from(c.vhost, c.name) : of_exchange(c.vhost, c.name);
  }
  Found operator()(const DeclareQueue& c) const {
    const QueueDef& def = c.def;
    if (const Found found = of_uid(def.uid)) return found;
    if (def.delays) return of_exchange(def.vhost, def.name);
    if (const Found found = of_queue(def.vhost, def.name)) return found;
    return anything_if(has_loose_bindings(catalogue_, def.vhost, def.name, true) ||
                       (def.uid < kOwnUids && seems_full(def.vhost)));
  }
  Found operator()(const DeleteQueue& c) const { return of_queue(c.vhost, c.name); }
  Found operator()(const Bind& c) const {
    if (const Found found = of_exchange(c.def.vhost, c.def.source)) return found;
    if (const Found found = of_ranks(c.def.vhost, c.def.source)) return found;
    return c.def.to_queue ? of_queue(c.def.vhost, c.def.destination)
                          : of_exchange(c.def.vhost, c.def.destination);
  }
  Found operator()(const Activate& c) const {
    return c.exchange ? of_exchange(c.vhost, c.name) : of_queue(c.vhost, c.name);
  }
  Found operator()(const ChangeReplica& c) const { return of_uid(c.uid); }
  Found operator()(const KeepStream& c) const { return of_uid(c.uid); }
  Found operator()(const PauseQueue& c) const { return of_uid(c.uid); }
  Found operator()(const AlterQueue& c) const { return of_uid(c.uid); }
  Found operator()(const NoteFormerUse& c) const { return of_uid(c.uid); }
  Found operator()(const PutMember& c) const {
    return anything_if(catalogue_.members().contains(c.replaces));
  }
  Found operator()(const RemoveMember&) const { return Obstacle{}; }
  Found operator()(const DropTransient& c) const { return anything_if(c.alone); }

  template <class Kind, class... Kinds>
  static constexpr bool kIsOneOf = (std::is_same_v<Kind, Kinds> || ...);
  /// The first two succeed whether or not their objects exist, and deletions commute.
  template <class Kind>
  requires kIsOneOf<Kind, DeleteQueues, Unbind, PutUser, DeleteUser, PutPermission,
                    DeletePermission, PutTopicPermission, DeleteTopicPermission, PutPolicy,
                    DeletePolicy, PutParameter, DeleteParameter, PutCluster, MarkMember,
                    ChangeClientState>
      Found operator()(const Kind&) const {
    return {};
  }

  Found of_exchange(const std::string& vhost, const std::string& name) const {
    const ExchangeDef* exchange = catalogue_.find_exchange(vhost, name);
    return exchange != nullptr && exchange->auto_delete ? of_bindings_from(vhost, name) : Found();
  }

 private:
  static Found anything_if(bool condition) { return condition ? Found(Obstacle{}) : Found(); }

  /// Returns the vhost if it exists and has remains.
  const Vhost* swept(const std::string& name) const {
    return remains_in(catalogue_, name) == nullptr ? nullptr : catalogue_.find_vhost(name);
  }

  bool seems_full(const std::string& name) const {
    const Vhost* vhost = swept(name);
    if (vhost == nullptr || remains_in(catalogue_, name)->queues.empty()) return false;
    const auto limit = vhost->def.limits.find("max-queues");
    return limit != vhost->def.limits.end() && limit->second >= 0 &&
           std::cmp_greater_equal(vhost->queues.size(), limit->second);
  }

  Found of_uid(QueueUid uid) const {
    const QueueDef* queue = catalogue_.find_queue(uid);
    if (queue == nullptr) return {};
    if (is_deleted(catalogue_, *queue)) return Obstacle{uid};
    return queue->delays ? of_exchange(queue->vhost, queue->name) : Found();
  }

  Found of_queue(const std::string& vhost_name, const std::string& name) const {
    const Vhost* vhost = swept(vhost_name);
    if (vhost == nullptr) return {};
    const auto at = vhost->queues.find(name);
    return at == vhost->queues.end() ? Found() : of_uid(at->second->uid);
  }

  /// The rank of a new binding depends on the others, and one to an auto-delete exchange may end in
  /// the sweep.
  Found of_ranks(const std::string& vhost_name, const std::string& source) const {
    const Vhost* vhost = swept(vhost_name);
    const ExchangeDef* exchange = catalogue_.find_exchange(vhost_name, source);
    if (vhost == nullptr || exchange == nullptr || !ranks_bindings(*exchange)) return {};
    for (auto at = vhost->bindings.lower_bound({source, "", false, "", ""});
         at != vhost->bindings.end() && at->first.source == source; ++at)
      if (!at->first.to_queue && of_exchange(vhost_name, at->first.destination)) return Obstacle{};
    return {};
  }

  /// There is no obstacle if the exchange has no logged binding, or if its first one will stay.
  /// A binding to an auto-delete exchange stays if that exchange does.
  Found of_bindings_from(const std::string& vhost_name, std::string source) const {
    constexpr int kChainMax = 8;
    const Vhost* vhost = swept(vhost_name);
    if (vhost == nullptr) return {};
    for (int links = 0; links < kChainMax; ++links) {
      auto at = vhost->bindings.lower_bound({source, "", false, "", ""});
      const auto is_from_source = [&] {
        return at != vhost->bindings.end() && at->first.source == source;
      };
      while (is_from_source() && is_own(catalogue_, at->second)) ++at;
      if (!is_from_source()) return {};
      const BindingKey& key = at->first;
      if (has_loose_bindings(catalogue_, vhost_name, key.destination, key.to_queue)) break;
      if (key.to_queue) return of_queue(vhost_name, key.destination);
      if (!vhost->exchanges.at(key.destination).auto_delete) return {};
      source = key.destination;
    }
    return Obstacle{};
  }

  const Catalogue& catalogue_;
};

}  // namespace

std::optional<Obstacle> find_obstacle(const Catalogue& catalogue, const Command& command) {
  if (!catalogue.is_sweeping()) return {};
  return std::visit(ObstacleSearch(catalogue), command);
}

bool may_end_in_sweep(const Catalogue& catalogue, const ExchangeDef& exchange) {
  return catalogue.is_sweeping() &&
         ObstacleSearch(catalogue).of_exchange(exchange.vhost, exchange.name).has_value();
}

bool has_remains_of(const Catalogue& catalogue, const Command& command) {
  if (const auto* exchange = std::get_if<DeleteExchange>(&command))
    return has_loose_bindings(catalogue, exchange->vhost, exchange->name, false);
  if (const auto* queue = std::get_if<DeleteQueue>(&command))
    return has_loose_bindings(catalogue, queue->vhost, queue->name, true);
  const auto* vhost = std::get_if<DeleteVhost>(&command);
  return vhost != nullptr && is_deleted_vhost(catalogue, vhost->name);
}

// ---- beginning ----------------------------------------------------------------------------------

Sweep::Sweep(Applier& applier) : applier_(applier), catalogue_(applier.c_) {}

void Sweep::delete_vhost(const std::string& name) {
  Remains& remains = catalogue_.remains_[name];
  remains.vhost = std::move(catalogue_.vhosts_.extract(name).mapped());
  remains.author = applier_.allowance_.author;
  free_in(name);
}

void Sweep::delete_transient_queues(std::uint64_t home) {
  DeleteQueues delays;
  for (const auto& [name, vhost] : catalogue_.vhosts_)
    for (const auto& [exchange, queue] : vhost.delays)
      if (queue->home == home && ends_with_its_node(queue)) delays.uids.push_back(queue->uid);
  (void)applier_(delays);
  for (auto& [vhost, uids] : catalogue_.queue_shares_.take_transient(home)) {
    if (!catalogue_.vhosts_.contains(vhost)) continue;
    while (!uids.empty() && has_room())
      (void)applier_(DeleteQueues{{uids.extract(uids.begin()).value()}});
    if (uids.empty()) continue;
    catalogue_.remains_[vhost].queues.push_back({std::move(uids), applier_.allowance_.author});
    applier_.out_.changed = true;
  }
}

void Sweep::anticipate(Catalogue& catalogue, const Command& command, const Author& author) {
  const std::uint64_t member = member_removed_by(catalogue, command);
  if (member == 0 || catalogue.member_walk_.member == member) return;
  Catalogue trial;  // Only the members decide whether the command succeeds.
  trial.members_ = catalogue.members_;
  if (trial.apply(command) && !trial.members_.contains(member))
    catalogue.member_walk_ = {member, 0, true, author};
}

// ---- freeing ------------------------------------------------------------------------------------

SweepStep Sweep::step(Catalogue& catalogue, std::int64_t parts, Obstacle first) {
  Applier applier(catalogue, {parts});
  Sweep(applier).free_some(first);
  return {applier.take(), std::move(applier.allowance_.author), parts - applier.allowance_.parts};
}

void Sweep::clear_way(const Command& command) {
  if (!catalogue_.is_sweeping()) return;
  Allowance of_command = std::exchange(applier_.allowance_, {});
  while (const auto obstacle = find_obstacle(catalogue_, command)) free_some(*obstacle);
  applier_.allowance_ = std::move(of_command);
}

bool Sweep::has_room() const { return applier_.allowance_.parts > 0; }

void Sweep::free_some(Obstacle first) {
  if (catalogue_.remains_.empty()) return walk_for_member();
  const std::string vhost = first.queue == 0 ? catalogue_.remains_.begin()->first
                                             : catalogue_.find_queue(first.queue)->vhost;
  if (first.queue == 0) return free_in(vhost);
  free_queue(first.queue);
  forget_if_empty(vhost);
}

void Sweep::free_in(const std::string& vhost) {
  Remains& remains = catalogue_.remains_.at(vhost);
  if (remains.vhost) {
    applier_.allowance_.author = remains.author;
    if (free_vhost(*remains.vhost)) remains.vhost.reset();
  } else if (!remains.bindings_of.empty()) {
    free_bindings(catalogue_.vhosts_.at(vhost), remains);
  } else {
    // A router removes its newest destinations fastest.
    for (const std::size_t sets = remains.queues.size();
         remains.queues.size() == sets && has_room();)
      free_queue(*remains.queues.front().uids.rbegin());
  }
  forget_if_empty(vhost);
}

void Sweep::forget_if_empty(const std::string& vhost) {
  const auto at = catalogue_.remains_.find(vhost);
  const Remains& remains = at->second;
  if (!remains.vhost && remains.bindings_of.empty() && remains.queues.empty())
    catalogue_.remains_.erase(at);
}

/// Returns true when the vhost is empty. Only its queues have effects of their own.
bool Sweep::free_vhost(Vhost& vhost) {
  for (auto* queues : {&vhost.queues, &vhost.delays})
    while (!queues->empty() && has_room()) applier_.erase_messages(*queues, queues->begin()->first);
  const auto free_rows = [this](auto& map) {
    for (; !map.empty() && has_room(); --applier_.allowance_.parts)
      applier_.erase_row(std::move(map.extract(map.begin()).mapped()));
  };
  free_rows(vhost.bindings);
  while (vhost.by_destination.size() > vhost.bindings.size())
    vhost.by_destination.erase(vhost.by_destination.begin());
  free_rows(vhost.exchanges);
  free_rows(vhost.policies);
  free_rows(vhost.operator_policies);
  ClientState& state = vhost.client_state;
  for (; state.begin() != state.end() && has_room(); --applier_.allowance_.parts) {
    const ClientStateEntry entry{vhost.def.name, state.begin()->first};
    state.erase(entry.key);
    applier_.erase_row(entry);
  }
  return has_room();
}

void Sweep::free_bindings(Vhost& vhost, Remains& remains) {
  const auto end = remains.bindings_of.extract(remains.bindings_of.begin());
  applier_.allowance_.author = end.mapped();
  std::deque<std::string> sources;
  applier_.erase_bindings_of(vhost, end.key().first, end.key().second, sources);
  applier_.sweep_auto_delete(vhost, std::move(sources));
}

void Sweep::free_queue(QueueUid uid) {
  const SharedQueueDef queue = catalogue_.queues_by_uid_.at(uid);
  Remains& remains = catalogue_.remains_.at(queue->vhost);
  if (remains.vhost) {
    applier_.allowance_.author = remains.author;
    return applier_.erase_messages(remains.vhost->map_of(queue), queue->name);
  }
  for (Remains::Queues& some : remains.queues)
    if (some.uids.erase(uid) != 0) applier_.allowance_.author = some.author;
  std::erase_if(remains.queues, [](const Remains::Queues& some) { return some.uids.empty(); });
  Vhost& vhost = catalogue_.vhosts_.at(queue->vhost);
  std::deque<std::string> sources;
  applier_.erase_queue(vhost, queue->name, sources);
  applier_.sweep_auto_delete(vhost, std::move(sources));
}

// ---- a member that is removed -------------------------------------------------------------------

void Sweep::walk_for_member() {
  auto& walk = catalogue_.member_walk_;
  if (walk.author) applier_.allowance_.author = walk.author;
  for (; walk.is_under_way && has_room(); --applier_.allowance_.parts) {
    const auto at = catalogue_.queues_by_uid_.upper_bound(walk.last);
    walk.is_under_way = at != catalogue_.queues_by_uid_.end();
    if (!walk.is_under_way) return;
    walk.last = at->first;
    applier_.take_member_from(at->second, walk.member);
  }
}

void Sweep::finish_member(std::uint64_t member) {
  if (catalogue_.member_walk_.member != member) catalogue_.member_walk_ = {member, 0, true};
  applier_.allowance_.parts = Allowance().parts;
  walk_for_member();
  catalogue_.member_walk_ = {};
}

}  // namespace warren::metadata
