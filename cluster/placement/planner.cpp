#include "cluster/placement/planner.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "cluster/placement/layout.h"
#include "cluster/placement/leveller.h"

namespace warren::placement {

namespace {

metadata::QueueDef definition_of(const Layout::Queue& queue) {
  metadata::QueueDef def;
  def.replicas = queue.replicas;
  return def;
}

/// Large copies are placed first, because small ones fit into the gaps that remain.
template <class Filter>
std::vector<Layout::Queue*> largest_first(Layout& layout, const Filter& is_wanted) {
  std::vector<Layout::Queue*> found;
  for (Layout::Queue& queue : layout.queues())
    if (is_wanted(queue)) found.push_back(&queue);
  std::ranges::stable_sort(found, std::greater(),
                           [](const Layout::Queue* queue) { return queue->facts->bytes; });
  return found;
}

/// Plans the copies that `choose` asks for. Returns the number of those for which no node has room.
template <class Choose>
std::size_t plan_required_copies(Layout& layout, MoveReason reason, const Choose& choose) {
  std::size_t without_room = 0;
  for (Layout::Queue* queue : largest_first(layout, [reason](const Layout::Queue& one) {
         return one.facts->awaits_plan && (one.is_whole || reason == MoveReason::missing_copy);
       })) {
    const metadata::QueueDef def = definition_of(*queue);
    queue_logs::CopyPlan places = layout.candidates(*queue, reason);
    if (const auto change = choose(def, places, queue->leader); change && change->add != 0) {
      layout.move_copy(*queue, change->remove, *layout.find(change->add), reason);
      queue->is_whole = false;
      continue;
    }
    for (queue_logs::CopyPlace& place : places.places) place.has_room = !place.away;
    if (choose(def, places, queue->leader)) ++without_room;
  }
  return without_room;
}

/// Returns the best node for the copy that `from` has, or null.
Layout::Node* new_place(Layout& layout, const Layout::Queue& queue, const Layout::Node& from,
                        MoveReason reason) {
  metadata::QueueDef def = definition_of(queue);
  std::erase(def.replicas, from.id());
  for (const queue_logs::CopyPlace& place : free_places(def, layout.candidates(queue, reason))) {
    Layout::Node* const to = layout.find(place.node);
    // A node that leaves takes its zone and its name with it.
    if (reason == MoveReason::emptying || layout.may_move_copy(queue, from, *to)) return to;
  }
  return nullptr;
}

void plan_emptying(Layout& layout, Layout::Node& node) {
  constexpr std::ptrdiff_t kSafeCopies = 3;
  const auto stays = [](const Layout::Node& other) {
    return !other.facts->is_being_emptied && !other.facts->is_lost;
  };
  RemainingCopies& remaining = node.figures.remaining;
  for (Layout::Queue* queue : largest_first(layout, [&node](const Layout::Queue& one) {
         return one.has_copy(node.id()) || std::ranges::count(one.facts->leaving, node.id()) > 0;
       })) {
    const auto lacks_copy = [&](const auto& other) {
      return stays(other) && !queue->has_copy(other.id());
    };
    const bool is_leaving = !queue->has_copy(node.id());
    if (!is_leaving && std::ranges::none_of(layout.nodes(), lacks_copy)) {
      const bool is_safe = std::ranges::count_if(layout.nodes(), stays) >= kSafeCopies;
      ++(is_safe ? remaining.surplus : remaining.without_node);
      if (Layout::Node* heir = queue->leader == node.id() ? layout.best_heir(*queue) : nullptr)
        layout.move_leader(*queue, *heir, MoveReason::emptying);
      continue;
    }
    Layout::Node* const to =
        is_leaving ? nullptr : new_place(layout, *queue, node, MoveReason::emptying);
    if (to == nullptr) {
      const bool may_return = std::ranges::any_of(layout.nodes(), [&](const auto& other) {
        return lacks_copy(other) && other.facts->is_away;
      });
      ++(is_leaving || may_return ? remaining.waiting : remaining.without_room);
    } else if (queue->is_whole) {
      layout.move_copy(*queue, node.id(), *to, MoveReason::emptying);
      ++remaining.movable;
    } else {
      to->room -= queue->facts->bytes;  // A later plan will need this room.
      ++remaining.waiting;
    }
  }
}

/// Gives copies away until the node has twice its reserve. An alarm would block all publishers, so
/// this also moves queues that an operator has placed.
void plan_relief(Layout& layout, Layout::Node& node) {
  constexpr std::uint64_t kWorthMoving = 16 << 10;
  if (node.lacks(2 * node.figures.reserve) == 0) return;
  const auto queues = largest_first(layout, [&](const Layout::Queue& one) {
    return one.facts->bytes >= kWorthMoving && one.has_copy(node.id()) &&
           new_place(layout, one, node, MoveReason::low_space) != nullptr;
  });
  for (std::size_t at = 0; at < queues.size(); ++at) {
    const std::uint64_t lacking = node.lacks(2 * node.figures.reserve);
    if (lacking == 0) break;
    if (at + 1 < queues.size() && queues[at + 1]->facts->bytes >= lacking) continue;
    if (Layout::Node* to = new_place(layout, *queues[at], node, MoveReason::low_space))
      layout.move_copy(*queues[at], node.id(), *to, MoveReason::low_space);
  }
  node.figures.stays_short = node.figures.is_short && node.lacks(node.figures.reserve) > 0;
}

std::vector<Move> largest_fillings(const Survey& survey, Layout& layout) {
  constexpr std::size_t kMost = 256;
  std::vector<Move> moves;
  for (const QueueFacts& queue : survey.queues)
    for (const Filling& filling : queue.filling) {
      const Layout::Node* source =
          queue.leaving.empty() ? nullptr : layout.find(queue.leaving.back());
      const bool is_move = source != nullptr && !source->facts->is_away;
      moves.push_back({queue.uid, Move::Kind::copy,
                       is_move ? MoveReason::earlier_move : MoveReason::missing_copy,
                       is_move ? source->id() : 0, filling.node, queue.leader, filling.bytes_left});
    }
  std::ranges::stable_sort(moves, std::greater(), &Move::bytes);
  moves.resize(std::min(moves.size(), kMost));
  return moves;
}

}  // namespace

Plan make_plan(const Survey& survey, const PlanScope& scope) {
  Layout layout(survey);
  Plan plan;
  const Leveller loads(layout, Measure::load);
  for (Layout::Node& node : layout.nodes()) node.figures.is_busy = loads.is_far_above_mean(node);

  plan.copies_without_room =
      plan_required_copies(layout, MoveReason::missing_copy, queue_logs::next_change);
  plan.copies_without_room +=
      plan_required_copies(layout, MoveReason::zones, queue_logs::zone_change);
  for (Layout::Node& node : layout.nodes())
    if (node.facts->is_being_emptied && scope.up_to >= MoveReason::emptying)
      plan_emptying(layout, node);
  for (Layout::Node& node : layout.nodes()) {
    if (node.facts->is_away || scope.up_to < MoveReason::low_space) continue;
    if (node.figures.is_short) plan.imbalances.insert(MoveReason::low_space);
    if (node.figures.is_short || scope.resumed.contains(MoveReason::low_space))
      plan_relief(layout, node);
  }

  const auto level = [&](Leveller leveller) {
    const MoveReason reason = leveller.reason();
    if (reason > scope.up_to) return;
    if (leveller.is_worthwhile()) plan.imbalances.insert(reason);
    if (plan.imbalances.contains(reason) || scope.resumed.contains(reason)) leveller.even_out();
  };
  level({layout, Measure::bytes});
  level({layout, Measure::load});
  level({layout, Measure::load, true});
  level({layout, Measure::copies});
  level({layout, Measure::leaders});

  plan.moves = layout.finish();
  for (const Move& move : plan.moves) {
    plan.sent[move.sender].add(move, move.bytes);
    plan.received[move.to].add(move, move.bytes);
  }
  plan.under_way = largest_fillings(survey, layout);
  for (const Layout::Node& node : layout.nodes()) plan.nodes.push_back(node.figures);
  return plan;
}

std::vector<Move> plan_even_leaders(const Survey& survey) {
  Layout layout(survey);
  Leveller(layout, Measure::leaders).even_out();
  return layout.finish();
}

}  // namespace warren::placement
