#pragma once
// One MQTT connection: it cuts the input into packets, carries out CONNECT and DISCONNECT, and
// passes the other packets to its publisher and its subscriber. Pure. Owner: its driver.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "node/clients/client_session.h"
#include "node/protocols/mqtt/context.h"
#include "node/protocols/mqtt/publisher.h"
#include "node/protocols/mqtt/subscriber.h"
#include "node/protocols/mqtt/waiting_input.h"

namespace warren::broker {

class MqttSession final : public ClientSession {
 public:
  MqttSession(Broker& broker, SessionDriver& driver, PeerInfo peer, const MqttOptions& options);
  ~MqttSession() override;

  // ---- Protocol
  std::size_t on_bytes(std::string_view bytes, Millis now) override;
  OutputBuffer& output() override { return output_; }
  bool paused() const override;
  bool finished() const override { return state_ == ClientState::closed; }
  bool trusted() const override { return context_ != nullptr; }
  void tick() override;
  void disconnected(const std::string& why) override;
  bool held_in_message() const override;
  bool peer_gone() override { return has_kept_disconnect(); }

  // ---- Client
  void flush() override;
  void recheck() override;
  std::size_t waiting_input() const override { return waiting_ ? waiting_->bytes().size() : 0; }
  void close(CloseReason reason, std::string text) override;
  ClientInfo info() const override;
  const FieldTable& properties() const override { return properties_; }
  FieldTable details() const override;
  void each_channel(const std::function<void(const ChannelInfo&)>&) const override {}
  std::optional<ChannelInfo> channel(std::uint16_t) const override { return std::nullopt; }

 private:
  /// The CONNECT packet while it is being carried out.
  struct Opening {
    std::string bytes;
    mqtt::Connect connect;  ///< points into `bytes`
    bool assigned_id{false};
    std::uint32_t maximum_packet_size{mqtt::kVarintMax};
    std::string connack_properties;
  };

  // Defined in session_connect.cpp.
  void on_connect(std::string_view body);
  mqtt::Verdict choose_client_id();
  void on_vhost_entered();
  /// Returns false if CONNACK cannot be made small enough for the client.
  bool choose_connack_properties();
  void open_session(mqtt_state::Connect wanted);
  void on_session_opened(bool present);

  void resume_deliveries() override;
  /// Whether the next packet cannot be handled now.
  bool is_blocked() const;
  std::size_t handle_input(std::string_view bytes);
  bool has_kept_disconnect() const;
  void handle_waiting_input();
  bool read_header(std::string_view bytes, mqtt::FixedHeader& header);
  bool may_gather(const mqtt::FixedHeader& header, std::string_view body);
  std::size_t gather(std::string_view bytes);
  void take_gathered();
  /// Returns false if the packet must be offered again.
  bool take_packet(const mqtt::FixedHeader& header, std::string_view body);
  /// Sets `taken` to false if the packet must be offered again.
  mqtt::Verdict take_control_packet(mqtt::PacketType type, std::string_view body, bool& taken);
  mqtt::Verdict on_disconnect(std::string_view body);
  void finish_disconnect();
  MqttPublisher& publisher();
  MqttSubscriber& subscriber();
  /// Tells the client the reason, as far as its version allows, and ends the connection.
  void fail(mqtt::Reason reason, const std::string& why, LogLevel level = LogLevel::error,
            mqtt_state::Ending ending = mqtt_state::Ending::with_will);
  void finish(LogLevel level, const std::string& why, mqtt_state::Ending ending);

  const MqttOptions& options_;
  OutputBuffer output_;
  ClientState state_{ClientState::connected};
  mqtt::Version version_{mqtt::Version::v311};
  bool clean_start_{false}, has_will_{false};
  bool was_paused_{false};
  bool disconnects_{false};  // DISCONNECT has arrived, and waits for the earlier messages
  std::uint16_t keep_alive_s_{0};
  FieldTable properties_;
  mqtt::FixedHeader gathered_header_;  // of a packet that arrives in parts; header_size 0 = none
  std::string gathered_;               // its body
  std::unique_ptr<Opening> opening_;
  std::unique_ptr<MqttContext> context_;  // from the login on
  std::unique_ptr<MqttPublisher> publisher_;
  std::unique_ptr<MqttSubscriber> subscriber_;
  std::unique_ptr<MqttWaitingInput> waiting_;
};

}  // namespace warren::broker
