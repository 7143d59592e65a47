#include "node/http/server/websocket_upgrade.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "node/net/client_ports.h"

namespace warren::http {

namespace {

/// A browser on the node's host connects from the loopback address for any site that it shows. Only
/// a page of this host, or of a site in management.cors.allow_origins, counts as local.
bool is_local_origin(std::string_view origin, const std::vector<std::string>& allowed) {
  if (origin.empty() || std::ranges::count(allowed, origin) != 0) return true;
  const auto begin = origin.find("://");
  if (begin == std::string_view::npos) return false;
  const std::string_view rest = origin.substr(begin + 3);
  const std::string_view host = rest.substr(0, rest.find(':'));
  return host == "localhost" || host == "127.0.0.1" || rest.starts_with("[::1]");
}

}  // namespace

Result<std::shared_ptr<const server::ClientProtocol>> websocket_protocol(server::Node& node,
                                                                         const Request& request) {
  if (node.app() == nullptr)
    return make_error(Errc::unavailable, "the broker on this node is stopped");
  std::vector<std::string> segments = request.path;
  strip_prefix(segments, node.settings().http.path_prefix);
  std::string path;
  for (const std::string& segment : segments) path.append("/").append(segment);
  return node.app()->ports().protocol_at(path);
}

void hand_over_websocket(server::Node& node, const Request& request,
                         std::shared_ptr<const server::ClientProtocol> protocol,
                         net::Socket& socket, std::unique_ptr<server::TlsFilter> tls,
                         std::string_view input) {
  server::SocketShared& shared = node.app()->ports().sockets();
  if (socket.native_handle() >= shared.descriptor_max) return;
  std::make_shared<server::SocketSession>(shared, std::move(socket), std::move(tls),
                                          std::move(protocol))
      ->resume(input, is_local_origin(request.origin, node.settings().http.cors_origins));
}

}  // namespace warren::http
