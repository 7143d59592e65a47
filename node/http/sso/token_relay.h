#pragma once
// Passes the management page's token requests to the issuer and adds the client secret, which
// browsers must not learn. Owner: the loop's thread.

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "node/config/page_login_settings.h"
#include "node/http/protocol/message.h"
#include "node/outbound/http.h"

namespace warren::http {

class TokenRelay {
 public:
  using Answer = std::function<void(Response)>;
  using Report = std::function<void(const std::string& cause)>;

  /// `report` is told when the cause of failures changes.
  TokenRelay(std::unique_ptr<outbound::HttpClient> client, Report report)
      : report_(std::move(report)), client_(std::move(client)) {}

  /// Answers as a token endpoint does (RFC 6749, 5). `form` is the body of the browser's request.
  /// Requires: `server` outlives this object.
  void relay(const config::PageResourceServer& server, std::string_view form, Answer answer);

 private:
  void post(const config::PageResourceServer& server, std::string url, std::string form,
            const Answer& answer);
  void fail(const std::string& cause, const Answer& answer);

  Report report_;
  std::string last_cause_;
  std::size_t waiting_{0};
  std::unique_ptr<outbound::HttpClient> client_;
};

}  // namespace warren::http
