#pragma once
// A publisher or a consumer that changes between the two brokers.

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "node/shovel/client.h"
#include "tests/simulation/migration/history.h"
#include "tests/simulation/migration/listener.h"

namespace warren::simulation::sites {

/// It connects again after a failure. It never publishes a message twice.
class Application final : private server::LinkUser, private shovel::ClientHandler {
 public:
  enum class Role : bool { publisher, consumer };

  Application(World& world, History& history, Role role, std::string queue)
      : world_(world), history_(history), role_(role), queue_(std::move(queue)) {
    act();
  }

  /// Leaves its broker for this one, or for none.
  void use(Listener* listener);
  /// Does nothing without an open connection.
  void publish(std::int64_t count);

 private:
  void act();
  void disconnect();

  void on_connected() override;
  void on_failed(const std::string& why) override { on_end(why); }
  void on_bytes(std::string_view bytes) override;
  amqp::Output* output() override { return client_ ? &client_->output() : nullptr; }
  bool reads() const override { return true; }
  const char* cause() const override { return "application"; }
  const char* noun() const override { return "an application"; }

  void on_open() override;
  void on_delivery(const shovel::Incoming& message) override;
  void on_confirm(std::uint64_t number, bool multiple, bool accepted) override;
  void on_return(std::string_view) override { unconfirmed_.clear(); }
  void on_blocked(bool) override {}
  void on_end(const std::string&) override { has_failed_ = true; }

  World& world_;
  History& history_;
  const Role role_;
  const std::string queue_;
  Listener* listener_{nullptr};
  std::shared_ptr<server::ShovelLink> link_;
  std::optional<shovel::Client> client_;
  std::map<std::uint64_t, std::size_t> unconfirmed_, unacknowledged_;  ///< messages by their tags
  std::uint64_t published_{0};
  bool has_failed_{false};
};

}  // namespace warren::simulation::sites
