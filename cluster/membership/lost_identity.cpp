#include "cluster/membership/lost_identity.h"

#include <fmt/format.h>

#include <string>

#include "cluster/membership/duties.h"
#include "cluster/membership/majority.h"

namespace warren::membership {

namespace {

/// A request that is not repeated within this time begins anew.
constexpr Millis kReplacementRequestMs = 120'000;

enum class Loss : std::uint8_t { emptied, vanished };

/// A leader has every committed entry, so another leader proves that a good copy remains.
bool has_other_leader(const LostIdentity::Group& group, raft::NodeId lost,
                      const Standings& standings, Ability ability) {
  return group.leader != raft::kNoNode && group.leader != lost &&
         standings.can(group.leader, ability);
}

/// Completes a sentence about the queue. Returns null if the queue can do without the member.
const char* dependence_on(raft::NodeId lost, const metadata::QueueDef& queue,
                          const LostIdentity::Facts& facts, Loss loss) {
  if (queue.moves() ? !queue.still_has_copy(lost.value) : queue.home != lost.value) return nullptr;
  if (!queue.durable || queue.exclusive)
    return loss == Loss::vanished ? "lives there until net_ticktime has passed" : nullptr;
  if (queue.replicas.size() + queue.leaving.size() < 2) return "has no other copy";
  const LostIdentity::Group group = facts.queue(queue.uid);
  const Standings copies = facts.copy_standings ? facts.copy_standings(queue.uid) : facts.standings;
  if (!has_other_leader(group, lost, copies, Ability::secure_queues) ||
      copies.of(group.leader).has(Reason::failed_copy))
    return "has no leader among the other nodes";
  const bool knows_voters = group.config != nullptr && !group.config->voters.empty();
  // One of two copies stays the leader only if it does not need the other's vote.
  if (!knows_voters && (queue.replicas.size() <= 2 || loss == Loss::vanished)) return nullptr;
  const Survival left = survival(knows_voters ? *group.config : all_voting(queue.replicas), copies,
                                 Ability::secure_queues, {lost});
  return left.survives() ? nullptr : "has no majority among the other nodes";
}

/// Returns "" if no queue depends on the member. `found` is the queue that is named.
std::string queue_obstacle(raft::NodeId lost, const LostIdentity::Facts& facts, Loss loss,
                           metadata::QueueUid& found) {
  std::string text;
  const auto examine = [&](const metadata::QueueDef& queue) {
    const char* dependence = text.empty() ? dependence_on(lost, queue, facts, loss) : nullptr;
    if (dependence == nullptr) return;
    text = fmt::format("queue '{}' in vhost '{}' {}", queue.name, queue.vhost, dependence);
    found = queue.uid;
  };
  if (const metadata::QueueDef* known = facts.catalogue.find_queue(found)) examine(*known);
  for (const auto& [name, vhost] : facts.catalogue.vhosts())
    if (text.empty()) vhost.each_queue(examine);
  if (!text.empty()) return text;
  const auto in_sync = may_replace_lost(facts.catalogue, lost.value);
  return in_sync ? "" : in_sync.error().text;
}

std::string obstacle_to_loss(const metadata::MemberDef& member, const LostIdentity::Facts& facts,
                             Loss loss, metadata::QueueUid& queue) {
  const raft::NodeId lost(member.id);
  if (facts.standings.can(lost, Ability::answer)) return "that member still answers";
  if (facts.metadata.config == nullptr ||
      !has_other_leader(facts.metadata, lost, facts.standings, Ability::secure_metadata) ||
      !survival(*facts.metadata.config, facts.standings, Ability::secure_metadata, {lost})
           .survives())
    return "the cluster's metadata has no majority among the other nodes";
  std::string text = queue_obstacle(lost, facts, loss, queue);
  if (text.empty() || loss == Loss::vanished) return text;
  return fmt::format(
      "{}. Start the nodes that are down, or give this node its data back. To give up the messages "
      "that only it had, type 'rabbitmqctl forget_cluster_node {}' on another node",
      text, member.name);
}

}  // namespace

std::string LostIdentity::settled_obstacle(
    std::uint64_t lost, Millis now, const std::function<std::string(metadata::QueueUid&)>& find) {
  std::erase_if(requests_, [now](const auto& one) {
    return now - one.second.asked_at > kReplacementRequestMs;
  });
  Request& request = requests_[lost];
  request.asked_at = now;
  if (request.safe_since >= 0 && now - request.safe_since < kSettleMs)
    return std::string(kSettling);
  std::string obstacle = find(request.obstacle);
  if (!obstacle.empty()) request.safe_since = -1;
  if (!obstacle.empty() || request.safe_since >= 0) return obstacle;
  request.safe_since = now;
  return std::string(kSettling);
}

Result<void> LostIdentity::may_replace(const metadata::MemberDef& lost, const Facts& facts,
                                       Millis now) {
  const std::string obstacle = settled_obstacle(lost.id, now, [&](metadata::QueueUid& queue) {
    return obstacle_to_loss(lost, facts, Loss::emptied, queue);
  });
  if (obstacle.empty()) return {};
  return make_error(
      Errc::unavailable,
      fmt::format("the former identity of {} is not replaced yet: {}", lost.name, obstacle));
}

std::string LostIdentity::obstacle_to_removal(const metadata::MemberDef& lost, const Facts& facts,
                                              Millis now) {
  return settled_obstacle(lost.id, now, [&](metadata::QueueUid& queue) {
    return obstacle_to_loss(lost, facts, Loss::vanished, queue);
  });
}

}  // namespace warren::membership
