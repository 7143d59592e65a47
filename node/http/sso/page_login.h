#pragma once
// Serves the addresses through which people log in to the management page with an identity
// provider. They are those of RabbitMQ, because issuers and portals have them registered.
// Owner: the loop's thread.

#include <functional>
#include <memory>
#include <string>

#include "node/config/page_login_settings.h"
#include "node/http/protocol/message.h"

namespace warren::server {
class Node;
}

namespace warren::http {

class TokenRelay;

/// Requires: the node outlives this object, or `close` has been called.
class PageLogin {
 public:
  using Answer = std::function<void(Response)>;

  explicit PageLogin(server::Node& node);
  ~PageLogin();

  /// Returns false, without answering, if the request is not part of such a login.
  bool serve(const Request& request, const Answer& answer);
  /// Abandons the requests to issuers.
  void close();

 private:
  std::string settings_json() const;
  Response front_page(bool gzip) const;
  void accept_token(const Request& request, const Answer& answer);
  void relay_token(const Request& request, const Answer& answer);

  server::Node& node_;
  const config::PageLoginSettings settings_;
  const bool passwords_refused_;
  std::unique_ptr<TokenRelay> relay_;  ///< made by its first request
};

}  // namespace warren::http
