// The commands for streams: their replicas, the status of each replica, and super streams.
#include "node/ctl/invocation/command.h"
#include "node/ctl/runners/runners.h"

namespace warren::ctl {
namespace {

constexpr std::string_view kStatusColumns =
    "role=atom node=atom offset=number committed_offset=number first_offset=number readers=number "
    "segments=number";

const Command kTable[] = {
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
     .run = run_member},
    {.name = "set_stream_retention_policy",
     .scopes = kStreams,
     .group = Group::policies,
     .summary = "Sets how long a stream keeps its messages, for example 7D",
     .arguments = "name policy",
     .flags = kApp | kVhost | kCheck,
     .banner = "Setting retention policy of stream {name} to {policy} ..."},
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
     .flags = kApp | kVhost | kCheck,
     .banner = "Deleting super stream {name} ..."},
};

}  // namespace

std::span<const Command> stream_commands() { return kTable; }

}  // namespace warren::ctl
