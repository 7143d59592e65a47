#pragma once
// A client's connection as the broker sees it: who it is, which virtual host it uses, its channels
// and exclusive queues. Pure; the socket is behind SessionDriver.

#include "node/wire/amqp091/connection.h"
#include "node/broker/broker.h"

#include <memory>
#include <optional>
#include <string>

namespace warren::broker {

/// The socket's side. Owner: the same thread.
class SessionDriver {
 public:
  virtual ~SessionDriver() = default;
  /// Output is waiting, or the connection finished: write, then close if finished.
  virtual void want_write() = 0;
  /// The connection may be read again: offer kept bytes first.
  virtual void want_read() = 0;
};

/// Owner: the shard's thread.
class Session final : public Client, public amqp::ConnectionHandler {
 public:
  Session(Broker& broker, SessionDriver& driver, PeerInfo peer, amqp::ConnectionLimits limits);
  ~Session() override;

  amqp::Connection& connection() { return connection_; }
  const amqp::Connection& connection() const { return connection_; }
  VhostRuntime* vhost() { return broker_.vhost(vhost_name_); }

  /// Room for more deliveries in the output.
  bool output_open() const { return output_bytes() < broker_.options().output_bytes; }
  std::size_t output_bytes() const { return const_cast<Session*>(this)->connection_.output().size(); }
  /// The driver wrote; deliveries that waited for room go on.
  void on_output_drained();
  /// A consumer found the output full.
  void starve() { starving_ = true; }

  /// That channel has confirms to send, or output was added outside on_bytes.
  void touch(std::uint16_t channel = 0);
  /// End of the turn: confirms, then the driver writes.
  void flush() override;
  /// Publishers may go on, or must stop (alarm, flow).
  void gate_changed() override;
  /// It went while an alarm held up the rest of a message: what has come of that is taken, and no new message. False:
  /// that has not helped, and its half messages must leave memory.
  bool peer_gone();
  void alarm_changed() override;
  void close(CloseReason reason, std::string text) override;
  void disconnected(const std::string& why);
  /// Twice a second: heartbeats, consumer time-outs, the end of the token.
  void tick();
  /// Permissions of the user changed.
  void recheck() override;

  ClientInfo info() const override;
  const FieldTable& properties() const override { return connection_.client_properties(); }
  void each_channel(const std::function<void(const ChannelInfo&)>& visit) const override;
  std::optional<ChannelInfo> channel(std::uint16_t number) const override;

  // ---- amqp::ConnectionHandler ----
  void on_first_byte() override;
  FieldTable server_properties() override;
  std::string mechanisms() override;
  amqp::Login login(std::string_view mechanism, std::string_view response,
                    const FieldTable& client_properties) override;
  std::optional<amqp::AmqpError> open_vhost(std::string_view vhost) override;
  std::optional<amqp::AmqpError> update_secret(std::string_view secret) override;
  std::optional<amqp::AmqpError> open_channel(std::uint16_t number,
                                              std::unique_ptr<amqp::ChannelHandler>& handler) override;
  amqp::PublishGate publish_gate() override;
  amqp::PublishGate body_gate() override;
  bool on_closing(const std::string& why) override;
  void on_refused(const std::string& why) override;

 private:
  access::SaslContext sasl_context() const;
  void mind_turn();

  Broker& broker_;
  SessionDriver& driver_;
  amqp::Connection connection_;
  bool opened_{false};
  bool heard_{false};
  bool starving_{false};
  bool peer_gone_{false};
  std::uint64_t received_before_{0};  // at the last tick of an alarm
  std::vector<std::uint16_t> touched_channels_;
};

}  // namespace warren::broker
