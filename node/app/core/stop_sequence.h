#pragma once
// The orderly stop of a node's core. It hands the leaderships over, waits a few seconds for clients
// and for messages in transit, and writes what is pending. Pure. Owner: NodeCore.

#include <functional>

namespace warren::server {

class NodeCore;

class StopSequence {
 public:
  explicit StopSequence(NodeCore& core) : core_(core) {}

  void begin(std::function<void()> done);
  bool has_begun() const { return has_begun_; }
  /// Both require has_begun().
  void after_turn();
  void after_tick();

 private:
  bool may_finish() const;
  void warn_of_losses() const;
  void finish();

  NodeCore& core_;
  std::function<void()> done_;
  bool has_begun_{false};
  int ticks_{0};
};

}  // namespace warren::server
