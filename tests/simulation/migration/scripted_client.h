#pragma once
// A client in AMQP 0-9-1 that publishes only when a test tells it to.

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/shovel/client.h"
#include "tests/simulation/migration/history.h"
#include "tests/simulation/migration/roaming_client.h"

namespace warren::simulation::sites {

class ScriptedClient final : public RoamingClient, private shovel::ClientHandler {
 public:
  /// The client consumes `queue` without a prefetch limit, unless that name is empty.
  ScriptedClient(World& world, std::string queue)
      : RoamingClient(world, Port::amqp, "a scripted client"), queue_(std::move(queue)) {}

  /// Publishes a persistent message. Requires: the client is connected.
  void publish(const Route& route, std::optional<std::string> expiration = {});

  std::vector<Route> deliveries;

 private:
  void begin_session() override;
  void take_bytes(std::string_view bytes) override { client_->on_bytes(bytes, world_.now_ms()); }
  void work() override { client_->on_tick(world_.now_ms(), true); }
  void end_session() override;
  amqp::Output& session_output() override { return client_->output(); }

  void on_open() override;
  void on_delivery(const shovel::Incoming& message) override;
  void on_confirm(std::uint64_t, bool, bool) override {}
  void on_return(std::string_view) override {}
  void on_blocked(bool) override {}
  void on_end(const std::string&) override { fail(); }

  const std::string queue_;
  std::optional<shovel::Client> client_;
};

}  // namespace warren::simulation::sites
