#include "cluster/placement/layout.h"

#include <algorithm>
#include <string>
#include <tuple>
#include <utility>

namespace warren::placement {

namespace {

bool lists(const std::vector<MemberId>& members, MemberId id) {
  return std::ranges::find(members, id) != members.end();
}

/// Queues below these weights have no weight, so the counts decide where they live. All of them
/// together make up at most a sixteenth of a cluster that has any weight to speak of.
Amounts negligible_weights(const Survey& survey) {
  Amounts limits;
  for (const QueueFacts& queue : survey.queues) {
    limits[Measure::bytes] += static_cast<double>(queue.usual_bytes);
    limits[Measure::load] += queue.load;
  }
  const auto divisor = static_cast<double>(16 * std::max<std::size_t>(survey.queues.size(), 1));
  limits[Measure::bytes] = std::max(limits[Measure::bytes] / divisor, 16384.0);
  limits[Measure::load] = std::max(limits[Measure::load] / divisor, 1.0);
  return limits;
}

}  // namespace

std::uint64_t Layout::Node::lacks(std::uint64_t wanted) const {
  wanted += facts->disc.shortfall;
  return wanted - std::min(wanted, room + released);
}

bool Layout::Queue::has_copy(MemberId node) const { return lists(replicas, node); }

bool Layout::Queue::had_copy(MemberId node) const { return lists(facts->replicas, node); }

Layout::Layout(const Survey& survey) {
  constexpr std::uint64_t kLeastReserve = 16 << 20;
  for (const NodeFacts& facts : survey.nodes)
    nodes_.push_back(
        {.facts = &facts, .room = facts.disc.room, .released = facts.unreclaimed_bytes});
  std::ranges::sort(nodes_, {}, &Node::id);
  const Amounts negligible = negligible_weights(survey);
  queues_.reserve(survey.queues.size());
  for (const QueueFacts& facts : survey.queues) add_queue(facts, negligible);
  for (Node& node : nodes_) {
    NodeFigures& figures = node.figures;
    figures.id = node.id();
    figures.capacity = std::max<std::uint64_t>(node.room + node.released + figures.bytes, 1);
    // Compressed and shared bodies can make the capacity seem larger than the disc.
    figures.reserve =
        std::max(std::min(figures.capacity, node.facts->disc.size) / 10, kLeastReserve);
    figures.is_short = !node.facts->is_away && node.lacks(figures.reserve) > 0;
  }
}

void Layout::add_queue(const QueueFacts& facts, const Amounts& negligible) {
  Node* const leader = find(facts.leader);
  if (leader == nullptr) return;
  Queue& queue = queues_.emplace_back(Queue{&facts, facts.replicas, facts.leader, facts.leader});
  queue.weights[Measure::bytes] = static_cast<double>(facts.usual_bytes);
  queue.weights[Measure::load] = facts.load;
  queue.weights[Measure::copies] = queue.weights[Measure::leaders] = 1;
  for (const Measure measure : {Measure::bytes, Measure::load})
    if (queue.weights[measure] < negligible[measure]) queue.weights[measure] = 0;

  queue.is_whole = facts.is_settled;
  for (const MemberId id : facts.replicas) {
    Node* const node = find(id);
    if (node == nullptr || node->facts->is_away) queue.is_whole = false;
    if (node == nullptr) continue;
    for (const Measure measure : {Measure::bytes, Measure::copies})
      node->sums[measure] += queue.weights[measure];
    node->figures.bytes += facts.bytes;
    ++node->figures.copies;
  }
  for (const Filling& filling : facts.filling)
    if (Node* node = find(filling.node)) node->room -= std::min(node->room, filling.bytes_left);
  for (const MemberId id : facts.leaving)
    if (Node* node = find(id)) node->released += facts.bytes;
  for (const Measure measure : {Measure::load, Measure::leaders})
    leader->sums[measure] += queue.weights[measure];
  leader->figures.load += facts.load;
  ++leader->figures.leaders;
}

Layout::Node* Layout::find(MemberId id) {
  const auto found = std::ranges::lower_bound(nodes_, id, {}, &Node::id);
  return found == nodes_.end() || found->id() != id ? nullptr : &*found;
}

std::string_view Layout::zone_of(const Queue& queue, const Node& node) {
  if (queue.facts->placement_tag.empty()) return node.facts->zone;
  const auto tag = node.facts->tags.find(queue.facts->placement_tag);
  return tag == node.facts->tags.end() ? std::string_view() : tag->second;
}

/// Compressed and shared bodies take less space than their size. A missing copy may count on the
/// savings of the leader's disc if the node's disc could hold all of that disc's contents.
std::uint64_t Layout::bytes_needed(const Queue& queue, const Node& node, MoveReason reason) {
  const Node& leader = *find(queue.facts->leader);
  const DiscSpace& disc = leader.facts->disc;
  const std::uint64_t used = disc.size - std::min(disc.size, disc.room);
  if (reason != MoveReason::missing_copy || used == 0 || used >= leader.figures.bytes ||
      used > node.facts->disc.size)
    return queue.facts->bytes;
  const double part = static_cast<double>(used) / static_cast<double>(leader.figures.bytes);
  return static_cast<std::uint64_t>(part * static_cast<double>(queue.facts->bytes));
}

bool Layout::has_room(const Queue& queue, const Node& node, MoveReason reason) {
  if (node.facts->is_away || queue.had_copy(node.id())) return false;
  if (node.facts->is_being_emptied && reason != MoveReason::missing_copy) return false;
  if (node.facts->is_held && reason > MoveReason::emptying) return false;
  return copy_fits(bytes_needed(queue, node, reason), node.room, node.figures.reserve, reason);
}

queue_logs::CopyPlan Layout::candidates(const Queue& queue, MoveReason reason) {
  queue_logs::CopyPlan plan{queue.facts->wanted_copies, {}};
  plan.places.reserve(nodes_.size());
  const double weight = queue.weights[Measure::bytes];
  for (const Node& node : nodes_) {
    // A disc whose room is unknown comes after those on which the copy is known to fit.
    const double use =
        node.facts->disc.room == DiscSpace::kUnknown
            ? 1
            : (node.sums[Measure::bytes] + weight) / static_cast<double>(node.figures.capacity);
    plan.places.push_back(
        {.node = node.id(),
         .copies = static_cast<std::size_t>(node.sums[Measure::copies]),
         .away = node.facts->is_away,
         .lost = node.facts->is_lost,
         .named = !node.facts->is_being_emptied && lists(queue.facts->named, node.id()),
         .zone = std::string(zone_of(queue, node)),
         .is_being_emptied = node.facts->is_being_emptied,
         .is_short = node.figures.is_short,
         .has_room = has_room(queue, node, reason),
         .disc_use = weight > 0 ? use : 0});
  }
  return plan;
}

bool Layout::may_move_copy(const Queue& queue, const Node& from, const Node& to) {
  if (!queue.is_whole || queue.has_copy(to.id())) return false;
  // A plan moves each copy at most once.
  if (!queue.has_copy(from.id()) || !queue.had_copy(from.id())) return false;
  if (lists(queue.facts->named, from.id()) && !lists(queue.facts->named, to.id())) return false;
  const auto zone_mates = [&](const Node& node) {
    const std::string_view zone = zone_of(queue, node);
    return zone.empty() ? 0 : std::ranges::count_if(queue.replicas, [&](MemberId id) {
      return id != from.id() && zone_of(queue, *find(id)) == zone;
    });
  };
  return has_room(queue, to, MoveReason::disc_use) && zone_mates(to) <= zone_mates(from);
}

bool Layout::may_lead(const Queue& queue, const Node& node) {
  return queue.facts->is_settled && !queue.facts->has_fixed_leader && node.facts->may_lead &&
         !node.facts->is_being_emptied;
}

Layout::Node* Layout::best_heir(const Queue& queue) {
  const auto rank = [&queue](const Node& node) {
    return std::tuple(queue.weights[Measure::load] > 0 ? node.sums[Measure::load] : 0,
                      node.sums[Measure::leaders]);
  };
  Node* best = nullptr;
  for (const MemberId id : queue.replicas)
    if (Node* node = find(id); node != nullptr && id != queue.leader && may_lead(queue, *node))
      if (best == nullptr || rank(*node) < rank(*best)) best = node;
  return best;
}

void Layout::move_copy(Queue& queue, MemberId from, Node& to, MoveReason reason) {
  if (from == queue.leader)
    if (Node* heir = best_heir(queue)) move_leader(queue, *heir, reason);
  if (from == queue.listed_leader) list_leader_move(queue);
  const std::uint64_t bytes = bytes_needed(queue, to, reason);
  moves_.push_back(
      {queue.facts->uid, Move::Kind::copy, reason, from, to.id(), queue.listed_leader, bytes});
  std::erase(queue.replicas, from);
  queue.replicas.push_back(to.id());
  to.room -= std::min(to.room, bytes);
  Node* const source = find(from);
  if (source != nullptr) source->released += bytes;
  for (const Measure measure : {Measure::bytes, Measure::copies}) {
    to.sums[measure] += queue.weights[measure];
    if (source != nullptr) source->sums[measure] -= queue.weights[measure];
  }
  if (from != queue.leader) return;
  // No follower could take over beforehand, so the group chooses a leader when this copy goes.
  move_leader(queue, to, reason);
  queue.listed_leader = queue.leader;
}

void Layout::move_leader(Queue& queue, Node& to, MoveReason reason) {
  Node& from = *find(queue.leader);
  for (const Measure measure : {Measure::load, Measure::leaders}) {
    from.sums[measure] -= queue.weights[measure];
    to.sums[measure] += queue.weights[measure];
  }
  queue.leader = to.id();
  queue.leader_reason = reason;
}

void Layout::list_leader_move(Queue& queue) {
  const MemberId from = std::exchange(queue.listed_leader, queue.leader);
  if (from == queue.leader) return;
  moves_.push_back(
      {queue.facts->uid, Move::Kind::leader, queue.leader_reason, from, queue.leader, from});
}

std::vector<Move> Layout::finish() {
  for (Queue& queue : queues_) list_leader_move(queue);
  return std::move(moves_);
}

}  // namespace warren::placement
