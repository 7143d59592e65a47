#pragma once
// A client in AMQP 0-9-1 and its session on a simulated node. The client has a host of its own, so
// it goes on while the node stalls. Its connection never breaks.

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "node/clients/protocol.h"
#include "node/shovel/client.h"
#include "tests/simulation/whole_nodes/site.h"

namespace warren::simulation::whole_nodes {

/// Adds the user as whom these clients log in, and waits until all nodes know it.
void add_guest_user(Site& site);

/// It must be destroyed before its node stops.
class AmqpClient : private shovel::ClientHandler, private broker::SessionDriver {
 public:
  explicit AmqpClient(Machine& machine);

  const Machine& machine() const { return machine_; }
  /// The reason why the broker has ended the connection, the channel or the consumer, if it has.
  const std::string& end_reason() const { return end_reason_; }

 protected:
  /// Runs `work` on the client's host, and then sends what it has written.
  void at_client(Millis delay, std::function<void()> work);

  World& world_;
  shovel::Client connection_;

 private:
  void at_node(Millis delay, std::function<void()> work);
  void serve();
  void tick_session();

  void want_read() override { want_write(); }
  void want_write() override;
  void on_delivery(const shovel::Incoming&) override {}
  void on_confirm(std::uint64_t, bool, bool) override {}
  void on_return(std::string_view) override {}
  void on_blocked(bool) override {}
  void on_end(const std::string& why) override { end_reason_ = why; }

  Machine& machine_;
  App& app_;
  ProcessLoop loop_{world_, machine_.site.client_processor, [] {}};
  std::string unread_, end_reason_;
  std::unique_ptr<broker::Protocol> session_;
};

}  // namespace warren::simulation::whole_nodes
