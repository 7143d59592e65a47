#pragma once
// The settings that decide whom the node trusts and what it refuses: tokens, restrictions, the
// guards of the HTTP ports, and shovels. Values, read at the start only.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/defaults/node.h"
#include "node/config/settings.h"
#include "node/config/vhost_defaults.h"

namespace warren::config {

/// Operations that the node denies every user.
struct RestrictionSettings {
  std::set<std::string> denied_features, disabled_queue_types;
  std::map<std::string, std::int64_t> parameter_limits;  ///< by component
  /// A pattern of names, and the limits of a new virtual host that matches it.
  std::vector<std::pair<std::string, std::map<std::string, std::int64_t>>> default_vhost_limits;
  std::set<std::string> disabled_exchange_types;
  std::vector<DefaultUserSettings> default_users;
  std::vector<DefaultPolicySettings> default_policies;
};

struct ShovelSettings {
  bool predeclared{defaults::kShovelPredeclared};
  std::map<std::string, std::string> tls_options;     ///< defaults, by their names in a URI
  std::map<std::string, std::string> static_shovels;  ///< name -> JSON
};

struct HttpGuardSettings {
  bool passwords_refused{defaults::kDisableBasicAuth};  ///< the API takes tokens only
  bool operator_policies_locked{defaults::kOperatorPoliciesLocked};
  bool replicas_locked{defaults::kReplicaOperationsLocked};
  std::vector<std::pair<std::string, std::string>> security_headers;
  bool metrics_need_login{defaults::kMetricsNeedLogin};
  bool metrics_only_tls{false};
};

struct HttpAuthSettings;
struct LdapSettings;
struct LoginSettings;
struct OAuthSettings;
struct ProtocolSettings;
struct RemoteDefinitionsSettings;

struct ProtectionSettings {
  std::shared_ptr<const OAuthSettings> oauth;  ///< null if invalid, and then not in use
  std::string anonymous_password;              ///< empty: not checked
  RestrictionSettings restrictions;
  ShovelSettings shovels;
  HttpGuardSettings http_guard;
  std::shared_ptr<const LoginSettings> logins;        ///< null: only the internal backend is used
  std::shared_ptr<const ProtocolSettings> protocols;  ///< null: only AMQP over TCP is served
  std::shared_ptr<const RemoteDefinitionsSettings> remote_definitions;  ///< may be null
  std::shared_ptr<const HttpAuthSettings> http_auth;  ///< null if invalid, and then not in use
  std::shared_ptr<const LdapSettings> ldap;           ///< null if invalid, and then not in use
};

/// Cannot fail, because load_config has checked every value.
ProtectionSettings make_protection_settings(const Config& config);

}  // namespace warren::config
