#include "node/http/metrics/metrics_objects.h"

#include <algorithm>
#include <cmath>
#include <deque>
#include <limits>
#include <optional>

#include "cluster/metadata/walk.h"
#include "node/access/patterns.h"
#include "node/broker/client.h"
#include "node/control/admin_values.h"
#include "node/http/metrics/metrics_text.h"
#include "node/stats/queue_samples.h"

namespace warren::http {

namespace {

using enum Metric;

constexpr double kNone = std::numeric_limits<double>::quiet_NaN();  // no series

double figure(std::uint64_t value) { return static_cast<double>(value); }

struct QueueRow {
  std::string labels;
  broker::QueueStats stats;
  double term{kNone}, commit{kNone}, applied{kNone}, written{kNone}, snapshot{kNone};
  double lag{kNone};  ///< entries that the slowest replica lacks
};
struct ClientRow {
  std::string labels;
  broker::SessionTraffic traffic;
  std::size_t channels{0}, pending{0};
  broker::MessageCounts counts;
  broker::ChannelInfo info{};
  double unacked_s{kNone};
};
struct ExchangeRow {
  std::string labels;
  broker::ExchangeCounts counts;
};

/// A metric family: its name, the request families that include it, and its value.
template <class Row>
struct Column {
  const char* name;
  Metric type;
  const char* help;
  std::array<std::string_view, 2> of;
  double (*value)(const Row&);
};

using Q = const QueueRow&;
constexpr std::string_view kCoarse = "queue_coarse_metrics", kQueue = "queue_metrics",
                           kConsumers = "queue_consumer_count", kRaft = "ra_metrics",
                           kConnections = "connection_coarse_metrics",
                           kConnection = "connection_metrics", kChannel = "channel_metrics",
                           kChannelExchange = "channel_exchange_metrics", kOwn = "warren_queue",
                           kOwnChannel = "warren_channel";

const Column<QueueRow> kQueueColumns[] = {
    {"queue_messages_ready",
     gauge,
     "Messages ready for consumers",
     {kCoarse},
     [](Q q) { return figure(q.stats.ready); }},
    {"queue_messages_unacked",
     gauge,
     "Messages delivered and not acknowledged",
     {kCoarse},
     [](Q q) { return figure(q.stats.unacked); }},
    {"queue_messages",
     gauge,
     "Messages, ready and unacknowledged",
     {kCoarse},
     [](Q q) { return figure(q.stats.ready + q.stats.unacked); }},
    {"queue_consumers",
     gauge,
     "Consumers of the queue",
     {kQueue, kConsumers},
     [](Q q) { return figure(q.stats.consumers); }},
    {"queue_consumer_capacity",
     gauge,
     "Share of time in which consumers could take more messages",
     {kQueue},
     [](Q q) { return q.stats.consumers > 0 && q.stats.ready == 0 ? 1.0 : 0.0; }},
    {"queue_consumer_utilisation",
     gauge,
     "The same",
     {kQueue},
     [](Q q) { return q.stats.consumers > 0 && q.stats.ready == 0 ? 1.0 : 0.0; }},
    {"queue_head_message_timestamp",
     gauge,
     "Time at which the oldest message was published",
     {kQueue},
     [](Q q) {
       return q.stats.head_arrived_ms == 0 ? kNone : figure(q.stats.head_arrived_ms) / 1000;
     }},
    {"queue_messages_bytes",
     gauge,
     "Bytes of all messages",
     {kQueue},
     [](Q q) { return figure(q.stats.ready_bytes + q.stats.unacked_bytes); }},
    {"queue_messages_ready_bytes",
     gauge,
     "Bytes of ready messages",
     {kQueue},
     [](Q q) { return figure(q.stats.ready_bytes); }},
    {"queue_messages_unacked_bytes",
     gauge,
     "Bytes of unacknowledged messages",
     {kQueue},
     [](Q q) { return figure(q.stats.unacked_bytes); }},
    {"queue_messages_persistent",
     gauge,
     "Persistent messages",
     {kQueue},
     [](Q q) { return figure(q.stats.persistent); }},
    {"queue_messages_persistent_bytes",
     gauge,
     "Bytes of persistent messages",
     {kQueue},
     [](Q q) { return figure(q.stats.persistent_bytes); }},
    {"queue_messages_ram",
     gauge,
     "Messages in memory",
     {kQueue},
     [](Q q) { return figure(q.stats.ready_ram + q.stats.unacked_ram); }},
    {"queue_messages_ram_bytes",
     gauge,
     "Bytes of messages in memory",
     {kQueue},
     [](Q q) { return figure(q.stats.bytes_ram); }},
    {"queue_process_memory_bytes",
     gauge,
     "Memory that the queue uses",
     {kQueue},
     [](Q q) { return figure(q.stats.memory_bytes); }},
    {"queue_messages_published_total",
     counter,
     "Messages that came into the queue",
     {kQueue},
     [](Q q) { return figure(q.stats.counters.publish); }},
    {"raft_term_total",
     counter,
     "Elections of the queue's group",
     {kRaft},
     [](Q q) { return q.term; }},
    {"raft_term", gauge, "Term of the queue's group", {kRaft}, [](Q q) { return q.term; }},
    {"raft_log_commit_index",
     gauge,
     "Index up to which a majority has the queue's log",
     {kRaft},
     [](Q q) { return q.commit; }},
    {"raft_log_last_applied_index",
     gauge,
     "Index up to which this node has applied the log",
     {kRaft},
     [](Q q) { return q.applied; }},
    {"raft_log_last_written_index",
     gauge,
     "Index up to which the log is on this node's disc",
     {kRaft},
     [](Q q) { return q.written; }},
    {"raft_log_snapshot_index",
     gauge,
     "Index up to which a snapshot replaces the log",
     {kRaft},
     [](Q q) { return q.snapshot; }},
    {"warren_queue_pinned_bytes",
     gauge,
     "Bytes on disc only because clients have not acknowledged them",
     {kOwn},
     [](Q q) { return figure(q.stats.pinned_bytes); }},
    {"warren_queue_replica_lag_entries",
     gauge,
     "Entries that the queue's slowest copy lacks",
     {kOwn},
     [](Q q) { return q.lag; }}};

using C = const ClientRow&;
const Column<ClientRow> kConnectionColumns[] = {
    {"connection_incoming_bytes_total",
     counter,
     "Bytes from the client",
     {kConnections},
     [](C c) { return figure(c.traffic.recv_oct); }},
    {"connection_outgoing_bytes_total",
     counter,
     "Bytes to the client",
     {kConnections},
     [](C c) { return figure(c.traffic.send_oct); }},
    {"connection_incoming_packets_total",
     counter,
     "Reads from the client",
     {kConnection},
     [](C c) { return figure(c.traffic.recv_cnt); }},
    {"connection_outgoing_packets_total",
     counter,
     "Writes to the client",
     {kConnection},
     [](C c) { return figure(c.traffic.send_cnt); }},
    {"connection_pending_packets",
     gauge,
     "Bytes that wait to be sent to the client",
     {kConnection},
     [](C c) { return figure(c.pending); }},
    {"connection_channels", gauge, "Channels of the connection", {kConnection}, [](C c) {
       return figure(c.channels);
     }}};
const Column<ClientRow> kChannelColumns[] = {
    {"channel_consumers",
     gauge,
     "Consumers on the channel",
     {kChannel},
     [](C c) { return figure(c.info.consumers); }},
    {"channel_messages_unacked",
     gauge,
     "Messages delivered and not acknowledged",
     {kChannel},
     [](C c) { return figure(c.info.unacked); }},
    {"channel_messages_unconfirmed",
     gauge,
     "Messages published and not confirmed yet",
     {kChannel},
     [](C c) { return figure(c.info.unconfirmed); }},
    {"channel_messages_uncommitted",
     gauge,
     "Messages in a transaction",
     {kChannel},
     [](C c) { return figure(c.info.uncommitted); }},
    {"channel_acks_uncommitted",
     gauge,
     "Acknowledgements in a transaction",
     {kChannel},
     [](C c) { return figure(c.info.acks_uncommitted); }},
    {"channel_prefetch",
     gauge,
     "Prefetch count of the channel",
     {kChannel},
     [](C c) { return figure(c.info.prefetch); }},
    {"channel_messages_published_total",
     counter,
     "Messages published",
     {kChannelExchange},
     [](C c) { return figure(c.counts.publish); }},
    {"channel_messages_confirmed_total",
     counter,
     "Messages confirmed",
     {kChannelExchange},
     [](C c) { return figure(c.counts.confirm); }},
    {"channel_messages_unroutable_returned_total",
     counter,
     "Messages returned as unroutable",
     {kChannelExchange},
     [](C c) { return figure(c.counts.return_unroutable); }},
    {"channel_messages_unroutable_dropped_total",
     counter,
     "Messages dropped as unroutable",
     {kChannelExchange},
     [](C c) { return figure(c.counts.drop_unroutable); }},
    {"channel_messages_delivered_total",
     counter,
     "Messages delivered without acknowledgement",
     {"channel_queue_metrics"},
     [](C c) { return figure(c.counts.deliver_no_ack); }},
    {"channel_messages_delivered_ack_total",
     counter,
     "Messages delivered to be acknowledged",
     {"channel_queue_metrics"},
     [](C c) { return figure(c.counts.deliver); }},
    {"channel_messages_redelivered_total",
     counter,
     "Messages delivered again",
     {"channel_queue_metrics"},
     [](C c) { return figure(c.counts.redeliver); }},
    {"channel_messages_acked_total",
     counter,
     "Messages acknowledged",
     {"channel_queue_metrics"},
     [](C c) { return figure(c.counts.ack); }},
    {"channel_get_total",
     counter,
     "Messages got without acknowledgement",
     {"channel_queue_metrics"},
     [](C c) { return figure(c.counts.get_no_ack); }},
    {"channel_get_ack_total",
     counter,
     "Messages got to be acknowledged",
     {"channel_queue_metrics"},
     [](C c) { return figure(c.counts.get); }},
    {"channel_get_empty_total",
     counter,
     "Gets from empty queues",
     {"channel_queue_metrics"},
     [](C c) { return figure(c.counts.get_empty); }},
    {"warren_channel_oldest_unacked_seconds",
     gauge,
     "Age of the oldest delivery that waits for its acknowledgement",
     {kOwnChannel},
     [](C c) { return c.unacked_s; }}};

using E = const ExchangeRow&;
const Column<ExchangeRow> kExchangeColumns[] = {{"exchange_messages_in_total",
                                                 counter,
                                                 "Messages published to the exchange",
                                                 {"exchange_metrics"},
                                                 [](E e) { return figure(e.counts.publish_in); }},
                                                {"exchange_messages_out_total",
                                                 counter,
                                                 "Copies that it put into queues",
                                                 {"exchange_metrics"},
                                                 [](E e) { return figure(e.counts.publish_out); }}};

template <class Row, std::size_t N>
bool any_wanted(const ObjectQuery& query, const Column<Row> (&columns)[N]) {
  return std::any_of(std::begin(columns), std::end(columns), [&](const auto& column) {
    return query.wants(column.of[0]) || query.wants(column.of[1]);
  });
}

}  // namespace

bool ObjectQuery::wants(std::string_view family) const {
  return !family.empty() && (families.empty() ||
                             std::find(families.begin(), families.end(), family) != families.end());
}

bool ObjectQuery::in_vhost(std::string_view vhost) const {
  return vhosts.empty() || std::find(vhosts.begin(), vhosts.end(), vhost) != vhosts.end();
}

struct ObjectMetrics::Parts {
  server::Node& node;
  const ObjectQuery query;
  const std::weak_ptr<const void> life;
  access::Patterns patterns{1};
  int phase{0};
  metadata::Walk<metadata::QueueUid> queue_walk{};
  metadata::Walk<std::uint64_t> session_walk{};
  metadata::Walk<std::string> vhost_walk{};
  // Deques are used because a growing vector would move ten thousand rows at once.
  std::deque<QueueRow> queues{};
  std::deque<ClientRow> connections{}, channels{};
  std::deque<ExchangeRow> exchanges{};
  std::size_t column{0}, row{0};  ///< the writing position

  bool read_queues() {
    if (!any_wanted(query, kQueueColumns)) return false;
    return queue_walk.some(
        node.app()->broker().queues().served(), 4,
        [&](auto, const std::shared_ptr<broker::ServedQueue>& queue) {
          const auto& def = queue->def();
          if (def.delays || !query.in_vhost(def.vhost) ||
              (!query.queue.empty() && !patterns.matches(query.queue, def.name)))
            return;
          QueueRow row{labels({{"vhost", def.vhost}, {"queue", def.name}}), queue->stats()};
          const auto* core = def.moves() ? node.app()->group()->replica().core(def.uid) : nullptr;
          if (core != nullptr) {
            row.term = figure(core->term());
            row.commit = figure(core->commit_index());
            row.applied = figure(core->applied_index());
            row.written = figure(core->durable_index());
            row.snapshot = figure(core->log().base_index());
            row.lag = figure(server::worst_lag(*core, def));
          }
          queues.push_back(std::move(row));
        });
  }

  bool read_clients() {
    const bool of_channels = any_wanted(query, kChannelColumns);
    if (!of_channels && !any_wanted(query, kConnectionColumns)) return false;
    return session_walk.some(
        node.app()->broker().sessions(), 1, [&](auto, const broker::Client* session) {
          if (session->vhost_name().empty() || !query.in_vhost(session->vhost_name())) return;
          ClientRow row{labels({{"connection", server::connection_pid(node, *session)}}),
                        session->traffic()};
          const broker::ClientInfo info = session->info();
          row.channels = info.channels;
          row.pending = info.output_bytes;
          connections.push_back(std::move(row));
          if (!of_channels) return;
          session->each_channel([&](const broker::ChannelInfo& channel) {
            ClientRow one{
                labels({{"channel", server::channel_pid(node, *session, channel.number)}}), {}};
            one.counts = channel.counts;
            one.info = channel;
            if (one.info.unacked_since != 0)
              one.unacked_s =
                  static_cast<double>(node.loop().steady_ms() - one.info.unacked_since) / 1000;
            channels.push_back(std::move(one));
          });
        });
  }

  bool read_exchanges() {
    if (!any_wanted(query, kExchangeColumns)) return false;
    return vhost_walk.some(
        node.app()->broker().catalogue().vhosts(), 1, [&](const std::string& name, const auto&) {
          const auto* vhost = node.app()->broker().vhost(name);
          if (vhost == nullptr || !query.in_vhost(name)) return;
          for (const auto& [exchange, counts] : vhost->exchanges)
            exchanges.push_back({labels({{"vhost", name}, {"exchange", exchange}}), *counts});
        });
  }

  /// A few lines of one kind of object. False when all are written.
  template <class Row, std::size_t N>
  bool write(std::string& out, const std::deque<Row>& rows, const Column<Row> (&columns)[N]) {
    constexpr std::size_t kLines = 32;
    if (column == N || rows.empty()) {
      column = row = 0;
      return false;
    }
    const auto& what = columns[column];
    const bool wanted = query.wants(what.of[0]) || query.wants(what.of[1]);
    const bool own =
        std::string_view(what.name).starts_with("warren_");  // the same name everywhere
    const std::string name = (own ? "" : query.prefix) + what.name;
    if (wanted && row == 0) MetricsText(out).family(name, what.type, what.help);
    for (std::size_t n = 0; wanted && n < kLines && row < rows.size(); ++n, ++row)
      if (const double value = what.value(rows[row]); !std::isnan(value))
        MetricsText::line(out, name, rows[row].labels, value);
    if (!wanted || row == rows.size()) ++column, row = 0;
    return true;
  }
};

ObjectMetrics::ObjectMetrics(server::Node& node, ObjectQuery query)
    : parts_(new Parts{node, std::move(query), node.app()->life()}) {}
ObjectMetrics::~ObjectMetrics() = default;

Next ObjectMetrics::next(std::string& out) {
  Parts& p = *parts_;
  if (p.phase < 3 && (p.life.expired() || p.node.app() == nullptr)) return Next::end;
  bool more = false;
  switch (p.phase) {
    case 0: more = p.read_queues(); break;
    case 1: more = p.read_clients(); break;
    case 2: more = p.read_exchanges(); break;
    case 3: more = p.write(out, p.queues, kQueueColumns); break;
    case 4: more = p.write(out, p.connections, kConnectionColumns); break;
    case 5: more = p.write(out, p.channels, kChannelColumns); break;
    case 6: more = p.write(out, p.exchanges, kExchangeColumns); break;
    default: {  // rows are freed in steps too, since each owns strings
      constexpr std::size_t kFreed = 64;
      for (std::size_t n = 0; n < kFreed && !p.queues.empty(); ++n) p.queues.pop_back();
      for (std::size_t n = 0; n < kFreed && !p.channels.empty(); ++n) p.channels.pop_back();
      return p.queues.empty() && p.channels.empty() ? Next::end : Next::more;
    }
  }
  if (!more) ++p.phase;
  return Next::more;
}

}  // namespace warren::http
