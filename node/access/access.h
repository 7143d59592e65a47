#pragma once
// Who may do what: logins, permissions, topic permissions, limits, the user_id property. Reads the
// catalogue, changes nothing. Owner: the catalogue's owner.

#include "base/result.h"
#include "cluster/metadata/catalogue.h"
#include "node/access/identity.h"
#include "node/access/login_chain.h"
#include "node/access/patterns.h"
#include "node/access/remote_login.h"
#include "node/access/restrictions.h"
#include "node/access/sasl.h"
#include "node/access/token_login.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace warren::access {

struct AccessOptions {
  LoginOptions logins;
  std::uint32_t match_limit{kMatchLimit};  ///< steps of one pattern of a permission
  Restrictions restrictions;
};

/// What patterns of topic permissions may name in braces.
struct TopicContext {
  std::string client_id;  ///< MQTT client id; "" for AMQP clients
};

class Access {
 public:
  explicit Access(const metadata::Catalogue& catalogue, AccessOptions options = {});

  LoginChain& logins() { return logins_; }

  /// Whether they may enter the vhost at all (have a permission there).
  bool can_access_vhost(const Identity& who, std::string_view vhost) const;
  /// Patterns are searched unanchored; "" allows nothing. The default exchange is `amq.default`.
  bool can(const Identity& who, std::string_view vhost, Permission permission,
           std::string_view resource_name);
  /// Whether the routing key is allowed; without a token true where the exchange has no topic permission for
  /// the user.
  /// Requires: permission is write (publish) or read (bind).
  bool can_use_topic(const Identity& who, std::string_view vhost, std::string_view exchange,
                     std::string_view routing_key, Permission permission,
                     const TopicContext& context = {});
  /// As `can_access_vhost`, `can` and `can_use_topic`, with the 403 text. Those say no to a remote login.
  /// Errors: permission_denied, or one that is_pending() (remote_login.h).
  Result<void> require_vhost(const Identity& who, std::string_view vhost) const;
  Result<void> require(const Identity& who, std::string_view vhost, Permission permission,
                       ResourceKind kind, std::string_view resource_name);
  Result<void> require_topic(const Identity& who, std::string_view vhost,
                             std::string_view exchange, std::string_view routing_key,
                             Permission permission, const TopicContext& context = {});

  std::vector<std::string> tags(const Identity& who) const;
  bool has_tag(const Identity& who, std::string_view tag) const;

  /// The property of a message against who sends it; an impersonator may be anybody.
  /// Errors: invalid_argument (406).
  Result<void> check_user_id(const Identity& who, std::string_view claimed) const;

  // Limits: a negative or absent one is none, 0 refuses all. `now` counts those that exist without
  // the new one. Errors: exhausted (530), with the text for the client.
  Result<void> check_vhost_connections(std::string_view user, std::string_view vhost,
                                       std::uint64_t now) const;
  Result<void> check_user_connections(std::string_view user, std::uint64_t now) const;
  Result<void> check_user_channels(std::string_view user, std::uint64_t now) const;

  Patterns& patterns() { return patterns_; }

 private:
  const metadata::Catalogue& catalogue_;
  LoginChain logins_;
  Patterns patterns_;
};

/// The text of a 403 on a queue or exchange.
std::string refused_text(Permission permission, ResourceKind kind, std::string_view name,
                         std::string_view vhost, std::string_view user);

/// Nothing when it is absent or negative.
std::optional<std::uint64_t> limit_of(const std::map<std::string, std::int64_t>& limits,
                                      const char* name);

/// Checks a JSON-free limits table: known names only. Kind: "vhost" or "user".
/// Errors: invalid_argument naming the limit.
Result<void> check_limit_names(std::string_view kind,
                               const std::map<std::string, std::int64_t>& limits);

}  // namespace warren::access
