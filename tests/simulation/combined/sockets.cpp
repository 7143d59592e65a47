#include "tests/simulation/combined/sockets.h"

#include <algorithm>
#include <utility>

#include "node/broker/memory/client_rooms.h"
#include "tests/simulation/combined/pause_watch.h"
#include "tests/simulation/combined/plan.h"
#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::combined {

Socket::Socket(Machine& machine, PauseWatch& pauses, ClientSocket::Events events)
    : machine_(machine),
      world_(machine.site.world),
      app_(machine.app()),
      pauses_(pauses),
      events_(std::move(events)) {}

Micros Socket::next_arrival(Micros& last) {
  last = std::max(last, world_.now() + world_.prng.between(100, 1'000));
  return last;
}

void Socket::send(std::string bytes) {
  world_.at(next_arrival(last_at_node_), [self = shared_from_this(), bytes = std::move(bytes)] {
    self->input_ += bytes;
    self->last_data_ms_ = self->world_.now_ms();
    self->want_read();
  });
}

void Socket::close() {
  has_client_left_ = true;
  world_.at(next_arrival(last_at_node_), [self = shared_from_this()] {
    self->has_input_ended_ = true;
    self->want_read();
  });
}

void Socket::at_node(Millis delay, void (Socket::*step)()) {
  if (app_ == nullptr) return;
  app_->loop().after(delay, [self = shared_from_this(), step] {
    if (self->app_ == nullptr || self->machine_.app() == nullptr) return;
    self->app_->loop().want_turn();
    (*self.*step)();
  });
}

void Socket::accept() {
  session_ = make_session_();
  tick();
}

void Socket::tick() {
  if (!session_->finished()) session_->tick();
  if (has_input_ended_ && session_->paused() &&
      app_->broker().clients().rooms().requests().has_request_of(session_->client().id()))
    return drop();
  // The sessions of a node tick together, which saves turns.
  at_node(500 - world_.now_ms() % 500, &Socket::tick);
}

bool Socket::has_hung_up_in_stall() const {
  return has_input_ended_ && pauses_.has_woken_since(last_data_ms_);
}

void Socket::drop() {
  session_->disconnected("the client has closed the socket");
  end_session(0);
}

void Socket::read() {
  if (pauses_.holds_input([self = shared_from_this()] { self->want_read(); })) return;
  const auto is_reading = [this] { return !session_->finished() && !session_->paused(); };
  while (is_reading() && (!input_.empty() || session_->holds_input())) {
    const std::size_t taken = session_->on_bytes(input_, app_->loop().steady_ms());
    if (taken == 0) break;
    input_.erase(0, taken);
  }
  if (is_reading() && has_input_ended_) return drop();
  if (session_->finished() || !session_->output().empty())
    app_->broker().clients().touch(session_->client());
}

void Socket::want_write() {
  if (!session_) return;
  write();
  if (session_->finished()) world_.after(0, [self = shared_from_this()] { self->end_session(0); });
}

void Socket::write() {
  while (!session_->output().empty()) {
    std::string_view piece;
    session_->output().gather({&piece, 1});
    world_.at(next_arrival(last_at_client_),
              [self = shared_from_this(), bytes = std::string(piece)] {
                if (!self->has_client_left_) self->events_.received(bytes);
              });
    session_->output().consume(piece.size());
    session_->on_sent(app_->loop().steady_ms());
  }
}

void Socket::end_session(Micros delay) {
  if (std::exchange(app_, nullptr) == nullptr) return;
  session_.reset();
  world_.at(next_arrival(last_at_client_) + delay, [self = shared_from_this()] {
    if (!self->has_client_left_) self->events_.closed();
  });
}

Sockets::Sockets(Site& site) : site_(site) { watch_nodes(); }

Sockets::~Sockets() {
  for (Machine* machine : site_.machines()) kill(*machine, true);
}

std::shared_ptr<Socket> Sockets::dial(const ClientNetwork::MakeSession& make,
                                      ClientSocket::Events events) {
  Machine& machine = *pick(site_.world.prng, site_.machines());
  if (machine.type.witness || machine.app() == nullptr || machine.app()->client() == nullptr)
    return nullptr;
  auto& pauses = pauses_[machine.slot];
  if (!pauses || pauses->has_ended())
    pauses = std::make_unique<PauseWatch>(*machine.app(), site_.settings);
  broker::PeerInfo peer;
  peer.peer_host = peer.host = "127.0.0.1";
  peer.peer_port = ++last_port_;
  peer.loopback = true;
  Socket& socket =
      *open_.emplace_back(std::make_shared<Socket>(machine, *pauses, std::move(events)));
  socket.make_session_ = [make, peer, &socket] {
    return make(socket.app_->broker(), socket, peer);
  };
  socket.at_node(0, &Socket::accept);
  return open_.back();
}

void Sockets::kill(Machine& machine, bool loses_power) {
  for (const auto& socket : open_)
    if (&socket->machine_ == &machine)
      socket->end_session(loses_power ? site_.world.prng.between(kSecond, 4 * kSecond) : 0);
  machine.kill(loses_power);
}

/// A stopped app exists for longer than the period of this watch.
void Sockets::watch_nodes() {
  site_.world.after(20'000, [this] { watch_nodes(); });
  std::erase_if(open_, [](const auto& socket) { return socket->app_ == nullptr; });
  for (const auto& socket : open_) {
    const whole_nodes::App* app = socket->machine_.app();
    if (app == nullptr)
      socket->end_session(0);
    else if (app->client() == nullptr && socket->session_ && !socket->session_->finished())
      socket->session_->client().close(broker::CloseReason::node_unavailable, "maintenance");
  }
}

}  // namespace warren::simulation::combined
