#pragma once
// Logs in the user of an HTTP request. A remote backend may answer later, so the results come by
// callback. Owner: the loop's thread.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/broker/broker.h"
#include "node/http/protocol/message.h"

namespace warren::http {

using LoginDone = std::function<void(Result<access::Identity>)>;

struct CookieSession {
  std::string cookie{}, user{};
  std::optional<std::string> password{};  ///< of a user of an external backend
  std::int64_t until_s{0};
};

/// Returns the session of the request's cookie, unless it is forged, has expired or has ended.
std::optional<CookieSession> session_of(const broker::Broker& broker, std::string_view secret,
                                        const Request& request);

/// Returns the Basic credentials or the Bearer token of a request.
std::optional<access::SaslClaim> claim_of(const Request& request);

/// Checks the claim and counts the attempt. `done` is called once, synchronously or later. `life`
/// expires with the broker.
/// Errors: unauthenticated, permission_denied; unavailable if the broker has stopped meanwhile.
void check_login(broker::Broker& broker, std::weak_ptr<const void> life, const Request& request,
                 const access::SaslClaim& claim, LoginDone done);

/// Checks the request's credentials, or else its session cookie. `secret` is the key of the
/// cookies. A cookie and a repeated check are not counted as login attempts. Otherwise as
/// check_login().
void identify(broker::Broker& broker, std::weak_ptr<const void> life, std::string_view secret,
              const Request& request, bool repeated, LoginDone done);

/// Whether the answer of the route with this pattern may depend on all the virtual hosts that the
/// user may enter. This is assumed of every route that is not known to be independent of them.
bool depends_on_vhosts(std::string_view pattern);

/// Calls `then` once the remote backend has said which of these virtual hosts the user may enter.
void ask_about_vhosts(const std::shared_ptr<access::RemoteLogin>& login,
                      std::vector<std::string> vhosts, std::function<void()> then);

}  // namespace warren::http
