#pragma once
// Applies the file or folder that `definitions.follow.path` names, whenever it changes.
// Owner: the loop's thread.

#include <memory>

namespace warren::server {

class Node;

class DefinitionsFollower {
 public:
  /// Does nothing without the setting. Requires: the node has its WarningWatch, and outlives this.
  explicit DefinitionsFollower(Node& node);

 private:
  class Watch;
  std::shared_ptr<Watch> watch_;
};

}  // namespace warren::server
