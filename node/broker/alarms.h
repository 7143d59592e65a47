#pragma once
// Resource alarms of the nodes of a cluster. An alarm anywhere blocks publishers everywhere (ALM-04).

#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/broker/partial_message_gate.h"

namespace warren::broker {

/// Owner: the broker's thread.
class Alarms {
 public:
  /// Gives whether anything changed. `resource`: memory, disk.
  bool set(const std::string& node, const std::string& resource, bool active) {
    return active ? active_.emplace(node, resource).second : active_.erase({node, resource}) > 0;
  }
  bool any() const { return !active_.empty(); }
  bool is_set(const std::string& node, const std::string& resource) const {
    return active_.contains({node, resource});
  }
  /// (node, resource), sorted.
  std::vector<std::pair<std::string, std::string>> list() const {
    return {active_.begin(), active_.end()};
  }
  /// The text of connection.blocked: "low on memory", "low on disk" or "low on disk & memory" (asked RabbitMQ 3.10.8).
  std::string reason() const {
    bool memory = false, disk = false;
    for (const auto& [node, resource] : active_) (resource == "memory" ? memory : disk) = true;
    if (memory && disk) return "low on disk & memory";
    return memory ? "low on memory" : "low on disk";
  }

  /// While this node's memory is short.
  PartialMessageGate& bodies() { return bodies_; }

 private:
  std::set<std::pair<std::string, std::string>> active_;
  PartialMessageGate bodies_;
};

}  // namespace warren::broker
