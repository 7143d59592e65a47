#pragma once
// The summary that a node gives of itself to the other members, and its JSON form. Pure.

#include <boost/json/value.hpp>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/membership/feature_flags.h"
#include "cluster/membership/queue_losses.h"

namespace warren::membership {

/// Values by name, in the order in which they are sent.
template <class Value>
using NamedValues = std::vector<std::pair<std::string, Value>>;

/// Returns a default value if the name is absent.
template <class Value>
Value value_named(const NamedValues<Value>& values, std::string_view name) {
  for (const auto& [key, value] : values)
    if (key == name) return value;
  return {};
}

struct NodeBrief {
  struct Alarm {
    std::string resource, node;
  };
  struct Listener {
    std::string node, protocol, interface;
    int port{0};
    std::string purpose;
  };
  struct Address {
    std::string host;
    std::uint16_t port{0};
  };
  struct Link {
    std::string peer;
    bool is_up{false};
    std::string encryption{}, queue_traffic{};  ///< sent only for a link that is up
  };
  /// For "vhosts", "users" and "channels", how much of each limit the node's clients use.
  using LimitedUse = NamedValues<NamedValues<std::uint64_t>>;

  std::string node_id;  ///< in hexadecimal
  bool running{false};  ///< the broker runs, and not only the process
  NamedValues<std::string> version;
  std::uint64_t cpu_cores{0};
  bool in_maintenance{false};  ///< also set while the node stops
  bool stops{false};
  std::vector<Alarm> alarms;
  bool disc_stalls{false};
  /// These two describe the queues that the node leads.
  std::optional<QueueLosses> queues_can_lose;
  NamedValues<std::uint32_t> queues_surviving_zone;
  std::size_t copies_catching_up{0};
  std::vector<std::uint64_t> lost_entries;  ///< the members that this node found to have lost some
  LimitedUse limited_use;
  std::optional<std::set<std::string>> hears;  ///< the members that answer, with the node itself
  bool is_cut{false};
  bool is_fit_to_lead{false};
  NamedValues<std::uint64_t> incarnations;  ///< the highest seen of each peer, by its node id
  /// The incarnations whose end is proven, by node id. An empty list is not sent.
  NamedValues<std::uint64_t> ended;
  /// The unreachable members that peer discovery omits, by node id. Each has this node's reason to
  /// keep it, or "" if this node agrees to its removal. An empty list is not sent.
  NamedValues<std::string> vanished;
  std::optional<std::int64_t> started_ms;
  /// Rises with each brief of one process.
  std::uint64_t sequence{0};
  std::uint64_t synced_batches{0};
  std::vector<Listener> listeners;
  NamedValues<Address> advertised;  ///< by the listener's name
  std::optional<FlagView> flags;    ///< without the node's name
  std::vector<std::string> unreachable;
  std::optional<std::vector<Link>> links;  ///< sent only on request
};

boost::json::object to_json(const NodeBrief& brief);
boost::json::array to_json(const std::vector<NodeBrief::Listener>& listeners);
boost::json::array to_json(const std::vector<NodeBrief::Alarm>& alarms);
/// Returns nothing unless `value` is an object that says whether the node runs. Any other field
/// that is absent or malformed gets its default, because releases differ in what they send.
std::optional<NodeBrief> brief_from_json(const boost::json::value& value);

}  // namespace warren::membership
