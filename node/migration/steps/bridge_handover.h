#pragma once
// Moves shovels and federation upstreams between the brokers. Each step may be repeated. Pure.

#include "node/migration/definitions/comparison.h"

namespace warren::migration {

/// A shovel starts on one broker before it is deleted on the other, so its definition always
/// exists. The old broker keeps its upstreams, because deleting one would delete its queues with
/// their messages. No callback is made after this object is gone.
class BridgeHandover {
 public:
  explicit BridgeHandover(Context& context) : context_(context) {}

  void take_over(const Done& done);
  /// Undoes take_over().
  void give_back(const Done& done);
  /// The identities of the definitions that were taken over.
  std::set<std::string> taken() const;
  /// Those of them that this cluster has accepted.
  std::set<std::string> running_here() const;

 private:
  std::vector<Definition> taken_definitions() const;

  Context& context_;
  Lifetime lifetime_;
};

}  // namespace warren::migration
