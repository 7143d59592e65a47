#include "tests/simulation/whole_nodes/amqp_client.h"

#include <algorithm>
#include <utility>

#include "node/access/passwords.h"
#include "node/protocols/amqp091/session.h"
#include "tests/simulation/whole_nodes/app.h"
#include "tests/simulation/whole_nodes/operator.h"

namespace warren::simulation::whole_nodes {
namespace {

constexpr Millis kClientDistanceMs = 1;

std::string take_output(OutputBuffer& output) {
  std::string bytes;
  for (std::string_view piece; !output.empty(); output.consume(piece.size())) {
    output.gather({&piece, 1});
    bytes += piece;
  }
  return bytes;
}

shovel::ClientOptions without_heartbeats() {
  shovel::ClientOptions options;
  options.heartbeat_s = 0;
  return options;
}

}  // namespace

void add_guest_user(Site& site) {
  metadata::PutUser guest;
  guest.def.name = "guest";
  guest.def.hashing_algorithm = access::kDefaultHashing;
  const auto salt = [](std::span<std::uint8_t> bytes) { std::ranges::fill(bytes, 1); };
  guest.def.password_hash = access::hash_password(access::kDefaultHashing, "guest", salt).value();
  Operator admin(site);
  admin.apply("liveness", site.machine(0), guest);
  for (Machine* machine : site.machines())
    admin.apply("liveness", *machine, metadata::PutPermission{{"guest", "/", ".*", ".*", ".*"}});
}

AmqpClient::AmqpClient(Machine& machine)
    : world_(machine.site.world),
      connection_(*this, without_heartbeats(), world_.now_ms()),
      machine_(machine),
      app_(*machine.app()) {
  at_node(0, [this] {
    broker::PeerInfo peer;
    peer.peer_host = peer.host = "127.0.0.1";
    peer.loopback = true;
    broker::SessionDriver& driver = *this;
    session_ = std::make_unique<broker::Session>(app_.broker(), driver, std::move(peer),
                                                 amqp::ConnectionLimits{});
    tick_session();
  });
  at_client(0, [] {});
}

void AmqpClient::at_client(Millis delay, std::function<void()> work) {
  loop_.after(delay, [this, work = std::move(work)] {
    work();
    if (connection_.output().empty()) return;
    at_node(kClientDistanceMs,
            [this, bytes = take_output(connection_.output())] { unread_ += bytes; });
  });
}

void AmqpClient::at_node(Millis delay, std::function<void()> work) {
  app_.loop().after(delay, [this, life = loop_.life(), work = std::move(work)] {
    if (life.expired()) return;
    work();
    serve();
    app_.want_turn();
  });
}

void AmqpClient::want_write() {
  at_node(0, [] {});
}

void AmqpClient::serve() {
  while (!unread_.empty() && !session_->finished() && !session_->paused()) {
    const std::size_t taken = session_->on_bytes(unread_, app_.steady_ms());
    if (taken == 0) break;
    unread_.erase(0, taken);
  }
  if (session_->output().empty()) return;
  at_client(kClientDistanceMs, [this, bytes = take_output(session_->output())] {
    connection_.on_bytes(bytes, world_.now_ms());
  });
  session_->on_sent(app_.steady_ms());
}

void AmqpClient::tick_session() {
  if (session_->finished()) return;
  session_->tick();
  at_node(500, [this] { tick_session(); });
}

}  // namespace warren::simulation::whole_nodes
