#include "node/queues/node_contacts.h"

#include <utility>

namespace warren::broker {

bool NodeContacts::has_restarted(std::uint64_t member, std::uint64_t incarnation) const {
  const auto found = nodes_.find(member);
  return found != nodes_.end() && found->second.incarnation != 0 &&
         found->second.incarnation != incarnation;
}

void NodeContacts::note_session(std::uint64_t member, std::uint64_t incarnation, HolderId first) {
  nodes_[member] = {incarnation, first};
}

bool NodeContacts::note_ended(std::uint64_t member) {
  if (std::exchange(nodes_[member].has_ended, true)) return false;
  announced_[member] = 0;
  return true;
}

void NodeContacts::revoke_end(std::uint64_t member) {
  if (const auto found = nodes_.find(member); found != nodes_.end() && found->second.has_ended)
    found->second = {};
}

bool NodeContacts::announce_ends(const Served& queues) {
  constexpr int kAtOnce = 512;
  if (announced_.empty()) return false;
  auto& [member, told] = *announced_.begin();
  auto at = queues.upper_bound(told);
  for (int n = 0; n < kAtOnce && at != queues.end(); ++n, ++at) {
    told = at->first;
    at->second->forget_node(member);
  }
  if (at == queues.end()) announced_.erase(announced_.begin());
  return !announced_.empty();
}

std::optional<std::uint64_t> NodeContacts::member_of(HolderId holder) const {
  for (const auto& [member, node] : nodes_)
    if (node.first_holder != 0 && holder - node.first_holder < kHoldersPerSession) return member;
  return std::nullopt;
}

std::vector<std::uint64_t> NodeContacts::possibly_alive(std::vector<std::uint64_t> listed) const {
  std::erase_if(listed, [this](std::uint64_t member) { return nodes_.contains(member); });
  for (const auto& [member, node] : nodes_)
    if (!node.has_ended) listed.push_back(member);
  return listed;
}

void NodeContacts::note_running(Millis now) {
  interruptions_.note_gap(now - std::exchange(ran_at_, now));
}

/// The end of a session makes the consumers report, so later silence does not matter.
void NodeContacts::note_silences(const ClusterView& cluster) {
  for (const auto& [member, node] : nodes_)
    if (const Millis length = node.first_holder != 0 ? cluster.dead_for_ms(member) : 0)
      interruptions_.note_silence(member, length);
}

}  // namespace warren::broker
