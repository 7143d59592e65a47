#include "tests/simulation/queues/queue_sockets.h"

#include <algorithm>
#include <string>
#include <utility>

#include "node/access/passwords.h"

namespace warren::simulation {

class Queues::Sockets::Socket final : public ClientSocket,
                                      public broker::SessionDriver,
                                      public std::enable_shared_from_this<Socket> {
 public:
  Socket(Sockets& sockets, Host& host, Events events)
      : sockets_(sockets),
        world_(sockets.all_.world_),
        host_(host),
        events_(std::move(events)),
        life_(host.life),
        dialled_at_(world_.now()) {}

  // ---- the client's end
  void send(std::string bytes) override {
    unread_ += bytes.size();
    world_.at(arrival(at_node_), [self = shared_from_this(), bytes = std::move(bytes)] {
      self->input_ += bytes;
      self->want_read();
    });
  }
  void close(bool silent) override {
    client_left_ = true;
    if (silent) return;
    world_.at(arrival(at_node_), [self = shared_from_this()] {
      self->input_ended_ = true;
      self->want_read();
    });
  }
  bool all_read() const override { return unread_ == 0; }
  bool undisturbed() const override {
    constexpr Micros kRecovery = 900'000;
    return host_.life == life_ &&
           sockets_.disturbed_at_[static_cast<std::size_t>(host_.slot)] < dialled_at_ - kRecovery;
  }
  bool is_served() const override { return session != nullptr; }
  int node() const override { return host_.slot + 1; }

  // ---- the node's end
  void want_read() override { soon(&Socket::read); }
  void want_write() override { soon(&Socket::write); }
  void want_tick() { soon(&Socket::tick); }
  void end(bool silent) {
    if (!session) return;
    session.reset();
    if (silent) return;
    world_.at(arrival(at_client_), [self = shared_from_this()] {
      if (!self->client_left_) self->events_.closed();
    });
  }

  std::unique_ptr<broker::Protocol> session;  ///< null once the node has closed the connection

 private:
  Micros arrival(Micros& last) {
    return last = std::max(last, world_.now() + world_.prng.between(100, 3'000));
  }
  void soon(void (Socket::*step)()) {
    world_.after(5, [self = shared_from_this(), step] {
      if (!self->session) return;
      self->sockets_.all_.on(self->host_, [self, step] {
        if (self->session) (*self.*step)();
      });
    });
  }
  void read() {
    const auto reads = [this] { return !session->finished() && !session->paused(); };
    if (reads() && (!input_.empty() || session->holds_input())) {
      const std::size_t consumed = session->on_bytes(input_, host_.app->steady_ms());
      input_.erase(0, consumed);
      unread_ -= consumed;
    }
    if (reads() && input_ended_) session->disconnected("the client has closed the socket");
    want_write();
  }
  void write() {
    for (OutputBuffer& output = session->output(); !output.empty();) {
      std::string_view piece;
      output.gather({&piece, 1});
      world_.at(arrival(at_client_), [self = shared_from_this(), bytes = std::string(piece)] {
        if (!self->client_left_) self->events_.received(bytes);
      });
      output.consume(piece.size());
      session->on_sent(host_.app->steady_ms());
    }
    if (session->finished()) end(false);
  }
  void tick() { session->tick(); }

  Sockets& sockets_;
  World& world_;
  Host& host_;
  const Events events_;
  const std::uint64_t life_;
  const Micros dialled_at_;
  Micros at_node_{0}, at_client_{0};  ///< when the newest bytes arrive there
  std::string input_;
  std::size_t unread_{0};
  bool input_ended_{false}, client_left_{false};
};

Queues::Sockets::Sockets(Queues& all, std::vector<metadata::Command>& first) : all_(all) {
  metadata::PutUser guest;
  guest.def.name = "guest";
  guest.def.hashing_algorithm = access::kDefaultHashing;
  const auto salt = [](std::span<std::uint8_t> bytes) { std::ranges::fill(bytes, 1); };
  guest.def.password_hash = access::hash_password(access::kDefaultHashing, "guest", salt).value();
  first.emplace_back(std::move(guest));
  first.emplace_back(metadata::PutPermission{{"guest", "/", ".*", ".*", ".*"}});
  first.emplace_back(metadata::PutPolicy{
      {"/", "three-discs", "^three-discs$", "all", R"({"min-confirm-discs":3})", 0, false}});
  all_.world_.after(1, [this] { watch_hosts(); });
  tick_sessions();
}

std::shared_ptr<ClientSocket> Queues::Sockets::dial(const MakeSession& make,
                                                    ClientSocket::Events events) {
  return dial_to(1 + static_cast<int>(all_.world_.prng.below(all_.size_)), make, std::move(events));
}

std::shared_ptr<ClientSocket> Queues::Sockets::dial_to(int node, const MakeSession& make,
                                                       ClientSocket::Events events) {
  const auto slot = static_cast<std::size_t>(node - 1);
  Host& host = *all_.hosts_[slot];
  if (!host.awake()) return nullptr;
  broker::PeerInfo peer;
  peer.peer_host = peer.host = "127.0.0.1";
  peer.peer_port = ++last_port_;
  peer.loopback = true;
  all_.world_.trace("n{} accepts port {}", host.id.value, last_port_);
  auto socket = std::make_shared<Socket>(*this, host, std::move(events));
  socket->session = make(*host.broker, *socket, std::move(peer));
  open_[slot].push_back(socket);
  return socket;
}

void Queues::Sockets::each_broker(const std::function<void(const broker::Broker&)>& visit) const {
  for (const auto& host : all_.hosts_)
    if (host->up()) visit(*host->broker);
}

void Queues::Sockets::stopped(const Host& host, bool silent) {
  for (const auto& socket : std::exchange(open_[static_cast<std::size_t>(host.slot)], {}))
    socket->end(silent);
}

void Queues::Sockets::watch_hosts() {
  all_.world_.after(10'000, [this] { watch_hosts(); });
  for (const auto& host : all_.hosts_) {
    const auto is_cut = [&](const auto& other) {
      return all_.network_.cut(host->slot, other->slot) ||
             all_.network_.cut(other->slot, host->slot);
    };
    if (!host->has_majority() || std::ranges::any_of(all_.hosts_, is_cut))
      disturbed_at_[static_cast<std::size_t>(host->slot)] = all_.world_.now();
  }
}

void Queues::Sockets::tick_sessions() {
  all_.world_.after(500'000, [this] { tick_sessions(); });
  for (auto& sockets : open_) {
    std::erase_if(sockets, [](const auto& socket) { return !socket->session; });
    for (const auto& socket : sockets) socket->want_tick();
  }
}

}  // namespace warren::simulation
