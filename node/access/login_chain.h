#pragma once
// Tries the login backends in their configured order. Owner: the catalogue's owner.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "cluster/metadata/leases/freshness.h"
#include "node/access/identity.h"
#include "node/access/remote_backend.h"
#include "node/access/sasl.h"

namespace warren::metadata {
class Catalogue;
}

namespace warren::access {

struct Backend {
  std::shared_ptr<RemoteBackend> remote{};  ///< null: the users of the catalogue
  bool loopback_only{false};                ///< the catalogue refuses clients on other hosts
};

/// One entry of `auth_backends`. Both backends must accept the user.
struct LoginStep {
  Backend authn{};
  std::optional<Backend> authz{};  ///< has the permissions, if `authn` does not
};

struct LoginOptions {
  std::set<std::string, std::less<>> loopback_users{"guest"};
  std::vector<LoginStep> backends{LoginStep{}};
  std::vector<LoginStep> http_backends{};  ///< empty: the HTTP API uses `backends`
  std::string anonymous_password{};        ///< of the user of ANONYMOUS; empty: not checked
};

enum class LoginPort : bool { messaging, http };

class LoginChain {
 public:
  using Done = std::function<void(Result<Identity>)>;

  LoginChain(const metadata::Catalogue& catalogue, LoginOptions options);

  struct CatalogueWatch {
    std::function<metadata::Freshness()> freshness;
    /// Calls its argument later, when the freshness may have changed.
    std::function<void(std::function<void()>)> await;
  };
  /// Without a watch, the catalogue always counts as current.
  void watch_catalogue(CatalogueWatch watch);
  /// Errors: unavailable if the node knows that its users and permissions may be outdated.
  Result<void> check_catalogue() const;

  /// The first step that accepts the claim decides. A claim without a password counts as proven.
  /// `done` is called once, within this call or later. `now_s` is Unix time.
  /// Errors: unauthenticated; permission_denied if the user may not log in from that host;
  /// unavailable after stop() or the end of this object; that of check_catalogue(). The texts are
  /// for the log only.
  void log_in(const SaslClaim& claim, LoginOrigin origin, std::int64_t now_s, Done done,
              LoginPort port = LoginPort::messaging) const;
  /// Replaces the token of a login. A password does not expire, so any new one is accepted.
  /// Errors: as log_in(); permission_denied if the token belongs to another user.
  void renew(const Identity& who, std::string_view secret, LoginOrigin origin, std::int64_t now_s,
             Done done) const;
  /// Whether the HTTP API accepts a user of the catalogue whose password was checked earlier.
  bool resumes_session(std::string_view user, bool peer_is_loopback) const;

  void change_loopback_users(std::set<std::string, std::less<>> users);
  void clear_caches() const;
  /// Fails the requests that wait for a backend.
  void stop() const;

 private:
  struct Shared;
  class Run;

  std::shared_ptr<Shared> shared_;  // logins that wait hold it weakly
};

}  // namespace warren::access
