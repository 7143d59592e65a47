#pragma once
// The balancer's state as an operator sees it, and the sentences about a lack of room. Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/balancing/controls.h"
#include "cluster/balancing/move_schedule.h"

namespace warren::balancing {

struct NodeStatus {
  placement::NodeFigures figures;     ///< as of the last survey
  std::optional<std::uint64_t> room;  ///< nothing if the node has not reported
  bool is_being_emptied{false};
  bool is_empty{false};  ///< the emptying is complete, apart from `figures.remaining.surplus`
};

struct Status {
  enum class State : std::uint8_t {
    planning,  ///< the cluster has changed since the last plan
    moving,
    paused,
    waiting,   ///< for the end of `obstacle`
    no_room,   ///< see Summary::problems
    balanced,  ///< no move is worthwhile
  };

  State state{State::planning};
  std::string obstacle;  ///< a clause that says why the nodes are not evened out now, or ""
  Summary summary;
  std::uint64_t rate{0};              ///< the bytes per second that each node may send
  std::optional<Millis> expected_ms;  ///< until the last move ends; nothing unless moving
  std::optional<Millis> survey_age_ms;
  std::vector<ListedMove> moves;
  std::vector<NodeStatus> nodes;
  Holds holds;
  MoveTotals totals;
};

std::string member_name(const metadata::Catalogue& catalogue, MemberId member);

/// Returns the reason why the node cannot be emptied, or "".
std::string obstacle_to_emptying(const placement::NodeFigures& node,
                                 const metadata::Catalogue& catalogue);

std::vector<std::string> problems_of(const placement::Plan& plan,
                                     const metadata::Catalogue& catalogue);

}  // namespace warren::balancing
