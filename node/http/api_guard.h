#pragma once
// Enforces the restrictions that the settings place on HTTP, before a request reaches its handler.
// They can forbid passwords, changes to operator policies and replicas, and metrics without a
// login. Owner: the loop's thread.

#include <functional>
#include <memory>

#include "node/config/protection_settings.h"
#include "node/http/protocol/message.h"
#include "node/http/sso/page_login.h"
#include "node/runtime/node.h"

namespace warren::http {

/// Requires: the node outlives this object.
class ApiGuard {
 public:
  explicit ApiGuard(server::Node& node)
      : node_(node),
        settings_(config::make_protection_settings(node.config()).http_guard),
        page_login_(std::make_unique<PageLogin>(node)) {}

  /// Ends the work that must not outlive the node, since listeners may keep this object longer.
  void close() const { page_login_->close(); }

  const config::HttpGuardSettings& settings() const { return settings_; }
  /// Answers a request to the management port, with the headers that the settings ask for.
  void serve(Request request, std::function<void(Response)> answer) const;
  /// Reports, now or later, whether a request to the management port may send a large body.
  void trusts(const Request& request, const std::function<void(const Result<void>&)>& done) const;
  /// Answers a request to the metrics port.
  void serve_metrics(const Request& request, const std::function<void(Response)>& answer) const;

 private:
  server::Node& node_;
  const config::HttpGuardSettings settings_;
  const std::unique_ptr<PageLogin> page_login_;
};

}  // namespace warren::http
