#pragma once
// The part of a copy's state machine that stops it after a fault in its own code.

#include <memory>
#include <string>

#include "cluster/replica/state_machine.h"
#include "node/queues/queue/faults/fault_boundary.h"

namespace warren::broker {

/// A fault leaves the machine failed until its next restore. Owner: the group's ReplicaNode.
class FallibleMachine : public replica::StateMachine {
 public:
  bool has_failed() const final { return fault_ != nullptr; }
  /// Requires: has_failed().
  const std::string& fault() const { return *fault_; }

  /// Runs `work` unless the machine has failed. A fault in it fails the machine.
  template <class Work>
  void guard(Work&& work) const {
    if (has_failed()) return;
    if (const auto cause = confine_faults(work)) fail(*cause);
  }

 protected:
  /// Sets the cause, and calls on_failed().
  void fail(const std::string& cause) const {
    set_fault(cause);
    on_failed();
  }
  void set_fault(const std::string& cause) const { fault_ = std::make_unique<std::string>(cause); }
  void clear_fault() { fault_.reset(); }

 private:
  virtual void on_failed() const = 0;

  mutable std::unique_ptr<std::string> fault_;  ///< a pointer, because idle copies are many
};

}  // namespace warren::broker
