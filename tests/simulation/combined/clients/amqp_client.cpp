#include "tests/simulation/combined/clients/amqp_client.h"

#include <utility>

#include "node/protocols/amqp091/session.h"

namespace warren::simulation::combined {

namespace {

/// Requires: the bytes are whole frames, or the header of the protocol.
void record_methods(std::string_view bytes, std::set<amqp::MethodId>& methods) {
  while (!bytes.empty() && !bytes.starts_with("AMQP")) {
    if (static_cast<std::uint8_t>(bytes[0]) == amqp::kFrameMethod)
      methods.insert(load_be<amqp::MethodId>(bytes.data() + amqp::kFrameHeaderBytes));
    bytes.remove_prefix(load_be<std::uint32_t>(bytes.data() + 3) + amqp::kFrameOverhead);
  }
}

}  // namespace

AmqpClient::AmqpClient(Scene& scene, std::string name, std::string vhost)
    : Client(scene, std::move(name),
             [](broker::Broker& broker, broker::SessionDriver& driver, broker::PeerInfo peer) {
               return std::make_unique<broker::Session>(broker, driver, std::move(peer),
                                                        amqp::ConnectionLimits{});
             }),
      vhost_(std::move(vhost)) {}

void AmqpClient::on_connected() {
  shovel::ClientOptions options;
  options.vhost = vhost_;
  options.heartbeat_s = static_cast<std::uint16_t>(patience_ / kSecond / 2 + 1);
  options.answer_ms = patience_ / 1'000;
  amqp_.emplace(static_cast<shovel::ClientHandler&>(*this), options, world_.now_ms());
  flush();
}

void AmqpClient::on_bytes(std::string_view bytes) {
  amqp_->on_bytes(bytes, world_.now_ms());
  work_and_flush();
}

void AmqpClient::on_tick() {
  amqp_->on_tick(world_.now_ms(), true);
  work_and_flush();
}

void AmqpClient::say_goodbye() {
  if (amqp_->running()) amqp_->close();
  flush();
}

void AmqpClient::work_and_flush() {
  if (is_ready()) work();
  flush();
}

void AmqpClient::leave_at_once() {
  flush();
  hang_up("it leaves at once");
}

void AmqpClient::flush() {
  std::string bytes = take_output(amqp_->output());
  if (machine() != nullptr) record_methods(bytes, history_.amqp_methods);
  send(std::move(bytes));
}

}  // namespace warren::simulation::combined
