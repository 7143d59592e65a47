#include "cluster/membership/recovery.h"

#include "cluster/membership/survivor.h"
#include "cluster/raft/quorum.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

namespace warren::membership {

namespace {

std::string names_of(const std::vector<metadata::MemberDef>& members) {
  std::string out;
  for (const auto& member : members) out += (out.empty() ? "" : ", ") + member.name;
  return out;
}

/// A node with a former id of this cluster has not heard of the change yet.
bool is_of_this_cluster(const LocalState& self, const NodeView& view) {
  return view.cluster_id == self.cluster_id || std::ranges::count(self.formerly, view.cluster_id) != 0;
}

/// The answer that the member gave as itself, as a part of our cluster; null when it gave none.
const NodeView* view_of(const LocalState& self, const metadata::MemberDef& member,
                        const std::vector<PeerAnswer>& answers) {
  if (std::ranges::count(self.left_behind, member.node_id) != 0) return nullptr;
  for (const PeerAnswer& answer : answers)
    if (answer.view && answer.view->node_id == member.node_id && is_of_this_cluster(self, *answer.view))
      return &*answer.view;
  return nullptr;
}

/// A disc node that answers, and its copy of the metadata.
struct Voice {
  const metadata::MemberDef* member;
  const MetadataCopy* copy;
};

std::string must_be_started(const std::string& node, const char* why) {
  return fmt::format("this node waits for {0}, which {1}, but whose broker is not started. Type 'rabbitmqctl -n {0} "
                     "start_app', or end its process to go on without it", node, why);
}

std::string take_over_text(const Recovery& plan, const std::string& self_name) {
  return fmt::format("{}, without {}. Changes that had reached only the removed nodes are lost, and so are queues and "
                     "messages stored only there. The cluster refuses those nodes from now on. To use such a node "
                     "again, type 'rabbitmqctl force_boot' on its host and start it: it joins {} as a new member, and "
                     "keeps its store aside",
                     plan.survivors.size() == 1 ? "THIS NODE GOES ON ALONE"
                                                : "THE CLUSTER GOES ON WITH " + names_of(plan.survivors),
                     names_of(plan.removed), self_name);
}

}  // namespace

Result<void> may_force_boot(const LocalState& self) {
  if (self.alone()) return {};
  if (self.witness)
    return make_error(Errc::conflict, "cannot_force_boot: a witness has no messages to go on with; do this on a disc "
                                      "node, or 'rabbitmqctl force_reset' this one");
  if (self.ram)
    return make_error(Errc::conflict, "cannot_force_boot: a RAM node has no copy of the metadata to start from; "
                                      "do this on a disc node");
  if (!self.synced)
    return make_error(Errc::conflict, "cannot_force_boot: this node joined, but never received the metadata; do "
                                      "this on another disc node, or 'rabbitmqctl force_reset' this one");
  return {};
}

Result<metadata::MemberDef> may_forget_offline(const LocalState& self, const std::string& self_name,
                                               const std::string& name) {
  auto member = may_forget(self.members, self_name, name, false);
  if (!member) return member;
  if (auto may = may_force_boot(self); !may) return may.error();
  return member;
}

bool has_leader(const LocalState& self, const std::vector<PeerAnswer>& answers) {
  return std::ranges::any_of(answers, [&](const PeerAnswer& answer) {
    if (!answer.view || answer.view->cluster_id != self.cluster_id) return false;
    return answer.view->copy ? answer.view->copy->led : answer.view->app_running && answer.view->led;
  });
}

const PeerAnswer* find_successor(const LocalState& self, const std::vector<PeerAnswer>& answers) {
  const PeerAnswer* found = nullptr;
  for (const PeerAnswer& answer : answers) {
    if (!answer.view || is_of_this_cluster(self, *answer.view) || both_went_on(self, *answer.view)) continue;
    // Earlier releases keep no former id after a forced start, but the node id stays.
    const bool member = std::ranges::count(self.members, answer.view->node_id, &metadata::MemberDef::node_id) != 0;
    if (!member && std::ranges::count(answer.view->formerly, self.cluster_id) == 0) continue;
    if (found == nullptr || (answer.view->app_running && !found->view->app_running)) found = &answer;
  }
  return found;
}

Recovery plan_recovery(const LocalState& self, const MetadataCopy& own, const std::vector<PeerAnswer>& answers) {
  Recovery plan;
  std::vector<Voice> voices;
  std::vector<raft::NodeId> answering;
  for (const auto& member : self.members) {
    const bool is_self = member.node_id == self.node_id;
    const NodeView* view = is_self ? nullptr : view_of(self, member, answers);
    if (is_self || view != nullptr) answering.emplace_back(member.id);
    // An earlier release does not say how much it has, so it cannot follow safely.
    const MetadataCopy* copy = is_self ? &own : view != nullptr && view->copy ? &*view->copy : nullptr;
    (copy == nullptr ? plan.removed : plan.survivors).push_back(member);
    if (copy == nullptr || member.ram) continue;
    voices.push_back({&member, copy});
    plan.forced_elsewhere = plan.forced_elsewhere || (!is_self && copy->forces);
  }
  const auto decided = [&plan](Recovery::Kind kind, std::string text) {
    plan.kind = kind;
    plan.text = std::move(text);
    return plan;
  };
  if (own.led || voices.empty() || has_leader(self, answers))
    return decided(Recovery::Kind::not_needed, "not needed, the cluster has a majority");
  if (const PeerAnswer* successor = find_successor(self, answers))
    return decided(Recovery::Kind::join,
                   fmt::format("{} went on without this node, which joins it as a new member and keeps its own store "
                               "aside", successor->name));
  for (const Voice& voice : voices) {
    if (voice.copy == &own) continue;
    if (voice.copy->claims) return decided(Recovery::Kind::wait, voice.member->name + " is taking over");
    if (!voice.copy->known)
      return decided(Recovery::Kind::wait, must_be_started(voice.member->name, "may have the newest metadata"));
  }
  const Voice& best = *std::ranges::max_element(voices, {}, [](const Voice& voice) {
    return std::tuple(voice.copy->end, voice.copy->open, voice.member->id);
  });
  if (raft::has_quorum(best.copy->config, [&](raft::NodeId node) { return std::ranges::count(answering, node) != 0; }))
    return decided(Recovery::Kind::not_needed,
                   "not needed, the nodes that answer have a majority; type 'rabbitmqctl start_app' on those whose "
                   "broker is stopped");
  if (best.copy == &own) return decided(Recovery::Kind::take_over, take_over_text(plan, best.member->name));
  return decided(Recovery::Kind::wait,
                 best.copy->open ? best.member->name + " has the newest metadata and takes over; this node follows it"
                                 : must_be_started(best.member->name, "has the newest metadata"));
}

LocalState taken_over(LocalState self, std::string cluster_id, const Recovery& plan) {
  self = gone_on(std::move(self), std::move(cluster_id));
  self.members = plan.survivors;
  for (const auto& member : plan.removed) self.left_behind.push_back(member.node_id);
  while (self.left_behind.size() > kLeftBehindMost) self.left_behind.erase(self.left_behind.begin());
  self.taking_over = true;
  self.recovers_queues = !self.alone();  // alone, it takes all its copies over at the start
  self.force_boot = false;               // done with this: nothing is asked for any more
  self.forget.clear();
  return self;
}

std::vector<const metadata::QueueDef*> queues_lost(const metadata::Catalogue& catalogue,
                                                   const std::vector<std::uint64_t>& staying) {
  std::vector<const metadata::QueueDef*> lost;
  for (const auto& [name, vhost] : catalogue.vhosts())
    vhost.each_queue([&](const metadata::QueueDef& queue) {
      const auto holds = [&queue](std::uint64_t member) {
        return queue.moves() ? queue.still_has_copy(member) : queue.home == member || queue.home == 0;
      };
      if (queue.durable && !queue.exclusive && std::ranges::none_of(staying, holds)) lost.push_back(&queue);
    });
  return lost;
}

Error left_behind(const LocalState& self, const std::string& self_name, const std::string& other) {
  const char* with_data = may_force_boot(self)
                              ? "To join this node again and keep its store aside, type 'rabbitmqctl force_boot' on its "
                                "host and start it. To join it without its data"
                              : "To join this node again";
  return make_error(Errc::conflict,
                    inconsistent(self_name, other).text +
                        fmt::format(": {0} was started without a majority (force_boot or forget_cluster_node "
                                    "--offline) and went on without this node. {1}, type "
                                    "'rabbitmqctl force_reset' on its host, start it, and type 'rabbitmqctl stop_app', "
                                    "'rabbitmqctl join_cluster {0}' and 'rabbitmqctl start_app'. Data stored only on "
                                    "this node is lost then", other, with_data));
}

}  // namespace warren::membership
