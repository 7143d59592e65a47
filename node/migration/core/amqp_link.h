#pragma once
// An AMQP 0-9-1 connection to either broker, with the client of shovels. Pure.

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "node/migration/core/old_broker.h"
#include "node/shovel/client.h"

namespace warren::migration {

enum class Side : std::uint8_t { old, here };
constexpr Side opposite(Side side) { return side == Side::old ? Side::here : Side::old; }
constexpr const char* place_of(Side side) {
  return side == Side::old ? "on the old broker" : "in this cluster";
}

/// It must not be destroyed from within one of its events, so its owner polls has_ended(). The
/// output is sent after each event and each tick; any other use of the client needs a flush().
class AmqpLink final : private server::LinkUser, private shovel::ClientHandler {
 public:
  /// Each may be empty.
  struct Events {
    std::function<void()> open{};
    std::function<void(const shovel::Incoming&)> delivery{};
    std::function<void()> empty{};
    std::function<void(std::uint64_t number, bool multiple, bool accepted)> confirm{};
    std::function<void()> after_input{};
    std::function<bool()> reads{};  ///< false pauses the input until the next flush()
    /// Takes the frames of the channels above 1.
    std::function<void(std::uint16_t channel, std::uint8_t type, std::string_view payload)> frame{};
  };

  /// `purpose` ends the connection's name. A returned message ends the link.
  AmqpLink(Env& env, OldBroker& old, Side side, const std::string& vhost, std::string_view purpose,
           Events events);
  ~AmqpLink() override;
  AmqpLink(const AmqpLink&) = delete;
  AmqpLink& operator=(const AmqpLink&) = delete;

  bool is_open() const { return client_ && client_->running(); }
  bool can_call() const { return is_open() && !client_->calling(); }
  bool is_blocked() const { return blocked_; }
  bool has_ended() const { return ended_; }
  /// Empty after an orderly close.
  const std::string& error() const { return error_; }
  /// The name of the broker in an error.
  std::string peer() const { return uri_.is_here() ? "this cluster" : uri_.shown; }
  /// Requires: the event `open` has come.
  shovel::Client& client() { return *client_; }

  void tick();
  void flush();
  /// The link ends when the broker has processed everything that was sent.
  void close();

 private:
  void on_connected() override;
  void on_failed(const std::string& why) override { on_end(why); }
  void on_bytes(std::string_view bytes) override;
  amqp::Output* output() override { return client_ ? &client_->output() : nullptr; }
  bool reads() const override { return !events_.reads || events_.reads(); }
  const char* cause() const override { return "migration"; }
  const char* noun() const override { return "a migration"; }

  void on_open() override;
  void on_delivery(const shovel::Incoming& message) override;
  void on_empty() override;
  void on_confirm(std::uint64_t number, bool multiple, bool accepted) override;
  void on_return(std::string_view reply_text) override;
  void on_blocked(bool blocked) override { blocked_ = blocked; }
  bool on_frame(std::uint16_t channel, std::uint8_t type, std::string_view payload) override;
  void on_end(const std::string& why) override;

  Env& env_;
  OldBroker& old_;
  const std::string name_;
  const Events events_;
  shovel::Uri uri_;
  std::optional<shovel::Client> client_;
  std::shared_ptr<server::ShovelLink> link_;
  const Millis began_at_{env_.steady_ms()};
  Millis tick_at_{0};
  bool was_open_{false}, blocked_{false}, ended_{false};
  std::string error_;
};

}  // namespace warren::migration
