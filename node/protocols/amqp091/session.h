#pragma once
// An AMQP 0-9-1 connection: joins the frame-level state machine (node/wire) to the broker. Pure;
// the socket is behind SessionDriver.

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/clients/client_session.h"
#include "node/wire/amqp091/connection.h"

namespace warren::broker {

/// Owner: the shard's thread.
class Session final : public ClientSession, private amqp::ConnectionHandler {
 public:
  Session(Broker& broker, SessionDriver& driver, PeerInfo peer, amqp::ConnectionLimits limits);
  ~Session() override;

  amqp::Connection& connection() { return connection_; }
  const amqp::Connection& connection() const { return connection_; }
  /// Records that the channel has confirms to send.
  void touch_channel(std::uint16_t channel);

  // ---- Client ----
  void flush() override;
  void gate_changed() override;
  void alarm_changed() override;
  void hold_changed(std::string_view reason) override;
  void recheck() override;
  void close(CloseReason reason, std::string text) override;
  ClientInfo info() const override;
  std::size_t waiting_input() const override;
  const FieldTable& properties() const override { return connection_.client_properties(); }
  void each_channel(const std::function<void(const ChannelInfo&)>& visit) const override;
  std::optional<ChannelInfo> channel(std::uint16_t number) const override;

  // ---- Protocol ----
  std::size_t on_bytes(std::string_view bytes, Millis now) override;
  OutputBuffer& output() override { return connection_.output(); }
  bool paused() const override;
  bool finished() const override { return connection_.finished(); }
  bool trusted() const override { return connection_.trusted(); }
  void tick() override;
  void disconnected(const std::string& why) override;
  TransactionCommit* transaction_of(std::uint16_t number) override;
  LinkPublishes* link_publishes(std::uint16_t number) override;
  BodyWindow body_window() override;
  bool held_in_message() const override;
  bool peer_gone() override;

 private:
  // ---- amqp::ConnectionHandler ----
  void on_first_byte() override { note_first_byte(); }
  FieldTable server_properties() override;
  std::string mechanisms() override;
  amqp::Login login(std::string_view mechanism, std::string_view response,
                    const FieldTable& client_properties) override;
  std::optional<amqp::AmqpError> open_vhost(std::string_view vhost) override;
  std::optional<amqp::AmqpError> update_secret(std::string_view secret) override;
  std::optional<amqp::AmqpError> open_channel(
      std::uint16_t number, std::unique_ptr<amqp::ChannelHandler>& handler) override;
  amqp::PublishGate publish_gate() override;
  amqp::PublishGate body_gate() override;
  amqp::PublishGate last_bytes_gate() override;
  bool on_closing(Closing how, const std::string& why) override;
  void on_refused(const std::string& why) override;
  bool waits() const override { return waits_; }

  void resume_deliveries() override;
  static amqp::ConnectionLimits with_output_limits(amqp::ConnectionLimits limits,
                                                   const Broker& broker);
  void act_on_timers();
  access::SaslContext sasl_context() const;
  std::optional<Result<void>> answer_of(const std::function<void(Done)>& ask);
  void mind_turn();
  void note_partial_messages();
  amqp::PublishGate tell_of(WaitReason reason);
  void tell_of_long_wait();

  amqp::Connection connection_;
  bool waits_{false};                   // waits for the answer to a handshake step
  std::optional<Result<void>> answer_;  // kept until the step's frame is processed again
  bool peer_gone_{false};
  bool told_of_wait_{false};  // connection.blocked was sent for a long wait
  std::uint64_t received_before_{0};  // bytes received up to the last tick during an alarm
  std::vector<std::uint16_t> touched_channels_;
};

}  // namespace warren::broker
