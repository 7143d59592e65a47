#pragma once
// A publisher or a consumer in AMQP 0-9-1.

#include <map>
#include <optional>
#include <string>

#include "node/shovel/client.h"
#include "tests/simulation/migration/history.h"
#include "tests/simulation/migration/roaming_client.h"

namespace warren::simulation::sites {

/// It never publishes a message twice. As a reader of the stream, it keeps an offset for each
/// broker.
class Application final : public RoamingClient, private shovel::ClientHandler {
 public:
  enum class Role : bool { publisher, consumer };

  Application(World& world, History& history, Role role, const std::string& queue)
      : RoamingClient(world, Port::amqp,
                      (role == Role::publisher ? "a publisher of " : "a consumer of ") + queue),
        history_(history),
        role_(role),
        queue_(queue) {}

  /// Does nothing without an open connection.
  void publish(std::int64_t count);

 private:
  StreamMessages& reading() { return history_.readings[{this, &site()}]; }

  void begin_session() override;
  void take_bytes(std::string_view bytes) override { client_->on_bytes(bytes, world_.now_ms()); }
  void work() override;
  void end_session() override;
  amqp::Output& session_output() override { return client_->output(); }

  void on_open() override;
  void on_delivery(const shovel::Incoming& message) override;
  void on_confirm(std::uint64_t number, bool multiple, bool accepted) override;
  void on_return(std::string_view) override { unconfirmed_.clear(); }
  void on_blocked(bool) override {}
  void on_end(const std::string&) override { fail(); }

  History& history_;
  const Role role_;
  const std::string queue_;
  std::optional<shovel::Client> client_;
  std::map<std::uint64_t, std::size_t> unconfirmed_, unacknowledged_;  ///< messages by their tags
  std::uint64_t published_{0};
};

}  // namespace warren::simulation::sites
