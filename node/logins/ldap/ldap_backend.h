#pragma once
// The login backend that asks an LDAP directory.

#include <functional>
#include <memory>

#include "base/log.h"
#include "base/result.h"
#include "node/access/remote_backend.h"

namespace warren::config {
struct LdapSettings;
}

namespace warren::logins {

/// `post` runs work on the broker's thread, and is called from other threads. No server is
/// contacted before the first login. Errors: invalid_argument if a TLS file cannot be used.
Result<std::unique_ptr<access::RemoteBackend>> make_ldap_backend(
    std::shared_ptr<const config::LdapSettings> settings,
    std::function<void(std::function<void()>)> post, Logger& log);

}  // namespace warren::logins
