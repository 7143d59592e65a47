#include "tests/simulation/migration/listener.h"

#include <algorithm>
#include <utility>

#include "base/table_json.h"
#include "node/protocols/amqp091/session.h"
#include "node/protocols/mqtt/mqtt.h"
#include "node/protocols/mqtt/state/sessions.h"
#include "node/protocols/stream/access/entry_conversion.h"
#include "node/protocols/stream/stream_protocol.h"

namespace warren::simulation::sites {
namespace {

std::string take_all(OutputBuffer& output) {
  std::string bytes;
  for (std::string_view piece; !output.empty(); output.consume(piece.size())) {
    output.gather({&piece, 1});
    bytes += piece;
  }
  return bytes;
}

}  // namespace

class Listener::Socket final : public server::ShovelLink,
                               public broker::SessionDriver,
                               public std::enable_shared_from_this<Socket> {
 public:
  Socket(server::LinkUser& user, ClusterNode* client, ClusterNode& server)
      : from(client),
        to(server),
        world_(server.site.world),
        user_(&user),
        delay_(client == &server ? 10 : world_.prng.between(200, 15'000)) {}

  void open(Port port, std::uint16_t peer_port) {
    if (!to.up()) return hang_up();
    broker::PeerInfo peer;
    peer.peer_host = peer.host = "127.0.0.1";
    peer.peer_port = peer_port;
    peer.loopback = true;
    session = make_session(port, std::move(peer));
    at_client([this] { user_->on_connected(); });
  }
  /// Ends the connection on both sides, without the bytes in flight.
  void reset() {
    is_mute = true;
    to.run([this] { session.reset(); });
    if (user_ != nullptr) std::exchange(user_, nullptr)->on_failed("the connection was reset");
  }

  // ---- the client's end
  void send() override {
    if (user_ == nullptr || user_->output() == nullptr) return;
    at_server([this, bytes = take_all(*user_->output())] { input_ += bytes; });
  }
  void receive() override {
    if (!unread_.empty()) at_client([this] { deliver(); });
  }
  void tick() override {}
  void close() override {
    send();
    user_ = nullptr;
    at_server([this] { input_ended_ = true; });
  }

  // ---- the node's end
  void want_read() override { want_write(); }
  void want_write() override {
    to.after(5, [self = shared_from_this()] { self->serve(); });
  }
  void hang_up() {
    session.reset();
    at_client([this] { std::exchange(user_, nullptr)->on_failed("the connection was closed"); });
  }

  const ClusterNode* const from;
  ClusterNode& to;
  std::unique_ptr<broker::Protocol> session;  ///< null once the node has closed the connection
  bool is_mute{false};                        ///< nothing arrives in either direction

 private:
  std::unique_ptr<broker::Protocol> make_session(Port port, broker::PeerInfo peer) {
    static const broker::MqttOptions kMqttOptions;
    if (port == Port::mqtt)
      return broker::make_mqtt_session(*to.broker, *this, std::move(peer), kMqttOptions);
    if (port == Port::amqp)
      return std::make_unique<broker::Session>(*to.broker, *this, std::move(peer),
                                               amqp::ConnectionLimits{});
    stream_options_.address_of = [&site = to.site, port](std::uint64_t member, bool) {
      return broker::StreamAddress{site.nodes[member - 1].name, static_cast<std::uint16_t>(port)};
    };
    stream_options_.advertised = *stream_options_.address_of(to.id.value, false);
    return broker::make_stream_session(*to.broker, *this, std::move(peer), stream_options_);
  }
  void at_client(std::function<void()> work) {
    world_.after(delay_, [self = shared_from_this(), work = std::move(work)] {
      if (self->user_ != nullptr && !self->is_mute) work();
    });
  }
  void at_server(std::function<void()> work) {
    to.after(delay_, [self = shared_from_this(), work = std::move(work)] {
      if (self->is_mute) return;
      work();
      self->serve();
    });
  }
  void deliver() {
    if (!unread_.empty() && user_->reads()) user_->on_bytes(std::exchange(unread_, {}));
  }
  void serve() {
    if (!session) return;
    const auto reads = [this] { return !session->finished() && !session->paused(); };
    for (std::size_t taken = 1; taken != 0 && !input_.empty() && reads(); input_.erase(0, taken))
      taken = session->on_bytes(input_, to.steady_ms());
    if (input_ended_ && reads()) session->disconnected("the client has closed the socket");
    if (!session->output().empty()) {
      at_client([this, bytes = take_all(session->output())] {
        unread_ += bytes;
        deliver();
      });
      session->on_sent(to.steady_ms());
    }
    if (session->finished()) hang_up();
  }

  World& world_;
  broker::StreamProtocolOptions stream_options_;
  server::LinkUser* user_;  ///< null once it gets no more callbacks
  const Micros delay_;
  std::string input_, unread_;  ///< of the session and of the user
  bool input_ended_{false};
};

Listener::Listener(Site& of) : site(of) {
  stream_protocol::install_entry_decoder();
  broker::install_mqtt_converter();
  site.on_start = [](ClusterNode& node) {
    broker::mqtt_state::install_sessions(*node.broker,
                                         [&node] { return node.site.leader() == &node; });
  };
  site.defers_slices = true;
  tick();
}

std::shared_ptr<server::ShovelLink> Listener::connect(server::LinkUser& user, ClusterNode* from,
                                                      ClusterNode& to, Port port) {
  sockets_.push_back(std::make_shared<Socket>(user, from, to));
  sockets_.back()->open(port, ++last_port_);
  return sockets_.back();
}

void Listener::tick() {
  site.world.after(500'000, [this] { tick(); });
  std::erase_if(sockets_, [](const auto& socket) { return !socket->session; });
  for (const auto& socket : sockets_) {
    socket->to.run([&socket] { socket->session->tick(); });
    socket->want_write();
  }
  for (const ClusterNode& node : site.nodes)
    if (site.has_majority(node)) delete_orphaned_queues(node);
}

/// This stands in for the clean-up of node/app, which the simulated nodes lack.
void Listener::delete_orphaned_queues(const ClusterNode& node) {
  metadata::DeleteQueues orphans;
  for (const auto& [name, queue] : site.catalogue().find_vhost("/")->queues)
    if (queue->exclusive && queue->home == node.id.value &&
        node.broker->clients().find(queue->owner_connection) == nullptr)
      orphans.uids.push_back(queue->uid);
  if (!orphans.uids.empty()) site.commit(orphans);
}

void Listener::note_stop(const ClusterNode& node, bool silent) {
  for (const auto& socket : sockets_) {
    if (silent && socket->session && (socket->from == &node || &socket->to == &node))
      socket->is_mute = true;
    if (&socket->to == &node) socket->hang_up();
  }
  if (&node.site == &site) delete_orphaned_queues(node);
}

void Listener::break_some(bool silent) {
  for (const auto& socket : sockets_) {
    if (socket->from == nullptr || site.world.prng.chance(1, 2)) continue;
    socket->is_mute = true;
    if (!silent) socket->reset();
  }
}

std::size_t Listener::connections_of_migration() const {
  std::size_t count = 0;
  for (const auto& socket : sockets_)
    if (socket->session && socket->from != nullptr) ++count;
  return count;
}

boost::json::array Listener::applications() const {
  boost::json::array rows;
  for (const auto& socket : sockets_) {
    if (!socket->session || socket->from != nullptr) continue;
    const boost::json::object details =
        table_to_json(dynamic_cast<broker::Client&>(*socket->session).details());
    rows.push_back(boost::json::object{
        {"name", "to " + socket->to.name},
        {"user", "guest"},
        {"vhost", "/"},
        {"protocol", details.contains("client_id") ? "MQTT 3.1.1" : "AMQP 0-9-1"},
        {"client_properties", details},
        {"peer_port", 1}});
  }
  return rows;
}

}  // namespace warren::simulation::sites
