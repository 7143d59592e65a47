#include "node/standby/service/link_listener.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/ip/v6_only.hpp>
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
    : loop_(loop),
      site_(site),
      interface_(std::move(interface)),
      heard_(std::move(heard)),
      acceptor_(loop.io()) {}

LinkListener::~LinkListener() = default;

void LinkListener::look() {
  namespace ip = boost::asio::ip;
  const std::string& key = site_.site().key;
  std::erase_if(connections_,
                [&key](const auto& one) { return one->over || one->socket->key() != key; });
  boost::system::error_code failure;
  if (key.empty()) {
    acceptor_.close(failure);
    error_.clear();
    return;
  }
  if (open()) return accept();
  const ip::address address = interface_.empty() ? ip::address(ip::address_v6::any())
                                                 : ip::make_address(interface_, failure);
  if (!failure) failure = listen(address);
  if (failure && interface_.empty()) failure = listen(ip::address_v4::any());
  if (!failure) {
    error_.clear();
    site_.log().info(LogArea::cluster, "standby: listening on port {}", site_.port());
    return accept();
  }
  const std::string why = fmt::format(
      "cannot listen on {}port {}: {}; set warren.standby.port or warren.standby.interface",
      interface_.empty() ? "" : "address '" + interface_ + "', ", site_.port(), failure.message());
  if (std::exchange(error_, why) != why) site_.log().error(LogArea::cluster, "standby: {}", why);
}

boost::system::error_code LinkListener::listen(const boost::asio::ip::address& address) {
  using boost::asio::ip::tcp;
  const tcp::endpoint endpoint(address, site_.port());
  boost::system::error_code failure, ignored;
  acceptor_.open(endpoint.protocol(), failure);
  if (!failure) acceptor_.set_option(tcp::acceptor::reuse_address(true), failure);
  if (!failure && address.is_v6()) acceptor_.set_option(boost::asio::ip::v6_only(false), failure);
  if (!failure) acceptor_.bind(endpoint, failure);
  if (!failure) acceptor_.listen(tcp::acceptor::max_listen_connections, failure);
  if (failure) acceptor_.close(ignored);
  return failure;
}

/// After a failure, such as a lack of descriptors, the next look() tries again.
void LinkListener::accept() {
  if (std::exchange(accepting_, true)) return;
  auto accepted = site_.guarded(
      [this](const boost::system::error_code& failure, boost::asio::ip::tcp::socket socket) {
        accepting_ = false;
        if (failure || !open()) return;
        loop_.refresh();
        add(std::move(socket));
        accept();
      });
  acceptor_.async_accept([accepted](const boost::system::error_code& failure,
                                    boost::asio::ip::tcp::socket socket) mutable {
    accepted(failure, std::move(socket));
  });
}

void LinkListener::add(boost::asio::ip::tcp::socket socket) {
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
