#pragma once
// The typed settings of the LDAP backend. They are read at the start only.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/defaults.h"
#include "base/result.h"
#include "node/config/client_tls.h"
#include "node/config/ldap_query.h"

namespace warren::config {

class Config;

/// The name and password of a simple bind. Both are empty for anonymous access.
struct LdapAccount {
  std::string dn, password;
  bool operator==(const LdapAccount&) const = default;
};

struct LdapSettings {
  enum class Encryption : std::uint8_t { none, tls, start_tls };

  std::vector<std::string> servers;
  std::uint16_t port{defaults::kLdapPort};
  Encryption encryption{Encryption::none};
  ClientTls tls;
  std::size_t pool_size{defaults::kLdapPoolSize};
  std::optional<std::int64_t> timeout_ms, idle_timeout_ms;  ///< absent: no limit
  bool log_decisions{false};

  std::string user_dn_pattern{defaults::kLdapUserDnPattern};
  // An empty text means that the setting is not used.
  std::string user_bind_pattern, dn_lookup_attribute, dn_lookup_base, group_lookup_base;
  /// An absent account means `as_user`.
  std::optional<LdapAccount> dn_lookup_bind, other_bind;

  LdapQuery vhost_access, resource_access, topic_access;
  std::vector<LdapTagQuery> tag_queries;
};

/// Errors: invalid_argument, unsupported; the text names the setting.
Result<LdapSettings> make_ldap_settings(const Config& config);

}  // namespace warren::config
