#include "node/bridges/bridges.h"

#include <utility>
#include <variant>

namespace warren::server {

Bridges::Bridges(Shovels::Links shovel_host, FederationLinks::Host federation_host,
                 SocketShared& sockets)
    : sockets_(sockets),
      shovels_(std::move(shovel_host), sockets),
      federation_(std::move(federation_host), sockets) {
  sockets_.broker.on_effect([this](const metadata::Effect& effect) {
    const auto* parameter = std::get_if<metadata::ParametersChanged>(&effect);
    if ((parameter != nullptr && !parameter->vhost.empty()) ||
        std::holds_alternative<metadata::VhostDeleted>(effect))
      shovels_.want_review();
    federation_.note(effect);
  });
}

Bridges::~Bridges() {
  if (const auto closing = std::exchange(closing_, {})) closing();
  sockets_.broker.on_effect({});
}

void Bridges::open(const TlsDefaults& tls) {
  shovels_.open();
  federation_.open(tls);
}

void Bridges::drain() {
  if (const auto closing = std::exchange(closing_, {})) closing();
  federation_.drain();
  shovels_.drain();
}

void Bridges::close() {
  federation_.close();
  shovels_.close();
}

void Bridges::look() {
  shovels_.look();
  federation_.set_leader(shovels_.leads());
}

void Bridges::tick() {
  shovels_.tick();
  federation_.set_leader(shovels_.leads());
  federation_.tick();
}

}  // namespace warren::server
