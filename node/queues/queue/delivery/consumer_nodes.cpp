#include "node/queues/queue/delivery/consumer_nodes.h"

#include <algorithm>
#include <utility>

#include "node/queues/queue/queue_api.h"

namespace warren::broker {

void ConsumerNodes::add_consumer(std::uint64_t member) {
  if (member == 0) return;
  auto node = std::ranges::find(nodes_, member, &Node::member);
  if (node == nodes_.end()) node = nodes_.insert(node, Node{member});
  ++node->consumers;
}

void ConsumerNodes::remove_consumer(std::uint64_t member) {
  const auto node = std::ranges::find(nodes_, member, &Node::member);
  if (node != nodes_.end() && --node->consumers == 0) nodes_.erase(node);
}

bool ConsumerNodes::review(const ClusterView& cluster, std::size_t consumers) {
  std::size_t suspected = 0;
  for (const Node& node : nodes_)
    if (cluster.suspects(node.member)) suspected += node.consumers;
  const bool has_choice = suspected != 0 && suspected != consumers;
  bool has_changed = false;
  for (Node& node : nodes_) {
    const bool is_skipped = has_choice && cluster.suspects(node.member);
    has_changed |= std::exchange(node.is_skipped, is_skipped) != is_skipped;
  }
  return has_changed;
}

bool ConsumerNodes::skips(std::uint64_t member) const {
  const auto node = std::ranges::find(nodes_, member, &Node::member);
  return node != nodes_.end() && node->is_skipped;
}

bool ConsumerNodes::skips_any() const { return std::ranges::any_of(nodes_, &Node::is_skipped); }

}  // namespace warren::broker
