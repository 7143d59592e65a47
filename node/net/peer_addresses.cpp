#include "node/net/peer_addresses.h"

#include <string>

namespace warren::server {

broker::PeerInfo peer_addresses(const net::Socket& socket,
                                const std::optional<ProxyHeader>& proxy) {
  broker::PeerInfo info;
  boost::system::error_code ec;
  const auto name = [](const boost::asio::ip::tcp::endpoint& e) {
    auto address = e.address();
    if (address.is_v6() && address.to_v6().is_v4_mapped())
      return boost::asio::ip::make_address_v4(boost::asio::ip::v4_mapped, address.to_v6())
          .to_string();
    return address.to_string();
  };
  const auto is_loopback = [](const std::string& host) {
    return host == "::1" || host.starts_with("127.");
  };
  const auto remote = socket.remote_endpoint(ec);
  if (!ec) {
    info.peer_host = name(remote);
    info.loopback = is_loopback(info.peer_host);
    info.peer_port = remote.port();
  }
  const auto local = socket.local_endpoint(ec);
  if (!ec) {
    info.host = name(local);
    info.port = local.port();
  }
  if (proxy && proxy->kind == ProxyHeader::Kind::known) {
    info.peer_host = proxy->source;
    info.peer_port = proxy->source_port;
    info.host = proxy->destination;
    info.port = proxy->destination_port;
  }
  // Anybody can send a header: one from another host makes nobody local. Whose address the proxy
  // does not know may be anywhere.
  info.loopback = info.loopback && is_loopback(info.peer_host) &&
                  (!proxy || proxy->kind != ProxyHeader::Kind::unknown);
  return info;
}

}  // namespace warren::server
