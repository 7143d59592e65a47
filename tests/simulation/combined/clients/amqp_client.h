#pragma once
// A client in AMQP 0-9-1, on the shovel's implementation of that protocol. It reconnects after any
// error, also one of its channel.

#include <optional>
#include <string>

#include "node/shovel/client.h"
#include "tests/simulation/combined/clients/client.h"

namespace warren::simulation::combined {

class AmqpClient : public Client, private shovel::ClientHandler {
 public:
  AmqpClient(Scene& scene, std::string name, std::string vhost = "/");

 protected:
  /// Whether the channel is open, and no call is under way.
  bool is_ready() const { return machine() != nullptr && amqp_->running() && !amqp_->calling(); }
  /// Called at each tick and after each input, while is_ready() holds.
  virtual void work() = 0;
  void work_and_flush();
  /// Closes the socket right behind the frames that have been written.
  void leave_at_once();
  /// Gets the error that is about to end the connection.
  virtual void on_error(const std::string& /*why*/) {}

  std::optional<shovel::Client> amqp_;

 private:
  void flush();

  void on_connected() override;
  void on_bytes(std::string_view bytes) override;
  void on_tick() override;
  void say_goodbye() override;

  void on_delivery(const shovel::Incoming&) override {}
  void on_confirm(std::uint64_t, bool, bool) override {}
  void on_return(std::string_view) override {}
  void on_blocked(bool) override {}
  void on_end(const std::string& why) override {
    on_error(why);
    hang_up(why);
  }

  const std::string vhost_;
};

}  // namespace warren::simulation::combined
