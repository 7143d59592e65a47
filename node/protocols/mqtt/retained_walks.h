#pragma once
// Finds the retained messages that a connection's new subscriptions have yet to get, a few at a
// time. A stored session keeps the progress, so a later connection goes on where this one stopped.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <string>
#include <string_view>
#include <vector>

#include "node/protocols/mqtt/context.h"
#include "node/protocols/mqtt/conversion.h"
#include "node/protocols/mqtt/state/kept_deliveries.h"

namespace warren::broker {

/// Owner: MqttDeliveries.
class MqttRetainedWalks {
 public:
  MqttRetainedWalks(MqttContext& context, const mqtt_state::KeptDeliveries& kept)
      : context_(context), kept_(kept) {}

  /// Takes the walks of a resumed session.
  void resume();
  /// Errors: exhausted (too many walks), and those of SessionHandle::commit.
  void add(const std::string& filter, const mqtt::SubscriptionOptions& options,
           const std::function<void(const Result<void>&)>& done);
  bool empty() const { return walks_.empty(); }
  /// Whether the next messages may need packet ids. Requires: !empty().
  bool needs_window() const { return walks_.front().qos != 0; }
  /// Returns the next messages, of which at most `room` have a QoS above 0. They have no sequence
  /// and no packet id yet. The progress is added to `change`. Requires: !empty().
  std::vector<mqtt_state::KeptDelivery> next(std::size_t room, mqtt_state::Change& change);

 private:
  bool may_read(std::string_view topic) const;

  MqttContext& context_;
  const mqtt_state::KeptDeliveries& kept_;
  std::list<mqtt_state::KeptWalk> walks_;
  std::uint64_t last_sequence_{0};
};

}  // namespace warren::broker
