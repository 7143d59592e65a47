#include "node/standby/service/link_listener.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/standby/link/conversation.h"
#include "node/standby/service/link_socket.h"

namespace warren::server {

struct LinkListener::Inbound {
  Inbound(NodeSite& site, const Heard& heard)
      : responder(site, heard),
        conversation(
            [this](std::string head, std::string bytes) {
              socket->send(std::move(head), std::move(bytes));
            },
            [this](const std::string& method, const standby::Body& request, standby::Reply reply) {
              responder.serve(method, request, std::move(reply));
            }) {}
  ~Inbound() { socket->close(); }

  std::shared_ptr<LinkSocket> socket;
  standby::Responder responder;
  standby::Conversation conversation;
  std::string from;
  bool over{false};
};

LinkListener::LinkListener(Loop& loop, NodeSite& site, std::string interface, Heard heard)
    : loop_(loop), site_(site), interface_(std::move(interface)), heard_(std::move(heard)) {}

LinkListener::~LinkListener() = default;

void LinkListener::look() {
  const std::string& key = site_.site().key;
  std::erase_if(connections_,
                [&key](const auto& one) { return one->over || one->socket->key() != key; });
  if (key.empty()) {
    port_.close();
    error_.clear();
    return;
  }
  if (open()) return;
  const auto opened =
      port_.open(loop_.io(), interface_, site_.port(), SOMAXCONN, [this](net::Socket socket) {
        loop_.refresh();
        if (site_.app_runs()) add(std::move(socket));
        return true;
      });
  if (opened) {
    error_.clear();
    site_.log().info(LogArea::cluster, "standby: listening on port {}", site_.port());
    return;
  }
  const std::string why = fmt::format(
      "cannot listen on {}port {}: {}; set warren.standby.port or warren.standby.interface",
      interface_.empty() ? "" : "address '" + interface_ + "', ", site_.port(),
      opened.error().text);
  if (std::exchange(error_, why) != why) site_.log().error(LogArea::cluster, "standby: {}", why);
}

void LinkListener::add(net::Socket socket) {
  if (site_.site().key.empty()) return;
  if (connections_.size() == kConnectionsMax) {
    const auto stranger = std::ranges::find_if(
        connections_, [](const auto& one) { return one->over || !one->socket->established(); });
    if (stranger == connections_.end()) return;
    connections_.erase(stranger);
  }
  Inbound& inbound = *connections_.emplace_back(std::make_unique<Inbound>(site_, heard_));
  boost::system::error_code ignored;
  inbound.from = socket.remote_endpoint(ignored).address().to_string();
  const auto on_frame = [this, &inbound](std::string frame) {
    if (inbound.socket->key() != site_.site().key) return;  // the next look() closes it
    if (auto taken = inbound.conversation.on_frame(std::move(frame)); !taken)
      ended(inbound, taken.error());
  };
  const auto on_closed = [this, &inbound](const Error& why) { ended(inbound, why); };
  inbound.socket = std::make_shared<LinkSocket>(
      loop_, site_.site().key,
      standby::Channel::Events{site_.guarded(on_frame), site_.guarded(on_closed)});
  inbound.socket->accept(std::move(socket));
}

void LinkListener::ended(Inbound& inbound, const Error& why) {
  constexpr Millis kRefusalLogGapMs = 10'000;
  inbound.over = true;
  inbound.socket->close();
  inbound.responder.thaw();
  if (why.code == Errc::unavailable || loop_.steady_ms() < log_refusal_at_) return;
  log_refusal_at_ = loop_.steady_ms() + kRefusalLogGapMs;
  site_.log().warning(LogArea::cluster, "standby: the connection from {} has ended: {}",
                      inbound.from, why.text);
}

}  // namespace warren::server
