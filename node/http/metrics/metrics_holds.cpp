#include "node/http/metrics/metrics_holds.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "node/broker/broker.h"
#include "node/broker/memory/client_rooms.h"
#include "node/broker/publish_holds.h"
#include "node/broker/quotas/limit_usage.h"

namespace warren::http {

namespace {

void put_outage_messages(MetricsText& text, const broker::UnconfirmedPublishes::Counts& counts) {
  text.one("warren_outage_waiting_messages", Metric::gauge,
           "Messages without confirms that wait on this node for an unavailable queue",
           static_cast<double>(counts.waiting));
  text.one("warren_outage_waiting_bytes", Metric::gauge,
           "Memory of the messages that wait for an unavailable queue",
           static_cast<double>(counts.waiting_bytes));
  text.one("warren_outage_dropped_messages_total", Metric::counter,
           "Messages without confirms that were dropped because of an outage",
           static_cast<double>(counts.given_up));
  text.one("warren_outage_unroutable_messages_total", Metric::counter,
           "Messages without confirms that matched no queue while this node had no majority",
           static_cast<double>(counts.unroutable));
  text.one("warren_outage_lost_publishers_total", Metric::counter,
           "Publishers that disconnected with unread messages while an outage blocked them",
           static_cast<double>(counts.lost_publishers));
}

}  // namespace

void put_holds(MetricsText& text, broker::Broker& broker) {
  put_outage_messages(text, broker.alarms().holds().unconfirmed().counts());
  text.one("warren_outage_waiting_requests", Metric::gauge,
           "Logins and requests of clients that wait on this node for an outage to pass",
           static_cast<double>(broker.clients().rooms().requests().size()));
  constexpr std::size_t kQueuesMax = 100;
  const broker::PublishHolds& holds = broker.alarms().holds();
  auto all = holds.list();
  text.one("warren_held_queues", Metric::gauge,
           "Queues of the cluster whose publishers are held back", static_cast<double>(all.size()));
  std::stable_partition(all.begin(), all.end(),
                        [](const auto& held) { return held.publishers.count != 0; });
  all.resize(std::min(all.size(), kQueuesMax));
  text.family("warren_held_publishers", Metric::gauge,
              "Connections of the cluster that wait for a held queue, with some of their users");
  std::map<std::string, std::uint64_t> series;  // an exchange may have the name of a queue
  for (const auto& held : all) {
    std::set<std::string> users;
    for (const broker::HeldPublisher& publisher : held.publishers.named)
      users.insert(publisher.user);
    std::string names;
    for (const std::string& user : users) names += (names.empty() ? "" : ", ") + user;
    series[labels({{"vhost", held.queue->vhost},
                   {"queue", held.queue->name},
                   {"cause", broker::hold_cause_name(held.hold.cause)},
                   {"short_node", broker::hold_node_name(broker, held.hold)},
                   {"users", names}})] += held.publishers.count;
  }
  for (const auto& [of, count] : series) text.series(of, static_cast<double>(count));
  text.family("warren_vhost_stored_bytes", Metric::gauge,
              "Bytes of the messages of a virtual host in the cluster, without further copies");
  const broker::StoredBytes stored_bytes(broker);
  for (const auto& [name, vhost] : broker.catalogue().vhosts())
    if (const broker::Figure stored = stored_bytes.of(name); stored.is_exact())
      text.series(labels({{"vhost", name}}), static_cast<double>(*stored.value()));
}

}  // namespace warren::http
