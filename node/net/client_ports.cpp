#include "node/net/client_ports.h"

#include <algorithm>
#include <utility>

#include "node/broker/turn/client_turns.h"

namespace warren::server {

namespace {

void close_connection(SocketSession& socket, const std::string& reason) {
  if (broker::Client* client = socket.client())
    client->broker().clients().turns().close_soon(
        *client, broker::CloseReason::node_unavailable,
        "broker forced connection closure with reason '" + reason + "'");
  else
    socket.drop(reason);
}

/// Such a connection ends by itself, and a close would discard the rest of its input.
bool is_handling_last_input(SocketSession& socket) {
  const broker::Client& client = *socket.client();
  if (client.debts.has_peer_left()) return true;
  return broker::wait_reason_of(client) == broker::WaitReason::turn && socket.has_hung_up();
}

}  // namespace

Result<void> ClientPorts::open() {
  if (!paused_ && listeners_.empty()) {
    if (auto listening = listen(); !listening) {
      stop_listening();
      return listening;
    }
  }
  opened_ = true;
  failed_ = false;
  return {};
}

void ClientPorts::close() {
  opened_ = false;
  stop_listening();
}

void ClientPorts::stop_listening() {
  for (auto& listener : listeners_) listener->close();
  listeners_.clear();
}

void ClientPorts::follow_majority(bool outvoted, bool disc_hangs) {
  const bool pause = (outvoted || disc_hangs) && settings_.cluster.minority_stops_listening;
  const bool changed = std::exchange(paused_, pause) != pause;
  const bool enters_minority = !std::exchange(outvoted_, pause && outvoted) && outvoted_;
  if (enters_minority && settings_.cluster.partition_handling == "pause_minority") {
    log_.warning(LogArea::cluster,
                 "this node is in a minority and pauses (pause_minority): it closes client "
                 "connections, and takes none until it reaches a majority again");
    stop_listening();
    send_away("Node is in a minority");
  } else if (enters_minority) {
    log_.warning(LogArea::cluster,
                 "this pod is in a minority: it keeps its clients, but takes no new ones until it "
                 "reaches a majority again");
    stop_listening();
  } else if (changed && pause) {
    log_.warning(LogArea::cluster,
                 "this node's disc hangs: it keeps its clients, but takes no new ones until the "
                 "disc works again");
    stop_listening();
  }
  if (changed && !pause) log_.warning(LogArea::cluster, "this node's pause has ended");
  if (pause || !opened_ || !listeners_.empty()) return;
  const auto again = open();
  const bool told = std::exchange(failed_, !again);
  if (!again && !told)
    log_.error(LogArea::general, "this node takes no clients, and keeps trying: {}",
               again.error().text);
}

void ClientPorts::send_away(const std::string& reason, std::size_t may_stay) {
  std::vector<std::shared_ptr<SocketSession>> open;
  for (auto& [key, socket] : sockets_.sessions)
    if (socket->client() == nullptr ||
        (!socket->client()->is_leaving && !is_handling_last_input(*socket) &&
         socket->client()->info().state < broker::ClientState::closing))
      open.push_back(socket);
  for (std::size_t i = 0; i + may_stay < open.size(); ++i) close_connection(*open[i], reason);
  sockets_.loop.want_turn();
}

bool ClientPorts::is_wanted(const ClientProtocol& protocol) const {
  return protocol.plugin.empty() || plugins_.contains(protocol.plugin);
}

Result<void> ClientPorts::follow_plugins(std::set<std::string> enabled) {
  const bool fewer =
      !std::includes(enabled.begin(), enabled.end(), plugins_.begin(), plugins_.end());
  plugins_ = std::move(enabled);
  if (fewer) {
    // A socket leaves the map only in a later turn.
    for (const auto& [key, socket] : sockets_.sessions)
      if (!is_wanted(socket->protocol())) close_connection(*socket, "plugin disabled");
    sockets_.loop.want_turn();
  }
  for (auto& listener : listeners_)
    if (!is_wanted(listener->protocol())) listener->close();
  std::erase_if(listeners_, [this](const auto& one) { return !is_wanted(one->protocol()); });
  return opened_ && !paused_ && !failed_ ? listen() : Result<void>();
}

/// Opens the ports of each enabled protocol whose ports are not open yet.
Result<void> ClientPorts::listen() {
  for (const ClientProtocol& protocol : protocols_) {
    const bool listens = std::any_of(listeners_.begin(), listeners_.end(), [&](const auto& one) {
      return one->protocol().name == protocol.name;
    });
    failures_.erase(protocol.name);
    if (listens || !is_wanted(protocol)) continue;
    auto opened = listen_for(protocol);
    if (opened) continue;
    if (protocol.plugin.empty()) return opened;
    failures_[protocol.name] = opened.error().text;
    log_.error(LogArea::general, "the {} ports stay closed: {}. Disable and enable {} to try again",
               protocol.purpose, opened.error().text, protocol.plugin);
  }
  return {};
}

Result<void> ClientPorts::check_ports_of(std::string_view plugin) const {
  for (const ClientProtocol& protocol : protocols_) {
    if (protocol.plugin != plugin || protocol.addresses.empty()) continue;
    if (const auto failure = failures_.find(protocol.name); failure != failures_.end())
      return make_error(
          Errc::io, protocol.plugin + " is enabled, but its ports are closed: " + failure->second);
  }
  return {};
}

Result<std::shared_ptr<const ClientProtocol>> ClientPorts::protocol_at(
    std::string_view path) const {
  const auto found = std::find_if(protocols_.begin(), protocols_.end(), [path](const auto& one) {
    return std::any_of(one.upgrade_paths.begin(), one.upgrade_paths.end(),
                       [path](const std::string& own) { return own == "*" || own == path; });
  });
  if (found == protocols_.end())
    return make_error(Errc::not_found, "WebSocket is off (management.websocket)");
  if (!is_wanted(*found))
    return make_error(Errc::not_found, "the plugin " + found->plugin + " is not enabled");
  if (!opened_ || paused_) return make_error(Errc::unavailable, "this node takes no clients now");
  return std::make_shared<const ClientProtocol>(*found);
}

/// Opens all ports of the protocol, or none.
Result<void> ClientPorts::listen_for(const ClientProtocol& protocol) {
  std::shared_ptr<net::CertificateWatcher> tls;
  for (const auto& wanted : protocol.addresses) {
    if (wanted.tls && !tls) {
      auto made = net::CertificateWatcher::start(
          sockets_.loop.io(), listener_tls_options(protocol.tls.value_or(settings_.tls)), log_);
      if (!made) return made.error();
      tls = *made;
    }
  }
  // Testcontainers for Go waits for RabbitMQ's wording of the line below.
  const char* tls_name = protocol.plugin.empty() ? "TLS (SSL)" : "TLS";
  const std::size_t before = listeners_.size();
  for (const auto& wanted : protocol.addresses) {
    auto listener =
        std::make_unique<Listener>(sockets_, protocol.sockets.value_or(settings_.sockets),
                                   wanted.tls ? tls : nullptr, protocol);
    if (auto opened = listener->open(wanted.address, wanted.port); !opened) {
      for (; listeners_.size() > before; listeners_.pop_back()) listeners_.back()->close();
      return opened;
    }
    log_.info(LogArea::general, "started {}{} listener on {}:{}",
              protocol.plugin.empty() ? "" : protocol.purpose + " ", wanted.tls ? tls_name : "TCP",
              listener->interface(), listener->port());
    listeners_.push_back(std::move(listener));
  }
  return {};
}

}  // namespace warren::server
