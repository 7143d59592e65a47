#pragma once
// Measures the facts about this node, and has them judged. The warnings go to the log and to a
// WarningBoard. Owner: the node, on the loop's thread.

#include <boost/json/object.hpp>
#include <memory>
#include <string>

#include "cluster/transport/calls/warning_board.h"

namespace warren::server {

class Node;
struct NodeFacts;

class WarningWatch {
 public:
  using Judge = transport::NodeWarnings (*)(const NodeFacts&);

  /// The checks run on the node's loop for as long as the watch exists.
  WarningWatch(Node& node, Judge judge);

  /// The warnings of this node and of the members that it reaches.
  std::shared_ptr<const transport::WarningBoard> board() const { return board_; }
  /// The warnings that concern this node.
  transport::NodeWarnings own() const;
  /// The answer to the control method node_warnings.
  boost::json::object report() const;
  /// Says why the followed definitions are not applied. An empty text ends the warning.
  void set_definitions_fault(std::string fault);

 private:
  class Checks;

  const Node& node_;
  std::shared_ptr<transport::WarningBoard> board_;
  std::shared_ptr<Checks> checks_;
};

}  // namespace warren::server
