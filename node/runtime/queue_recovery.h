#pragma once
// After a forced start with several survivors, the node that took over runs force_recover until
// every queue has a leader again. Each queue thus continues from its best copy among the survivors.

#include <boost/json/object.hpp>
#include <cstddef>
#include <optional>
#include <string>

#include "base/clock.h"

namespace warren::server {

class Node;

/// Owner: the loop's thread.
class QueueRecovery {
 public:
  explicit QueueRecovery(Node& node) : node_(node) {}

  /// Call often. It does nothing unless the state file says that queues are to be recovered.
  void tick();

 private:
  class Answer;
  void run(boost::json::object args);

  Node& node_;
  Millis next_round_{0};
  int rounds_{0};                      ///< since `fewest_` was reached
  std::optional<std::size_t> fewest_;  ///< the lowest number of queues without a leader so far
  bool running_{false};
};

}  // namespace warren::server
