#pragma once
// Answers the balancer: it describes this node's disc and the queues that this node leads, and
// begins the moves of those queues. Owner: the loop's thread.

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "cluster/balancing/messages.h"
#include "cluster/metadata/types.h"

namespace warren::broker {
class Broker;
class ServedQueue;
}  // namespace warren::broker
namespace warren::queue_logs {
class QueueGroups;
}

namespace warren::server {

class MetadataGroup;
class QueuePlacement;

/// A plan may be outdated when it arrives, so the agent checks each order against the queue's
/// present state. Only a queue's leader changes its copies, and so two changes never overlap.
class BalancingAgent {
 public:
  struct Links {
    broker::Broker& broker;
    queue_logs::QueueGroups& queues;
    MetadataGroup& group;
    QueuePlacement& placement;
    std::function<placement::DiscSpace()> disc;
  };

  explicit BalancingAgent(Links links) : links_(std::move(links)) {}

  balancing::Report answer(const balancing::Request& request) const;

 private:
  /// Null unless this node leads the queue.
  const metadata::QueueDef* led_queue(metadata::QueueUid uid) const;
  void add_page(metadata::QueueUid after, balancing::Report& report) const;
  placement::QueueFacts describe(const metadata::QueueDef& def,
                                 const broker::ServedQueue& queue) const;
  /// Nothing if the node's copy is complete.
  std::optional<std::uint64_t> bytes_lacking(const metadata::QueueDef& def,
                                             std::uint64_t node) const;
  bool begin(const metadata::QueueDef& def, const placement::Move& move) const;
  balancing::MoveProgress progress_of(const metadata::QueueDef& def,
                                      const placement::Move& move) const;

  const Links links_;
};

}  // namespace warren::server
