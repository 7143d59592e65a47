#include "cluster/metadata/catalogue.h"

#include "cluster/metadata/applier.h"
#include "cluster/metadata/sweep.h"

#include <fmt/format.h>

#include <algorithm>
#include <type_traits>

namespace warren::metadata {

BindingKey binding_key(const BindingDef& def) {
  return {def.source, def.destination, def.to_queue, def.routing_key, def.arguments.encode()};
}

// ---- applying -----------------------------------------------------------------------------------

Result<Applied> Catalogue::apply(const Command& command, Allowance allowance) {
  return std::visit([&]<class One>(const One& one) -> Result<Applied> {
    if constexpr (std::is_same_v<One, ChangeClientState>) {
      const auto vhost = vhosts_.find(one.vhost);
      return apply_client_state(vhost == vhosts_.end() ? nullptr : &vhost->second, one);
    } else {
      Applier applier(*this, std::move(allowance));
      Sweep(applier).clear_way(command);
      if (auto done = applier(one); !done) return done.error();
      return applier.take();
    }
  }, command);
}

void Applier::put_row(RowObject object) {
  std::string key = row_key(object);
  out_.rows.push_back({std::move(key), row_value(object)});
}

void Applier::erase_row(const RowObject& object) {
  out_.rows.push_back({row_key(object), std::nullopt});
}

Vhost* Applier::find_vhost(std::string_view name) {
  const auto at = c_.vhosts_.find(name);
  return at == c_.vhosts_.end() ? nullptr : &at->second;
}

Result<Vhost*> Applier::require_vhost(std::string_view name) {
  if (Vhost* vhost = find_vhost(name)) return vhost;
  return make_error(Errc::not_found, fmt::format("no vhost '{}'", name));
}

// ---- reading ------------------------------------------------------------------------------------

namespace {

template <class Map, class Key>
const typename Map::mapped_type* find_in(const Map& map, const Key& key) {
  const auto at = map.find(key);
  return at == map.end() ? nullptr : &at->second;
}

const QueueDef* def_of(const SharedQueueDef* kept) { return kept == nullptr ? nullptr : &**kept; }

}  // namespace

const Vhost* Catalogue::find_vhost(std::string_view name) const { return find_in(vhosts_, name); }

const ExchangeDef* Catalogue::find_exchange(std::string_view vhost, std::string_view name) const {
  const Vhost* in = find_vhost(vhost);
  return in == nullptr ? nullptr : find_in(in->exchanges, name);
}

const QueueDef* Catalogue::find_queue(std::string_view vhost, std::string_view name) const {
  const Vhost* in = find_vhost(vhost);
  const QueueDef* queue = in == nullptr ? nullptr : def_of(find_in(in->queues, name));
  return queue == nullptr || is_deleted(*this, *queue) ? nullptr : queue;
}

bool is_own(const Catalogue& catalogue, const BindingDef& binding) {
  const QueueDef* queue = binding.to_queue ? catalogue.find_queue(binding.vhost, binding.destination) : nullptr;
  return queue != nullptr && queue->own;
}

bool Remains::has_queue(QueueUid uid) const {
  return std::ranges::any_of(queues, [uid](const Queues& some) { return some.uids.contains(uid); });
}

bool is_deleted(const Catalogue& catalogue, const QueueDef& queue) {
  const Remains* remains = find_in(catalogue.remains(), queue.vhost);
  return remains != nullptr && (remains->vhost || remains->has_queue(queue.uid));
}

bool is_deleted(const Catalogue& catalogue, const BindingDef& binding) {
  if (!catalogue.remains().contains(binding.vhost)) return false;
  if (catalogue.find_exchange(binding.vhost, binding.source) == nullptr) return true;
  return binding.to_queue ? catalogue.find_queue(binding.vhost, binding.destination) == nullptr
                          : catalogue.find_exchange(binding.vhost, binding.destination) == nullptr;
}

std::size_t count_queues(const Catalogue& catalogue, const Vhost& vhost) {
  std::size_t count = vhost.queues.size();
  if (const Remains* remains = find_in(catalogue.remains(), vhost.def.name))
    for (const Remains::Queues& some : remains->queues) count -= some.uids.size();
  return count;
}

std::size_t count_queues(const Catalogue& catalogue) {
  std::size_t count = catalogue.queue_count();
  for (const auto& [name, remains] : catalogue.remains()) {
    if (remains.vhost) count -= remains.vhost->queues.size() + remains.vhost->delays.size();
    for (const Remains::Queues& some : remains.queues) count -= some.uids.size();
  }
  return count;
}

const QueueDef* Catalogue::find_queue(QueueUid uid) const {
  return def_of(find_in(queues_by_uid_, uid));
}

const QueueDef* Catalogue::find_delay(std::string_view vhost, std::string_view exchange) const {
  const Vhost* in = find_vhost(vhost);
  return in == nullptr ? nullptr : def_of(find_in(in->delays, exchange));
}

bool Catalogue::has_flag(Feature flag) const { return has_feature(cluster_.flags, flag); }

const MemberDef* Catalogue::find_member(std::uint64_t id) const {
  const auto at = members_.find(id);
  return at == members_.end() ? nullptr : &at->second;
}

const MemberDef* Catalogue::find_member(std::string_view name) const {
  for (const auto& [id, member] : members_)
    if (member.name == name) return &member;
  return nullptr;
}

const UserDef* Catalogue::find_user(std::string_view name) const { return find_in(users_, name); }

const PermissionDef* Catalogue::find_permission(std::string_view user,
                                                std::string_view vhost) const {
  const auto at = permissions_.find({std::string(vhost), std::string(user)});
  return at == permissions_.end() ? nullptr : &at->second;
}

const TopicPermissionDef* Catalogue::find_topic_permission(std::string_view user,
                                                           std::string_view vhost,
                                                           std::string_view exchange) const {
  const auto* list = find_in(topic_permissions_, user);
  if (list == nullptr) return nullptr;
  const auto at = std::find_if(list->begin(), list->end(), [&](const TopicPermissionDef& p) {
    return p.vhost == vhost && p.exchange == exchange;
  });
  return at == list->end() ? nullptr : &*at;
}

std::vector<PermissionDef> Catalogue::permissions() const {
  std::vector<PermissionDef> out;
  for (const auto& [key, permission] : permissions_) out.push_back(permission);
  return out;
}

std::vector<TopicPermissionDef> Catalogue::topic_permissions() const {
  std::vector<TopicPermissionDef> out;
  for (const auto& [user, list] : topic_permissions_)
    out.insert(out.end(), list.begin(), list.end());
  return out;
}

const ParameterDef* find_parameter(const Catalogue& catalogue, const std::string& vhost,
                                   const std::string& component, const std::string& name) {
  const auto group = catalogue.parameters_.find({vhost, component});
  if (group == catalogue.parameters_.end()) return nullptr;
  const auto found = group->second.find(name);
  return found == group->second.end() ? nullptr : &found->second;
}

const ParameterDef* find_global_parameter(const Catalogue& catalogue, const std::string& name) {
  return find_parameter(catalogue, "", "", name);
}

const std::map<std::string, ParameterDef>& Catalogue::global_parameters() const {
  static const std::map<std::string, ParameterDef> none;
  const auto group = parameters_.find({});
  return group == parameters_.end() ? none : group->second;
}

std::vector<ParameterDef> Catalogue::parameters() const {
  std::vector<ParameterDef> out;
  for (const auto& [key, group] : parameters_)
    for (const auto& [name, parameter] : group) out.push_back(parameter);
  return out;
}

std::vector<BindingDef> Catalogue::bindings_to(std::string_view vhost, std::string_view destination,
                                               bool to_queue) const {
  std::vector<BindingDef> out;
  const Vhost* in = find_vhost(vhost);
  if (in == nullptr) return out;
  for (auto at = in->by_destination.lower_bound({std::string(destination), to_queue, "", "", ""});
       at != in->by_destination.end() && at->destination == destination &&
       at->to_queue == to_queue;
       ++at)
    out.push_back(in->bindings.at(
        {at->source, at->destination, at->to_queue, at->routing_key, at->arguments}));
  std::erase_if(out, [this](const BindingDef& binding) { return is_deleted(*this, binding); });
  return out;
}

std::vector<BindingDef> Catalogue::bindings_from(std::string_view vhost,
                                                 std::string_view source) const {
  std::vector<BindingDef> out;
  const Vhost* in = find_vhost(vhost);
  if (in == nullptr) return out;
  for (auto at = in->bindings.lower_bound({std::string(source), "", false, "", ""});
       at != in->bindings.end() && at->first.source == source; ++at)
    if (!is_deleted(*this, at->second)) out.push_back(at->second);
  return out;
}

bool Catalogue::operator==(const Catalogue& other) const {
  return vhosts_ == other.vhosts_ && users_ == other.users_ && permissions_ == other.permissions_ &&
         topic_permissions_ == other.topic_permissions_ && parameters_ == other.parameters_ &&
         queues_by_uid_ == other.queues_by_uid_ && cluster_ == other.cluster_ &&
         members_ == other.members_;
}

// ---- invariants ---------------------------------------------------------------------------------

namespace {

std::optional<std::string> check_vhost(const std::string& name, const Vhost& vhost) {
  if (vhost.def.name != name) return "vhost '" + name + "' has no definition of its own";
  if (!vhost.exchanges.contains("")) return "vhost '" + name + "' has no default exchange";
  if (vhost.by_destination.size() != vhost.bindings.size())
    return "vhost '" + name + "': the index of bindings by destination has another size";
  for (const auto& [key, def] : vhost.bindings) {
    if (binding_key(def) != key) return "binding of '" + key.source + "' under a foreign key";
    if (!vhost.exchanges.contains(key.source))
      return "binding from missing exchange '" + key.source + "'";
    const bool reaches = key.to_queue ? vhost.queues.contains(key.destination)
                                      : vhost.exchanges.contains(key.destination);
    if (!reaches) return "binding to missing '" + key.destination + "'";
    if (!vhost.by_destination.contains(
            {key.destination, key.to_queue, key.source, key.routing_key, key.arguments}))
      return "binding to '" + key.destination + "' is not indexed";
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::string> Catalogue::check_invariants() const {
  if (is_sweeping()) {
    Catalogue swept = *this;
    while (swept.is_sweeping()) Sweep::step(swept, Allowance().parts);
    return swept.check_invariants();
  }
  std::size_t queues = 0;
  QueueCountsByMember shares;
  for (const auto& [name, vhost] : vhosts_) {
    if (auto broken = check_vhost(name, vhost)) return broken;
    queues += vhost.queues.size() + vhost.delays.size();
    std::optional<std::string> broken;
    vhost.each_queue([&, &vhost = vhost](const QueueDef& queue) {
      shares.add(queue);
      if (find_queue(queue.uid) != &queue) broken = "queue '" + queue.name + "' is not found by its uid";
      if (queue.uid >= next_uid_ && queue.uid < kOwnUids) broken = "queue '" + queue.name + "' has a uid not yet given out";
      if (queue.delays && !vhost.exchanges.contains(queue.name))
        broken = "messages of the missing exchange '" + queue.name + "' are held back";
    });
    if (broken) return broken;
  }
  if (queues != queues_by_uid_.size()) return "a uid names no queue";
  if (shares != queue_shares_) return "the members' shares of queues are counted wrongly";
  if (next_uid_ > reserved_uid_) return "more uids given out than reserved";
  for (const auto& [key, permission] : permissions_)
    if (!vhosts_.contains(key.first) || !users_.contains(key.second))
      return "permission of '" + key.second + "' on '" + key.first + "' without its objects";
  for (const auto& [user, list] : topic_permissions_)
    if (list.empty() || !users_.contains(user)) return "topic permissions without user " + user;
  std::set<std::string_view> names;
  bool disc = members_.empty();
  for (const auto& [id, member] : members_) {
    if (member.id != id || id == 0) return "member '" + member.name + "' under a foreign id";
    if (!names.insert(member.name).second) return "two members are called '" + member.name + "'";
    disc = disc || !member.ram;
  }
  if (!disc) return "a cluster without a disc node";
  for (const auto& [key, group] : parameters_)
    if (group.empty() || (!key.first.empty() && !vhosts_.contains(key.first)))
      return "parameters without vhost '" + key.first + "'";
  return std::nullopt;
}

}  // namespace warren::metadata
