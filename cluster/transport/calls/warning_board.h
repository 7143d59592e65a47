#pragma once
// The current warnings of this node and of the members that it reaches. Owner: any thread, because
// cluster_doctor answers without the node's event loop.

#include <mutex>
#include <set>
#include <string>
#include <utility>

namespace warren::transport {

/// A condition that will cause a failure unless an operator acts.
struct NodeWarning {
  std::string kind, node;
  std::string text;  ///< a sentence that names the node, and is constant while the condition lasts
  auto operator<=>(const NodeWarning&) const = default;
};
using NodeWarnings = std::set<NodeWarning>;

class WarningBoard {
 public:
  void replace(NodeWarnings warnings) {
    const std::lock_guard guard(lock_);
    warnings_ = std::move(warnings);
  }
  NodeWarnings warnings() const {
    const std::lock_guard guard(lock_);
    return warnings_;
  }

 private:
  mutable std::mutex lock_;
  NodeWarnings warnings_;
};

}  // namespace warren::transport
