#pragma once
// The planner's output: the moves, and the figures of the nodes on which they are based.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string_view>
#include <vector>

#include "cluster/placement/survey.h"

namespace warren::placement {

/// Order: from the most important to the least. The numbers travel between nodes.
enum class MoveReason : std::uint8_t {
  missing_copy,
  zones,
  reversal,      ///< takes back a move whose target is running out of space
  earlier_move,  ///< a survey has found it under way
  emptying,
  low_space,
  disc_use,
  load,
  copy_count,
  leader_count,
};

/// The name in the API, such as "disc_use".
std::string_view move_reason_name(MoveReason reason);
/// A clause for an operator, such as "evens out the use of the discs".
std::string_view move_reason_text(MoveReason reason);
/// Whether the move protects data, and therefore cannot be paused or turned off.
inline bool is_required(MoveReason reason) { return reason <= MoveReason::reversal; }

struct Move {
  enum class Kind : std::uint8_t { copy, leader };

  QueueId uid{0};
  Kind kind{Kind::copy};
  MoveReason reason{MoveReason::missing_copy};
  MemberId from{0};  ///< 0 if a copy is only added
  MemberId to{0};
  MemberId sender{0};  ///< the queue's leader when the move begins
  std::uint64_t bytes{0};
};

/// Whether a copy of `bytes` may be made on a disc with so much `room`. The less important the
/// reason is, the more room must remain. `reserve` is that of NodeFigures.
bool copy_fits(std::uint64_t bytes, std::uint64_t room, std::uint64_t reserve, MoveReason reason);

/// The copies on a node that is being emptied.
struct RemainingCopies {
  std::size_t movable{0};
  std::size_t waiting{0};       ///< their queues are changing, or have a copy on an absent node
  std::size_t without_room{0};  ///< no other node has room for them
  std::size_t without_node{0};  ///< all other nodes have a copy, and they are fewer than three
  std::size_t surplus{0};       ///< all other nodes have a copy, and they are three or more
};

/// A node before the moves.
struct NodeFigures {
  MemberId id{0};
  std::uint64_t bytes{0};     ///< of its copies
  std::uint64_t capacity{0};  ///< the bytes of copies that it can hold without an alarm
  std::uint64_t reserve{0};   ///< with less room than this, the disc is near its limit
  double load{0};             ///< of the queues that it leads
  std::size_t copies{0}, leaders{0};
  bool is_short{false};     ///< its disc is near its limit
  bool stays_short{false};  ///< no other node can take enough of its copies
  bool is_busy{false};      ///< its load is far above the mean
  RemainingCopies remaining{};
};

/// The part that one node has in some moves.
struct Traffic {
  std::size_t leaders{0}, copies{0};
  std::uint64_t bytes{0};

  void add(const Move& move, std::uint64_t bytes_left) {
    ++(move.kind == Move::Kind::leader ? leaders : copies);
    bytes += bytes_left;
  }
  void remove(const Move& move) {
    --(move.kind == Move::Kind::leader ? leaders : copies);
    bytes -= move.bytes;
  }
};

struct Plan {
  /// Order: the required moves come first, and the moves of one queue must be made in order.
  std::vector<Move> moves;
  std::map<MemberId, Traffic> sent, received;
  std::vector<Move> under_way;  ///< the largest copies that were being filled during the survey
  std::vector<NodeFigures> nodes;
  std::size_t copies_without_room{0};  ///< missing copies that fit on no node
  std::set<MoveReason> imbalances;     ///< the measures that are beyond their tolerance

  const NodeFigures* find_node(MemberId id) const {
    const auto found = std::ranges::find(nodes, id, &NodeFigures::id);
    return found == nodes.end() ? nullptr : &*found;
  }
};

}  // namespace warren::placement
