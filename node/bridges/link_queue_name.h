#pragma once
// The cluster name that exchange links put into the names of their upstream queues. A primary and
// its standby have different names, but must use the same queues. The primary therefore records
// the name in a global parameter, which the standby copies.

#include <memory>
#include <string>

namespace warren::broker {
class Broker;
}  // namespace warren::broker

namespace warren::server {

/// The parameter also identifies the cluster that wrote it, and it applies only to that cluster and
/// its successor. A detached standby, or a cluster that imports the definitions, would otherwise
/// take messages from the queues of the original. Owner: the loop's thread.
class LinkQueueName {
 public:
  explicit LinkQueueName(broker::Broker& broker) : broker_(broker) {}

  void parameters_changed() { is_outdated_ = true; }
  const std::string& get();
  /// Proposes the parameter if a standby may need it. Only the metadata's leader calls this.
  void record();

 private:
  bool applies() const;

  broker::Broker& broker_;
  std::string name_, writer_;  ///< from the parameter; empty without it
  bool is_outdated_{true};
  std::shared_ptr<bool> proposing_{std::make_shared<bool>(false)};
};

}  // namespace warren::server
