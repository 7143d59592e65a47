#pragma once
// The sockets between simulated clients and the shipped sessions of any protocol. They take the
// place of node/net.

#include <array>
#include <memory>
#include <vector>

#include "tests/simulation/queues/protocol_clients.h"
#include "tests/simulation/queues/queues.h"

namespace warren::simulation {

class Queues::Sockets final : public ClientNetwork {
 public:
  /// Appends the user and a policy to the catalogue's first commands.
  Sockets(Queues& all, std::vector<metadata::Command>& first);

  std::shared_ptr<ClientSocket> dial(const MakeSession& make, ClientSocket::Events events) override;
  std::shared_ptr<ClientSocket> dial_to(int node, const MakeSession& make,
                                        ClientSocket::Events events) override;
  int nodes() const override { return static_cast<int>(all_.size_); }
  void each_broker(const std::function<void(const broker::Broker&)>& visit) const override;
  /// The host's process ends. If `silent` is true, its clients are not told.
  void stopped(const Host& host, bool silent);

 private:
  class Socket;

  void watch_hosts();
  void tick_sessions();

  Queues& all_;
  std::array<std::vector<std::shared_ptr<Socket>>, kHosts> open_;
  std::array<Micros, kHosts> disturbed_at_{};
  std::uint16_t last_port_{0};
};

}  // namespace warren::simulation
