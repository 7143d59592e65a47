#pragma once
// The objects and clients of the old broker, as its HTTP API has shown them. Pure.

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "node/migration/core/old_broker.h"
#include "node/migration/core/queue_limits.h"

namespace warren::migration {

struct ObjectName {
  std::string vhost, name;
  // NOLINTNEXTLINE(modernize-use-nullptr): the generated comparison has a literal 0.
  auto operator<=>(const ObjectName&) const = default;
};
/// "queue 'a' in vhost '/'"
std::string describe(std::string_view kind, const ObjectName& object);

/// Decides which part of the migration looks after a queue.
enum class QueueKind : std::uint8_t { ordinary, stream, mqtt, exclusive, own };
QueueKind queue_kind(std::string_view name, std::string_view type, bool exclusive);
QueueKind queue_kind(const metadata::QueueDef& queue);

/// The policies that the old broker says it applies to an object. A name is empty if it says none.
struct ReportedPolicies {
  std::string policy, operator_policy;
};

/// The figures are statistics, which are some seconds old or missing.
struct OldQueue {
  /// The argument "x-" + `key`, or else that key of the policy. Null if neither is set.
  const json::value* setting(const std::string& key) const;

  QueueKind kind{QueueKind::ordinary};
  std::string type, node;
  bool auto_delete{false}, exclusive{false};
  bool of_session{false};  ///< it belongs to a persistent MQTT session
  /// It gets the dead letters of a queue with consumers, and its own lead back to such a queue.
  bool holds_retries{false};
  /// It has a time to live, and lies between queues that make dead letters.
  bool delays_retries{false};
  bool has_exclusive_consumer{false}, has_single_active_consumer{false};
  json::object arguments, policy;
  ReportedPolicies reported_policies;
  /// The first follow from the definitions, which are current. The second follow from `policy`,
  /// which is late, but shows the broker's own choice among the policies.
  QueueLimits limits, reported_limits;
  std::uint64_t messages{0}, bytes{0};
  std::uint64_t dead_letters{0};       ///< that it keeps because their target has not taken them
  std::uint64_t gets{0};               ///< calls of basic.get so far
  std::vector<std::string> consumers;  ///< the names of their connections
};

struct OldClient {
  std::string connection, label, user, vhost, protocol;
};
std::string describe(const OldClient& client);

struct Estate {
  /// Whether this is a classic queue whose node is down.
  bool is_unreachable(const ObjectName& queue) const;

  Millis asked_at{0};  ///< the steady time of the first request
  Scope scope;         ///< the lists have nothing of other virtual hosts
  std::string version, cluster_id, cluster_name;
  json::object overview, definitions;
  std::set<std::string> plugins;
  std::vector<std::string> stopped_nodes, static_shovels;
  std::map<ObjectName, OldQueue> queues;
  std::map<ObjectName, ReportedPolicies> exchanges;
  std::map<ObjectName, std::uint64_t> delayed;  ///< the delayed exchanges, with their messages
  /// Neither the migration's connections nor those of the broker's own shovels and links.
  std::vector<OldClient> clients;
  std::set<std::string> vhosts;
  /// For each virtual host with a limit, the number of connections that the clients leave free.
  std::map<std::string, std::int64_t> free_connections;
  std::vector<std::string> closed_vhosts;  ///< in which the login lacks some permission
};
using EstateRef = std::shared_ptr<const Estate>;

/// Reads the estate through `old`, with the login and the scope of `record`. It changes nothing.
/// `done` may be called after `old` is gone.
void survey(Env& env, OldBroker& old, const Record& record,
            std::function<void(Result<EstateRef>)> done);

}  // namespace warren::migration
