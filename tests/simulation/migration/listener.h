#pragma once
// The client ports of a simulated cluster: sockets that lead to the shipped sessions.

#include <boost/json/array.hpp>
#include <memory>
#include <vector>

#include "node/bridges/shovel_link.h"
#include "tests/simulation/standby/cluster.h"

namespace warren::simulation::sites {

enum class Port : std::uint16_t { amqp = 5672, stream = 5552, mqtt = 1883 };

class Listener {
 public:
  explicit Listener(Cluster& of);

  /// `from` is the node of a migration, or null for an application.
  std::shared_ptr<server::ShovelLink> connect(server::LinkUser& user, const Machine* from,
                                              const Machine& to, Port port);
  /// Call when a node of either cluster stops. If it has lost power, its peers are not told.
  void note_stop(const Machine& machine);
  /// Breaks about half of the migration's connections, and drops their bytes in flight.
  void break_some(bool silent);
  /// The connections of applications, as rows of a listing.
  boost::json::array applications() const;
  std::size_t connections_of_migration() const;

  Cluster& site;
  std::string version{"3.10.8"};  ///< of RabbitMQ, as the HTTP API names it
  bool offers_streams{true};      ///< whether the HTTP API names the port of the stream protocol
  Micros list_delay{0};           ///< the time that the HTTP API takes for each list

 private:
  class Socket;

  void tick();

  std::vector<std::shared_ptr<Socket>> sockets_;
  std::uint16_t last_port_{0};
};

}  // namespace warren::simulation::sites
