#pragma once
// The part of a simulated client that does not depend on its protocol: it connects to random nodes,
// gives up on a silent connection, and leaves at random while faults go on.

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "tests/simulation/queues/protocol_clients.h"

namespace warren::simulation {

class WireClient {
 public:
  /// The state that all clients of a run share.
  struct Shared {
    World& world;
    ClientNetwork& network;
    ClientNetwork::MakeSession make_session;
    bool restless{true};  ///< clients publish without a limit, and end their connections at random
    std::map<std::string, std::uint64_t> counts{};
  };

  /// The client begins to act at once. `heartbeat` is sent every second.
  WireClient(Shared& shared, std::string name, std::string heartbeat);
  virtual ~WireClient() = default;
  WireClient(const WireClient&) = delete;
  WireClient& operator=(const WireClient&) = delete;

  /// Describes the work that the client has not finished, or returns "".
  virtual std::string pending() const = 0;
  /// An absent client has no connection.
  void set_absent(bool absent) { absent_ = absent; }
  const std::string& name() const { return name_; }
  std::uint64_t connection_attempts() const { return connection_attempts_; }
  /// Whether the client has a connection to a node that no fault has touched meanwhile.
  bool undisturbed() const { return socket_ && socket_->undisturbed(); }

 protected:
  /// Sends the first bytes of a connection.
  virtual void greet() = 0;
  /// Handles the first frame of `input` and returns its size, or returns 0 if it is incomplete.
  virtual std::size_t take(std::string_view input) = 0;
  /// Called about 20 times a second, once the protocol has called set_open().
  virtual void work() = 0;
  virtual void connection_ended() = 0;

  void set_open() { open_ = true; }
  bool is_open() const { return open_; }
  void send(std::string bytes);
  void hang_up(bool silent = false);
  bool restless() const { return shared_.restless; }
  void count(const char* event) { ++shared_.counts[event]; }
  template <class... Args>
  void say(fmt::format_string<Args...> form, Args&&... args) {
    if (world_.tracing)
      world_.trace("{} {}", name_, fmt::format(form, std::forward<Args>(args)...));
  }
  [[noreturn]] void broken(const char* invariant, const std::string& how) const {
    throw Violation{invariant, name_ + " " + how};
  }

  World& world_;

 private:
  void act_soon();
  void act();
  void dial();
  void on_bytes(std::string_view bytes);

  Shared& shared_;
  const std::string name_, heartbeat_;
  std::shared_ptr<ClientSocket> socket_;
  std::uint64_t connection_attempts_{0};
  std::string input_;
  bool open_{false}, absent_{false};
  Micros heard_at_{0}, beat_at_{0};
};

}  // namespace warren::simulation
