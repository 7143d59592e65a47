#pragma once
// The start of a node's core, in the order of its steps: the metadata group, the catalogue, the
// pipes, the queues, and last the client ports. Pure. Owner: NodeCore.

#include <functional>
#include <string>

#include "base/clock.h"
#include "base/result.h"

namespace warren::server {

class NodeCore;

class StartSequence {
 public:
  using Done = std::function<void(Result<void>)>;

  explicit StartSequence(NodeCore& core) : core_(core) {}

  void begin(Done done);
  bool is_running() const { return done_ != nullptr; }
  /// Ends the start with this result. Does nothing unless is_running().
  void finish(Result<void> result);

 private:
  Done then(void (StartSequence::*step)());
  Result<void> open_group();
  void log_wait(const std::string& why) const;
  void complete_catalogue();
  void upgrade_catalogue();
  void greet_peers();
  void await_greetings(Millis until);
  void bring_up();

  NodeCore& core_;
  Done done_;
};

}  // namespace warren::server
