// The checks and reports that came with RabbitMQ 3.13 and 4.
#include "node/ctl/invocation/command.h"
#include "node/ctl/plans/plans.h"
#include "node/ctl/runners/check_findings.h"
#include "node/ctl/runners/runners.h"

namespace warren::ctl {
namespace {

constexpr unsigned kCheckScopes = kCtl | kDiagnostics;
constexpr std::string_view kMirroringColumns =
    "vhost name pattern apply-to definition priority=number";
constexpr std::string_view kSizeColumns = "Message_Size=atom Count=number Percentage=atom";
constexpr std::string_view kMetadataBanner =
    "Checking if metadata store on node {node} has finished initializing ...";

const Command kCheckTable[] = {
    {.name = "has_reached_target_cluster_size",
     .scopes = kDiagnostics | kUpgrade,
     .group = Group::observe,
     .summary = "Fails while fewer nodes run than cluster_formation.target_cluster_size_hint names",
     .flags = kApp | kCheck,
     .banner = "Checking if target cluster size has been reached on node {node} ..."},
    {.name = "check_if_metadata_store_is_initialized",
     .scopes = kDiagnostics,
     .group = Group::observe,
     .summary = "Another name for check_if_metadata_store_initialized",
     .flags = kCheck,
     .banner = kMetadataBanner,
     .method = "check_if_metadata_store_initialized"},
    {.name = "check_if_metadata_store_is_initialized_with_data",
     .scopes = kDiagnostics,
     .group = Group::observe,
     .summary = "Fails unless the node can read the cluster's metadata and finds a virtual host",
     .flags = kCheck,
     .banner = kMetadataBanner,
     .method = "check_if_metadata_store_initialized_with_data"},
    {.name = "check_if_any_deprecated_features_are_used",
     .scopes = kCheckScopes,
     .group = Group::observe,
     .summary = "Fails if a queue, a policy or a node uses a deprecated feature",
     .flags = kApp | kCheck,
     .banner = "Checking if any deprecated features are used ...",
     .run = run_check_of_features},
    {.name = "check_if_cluster_has_classic_queue_mirroring_policy",
     .scopes = kDiagnostics | kQueues,
     .group = Group::observe,
     .summary = "Fails if a policy has the key ha-mode",
     .flags = kApp | kCheck,
     .banner = "Checking if cluster has any classic queue mirroring policy ...",
     .run = run_check_of_mirroring},
    {.name = "list_policies_with_classic_queue_mirroring",
     .scopes = kDiagnostics | kQueues,
     .group = Group::policies,
     .summary = "Lists the policies of all virtual hosts that have the key ha-mode",
     .flags = kApp | kRows | kFixed,
     .banner = "Listing policies with classic queue mirroring ...",
     .columns = kMirroringColumns,
     .default_columns = kMirroringColumns},
    {.name = "list_operator_policies_with_classic_queue_mirroring",
     .scopes = kDiagnostics | kQueues,
     .group = Group::policies,
     .summary = "Lists the operator policies of all virtual hosts that have the key ha-mode",
     .flags = kApp | kRows | kFixed,
     .banner = "Listing operator policies with classic queue mirroring ...",
     .columns = kMirroringColumns,
     .default_columns = kMirroringColumns},
    {.name = "remove_classic_queue_mirroring_from_policies",
     .group = Group::policies,
     .summary = "Removes the keys that begin with ha- from all policies and operator policies",
     .flags = kApp | kAllVhosts | kCheck,
     .banner = "Will remove keys that enable classic queue mirroring from all regular and "
               "operator policies",
     .plan = plan_remove_mirroring},
    {.name = "message_size_stats",
     .scopes = kDiagnostics,
     .group = Group::observe,
     .summary = "Shows the sizes of the messages that the running nodes have received",
     .flags = kApp | kRows | kFixed | kPretty,
     .banner = "Gathering message size statistics across the cluster using node {node} ...",
     .columns = kSizeColumns,
     .default_columns = kSizeColumns},
    {.name = "reconcile_vhosts",
     .group = Group::vhosts,
     .summary = "Waits until the node has all virtual hosts; every node starts them by itself",
     .flags = kApp | kCheck,
     .banner = "Reconciling virtual hosts on node {node} ..."},
    {.name = "force_checkpoint",
     .scopes = kQueues,
     .group = Group::replication,
     .summary = "Has every node write checkpoints of its queues, and lists the matching ones",
     .options = "vhost-pattern=str queue-pattern=str errors-only!",
     .flags = kApp | kAllVhosts | kRows | kFixed | kCheck,
     .banner = "Forcing checkpoint for all matching quorum queues...",
     .columns = "vhost name result",
     .default_columns = "vhost name result"},
    {.name = "restart_stream",
     .scopes = kStreams,
     .group = Group::replication,
     .summary = "Elects a stream's leader again, or moves it to the preferred node",
     .arguments = "name",
     .options = "preferred-leader-node=str",
     .flags = kApp | kVhost | kCheck,
     .banner = "Restarting stream {name}..."},
    {.name = "encrypt_conf_value",
     .group = Group::configuration,
     .summary = "Encrypts a password or another secret value for rabbitmq.conf",
     .arguments = "value passphrase",
     .options = "cipher=str hash=str iterations=int",
     .flags = kLocal,
     .run = run_encryption},
    {.name = "decrypt_conf_value",
     .group = Group::configuration,
     .summary = "Decrypts a value that encrypt_conf_value has made",
     .arguments = "value passphrase",
     .options = "cipher=str hash=str iterations=int",
     .flags = kLocal,
     .run = run_encryption},
};

}  // namespace

std::span<const Command> check_commands() { return kCheckTable; }

}  // namespace warren::ctl
