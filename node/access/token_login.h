#pragma once
// Logins with OAuth 2.0 access tokens: a signed token says who somebody is, what they may do and until
// when; nothing is looked up. Pure: the caller knows the time.
// Source: RFC 7519 (claims), RabbitMQ's documentation of its OAuth 2.0 backend.

#include "node/access/jwt.h"
#include "node/access/scopes.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace warren::access {

/// One audience of tokens, and how its claims are read.
struct ResourceServer {
  std::string resource_server_id;           ///< who a token must be for (`aud`); "" = not looked at
  std::optional<std::string> scope_prefix;  ///< scopes of ours begin with it; default: the id and a dot
  std::string additional_scopes_key;        ///< claims with more scopes, separated by spaces
  std::vector<std::string> username_claims; ///< looked at before sub and client_id
  std::map<std::string, std::vector<std::string>> scope_aliases;
  std::string resource_server_type;         ///< selects entries of `authorization_details`; "" = none
  std::string provider_id;                  ///< names the issuer whose keys sign its tokens
  bool verify_audience{true};
};

struct TokenOptions : ResourceServer {
  bool require_expiry{false};
  std::vector<ResourceServer> resource_servers;  ///< further audiences; with any, an empty id is none
  std::map<std::string, std::string> signing_keys;  ///< key id -> PEM text or JSON web key
  bool keys_are_fetched{false};             ///< the default key need not be among signing_keys
  std::string default_key;                  ///< id of the key for tokens that name none
  std::vector<std::string> algorithms;      ///< only these; empty: all that the keys can do
};

/// What a token gives, as it was when it was taken. Immutable.
struct TokenLogin {
  std::string user;
  std::vector<std::string> tags;
  std::vector<Scope> scopes;
  std::vector<std::string> vhost_scopes;  ///< those with `{vhost}`, which is replaced at each check
  std::optional<std::int64_t> expires_s;  ///< Unix time; nothing = never

  bool enters(std::string_view vhost) const;
  bool can(std::string_view vhost, Permission permission, std::string_view resource_name) const;
  bool can_use_topic(std::string_view vhost, std::string_view exchange, std::string_view routing_key,
                     Permission permission) const;
};

/// Proves tokens. Immutable after make().
class TokenVerifier {
 public:
  /// Errors: invalid_argument naming the key or algorithm.
  static Result<std::shared_ptr<const TokenVerifier>> make(TokenOptions options);

  /// Errors: unauthenticated; the text is for the log and never holds the token.
  Result<std::shared_ptr<const TokenLogin>> verify(std::string_view token, std::int64_t now_s) const;
  /// The same for a token that is taken apart. `fetched` may be null; a configured key of its kind comes before it.
  Result<std::shared_ptr<const TokenLogin>> verify(const TokenParts& token, const SigningKey* fetched,
                                                   std::int64_t now_s) const;

  /// The id of the key that must have signed the token.
  const std::string& key_id_of(const TokenParts& token) const;
  /// Whether the token's algorithm is allowed and its key is not among the configured ones.
  bool lacks_key_of(const TokenParts& token) const;
  /// The resource server that the claim `aud` selects. Errors: unauthenticated.
  Result<const ResourceServer*> server_of(const boost::json::object& claims) const;

  /// What the claims of a token mean whose signature is right.
  Result<TokenLogin> read_claims(const boost::json::object& claims, std::int64_t now_s) const;

 private:
  TokenVerifier() = default;
  bool allows_algorithm(const std::string& name) const;

  TokenOptions options_;
  std::vector<ResourceServer> servers_;  ///< never empty; each has its scope_prefix
  std::map<std::string, SigningKey, std::less<>> keys_;
};

}  // namespace warren::access
