#include "tests/simulation/migration/listener.h"

#include <algorithm>
#include <utility>

#include "base/table_json.h"
#include "node/protocols/amqp091/session.h"
#include "node/protocols/mqtt/mqtt.h"
#include "node/protocols/stream/access/entry_conversion.h"
#include "node/protocols/stream/stream_protocol.h"
#include "node/wire/mqtt/packets.h"
#include "tests/simulation/whole_nodes/process.h"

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

bool can_commit_at_once(const Cluster& site, const App& app) {
  const Machine& own = app.machine();
  const auto is_connected = [&](const Machine& peer) {
    return &peer == &own || (site.reaches(own, peer) && own.process->is_connected(peer.id()));
  };
  const Machine* leader = site.find(app.group().leader());
  return leader != nullptr && leader->app() == site.leader() && is_connected(*leader) &&
         2 * site.machines(is_connected).size() > site.machines().size();
}

/// Requires: the packets are whole.
void clear_retain_flags(std::string& packets) {
  mqtt::FixedHeader header;
  for (std::size_t at = 0; at < packets.size(); at += header.packet_size()) {
    header = {};
    (void)mqtt::decode_header(std::string_view(packets).substr(at), mqtt::Version::v5, header);
    if (header.header_size == 0) throw Violation{"simulator", "an MQTT packet is not whole"};
    if (header.type == mqtt::PacketType::publish) packets[at] &= ~1;
  }
}

}  // namespace

class Listener::Socket final : public server::ShovelLink,
                               public broker::SessionDriver,
                               public std::enable_shared_from_this<Socket> {
 public:
  Socket(const Cluster& site, server::LinkUser& user, const Machine* client, const Machine& server)
      : from(client),
        to(server),
        site_(site),
        app_(server.app()),
        world_(site.world),
        user_(&user),
        delay_(client == &server ? 10 : world_.prng.between(200, 15'000)) {}

  void open(Port port, std::uint16_t peer_port) {
    if (app_ == nullptr) return hang_up();
    returns_retained_ = port == Port::mqtt && from != nullptr;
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
    end_session();
    if (user_ != nullptr) std::exchange(user_, nullptr)->on_failed("the connection was reset");
  }

  // ---- the client's end
  void send() override {
    if (user_ == nullptr || user_->output() == nullptr) return;
    at_server([this, bytes = take_all(*user_->output())] { take_input(bytes); });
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
    if (app_ != nullptr) run_after(*app_, 0, [self = shared_from_this()] { self->serve(); });
  }
  void hang_up() {
    end_session();
    at_client([this] { std::exchange(user_, nullptr)->on_failed("the connection was closed"); });
  }

  const Machine* const from;
  const Machine& to;
  std::unique_ptr<broker::Protocol> session;  ///< null once the node has closed the connection
  bool is_mute{false};                        ///< nothing arrives in either direction

 private:
  void end_session() {
    if (App* app = std::exchange(app_, nullptr)) app->want_turn();
    session.reset();
  }
  std::unique_ptr<broker::Protocol> make_session(Port port, broker::PeerInfo peer) {
    static const broker::MqttOptions kMqttOptions;
    if (port == Port::mqtt)
      return broker::make_mqtt_session(app_->broker(), *this, std::move(peer), kMqttOptions);
    if (port == Port::amqp)
      return std::make_unique<broker::Session>(app_->broker(), *this, std::move(peer),
                                               amqp::ConnectionLimits{});
    stream_options_.address_of = [&site = site_, port](std::uint64_t member, bool) {
      return broker::StreamAddress{site.find(raft::NodeId(member))->host,
                                   static_cast<std::uint16_t>(port)};
    };
    stream_options_.advertised = *stream_options_.address_of(to.id().value, false);
    return broker::make_stream_session(app_->broker(), *this, std::move(peer), stream_options_);
  }
  void at_client(std::function<void()> work) {
    world_.after(delay_, [self = shared_from_this(), work = std::move(work)] {
      if (self->user_ != nullptr && !self->is_mute) work();
    });
  }
  void at_server(std::function<void()> work) {
    if (app_ == nullptr) return;
    run_after(*app_, delay_, [self = shared_from_this(), work = std::move(work)] {
      if (self->is_mute) return;
      work();
      self->serve();
    });
  }
  /// RabbitMQ stores a retained message when it reads it. Its stand-in would store the message
  /// after an outage, and so perhaps after a newer one from the migration's next leader.
  void take_input(std::string bytes) {
    if (returns_retained_ && app_ != nullptr && !can_commit_at_once(site_, *app_))
      clear_retain_flags(bytes);
    input_ += bytes;
  }
  void deliver() {
    if (!unread_.empty() && user_->reads()) user_->on_bytes(std::exchange(unread_, {}));
  }
  void serve() {
    if (!session) return;
    const auto reads = [this] { return !session->finished() && !session->paused(); };
    for (std::size_t taken = 1; taken != 0 && !input_.empty() && reads(); input_.erase(0, taken))
      taken = session->on_bytes(input_, world_.now_ms());
    if (input_ended_ && reads()) session->disconnected("the client has closed the socket");
    if (!session->output().empty()) {
      at_client([this, bytes = take_all(session->output())] {
        unread_ += bytes;
        deliver();
      });
      session->on_sent(world_.now_ms());
    }
    if (session->finished()) hang_up();
  }

  const Cluster& site_;
  App* app_;  ///< null once the node has closed the connection
  World& world_;
  broker::StreamProtocolOptions stream_options_;
  server::LinkUser* user_;  ///< null once it gets no more callbacks
  const Micros delay_;
  std::string input_, unread_;  ///< of the session and of the user
  bool input_ended_{false}, returns_retained_{false};
};

Listener::Listener(Cluster& of) : site(of) {
  stream_protocol::install_entry_decoder();
  broker::install_mqtt_converter();
  tick();
}

std::shared_ptr<server::ShovelLink> Listener::connect(server::LinkUser& user, const Machine* from,
                                                      const Machine& to, Port port) {
  sockets_.push_back(std::make_shared<Socket>(site, user, from, to));
  sockets_.back()->open(port, ++last_port_);
  return sockets_.back();
}

void Listener::tick() {
  site.world.after(500'000, [this] { tick(); });
  std::erase_if(sockets_, [](const auto& socket) { return !socket->session; });
  for (const auto& socket : sockets_) {
    socket->session->tick();
    socket->want_write();
  }
}

void Listener::note_stop(const Machine& machine) {
  for (const auto& socket : sockets_) {
    if (!machine.has_power && socket->session &&
        (socket->from == &machine || &socket->to == &machine))
      socket->is_mute = true;
    if (&socket->to == &machine) socket->hang_up();
  }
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
        {"name", "to " + socket->to.host},
        {"user", "guest"},
        {"vhost", "/"},
        {"protocol", details.contains("client_id") ? "MQTT 3.1.1" : "AMQP 0-9-1"},
        {"client_properties", details},
        {"peer_port", 1}});
  }
  return rows;
}

}  // namespace warren::simulation::sites
