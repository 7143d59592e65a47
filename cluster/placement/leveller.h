#pragma once
// Evens out one measure over the nodes of a layout, without upsetting a more important one. Pure.

#include <cstddef>
#include <cstdint>
#include <vector>

#include "cluster/placement/layout.h"

namespace warren::placement {

/// Each move goes from a node with a high level to one with a low level, and leaves both below the
/// former level of the first. The moves therefore come to an end. A node's level is its sum, which
/// for bytes is divided by its capacity.
class Leveller {
 public:
  /// `brings_copy`: a leader may go to a node that must first get a copy.
  Leveller(Layout& layout, Measure measure, bool brings_copy = false);

  MoveReason reason() const;
  /// Whether two nodes are so far apart that moves are worth their cost, and a move is possible.
  bool is_worthwhile();
  /// Moves until the nodes are much closer than that, so that small changes start nothing.
  void even_out();
  /// Whether the node is beyond the tolerance above the mean.
  bool is_far_above_mean(const Layout::Node& node) const;

 private:
  using Node = Layout::Node;
  using Queue = Layout::Queue;
  enum class Pass : std::uint8_t {
    trial,          ///< looks for one move, and does not make it
    towards_mean,   ///< the heaviest queues first; no node crosses the mean
    between_nodes,  ///< the lightest queues first
  };

  bool run(Pass pass);
  std::vector<std::vector<Queue*>> queues_by_node(Pass pass) const;
  bool are_apart(const Node& from, const Node& to, Pass pass) const;
  bool try_move(Queue& queue, Node& from, Node& to, Pass pass);
  Node* donor_of_copy(const Queue& queue, const Node& to) const;
  bool keeps_balance(Measure measure, const Queue& queue, const Node& from, const Node& to) const;
  double share(Measure measure, const Node& node) const;
  bool moves_leaders() const { return measure_ == Measure::load || measure_ == Measure::leaders; }

  Layout& layout_;
  const Measure measure_;
  const bool brings_copy_;
  Amounts mean_levels_;
};

}  // namespace warren::placement
