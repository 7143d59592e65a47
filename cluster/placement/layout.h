#pragma once
// The planner's model of the cluster, which changes with each planned move. Pure.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "cluster/placement/copy_places.h"
#include "cluster/placement/plan.h"

namespace warren::placement {

/// The quantities that the planner evens out, from the most important to the least.
enum class Measure : std::uint8_t { bytes, load, copies, leaders };

/// One number for each measure.
class Amounts {
 public:
  double& operator[](Measure measure) { return values_[static_cast<std::size_t>(measure)]; }
  double operator[](Measure measure) const { return values_[static_cast<std::size_t>(measure)]; }

 private:
  std::array<double, 4> values_{};
};

/// The survey must outlive the layout.
class Layout {
 public:
  struct Node {
    const NodeFacts* facts{nullptr};
    NodeFigures figures{};
    Amounts sums{};
    /// Moves only reduce the room, because a store reclaims space some time after a removal.
    std::uint64_t room{0};
    std::uint64_t released{0};  ///< the bytes that the store will reclaim

    MemberId id() const { return facts->id; }
    /// The bytes that the node must still give up in order to have `wanted` room.
    std::uint64_t lacks(std::uint64_t wanted) const;
  };
  struct Queue {
    const QueueFacts* facts{nullptr};
    std::vector<MemberId> replicas{};
    MemberId leader{0};
    MemberId listed_leader{0};  ///< the leader after the moves that are in the list so far
    MoveReason leader_reason{MoveReason::leader_count};
    Amounts weights{};     ///< 0 if the queue is negligible in that measure
    bool is_whole{false};  ///< it is settled, and the nodes of all its copies are present

    bool has_copy(MemberId node) const;
    /// Whether the node had a copy at the time of the survey.
    bool had_copy(MemberId node) const;
  };

  explicit Layout(const Survey& survey);

  std::vector<Node>& nodes() { return nodes_; }
  std::vector<Queue>& queues() { return queues_; }
  /// Null if the member is not a disc node.
  Node* find(MemberId id);

  /// The nodes as candidates for a copy of the queue.
  queue_logs::CopyPlan candidates(const Queue& queue, MoveReason reason);
  /// Whether a move that only improves the balance is safe, keeps the zones and fits.
  bool may_move_copy(const Queue& queue, const Node& from, const Node& to);
  static bool may_lead(const Queue& queue, const Node& node);
  /// The follower with the least load that may lead the queue, or null.
  Node* best_heir(const Queue& queue);

  /// Only adds a copy if `from` is 0. A leader hands over before its copy moves.
  void move_copy(Queue& queue, MemberId from, Node& to, MoveReason reason);
  void move_leader(Queue& queue, Node& to, MoveReason reason);
  /// Returns the moves. Several changes of a queue's leader have become one.
  std::vector<Move> finish();

 private:
  void add_queue(const QueueFacts& facts, const Amounts& negligible);
  void list_leader_move(Queue& queue);
  static std::string_view zone_of(const Queue& queue, const Node& node);
  std::uint64_t bytes_needed(const Queue& queue, const Node& node, MoveReason reason);
  bool has_room(const Queue& queue, const Node& node, MoveReason reason);

  std::vector<Node> nodes_;  ///< sorted by id
  std::vector<Queue> queues_;
  std::vector<Move> moves_;
};

}  // namespace warren::placement
