// Listings of queues, exchanges, connections and the commands on them.
#include "node/ctl/invocation/command.h"
#include "node/ctl/runners/delayed_messages.h"
#include "node/ctl/runners/queue_alteration.h"
#include "node/ctl/runners/runners.h"
#include "node/ctl/runners/send_back.h"

namespace warren::ctl {
namespace {

constexpr const char* kMqttColumns = "conn_name connection_state=atom protocol user vhost host=host port=number peer_host=host peer_port=number ssl=bool auth_mechanism timeout=number connected_at=number node=atom client_id clean_sess=bool will_msg exchange prefetch=number messages_unconfirmed=number messages_unacknowledged=number ssl_login_name";
constexpr const char* kStompColumns = "conn_name connection_state=atom protocol user vhost host=host port=number peer_host=host peer_port=number ssl=bool auth_mechanism timeout=number connected_at=number node=atom session_id implicit_connect=bool";

constexpr unsigned kBoth = kCtl | kDiagnostics;

constexpr std::string_view kQueueColumns =
    "name durable=bool auto_delete=bool arguments=table policy operator_policy "
    "effective_policy_definition=json pid=pid owner_pid=pid exclusive=bool "
    "exclusive_consumer_pid=pid "
    "exclusive_consumer_tag messages_ready=number messages_unacknowledged=number messages=number "
    "messages_ready_ram=number messages_unacknowledged_ram=number messages_ram=number "
    "messages_persistent=number message_bytes=number message_bytes_ready=number "
    "message_bytes_unacknowledged=number message_bytes_ram=number message_bytes_persistent=number "
    "head_message_timestamp=number disk_reads=number disk_writes=number consumers=number "
    "consumer_utilisation=number consumer_capacity=number memory=number state=atom type=atom "
    "leader=atom "
    "members=atoms online=atoms slave_pids=pids synchronised_slave_pids=pids mirror_pids=pids "
    "synchronised_mirror_pids=pids vhost confirm_after "
    "confirm_discs=number stale_since=number stored_bytes=number held counts counted_on "
    "oldest_message_age_ms=number stuck stuck_reason parked limited_by message_account=json "
    "protected=bool former_arguments=json former_arguments_used_at=time";

const Command kTable[] = {
    {.name = "list_queues",
     .scopes = kBoth | kQueues,
     .group = Group::observe,
     .summary = "Lists queues and their properties",
     .arguments = "columns*",
     .options = "online! offline! local!",
     .flags = kApp | kVhost | kRows | kTimeout60,
     .banner = "Listing queues for vhost {vhost} ...",
     .columns = kQueueColumns,
     .default_columns = "name messages",
     .old_banner = "Listing queues ..."},
    {.name = "list_unresponsive_queues",
     .scopes = kBoth | kQueues,
     .group = Group::observe,
     .summary = "Lists the queues that have no leader, or whose node does not answer",
     .arguments = "columns*",
     .options = "local! queue-timeout=int all!",
     .flags = kApp | kVhost | kRows,
     .banner = "Listing unresponsive queues for vhost {vhost} ...",
     .columns = kQueueColumns,
     .default_columns = "name"},
    {.name = "list_exchanges",
     .scopes = kBoth,
     .group = Group::observe,
     .summary = "Lists exchanges",
     .arguments = "columns*",
     .flags = kApp | kVhost | kRows,
     .banner = "Listing exchanges for vhost {vhost} ...",
     .columns = "name type=atom durable=bool auto_delete=bool internal=bool arguments=table policy "
                "user_who_performed_action vhost messages_delayed hash_algorithm",
     .default_columns = "name type",
     .old_banner = "Listing exchanges ..."},
    {.name = "list_bindings",
     .scopes = kBoth,
     .group = Group::observe,
     .summary = "Lists all bindings of a virtual host",
     .arguments = "columns*",
     .flags = kApp | kVhost | kRows,
     .banner = "Listing bindings for vhost {vhost}...",
     .columns = "source_name source_kind=atom destination_name destination_kind=atom routing_key "
                "arguments=table vhost rank",
     .default_columns =
         "source_name source_kind destination_name destination_kind routing_key arguments",
     .old_banner = "Listing bindings ..."},
    {.name = "list_connections",
     .scopes = kBoth,
     .group = Group::observe,
     .summary = "Lists the connections of all protocols",
     .arguments = "columns*",
     .flags = kApp | kRows,
     .banner = "Listing connections ...",
     .columns =
         "pid=pid name port=number host=host peer_port=number peer_host=host ssl=bool "
         "ssl_protocol=atom "
         "ssl_key_exchange=atom ssl_cipher=atom ssl_hash=atom peer_cert_subject peer_cert_issuer "
         "peer_cert_validity state=atom channels=number protocol auth_mechanism user vhost "
         "timeout=number "
         "frame_max=number channel_max=number client_properties=table recv_oct=number "
         "recv_cnt=number "
         "send_oct=number send_cnt=number send_pend=number connected_at=number user_provided_name "
         "container_id node=atom memory=number wait_reason wait_text",
     .default_columns = "user peer_host peer_port state"},
    {.name = "list_amqp10_connections",
     .scopes = kBoth,
     .group = Group::observe,
     .summary = "Lists AMQP 1.0 connections",
     .arguments = "columns*",
     .flags = kApp | kRows,
     .banner = "Listing AMQP 1.0 connections ...",
     .columns = "pid=pid name node=atom container_id user vhost auth_mechanism state=atom host=host port=number peer_host=host peer_port=number ssl=bool frame_max=number timeout=number client_properties=table connected_at=number recv_oct=number recv_cnt=number send_oct=number send_cnt=number",
     .default_columns = "pid"},
    {.name = "list_mqtt_connections",
     .scopes = kBoth,
     .group = Group::observe,
     .summary = "Lists MQTT connections",
     .arguments = "columns*",
     .flags = kApp | kRows,
     .banner = "Listing MQTT connections ...",
     .columns = kMqttColumns,
     .default_columns = "client_id conn_name"},
    {.name = "list_web_mqtt_connections",
     .scopes = kBoth,
     .group = Group::observe,
     .summary = "Lists Web MQTT connections",
     .arguments = "columns*",
     .flags = kApp | kRows,
     .banner = "Listing Web MQTT connections ...",
     .columns = kMqttColumns,
     .default_columns = "client_id conn_name"},
    {.name = "list_stomp_connections",
     .scopes = kBoth,
     .group = Group::observe,
     .summary = "Lists STOMP connections",
     .arguments = "columns*",
     .flags = kApp | kRows,
     .banner = "Listing STOMP connections ...",
     .columns = kStompColumns,
     .default_columns = "session_id conn_name"},
    {.name = "list_web_stomp_connections",
     .scopes = kBoth,
     .group = Group::observe,
     .summary = "Lists Web STOMP connections",
     .arguments = "columns*",
     .flags = kApp | kRows,
     .banner = "Listing Web STOMP connections ...",
     .columns = kStompColumns,
     .default_columns = "session_id conn_name"},
    {.name = "list_channels",
     .scopes = kBoth,
     .group = Group::observe,
     .summary = "Lists channels",
     .arguments = "columns*",
     .flags = kApp | kRows,
     .banner = "Listing channels ...",
     .columns =
         "pid=pid connection=pid name number=number user vhost transactional=bool confirm=bool "
         "consumer_count=number messages_unacknowledged=number messages_uncommitted=number "
         "acks_uncommitted=number messages_unconfirmed=number prefetch_count=number "
         "global_prefetch_count=number state=atom node=atom",
     .default_columns = "pid user consumer_count messages_unacknowledged"},
    {.name = "list_consumers",
     .scopes = kBoth,
     .group = Group::observe,
     .summary = "Lists the consumers of a virtual host",
     .arguments = "columns*",
     .flags = kApp | kVhost | kRows,
     .banner = "Listing consumers in vhost {vhost} ...",
     .columns = "queue_name channel_pid=pid consumer_tag ack_required=bool prefetch_count=number "
                "active=bool "
                "activity_status=atom arguments=table vhost",
     .default_columns =
         "queue_name channel_pid consumer_tag ack_required prefetch_count active arguments"},
    {.name = "list_unroutable",
     .scopes = kBoth,
     .group = Group::observe,
     .summary = "Lists the last routing keys that reached no queue, with their publishers",
     .options = "exchange=str limit=int",
     .flags = kApp | kVhost | kRows | kFixed,
     .banner = "Listing unroutable keys in vhost {vhost} ...",
     .columns = "time=time exchange routing_key count=number outcome user connection queue node",
     .default_columns = "time exchange routing_key count outcome user connection queue node"},
    {.name = "list_audit_events",
     .scopes = kBoth,
     .group = Group::observe,
     .summary = "Lists the audited changes in the timeline, the newest first",
     .options = "text=str limit=int",
     .flags = kApp | kRows | kFixed,
     .banner = "Listing audit events ...",
     .columns = "time=time action vhost name user address via client node details=json",
     .default_columns = "time action vhost name user address via client node details"},
    {.name = "purge_queue",
     .group = Group::queues,
     .summary = "Removes every ready message of a queue",
     .arguments = "name",
     .flags = kApp | kVhost | kCheck,
     .banner = "Purging queue '{name}' in vhost '{vhost}' ..."},
    {.name = "list_message_groups",
     .group = Group::queues,
     .summary = "Lists a queue's keys with the most or the oldest waiting messages, and their holders",
     .arguments = "name",
     .options = "oldest! limit=int",
     .flags = kApp | kVhost | kRows | kFixed,
     .banner = "Listing message groups of queue '{name}' in vhost '{vhost}' ...",
     .columns = "key waiting=number oldest_age_ms=number unacknowledged=number state consumer_tag user channel",
     .default_columns = "key waiting oldest_age_ms unacknowledged state consumer_tag user channel"},
    {.name = "list_dead_letters",
     .group = Group::queues,
     .summary = "Lists the ready messages of a queue, with the queues in which they died",
     .arguments = "name",
     .options = "limit=int from=str",
     .flags = kApp | kVhost | kRows | kFixed,
     .banner = "Listing dead letters in queue '{name}' in vhost '{vhost}' ...",
     .columns = "id queue reason count=number exchange routing_key payload_bytes=number",
     .default_columns = "id queue reason count exchange routing_key payload_bytes"},
    {.name = "send_back_dead_letters",
     .group = Group::queues,
     .summary = "Sends dead letters back to the queues in which they died",
     .arguments = "name ids*",
     .options = "all! dry-run!",
     .flags = kApp | kVhost,
     .banner = "Examining dead letters in queue '{name}' in vhost '{vhost}' ...",
     .run = run_send_back},
    {.name = "list_delayed_messages",
     .group = Group::queues,
     .summary = "Lists the messages that wait in a delayed exchange, the next one due first",
     .arguments = "name message_ids*",
     .options = "limit=int from=str base64!",
     .flags = kApp | kVhost | kRows | kFixed,
     .banner = "Listing delayed messages of exchange '{name}' in vhost '{vhost}' ...",
     .columns = "due_at=time state message_id routing_key payload_bytes=number message_id_base64",
     .default_columns = "due_at state message_id routing_key payload_bytes message_id_base64"},
    {.name = "cancel_delayed_messages",
     .group = Group::queues,
     .summary = "Removes messages of a delayed exchange before they are due",
     .arguments = "name message_ids*",
     .options = "all! base64!",
     .flags = kApp | kVhost,
     .banner = "Cancelling delayed messages of exchange '{name}' in vhost '{vhost}' ...",
     .run = run_change_delayed},
    {.name = "release_delayed_messages",
     .group = Group::queues,
     .summary = "Routes messages of a delayed exchange before they are due",
     .arguments = "name message_ids*",
     .options = "all! base64!",
     .flags = kApp | kVhost,
     .banner = "Releasing delayed messages of exchange '{name}' in vhost '{vhost}' ...",
     .run = run_change_delayed},
    {.name = "alter_queue",
     .group = Group::queues,
     .summary = "Changes the arguments or the type of a queue; its messages and consumers stay",
     .option_help =
         "--pattern <regex>\n\talters all matching queues of the virtual host\n"
         "--type <type>\n\tchanges the type to classic or quorum\n"
         "--set <key>=<value>\n\tsets an argument to a JSON value or a string; may be repeated\n"
         "--remove <key>\n\tremoves an argument; may be repeated\n"
         "--end-former\n\trefuses declarations with former arguments from now on\n"
         "--dry-run\n\tshows what would change, and changes nothing\n"
         "--force\n\taccepts the risks of the change, such as dropped messages\n",
     .arguments = "name?",
     .options = "pattern=str type=str set=many remove=many end-former! dry-run! force!",
     .flags = kApp | kVhost,
     .run = run_alter_queue},
    {.name = "pause_queue",
     .group = Group::queues,
     .summary = "Pauses the deliveries of a queue; its consumers stay",
     .arguments = "name",
     .flags = kApp | kVhost | kCheck,
     .banner = "Pausing queue '{name}' in vhost '{vhost}' ..."},
    {.name = "resume_queue",
     .group = Group::queues,
     .summary = "Resumes the deliveries of a paused queue",
     .arguments = "name",
     .flags = kApp | kVhost | kCheck,
     .banner = "Resuming queue '{name}' in vhost '{vhost}' ..."},
    {.name = "delete_queue",
     .group = Group::queues,
     .summary = "Deletes a queue",
     .arguments = "name",
     .options = "if-empty!,e if-unused!,u force!",
     .flags = kApp | kVhost,
     .run = run_delete_queue},
    {.name = "close_connection",
     .group = Group::operations,
     .summary = "Closes one connection; its client is told the reason",
     .arguments = "pid reason",
     .flags = kApp | kCheck,
     .banner = "Closing connection {pid}, reason: {reason}...",
     .run = run_close_connection},
    {.name = "close_all_connections",
     .group = Group::operations,
     .summary = "Closes all connections of a virtual host, or of the whole node",
     .arguments = "reason",
     .options = "limit=int global! per-connection-delay=int",
     .flags = kApp | kVhost,
     .run = run_close_all},
    {.name = "close_all_user_connections",
     .group = Group::operations,
     .summary = "Closes all connections of one user",
     .arguments = "username reason",
     .flags = kApp | kAllVhosts,
     .banner = "Closing connections of user {username}, reason: {reason}..."},
    {.name = "list_node_auth_attempt_stats",
     .scopes = kBoth,
     .group = Group::observe,
     .summary = "Lists how many logins succeeded and failed on the node",
     .options = "by-source!",
     .flags = kApp | kRows | kFixed,
     .banner = "Listing authentication attempts for node {node} ...",
     .columns = "remote_address username protocol auth_attempts=number auth_attempts_failed=number "
                "auth_attempts_succeeded=number",
     .default_columns = "protocol auth_attempts auth_attempts_failed auth_attempts_succeeded",
     .run = run_auth_attempts},
    {.name = "enable_auth_attempt_source_tracking",
     .scopes = kBoth,
     .group = Group::configuration,
     .summary = "Counts logins by address and user too, for list_node_auth_attempt_stats --by-source",
     .flags = kApp,
     .banner = "Enabling authentication attempt source tracking ..."},
    {.name = "disable_auth_attempt_source_tracking",
     .scopes = kBoth,
     .group = Group::configuration,
     .summary = "Stops counting logins by address and user, and deletes these counts",
     .flags = kApp,
     .banner = "Disabling authentication attempt source tracking ..."},
    {.name = "clear_auth_backend_cache",
     .group = Group::configuration,
     .summary = "Makes the node's cache backend forget all answers about logins and permissions",
     .flags = kApp,
     .banner = "Will clear the cache of the authentication backends on node {node} ..."},
    {.name = "reset_node_auth_attempt_metrics",
     .scopes = kBoth,
     .group = Group::configuration,
     .summary = "Resets the node's login counts to zero",
     .flags = kApp,
     .banner = "Reset auth attempt metrics on node {node} ..."},
};

}  // namespace

std::span<const Command> object_commands() { return kTable; }

}  // namespace warren::ctl
