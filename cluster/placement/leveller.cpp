#include "cluster/placement/leveller.h"

#include <algorithm>
#include <array>
#include <numeric>
#include <tuple>

namespace warren::placement {

namespace {

/// Two equal nodes are apart if they differ by more than `amount` plus `fraction` of the larger.
struct Tolerance {
  double amount, fraction;
};

struct MeasureRule {
  MoveReason reason;
  Tolerance begins, ends;
};

const MeasureRule& rule_of(Measure measure) {
  static constexpr auto kRules = std::to_array<MeasureRule>({
      {MoveReason::disc_use, {16 << 20, 0.2}, {1 << 20, 0.08}},
      {MoveReason::load, {50, 0.2}, {10, 0.08}},
      {MoveReason::copy_count, {2, 0.1}, {1, 0.02}},
      {MoveReason::leader_count, {2, 0.2}, {1, 0}},
  });
  return kRules[static_cast<std::size_t>(measure)];
}

double scale_of(Measure measure, const Layout::Node& node) {
  return measure == Measure::bytes ? static_cast<double>(node.figures.capacity) : 1;
}

double level_of(Measure measure, const Layout::Node& node, double added = 0) {
  return (node.sums[measure] + added) / scale_of(measure, node);
}

/// The margin of a quarter keeps a queue from moving back when its weight varies a little.
bool lowers_peak(Measure measure, double weight, const Layout::Node& from, const Layout::Node& to) {
  return level_of(measure, to, weight) <= level_of(measure, from, -weight / 4);
}

bool takes_share(const Layout::Node& node) {
  return !node.facts->is_away && !node.facts->is_being_emptied;
}

}  // namespace

Leveller::Leveller(Layout& layout, Measure measure, bool brings_copy)
    : layout_(layout), measure_(measure), brings_copy_(brings_copy) {
  for (const Measure each : {Measure::bytes, Measure::load, Measure::copies, Measure::leaders}) {
    double sum = 0, scale = 0;
    for (const Node& node : layout.nodes()) {
      if (!takes_share(node)) continue;
      sum += node.sums[each];
      scale += scale_of(each, node);
    }
    mean_levels_[each] = sum / std::max(scale, 1.0);
  }
}

MoveReason Leveller::reason() const { return rule_of(measure_).reason; }

double Leveller::share(Measure measure, const Node& node) const {
  return mean_levels_[measure] * scale_of(measure, node);
}

bool Leveller::is_far_above_mean(const Node& node) const {
  const Tolerance& tolerance = rule_of(measure_).begins;
  return node.sums[measure_] * (1 - tolerance.fraction) > share(measure_, node) + tolerance.amount;
}

bool Leveller::is_worthwhile() { return run(Pass::trial); }

void Leveller::even_out() {
  constexpr int kMostPasses = 16;
  run(Pass::towards_mean);
  for (int passes = 0; passes < kMostPasses && run(Pass::between_nodes);) ++passes;
}

/// Returns the candidates for a move in the order of preference, by the index of their node.
std::vector<std::vector<Layout::Queue*>> Leveller::queues_by_node(Pass pass) const {
  const std::vector<Node>& nodes = layout_.nodes();
  std::vector<std::vector<Queue*>> lists(nodes.size());
  for (Queue& queue : layout_.queues()) {
    if (queue.weights[measure_] == 0 || queue.facts->is_held) continue;
    for (const MemberId id : queue.replicas)
      if (!moves_leaders() || id == queue.leader)
        if (const Node* node = layout_.find(id))
          lists[static_cast<std::size_t>(node - nodes.data())].push_back(&queue);
  }
  if (pass == Pass::trial) return lists;
  const double sign = pass == Pass::towards_mean ? -1 : 1;
  for (std::size_t at = 0; at < nodes.size(); ++at)
    std::ranges::stable_sort(lists[at], {}, [&](const Queue* queue) {
      return std::tuple(sign * queue->weights[measure_], queue->weights[Measure::bytes],
                        queue->listed_leader == nodes[at].id(), queue->weights[Measure::load]);
    });
  return lists;
}

bool Leveller::are_apart(const Node& from, const Node& to, Pass pass) const {
  const Tolerance& tolerance =
      pass == Pass::trial ? rule_of(measure_).begins : rule_of(measure_).ends;
  const double harmonic_scale = 2 / (1 / scale_of(measure_, from) + 1 / scale_of(measure_, to));
  const double gap = level_of(measure_, from) * (1 - tolerance.fraction) - level_of(measure_, to);
  return gap * harmonic_scale > tolerance.amount;
}

/// Each pair of nodes reads the list of its first node once, so a pass takes linear time in the
/// number of queues. Returns whether it has found a move.
bool Leveller::run(Pass pass) {
  std::vector<Node>& nodes = layout_.nodes();
  const auto lists = queues_by_node(pass);
  std::vector<std::size_t> cursors(nodes.size() * nodes.size()), order(nodes.size());
  std::iota(order.begin(), order.end(), 0);
  const auto move_between = [&](std::size_t from, std::size_t to) {
    std::size_t& next = cursors[from * nodes.size() + to];
    if (next == lists[from].size() || !takes_share(nodes[to]) ||
        !are_apart(nodes[from], nodes[to], pass))
      return false;
    while (next < lists[from].size())
      if (try_move(*lists[from][next++], nodes[from], nodes[to], pass)) return true;
    return false;
  };
  const auto move_one = [&] {
    std::ranges::sort(
        order, {}, [&](std::size_t at) { return std::tuple(level_of(measure_, nodes[at]), at); });
    for (std::size_t high = order.size(); high-- > 1;)
      for (std::size_t low = 0; low < high; ++low)
        if (move_between(order[high], order[low])) return true;
    return false;
  };
  const bool has_found = move_one();
  for (bool goes_on = has_found && pass != Pass::trial; goes_on;) goes_on = move_one();
  return has_found;
}

bool Leveller::try_move(Queue& queue, Node& from, Node& to, Pass pass) {
  const double weight = queue.weights[measure_];
  if (!lowers_peak(measure_, weight, from, to)) return false;
  if (pass == Pass::towards_mean && (from.sums[measure_] - weight < share(measure_, from) ||
                                     to.sums[measure_] + weight > share(measure_, to)))
    return false;
  if (!moves_leaders()) {
    if (!layout_.may_move_copy(queue, from, to)) return false;
    const bool upsets_leader = queue.leader == from.id() &&
                               (queue.weights[Measure::load] > 0 || queue.facts->has_fixed_leader);
    if (measure_ == Measure::copies &&
        (upsets_leader || !keeps_balance(Measure::bytes, queue, from, to)))
      return false;
    if (pass != Pass::trial) layout_.move_copy(queue, from.id(), to, reason());
    return true;
  }
  if (queue.leader != from.id() || !Layout::may_lead(queue, to)) return false;
  if (measure_ == Measure::leaders && !keeps_balance(Measure::load, queue, from, to)) return false;
  if (!queue.has_copy(to.id())) {
    const Node* donor = brings_copy_ ? donor_of_copy(queue, to) : nullptr;
    if (donor == nullptr) return false;
    if (pass != Pass::trial) layout_.move_copy(queue, donor->id(), to, reason());
  }
  if (pass != Pass::trial) layout_.move_leader(queue, to, reason());
  return true;
}

/// Returns the follower whose copy can best go to the node, or null.
Layout::Node* Leveller::donor_of_copy(const Queue& queue, const Node& to) const {
  Node* best = nullptr;
  for (const MemberId id : queue.replicas) {
    Node* const node = layout_.find(id);
    if (node == nullptr || id == queue.leader || !layout_.may_move_copy(queue, *node, to) ||
        !keeps_balance(Measure::bytes, queue, *node, to))
      continue;
    if (best == nullptr || node->sums[Measure::copies] > best->sums[Measure::copies]) best = node;
  }
  return best;
}

/// Whether both nodes stay so near their shares that this measure will not call for a move back.
bool Leveller::keeps_balance(Measure measure, const Queue& queue, const Node& from,
                             const Node& to) const {
  const double weight = queue.weights[measure];
  if (weight == 0 || lowers_peak(measure, weight, from, to)) return true;
  const Tolerance& tolerance = rule_of(measure).begins;
  const auto slack = [&](const Node& node) {
    return (tolerance.amount + tolerance.fraction * share(measure, node)) / 4;
  };
  return from.sums[measure] - weight >= share(measure, from) - slack(from) &&
         to.sums[measure] + weight <= share(measure, to) + slack(to);
}

}  // namespace warren::placement
