#include "node/stats/figures.h"

#include <sys/resource.h>

#include <fstream>
#include <string>

#include "node/broker/client.h"
#include "node/runtime/node.h"
#include "node/runtime/node_brief.h"

namespace warren::server {

namespace {

std::int64_t number(std::uint64_t value) { return static_cast<std::int64_t>(value); }

/// Adds the kernel's I/O counters for this process.
void put_io(NodeValues& values) {
  using N = NodeColumns;
  std::ifstream in("/proc/self/io");
  std::string name;
  for (std::uint64_t value = 0; in >> name >> value;) {
    if (name == "syscr:") values[N::io_read_count] = number(value);
    if (name == "syscw:") values[N::io_write_count] = number(value);
    if (name == "read_bytes:") values[N::io_read_bytes] = number(value);
    if (name == "write_bytes:") values[N::io_write_bytes] = number(value);
  }
}

}  // namespace

QueueValues values_of(const broker::QueueFigures& figures, const broker::QueueCounters& c) {
  return {number(figures.ready),
          number(figures.unacked),
          number(figures.ready + figures.unacked),
          number(c.publish),
          number(c.deliver),
          number(c.deliver_no_ack),
          number(c.get),
          number(c.get_no_ack),
          number(c.get_empty),
          number(c.redeliver),
          number(c.ack),
          number(c.deliver + c.deliver_no_ack + c.get + c.get_no_ack),
          number(c.died())};
}

MessageValues values_of(const broker::MessageCounts& c) {
  return {number(c.publish),
          number(c.confirm),
          number(c.return_unroutable),
          number(c.drop_unroutable),
          number(c.deliver),
          number(c.deliver_no_ack),
          number(c.get),
          number(c.get_no_ack),
          number(c.get_empty),
          number(c.redeliver),
          number(c.ack),
          number(c.deliver + c.deliver_no_ack + c.get + c.get_no_ack)};
}

NodeValues values_of(Node& node) {
  using N = NodeColumns;
  const auto& broker = node.app()->broker();
  const auto& totals = broker.totals;
  const auto& monitor = node.app()->monitor();
  NodeValues values{};
  values[N::connection_created] = number(totals.connections_created);
  values[N::connection_closed] = number(totals.connections_closed);
  values[N::channel_created] = number(totals.channels_created);
  values[N::channel_closed] = number(totals.channels_closed);
  values[N::queue_declared] = number(totals.queues_created + totals.queues_redeclared);
  values[N::queue_created] = number(totals.queues_created);
  values[N::queue_deleted] = number(totals.queues_deleted);
  values[N::mem_used] = number(monitor.memory_used());
  values[N::disk_free] = number(monitor.disk_free());
  values[N::fd_used] = number(open_files());
  values[N::sockets_used] = number(broker.sessions().size());
  // Counts the objects that would each be an Erlang process in RabbitMQ.
  values[N::proc_used] = number(broker.sessions().size() + broker.clients().channel_count() +
                                broker.queues().served().size());
  rusage usage{};
  if (getrusage(RUSAGE_SELF, &usage) == 0)
    values[N::context_switches] = usage.ru_nvcsw + usage.ru_nivcsw;
  put_io(values);
  if (const Durations* syncs = node.app()->committer().sync_times())
    for (std::size_t bucket = 0; bucket <= Durations::kBoundsUs.size(); ++bucket)
      values[N::io_sync_count] += number(syncs->count(bucket));
  return values;
}

}  // namespace warren::server
