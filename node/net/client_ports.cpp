#include "node/net/client_ports.h"

#include <algorithm>
#include <filesystem>
#include <utility>

namespace warren::server {

Result<void> ClientPorts::open() {
  if (!paused_ && listeners_.empty()) {
    if (auto listening = listen(); !listening) {
      stop_listening();
      return listening;
    }
  }
  opened_ = true;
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

void ClientPorts::follow_majority(bool outvoted) {
  const bool pause = outvoted && settings_.cluster.partition_handling == "pause_minority";
  const bool changed = std::exchange(paused_, pause) != pause;
  if (changed && pause) {
    log_.warning(LogArea::cluster,
                 "this node is in a minority and pauses (pause_minority): it closes client "
                 "connections, and takes none until it reaches a majority again");
    stop_listening();
    send_away("Node is in a minority");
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
    if (socket->session() == nullptr ||
        socket->session()->client().info().state < broker::ClientState::closing)
      open.push_back(socket);
  for (std::size_t i = 0; i + may_stay < open.size(); ++i) {
    if (auto* session = open[i]->session())
      session->client().close(broker::CloseReason::node_unavailable,
                              "broker forced connection closure with reason '" + reason + "'");
    else
      open[i]->drop(reason);
  }
  sockets_.loop.want_turn();
}

bool ClientPorts::is_wanted(const ClientProtocol& protocol) const {
  return protocol.plugin.empty() || plugins_.contains(protocol.plugin);
}

Result<void> ClientPorts::follow_plugins(std::set<std::string> enabled) {
  plugins_ = std::move(enabled);
  for (auto& listener : listeners_)
    if (!is_wanted(listener->protocol())) listener->close();
  std::erase_if(listeners_, [this](const auto& one) { return !is_wanted(one->protocol()); });
  return opened_ && !paused_ && !failed_ ? listen() : Result<void>();
}

void ClientPorts::follow_feature_flags(const std::function<bool(std::string_view)>& is_enabled) {
  bool changed = false;
  for (const ClientProtocol& protocol : protocols_) {
    const std::string& flag = protocol.feature_flag;
    if (flag.empty() || flags_.contains(flag)) continue;
    if (is_enabled(flag)) {
      flags_.insert(flag);
      changed = true;
    } else if (is_wanted(protocol) && waiting_.insert(protocol.name).second) {
      log_.warning(LogArea::general,
                   "the {} ports stay closed until the feature flag {} is enabled",
                   protocol.purpose, flag);
    }
  }
  if (!changed || !opened_ || paused_ || failed_) return;
  if (const auto opened = listen(); !opened)
    log_.error(LogArea::general, "a client port cannot be opened: {}", opened.error().text);
}

/// Opens the ports of each enabled protocol whose ports are not open yet.
Result<void> ClientPorts::listen() {
  for (const ClientProtocol& protocol : protocols_) {
    const bool listens = std::any_of(listeners_.begin(), listeners_.end(), [&](const auto& one) {
      return one->protocol().name == protocol.name;
    });
    if (listens || !is_wanted(protocol)) continue;
    if (!protocol.feature_flag.empty() && !flags_.contains(protocol.feature_flag)) continue;
    if (auto opened = listen_for(protocol); !opened) return opened;
  }
  return {};
}

/// Opens all ports of the protocol, or none.
Result<void> ClientPorts::listen_for(const ClientProtocol& protocol) {
  std::shared_ptr<TlsContext> tls;
  for (const auto& wanted : protocol.addresses) {
    if (wanted.tls && !tls) {
      auto made = TlsContext::make(settings_.tls);
      if (!made) return made.error();
      tls = *made;
    }
  }
  const std::size_t before = listeners_.size();
  for (const auto& wanted : protocol.addresses) {
    auto listener = std::make_unique<Listener>(sockets_, settings_.sockets,
                                               wanted.tls ? tls : nullptr, protocol);
    if (auto opened = listener->open(wanted.address, wanted.port); !opened) {
      for (; listeners_.size() > before; listeners_.pop_back()) listeners_.back()->close();
      return opened;
    }
    log_.info(LogArea::general, "started {} listener on {}:{}", wanted.tls ? "TLS" : "TCP",
              listener->interface(), listener->port());
    listeners_.push_back(std::move(listener));
  }
  return {};
}

void ClientPorts::renew_certificates() {
  constexpr Millis kEvery = 10'000;
  if (sockets_.loop.steady_ms() < certificates_due_) return;
  certificates_due_ = sockets_.loop.steady_ms() + kEvery;
  const bool any = std::any_of(listeners_.begin(), listeners_.end(),
                               [](const auto& listener) { return listener->tls(); });
  if (!any) return;
  std::string now;
  for (const auto& file :
       {settings_.tls.cert_file, settings_.tls.key_file, settings_.tls.ca_file}) {
    std::error_code missing;
    const auto changed = std::filesystem::last_write_time(file, missing);
    now += std::to_string(missing ? 0 : changed.time_since_epoch().count()) + " ";
  }
  const std::string before = std::exchange(certificates_, now);
  if (before.empty() || before == now) return;
  auto tls = TlsContext::make(settings_.tls);
  if (!tls) {
    // Only some of the files may have been replaced so far, so the next change is tried again.
    log_.warning(LogArea::general, "the certificate's files have changed and cannot be used: {}",
                 tls.error().text);
    return;
  }
  for (auto& listener : listeners_)
    if (listener->tls()) listener->renew(*tls);
  log_.info(LogArea::general, "new TLS connections get the renewed certificate");
}

}  // namespace warren::server
