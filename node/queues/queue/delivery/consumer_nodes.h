#pragma once
// The other nodes on which a queue has consumers, and which of them get no new messages. Pure.
// Owned by a queue's Consumers.

#include <cstddef>
#include <cstdint>
#include <vector>

namespace warren::broker {

class ClusterView;

/// A suspected node is *skipped* while the queue has a consumer on a node that is not suspected.
/// Member 0 is this node.
class ConsumerNodes {
 public:
  void add_consumer(std::uint64_t member);
  void remove_consumer(std::uint64_t member);
  /// `consumers` includes those of this node. Returns whether the skipped nodes have changed.
  bool review(const ClusterView& cluster, std::size_t consumers);

  bool empty() const { return nodes_.empty(); }
  bool skips(std::uint64_t member) const;
  bool skips_any() const;

 private:
  struct Node {
    std::uint64_t member{0};
    std::uint32_t consumers{0};
    bool is_skipped{false};
  };

  std::vector<Node> nodes_;
};

}  // namespace warren::broker
