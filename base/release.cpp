// This release. Nothing else belongs into this file: a program that defines release() itself takes none of it.

#include "base/release.h"

namespace warren {

namespace {

using enum Stability;

// RabbitMQ's flags of 3.10: what they stand for is here from the first release on, and tools look for them.
constexpr FeatureFlag kFlags[] = {
    {"body_references", stable, "a node is sent a reference in the place of a message body that it has"},
    {"body_tables", stable, "message bodies are stored in their order of arrival, and are not compacted"},
    {"classic_mirrored_queue_version", required, "mirrored queues may use either storage version"},
    {"compared_replicas", stable, "a queue that exists is declared again with the same x-replicas"},
    {"compat_level", stable, "the cluster and its queues may follow the defaults of RabbitMQ 4.2"},
    {"compat_level_4_3", stable, "the cluster and its queues may follow the behaviour of RabbitMQ 4.3"},
    {"connection_queues", stable, "queues named by the server that end with their connection need no majority"},
    {"consumer_grace", stable, "a queue logs which nodes have consumers, so that they keep their messages when its leader changes"},
    {"copy_digests", stable, "the copies of a queue compare their state, and one that differs is rebuilt"},
    {"copy_repair", stable, "a damaged copy of a queue is repaired from the other copies"},
    {"data_stamps", stable, "a node whose data went back in time is detected before it leads or votes"},
    {"delayed_messages", stable, "exchanges of type x-delayed-message hold messages back"},
    {"delivery_marks", stable, "a queue logs which messages were never delivered, and that it has had a consumer"},
    {"drop_unroutable_metric", required, "counts published messages that were routed to no queue"},
    {"empty_basic_get_metric", required, "counts basic.get calls on empty queues"},
    {"encrypted_links", stable, "nodes refuse clear text from other nodes and from tools on other hosts"},
    {"extended_arguments", stable, "policies have the keys of RabbitMQ 4, and exchanges the arguments of LavinMQ"},
    {"implicit_default_bindings", required, "bindings to the default exchange are not stored"},
    {"inert_queues", stable, "a restored copy of a queue keeps its messages until it is activated"},
    {"local_owners", stable, "client ids and queues that end with their connection have an ordered owner"},
    {"log_terms", stable, "a copy of a queue knows the term of a log entry that it cannot read"},
    {"maintenance_mode_status", required, "nodes know which nodes are in maintenance mode"},
    {"message_deduplication", stable, "exchanges and queues leave out messages that came before"},
    {"message_restore", stable, "messages may be loaded from a backup or from a primary cluster"},
    {"metadata_leases", stable, "a node whose metadata may be outdated confirms no durable message by it"},
    {"migration", stable, "the cluster may take over the definitions and messages of a running RabbitMQ"},
    {"migration_gradual", stable, "a migration may leave each queue on the old broker until its consumers move"},
    {"migration_vhosts", stable, "a migration may be limited to some virtual hosts"},
    {"min_confirm_discs", stable, "policies may have the key min-confirm-discs"},
    {"mqtt", stable, "the metadata may hold MQTT sessions, wills and retained messages"},
    {"named_bodies", stable, "a copy that is filled or repaired gets a body once, however many queues share it"},
    {"native_messages", stable, "a message may keep the encoding of the protocol that it was published with"},
    {"node_health", stable, "nodes compare their discs, processors and links, and a slow node gives its leaderships away"},
    {"node_zones", stable, "copies of queues and votes on the metadata are spread over the zones of the nodes"},
    {"offset_origins", stable, "a stored offset that a node repeats to a new leader does not replace a newer one"},
    {"paced_recovery", stable, "idle queues send few heartbeats of their own while leaders change"},
    {"paused_queues", stable, "a paused durable queue stays paused when its leader changes or its nodes restart"},
    {"publisher_fences", stable, "a stream stores no late message of a publisher whose last id has been queried since"},
    {"queue_safeguards", stable, "policies may have the keys protected and stuck-after"},
    {"quorum_queue", required, "replicated queues"},
    {"quotas", stable, "virtual hosts and users may have limits on publish rates, stored bytes and MQTT state"},
    {"replicated_classic_queues", stable, "durable classic queues have a copy on several disc nodes"},
    {"replicated_queues", stable, "quorum queues have a copy on several disc nodes"},
    {"replicated_streams", stable, "streams keep what was read, with a copy on several disc nodes"},
    {"requeue_to", stable, "policies may have the key requeue-to"},
    {"shared_bodies", stable, "a message body that many durable queues get is sent and stored once"},
    {"standby", stable, "another cluster may copy this one, or this one another"},
    {"stream_protocol", stable, "streams may hold the entries, publishing ids and offsets of the stream protocol"},
    {"stream_queue", required, "queues of type stream"},
    {"user_limits", required, "limits of connections and channels per user"},
    {"virtual_host_metadata", required, "descriptions and tags of virtual hosts"},
    {"witness", stable, "a witness lets either of two data nodes go on alone"},
};

constexpr Release kRelease{"0.5.0", 1, 3, kFlags};

}  // namespace

const Release& release() { return kRelease; }

}  // namespace warren
