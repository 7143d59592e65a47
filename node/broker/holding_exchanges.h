#pragma once
// Exchanges that pass messages through a queue of their own, to delay them (x-delayed-message) or
// to drop duplicates (x-message-deduplication). The queue is declared after the exchange and
// deleted with it (cluster/metadata). A due message leaves the queue like an at-least-once dead
// letter. Owned by the Broker.

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "cluster/metadata/catalogue.h"
#include "node/queues/queues_owner.h"

namespace warren::broker {

class Broker;
class BrokerEnv;

class HoldingExchanges {
 public:
  HoldingExchanges(Broker& broker, BrokerEnv& env);

  /// Inserts the declaration of its queue behind the declaration of each such exchange.
  void add_queues(std::vector<metadata::Command>& commands) const;
  /// An exchange may lack its queue: the queue was deleted, or the members have changed.
  void queues_may_be_missing() { may_be_missing_ = true; }
  /// Declares the queues that exchanges lack. An exchange of an earlier release has none, and the
  /// only copy of a queue may have been on a node that left.
  void declare_missing_queues();

  /// The number of keys that the exchange of this queue remembers; 0 = it does not deduplicate.
  std::int64_t cache_size(const metadata::QueueDef& delay) const;
  /// As QueueHost::due_ms and QueueHost::key_of.
  Millis due_ms(const QueueEndpoint& queue, const MessageView& message) const;
  MessageKey key_of(const QueueEndpoint& queue, const MessageView& message) const;
  /// The new record of a message that is due, and the queues that are to get it.
  Departure route_due(const metadata::QueueDef& delay, Position position, MessageView message);

 private:
  std::optional<std::int64_t> cache_setting(const metadata::QueueDef& delay,
                                            std::string_view name) const;

  Broker& broker_;
  bool may_be_missing_{true};
  std::array<std::uint64_t, 2>
      key_seeds_{};  ///< secret, so that no client can make two keys collide
};

}  // namespace warren::broker
