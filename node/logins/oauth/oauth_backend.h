#pragma once
// The login backend `oauth2`, which takes an access token in place of a password.

#include <memory>

#include "base/result.h"
#include "node/access/remote_backend.h"
#include "node/logins/oauth/issuer_links.h"

namespace warren::config {
struct OAuthSettings;
}

namespace warren::logins {

/// Reads the configured key files, and starts to fetch the keys of the issuers without waiting for
/// them. The backend answers within the call, unless a token names a key that must be fetched.
/// Errors: io, invalid_argument. The text names the setting.
Result<std::shared_ptr<access::RemoteBackend>> make_oauth_backend(
    const config::OAuthSettings& settings, const IssuerLinks& links);

}  // namespace warren::logins
