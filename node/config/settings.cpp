#include "node/config/settings.h"

#include <algorithm>
#include <cstdlib>

#include "base/assert.h"
#include "node/config/discovery.h"
#include "node/config/formats/values.h"
#include "node/config/listener_tls.h"

namespace warren::config {

namespace {

/// The texts of a `$num` option in order.
std::vector<std::string> texts(const Config& config, std::string_view pattern) {
  std::vector<std::string> out;
  for (const auto& [name, entry] : config.get_all(pattern)) out.push_back(entry.text);
  return out;
}

std::string unescaped(std::string name) {
  for (std::size_t at = 0; (at = name.find("\\.", at)) != std::string::npos; ++at)
    name.erase(at, 1);
  return name;
}

/// The names whose flag is true.
std::vector<std::string> names_on(const Config& config, std::string_view pattern) {
  std::vector<std::string> out;
  for (const auto& [name, entry] : config.get_all(pattern)) {
    if (std::get<bool>(entry.value)) out.push_back(unescaped(name));
  }
  return out;
}

std::map<std::string, std::string> tags(const Config& config, std::string_view pattern) {
  std::map<std::string, std::string> out;
  for (const auto& [name, entry] : config.get_all(pattern)) out[unescaped(name)] = entry.text;
  return out;
}

std::optional<std::int64_t> maybe_int(const Config& config, std::string_view key) {
  if (!config.has_value(key)) return std::nullopt;
  return config.get_int(key);
}

std::vector<Listener> listeners(const Config& config) {
  std::vector<Listener> out;
  const auto add = [&](std::string_view off, std::string_view pattern, bool tls) {
    if (config.get_string(off) == "none") return;
    const auto given = config.get_all(pattern);
    if (given.empty() && !tls) out.push_back({"", kDefaultAmqpPort, false});
    for (const auto& [name, entry] : given) {
      if (entry.text == "none") continue;
      const auto parsed = parse_listener(entry.text);
      WARREN_ASSERT(parsed.has_value());  // load_config parsed it
      out.push_back({parsed.value().address, parsed.value().port, tls});
    }
  };
  add("listeners.tcp", "listeners.tcp.$name", false);
  add("listeners.ssl", "listeners.ssl.$name", true);
  return out;
}

SocketSettings sockets(const Config& c) {
  SocketSettings out;
  out.backlog = static_cast<int>(c.get_int("tcp_listen_options.backlog"));
  out.nodelay = c.get_bool("tcp_listen_options.nodelay");
  out.keepalive = c.get_bool("tcp_listen_options.keepalive");
  out.send_buffer = maybe_int(c, "tcp_listen_options.sndbuf");
  out.receive_buffer = maybe_int(c, "tcp_listen_options.recbuf");
  return out;
}

ConnectionSettings connections(const Config& c) {
  ConnectionSettings out;
  out.heartbeat_s = static_cast<std::uint16_t>(c.get_int("heartbeat"));
  out.frame_max = static_cast<std::uint32_t>(c.get_int("frame_max"));
  out.initial_frame_max = static_cast<std::uint32_t>(c.get_int("initial_frame_max"));
  out.channel_max = static_cast<std::uint16_t>(c.get_int("channel_max"));
  out.channel_max_per_node = c.get_int("channel_max_per_node");
  out.connection_max = c.get_int("connection_max");
  out.consumer_max_per_channel = c.get_int("consumer_max_per_channel");
  constexpr std::int64_t kDayMs = 86'400'000;  // what infinity means: a socket that says nothing goes one day
  out.session_max = static_cast<std::uint32_t>(c.get_int("session_max_per_connection"));
  out.link_max = static_cast<std::uint32_t>(c.get_int("link_max_per_session"));
  out.message_size_given = c.is_given("max_message_size");
  out.anonymous_user_given = c.is_given("anonymous_login_user");
  out.handshake_timeout_ms = std::min(c.get_int("handshake_timeout"), kDayMs);
  out.tls_handshake_timeout_ms = std::min(c.get_int("ssl_handshake_timeout"), kDayMs);
  out.login_delay_ms = c.get_int("warren.login_delay");
  out.close_timeout_ms = c.get_int("warren.close_timeout");
  out.proxy_protocol = c.get_bool("proxy_protocol");
  out.read_buffer = c.get_int("warren.read_buffer");
  out.output_buffer = c.get_int("warren.output_buffer");
  out.publish_window = c.get_int("warren.publish_window");
  out.unauthenticated_connections = c.get_int("warren.unauthenticated_connections");
  return out;
}

AccessSettings access(const Config& c) {
  AccessSettings out;
  out.default_user = c.get_string("default_user");
  out.default_pass = c.get_string("default_pass");
  out.default_vhost = c.get_string("default_vhost");
  out.default_user_tags = names_on(c, "default_user_tags.$name");
  if (c.get_all("default_user_tags.$name").empty()) out.default_user_tags = {"administrator"};
  out.default_configure = c.get_string("default_permissions.configure");
  out.default_write = c.get_string("default_permissions.write");
  out.default_read = c.get_string("default_permissions.read");
  out.loopback_users = names_on(c, "loopback_users.$name");
  const bool any_loopback = !c.get_all("loopback_users.$name").empty();
  if (!any_loopback) out.loopback_users = {"guest"};
  if (c.get_string("loopback_users") == "none") out.loopback_users.clear();
  out.mechanisms = texts(c, "auth_mechanisms.$num");
  out.anonymous_user = c.get_string("anonymous_login_user");
  if (out.anonymous_user == "none") out.anonymous_user.clear();
  out.cert_login_from = c.get_string("ssl_cert_login_from");
  out.cert_login_san_type = c.get_string("ssl_cert_login_san_type");
  out.cert_login_san_index = static_cast<int>(c.get_int("ssl_cert_login_san_index"));
  out.password_hashing = c.get_string("password_hashing_module");
  out.password_check = c.get_string("credential_validator.validation_backend");
  out.password_check.erase(0, std::string_view{"rabbit_credential_validator_"}.size());
  out.password_min_length = static_cast<int>(c.get_int("credential_validator.min_length"));
  out.password_regexp = c.get_string("credential_validator.regexp");
  out.permission_cache = c.get_int("warren.permission_cache");
  out.regex_match_limit = c.get_int("warren.regex_match_limit");
  return out;
}

AlarmSettings alarms(const Config& c) {
  AlarmSettings out;
  out.memory_relative = c.get_decimal("vm_memory_high_watermark.relative");
  // When both are given the relative one counts, as in RabbitMQ's schema.
  if (!c.is_given("vm_memory_high_watermark.relative"))
    out.memory_absolute = maybe_int(c, "vm_memory_high_watermark.absolute");
  out.memory_total = maybe_int(c, "total_memory_available_override_value");
  out.hold_runaway_queues = c.get_bool("warren.hold_runaway_queues");
  out.node_scope = c.get_string("warren.alarm_scope") == "node";
  out.memory_interval_ms = c.get_int("memory_monitor_interval");
  out.disk_absolute = maybe_int(c, "disk_free_limit.absolute");
  if (c.has_value("disk_free_limit.relative")) out.disk_relative = c.get_decimal("disk_free_limit.relative");
  return out;
}

QueueSettings queues(const Config& c) {
  QueueSettings out;
  out.max_message_size = c.get_int("max_message_size");
  out.consumer_timeout_ms = c.get_int("consumer_timeout");
  out.leader_locator = c.get_string("queue_leader_locator");
  out.default_type = c.get_string("default_queue_type");
  out.queue_limit = c.get_int("cluster_queue_limit");
  out.exchange_limit = c.get_int("cluster_exchange_limit");
  out.vhost_limit = c.get_int("vhost_max");
  out.quorum_initial_size = static_cast<int>(c.get_int("quorum_queue.initial_cluster_size"));
  out.relaxed_redeclaration =
      c.get_bool("quorum_queue.property_equivalence.relaxed_checks_on_redeclaration");
  out.replicas = static_cast<int>(c.get_int("warren.replicas"));
  out.rebalance_after_ms = c.get_int("warren.rebalance_after");
  out.manual_move_hold_ms = c.get_int("warren.manual_move_hold");
  out.replica_replace_after_ms = c.get_int("warren.replica_replace_after");
  const std::string reconcile = "quorum_queue.continuous_membership_reconciliation.";
  out.reconciliation = {c.get_bool(reconcile + "enabled"), c.get_bool(reconcile + "auto_remove"),
                        c.get_int(reconcile + "interval"), c.get_int(reconcile + "trigger_interval"),
                        static_cast<int>(maybe_int(c, "quorum_queue.continuous_membership_reconciliation.target_group_size").value_or(0))};
  out.rebuild_rate = c.get_int("warren.rebuild_rate");
  out.confirm_after = c.get_string("warren.confirm_after");
  out.min_confirm_discs = c.get_int("warren.min_confirm_discs");
  out.default_consumer_prefetch =
      static_cast<std::uint16_t>(c.get_int("warren.default_consumer_prefetch"));
  const auto stamp = [&](const std::string& key) -> std::optional<bool> {
    const std::string text = c.get_string("message_interceptors.incoming." + key + ".overwrite");
    return text.empty() ? std::nullopt : std::optional{text == "true"};
  };
  out.stamp_time = stamp("set_header_timestamp");
  out.stamp_node = stamp("set_header_routing_node");
  out.consumer_grace_ms = c.get_int("warren.consumer_grace");
  if (c.is_given("warren.consumer_grace")) out.holders_wait_ms = out.consumer_grace_ms;
  out.queue_memory = c.get_int("warren.queue_memory");
  out.queues_memory = c.get_int("warren.queues_memory");
  out.uncommitted_bytes = maybe_int(c, "warren.uncommitted_bytes").value_or(0);
  return out;
}

StorageSettings storage(const Config& c) {
  StorageSettings out;
  out.fsync_deadline_ms = c.get_int("warren.fsync_deadline");
  out.fsync_transfer_ms = c.get_int("warren.fsync_transfer");
  out.journal_bytes = c.get_int("warren.journal_bytes");
  out.write_buffer = c.get_int("warren.store_write_buffer");
  out.scrub_interval_ms = c.get_int("warren.scrub_interval");
  out.block_cache = c.get_int("warren.store_block_cache");
  return out;
}

ClusterSettings cluster(const Config& c) {
  ClusterSettings out;
  out.name = c.get_string("cluster_name");
  out.dist_address = c.get_string("distribution.listener.interface");
  const auto range = maybe_int(c, "distribution.listener.port_range.min");
  out.dist_port = range ? static_cast<std::uint16_t>(*range) : c.env().dist_port;
  out.ram_node = c.get_string("cluster_formation.node_type") == "ram";
  out.witness_node = c.get_string("cluster_formation.node_type") == "witness";
  out.discovery = known_discovery(c.get_string("cluster_formation.peer_discovery_backend"));
  out.peers = texts(c, "cluster_formation.classic_config.nodes.$num");
  out.dns_hostname = c.get_string("cluster_formation.dns.hostname");
  out.discovery_retry_limit = c.get_int("cluster_formation.discovery_retry_limit");
  out.discovery_retry_interval_ms = c.get_int("cluster_formation.discovery_retry_interval");
  out.in_kubernetes = out.discovery == "k8s";
  if (out.in_kubernetes) {
    if (auto pods = pods_of_set(c)) {  // from there on it is as if the names had been configured
      out.discovery = "classic_config";
      out.peers = std::move(*pods);
    }
    // Pods come when Kubernetes starts them, and their names become known later still.
    if (!c.is_given("cluster_formation.discovery_retry_limit")) out.discovery_retry_limit = kInfinity;
    if (!c.is_given("cluster_formation.discovery_retry_interval")) out.discovery_retry_interval_ms = 2'000;
  }
  out.size_hint = maybe_int(c, "cluster_formation.target_cluster_size_hint").value_or(0);
  out.partition_handling = c.get_string("cluster_partition_handling");
  // The usual readiness probe of a pod connects to the AMQP port.
  out.minority_stops_listening = out.partition_handling == "pause_minority" ||
                                 (out.in_kubernetes && !c.is_given("cluster_partition_handling"));
  out.replace_lost_identity = c.get_bool("warren.replace_lost_identity");
  out.forget_ram_nodes_after_ms = c.get_int("warren.forget_ram_nodes_after");
  out.cleanup_interval_ms = c.get_int("cluster_formation.node_cleanup.interval") * 1000;
  out.cleanup_only_warns = c.get_bool("cluster_formation.node_cleanup.only_log_warning");
  out.cluster_tags = tags(c, "cluster_tags.$name");
  out.node_tags = tags(c, "node_tags.$name");
  out.peer_heartbeat_ms = c.get_int("warren.peer_heartbeat");
  out.suspect_min_ms = c.get_int("warren.suspect_min");
  out.suspect_max_ms = c.get_int("warren.suspect_max");
  out.lease_ms = c.get_int("warren.lease");
  out.net_ticktime_ms = c.get_int("net_ticktime") * 1000;
  out.connect_timeout_ms = c.get_int("warren.connect_timeout");
  out.clock_skew_max_ms = c.get_int("warren.clock_skew_max");
  out.peer_window = c.get_int("warren.peer_window");
  out.append_bytes = c.get_int("warren.append_bytes");
  out.snapshot_chunk = c.get_int("warren.snapshot_chunk");
  out.rebuild_rate = c.get_int("warren.rebuild_rate");
  out.demotion_period_ms = c.get_int("warren.demotion_period");
  out.metadata_timeout_ms = c.get_int("metadata_store.khepri.default_timeout");
  out.command_timeout_ms = maybe_int(c, "warren.command_timeout").value_or(out.suspect_max_ms);
  out.status_timeout_ms = c.get_int("warren.status_timeout");
  out.on_leader_elected = c.get_string("warren.on_leader_elected");
  out.on_leader_lost = c.get_string("warren.on_leader_lost");
  out.hook_timeout_ms = c.get_int("warren.hook_timeout");
  out.drain_spread_s = c.get_int("warren.drain_spread");
  out.stop_timeout_ms = c.get_int("warren.stop_timeout");
  out.compat_level = c.get_string("warren.compat_level");
  return out;
}

LogSettings logs(const Config& c) {
  LogSettings out;
  const auto level = [&](const std::string& key) { return parse_log_level(c.get_string(key)); };
  out.default_level = level("log.default.level").value_or(LogLevel::info);
  const auto output = [&](const std::string& key, bool on) {
    return LogOutput{on, level(key + ".level").value_or(LogLevel::debug),
                     c.get_string(key + ".formatter") == "json"};
  };
  const std::string file = c.get_string("log.file");
  out.file = output("log.file", file != "false");
  out.console = output("log.console", c.get_bool("log.console"));
  out.exchange = output("log.exchange", c.get_bool("log.exchange"));
  out.syslog = output("log.syslog", c.get_bool("log.syslog"));
  const auto journald = parse_flag(c.get_string("log.journald"));
  out.journald = journald.has_value() && *journald;
  const LogLevel journal_level = level("log.journald.level").value_or(LogLevel::debug);
  // `log.file.level = debug` alone is RabbitMQ's usual way to ask for debug lines.
  for (const auto& [key, on] : {std::pair{"log.file.level", out.file.on}, {"log.console.level", out.console.on},
                                {"log.exchange.level", out.exchange.on}, {"log.syslog.level", out.syslog.on},
                                {"log.journald.level", out.journald}})
    if (on && level(key) == LogLevel::debug && !c.is_given("log.default.level")) out.default_level = LogLevel::debug;
  if (out.journald) {
    out.console.level = out.console.on ? std::min(out.console.level, journal_level) : journal_level;
    out.console.on = true;
  }
  const std::string dir = c.has_value("log.dir") ? c.get_string("log.dir") : c.env().log_base;
  if (file.starts_with('/')) {
    out.path = file;
  } else {
    out.path = dir + "/" + (file.empty() || file == "false" ? c.env().node_name + ".log" : file);
  }
  if (const std::string audit = c.get_string("log.audit.file"); !audit.empty() && audit != "false")
    out.audit_path = audit.starts_with('/') ? audit : dir + "/" + audit;
  out.audit_json = c.get_string("log.audit.formatter") == "json";
  out.rotate_size = c.get_int("log.file.rotation.size");
  out.rotate_date = c.get_string("log.file.rotation.date");
  out.rotate_count = static_cast<int>(c.get_int("log.file.rotation.count"));
  out.console_stderr = c.get_string("log.console.stdio") == "stderr";
  out.colors = c.get_string("log.console.use_colors");
  if (out.colors == "true") out.colors = "on";
  if (out.colors == "false") out.colors = "off";
  out.syslog_identity = c.get_string("log.syslog.identity");
  out.syslog_facility = c.get_string("log.syslog.facility");
  const auto area = [&](LogArea which, const std::string& name) {
    out.areas[static_cast<std::size_t>(which)] = level("log." + name + ".level");
  };
  area(LogArea::connection, "connection");
  area(LogArea::channel, "channel");
  area(LogArea::audit, "audit");
  area(LogArea::queue, "queue");
  area(LogArea::raft, "ra");
  area(LogArea::cluster, "cluster");
  area(LogArea::storage, "storage");
  area(LogArea::access, "access");
  return out;
}

HttpSettings http(const Config& c) {
  HttpSettings out;
  // Who sets up TLS alone wants no password in the clear.
  const bool tls_given = !first_given(c, "management.ssl.").empty();
  if (!tls_given || !first_given(c, "management.tcp.").empty()) {
    out.port = static_cast<std::uint16_t>(c.get_int("management.tcp.port"));
  }
  out.address = c.get_string("management.tcp.ip");
  if (tls_given) {
    out.tls_port = static_cast<std::uint16_t>(maybe_int(c, "management.ssl.port").value_or(15671));
  }
  out.tls_address = c.get_string("management.ssl.ip");
  out.tls = listener_tls(c, "management.ssl.");
  out.path_prefix = c.get_string("management.path_prefix");
  out.rates_mode = c.get_string("management.rates_mode");
  out.disable_stats = c.get_bool("management.disable_stats");
  out.cors_origins = texts(c, "management.cors.allow_origins.$num");
  out.cors_max_age_s = c.get_int("management.cors.max_age");
  out.session_timeout_min = c.get_int("management.login_session_timeout");
  out.sample_interval_ms = c.get_int("collect_statistics_interval");
  const bool metrics_tls_given = !first_given(c, "prometheus.ssl.").empty();
  if (!metrics_tls_given || !first_given(c, "prometheus.tcp.").empty())
    out.metrics_port = static_cast<std::uint16_t>(c.get_int("prometheus.tcp.port"));
  if (metrics_tls_given)
    out.metrics_tls_port = static_cast<std::uint16_t>(maybe_int(c, "prometheus.ssl.port").value_or(15691));
  out.metrics_tls_address = c.get_string("prometheus.ssl.ip");
  out.metrics_tls = listener_tls(c, "prometheus.ssl.");
  out.metrics_address = c.get_string("prometheus.tcp.ip");
  out.metrics_path = c.get_string("prometheus.path");
  out.metrics_per_object = c.get_bool("prometheus.return_per_object_metrics");
  return out;
}

}  // namespace

std::string first_given(const Config& config, std::string_view prefix) {
  for (const auto& entry : config.entries()) {
    if (entry.key.starts_with(prefix) && entry.origin.kind != OriginKind::default_value) return entry.key;
  }
  return {};
}

std::optional<LogLevel> parse_log_level(std::string_view name) {
  if (name == "debug") return LogLevel::debug;
  if (name == "info") return LogLevel::info;
  if (name == "notice") return LogLevel::notice;
  if (name == "warning") return LogLevel::warning;
  if (name == "error") return LogLevel::error;
  if (name == "critical" || name == "alert" || name == "emergency") return LogLevel::critical;
  if (name == "none") return LogLevel::none;
  return std::nullopt;
}

Settings make_settings(const Config& c) {
  Settings out;
  const NodeEnv& env = c.env();
  out.node_name = env.node_name;
  out.data_dir = env.data_dir;
  out.pid_file = env.pid_file;
  out.cookie_file = env.cookie_file;
  out.cookie = env.cookie;
  out.enabled_plugins_file = env.enabled_plugins_file;
  out.enabled_plugins = env.enabled_plugins;
  out.keep_pid_file = env.keep_pid_file;
  for (const char* key :
       {"load_definitions", "management.load_definitions", "definitions.local.path"}) {
    const std::string path = c.get_string(key);
    const bool known =
        std::find(out.definitions.begin(), out.definitions.end(), path) != out.definitions.end();
    if (!path.empty() && !known) out.definitions.push_back(path);
  }
  out.definitions_skip_if_unchanged = c.get_bool("definitions.skip_if_unchanged");
  out.listeners = listeners(c);
  out.tls = listener_tls(c, "ssl_options.");
  out.sockets = sockets(c);
  out.connections = connections(c);
  out.access = access(c);
  out.alarms = alarms(c);
  out.queues = queues(c);
  out.storage = storage(c);
  out.given_sizes = {c.is_given("warren.journal_bytes"),     c.is_given("warren.store_write_buffer"),
                     c.is_given("warren.store_block_cache"), c.is_given("warren.queue_memory"),
                     c.is_given("warren.queues_memory"),     c.is_given("warren.peer_window")};
  out.cluster = cluster(c);
  out.logs = logs(c);
  out.http = http(c);
  return out;
}

}  // namespace warren::config
