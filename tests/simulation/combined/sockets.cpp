#include "tests/simulation/combined/sockets.h"

#include <algorithm>
#include <utility>

#include "node/broker/memory/client_rooms.h"
#include "node/broker/turn/client_turns.h"
#include "tests/simulation/combined/pause_watch.h"
#include "tests/simulation/combined/plan.h"
#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::combined {

constexpr const char* kSocketClosedByClient = "the client has closed the socket";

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
  constexpr std::size_t kBytesAtOnce = 300'000;
  if (bytes.size() <= kBytesAtOnce) return send_segment(std::move(bytes));
  for (std::size_t at = 0; at < bytes.size(); at += kBytesAtOnce) {
    last_at_node_ = next_arrival(last_at_node_) + world_.prng.between(0, 1'000);
    send_segment(bytes.substr(at, kBytesAtOnce));
  }
}

void Socket::send_segment(std::string bytes) {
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
  if (is_closed_) return;
  app_->loop().after(delay, [self = shared_from_this(), step] {
    if (self->is_closed_) return;
    self->app_->loop().want_turn();
    (*self.*step)();
  });
}

void Socket::accept() {
  session_ = make_session_();
  tick();
}

void Socket::tick() {
  // The sessions of a node tick together, which saves turns.
  at_node(500 - world_.now_ms() % 500, &Socket::tick);
  if (session_->client().is_leaving) return;
  if (!session_->finished()) session_->tick();
  if (has_input_ended_ && !awaits_debts_ && !is_closed_) look_for_peer();
  if (!is_closed_) session_->client().debts.tick();
}

void Socket::look_for_peer() {
  const bool is_held = session_->held_in_message();
  const bool awaits_request =
      session_->paused() &&
      app_->broker().clients().rooms().requests().has_request_of(session_->client().id());
  if (is_held ? session_->peer_gone() : !awaits_request) return;
  session_->client().debts.outstay_peer() ? end_after_debts() : drop(kSocketClosedByClient);
}

bool Socket::has_hung_up_in_stall() const {
  return has_input_ended_ && pauses_.has_woken_since(last_data_ms_);
}

void Socket::read() {
  if (has_read_end_ || pauses_.holds_input([self = shared_from_this()] { self->want_read(); }))
    return;
  broker::Client& client = session_->client();
  if (client.is_leaving) app_->broker().clients().turns().end_now(client);
  const auto is_reading = [this] {
    return !is_closed_ && !session_->finished() && !session_->paused();
  };
  while (is_reading() && (!input_.empty() || session_->holds_input())) {
    const std::size_t taken = session_->on_bytes(input_, app_->loop().steady_ms());
    if (taken == 0) break;
    input_.erase(0, taken);
  }
  if (session_->finished() || !session_->output().empty()) app_->broker().clients().touch(client);
  has_read_end_ = is_reading() && has_input_ended_;
  if (has_read_end_) end_after_debts();
}

void Socket::end_after_debts() {
  broker::Client& client = session_->client();
  if (std::exchange(awaits_debts_, true)) return client.debts.review();
  const auto count_input = [this]() -> std::size_t {
    if (has_read_end_) return session_->paused() ? 1 : 0;
    return std::max<std::size_t>(1, input_.size());
  };
  client.debts.end_input(count_input, [this, &client] {
    if (!is_closed_)
      client.broker().clients().turns().end_soon(client, [this] { drop(kSocketClosedByClient); });
  });
}

bool Socket::is_handling_last_input() {
  const broker::Client& client = session_->client();
  return client.debts.has_peer_left() ||
         (has_input_ended_ && broker::wait_reason_of(client) == broker::WaitReason::turn);
}

void Socket::want_write() {
  if (!session_ || is_closed_) return;
  const bool is_refused = has_input_ended_ && !session_->output().empty();
  write();
  if (session_->finished()) return close_at_node();
  if (is_refused && std::exchange(was_reset_, true) && !awaits_debts_)
    session_->trusted() ? end_after_debts() : drop(kSocketClosedByClient);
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

void Socket::drop(const std::string& why) {
  if (session_ && !session_->finished()) session_->disconnected(why);
  close_at_node();
}

void Socket::close_at_node() {
  if (is_closed_) return;
  tell_client(0);
  const auto remove = [this] {
    if (app_ != nullptr)
      app_->loop().defer([self = shared_from_this()] {
        if (self->app_ != nullptr) self->app_->want_turn();
        self->destroy_session();
      });
  };
  if (!session_) return remove();
  session_->client().debts.abandon_deletions();
  session_->client().debts.when_paid(remove);
}

void Socket::tell_client(Micros delay) {
  if (std::exchange(is_closed_, true)) return;
  world_.at(next_arrival(last_at_client_) + delay, [self = shared_from_this()] {
    if (!self->has_client_left_) self->events_.closed();
  });
}

void Socket::destroy_session() {
  tell_client(0);
  app_ = nullptr;
  session_.reset();
}

Sockets::Sockets(Site& site) : site_(site) { site.connections = this; }

Sockets::~Sockets() {
  for (Machine* machine : site_.machines()) kill(*machine, true);
  site_.connections = nullptr;
}

std::shared_ptr<Socket> Sockets::dial(const ClientNetwork::MakeSession& make,
                                      ClientSocket::Events events) {
  Machine& machine = *pick(site_.world.prng, site_.machines());
  if (machine.type.witness || machine.app() == nullptr || machine.app()->client() == nullptr)
    return nullptr;
  std::erase_if(open_, [](const auto& socket) { return socket->app_ == nullptr; });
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
  for (const auto& socket : sockets_of(machine))
    socket->tell_client(loses_power ? site_.world.prng.between(kSecond, 4 * kSecond) : 0);
  destroy_sessions(machine);
  machine.kill(loses_power);
}

void Sockets::send_away(const Machine& machine, const std::string& reason, std::size_t may_stay) {
  auto sockets = sockets_of(machine);
  std::erase_if(sockets, [](const auto& socket) {
    return socket->session_ &&
           (socket->session_->client().is_leaving || socket->is_handling_last_input() ||
            socket->session_->client().info().state >= broker::ClientState::closing);
  });
  for (std::size_t i = 0; i + may_stay < sockets.size(); ++i) {
    Socket& socket = *sockets[i];
    socket.app_->want_turn();
    if (socket.session_)
      socket.app_->broker().clients().turns().close_soon(
          socket.session_->client(), broker::CloseReason::node_unavailable, reason);
    else
      socket.drop(reason);
  }
}

void Sockets::drop(const Machine& machine) {
  const auto sockets = sockets_of(machine);
  for (const auto& socket : sockets) socket->drop("shutdown");
  for (const auto& socket : sockets)
    if (socket->session_) socket->session_->client().releases.finish();
}

void Sockets::destroy_sessions(const Machine& machine) {
  for (const auto& socket : sockets_of(machine)) socket->destroy_session();
}

std::vector<std::shared_ptr<Socket>> Sockets::sockets_of(const Machine& machine) const {
  std::vector<std::shared_ptr<Socket>> sockets;
  for (const auto& socket : open_)
    if (&socket->machine_ == &machine && socket->app_ != nullptr) sockets.push_back(socket);
  return sockets;
}

}  // namespace warren::simulation::combined
