#pragma once
// Paces the changes of sessions. However many clients connect or leave at once, only a window of
// their changes waits in the metadata's own queue, which would refuse the rest and delay every
// other change. Pure. Owner: SessionEnds.

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "base/result.h"
#include "cluster/metadata/catalogue.h"

namespace warren::broker {
class Broker;
}

namespace warren::broker::mqtt_state {

/// Order: changes are proposed in the order of add(). The line has an entry for each connection
/// that is opening or closing, and for the Sweeper's limited number of changes.
class ChangeLine {
 public:
  static constexpr std::size_t kWindow = 1'024;

  struct Job {
    std::vector<metadata::Command> commands;
    /// It is not called once the line is destroyed.
    std::function<void(const Result<void>&)> done;
    /// If this returns false when the job's turn comes or while it is delayed, the job fails with
    /// `cancelled`.
    std::function<bool()> is_wanted{};
  };

  explicit ChangeLine(Broker& broker) : broker_(broker) {}

  void add(Job job);

 private:
  void propose_waiting();

  Broker& broker_;
  std::deque<Job> waiting_;
  std::size_t in_flight_{0};
  bool proposing_{false};
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::broker::mqtt_state
