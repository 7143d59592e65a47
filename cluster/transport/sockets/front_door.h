#pragma once
// Private: where connections to the inter-node port come in before gRPC gets them. gRPC keeps a
// message whole, however long, before anybody is asked who sends it; so the bytes of a connection
// are counted here until its peer has proved the cookie. By its first bytes a connection goes to
// gRPC or, when it greets as direct_greeting.h says, to the streams between nodes.
// Source: grpc/grpc issue 43012 (the limit of a message counts only when all of it has come).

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

/// Beyond each of them a connection that has proved nothing is closed.
struct FrontDoorLimits {
  std::size_t strangers_max{256};              ///< such connections; of the greediest address first
  std::uint64_t stranger_bytes_max{64 << 10};  ///< received on one
  /// The same for an address where somebody proved the cookie within `neighbour_ms`: a call may
  /// come on a new connection with the session of an old one.
  std::uint64_t neighbour_bytes_max{17 << 20};
  Millis neighbour_ms{900'000};
  std::size_t neighbours_max{4096};       ///< addresses; the oldest are forgotten
  std::uint64_t sum_bytes_max{64 << 20};  ///< of all; the one that sent most goes
};

/// Thread safety: trust() may be called from any thread; all else belongs to one.
class FrontDoor {
 public:
  using Acceptor = grpc::experimental::ExternalConnectionAcceptor;
  /// Takes a direct connection with the greeting that was read from it. False: it proved nothing,
  /// and `fd` is still the caller's.
  using OnDirect = std::function<bool(int fd, std::string_view greeting)>;

  FrontDoor(const Clock& clock, Logger& log, FrontDoorLimits limits = {});
  ~FrontDoor();
  FrontDoor(const FrontDoor&) = delete;
  FrontDoor& operator=(const FrontDoor&) = delete;

  /// Listens; "::" is every address of both families. Gives the port.
  /// Errors: io with the system's reason; invalid_argument.
  Result<std::uint16_t> open(const std::string& address, std::uint16_t port);
  /// Lets connections in, on a thread of its own. Requires: open.
  void start(std::unique_ptr<Acceptor> acceptor, OnDirect on_direct);
  /// No connection comes in any more; those that are in are gRPC's.
  void stop();
  /// The peer, as gRPC names it, proved the cookie: its connection is no longer watched.
  void trust(const std::string& peer);

 private:
  struct Stranger {
    int fd{-1};      ///< our own of the same socket
    int silent{-1};  ///< the connection, until its first bytes say whose it is
    std::chrono::steady_clock::time_point since{};  ///< the node's clock stands while its loop does
    std::string address;
    std::uint16_t port{0};
    std::uint64_t bytes{0};
  };
  using Id = std::uint64_t;

  void serve();
  bool let_in();
  void watch(int fd);
  void look_at(Id id);
  void greet(Id id);
  void greet_silent();
  void give_to_grpc(int fd);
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
  std::unique_ptr<Acceptor> acceptor_;
  OnDirect on_direct_;
  std::thread thread_;
  std::mutex lock_;  ///< for what follows; nothing is called out of it
  Id next_;
  std::map<Id, Stranger> strangers_;
  Shares<Id> places_;
  std::map<std::string, Millis> neighbours_;  ///< when somebody proved the cookie there
  std::uint64_t sum_{0};
  std::atomic<std::size_t> silent_{0};  ///< strangers that said nothing yet
};

}  // namespace warren::transport
