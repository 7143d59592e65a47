#pragma once
// The configuration as the server uses it: plain typed fields, one struct per concern.
// Filled from Config; a value, handed to each room at start. Owner: whoever holds the copy.

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/defaults/broker.h"
#include "base/defaults/cluster.h"
#include "base/defaults/node.h"
#include "base/defaults/replication.h"
#include "base/defaults/silence.h"
#include "base/log.h"
#include "node/config/config.h"
#include "node/config/formats/values.h"

namespace warren::config {

struct Listener {
  std::string address;  ///< empty: all interfaces
  std::uint16_t port{0};
  bool tls{false};
};

struct TlsSettings {
  std::string ca_file, cert_file, key_file, key_password;
  bool verify_peer{defaults::kTlsVerify == "verify_peer"};
  bool fail_if_no_peer_cert{defaults::kTlsFailIfNoPeerCert};
  int depth{defaults::kTlsDepth};  ///< intermediate certificates
  std::vector<std::string> versions;  ///< tlsv1.2, tlsv1.3; empty: both
  std::vector<std::string> ciphers;   ///< empty: OpenSSL's choice
  bool honor_cipher_order{defaults::kTlsHonorCipherOrder};
  std::string crl_check;  ///< true, peer or best_effort; empty if no lists are read
  std::vector<std::string> crl_paths;
  bool operator==(const TlsSettings&) const = default;
};

struct SocketSettings {
  int backlog{defaults::kListenBacklog};
  bool nodelay{defaults::kTcpNodelay};
  bool keepalive{defaults::kTcpKeepalive};
  std::optional<std::int64_t> send_buffer, receive_buffer;
  bool operator==(const SocketSettings&) const = default;
};

struct ConnectionSettings {
  std::uint16_t heartbeat_s{defaults::kHeartbeatS};
  std::uint32_t frame_max{defaults::kFrameMax};
  std::uint32_t initial_frame_max{defaults::kInitialFrameMax};
  std::uint16_t channel_max{defaults::kChannelMax};
  std::int64_t channel_max_per_node{defaults::kChannelMaxPerNode}, connection_max{defaults::kConnectionMax};
  std::int64_t consumer_max_per_channel{defaults::kConsumerMaxPerChannel};
  std::int64_t handshake_timeout_ms{defaults::kHandshakeTimeoutMs};
  std::int64_t tls_handshake_timeout_ms{defaults::kTlsHandshakeTimeoutMs};
  std::int64_t login_delay_ms{defaults::kLoginDelayMs}, close_timeout_ms{defaults::kCloseTimeoutMs};
  bool proxy_protocol{defaults::kProxyProtocol};
  std::int64_t read_buffer{defaults::kReadBuffer};
  std::int64_t output_buffer{defaults::kOutputBuffer};
  std::int64_t publish_window{defaults::kPublishWindow};
  std::int64_t unauthenticated_connections{defaults::kUnauthenticatedConnections};
  std::uint32_t session_max{defaults::kSessionMax}, link_max{defaults::kLinkMax};  ///< of AMQP 1.0, as the next two
  bool message_size_given{false};                ///< otherwise RabbitMQ 4's default applies
  bool anonymous_user_given{false};              ///< likewise
  bool operator==(const ConnectionSettings&) const = default;
};

struct AccessSettings {
  std::string default_user, default_pass, default_vhost;
  std::vector<std::string> default_user_tags;
  std::string default_configure, default_write, default_read;
  std::vector<std::string> loopback_users;
  std::vector<std::string> mechanisms;  ///< only these of PLAIN, AMQPLAIN, EXTERNAL, ANONYMOUS; empty: all but EXTERNAL
  std::string anonymous_user;  ///< empty: off
  std::string cert_login_from, cert_login_san_type;
  int cert_login_san_index{0};
  std::string password_hashing;  ///< rabbit_password_hashing_sha256, ...
  std::string password_check;    ///< accept_everything, min_password_length, password_regexp
  int password_min_length{defaults::kPasswordMinLength};
  std::string password_regexp;
  std::int64_t permission_cache{defaults::kPermissionCache}, regex_match_limit{defaults::kRegexMatchLimit};
};

struct AlarmSettings {
  double memory_relative{defaults::kMemoryWatermarkPercent / 100.0};
  std::optional<std::int64_t> memory_absolute;  ///< goes before the relative one
  std::optional<std::int64_t> memory_total;     ///< stands for the machine's memory
  std::int64_t memory_interval_ms{defaults::kMemoryMonitorIntervalMs};
  std::optional<std::int64_t> disk_absolute;  ///< neither of the two: after the size of the disc
  std::optional<double> disk_relative;        ///< set: times the machine's memory
  bool hold_runaway_queues{defaults::kHoldRunawayQueues};
  bool node_scope{defaults::kAlarmScope == "node"};  ///< an alarm blocks only its own node
  bool operator==(const AlarmSettings&) const = default;
};

/// `quorum_queue.continuous_membership_reconciliation.*`
struct ReconciliationSettings {
  bool enabled{true}, auto_remove{false};
  std::int64_t interval_ms{3'600'000}, trigger_interval_ms{10'000};
  int target_group_size{0};  ///< 0: not set
  bool operator==(const ReconciliationSettings&) const = default;
};

struct QueueSettings {
  std::int64_t max_message_size{defaults::kMaxMessageSize};
  std::int64_t consumer_timeout_ms{defaults::kConsumerTimeoutMs};  ///< kInfinity: none
  std::string leader_locator{defaults::kLeaderLocator}, default_type{defaults::kQueueType};
  std::int64_t queue_limit{defaults::kClusterQueueLimit};
  std::int64_t exchange_limit{defaults::kClusterExchangeLimit}, vhost_limit{defaults::kVhostMax};
  int quorum_initial_size{defaults::kQuorumInitialSize};
  bool relaxed_redeclaration{false};
  int replicas{defaults::kReplicas};
  std::int64_t replica_replace_after_ms{defaults::kReplicaReplaceAfterMs};  ///< 0 or kInfinity: never
  ReconciliationSettings reconciliation;
  std::int64_t rebalance_after_ms{defaults::kRebalanceAfterMs};         ///< kInfinity: never
  std::int64_t manual_move_hold_ms{defaults::kManualMoveHoldMs};
  std::int64_t rebuild_rate{defaults::kRebuildRate};
  std::string confirm_after{defaults::kConfirmAfter};
  std::int64_t min_confirm_discs{defaults::kMinConfirmDiscs};
  std::uint16_t default_consumer_prefetch{defaults::kConsumerPrefetch};  ///< 0: unlimited
  std::optional<bool> stamp_time;              ///< set: put the time on messages; true: overwrite
  std::optional<bool> stamp_node;              ///< the same for the routing node
  std::int64_t consumer_grace_ms{defaults::kConsumerGraceMs};
  std::optional<std::int64_t> holders_wait_ms;  ///< the grace, if the operator has set it
  std::int64_t queue_memory{defaults::kQueueMemory}, queues_memory{defaults::kQueuesMemory};
  std::int64_t uncommitted_bytes{0};  ///< 0: a part of StorageSettings::journal_bytes
  bool operator==(const QueueSettings&) const = default;
};

struct StorageSettings {
  std::int64_t fsync_deadline_ms{defaults::kFsyncDeadlineMs}, fsync_transfer_ms{defaults::kFsyncTransferMs};
  std::int64_t journal_bytes{defaults::kJournalBytes};
  std::int64_t write_buffer{defaults::kStoreWriteBuffer}, block_cache{defaults::kStoreBlockCache};
  std::int64_t scrub_interval_ms{defaults::kScrubIntervalMs};  ///< 0 = never
  bool operator==(const StorageSettings&) const = default;
};

struct ClusterSettings {
  std::string name;          ///< empty: the first node's name
  std::string dist_address;  ///< empty: all interfaces
  std::uint16_t dist_port{25672};
  bool ram_node{defaults::kNodeType == "ram"};            ///< kind on joining at first start
  bool witness_node{defaults::kNodeType == "witness"};        ///< the same
  std::string discovery{defaults::kDiscoveryBackend};           ///< classic_config or dns
  std::vector<std::string> peers;  ///< rabbit@host
  std::string dns_hostname;
  std::int64_t discovery_retry_limit{defaults::kDiscoveryRetryLimit};
  std::int64_t discovery_retry_interval_ms{defaults::kDiscoveryRetryIntervalMs};
  std::int64_t size_hint{0};  ///< 0: unknown
  std::string partition_handling{defaults::kPartitionHandling};  ///< autoheal and pause_minority have an effect
  bool in_kubernetes{false};       ///< the backend of peer discovery is k8s
  bool minority_stops_listening{false};
  bool replace_lost_identity{defaults::kReplaceLostIdentity};
  std::int64_t forget_ram_nodes_after_ms{defaults::kForgetRamNodesAfterMs};  ///< 0 or kInfinity: never
  std::int64_t cleanup_interval_ms{60'000};
  bool cleanup_only_warns{true};
  std::map<std::string, std::string> cluster_tags, node_tags;
  std::int64_t peer_heartbeat_ms{defaults::kPeerHeartbeatMs};
  std::int64_t suspect_min_ms{defaults::kSuspectMinMs};
  std::int64_t suspect_max_ms{defaults::kSuspectMaxMs};
  std::int64_t lease_ms{defaults::kLeaseMs};
  std::int64_t net_ticktime_ms{defaults::kNetTicktimeS * 1000};
  std::int64_t connect_timeout_ms{defaults::kConnectTimeoutMs}, clock_skew_max_ms{defaults::kClockSkewMaxMs};
  std::int64_t peer_window{defaults::kPeerWindow};
  std::int64_t append_bytes{defaults::kAppendBytes};
  std::int64_t snapshot_chunk{defaults::kSnapshotChunk};
  std::int64_t rebuild_rate{defaults::kRebuildRate};
  std::int64_t metadata_timeout_ms{defaults::kMetadataTimeoutMs};
  std::int64_t command_timeout_ms{defaults::kSuspectMaxMs};
  std::int64_t status_timeout_ms{defaults::kStatusTimeoutMs};
  std::int64_t demotion_period_ms{defaults::kDemotionPeriodMs};
  std::int64_t drain_spread_s{defaults::kDrainSpreadS}, stop_timeout_ms{defaults::kStopTimeoutMs};
  std::string on_leader_elected, on_leader_lost;  ///< lines for `sh -c`; empty: nothing is run
  std::int64_t hook_timeout_ms{defaults::kHookTimeoutMs};
  std::string compat_level{defaults::kCompatLevel};  ///< 3.10, 4.2, 4.3
  bool operator==(const ClusterSettings&) const = default;
};

struct LogOutput {
  bool on{false};
  LogLevel level{LogLevel::info};
  bool json{false};
};

struct LogSettings {
  LogOutput file, console, exchange, syslog;
  std::string path;             ///< the file, whole path
  std::int64_t rotate_size{0};  ///< 0: never by size
  std::string rotate_date;      ///< empty: never by date
  int rotate_count{0};
  std::string audit_path;  ///< the audit log's own file; empty: its lines go to `path`
  bool audit_json{false};
  bool console_stderr{false};
  bool journald{false};  ///< the console marks its lines with priorities if it leads to the journal
  std::string colors;  ///< auto, on, off
  std::string syslog_identity, syslog_facility;
  LogLevel default_level{LogLevel::info};
  std::array<std::optional<LogLevel>, static_cast<std::size_t>(LogArea::count)> areas{};
};

struct HttpSettings {
  std::optional<std::uint16_t> port;  ///< nothing: only over TLS
  std::string address;
  std::optional<std::uint16_t> tls_port;
  std::string tls_address;
  TlsSettings tls;
  std::string path_prefix;
  std::string rates_mode;
  bool disable_stats{defaults::kDisableStats};
  std::vector<std::string> cors_origins;
  std::int64_t cors_max_age_s{defaults::kCorsMaxAgeS}, session_timeout_min{defaults::kLoginSessionTimeoutMin};
  std::int64_t sample_interval_ms{defaults::kStatisticsIntervalMs};
  std::optional<std::uint16_t> metrics_port;  ///< nothing: only over TLS
  std::string metrics_address, metrics_path;
  std::optional<std::uint16_t> metrics_tls_port;
  std::string metrics_tls_address;
  TlsSettings metrics_tls;
  bool metrics_per_object{defaults::kMetricsPerObject};
};

/// Which sizes the operator has set. The others follow from the memory limit (memory_sizes.h).
struct GivenSizes {
  bool journal_bytes{false}, write_buffer{false}, block_cache{false};
  bool queue_memory{false}, queues_memory{false}, peer_window{false};
};

struct Settings {
  std::string node_name;
  std::string data_dir, pid_file, cookie_file, enabled_plugins_file;
  std::optional<std::string> cookie;
  std::optional<std::vector<std::string>> enabled_plugins;
  bool keep_pid_file{false};
  std::vector<std::string> definitions;  ///< files or directories to load at start
  bool definitions_skip_if_unchanged{defaults::kSkipUnchangedDefinitions};
  std::vector<Listener> listeners;
  TlsSettings tls;
  SocketSettings sockets;
  ConnectionSettings connections;
  AccessSettings access;
  AlarmSettings alarms;
  QueueSettings queues;
  StorageSettings storage;
  GivenSizes given_sizes;
  ClusterSettings cluster;
  LogSettings logs;
  HttpSettings http;
};

/// The names of all login backends in use, each once (login_settings.h).
std::vector<std::string> known_auth_backends(const Config& config);

/// The first option below `prefix` that somebody gave; "" when nobody did.
std::string first_given(const Config& config, std::string_view prefix);

/// The configuration in typed form. Total: load_config has checked everything.
Settings make_settings(const Config& config);

/// A level's name as rabbitmq.conf writes it; alert and emergency count as critical.
std::optional<LogLevel> parse_log_level(std::string_view name);

}  // namespace warren::config
