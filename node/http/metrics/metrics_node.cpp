#include "node/http/metrics/metrics_node.h"

#include <fmt/format.h>
#include <sys/resource.h>

#include <algorithm>
#include <array>
#include <string>

#include "base/release.h"
#include "node/control/admin_values.h"
#include "node/control/verdict/conditions.h"
#include "node/http/metrics/metrics_balancing.h"
#include "node/http/metrics/metrics_damage.h"
#include "node/http/metrics/metrics_flow.h"
#include "node/http/metrics/metrics_holds.h"
#include "node/http/metrics/metrics_mqtt.h"
#include "node/http/metrics/metrics_progress.h"
#include "node/http/metrics/metrics_quotas.h"
#include "node/http/metrics/metrics_sites.h"
#include "node/http/metrics/metrics_standings.h"
#include "node/http/metrics/metrics_threads.h"
#include "node/net/client_ports.h"
#include "node/net/descriptor_limit.h"
#include "node/queues/logs/confirm_discs.h"
#include "node/queues/logs/queue_groups.h"
#include "node/queues/references/body_links.h"
#include "node/runtime/copy_comparison.h"
#include "node/runtime/version.h"
#include "node/runtime/warning_watch.h"
#include "node/stats/figures.h"
#include "node/stats/sampler.h"

namespace warren::http {

namespace {

using enum Metric;
using server::MessageColumns;
using server::NodeColumns;

constexpr std::array kQueueTypes{"rabbit_classic_queue", "rabbit_quorum_queue",
                                 "rabbit_stream_queue", "rabbit_mqtt_qos0_queue"};

double number(std::uint64_t value) { return static_cast<double>(value); }

/// Counts dead messages by what their queue does with them. As in RabbitMQ, impossible combinations
/// have no series.
void put_dead_letters(MetricsText& text, const std::array<broker::QueueCounters, 3>& by_type,
                      std::optional<std::uint64_t> dropped) {
  using broker::DeathReason;
  constexpr std::size_t kClassic = 0, kQuorum = 1;
  const auto family = [&](std::string_view name, const char* help) {
    text.family(fmt::format("rabbitmq_global_messages_dead_lettered_{}_total", name), counter,
                help);
  };
  const auto series = [&](std::size_t type, std::string_view strategy, std::uint64_t value) {
    text.series(labels({{"queue_type", kQueueTypes[type]}, {"dead_letter_strategy", strategy}}),
                number(value));
  };
  const auto dead = [&](std::string_view name, const char* help, DeathReason reason) {
    family(name, help);
    for (const std::size_t type : {kClassic, kQuorum}) {
      const auto& all = by_type[type];
      // RabbitMQ has no such series for classic queues, so they appear only once they are above
      // zero.
      if ((type == kQuorum && reason != DeathReason::maxlen) || all.kept[reason] != 0)
        series(type, "at_least_once", all.kept[reason]);
      series(type, "at_most_once", all.dead_lettered[reason]);
      series(type, "disabled", all.dropped[reason]);
    }
  };
  dead("expired", "Messages that died because their TTL expired", DeathReason::expired);
  dead("rejected", "Messages that died because consumers rejected them", DeathReason::rejected);
  dead("maxlen", "Messages that died because their queue was full", DeathReason::maxlen);
  if (dropped) series(broker::kMqttQos0Queues, "disabled", *dropped);
  dead("delivery_limit", "Messages that died because of the delivery limit",
       DeathReason::delivery_limit);
  family("confirmed", "Dead-lettered messages that all target queues have confirmed");
  if (by_type[kClassic].dead_letter_confirmed != 0)
    series(kClassic, "at_least_once", by_type[kClassic].dead_letter_confirmed);
  series(kQuorum, "at_least_once", by_type[kQuorum].dead_letter_confirmed);
}

/// AMQP 0-9-1 always has series. Another protocol has them from its first client on.
const std::map<std::string, broker::ProtocolCounts>& protocol_counts(server::Node& node) {
  auto& protocols = node.app()->broker().totals.protocols;
  protocols.try_emplace("amqp091");
  return protocols;
}

void put_global(MetricsText& text, server::Node& node, const server::NodeTotals& last) {
  using P = broker::ProtocolCounts;
  using C = broker::MessageCounts;
  const auto& protocols = protocol_counts(node);
  const auto each = [&](const std::string& name, auto kind, const char* help, auto value) {
    text.family("rabbitmq_global_" + name, kind, help);
    for (const auto& [label, counts] : protocols)
      text.series(labels({{"protocol", label}}), number(value(counts)));
  };
  const auto one = [&](const char* name, const char* help, auto value) {
    each(fmt::format("messages_{}_total", name), counter, help, value);
  };
  one("received", "Messages that clients published",
      [](const P& p) { return p.published.publish; });
  one("received_confirm", "Messages published on channels with confirms",
      [](const P& p) { return p.published_with_confirms; });
  one("routed", "Messages routed to at least one queue", [](const P& p) {
    return p.published.publish - p.published.drop_unroutable - p.published.return_unroutable;
  });
  one("confirmed", "Messages confirmed to their publishers",
      [](const P& p) { return p.published.confirm; });
  one("unroutable_dropped", "Unroutable messages that were dropped",
      [](const P& p) { return p.published.drop_unroutable; });
  one("unroutable_returned", "Unroutable messages that were returned",
      [](const P& p) { return p.published.return_unroutable; });

  const auto has_qos0 = [](const P& p) {
    return p.dropped + p.by_queue_type[broker::kMqttQos0Queues].deliver_no_ack != 0;
  };
  const auto by_type = [&](const char* name, const char* help, auto value) {
    text.family(std::string("rabbitmq_global_messages_") + name + "_total", counter, help);
    for (const auto& [label, counts] : protocols)
      for (std::size_t i = 0; i < kQueueTypes.size(); ++i)
        if (i != broker::kMqttQos0Queues || has_qos0(counts))
          text.series(labels({{"protocol", label}, {"queue_type", kQueueTypes[i]}}),
                      number(value(counts.by_queue_type[i])));
  };
  by_type("delivered", "Messages delivered",
          [](const C& c) { return c.deliver + c.deliver_no_ack + c.get + c.get_no_ack; });
  by_type("delivered_consume_manual_ack", "Messages delivered to consumers that acknowledge",
          [](const C& c) { return c.deliver; });
  by_type("delivered_consume_auto_ack", "Messages delivered to consumers that do not",
          [](const C& c) { return c.deliver_no_ack; });
  by_type("delivered_get_manual_ack", "Messages got by clients that acknowledge",
          [](const C& c) { return c.get; });
  by_type("delivered_get_auto_ack", "Messages got by clients that do not",
          [](const C& c) { return c.get_no_ack; });
  by_type("get_empty", "Gets from empty queues", [](const C& c) { return c.get_empty; });
  by_type("redelivered", "Messages delivered again", [](const C& c) { return c.redeliver; });
  by_type("acknowledged", "Messages acknowledged", [](const C& c) { return c.ack; });
  std::optional<std::uint64_t> dropped;
  for (const auto& [label, counts] : protocols)
    if (has_qos0(counts)) dropped = dropped.value_or(0) + counts.dropped;
  put_dead_letters(text, last.queues.by_type, dropped);
  each("publishers", gauge, "Channels that have published",
       [](const P& p) { return p.publishers; });
  each("consumers", gauge, "Consumers", [](const P& p) { return p.consumers; });
}

void put_sizes(MetricsText& text, server::Node& node) {
  // Dashboard panels match the bounds as text.
  static constexpr std::array kBounds{"100.0", "1000.0", "10000.0", "100000.0", "1e+06",
                                      "1e+07", "5e+07",  "1e+08",   "+Inf"};
  text.family("rabbitmq_message_size_bytes", histogram,
              "Sizes of the bodies that clients published");
  for (const auto& [label, counts] : protocol_counts(node)) {
    std::uint64_t below = 0;
    for (std::size_t i = 0; i < kBounds.size(); ++i) {
      below += counts.sizes.counts[i];
      text.series("_bucket", labels({{"protocol", label}, {"le", kBounds[i]}}), number(below));
    }
    text.series("_sum", labels({{"protocol", label}}), number(counts.sizes.bytes));
    text.series("_count", labels({{"protocol", label}}), number(below));
  }
}

void put_channels(MetricsText& text, server::Node& node, const server::NodeTotals& last) {
  const auto& m = node.app()->broker().totals.messages;
  const auto total = [&](const char* name, const char* help, std::uint64_t value) {
    text.one(std::string("rabbitmq_channel_") + name, counter, help, number(value));
  };
  total("messages_published_total", "Messages published", m.publish);
  total("messages_confirmed_total", "Messages confirmed", m.confirm);
  total("messages_unroutable_returned_total", "Messages returned as unroutable",
        m.return_unroutable);
  total("messages_unroutable_dropped_total", "Messages dropped as unroutable", m.drop_unroutable);
  total("messages_delivered_total", "Messages delivered without acknowledgement", m.deliver_no_ack);
  total("messages_delivered_ack_total", "Messages delivered to be acknowledged", m.deliver);
  total("messages_redelivered_total", "Messages delivered again", m.redeliver);
  total("messages_acked_total", "Messages acknowledged", m.ack);
  total("get_total", "Messages got without acknowledgement", m.get_no_ack);
  total("get_ack_total", "Messages got to be acknowledged", m.get);
  total("get_empty_total", "Gets from empty queues", m.get_empty);
  const auto now = [&](const char* name, const char* help, std::uint64_t value) {
    text.one(std::string("rabbitmq_channel_") + name, gauge, help, number(value));
  };
  now("consumers", "Consumers on channels", last.channel_consumers);
  now("messages_unacked", "Messages delivered and not acknowledged", last.unacked);
  now("messages_unconfirmed", "Messages published and not confirmed yet", last.unconfirmed);
  now("messages_uncommitted", "Messages in transactions", last.uncommitted);
  now("acks_uncommitted", "Acknowledgements in transactions", last.acks_uncommitted);
  now("prefetch", "Sum of the channels' prefetch counts", last.prefetch);
}

void put_queues(MetricsText& text, const server::NodeTotals& last) {
  const auto& q = last.queues.figures;
  const auto now = [&](const char* name, const char* help, std::uint64_t value) {
    text.one(std::string("rabbitmq_queue_") + name, gauge, help, number(value));
  };
  now("messages_ready", "Messages ready for consumers", q.ready);
  now("messages_unacked", "Messages delivered and not acknowledged", q.unacked);
  now("messages", "Messages, ready and unacknowledged", q.ready + q.unacked);
  now("messages_ready_bytes", "Bytes of ready messages", q.ready_bytes);
  now("messages_unacked_bytes", "Bytes of unacknowledged messages", q.unacked_bytes);
  now("messages_bytes", "Bytes of all messages", q.ready_bytes + q.unacked_bytes);
  now("messages_persistent", "Persistent messages", q.persistent);
  now("messages_persistent_bytes", "Bytes of persistent messages", q.persistent_bytes);
  now("messages_ram", "Messages in memory", q.ready_ram + q.unacked_ram);
  now("messages_ready_ram", "Ready messages in memory", q.ready_ram);
  now("messages_unacked_ram", "Unacknowledged messages in memory", q.unacked_ram);
  now("messages_ram_bytes", "Bytes of messages in memory", q.bytes_ram);
  now("consumers", "Consumers of queues", q.consumers);
  if (last.queues.consumed > 0)
    text.one("rabbitmq_queue_consumer_capacity", gauge,
             "Share of the consumed queues whose consumers could take more",
             number(last.queues.kept_up) / number(last.queues.consumed));
  now("process_memory_bytes", "Memory that queues use", q.memory_bytes);
  std::uint64_t published = 0;
  for (const auto& type : last.queues.by_type) published += type.publish;
  text.one("rabbitmq_queue_messages_published_total", counter, "Messages that came into queues",
           number(published));
}

/// Sums over the groups of queues that are led here.
void put_raft(MetricsText& text, server::Node& node, const server::NodeTotals& last) {
  text.one("rabbitmq_raft_term_total", counter, "Leads of quorum queues that this node took over",
           number(node.app()->broker().queues().leads_taken()));
  const auto now = [&](const char* name, const char* help, double value) {
    text.one(std::string("rabbitmq_raft_") + name, gauge, help, value);
  };
  now("term", "Terms of the Raft groups led here", number(last.queues.log.term));
  now("log_commit_index", "Indexes up to which majorities have the logs",
      number(last.queues.log.commit));
  now("log_last_applied_index", "Indexes up to which this node has applied the logs",
      number(last.queues.log.applied));
  now("log_last_written_index", "Indexes up to which the logs are on this node's disc",
      number(last.queues.log.written));
  now("log_snapshot_index", "Indexes up to which snapshots replace the logs",
      number(last.queues.log.snapshot));
  // RabbitMQ's two dashboards use different names for this metric.
  for (const char* name : {"commit_latency_seconds", "entry_commit_latency_seconds"})
    now(name, "From a publish to its confirm, on average since the last look", last.commit_s);
}

void put_links(MetricsText& text, server::Node& node) {
  const auto peers = node.cluster().net().states();
  std::uint64_t away = 0;
  for (const auto& peer : peers) away += peer.up ? 0 : 1;
  text.one("rabbitmq_unreachable_cluster_peers_count", gauge, "Members that this node cannot reach",
           number(away));
  if (peers.empty()) return;
  put_link_purposes(text, node.app()->group()->body_links().counts());
  const auto each = [&](const char* name, const char* help, auto value) {
    text.family(std::string("erlang_vm_dist_") + name, gauge, help);
    for (const auto& peer : peers)
      text.series(labels({{"peer", peer.peer.node_name}}), value(peer));
  };
  each("node_state", "3: the link to this member is up, 1: it is not",
       [](const auto& peer) { return peer.up ? 3.0 : 1.0; });
  each("recv_bytes", "Bytes received from this member",
       [](const auto& peer) { return number(peer.bytes_received); });
  each("send_bytes", "Bytes sent to this member",
       [](const auto& peer) { return number(peer.bytes_sent); });
  each("node_queue_size_bytes", "Bytes that wait for this member", [](const auto& peer) {
    std::size_t waiting = 0;
    for (const std::size_t lane : peer.unsent_bytes) waiting += lane;
    return number(waiting);
  });
  text.family("warren_link_sent_bytes_total", counter,
              "Bytes sent to this member, by the connection that carried them");
  for (const auto& peer : peers)
    for (const auto carrier : {transport::Carrier::grpc, transport::Carrier::direct})
      text.series(
          labels({{"peer", peer.peer.node_name}, {"carrier", transport::carrier_name(carrier)}}),
          number(peer.bytes_sent_over[static_cast<std::size_t>(carrier)]));
}

}  // namespace

void put_identity(MetricsText& text, server::Node& node, std::string_view endpoint) {
  const std::string version(release().version);
  text.one("rabbitmq_build_info", untyped, "Versions of the broker and its runtime", 1,
           labels({{"rabbitmq_version", server::compatible_version(node)},
                   {"prometheus_plugin_version", server::compatible_version(node)},
                   {"prometheus_client_version", "4.9.1"},
                   {"erlang_version", server::kRuntime},
                   {"product_name", "Warren"},
                   {"product_version", version}}));
  text.one("rabbitmq_identity_info", untyped, "Names of the node and its cluster", 1,
           labels({{"rabbitmq_node", node.settings().node_name},
                   {"rabbitmq_cluster", node.app()->broker().options().cluster_name},
                   {"rabbitmq_cluster_permanent_id", server::cluster_id_text(node)},
                   {"rabbitmq_endpoint", endpoint}}));
}

void put_node(MetricsText& text, server::Node& node, const std::string& prefix) {
  const auto values = server::values_of(node);
  const auto& monitor = node.app()->monitor();
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  const auto now = [&](const char* name, const char* help, double value) {
    text.one(prefix + name, gauge, help, value);
  };
  now("process_resident_memory_bytes", "Memory used", number(monitor.memory_used()));
  now("resident_memory_limit_bytes", "Memory above which publishers are blocked",
      number(monitor.memory_limit()));
  now("disk_space_available_bytes", "Free space on the disc with the data directory",
      number(monitor.disk_free()));
  now("disk_space_available_limit_bytes", "Free space below which publishers are blocked",
      number(monitor.disk_limit()));
  now("process_open_fds", "Open file descriptors",
      static_cast<double>(values[NodeColumns::fd_used]));
  now("process_max_fds", "Limit of open file descriptors", number(files.rlim_cur));
  now("process_open_tcp_sockets", "Connections of clients",
      static_cast<double>(values[NodeColumns::sockets_used]));
  now("process_max_tcp_sockets", "Limit of client connections",
      node.app()->ports().sockets().descriptor_max);
  now("erlang_processes_used", "Connections, channels and queues",
      static_cast<double>(values[NodeColumns::proc_used]));
  now("erlang_processes_limit", "A nominal value, because the node has no such limit",
      number(server::kNominalProcessLimit));
  now("erlang_uptime_seconds", "Time since the start",
      static_cast<double>(node.uptime_ms()) / 1000);
  const auto total = [&](const char* name, const char* help, std::size_t column) {
    text.one(prefix + name, counter, help, static_cast<double>(values[column]));
  };
  total("io_read_ops_total", "Reads of files and sockets", NodeColumns::io_read_count);
  total("io_read_bytes_total", "Bytes read from discs", NodeColumns::io_read_bytes);
  total("io_write_ops_total", "Writes of files and sockets", NodeColumns::io_write_count);
  total("io_write_bytes_total", "Bytes written to discs", NodeColumns::io_write_bytes);
}

void put_churn(MetricsText& text, server::Node& node, const std::string& prefix) {
  const auto& t = node.app()->broker().totals;
  const auto total = [&](const char* name, const char* help, std::uint64_t value) {
    text.one(prefix + name, counter, help, number(value));
  };
  total("connections_opened_total", "Connections opened", t.connections_created);
  total("connections_closed_total", "Connections closed", t.connections_closed);
  total("channels_opened_total", "Channels opened", t.channels_created);
  total("channels_closed_total", "Channels closed", t.channels_closed);
  total("queues_declared_total", "Queues declared", t.queues_created + t.queues_redeclared);
  total("queues_created_total", "Queues created", t.queues_created);
  total("queues_deleted_total", "Queues deleted", t.queues_deleted);
}

void put_logins(MetricsText& text, server::Node& node, const std::string& prefix) {
  const auto& logins = node.app()->broker().logins().by_protocol();
  const auto total = [&](const char* name, const char* help, auto value) {
    text.family(prefix + name, counter, help);
    for (const auto& [protocol, count] : logins)
      text.series(labels({{"protocol", protocol}}), number(value(count)));
  };
  total("auth_attempts_total", "Logins tried",
        [](const auto& count) { return count.succeeded + count.failed; });
  total("auth_attempts_succeeded_total", "Logins that succeeded",
        [](const auto& count) { return count.succeeded; });
  total("auth_attempts_failed_total", "Logins that failed",
        [](const auto& count) { return count.failed; });
}

void put_common(MetricsText& text, server::Node& node) {
  const auto& last = server::Sampler::of(node).totals();
  put_node(text, node, "rabbitmq_");
  put_churn(text, node, "rabbitmq_");
  put_logins(text, node, "rabbitmq_");
  const auto& monitor = node.app()->monitor();
  text.one("rabbitmq_alarms_memory_used_watermark", untyped,
           "1 while this node's memory alarm is on", monitor.memory_alarm() ? 1 : 0);
  text.one("rabbitmq_alarms_free_disk_space_watermark", untyped,
           "1 while this node's disc alarm is on", monitor.disk_alarm() ? 1 : 0);
  text.one("rabbitmq_alarms_file_descriptor_limit", untyped,
           "1 while no connection is accepted for lack of file descriptors",
           server::is_out_of_descriptors(node.app()->ports().sockets().descriptor_max) ? 1 : 0);
  text.one("rabbitmq_connections", gauge, "Connections open", number(last.connections));
  text.one("rabbitmq_channels", gauge, "Channels open", number(last.channels));
  text.one("rabbitmq_consumers", gauge, "Consumers", number(last.channel_consumers));
  text.one("rabbitmq_queues", gauge, "Queues whose leader or home is this node",
           number(last.queues.count));
  put_global(text, node, last);
  put_sizes(text, node);
  put_links(text, node);
}

void put_all_sums(MetricsText& text, server::Node& node) {
  const auto& last = server::Sampler::of(node).totals();
  put_common(text, node);
  put_channels(text, node, last);
  put_queues(text, last);
  put_raft(text, node, last);
  put_own(text, node);
}

namespace {

/// What members know of each other.
void put_peers(MetricsText& text, server::Node& node, const server::NodeTotals& last) {
  const auto* group = node.app()->group();
  const auto& members = node.app()->broker().catalogue().members();
  if (group == nullptr || members.size() < 2) return;
  const auto each = [&](const char* name, const char* help, auto value) {
    text.family(std::string("warren_") + name, gauge, help);
    for (const auto& [id, member] : members)
      if (raft::NodeId(id) != group->self())
        text.series(labels({{"peer", member.name}}), value(id));
  };
  const auto lag_of = [&](std::uint64_t id) {
    const auto lag = last.queues.lags.find(id);
    return lag == last.queues.lags.end() ? server::CopyLag{} : lag->second;
  };
  each("replica_lag_entries", "Entries that the member's slowest copy lacks, of queues led here",
       [&](std::uint64_t id) { return number(lag_of(id).entries); });
  each("replica_lag_seconds", "Time for which it has lacked the oldest of them",
       [&](std::uint64_t id) {
         const Millis since = lag_of(id).since;
         return since == 0 ? 0.0 : static_cast<double>(node.loop().steady_ms() - since) / 1000;
       });
  each("link_round_trip_seconds", "Round-trip time to the member", [&](std::uint64_t id) {
    return static_cast<double>(group->replica().peers().round_trip_ms(raft::NodeId(id))) / 1000;
  });
  text.family("warren_clock_offset_seconds", gauge,
              "The member's clock less this node's, when they connected last");
  for (const auto& peer : node.cluster().net().states())
    if (peer.up)
      text.series(labels({{"peer", peer.peer.node_name}}),
                  static_cast<double>(peer.skew_ms) / 1000);
}

void put_warnings(MetricsText& text, const server::Node& node) {
  const auto warnings = node.warnings->own();
  text.family("warren_node_warnings", gauge,
              "Conditions on this node that will cause a failure unless an operator acts");
  for (const server::Condition& row : server::conditions()) {
    if (!std::holds_alternative<server::NodeCheck>(row.check)) continue;
    const auto count = std::ranges::count(warnings, row.name, &transport::NodeWarning::kind);
    text.series(labels({{"kind", row.name}}), static_cast<double>(count));
  }
}

}  // namespace

void put_own(MetricsText& text, server::Node& node) {
  const auto& last = server::Sampler::of(node).totals();
  const auto& broker = node.app()->broker();
  put_threads(text, node.loop());
  text.one("warren_log_lines_dropped_total", counter,
           "Log lines that a blocked or failing destination did not get",
           number(node.log().lost()));
  text.family("warren_failovers_total", counter,
              "Queues that this node took over from another leader, by cause");
  for (const auto cause : broker::kFailoverCauses)
    text.series(labels({{"cause", failover_cause_name(cause)}}),
                number(broker.failovers().count(cause)));
  text.family("warren_failover_seconds", histogram, "Time for which those queues were unavailable");
  for (const auto cause : broker::kFailoverCauses)
    text.durations(labels({{"cause", failover_cause_name(cause)}}),
                   broker.failovers().times(cause));
  put_peers(text, node, last);
  text.family("warren_queues_by_state", gauge, "Queues of the cluster, as this node sees them");
  const bool blocked = node.app()->broker().alarms().any();
  text.series(labels({{"state", "running"}}), blocked ? 0 : number(last.running));
  text.series(labels({{"state", "blocked"}}), blocked ? number(last.running) : 0);
  text.series(labels({{"state", "minority"}}), number(last.without_majority));
  text.series(labels({{"state", "down"}}), number(last.down));
  text.one("warren_queues_on_one_disc", gauge,
           "Queues led by this node that have several copies and confirm on one disc",
           number(node.app()->queue_groups().confirms().queues_on_one_disc()));
  const auto& compared = node.copy_comparison().counts();
  text.family("warren_copy_comparisons_total", counter,
              "Comparisons of a copy on this node with the other copies of its queue, by result");
  text.series(labels({{"result", "agreed"}}), number(compared.agreed));
  text.series(labels({{"result", "undecided"}}), number(compared.undecided));
  text.series(labels({{"result", "outvoted"}}), number(compared.outvoted));
  text.one("warren_outvoted_copies_rebuilt_total", counter,
           "Copies on this node that were rebuilt because they differed from the majority",
           number(compared.rebuilt));
  if (const Durations* syncs = node.app()->committer().sync_times()) {
    text.family("warren_fsync_seconds", histogram,
                "Time of synced writes, which confirms wait for");
    text.durations(labels({{"store", "data"}}), *syncs);
  }
  put_fair_shares(text, node.app()->broker());
  text.one("warren_memory_limit_bytes", gauge, "The memory of the machine or the control group",
           number(node.app()->monitor().memory_total()));
  put_memory_budget(text, node.app()->broker());
  put_damage(text, node);
  put_standings(text, node.app()->group()->table());
  put_warnings(text, node);
  put_balancing(text, node.app()->balancing());
  put_last_backup(text, node);
  put_standby(text, node);
  put_mqtt_state(text, node.app()->broker());
  put_quotas(text, node.app()->broker());
  put_holds(text, node.app()->broker());
  put_progress(text, last.queues, node.loop().wall_ms());
  text.family("warren_commits_total", counter, "Transactions that clients have asked to commit");
  for (const auto& [protocol, counts] : protocol_counts(node))
    for (const bool is_atomic : {true, false})
      if (protocol == "amqp091" || counts.atomic_commits + counts.other_commits != 0)
        text.series(labels({{"protocol", protocol}, {"atomic", is_atomic ? "true" : "false"}}),
                    number(is_atomic ? counts.atomic_commits : counts.other_commits));
  text.family("warren_confirm_seconds", histogram, "From a publish to its confirm; exact to 4 ms");
  for (std::size_t i = 0; i < broker.totals.confirm_times.size(); ++i)
    text.durations(labels({{"queue_type", kQueueTypes[i]}}), broker.totals.confirm_times[i]);
  const double unacked =
      last.unacked_since == 0
          ? 0
          : static_cast<double>(node.loop().steady_ms() - last.unacked_since) / 1000;
  text.one("warren_oldest_unacked_seconds", gauge,
           "Age of the oldest delivery that waits for its acknowledgement", unacked);
  text.one("warren_pinned_bytes", gauge,
           "Bytes on disc only because clients have not acknowledged them",
           number(last.queues.figures.pinned_bytes));
  text.family("warren_blocked_connections", gauge, "Connections whose publishing is blocked");
  text.series(labels({{"reason", "alarm"}}), number(last.blocked_by_alarm));
  text.series(labels({{"reason", "flow"}}), number(last.blocked_by_flow));
  text.one("warren_samples_memory_bytes", gauge, "Memory that samples for rates and charts use",
           number(server::Sampler::of(node).memory_bytes()));
}

}  // namespace warren::http
