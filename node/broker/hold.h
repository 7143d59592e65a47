#pragma once
// The reason for which the publishers of a queue must wait, its form between nodes, and its words.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "cluster/metadata/types.h"

namespace warren::broker {

class Broker;

/// The numbers of the first two are sent to other nodes.
enum class HoldCause : std::uint8_t {
  disc = 0,    ///< the queue is filling a node's disc
  memory = 1,  ///< the queue is filling a node's memory
  vhost_limit,
  node_alarm,  ///< the queue depends on a node with an alarm, and the alarms' scope is the node
  outage,      ///< the queue is unavailable, and no further message has room to wait for it
};

struct Hold {
  HoldCause cause{HoldCause::disc};
  /// The queue that uses the resource: the held queue, or one that gets its dead letters.
  metadata::QueueUid culprit{0};
  std::uint64_t member{0};  ///< the node that is short
  std::uint64_t bytes{0};   ///< the culprit's size when the hold began, or the virtual host's limit

  bool operator==(const Hold&) const = default;
};

/// The key under which a hold is sent to other nodes. The value is Hold::bytes.
std::string encode_hold(metadata::QueueUid queue, const Hold& hold);
/// Returns nothing if the key is malformed or has an unknown cause.
std::optional<std::pair<metadata::QueueUid, Hold>> decode_hold(std::string_view key,
                                                               std::uint64_t bytes);

/// "queue 'q' in vhost 'v'", shortened so that it fits into a reason.
std::string held_queue_name(const metadata::QueueDef& queue);
/// The name of a cause in the API and in metrics.
const char* hold_cause_name(HoldCause cause);
/// The name of the node that is short; "" for the limit of a virtual host.
std::string hold_node_name(Broker& broker, const Hold& hold);
/// A sentence of at most 255 bytes for clients and operators, which names the queue.
std::string hold_reason(Broker& broker, const metadata::QueueDef& queue, const Hold& hold);

}  // namespace warren::broker
