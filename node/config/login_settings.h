#pragma once
// The chain of login backends (`auth_backends`, `http_dispatch.auth_backends`) and the cache
// (`auth_cache`). Values, read at the start only.

#include <cstdint>
#include <string>
#include <vector>

#include "base/defaults.h"
#include "base/result.h"

namespace warren::config {

class Config;

struct BackendSetting {
  /// internal, internal_loopback, oauth2, ldap or http.
  std::string name;
  bool cached{false};
  bool operator==(const BackendSetting&) const = default;
};

struct LoginStepSetting {
  BackendSetting authn, authz;
  bool operator==(const LoginStepSetting&) const = default;
};

struct LoginSettings {
  std::vector<LoginStepSetting> steps;
  std::vector<LoginStepSetting> http_steps;  ///< empty: the HTTP API uses `steps`
  std::int64_t cache_ttl_ms{defaults::kAuthCacheTtlMs};
  bool cache_refusals{defaults::kAuthCacheRefusals};
};

/// Leaves out the steps whose backends do not exist in this server.
LoginSettings make_login_settings(const Config& config);

/// Adds a warning for each step that is left out.
/// Errors: unsupported, if leaving a step out would lock everybody out or change a user's rights.
Result<void> check_login_settings(Config& config);

}  // namespace warren::config
