#include "tests/simulation/migration/application.h"

namespace warren::simulation::sites {

void Application::use(Listener* listener) {
  if (listener == listener_) return;
  world_.trace("the {} of {} uses {}", role_ == Role::publisher ? "publisher" : "consumer", queue_,
               listener == nullptr ? "no broker" : listener->site.name);
  disconnect();
  listener_ = listener;
}

void Application::disconnect() {
  if (client_ && client_->running()) client_->close();
  if (link_) link_->close();
  link_.reset();
  client_.reset();
  unconfirmed_.clear();
  unacknowledged_.clear();
  published_ = 0;
  has_failed_ = false;
}

void Application::act() {
  Prng& prng = world_.prng;
  world_.after(prng.between(1'000, 300'000), [this] { act(); });
  if (has_failed_) disconnect();
  if (listener_ != nullptr && !link_) {
    auto& nodes = listener_->site.nodes;
    link_ = listener_->connect(*this, nullptr, nodes[prng.below(nodes.size())]);
  }
  if (!client_) return;
  client_->on_tick(world_.now_ms(), true);
  if (role_ == Role::publisher) publish(prng.between(1, 4));
  for (const auto& [tag, message] : std::exchange(unacknowledged_, {})) {
    history_.note_consumed(message, listener_->site);
    client_->acknowledge(tag);
  }
  link_->send();
}

void Application::publish(std::int64_t count) {
  constexpr std::string_view kPersistent("\x10\0\x02", 3);
  for (; count > 0 && client_ && client_->running() && !client_->calling(); --count) {
    const std::size_t message = history_.note_published(queue_, listener_->site);
    const Route route = history_.route_of(message);
    client_->publish({0, route.exchange, route.key, true, false}, kPersistent,
                     std::to_string(message), {});
    unconfirmed_[++published_] = message;
  }
}

void Application::on_connected() {
  shovel::ClientOptions options;
  options.heartbeat_s = 2;
  client_.emplace(static_cast<shovel::ClientHandler&>(*this), options, world_.now_ms());
  link_->send();
}

void Application::on_bytes(std::string_view bytes) {
  client_->on_bytes(bytes, world_.now_ms());
  if (client_->unsent() != 0) link_->send();
}

void Application::on_open() {
  if (role_ == Role::publisher)
    return client_->call<amqp::ConfirmSelectOk>(amqp::ConfirmSelect{}, [](const auto&) {});
  amqp::BasicQos qos;
  qos.prefetch_count = static_cast<std::uint16_t>(world_.prng.between(1, 10));
  client_->call<amqp::BasicQosOk>(qos, [this](const auto&) {
    amqp::BasicConsume consume;
    consume.queue = queue_;
    client_->call<amqp::BasicConsumeOk>(consume, [](const auto&) {});
  });
}

void Application::on_delivery(const shovel::Incoming& message) {
  unacknowledged_[message.tag] =
      history_.identify(listener_->site, queue_, message.body,
                        {std::string(message.exchange), std::string(message.routing_key)});
}

void Application::on_confirm(std::uint64_t number, bool multiple, bool accepted) {
  for (auto at = unconfirmed_.lower_bound(multiple ? 0 : number);
       at != unconfirmed_.end() && at->first <= number; at = unconfirmed_.erase(at))
    if (accepted) history_.note_confirmed(at->second);
}

}  // namespace warren::simulation::sites
