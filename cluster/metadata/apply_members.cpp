// The cluster's own name and its nodes.

#include "cluster/metadata/applier.h"
#include "cluster/metadata/former_rules.h"
#include "cluster/metadata/sweep.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>


namespace warren::metadata {

namespace {

/// The member as the command leaves it. New tags must not bring back a member that was removed, or
/// undo a change of its name or type.
Result<MemberDef> member_after(const Catalogue& catalogue, const PutMember& command) {
  MemberDef def = command.def;
  if (def.id == 0 || def.node_id.size() != 16 || def.name.empty())
    return make_error(Errc::invalid_argument, "a member needs an id and a name");
  const MemberDef* listed = catalogue.find_member(def.id);
  if (!command.tags_only) {
    def.tags = listed == nullptr ? decltype(def.tags)() : listed->tags;
    return def;
  }
  if (listed == nullptr)
    return make_error(Errc::not_found, "not_a_cluster_node: the node is not a member of this cluster");
  def = *listed;
  def.tags = command.def.tags;
  return def;
}

/// Would the cluster have a disc node without these two?
bool disc_node_left(const std::map<std::uint64_t, MemberDef>& members, std::uint64_t without,
                    std::uint64_t and_without) {
  return std::any_of(members.begin(), members.end(), [&](const auto& entry) {
    return entry.second.holds_copies() && entry.first != without && entry.first != and_without;
  });
}

/// PutMember does not change the role of a witness, nor the record of who is in sync.
MemberDef with_record_of(const MemberDef* known, MemberDef def) {
  if (known != nullptr) def.witness = known->witness;
  def.out_marks = known == nullptr ? decltype(def.out_marks)() : known->out_marks;
  return def;
}

/// A node that gets the second copy of a queue may still have an outdated one that was removed
/// earlier. It must not go on alone with that, so it is out of sync until the other node has checked it.
MemberDef with_new_copy(MemberDef member, const QueueDef& queue, const Members& members) {
  if (queue.replicas.size() == 1 && !queue.founders.empty() && has_witness(members))
    member.out_marks[queue.replicas.front()] = kUncheckedToken;
  return member;
}

bool has(const std::vector<std::uint64_t>& members, std::uint64_t id) {
  return std::find(members.begin(), members.end(), id) != members.end();
}

auto is(std::uint64_t member) {
  return [member](std::uint64_t id) { return id == member; };
}

Result<ClusterDef> merged(const ClusterDef& known, ClusterDef wanted) {
  if (wanted.id.empty() && wanted.name.empty() && wanted.flags.empty() && wanted.site.revision != 0) {
    auto site = site_after(known.site, std::move(wanted.site));
    if (!site) return site.error();
    return ClusterDef{known.id, known.name, known.flags, std::move(*site), known.level, known.level_chosen};
  }
  wanted.site = known.site;
  if (wanted.id.empty()) wanted.id = known.id;
  if (!known.id.empty() && wanted.id != known.id)
    return make_error(Errc::conflict, "the cluster has another id already");
  if (wanted.name.empty() && (!wanted.flags.empty() || wanted.level_chosen)) wanted.name = known.name;
  if (wanted.name.empty()) return make_error(Errc::invalid_argument, "a cluster needs a name");
  std::set<std::string> flags(known.flags.begin(), known.flags.end());
  flags.insert(wanted.flags.begin(), wanted.flags.end());
  wanted.flags.assign(flags.begin(), flags.end());
  if (auto allowed = check_chosen_level(wanted); !allowed) return allowed.error();
  if (!wanted.level_chosen && known.level_chosen) wanted.choose_level(known.level);
  return wanted;
}

/// False: it has no copy anyway.
bool take_copy(QueueDef& queue, std::uint64_t member) {
  if (!has(queue.replicas, member)) return false;
  if (queue.founders.empty()) queue.founders = queue.replicas;
  std::erase(queue.replicas, member);
  queue.joined.erase_if(is(member));
  queue.leaving.push_back(member);
  if (queue.home == member && !queue.replicas.empty()) queue.home = queue.replicas.front();
  return true;
}

}  // namespace

/// A queue with several copies lives on without the member. One of which it had the last copy is deleted.
void Applier::take_member_from(const QueueDef& known, std::uint64_t member) {
  if (known.moves() ? known.replicas == std::vector{member} : known.home == member) {
    (*this)(DeleteQueues{{known.uid}});
  } else if (known.still_has_copy(member)) {
    QueueDef& queue = c_.edit(find_vhost(known.vhost)->map_of(known).find(known.name)->second);
    const QueueCountsByMember::Change change(c_.queue_shares_, queue);
    take_copy(queue, member);
    queue.leaving.erase_if(is(member));
    put_row(queue);
  }
}

Result<void> Applier::operator()(const PutCluster& command) {
  auto wanted = merged(c_.cluster_, command.def);
  if (!wanted) return wanted.error();
  if (*wanted == c_.cluster_) return {};
  c_.cluster_ = std::move(*wanted);
  put_row(c_.cluster_);
  effect(MembersChanged{});
  return {};
}

Result<void> Applier::operator()(const PutMember& command) {
  const Result<MemberDef> after = member_after(c_, command);
  if (!after) return after.error();
  const MemberDef& def = *after;
  if (const MemberDef* same_name = c_.find_member(std::string_view(def.name));
      same_name != nullptr && same_name->id != def.id && same_name->id != command.replaces)
    return make_error(Errc::already_exists,
                      fmt::format("inconsistent_cluster: another node is a member as '{}'", def.name));
  if (!def.holds_copies() && !disc_node_left(c_.members_, def.id, command.replaces))
    return make_error(Errc::conflict, fmt::format("resetting_only_disc_node: '{}' is the only disc node "
                                                  "of the cluster", def.name));
  const auto before = witnessed_nodes(c_.members_);
  if (command.replaces != def.id && c_.members_.contains(command.replaces)) erase_member(command.replaces);
  put_member(with_record_of(c_.find_member(def.id), def));
  for (const MemberDef& member : marks_after_change(c_.members_, before)) put_member(member);
  return {};
}

Result<void> Applier::operator()(const MarkMember& command) {
  const auto member = marked(c_.members_, command);
  if (!member) return member.error();
  put_member(*member);
  return {};
}

void Applier::put_member(const MemberDef& def) {
  if (std::exchange(c_.members_[def.id], def) == def) return;
  put_row(def);
  effect(MembersChanged{});
}

void Applier::erase_member(std::uint64_t id) {
  Sweep(*this).finish_member(id);
  erase_row(c_.members_.at(id));
  c_.members_.erase(id);
  effect(MembersChanged{});
}

Result<void> Applier::operator()(const RemoveMember& command) {
  const auto at = c_.members_.find(command.id);
  if (at == c_.members_.end())
    return make_error(Errc::not_found, "not_a_cluster_node: the node is not a member of this cluster");
  if (!disc_node_left(c_.members_, command.id, 0))
    return make_error(Errc::conflict, fmt::format("resetting_only_disc_node: '{}' is the only disc node "
                                                  "of the cluster", at->second.name));
  const auto before = witnessed_nodes(c_.members_);
  erase_member(command.id);
  for (const MemberDef& member : marks_after_change(c_.members_, before)) put_member(member);
  return {};
}

Result<void> Applier::operator()(const ChangeReplica& command) {
  const QueueDef* known = c_.find_queue(command.uid);
  if (known == nullptr) return make_error(Errc::not_found, "no such queue");
  const std::string vhost = known->vhost, name = known->name;
  SharedQueueDef& kept = find_vhost(vhost)->map_of(*known).find(name)->second;
  QueueDef& queue = c_.edit(kept);
  const QueueCountsByMember::Change change(c_.queue_shares_, queue);
  if (command.what == ChangeReplica::What::begin) {
    if (queue.moves()) return {};
    if (!queue.durable || queue.exclusive || queue.home != command.member)
      return make_error(Errc::conflict, fmt::format("queue '{}' in vhost '{}' has no copy on that node", name, vhost));
    queue.replicas = {command.member};
    queue.copies = std::max(command.copies, 1U);
    put_row(queue);
    effect(QueuePut{kept});
    return {};
  }
  if (!queue.moves())
    return make_error(Errc::conflict, fmt::format("queue '{}' in vhost '{}' has one copy, which cannot be moved", name, vhost));
  switch (command.what) {
    case ChangeReplica::What::add: {
      const auto member = c_.members_.find(command.member);
      if (member == c_.members_.end() || !member->second.holds_copies())
        return make_error(Errc::invalid_argument, "copies of queues must be on disc nodes of the cluster");
      if (has(queue.replicas, command.member)) return {};
      put_member(with_new_copy(member->second, queue, c_.members_));
      if (queue.founders.empty()) queue.founders = queue.replicas;
      queue.leaving.erase_if(is(command.member));
      queue.replicas.push_back(command.member);
      queue.joined.push_back(command.member);
      queue.copies = std::max(queue.copies, static_cast<std::uint32_t>(queue.replicas.size()));
      break;
    }
    case ChangeReplica::What::remove:
      if (queue.replicas == std::vector{command.member}) return make_error(Errc::conflict, "last_node");
      if (!take_copy(queue, command.member)) return {};
      // An alteration may want still fewer.
      if (queue.revision == 0 || queue.copies > queue.replicas.size())
        queue.copies = static_cast<std::uint32_t>(queue.replicas.size());
      break;
    case ChangeReplica::What::begin: break;  // done above
    case ChangeReplica::What::gone:
      if (queue.leaving.erase_if(is(command.member)) == 0) return {};  // it is wanted again, or known to have gone
      break;
  }
  put_row(queue);
  effect(QueuePut{kept});
  return {};
}

Result<void> Applier::change_queue(QueueUid uid, const std::function<void(QueueDef&)>& change) {
  const QueueDef* known = c_.find_queue(uid);
  if (known == nullptr) return make_error(Errc::not_found, "no such queue");
  SharedQueueDef& kept = find_vhost(known->vhost)->map_of(*known).find(known->name)->second;
  QueueDef& queue = c_.edit(kept);
  change(queue);
  put_row(queue);
  effect(QueuePut{kept});
  return {};
}

Result<void> Applier::operator()(const KeepStream& command) {
  const QueueDef* known = c_.find_queue(command.uid);
  if (known != nullptr && (known->type != QueueType::stream || command.ms < 0))
    return make_error(Errc::invalid_argument, "only streams keep messages for a time");
  return change_queue(command.uid, [&](QueueDef& queue) { queue.kept_ms = command.ms; });
}

Result<void> Applier::operator()(const PauseQueue& command) {
  return change_queue(command.uid, [&](QueueDef& queue) { queue.paused = command.paused; });
}

Result<void> Applier::operator()(const DropTransient& command) {
  if (command.home == 0) return make_error(Errc::invalid_argument, "the node of the queues is missing");
  if (command.alone) allowance_ = {};  // The node is starting.
  Sweep(*this).delete_transient_queues(command.home);
  if (!command.alone) return {};
  for (auto& [name, vhost] : c_.vhosts_) {
    std::vector<std::string> transient;
    for (const auto& [exchange_name, exchange] : vhost.exchanges)
      if (!exchange.durable) transient.push_back(exchange_name);
    std::deque<std::string> sources;
    for (const std::string& exchange_name : transient) erase_exchange(vhost, exchange_name, sources);
    sweep_auto_delete(vhost, std::move(sources));
  }
  return {};
}

}  // namespace warren::metadata
