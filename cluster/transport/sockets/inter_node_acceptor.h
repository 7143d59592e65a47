#pragma once
// Accepts connections to the inter-node port before gRPC sees them. gRPC buffers a whole message of
// any length before the sender is authenticated, so this class counts the bytes of each connection
// until its peer has proved that it knows the cookie. The first bytes decide whether a connection
// goes to gRPC or, with the greeting in direct_greeting.h, to the inter-node streams. Private to
// cluster/transport.
// Source: grpc/grpc issue 43012 (the message size limit is checked only after the whole message has
// arrived).

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>

#include "base/clock.h"
#include "base/log.h"
#include "base/result.h"
#include "base/shares.h"

namespace grpc::experimental {
class ExternalConnectionAcceptor;
}

namespace warren::transport {

/// An unauthenticated connection is closed when it exceeds one of these limits.
struct FrontDoorLimits {
  std::size_t strangers_max{256};  ///< connections; the address with the most loses first
  std::uint64_t stranger_bytes_max{64 << 10};  ///< received on one connection
  /// The byte limit for an address from which a peer has authenticated within `neighbour_ms`. It is
  /// higher because a call may arrive on a new connection with the session of an old one.
  std::uint64_t neighbour_bytes_max{17 << 20};
  Millis neighbour_ms{900'000};
  std::size_t neighbours_max{4096};       ///< addresses; the oldest are forgotten
  std::uint64_t sum_bytes_max{64 << 20};  ///< in total; the largest sender is closed
};

/// Thread safety: trust() may be called from any thread; all other methods belong to one thread.
class InterNodeAcceptor {
 public:
  using Acceptor = grpc::experimental::ExternalConnectionAcceptor;
  /// gRPC's entrances. If one is null, the other gets all connections.
  struct Acceptors {
    std::unique_ptr<Acceptor> clear, tls;
  };
  /// The connections that bypass gRPC. RpcModule describes the functions, which must all be set.
  struct PeerHooks {
    std::function<bool(int fd, std::string_view greeting)> take_direct;
    std::function<bool(int fd, const std::string& address, std::uint16_t port)> watch_idle;
    std::function<void(const std::string& address, std::uint16_t port)> unwatch_idle;
  };

  InterNodeAcceptor(const Clock& clock, Logger& log, FrontDoorLimits limits = {});
  ~InterNodeAcceptor();
  InterNodeAcceptor(const InterNodeAcceptor&) = delete;
  InterNodeAcceptor& operator=(const InterNodeAcceptor&) = delete;

  /// Starts listening and returns the port. "::" means every IPv4 and IPv6 address.
  /// Errors: io with the system's reason; invalid_argument.
  Result<std::uint16_t> open(const std::string& address, std::uint16_t port);
  /// Starts accepting connections on a separate thread. Requires: open() has succeeded.
  void start(Acceptors acceptors, PeerHooks peers);
  /// Stops accepting connections. Established connections stay with gRPC.
  void stop();
  /// Stops watching the connection of a peer that has authenticated. `peer` is gRPC's name for it.
  void trust(const std::string& peer);

 private:
  struct UnauthenticatedConnection {
    int fd{-1};      ///< our duplicate of the socket's descriptor
    int silent{-1};  ///< the descriptor, until the first bytes have arrived
    /// Not the node's clock, which stops while its event loop stalls.
    std::chrono::steady_clock::time_point since{};
    std::string address;
    std::uint16_t port{0};
    std::uint64_t bytes{0};
    bool is_announced_idle{false};
  };
  using Id = std::uint64_t;

  void serve();
  bool let_in();
  void watch(int fd);
  void look_at(Id id);
  void greet(Id id);
  void greet_silent();
  void give_to_grpc(int fd, bool is_tls);
  void take_direct(Id id, int fd);
  std::uint64_t allowed(const std::string& address) const;
  void cut(Id id, const char* why);
  void forget(Id id);

  const Clock& clock_;
  Logger& log_;
  const FrontDoorLimits limits_;
  int listener_{-1};
  int epoll_{-1};
  int wake_{-1};
  Acceptors acceptors_;
  PeerHooks peers_;
  std::thread thread_;
  std::mutex lock_;  ///< guards the fields below; no callback runs under it
  Id next_;
  std::map<Id, UnauthenticatedConnection> strangers_;
  Shares<Id> places_;
  std::map<std::string, Millis> neighbours_;  ///< last authentication, by address
  std::uint64_t sum_{0};
  std::atomic<std::size_t> silent_{0};  ///< connections that have sent nothing yet
};

}  // namespace warren::transport
