#include "tests/simulation/migration/scripted_client.h"

#include "node/message/properties.h"

namespace warren::simulation::sites {

void ScriptedClient::publish(const Route& route, std::optional<std::string> expiration) {
  amqp::BasicProperties properties;
  properties.delivery_mode = 2;
  properties.expiration = std::move(expiration);
  client_->publish({0, route.exchange, route.key, false, false},
                   amqp::encode_properties(properties), "body", {});
}

void ScriptedClient::begin_session() {
  client_.emplace(static_cast<shovel::ClientHandler&>(*this), shovel::ClientOptions(),
                  world_.now_ms());
}

void ScriptedClient::end_session() {
  if (client_->running()) client_->close();
}

void ScriptedClient::on_open() {
  if (queue_.empty()) return;
  amqp::BasicConsume consume;
  consume.queue = queue_;
  client_->call<amqp::BasicConsumeOk>(consume, [](const auto&) {});
}

void ScriptedClient::on_delivery(const shovel::Incoming& message) {
  deliveries.push_back({std::string(message.exchange), std::string(message.routing_key)});
  client_->acknowledge(message.tag);
}

}  // namespace warren::simulation::sites
