#pragma once
// The feature flags of this release. An enumerator is spelled as the flag's name, which is stored
// and sent, and therefore never changes. Its number does not leave the process.

#include <array>

#include "base/feature.h"
#include "base/release.h"

// The list is sorted by name. The required flags are those of RabbitMQ 3.10, which tools look for.
#define WARREN_FEATURES(FLAG)                                                                      \
  FLAG(altered_queues, stable, "the arguments and the type of a queue may change in place")        \
  FLAG(atomic_transfers, stable,                                                                   \
       "a dead letter is stored once through a failover, and a transaction is atomic")             \
  FLAG(body_references, stable,                                                                    \
       "a node is sent a reference in the place of a message body that it has")                    \
  FLAG(body_tables, stable,                                                                        \
       "message bodies are stored in their order of arrival, and are not compacted")               \
  FLAG(classic_mirrored_queue_version, required, "mirrored queues may use either storage version") \
  FLAG(compared_replicas, stable,                                                                  \
       "a queue that exists is declared again with the same x-replicas")                           \
  FLAG(compat_level, stable, "the cluster and its queues may follow the defaults of RabbitMQ 4.2") \
  FLAG(compat_level_4_3, stable,                                                                   \
       "the cluster and its queues may follow the behaviour of RabbitMQ 4.3")                      \
  FLAG(connection_queues, stable,                                                                  \
       "queues named by the server that end with their connection need no majority")               \
  FLAG(consumer_grace, stable,                                                                     \
       "a queue logs which nodes have consumers, so that they keep their messages when its "       \
       "leader changes")                                                                           \
  FLAG(copied_routes, stable,                                                                      \
       "backups and standby clusters keep the queues that a delayed message waits for")            \
  FLAG(copy_digests, stable,                                                                       \
       "the copies of a queue compare their state, and one that differs is rebuilt")               \
  FLAG(copy_repair, stable, "a damaged copy of a queue is repaired from the other copies")         \
  FLAG(data_stamps, stable,                                                                        \
       "a node whose data went back in time is detected before it leads or votes")                 \
  FLAG(deduplication_window, stable,                                                               \
       "a queue may drop the publishes that are repeated within a time")                           \
  FLAG(delayed_messages, stable, "exchanges of type x-delayed-message hold messages back")         \
  FLAG(delayed_release, stable, "a delayed message may be released before it is due")              \
  FLAG(delivery_marks, stable,                                                                     \
       "a queue logs which messages were never delivered, and that it has had a consumer")         \
  FLAG(delivery_pace, stable, "policies may have the keys max-delivery-rate and max-unacked")      \
  FLAG(drop_unroutable_metric, required, "counts published messages that were routed to no queue") \
  FLAG(empty_basic_get_metric, required, "counts basic.get calls on empty queues")                 \
  FLAG(encrypted_links, stable,                                                                    \
       "nodes refuse clear text from other nodes and from tools on other hosts")                   \
  FLAG(extended_arguments, stable,                                                                 \
       "policies have the keys of RabbitMQ 4, and exchanges the arguments of LavinMQ")             \
  FLAG(implicit_default_bindings, required, "bindings to the default exchange are not stored")     \
  FLAG(inert_queues, stable,                                                                       \
       "a restored copy of a queue keeps its messages until it is activated")                      \
  FLAG(local_owners, stable,                                                                       \
       "client ids and queues that end with their connection have an ordered owner")               \
  FLAG(log_terms, stable, "a copy of a queue knows the term of a log entry that it cannot read")   \
  FLAG(logged_backlogs, stable,                                                                    \
       "a queue that gains a copy gives it the transient messages that it already holds")          \
  FLAG(maintenance_mode_status, required, "nodes know which nodes are in maintenance mode")        \
  FLAG(message_deduplication, stable, "exchanges and queues leave out messages that came before")  \
  FLAG(message_groups, stable, "queues may keep the order of each key among many consumers")       \
  FLAG(message_restore, stable, "messages may be loaded from a backup or from a primary cluster")  \
  FLAG(metadata_leases, stable,                                                                    \
       "a node whose metadata may be outdated confirms no durable message by it")                  \
  FLAG(migration, stable,                                                                          \
       "the cluster may take over the definitions and messages of a running RabbitMQ")             \
  FLAG(migration_gradual, stable,                                                                  \
       "a migration may leave each queue on the old broker until its consumers move")              \
  FLAG(migration_vhosts, stable, "a migration may be limited to some virtual hosts")               \
  FLAG(min_confirm_discs, stable, "policies may have the key min-confirm-discs")                   \
  FLAG(mqtt, stable, "the metadata may hold MQTT sessions, wills and retained messages")           \
  FLAG(named_bodies, stable,                                                                       \
       "a copy that is filled or repaired gets a body once, however many queues share it")         \
  FLAG(native_messages, stable,                                                                    \
       "a message may keep the encoding of the protocol that it was published with")               \
  FLAG(node_health, stable,                                                                        \
       "nodes compare their discs, processors and links, and a slow node gives its leaderships "   \
       "away")                                                                                     \
  FLAG(node_zones, stable,                                                                         \
       "copies of queues and votes on the metadata are spread over the zones of the nodes")        \
  FLAG(offset_origins, stable,                                                                     \
       "a stored offset that a node repeats to a new leader does not replace a newer one")         \
  FLAG(offset_times, stable,                                                                       \
       "a stored offset that has waited does not replace one that a client sent after it")         \
  FLAG(paced_recovery, stable,                                                                     \
       "idle queues send few heartbeats of their own while leaders change")                        \
  FLAG(partial_snapshots, stable, "a lagging copy of a queue is sent only the messages it lacks")  \
  FLAG(paused_queues, stable,                                                                      \
       "a paused durable queue stays paused when its leader changes or its nodes restart")         \
  FLAG(policy_texts, stable,                                                                       \
       "the policy keys that Warren adds take numbers and switches as texts too")                  \
  FLAG(publisher_fences, stable,                                                                   \
       "a stream stores no late message of a publisher whose last id has been queried since")      \
  FLAG(purge_ids, stable, "a purge whose answer was lost is repeated without acting twice")        \
  FLAG(queue_safeguards, stable, "policies may have the keys protected and stuck-after")           \
  FLAG(quorum_queue, required, "replicated queues")                                                \
  FLAG(quotas, stable,                                                                             \
       "virtual hosts and users may have limits on publish rates, stored bytes and MQTT state")    \
  FLAG(rabbitmq_hashes, stable, "new hash exchanges choose the same queues as RabbitMQ")           \
  FLAG(replicated_classic_queues, stable,                                                          \
       "durable classic queues have a copy on several disc nodes")                                 \
  FLAG(replicated_queues, stable, "quorum queues have a copy on several disc nodes")               \
  FLAG(replicated_streams, stable,                                                                 \
       "streams keep what was read, with a copy on several disc nodes")                            \
  FLAG(requeue_to, stable, "policies may have the key requeue-to")                                 \
  FLAG(restore_marks, stable,                                                                      \
       "a full queue refuses the messages of a restore that would push live ones out")             \
  FLAG(shared_bodies, stable,                                                                      \
       "a message body that many durable queues get is sent and stored once")                      \
  FLAG(standby, stable, "another cluster may copy this one, or this one another")                  \
  FLAG(stored_keys, stable,                                                                        \
       "a new leader finds the keys of message groups without reading the messages")               \
  FLAG(stream_compaction, stable,                                                                  \
       "a stream drops replaced offsets from its log, and merges the blocks of its index")         \
  FLAG(stream_protocol, stable,                                                                    \
       "streams may hold the entries, publishing ids and offsets of the stream protocol")          \
  FLAG(stream_queue, required, "queues of type stream")                                            \
  FLAG(user_limits, required, "limits of connections and channels per user")                       \
  FLAG(virtual_host_metadata, required, "descriptions and tags of virtual hosts")                  \
  FLAG(witness, stable, "a witness lets either of two data nodes go on alone")

namespace warren {

#define WARREN_FEATURE_ENUMERATOR(name, stability, about) name,
enum class Feature : std::uint8_t { WARREN_FEATURES(WARREN_FEATURE_ENUMERATOR) };
#undef WARREN_FEATURE_ENUMERATOR

#define WARREN_FEATURE_ROW(name, stability, about) FeatureFlag{#name, Stability::stability, about},
/// Order: that of the enumerators.
inline constexpr std::array kFeatureFlags{WARREN_FEATURES(WARREN_FEATURE_ROW)};
#undef WARREN_FEATURE_ROW

}  // namespace warren
