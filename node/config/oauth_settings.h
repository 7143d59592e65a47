#pragma once
// The auth_oauth2.* settings. Values, read at the start only. Key files are not read here.

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/defaults.h"
#include "base/result.h"
#include "node/config/client_tls.h"

namespace warren::config {

/// One audience of tokens, and how its claims are read.
struct ResourceServerSettings {
  std::string resource_server_id;
  /// If set, replaces the default prefix (the id and a dot).
  std::optional<std::string> scope_prefix;
  std::string additional_scopes_key;
  std::vector<std::string> username_claims;
  std::map<std::string, std::string> scope_aliases;  ///< alias -> scopes with spaces between
  std::string resource_server_type{};                ///< the type in `authorization_details`
  std::string provider_id{};                         ///< a key of OAuthSettings::providers
  bool verify_audience{defaults::kOauthVerifyAudience};
  bool operator==(const ResourceServerSettings&) const = default;
};

/// An issuer of tokens, and where its keys come from.
struct OAuthProviderSettings {
  std::string issuer;
  std::string discovery_url;  ///< with its path and query; empty without an issuer
  std::string jwks_uri, authorization_endpoint, token_endpoint, end_session_endpoint;
  /// Key id -> the path of a file, a PEM text, or a JSON web key.
  std::map<std::string, std::string> signing_keys;
  std::string default_key;
  std::vector<std::string> algorithms;
  std::string proxy;  ///< a URL, which may have a password
  ClientTls tls;

  /// Keys are only fetched over HTTPS.
  bool fetches_keys() const { return !jwks_uri.empty() || discovery_url.starts_with("https://"); }
  bool operator==(const OAuthProviderSettings&) const = default;
};

struct OAuthSettings : ResourceServerSettings {
  bool require_expiry{defaults::kOauthRequireExpiry};
  Millis key_refresh_ms{defaults::kOauthKeyRefreshMs};
  std::vector<ResourceServerSettings> resource_servers;  ///< further audiences
  /// The top-level settings are the provider with the empty id.
  std::map<std::string, OAuthProviderSettings> providers;

  /// Whether some resource server takes the tokens of this provider.
  bool uses_provider(const std::string& id) const;
  bool operator==(const OAuthSettings&) const = default;
};

/// Errors: invalid_argument, unsupported. The text names the setting and its origin.
Result<OAuthSettings> make_oauth_settings(const Config& config);

/// Checks the settings of a node that uses the backend `oauth2`. Errors: as above.
Result<void> check_oauth_settings(const Config& config);

}  // namespace warren::config
