#pragma once
// The interface between the simulated brokers and the simulated clients of a wire protocol. A
// protocol implements ProtocolClients, and reaches the brokers only through a ClientNetwork.

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "node/clients/protocol.h"
#include "tests/simulation/world/world.h"

namespace warren::simulation {

struct RunResult;

/// The client's end of a TCP connection. Bytes arrive in order, and later than they were sent.
class ClientSocket {
 public:
  struct Events {
    std::function<void(std::string_view bytes)> received;
    /// The node has closed the connection. A node that loses power does not do that.
    std::function<void()> closed;
  };

  virtual ~ClientSocket() = default;
  virtual void send(std::string bytes) = 0;
  /// No event follows. If `silent` is true, the node is not told.
  virtual void close(bool silent) = 0;
  /// For checkers: whether the session has consumed all bytes that were sent.
  virtual bool all_read() const = 0;
  /// For checkers: whether the node has run, with a majority and without a cut, from shortly before
  /// the connection began until now.
  virtual bool undisturbed() const = 0;
  /// For checkers: whether the node still has the connection, even if the client has left it.
  virtual bool is_served() const = 0;
  virtual int node() const = 0;
};

class ClientNetwork {
 public:
  using MakeSession = std::function<std::unique_ptr<broker::Protocol>(
      broker::Broker&, broker::SessionDriver&, broker::PeerInfo)>;

  virtual ~ClientNetwork() = default;
  /// Connects to a random node, where the user guest has all permissions. Returns null if that node
  /// does not answer.
  virtual std::shared_ptr<ClientSocket> dial(const MakeSession& make,
                                             ClientSocket::Events events) = 0;
  /// The same for one of the nodes, which are numbered from 1 to nodes().
  virtual std::shared_ptr<ClientSocket> dial_to(int node, const MakeSession& make,
                                                ClientSocket::Events events) = 0;
  virtual int nodes() const = 0;
  /// For checkers: visits the brokers that run.
  virtual void each_broker(const std::function<void(const broker::Broker&)>& visit) const = 0;
};

/// All clients of one protocol, and their checker. They act in events of their own, and throw a
/// Violation when an invariant breaks. The methods are listed in the order of a run.
class ProtocolClients {
 public:
  virtual ~ProtocolClients() = default;
  /// Called for each broker before its first client.
  virtual void install(broker::Broker&) {}
  /// The faults have ended. The clients show that they make progress, and then finish their work.
  virtual void wind_down() = 0;
  /// Describes what has yet to happen, or returns "". Called until then, also after the restart.
  virtual std::string pending() = 0;
  /// Leaves stored state behind for the restart of all nodes. It may let time pass.
  virtual void before_restart() = 0;
  virtual void after_restart() = 0;
  virtual void add_to(RunResult& result) const = 0;
};

}  // namespace warren::simulation
