#include "node/runtime/advertised_addresses.h"

#include "node/net/client_ports.h"
#include "node/runtime/node.h"
#include "node/runtime/node_brief.h"
#include "node/runtime/peer_status.h"

namespace warren::server {

boost::json::value advertised_addresses(const Node& node) {
  boost::json::object out;
  if (node.app() == nullptr) return out;
  const std::string& name = node.settings().node_name;
  for (const auto& listener : node.app()->ports().listeners())
    for (const config::Listener& wanted : listener->protocol().advertised) {
      if (wanted.tls != listener->tls()) continue;
      out.emplace(
          listener->name(),
          boost::json::object{
              {"host", wanted.address.empty() ? name.substr(name.find('@') + 1) : wanted.address},
              {"port", wanted.port == 0 ? listener->port() : wanted.port}});
    }
  return out;
}

static std::pair<std::string, std::uint16_t> advertised_in(const boost::json::value* brief,
                                                           std::string_view listener) {
  const boost::json::value* address = said_in(said_in(brief, "advertised"), listener);
  const boost::json::value* host = said_in(address, "host");
  const boost::json::value* port = said_in(address, "port");
  if (host == nullptr || !host->is_string() || port == nullptr) return {};
  boost::system::error_code error;
  const auto number = port->to_number<std::uint16_t>(error);
  if (error) return {};
  return {std::string(host->get_string()), number};
}

std::function<std::pair<std::string, std::uint16_t>(std::uint64_t, std::string_view)>
advertised_by_members(const PeerStatus& peers) {
  return [&peers](std::uint64_t member, std::string_view listener) {
    return advertised_in(peers.last_brief(member), listener);
  };
}

}  // namespace warren::server
