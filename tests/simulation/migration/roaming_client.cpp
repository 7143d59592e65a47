#include "tests/simulation/migration/roaming_client.h"

#include <utility>

namespace warren::simulation::sites {

RoamingClient::RoamingClient(World& world, Port port, std::string name)
    : world_(world), name_(std::move(name)), port_(port) {
  world_.after(1'000, [this] { act(); });
}

void RoamingClient::use(Listener* listener) {
  if (listener == listener_) return;
  world_.trace("{} uses {}", name_, listener == nullptr ? "no broker" : listener->site.name);
  disconnect();
  listener_ = listener;
}

void RoamingClient::disconnect() {
  if (has_session_) end_session();
  if (link_) link_->close();
  link_.reset();
  has_session_ = has_failed_ = false;
}

void RoamingClient::act() {
  Prng& prng = world_.prng;
  world_.after(prng.between(1'000, 300'000), [this] { act(); });
  if (has_failed_) disconnect();
  if (listener_ != nullptr && !link_)
    link_ = listener_->connect(*this, nullptr, listener_->site.any_machine(), port_);
  if (!has_session_) return;
  work();
  flush();
}

void RoamingClient::flush() {
  if (!session_output().empty()) link_->send();
}

void RoamingClient::on_connected() {
  has_session_ = true;
  begin_session();
  flush();
}

void RoamingClient::on_bytes(std::string_view bytes) {
  take_bytes(bytes);
  flush();
}

}  // namespace warren::simulation::sites
