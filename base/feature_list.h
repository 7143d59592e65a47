#pragma once
// The feature flags of this release. An enumerator is spelled as the flag's name, which is stored
// and sent, and therefore never changes. Its number does not leave the process.

#include <array>
#include <cstddef>
#include <string_view>

#include "base/feature.h"
#include "base/release.h"

// The list is sorted by name. A flag stays here for one release, and is then retired.
#define WARREN_FEATURES(FLAG)                                                                  \
  FLAG(fair_delivery_limit, stable,                                                            \
       "only its own failures bring a message to the delivery limit, also in a classic queue") \
  FLAG(growing_tables, stable, "a node writes a long message body to its disc only once")      \
  FLAG(hash_inputs, stable,                                                                    \
       "a new hash exchange hashes binary ids, and may hash a header as RabbitMQ 3.10 does")   \
  FLAG(lasting_transfers, stable,                                                              \
       "a deleted queue still sends what it owes, and a stream stores each dead letter once")  \
  FLAG(logouts, stable, "a login cookie ends on all nodes when its user logs out")             \
  FLAG(vhost_ids, stable,                                                                      \
       "a new virtual host has an id, which keeps its events from a later one of the same name")

namespace warren {

#define WARREN_FEATURE_ENUMERATOR(name, stability, about) name,
enum class Feature : std::uint8_t { WARREN_FEATURES(WARREN_FEATURE_ENUMERATOR) };
/// Gives the table its size, which cannot be deduced while a release has no flag of its own.
enum class FeatureCount : std::uint8_t { WARREN_FEATURES(WARREN_FEATURE_ENUMERATOR) count };
#undef WARREN_FEATURE_ENUMERATOR

#define WARREN_FEATURE_ROW(name, stability, about) FeatureFlag{#name, Stability::stability, about},
/// Order: that of the enumerators.
inline constexpr std::array<FeatureFlag, static_cast<std::size_t>(FeatureCount::count)>
    kFeatureFlags{WARREN_FEATURES(WARREN_FEATURE_ROW)};
#undef WARREN_FEATURE_ROW

/// The oldest release that may share a cluster with this one. It knows all retired flags.
inline constexpr std::string_view kOldestPeerRelease = "0.8.0";

/// The flags that no code asks for, because every cluster has them before its nodes serve clients
/// (node/upgrade). Their names are still stored, sent, listed and accepted by the tools.
/// The list is sorted by name. The required flags are those of RabbitMQ 3.10, which tools look for;
/// they are never stored. A retired flag stays stable, because a node that requires a flag cannot
/// join a cluster that has yet to enable it.
inline constexpr auto kRetiredFlags = std::to_array<FeatureFlag>({
    {"altered_queues", Stability::stable,
     "the arguments and the type of a queue may change in place"},
    {"atomic_transfers", Stability::stable,
     "a dead letter is stored once through a failover, and a transaction is atomic"},
    {"body_references", Stability::stable,
     "a node is sent a reference in the place of a message body that it has"},
    {"body_tables", Stability::stable,
     "message bodies are stored in their order of arrival, and are not compacted"},
    {"classic_mirrored_queue_version", Stability::required,
     "mirrored queues may use either storage version"},
    {"compared_replicas", Stability::stable,
     "a queue that exists is declared again with the same x-replicas"},
    {"compat_level", Stability::stable,
     "the cluster and its queues may follow the defaults of RabbitMQ 4.2"},
    {"compat_level_4_3", Stability::stable,
     "the cluster and its queues may follow the behaviour of RabbitMQ 4.3"},
    {"connection_queues", Stability::stable,
     "queues named by the server that end with their connection need no majority"},
    {"consumer_grace", Stability::stable,
     "a queue logs which nodes have consumers, so that they keep their messages when its leader "
     "changes"},
    {"copied_routes", Stability::stable,
     "backups and standby clusters keep the queues that a delayed message waits for"},
    {"copy_digests", Stability::stable,
     "the copies of a queue compare their state, and one that differs is rebuilt"},
    {"copy_repair", Stability::stable,
     "a damaged copy of a queue is repaired from the other copies"},
    {"data_stamps", Stability::stable,
     "a node whose data went back in time is detected before it leads or votes"},
    {"deduplication_window", Stability::stable,
     "a queue may drop the publishes that are repeated within a time"},
    {"delayed_messages", Stability::stable,
     "exchanges of type x-delayed-message hold messages back"},
    {"delayed_release", Stability::stable, "a delayed message may be released before it is due"},
    {"delivery_marks", Stability::stable,
     "a queue logs which messages were never delivered, and that it has had a consumer"},
    {"delivery_pace", Stability::stable,
     "policies may have the keys max-delivery-rate and max-unacked"},
    {"drop_unroutable_metric", Stability::required,
     "counts published messages that were routed to no queue"},
    {"empty_basic_get_metric", Stability::required, "counts basic.get calls on empty queues"},
    {"encrypted_links", Stability::stable,
     "nodes refuse clear text from other nodes and from tools on other hosts"},
    {"extended_arguments", Stability::stable,
     "policies have the keys of RabbitMQ 4, and exchanges the arguments of LavinMQ"},
    {"implicit_default_bindings", Stability::required,
     "bindings to the default exchange are not stored"},
    {"inert_queues", Stability::stable,
     "a restored copy of a queue keeps its messages until it is activated"},
    {"local_owners", Stability::stable,
     "client ids and queues that end with their connection have an ordered owner"},
    {"log_terms", Stability::stable,
     "a copy of a queue knows the term of a log entry that it cannot read"},
    {"logged_backlogs", Stability::stable,
     "a queue that gains a copy gives it the transient messages that it already holds"},
    {"maintenance_mode_status", Stability::required,
     "nodes know which nodes are in maintenance mode"},
    {"message_deduplication", Stability::stable,
     "exchanges and queues leave out messages that came before"},
    {"message_groups", Stability::stable,
     "queues may keep the order of each key among many consumers"},
    {"message_restore", Stability::stable,
     "messages may be loaded from a backup or from a primary cluster"},
    {"metadata_leases", Stability::stable,
     "a node whose metadata may be outdated confirms no durable message by it"},
    {"migration", Stability::stable,
     "the cluster may take over the definitions and messages of a running RabbitMQ"},
    {"migration_gradual", Stability::stable,
     "a migration may leave each queue on the old broker until its consumers move"},
    {"migration_vhosts", Stability::stable, "a migration may be limited to some virtual hosts"},
    {"min_confirm_discs", Stability::stable, "policies may have the key min-confirm-discs"},
    {"mqtt", Stability::stable, "the metadata may hold MQTT sessions, wills and retained messages"},
    {"named_bodies", Stability::stable,
     "a copy that is filled or repaired gets a body once, however many queues share it"},
    {"native_messages", Stability::stable,
     "a message may keep the encoding of the protocol that it was published with"},
    {"node_health", Stability::stable,
     "nodes compare their discs, processors and links, and a slow node gives its leaderships away"},
    {"node_zones", Stability::stable,
     "copies of queues and votes on the metadata are spread over the zones of the nodes"},
    {"offset_origins", Stability::stable,
     "a stored offset that a node repeats to a new leader does not replace a newer one"},
    {"offset_times", Stability::stable,
     "a stored offset that has waited does not replace one that a client sent after it"},
    {"paced_recovery", Stability::stable,
     "idle queues send few heartbeats of their own while leaders change"},
    {"partial_snapshots", Stability::stable,
     "a lagging copy of a queue is sent only the messages it lacks"},
    {"paused_queues", Stability::stable,
     "a paused durable queue stays paused when its leader changes or its nodes restart"},
    {"policy_texts", Stability::stable,
     "the policy keys that Warren adds take numbers and switches as texts too"},
    {"publisher_fences", Stability::stable,
     "a stream stores no late message of a publisher whose last id has been queried since"},
    {"purge_ids", Stability::stable,
     "a purge whose answer was lost is repeated without acting twice"},
    {"queue_safeguards", Stability::stable, "policies may have the keys protected and stuck-after"},
    {"quorum_queue", Stability::required, "replicated queues"},
    {"quotas", Stability::stable,
     "virtual hosts and users may have limits on publish rates, stored bytes and MQTT state"},
    {"rabbitmq_hashes", Stability::stable, "new hash exchanges choose the same queues as RabbitMQ"},
    {"replicated_classic_queues", Stability::stable,
     "durable classic queues have a copy on several disc nodes"},
    {"replicated_queues", Stability::stable, "quorum queues have a copy on several disc nodes"},
    {"replicated_streams", Stability::stable,
     "streams keep what was read, with a copy on several disc nodes"},
    {"requeue_to", Stability::stable, "policies may have the key requeue-to"},
    {"restore_marks", Stability::stable,
     "a full queue refuses the messages of a restore that would push live ones out"},
    {"shared_bodies", Stability::stable,
     "a message body that many durable queues get is sent and stored once"},
    {"standby", Stability::stable, "another cluster may copy this one, or this one another"},
    {"stored_keys", Stability::stable,
     "a new leader finds the keys of message groups without reading the messages"},
    {"stream_compaction", Stability::stable,
     "a stream drops replaced offsets from its log, and merges the blocks of its index"},
    {"stream_protocol", Stability::stable,
     "streams may hold the entries, publishing ids and offsets of the stream protocol"},
    {"stream_queue", Stability::required, "queues of type stream"},
    {"user_limits", Stability::required, "limits of connections and channels per user"},
    {"virtual_host_metadata", Stability::required, "descriptions and tags of virtual hosts"},
    {"witness", Stability::stable, "a witness lets either of two data nodes go on alone"},
});

}  // namespace warren
