#pragma once
// The ports on which a node accepts clients, for all protocols. Owner: the app, on the loop's
// thread.

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/log.h"
#include "node/config/settings.h"
#include "node/net/listener.h"

namespace warren::server {

/// Invariant: the ports listen while they are opened and not paused, unless that has failed.
class ClientPorts {
 public:
  /// Requires: all references outlive it.
  ClientPorts(const config::Settings& settings, SocketShared& sockets, Logger& log,
              std::vector<ClientProtocol> protocols)
      : settings_(settings), sockets_(sockets), log_(log), protocols_(std::move(protocols)) {}

  /// Opens the ports; during a pause, they open when it ends. A repeated call does nothing. The
  /// failure of a plugin's ports is only logged. Errors: those of another listener or of its
  /// certificate.
  Result<void> open();
  /// Stops listening. Established connections stay open.
  void close();
  /// Opens and closes the ports of protocols that need a plugin, and closes the connections of
  /// disabled plugins. Errors: as open().
  Result<void> follow_plugins(std::set<std::string> enabled);
  /// Closes client connections until only `may_stay` are left.
  void send_away(const std::string& reason, std::size_t may_stay = 0);
  /// Call periodically. With `cluster_partition_handling = pause_minority`, a node in the minority
  /// closes its client connections and accepts no new ones, so that the clients move to the
  /// majority. A pod without that setting only stops listening, so that it is not ready. Either
  /// kind of node also stops listening while its disc hangs, and keeps its clients.
  void follow_majority(bool outvoted, bool disc_hangs);
  /// Returns the protocol for an upgrade to WebSocket at this path of the management port.
  /// Errors: not_found; unavailable: the node takes no clients.
  Result<std::shared_ptr<const ClientProtocol>> protocol_at(std::string_view path) const;
  /// Errors: io, with the reason, if the ports of this enabled plugin have failed to open.
  Result<void> check_ports_of(std::string_view plugin) const;
  SocketShared& sockets() const { return sockets_; }
  bool paused() const { return paused_; }
  /// True while the ports cannot be opened again after a pause.
  bool has_failed() const { return failed_; }
  const std::vector<std::unique_ptr<Listener>>& listeners() const { return listeners_; }

 private:
  bool is_wanted(const ClientProtocol& protocol) const;
  Result<void> listen();
  Result<void> listen_for(const ClientProtocol& protocol);
  void stop_listening();

  const config::Settings& settings_;
  SocketShared& sockets_;
  Logger& log_;
  const std::vector<ClientProtocol> protocols_;
  std::set<std::string> plugins_;
  std::map<std::string, std::string> failures_;  ///< by protocol: why its ports did not open
  std::vector<std::unique_ptr<Listener>> listeners_;
  bool opened_{false};
  bool paused_{false};
  bool outvoted_{false};
  bool failed_{false};  ///< listening failed after a pause, and this was logged
};

}  // namespace warren::server
