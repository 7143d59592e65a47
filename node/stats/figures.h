#pragma once
// The counters of the management API, under its names, as numbered columns. Current values and the
// sampler's history use the same order.

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

#include "node/broker/broker.h"

namespace warren::server {

class Node;

struct Column {
  const char* name;
  std::size_t at;
};

/// The lengths and message counters of a queue.
struct QueueColumns {
  enum : std::size_t {
    ready,
    unacked,
    messages,
    publish,
    deliver,
    deliver_no_ack,
    get,
    get_no_ack,
    get_empty,
    redeliver,
    ack,
    deliver_get,
    died,  ///< left without being consumed
    count
  };
  static constexpr Column lengths[] = {
      {"messages", messages}, {"messages_ready", ready}, {"messages_unacknowledged", unacked}};
  static constexpr Column stats[] = {{"publish", publish},
                                     {"deliver", deliver},
                                     {"deliver_no_ack", deliver_no_ack},
                                     {"get", get},
                                     {"get_no_ack", get_no_ack},
                                     {"get_empty", get_empty},
                                     {"deliver_get", deliver_get},
                                     {"redeliver", redeliver},
                                     {"ack", ack}};
};
using QueueValues = std::array<std::int64_t, QueueColumns::count>;
QueueValues values_of(const broker::QueueFigures& figures, const broker::QueueCounters& counters);
inline QueueValues values_of(const broker::QueueStats& stats) {
  return values_of(stats, stats.counters);
}

/// The message counters of a channel, a vhost or the node.
struct MessageColumns {
  enum : std::size_t {
    publish,
    confirm,
    return_unroutable,
    drop_unroutable,
    deliver,
    deliver_no_ack,
    get,
    get_no_ack,
    get_empty,
    redeliver,
    ack,
    deliver_get,
    count
  };
  static constexpr Column stats[] = {{"publish", publish},
                                     {"confirm", confirm},
                                     {"return_unroutable", return_unroutable},
                                     {"drop_unroutable", drop_unroutable},
                                     {"deliver", deliver},
                                     {"deliver_no_ack", deliver_no_ack},
                                     {"get", get},
                                     {"get_no_ack", get_no_ack},
                                     {"get_empty", get_empty},
                                     {"deliver_get", deliver_get},
                                     {"redeliver", redeliver},
                                     {"ack", ack}};
};
using MessageValues = std::array<std::int64_t, MessageColumns::count>;
MessageValues values_of(const broker::MessageCounts& counts);

struct ExchangeColumns {
  enum : std::size_t { publish_in, publish_out, count };
  static constexpr Column stats[] = {{"publish_in", publish_in}, {"publish_out", publish_out}};
};

struct TrafficColumns {
  enum : std::size_t { recv_oct, send_oct, count };
  static constexpr Column stats[] = {{"recv_oct", recv_oct}, {"send_oct", send_oct}};
};

struct NodeColumns {
  enum : std::size_t {
    connection_created,
    connection_closed,
    channel_created,
    channel_closed,
    queue_declared,
    queue_created,
    queue_deleted,
    mem_used,
    disk_free,
    fd_used,
    sockets_used,
    proc_used,
    context_switches,
    io_read_count,
    io_read_bytes,
    io_write_count,
    io_write_bytes,
    io_sync_count,
    count
  };
  static constexpr Column churn[] = {{"connection_created", connection_created},
                                     {"connection_closed", connection_closed},
                                     {"channel_created", channel_created},
                                     {"channel_closed", channel_closed},
                                     {"queue_declared", queue_declared},
                                     {"queue_created", queue_created},
                                     {"queue_deleted", queue_deleted}};
  static constexpr Column stats[] = {{"mem_used", mem_used},
                                     {"disk_free", disk_free},
                                     {"fd_used", fd_used},
                                     {"sockets_used", sockets_used},
                                     {"proc_used", proc_used},
                                     {"context_switches", context_switches},
                                     {"io_read_count", io_read_count},
                                     {"io_read_bytes", io_read_bytes},
                                     {"io_write_count", io_write_count},
                                     {"io_write_bytes", io_write_bytes},
                                     {"io_sync_count", io_sync_count}};
};
/// Tools expect a limit beside `proc_used`. The node has none, so it reports RabbitMQ's default.
inline constexpr std::int64_t kNominalProcessLimit = 1'048'576;
using NodeValues = std::array<std::int64_t, NodeColumns::count>;
/// Requires: the app runs.
NodeValues values_of(Node& node);

}  // namespace warren::server
