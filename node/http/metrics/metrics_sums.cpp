#include "node/http/metrics/metrics_sums.h"

#include <algorithm>
#include <string>

#include "node/stats/sampler.h"

namespace warren::http {

void put_object_sums(MetricsText& text, server::Node& node) {
  const server::NodeTotals& last = server::Sampler::of(node).totals();
  const auto put = [&text](Metric type, const char* name, const char* help, std::uint64_t value) {
    text.one(std::string("rabbitmq_") + name, type, help, static_cast<double>(value));
  };
  const auto total = [&put](const char* name, const char* help, std::uint64_t value) {
    put(Metric::counter, name, help, value);
  };
  broker::QueueCounters queues;
  for (const broker::QueueCounters& of_type : last.queues.by_type) queues += of_type;
  total("queue_messages_delivered_ack_total", "Messages delivered to be acknowledged",
        queues.deliver);
  total("queue_messages_delivered_total", "Messages delivered without acknowledgement",
        queues.deliver_no_ack);
  total("queue_messages_redelivered_total", "Messages delivered again", queues.redeliver);
  total("queue_messages_acked_total", "Messages acknowledged", queues.ack);
  total("queue_get_ack_total", "Messages got to be acknowledged", queues.get);
  total("queue_get_total", "Messages got without acknowledgement", queues.get_no_ack);
  total("queue_get_empty_total", "Gets from empty queues", queues.get_empty);
  total("queue_exchange_messages_published_total", "Messages that exchanges put into queues",
        queues.publish);
  if (last.queues.consumed > 0)
    text.one("rabbitmq_queue_consumer_utilisation", Metric::gauge,
             "Share of the consumed queues whose consumers could take more",
             static_cast<double>(last.queues.kept_up) / static_cast<double>(last.queues.consumed));

  text.one("warren_queues_estimated", Metric::gauge,
           "Queues without a leader whose messages this node's sums take from a copy",
           static_cast<double>(last.estimated));

  const broker::MessageCounts& messages = node.app()->broker().totals.messages;
  total("exchange_messages_published_total", "Messages published", messages.publish);
  total("exchange_messages_confirmed_total", "Messages confirmed", messages.confirm);
  total("exchange_messages_unroutable_returned_total", "Messages returned as unroutable",
        messages.return_unroutable);
  total("exchange_messages_unroutable_dropped_total", "Messages dropped as unroutable",
        messages.drop_unroutable);

  text.one(
      "warren_queue_exchange_messages_uncounted_total", Metric::counter,
      "Messages whose pair of queue and exchange has no series, because there are too many pairs",
      static_cast<double>(node.app()->broker().totals.queue_exchanges.uncounted()));

  std::uint64_t received = 0, sent = 0;
  for (const auto& [name, vhost] : node.app()->broker().catalogue().vhosts())
    if (const server::Track* track = server::Sampler::of(node).vhost(name)) {
      const auto bytes = [track](std::size_t column) {
        return static_cast<std::uint64_t>(std::max<std::int64_t>(track->value(column), 0));
      };
      received += bytes(server::VhostColumns::recv_oct);
      sent += bytes(server::VhostColumns::send_oct);
    }
  total("connection_incoming_bytes_total", "Bytes from clients", received);
  total("connection_outgoing_bytes_total", "Bytes to clients", sent);

  const auto& log = last.queues.log;
  put(Metric::gauge, "raft_commit_index", "Indexes up to which majorities have the logs",
      log.commit);
  put(Metric::gauge, "raft_last_applied", "Indexes up to which this node has applied the logs",
      log.applied);
  put(Metric::gauge, "raft_last_written_index",
      "Indexes up to which the logs are on this node's disc", log.written);
  put(Metric::gauge, "raft_snapshot_index", "Indexes up to which snapshots replace the logs",
      log.snapshot);
}

}  // namespace warren::http
