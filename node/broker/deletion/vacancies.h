#pragma once
// A vacancy stands for a queue that was deleted while it was out of service. The messages that
// other queues owe it wait for a successor of the same name. Each vacancy is a global parameter, so
// all members know it, also after a restart.

#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/metadata/catalogue.h"
#include "node/broker/routing/vhost_router.h"
#include "node/queues/queue/queue_api.h"

namespace warren::broker {

/// The parts of a message that VhostRouter::route() looks at.
struct RoutedParts {
  std::string_view exchange, routing_key;
  std::span<const std::string_view> extra_keys;
  std::string_view headers;
  RoutedProperties properties;
  std::string_view topic;
};

/// Owner: the broker's thread.
class Vacancies {
 public:
  /// The command that opens the vacancy. It takes effect when the queue is deleted.
  static metadata::Command record(Broker& broker, const metadata::QueueDef& def);

  explicit Vacancies(Broker& broker) : broker_(broker) {}

  /// Returns the successor of a deleted queue, or an endpoint that is down while there is none.
  /// Returns null if the queue has left no vacancy.
  std::shared_ptr<QueueEndpoint> find(metadata::QueueUid uid);
  /// Returns the targets of a dead letter or a due message that was routed to these queues. They
  /// include each vacancy whose former bindings match it, unless its successor is among them.
  std::vector<std::shared_ptr<QueueEndpoint>> targets_of(
      std::string_view vhost, const RoutedParts& message,
      const std::vector<metadata::QueueUid>& uids);
  /// Ends the vacancies that are filled or too old. Call periodically.
  void tick();

 private:
  struct Vacancy {
    std::shared_ptr<QueueEndpoint> endpoint;  ///< null if the parameter is malformed
    routing::VhostRouter routes;              ///< has only the routes that led to the queue
    Millis ends_at{0};                        ///< wall time
  };

  /// Brings vacancies_ in line with the catalogue.
  void update();
  bool is_open(const Vacancy& vacancy) const;
  const metadata::QueueDef* successor_of(const Vacancy& vacancy) const;

  Broker& broker_;
  std::map<std::string, Vacancy> vacancies_;  ///< by parameter
};

}  // namespace warren::broker
