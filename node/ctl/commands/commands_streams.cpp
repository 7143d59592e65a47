// The commands for streams: their replicas, the status of each replica, super streams, and the
// clients of the stream protocol.
#include "node/ctl/invocation/command.h"
#include "node/ctl/plans/plans.h"
#include "node/ctl/runners/runners.h"

namespace warren::ctl {
namespace {

constexpr std::string_view kStatusColumns =
    "role=atom node=atom offset=number committed_offset=number first_offset=number readers=number "
    "segments=number";

constexpr unsigned kAllTools = kCtl | kDiagnostics | kStreams;

const Command kStreamCommands[] = {
    {.name = "stream_status",
     .scopes = kStreams | kDiagnostics,
     .group = Group::replication,
     .summary = "Shows the copies of a stream: which is written to, and the offsets that each has",
     .arguments = "name",
     .flags = kApp | kVhost | kRows | kFixed | kCheck | kPretty,
     .banner = "Status of stream {name} on node {node} ...",
     .columns = kStatusColumns,
     .default_columns = kStatusColumns},
    {.name = "add_replica",
     .scopes = kStreams,
     .group = Group::replication,
     .summary = "Adds a copy of a stream on a node",
     .arguments = "name node_name",
     .flags = kApp | kVhost | kCheck,
     .banner = "Adding a replica for queue {name} on node {node_name}...",
     .run = run_member},
    {.name = "delete_replica",
     .scopes = kStreams,
     .group = Group::replication,
     .summary = "Removes a stream's copy from a node",
     .arguments = "name node_name",
     .flags = kApp | kVhost | kCheck,
     .banner = "Removing a replica of queue {name} on node {node_name}...",
     .run = run_member,
     .plan = plan_delete_copy},
    {.name = "set_stream_retention_policy",
     .scopes = kStreams,
     .group = Group::policies,
     .summary = "Sets how long a stream keeps its messages, for example 7D",
     .arguments = "name policy",
     .flags = kApp | kVhost | kCheck,
     .banner = "Setting retention policy of stream {name} to {policy} ...",
     .plan = plan_stream_retention},
    {.name = "add_super_stream",
     .scopes = kStreams,
     .group = Group::queues,
     .summary =
         "Declares a super stream: streams behind a direct exchange, one for each routing key",
     .arguments = "name",
     .options =
         "partitions=int routing-keys=list binding-keys=list max-length-bytes=int max-age=str "
         "stream-max-segment-size-bytes=int leader-locator=str initial-cluster-size=int",
     .flags = kApp | kVhost | kCheck,
     .banner = "Adding a super stream {name} ..."},
    {.name = "delete_super_stream",
     .scopes = kStreams,
     .group = Group::queues,
     .summary = "Deletes a super stream: its exchange and its streams with all messages",
     .arguments = "name",
     .options = "force!",
     .flags = kApp | kVhost | kCheck,
     .banner = "Deleting super stream {name} ...",
     .plan = plan_delete_super_stream},
    {.name = "list_stream_connections",
     .scopes = kAllTools,
     .group = Group::observe,
     .summary = "Lists the connections of the stream protocol",
     .arguments = "columns*",
     .flags = kApp | kRows,
     .banner = "Listing stream connections ...",
     .columns = "conn_name pid=atom node=atom host=host port=number peer_host=host "
                "peer_port=number peer_cert_issuer peer_cert_subject peer_cert_validity user vhost "
                "subscriptions=number ssl=bool ssl_cipher ssl_hash ssl_key_exchange ssl_protocol "
                "connection_state=atom auth_mechanism heartbeat=number frame_max=number "
                "client_properties=table connected_at=number",
     .default_columns = "conn_name"},
    {.name = "list_stream_publishers",
     .scopes = kAllTools,
     .group = Group::observe,
     .summary = "Lists the publishers of the stream protocol",
     .arguments = "columns*",
     .flags = kApp | kVhost | kRows,
     .banner = "Listing stream publishers ...",
     .columns = "connection_pid=atom node=atom publisher_id=number stream reference "
                "messages_published=number messages_confirmed=number messages_errored=number",
     .default_columns = "connection_pid node publisher_id stream reference messages_published "
                        "messages_confirmed messages_errored"},
    {.name = "list_stream_consumers",
     .scopes = kAllTools,
     .group = Group::observe,
     .summary = "Lists the subscriptions of the stream protocol",
     .arguments = "columns*",
     .flags = kApp | kVhost | kRows,
     .banner = "Listing stream consumers ...",
     .columns = "connection_pid=atom node=atom subscription_id=number stream "
                "messages_consumed=number offset=number offset_lag=number credits=number "
                "active=bool activity_status=atom properties=table",
     .default_columns = "connection_pid node subscription_id stream messages_consumed offset "
                        "offset_lag credits active activity_status properties"},
    {.name = "list_stream_consumer_groups",
     .scopes = kAllTools,
     .group = Group::observe,
     .summary = "Lists the consumer groups (single active consumer) of streams",
     .arguments = "columns*",
     .flags = kApp | kVhost | kRows,
     .banner = "Listing stream consumer groups ...",
     .columns = "stream reference partition_index=number consumers=number",
     .default_columns = "stream reference partition_index consumers"},
    {.name = "list_stream_group_consumers",
     .scopes = kAllTools,
     .group = Group::observe,
     .summary = "Lists the members of one consumer group of a stream",
     .arguments = "columns*",
     .options = "stream=str reference=str",
     .flags = kApp | kVhost | kRows,
     .banner = "Listing group consumers ...",
     .columns = "subscription_id=number connection_name state",
     .default_columns = "subscription_id connection_name state"},
    {.name = "list_stream_tracking",
     .scopes = kAllTools,
     .group = Group::observe,
     .summary = "Lists the offsets and publishing ids that a stream has stored",
     .arguments = "stream",
     .options = "all! offset! writer!",
     .flags = kApp | kVhost | kRows | kFixed,
     .banner = "Listing tracking information for stream {stream} ...",
     .columns = "type=atom name tracking_value=number",
     .default_columns = "type name tracking_value"},
    {.name = "reset_offset",
     .scopes = kStreams,
     .group = Group::queues,
     .summary = "Erases the offset that a stream has stored for a consumer",
     .options = "stream=str reference=str",
     .flags = kApp | kVhost | kCheck,
     .banner = "Resetting stored offset ...",
     .plan = plan_reset_offset},
    {.name = "activate_stream_consumer",
     .scopes = kStreams,
     .group = Group::queues,
     .summary =
         "Checks that a stream has a leader, which keeps one member of each consumer group active",
     .options = "stream=str reference=str",
     .flags = kApp | kVhost | kCheck,
     .banner = "Activating a consumer in the group ..."},
};

}  // namespace

std::span<const Command> stream_commands() { return kStreamCommands; }

}  // namespace warren::ctl
