// Chooses between AMQP 1.0 and another protocol by the first eight bytes of a connection.

#include <memory>
#include <utility>

#include "node/protocols/amqp10/amqp10.h"
#include "node/protocols/amqp10/connection.h"
#include "node/wire/amqp10/frames.h"

namespace warren::broker {
namespace {

struct SharedPort {
  Broker& broker;
  std::function<Amqp10Options()> options;
  MakeProtocol other;
};

/// The other protocol has the connection from the start, so it deals with a peer that stays silent.
class ProtocolChoice final : public Protocol {
 public:
  ProtocolChoice(std::shared_ptr<const SharedPort> port, SessionDriver& driver, PeerInfo peer)
      : port_(std::move(port)), driver_(driver), inner_(port_->other(driver, std::move(peer))) {}

  std::size_t on_bytes(std::string_view bytes, Millis now) override {
    if (!chosen_ && !choose(bytes.substr(0, amqp10::kSaslHeader.size()))) return 0;
    return inner_->on_bytes(bytes, now);
  }
  Client& client() override { return inner_->client(); }
  bool holds_input() const override { return inner_->holds_input(); }
  OutputBuffer& output() override { return inner_->output(); }
  std::size_t output_max() const override { return inner_->output_max(); }
  void on_sent(Millis now) override { inner_->on_sent(now); }
  bool paused() const override { return inner_->paused(); }
  bool finished() const override { return inner_->finished(); }
  bool trusted() const override { return inner_->trusted(); }
  void tick() override { inner_->tick(); }
  void disconnected(const std::string& why) override { inner_->disconnected(why); }
  BodyWindow body_window() override { return inner_->body_window(); }
  bool held_in_message() const override { return inner_->held_in_message(); }
  bool peer_gone() override { return inner_->peer_gone(); }

 private:
  /// Returns false if more bytes are needed.
  bool choose(std::string_view header) {
    const bool fits =
        amqp10::kSaslHeader.starts_with(header) || amqp10::kAmqpHeader.starts_with(header);
    if (fits && header.size() < amqp10::kSaslHeader.size()) return false;
    chosen_ = true;
    if (!fits || inner_->finished()) return true;
    auto connection = std::make_unique<amqp10::Connection>(
        port_->broker, driver_, inner_->client().peer(), port_->options());
    connection->traffic() = inner_->client().traffic();
    inner_ = std::move(connection);
    // The client that has been replaced was the same connection.
    --port_->broker.totals.connections_created;
    --port_->broker.totals.connections_closed;
    return true;
  }

  const std::shared_ptr<const SharedPort> port_;
  SessionDriver& driver_;
  std::unique_ptr<Protocol> inner_;
  bool chosen_{false};
};

}  // namespace

MakeProtocol amqp10_or(Broker& broker, std::function<Amqp10Options()> options, MakeProtocol other) {
  auto port =
      std::make_shared<const SharedPort>(SharedPort{broker, std::move(options), std::move(other)});
  return [port = std::move(port)](SessionDriver& driver, PeerInfo peer) {
    return std::make_unique<ProtocolChoice>(port, driver, std::move(peer));
  };
}

}  // namespace warren::broker
