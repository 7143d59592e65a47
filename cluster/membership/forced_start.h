#pragma once
// Carries out force_boot and forget_cluster_node --offline: waits for a majority, asks the other
// members, and follows the plan of recovery.h. Pure: the node brings the time and the answers.

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/membership/operations.h"

namespace warren::membership {

/// Every disc node without a leader takes part, because the node that was forced need not have the
/// newest metadata. A node announces that it is about to take over, and then asks all others once
/// more. Of two nodes that reach each other, the later one therefore sees the earlier one.
/// Owner: the node's loop.
class ForcedStart {
 public:
  struct Links {
    OperationsEnv& env;
    Operations& operations;
    std::function<MetadataCopy()> copy;  ///< this node's, as it is now
    std::function<void()> restart;       ///< stops the broker and starts it again
  };
  /// `wait_ms`: how long force_boot waits for a majority.
  ForcedStart(Links links, Millis wait_ms) : links_(std::move(links)), wait_ms_(wait_ms) {}

  /// Call before the store is opened. A forced node that finds a successor of its cluster joins
  /// it, and waits for as long as that takes. Errors: unavailable, when the start is interrupted.
  void before_start(Done done);
  /// Call at least once a second while the store is open.
  void tick(Millis now);
  /// Called when the store is closed. Answers to outstanding requests are then ignored.
  void reset();
  /// This node's copy and intentions, for the other members.
  MetadataCopy report() const;

 private:
  void look_for_successor(std::string seen, Done done);
  void ask_members(bool due);
  void decide(bool due, const std::vector<PeerAnswer>& answers);
  void take_over(const Recovery& plan);

  Links links_;
  Millis wait_ms_;
  std::optional<Millis> leaderless_since_, forced_since_;
  Millis next_round_{0};
  std::uint64_t life_{0};
  bool asking_{false};
  bool forces_{false}, claims_{false};  ///< as in MetadataCopy
};

}  // namespace warren::membership
