#include "tests/simulation/migration/application.h"

#include "node/message/properties.h"

namespace warren::simulation::sites {

void Application::end_session() {
  if (client_->running()) client_->close();
  unconfirmed_.clear();
  unacknowledged_.clear();
  published_ = 0;
}

void Application::work() {
  client_->on_tick(world_.now_ms(), true);
  if (role_ == Role::publisher) publish(world_.prng.between(1, 4));
  for (const auto& [tag, message] : std::exchange(unacknowledged_, {})) {
    history_.note_consumed(message, site());
    client_->acknowledge(tag);
  }
}

void Application::publish(std::int64_t count) {
  constexpr std::string_view kPersistent("\x10\0\x02", 3);
  for (; count > 0 && has_session() && client_->running() && !client_->calling(); --count) {
    const std::size_t message = history_.note_published(queue_, site());
    const Route route = history_.route_of(message);
    client_->publish({0, route.exchange, route.key, true, false}, kPersistent,
                     std::to_string(message), {});
    unconfirmed_[++published_] = message;
  }
}

void Application::begin_session() {
  shovel::ClientOptions options;
  options.heartbeat_s = 2;
  client_.emplace(static_cast<shovel::ClientHandler&>(*this), options, world_.now_ms());
}

void Application::on_open() {
  if (role_ == Role::publisher)
    return client_->call<amqp::ConfirmSelectOk>(amqp::ConfirmSelect{}, [](const auto&) {});
  amqp::BasicQos qos;
  qos.prefetch_count = static_cast<std::uint16_t>(world_.prng.between(1, 10));
  client_->call<amqp::BasicQosOk>(qos, [this](const auto&) {
    FieldTable start;
    if (queue_ == kStream)
      start.set("x-stream-offset",
                static_cast<std::int64_t>(reading().empty() ? 0 : reading().back().first + 1));
    const std::string arguments = start.encode();
    amqp::BasicConsume consume;
    consume.arguments.pairs = arguments;
    consume.queue = queue_;
    client_->call<amqp::BasicConsumeOk>(consume, [](const auto&) {});
  });
}

void Application::on_delivery(const shovel::Incoming& message) {
  if (queue_ == kStream) {
    const auto properties = amqp::decode_properties(message.properties);
    reading().emplace_back(properties->headers->find("x-stream-offset")->as_int().value(),
                           std::stoul(std::string(message.body)));
    return client_->acknowledge(message.tag);
  }
  unacknowledged_[message.tag] =
      history_.identify(site(), queue_, message.body,
                        {std::string(message.exchange), std::string(message.routing_key)});
}

void Application::on_confirm(std::uint64_t number, bool multiple, bool accepted) {
  for (auto at = unconfirmed_.lower_bound(multiple ? 0 : number);
       at != unconfirmed_.end() && at->first <= number; at = unconfirmed_.erase(at))
    if (accepted) history_.note_confirmed(at->second);
}

}  // namespace warren::simulation::sites
