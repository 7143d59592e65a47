#pragma once
// Finds the queues that the broker itself may move a queue's messages to, by those of its ways
// (node/message/transfer_ways.h) that follow a definition. The answer may name too many queues, but
// never too few. Pure.

#include <boost/json/value.hpp>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "node/backup/saved_queue.h"
#include "node/message/transfer_ways.h"

namespace warren::access {
class Patterns;
}

namespace warren::backup {

class Forwarding {
 public:
  /// `shovel_rows` are the rows of list_shovels, which include the static shovels.
  /// `stores` names the exchanges that keep messages. Requires: `definitions` outlives this object.
  Forwarding(const boost::json::value& definitions, const boost::json::array& shovel_rows,
             const std::set<QueueName>& stores = {});
  ~Forwarding();

  std::set<QueueName> targets_of(const QueueName& source);

 private:
  using Name = std::pair<std::string, std::string>;  ///< vhost, name
  /// Nothing stands for any routing key, or for any exchange.
  using AnyOr = std::optional<std::string>;
  struct Destination {
    std::string vhost;
    AnyOr exchange, key;
  };

  /// A federation upstream, as a way out of the virtual host that its URI names.
  struct Downstream {
    std::string vhost;
    AnyOr upstream_queue;  ///< nothing: each queue takes from the queue of its own name
  };

  std::vector<Destination> destinations_of(const QueueName& source, broker::WayRoute route);
  std::vector<Destination> dead_lettered_from(const QueueName& source);
  std::vector<Destination> federated_from(const Name& source);
  void add_shovel(const boost::json::value& from, const std::string& queue,
                  const boost::json::value& to, const AnyOr& exchange, const AnyOr& key);
  /// The values that the object's argument `argument` and the policy key `key` have for it.
  std::vector<std::string> settings_of(const Name& name, const boost::json::value& object,
                                       std::string_view argument, std::string_view key);
  const std::set<QueueName>& reached(const Destination& destination);
  void follow(const Name& exchange, const AnyOr& key, std::vector<std::string>& exchanges,
              std::set<QueueName>& queues);

  std::unique_ptr<access::Patterns> patterns_;
  std::map<QueueName, const boost::json::value*> queues_;
  std::map<Name, const boost::json::value*> exchanges_;
  std::map<Name, std::vector<const boost::json::value*>> bindings_;         ///< by their source
  std::map<std::string, std::vector<const boost::json::value*>> policies_;  ///< by vhost
  std::map<Name, std::vector<Destination>> shovels_;                        ///< by their source
  std::multimap<std::string, Downstream> downstreams_;  ///< by the upstream's vhost
  std::map<std::tuple<std::string, AnyOr, AnyOr>, std::set<QueueName>> reached_;
};

}  // namespace warren::backup
