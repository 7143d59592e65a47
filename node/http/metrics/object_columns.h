#pragma once
// The families of metrics that have a series for each queue, connection, channel or exchange.

#include <array>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>

#include "node/broker/client.h"
#include "node/http/metrics/metrics_text.h"
#include "node/queues/queue/queue_api.h"

namespace warren::http::object_columns {

using enum Metric;

inline constexpr double kNone = std::numeric_limits<double>::quiet_NaN();  // no series

inline double figure(std::uint64_t value) { return static_cast<double>(value); }

struct QueueRow {
  std::string labels;
  broker::QueueStats stats;
  double term{kNone}, commit{kNone}, applied{kNone}, written{kNone}, snapshot{kNone};
  double lag{kNone};  ///< entries that the slowest replica lacks
  double segments{kNone};
  std::string info_labels{};
  double oldest_s{kNone};
  bool is_estimate{false};  ///< the row is that of a copy, and has only kEstimatedColumns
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

struct QueueExchangeRow {
  std::string labels;
  std::uint64_t published{0};
};

struct StreamLagRow {
  std::string labels;
  std::int64_t lag{0};
};

/// A metric family: its name, the request families that include it, and its value.
template <class Row>
struct Column {
  const char* name;
  Metric type;
  const char* help;
  std::array<std::string_view, 2> of;
  double (*value)(const Row&);
  std::string Row::*labels{&Row::labels};
};

using Q = const QueueRow&;
inline constexpr std::string_view kCoarse = "queue_coarse_metrics", kQueue = "queue_metrics",
                                  kConsumers = "queue_consumer_count", kRaft = "ra_metrics",
                                  kConnections = "connection_coarse_metrics",
                                  kConnection = "connection_metrics", kChannel = "channel_metrics",
                                  kChannelExchange = "channel_exchange_metrics",
                                  kOwn = "warren_queue", kOwnChannel = "warren_channel",
                                  kDelivery = "queue_delivery_metrics";

inline constexpr std::string_view kEstimatedColumns[] = {
    "queue_messages", "queue_messages_ready", "queue_messages_bytes", "queue_messages_ready_bytes",
    "warren_queue_counts_estimated"};

inline const Column<QueueRow> kQueueColumns[] = {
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
    {"queue_messages_delivered_ack_total",
     counter,
     "Messages delivered to be acknowledged",
     {kDelivery},
     [](Q q) { return figure(q.stats.counters.deliver); }},
    {"queue_messages_delivered_total",
     counter,
     "Messages delivered without acknowledgement",
     {kDelivery},
     [](Q q) { return figure(q.stats.counters.deliver_no_ack); }},
    {"queue_messages_redelivered_total",
     counter,
     "Messages delivered again",
     {kDelivery},
     [](Q q) { return figure(q.stats.counters.redeliver); }},
    {"queue_messages_acked_total",
     counter,
     "Messages acknowledged",
     {kDelivery},
     [](Q q) { return figure(q.stats.counters.ack); }},
    {"queue_get_ack_total",
     counter,
     "Messages got to be acknowledged",
     {kDelivery},
     [](Q q) { return figure(q.stats.counters.get); }},
    {"queue_get_total",
     counter,
     "Messages got without acknowledgement",
     {kDelivery},
     [](Q q) { return figure(q.stats.counters.get_no_ack); }},
    {"queue_get_empty_total",
     counter,
     "Gets from the empty queue",
     {kDelivery},
     [](Q q) { return figure(q.stats.counters.get_empty); }},
    {"stream_segments",
     counter,
     "Segments of the stream",
     {kQueue},
     [](Q q) { return q.segments; }},
    {"queue_info",
     gauge,
     "The type of a queue that this node leads",
     {kQueue, "queue_info"},
     [](Q) { return 1.0; },
     &QueueRow::info_labels},
    {"raft_commit_index",
     gauge,
     "The same as raft_log_commit_index",
     {kRaft},
     [](Q q) { return q.commit; }},
    {"raft_last_applied",
     gauge,
     "The same as raft_log_last_applied_index",
     {kRaft},
     [](Q q) { return q.applied; }},
    {"raft_last_written_index",
     gauge,
     "The same as raft_log_last_written_index",
     {kRaft},
     [](Q q) { return q.written; }},
    {"raft_snapshot_index",
     gauge,
     "The same as raft_log_snapshot_index",
     {kRaft},
     [](Q q) { return q.snapshot; }},
    {"raft_term_total",
     counter,
     "Elections of the queue's Raft group",
     {kRaft},
     [](Q q) { return q.term; }},
    {"raft_term", gauge, "Term of the queue's Raft group", {kRaft}, [](Q q) { return q.term; }},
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
    {"warren_queue_waiting_commits",
     gauge,
     "Transactions that are committed in this queue, and that a target has not taken yet",
     {kOwn},
     [](Q q) { return figure(q.stats.waiting_commits); }},
    {"warren_queue_commit_bytes",
     gauge,
     "Bytes of the messages of transactions that this queue keeps for their targets",
     {kOwn},
     [](Q q) { return figure(q.stats.parcel_bytes); }},
    {"warren_queue_fingerprints",
     gauge,
     "Publishes that the deduplication window remembers",
     {kOwn},
     [](Q q) { return figure(q.stats.fingerprints); }},
    {"warren_queue_fingerprints_forgotten_early_total",
     counter,
     "Publishes that the deduplication window has forgotten before its end, for lack of memory",
     {kOwn},
     [](Q q) { return figure(q.stats.account.forgotten_early); }},
    {"warren_queue_stored_bytes",
     gauge,
     "Bytes of the queue's messages with their properties, as one copy stores them",
     {kOwn},
     [](Q q) { return figure(q.stats.stored_bytes); }},
    {"warren_queue_oldest_message_age_seconds",
     gauge,
     "Time since the queue's oldest message arrived",
     {kOwn},
     [](Q q) { return q.oldest_s; }},
    {"warren_queue_stuck",
     gauge,
     "1 while the queue's messages do not move",
     {kOwn},
     [](Q q) { return q.stats.progress.stall == broker::Stall::none ? 0.0 : 1.0; }},
    {"warren_queue_parked",
     gauge,
     "1 while the queue's messages are meant to wait",
     {kOwn, "warren_queue_parked"},
     [](Q q) { return q.stats.progress.parking == broker::Parking::none ? kNone : 1.0; }},
    {"warren_queue_counts_estimated",
     gauge,
     "1 while the queue has no leader, and its counts are those of this node's copy",
     {kOwn, "warren_queue_counts_estimated"},
     [](Q q) { return q.is_estimate ? 1.0 : kNone; }},
    {"warren_queue_replica_lag_entries",
     gauge,
     "Entries that the queue's slowest copy lacks",
     {kOwn},
     [](Q q) { return q.lag; }}};

using C = const ClientRow&;
inline const Column<ClientRow> kConnectionColumns[] = {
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
inline const Column<ClientRow> kChannelColumns[] = {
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
inline const Column<ExchangeRow> kExchangeColumns[] = {
    {"exchange_messages_unroutable_returned_total",
     counter,
     "Messages returned as unroutable",
     {"exchange_metrics"},
     [](E e) { return figure(e.counts.returned); }},
    {"exchange_messages_unroutable_dropped_total",
     counter,
     "Messages dropped as unroutable",
     {"exchange_metrics"},
     [](E e) { return figure(e.counts.dropped); }},
    {"exchange_messages_confirmed_total",
     counter,
     "Messages published to the exchange and confirmed",
     {"exchange_metrics"},
     [](E e) { return figure(e.counts.confirmed); }},
    {"exchange_messages_published_total",
     counter,
     "Messages published to the exchange",
     {"exchange_metrics"},
     [](E e) { return figure(e.counts.publish_in); }},
    {"exchange_messages_in_total",
     counter,
     "Messages published to the exchange",
     {"exchange_metrics"},
     [](E e) { return figure(e.counts.publish_in); }},
    {"exchange_messages_out_total",
     counter,
     "Copies that it put into queues",
     {"exchange_metrics"},
     [](E e) { return figure(e.counts.publish_out); }}};

inline const Column<QueueExchangeRow> kQueueExchangeColumns[] = {
    {"queue_exchange_messages_published_total",
     counter,
     "Messages published to the queue through the exchange",
     {"queue_exchange_metrics"},
     [](const QueueExchangeRow& pair) { return figure(pair.published); }}};

inline const Column<StreamLagRow> kStreamLagColumns[] = {
    {"stream_consumer_max_offset_lag",
     gauge,
     "Messages that the stream's slowest consumer on this node has yet to get",
     {"stream_consumer_metrics"},
     [](const StreamLagRow& row) { return static_cast<double>(row.lag); }}};

}  // namespace warren::http::object_columns
