#pragma once
// The objects of the replicated catalogue: what a cluster knows apart from its messages.
// Plain values, ordered containers only; the same on every node.

#include "base/field_table.h"
#include "base/lazy_container.h"
#include "cluster/metadata/compat_level.h"
#include "cluster/metadata/site.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace warren::metadata {

/// Names one incarnation of a queue, for ever: a queue declared anew under an old name gets a new
/// one. Also the uid of its log in the store. 0 is none.
using QueueUid = std::uint64_t;

struct VhostDef {
  std::string name;
  std::string description;
  std::vector<std::string> tags;
  std::string default_queue_type;  ///< "" = the node's default
  bool tracing{false};
  bool protected_from_deletion{false};
  std::map<std::string, std::int64_t> limits;  ///< max-connections, max-queues; negative = none
  /// Tells the host from a deleted one of the same name; 0 = created without the flag `vhost_ids`.
  std::uint64_t id{0};
  bool operator==(const VhostDef&) const = default;
};

struct UserDef {
  std::string name;
  std::string password_hash;      ///< base64(salt4 . hash); "" = no password logs in
  std::string hashing_algorithm;  ///< rabbit_password_hashing_sha256, ..._sha512, ..._md5
  std::vector<std::string> tags;
  std::map<std::string, std::int64_t> limits;  ///< max-connections, max-channels
  bool operator==(const UserDef&) const = default;
};

struct PermissionDef {
  std::string user, vhost;
  std::string configure, write, read;
  bool operator==(const PermissionDef&) const = default;
};

struct TopicPermissionDef {
  std::string user, vhost, exchange;
  std::string write, read;
  bool operator==(const TopicPermissionDef&) const = default;
};

/// How a hash exchange chooses a queue. Releases before 0.8.0 had only the first algorithm.
enum class HashAlgorithm : std::uint8_t { warren, rabbitmq, rabbitmq_3_10 };

struct ExchangeDef {
  std::string vhost, name;
  std::string type;  ///< direct, fanout, topic, headers, x-...
  bool durable{true};
  bool auto_delete{false};
  bool internal{false};
  FieldTable arguments;
  std::string user;  ///< who declared it
  HashAlgorithm hash_algorithm{HashAlgorithm::warren};
  /// It hashes an id of MQTT or AMQP 1.0 as that was sent, and not its conversion to AMQP 0-9-1.
  bool hashes_native_ids{false};
  bool operator==(const ExchangeDef&) const = default;
};

enum class QueueType : std::uint8_t { classic = 0, quorum = 1, stream = 2 };
const char* queue_type_name(QueueType type);
/// classic, quorum or stream; nothing for other words.
std::optional<QueueType> parse_queue_type(std::string_view name);

/// The type and arguments that a queue had before it was altered. A declaration with them still succeeds.
struct FormerArguments {
  QueueType type{QueueType::classic};
  FieldTable arguments;
  std::int64_t replaced_ms{0};   ///< the wall time of the alteration
  std::int64_t last_used_ms{0};  ///< the wall time of a recent declaration with them; 0 = there was none
  bool operator==(const FormerArguments&) const = default;
};

struct QueueDef {
  std::string vhost, name;
  QueueUid uid{0};
  QueueType type{QueueType::classic};
  bool durable{true};
  bool exclusive{false};
  bool auto_delete{false};
  FieldTable arguments;
  std::uint64_t owner_connection{0};  ///< of an exclusive queue, else 0
  std::uint64_t owner_stamp{0};       ///< of two node-local queues with one name, the higher one stays; 0 = unknown
  std::string user;
  std::uint64_t home{0};  ///< member on which its only copy lives; 0 = the only node there is
  /// Members that have a copy, when there are several: a Raft group, led by one of them. `home` then is the first
  /// that is to lead. Empty = one copy.
  std::vector<std::uint64_t> replicas;
  std::uint32_t copies{0};             ///< wanted, as soon as there are disc nodes for them
  std::uint32_t revision{0};           ///< the number of AlterQueue commands that have acted on it
  LazyContainer<std::vector<std::uint64_t>> founders;  ///< the group's first members, when they are others than `replicas`
  LazyContainer<std::vector<std::uint64_t>> joined;    ///< those of `replicas` that came later: they never found the group
  LazyContainer<std::vector<std::uint64_t>> leaving;   ///< shall have no copy any more, but the group may still count on it
  bool delays{false};  ///< holds back the messages of the delayed exchange of this name; no client sees it
  bool own{false};     ///< its home alone decides about it, and tells the others; no row, no log (NodeLocalQueues)
  bool paused{false};  ///< delivers nothing to its consumers, whoever leads it
  bool ignores_grouping{false};  ///< its arguments for message groups have no effect (group_arguments.h)
  CompatLevel level{CompatLevel::v3_10};  ///< fixed when the queue is declared
  std::int64_t kept_ms{0};  ///< of a stream: how long messages are kept; 0 = as its arguments say
  std::uint64_t source{0};  ///< names the queue of a primary that this one was made as a copy of; 0 = none
  LazyContainer<std::vector<FormerArguments>> former;  ///< the oldest first
  bool outlasts_clients() const { return durable && !exclusive; }
  bool moves() const { return !replicas.empty(); }
  bool has_copy(std::uint64_t member) const { return std::find(replicas.begin(), replicas.end(), member) != replicas.end(); }
  /// It has a copy, or one that is to go.
  bool still_has_copy(std::uint64_t member) const {
    return has_copy(member) || std::find(leaving.begin(), leaving.end(), member) != leaving.end();
  }
  bool operator==(const QueueDef&) const = default;
};

struct BindingDef {
  std::string vhost;
  std::string source;       ///< exchange; "" for the implicit ones, which are not stored
  std::string destination;
  bool to_queue{true};      ///< false: destination is an exchange
  std::string routing_key;
  FieldTable arguments;
  /// The place among the bindings of a source that ranks_bindings(), and otherwise 0. It is no part
  /// of the binding's identity. A Bind with 0 or a taken rank puts a new binding last.
  std::uint64_t rank{0};
  bool operator==(const BindingDef&) const = default;
};

struct PolicyDef {
  std::string vhost, name;
  std::string pattern;      ///< regular expression on the object's name
  std::string apply_to;     ///< queues, classic_queues, quorum_queues, streams, exchanges, all
  std::string definition;   ///< JSON object
  std::int64_t priority{0};
  bool is_operator{false};
  /// Without this mark, classic queues ignore a policy that has a delivery-limit, as in release 0.8.0.
  bool limits_classic_queues{false};
  bool operator==(const PolicyDef&) const = default;
};

/// A node of the cluster. Its name is an attribute; its identity ends with its data.
struct MemberDef {
  std::uint64_t id{0};  ///< first 8 bytes of `node_id`, as in raft::NodeId; 0 is none
  std::string node_id;  ///< 16 bytes
  std::string name;     ///< rabbit@host
  bool ram{false};      ///< a learner that keeps everything in memory
  bool witness{false};  ///< votes on the metadata, and holds no queues
  /// The data nodes that have recorded this one as out of sync, each with its token (witness.h).
  std::map<std::uint64_t, std::uint64_t> out_marks{};
  std::map<std::string, std::string, std::less<>> tags{};  ///< its node_tags settings; see zones.h
  bool holds_copies() const { return !ram && !witness; }
  bool out() const { return !out_marks.empty(); }
  /// This node is out of sync in the queues that it shares with `other`.
  bool out_for(std::uint64_t other) const { return out_marks.contains(other); }
  bool operator==(const MemberDef&) const = default;
};

/// What the cluster itself is called, and what all its members know.
struct ClusterDef {
  std::string id;    ///< 16 bytes, chosen once by the founder; "" = not founded
  std::string name;  ///< shown; may be changed
  std::vector<std::string> flags;  ///< feature flags that are on, sorted; never switched off again
  SiteDef site{};
  CompatLevel level{CompatLevel::v3_10};
  bool level_chosen{false};  ///< false in a command that leaves the level as it is
  void choose_level(CompatLevel chosen) {
    level = chosen;
    level_chosen = true;
  }
  bool operator==(const ClusterDef&) const = default;
};

/// The highest level that the cluster's feature flags allow.
CompatLevel highest_level(const ClusterDef& cluster);

/// A new queue has the level that its declaration asks for, or the cluster's if that is higher.
inline CompatLevel level_of_new_queue(CompatLevel asked, const ClusterDef& cluster) {
  return std::max(asked, cluster.level);
}

/// Runtime parameter; global when vhost and component are "".
struct ParameterDef {
  std::string vhost, component, name;
  std::string value;  ///< JSON
  bool operator==(const ParameterDef&) const = default;
};

}  // namespace warren::metadata
