#pragma once
// The interface of a login backend that may answer later, such as an LDAP server, an HTTP service
// or an issuer of tokens.

#include <compare>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "node/access/scopes.h"

namespace warren::access {

struct TokenLogin;

/// Describes the client that logs in.
struct LoginOrigin {
  bool loopback{false};
  std::string host{};       ///< the client's IP address as text; empty inside the node
  std::string vhost{};      ///< set only by MQTT, which names the virtual host with the login
  std::string client_id{};  ///< set only by MQTT
};

struct LoginRequest {
  std::string user;  ///< empty for a Bearer token of the HTTP API
  /// The password or token. Without one, the client has proven its name in another way, such as
  /// with a certificate, and the backend only looks the user up.
  std::optional<std::string> password{};
  /// Another backend has accepted the login, and this one is asked as `auth_backends.N.authz`.
  bool authorize_only{false};
  LoginOrigin origin{};
  std::int64_t now_s{0};  ///< Unix time when the client asked
};

/// A user whom a backend has accepted. Several connections may share the `state`.
struct RemoteUser {
  std::string name;
  std::vector<std::string> tags{};
  /// The backend's immutable data for later questions, such as a distinguished name.
  std::shared_ptr<const void> state{};
  /// If this is set, the token holds all permissions, and authorize() is never called.
  std::shared_ptr<const TokenLogin> token{};
};

enum class ResourceKind : std::uint8_t { queue, exchange };

struct PermissionQuestion {
  enum class About : std::uint8_t { vhost, resource, topic };
  About about{About::vhost};
  std::string vhost{};
  Permission permission{Permission::read};  ///< for a resource or topic check
  ResourceKind kind{ResourceKind::exchange};
  std::string name{};         ///< the default exchange is called `amq.default`
  std::string routing_key{};  ///< for a topic check
  std::string client_id{};    ///< the MQTT client id, in all three checks
  std::string host{};         ///< the client's IP address, for a vhost check
  // NOLINTNEXTLINE(modernize-use-nullptr): the generated code compares with 0.
  auto operator<=>(const PermissionQuestion&) const = default;
};

/// A backend calls each `done` once on the broker's thread, within the call or later, and not at
/// all after it has been destroyed. It answers within its own time limit. The text of an error is
/// written to the log, so it never contains a password or a token.
class RemoteBackend {
 public:
  using LoginDone = std::function<void(Result<RemoteUser>)>;
  using AnswerDone = std::function<void(Result<bool>)>;

  virtual ~RemoteBackend() = default;
  /// Errors: unauthenticated if the backend refuses the user. Any other code means that the backend
  /// has failed, and such a result is never cached.
  virtual void authenticate(const LoginRequest& request, LoginDone done) = 0;
  /// The result is false for a refusal, and an error if the backend has failed.
  virtual void authorize(const RemoteUser& user, const PermissionQuestion& question,
                         AnswerDone done) = 0;
  /// Forgets all cached answers.
  virtual void clear_cache() {}
  /// Fails all requests that wait, and all later ones.
  virtual void stop() {}
};

}  // namespace warren::access
