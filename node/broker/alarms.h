#pragma once
// Resource alarms of the nodes of a cluster. An alarm anywhere blocks publishers everywhere, unless
// the alarms' scope is the node.

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace warren::broker {

class Broker;
class PublishHolds;

/// Owner: the broker's thread.
class Alarms {
 public:
  explicit Alarms(Broker& broker);
  ~Alarms();

  /// Gives whether anything changed. `resource`: memory, disk.
  bool set(const std::string& node, const std::string& resource, bool active);
  /// Follows a change of BrokerOptions::node_alarm_scope.
  void apply_scope();
  /// Whether an alarm blocks all publishers of this node.
  bool any() const { return memory_ || disk_; }
  bool blocks_for_disc() const { return disk_; }
  bool is_set(const std::string& node, const std::string& resource) const {
    return active_.contains({node, resource});
  }
  /// (node, resource), sorted.
  std::vector<std::pair<std::string, std::string>> list() const {
    return {active_.begin(), active_.end()};
  }
  /// The text of connection.blocked: "low on memory", "low on disk" or "low on disk & memory" (asked RabbitMQ 3.10.8).
  std::string reason() const {
    if (memory_ && disk_) return "low on disk & memory";
    return memory_ ? "low on memory" : "low on disk";
  }

  /// The queues whose publishers wait while others go on.
  PublishHolds& holds() const { return *holds_; }
  /// False while no queue is held. The path of a message asks only this.
  bool has_holds() const { return has_holds_; }
  void set_has_holds(bool any) { has_holds_ = any; }

 private:
  void count_blocking();

  Broker& broker_;
  bool memory_{false}, disk_{false};  // an alarm of this kind blocks the publishers of this node
  bool has_holds_{false};
  std::set<std::pair<std::string, std::string>> active_;
  const std::unique_ptr<PublishHolds> holds_;
};

}  // namespace warren::broker
