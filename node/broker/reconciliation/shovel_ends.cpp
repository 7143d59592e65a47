#include "node/broker/reconciliation/shovel_ends.h"

namespace warren::broker {

void ShovelEnds::add(const shovel::Definition& shovel) {
  for (const shovel::Uri& uri : shovel.source.uris) {
    add_object("queue", uri.vhost, shovel.source.queue);
    add_object("exchange", uri.vhost, shovel.source.exchange);
    add_declared(uri.vhost, shovel.source.declarations);
  }
  const shovel::Destination& destination = shovel.destination;
  const std::string exchange = destination.exchange.value_or("");
  // The default exchange, which a message may also bring along, takes the key as a queue's name.
  const std::string keyed_queue = exchange.empty() ? destination.exchange_key.value_or("") : "";
  for (const shovel::Uri& uri : destination.uris) {
    add_object("queue", uri.vhost, destination.queue.value_or(keyed_queue));
    add_object("exchange", uri.vhost, exchange);
    add_declared(uri.vhost, destination.declarations);
  }
}

void ShovelEnds::add_object(std::string_view kind, const std::string& vhost,
                            const std::string& name) {
  if (!name.empty()) objects_.emplace(kind, vhost, name);
}

void ShovelEnds::add_binding(const std::string& vhost, const std::string& source,
                             const std::string& destination, bool to_queue,
                             const std::string& key) {
  add_object("exchange", vhost, source);
  add_object(to_queue ? "queue" : "exchange", vhost, destination);
  bindings_.emplace(vhost, source, destination, to_queue, key);
}

/// An empty queue name means the last declared queue, and so does an empty key beside it.
void ShovelEnds::add_declared(const std::string& vhost,
                              const std::vector<shovel::Declaration>& declarations) {
  std::string last_queue;
  for (const shovel::Declaration& one : declarations) {
    if (one.method == "queue.declare") {
      last_queue = one.queue;
      add_object("queue", vhost, one.queue);
    } else if (one.method == "exchange.declare") {
      add_object("exchange", vhost, one.exchange);
    } else if (one.method == "exchange.bind") {
      add_binding(vhost, one.source, one.destination, false, one.routing_key);
    } else if (one.method == "queue.bind") {
      add_binding(vhost, one.exchange, one.queue.empty() ? last_queue : one.queue, true,
                  one.queue.empty() && one.routing_key.empty() ? last_queue : one.routing_key);
    }
  }
}

}  // namespace warren::broker
