#pragma once
// Which ports serve HTTP: those of the management API while the plugin rabbitmq_management is enabled, that of
// the metrics while rabbitmq_prometheus is, and while the app runs; otherwise none.

#include "node/http/api_guard.h"
#include "node/http/server/listener.h"
#include "node/runtime/node.h"

#include <memory>
#include <string>
#include <vector>

namespace warren::http {

/// Owner: the loop's thread. May go before the node does.
class Management {
 public:
  explicit Management(server::Node& node) : node_(node), guard_(std::make_shared<const ApiGuard>(node)) {}
  ~Management();
  /// Opens or closes the listeners as the enabled plugins ask.
  /// Errors: io (a port is taken), invalid_argument (address, certificate).
  Result<void> apply(const std::vector<std::string>& plugins);

 private:
  using Listeners = std::vector<std::shared_ptr<Listener>>;
  Result<void> open_api();
  Result<void> open_metrics();
  Result<void> open(Listeners& to, Service service, const Listener::Place& place, const std::string& protocol, const char* purpose);
  static void close(Listeners& listeners);
  void show_listeners();

  server::Node& node_;
  std::shared_ptr<const ApiGuard> guard_;  ///< shared with the listeners, which may end later
  Listeners api_, metrics_;
  std::vector<server::Node::PluginListener> shown_api_, shown_metrics_;
};

}  // namespace warren::http
