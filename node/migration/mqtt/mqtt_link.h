#pragma once
// An MQTT connection with a clean session to one node of the old broker. Pure.

#include <functional>
#include <memory>
#include <span>
#include <string>

#include "node/migration/core/part.h"
#include "node/migration/mqtt/client_packets.h"

namespace warren::migration {

/// Its owner polls its state, and must not destroy it from within `on_message`.
class MqttLink final : private server::LinkUser {
 public:
  using OnMessage = std::function<void(const mqtt::Publish&)>;

  MqttLink(Context& context, const std::string& url, const std::string& vhost,
           OnMessage on_message);
  ~MqttLink() override;
  MqttLink(const MqttLink&) = delete;
  MqttLink& operator=(const MqttLink&) = delete;

  void tick();
  /// Whether the broker has answered everything, including CONNECT.
  bool is_ready() const { return error_.empty() && awaited_ == 0; }
  /// Empty until the connection has ended.
  const std::string& error() const { return error_; }

  /// Subscribes to all topics with QoS 0. With MQTT 5.0, the messages keep their retain flag.
  void listen();
  /// The retained messages of the topics have arrived when the link is ready again.
  void ask(std::span<const std::string> topics);
  /// A later ask() shows whether the broker has kept the message.
  void retain(mqtt::Publish message);

 private:
  void on_connected() override;
  void on_failed(const std::string& why) override;
  void on_bytes(std::string_view bytes) override;
  amqp::Output* output() override { return is_connected_ ? &output_ : nullptr; }
  bool reads() const override { return error_.empty(); }
  const char* cause() const override { return "migration"; }
  const char* noun() const override { return "a migration"; }
  void flush();

  Env& env_;
  const mqtt::Version version_;
  const std::string url_;
  const OnMessage on_message_;
  amqp::Output output_;
  std::string input_, error_;
  std::shared_ptr<server::ShovelLink> link_;
  bool is_connected_{false};
  int awaited_{1};
  std::uint16_t published_{0};
  Millis heard_at_, pinged_at_;
};

}  // namespace warren::migration
