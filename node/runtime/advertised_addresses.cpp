#include "node/runtime/advertised_addresses.h"

#include "cluster/lifecycle/peer_status.h"
#include "node/net/client_ports.h"
#include "node/runtime/node.h"

namespace warren::server {

membership::NamedValues<membership::NodeBrief::Address> advertised_addresses(const Node& node) {
  membership::NamedValues<membership::NodeBrief::Address> out;
  if (node.app() == nullptr) return out;
  const std::string& name = node.settings().node_name;
  for (const auto& listener : node.app()->ports().listeners())
    for (const config::Listener& wanted : listener->protocol().advertised) {
      if (wanted.tls != listener->tls()) continue;
      out.emplace_back(
          listener->name(),
          membership::NodeBrief::Address{
              wanted.address.empty() ? name.substr(name.find('@') + 1) : wanted.address,
              static_cast<std::uint16_t>(wanted.port == 0 ? listener->port() : wanted.port)});
    }
  return out;
}

std::function<std::pair<std::string, std::uint16_t>(std::uint64_t, std::string_view)>
advertised_by_members(const lifecycle::PeerStatus& peers) {
  return [&peers](std::uint64_t member, std::string_view listener) {
    membership::NodeBrief::Address address;
    if (const auto* brief = peers.last_brief(member))
      address = membership::value_named(brief->advertised, listener);
    return std::pair(address.host, address.port);
  };
}

}  // namespace warren::server
