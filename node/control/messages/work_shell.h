#pragma once
// The services of a node that the work on a queue's messages needs. The server and the simulation
// each provide them.

#include <functional>
#include <memory>

#include "node/broker/broker.h"

namespace warren::server {

/// Runs the steps of one piece of work between the turns of the node.
class WorkShell {
 public:
  virtual ~WorkShell() = default;

  /// Null once the app has stopped.
  virtual broker::Broker* running_broker() const = 0;
  /// The shell and its work exist for as long as the result does.
  virtual std::shared_ptr<const void> keep_alive() = 0;
  /// Calls `work` later, outside the calls of the queues.
  virtual void defer(std::function<void()> work) = 0;
  /// Resumes the steps.
  virtual void go_on() = 0;
  /// Resumes the steps after a short pause. Returns false, so that a step can end with it.
  virtual bool wait_for_it() = 0;
  virtual bool time_is_over() const = 0;
};

}  // namespace warren::server
