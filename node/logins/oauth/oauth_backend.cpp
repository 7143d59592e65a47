#include "node/logins/oauth/oauth_backend.h"

#include <fmt/core.h>

#include <map>
#include <string>
#include <utility>

#include "base/regular_file.h"
#include "node/access/token_login.h"
#include "node/config/formats/values.h"
#include "node/config/oauth_settings.h"
#include "node/logins/oauth/issuer_keys.h"

namespace warren::logins {

namespace {

struct TokenProvider {
  std::shared_ptr<const access::TokenVerifier> verifier;  ///< has the configured keys
  std::shared_ptr<IssuerKeys> issuer;                     ///< null if no keys are fetched
};

Error token_refusal(std::string why) { return make_error(Errc::unauthenticated, std::move(why)); }

Result<access::RemoteUser> user_of_token(const TokenProvider& provider,
                                         const access::TokenParts& token, std::int64_t now_s) {
  const std::string& key_id = provider.verifier->key_id_of(token);
  const access::SigningKey* fetched = nullptr;
  if (provider.issuer && provider.verifier->lacks_key_of(token)) {
    IssuerKeys& issuer = *provider.issuer;
    const auto key = issuer.keys().key_for(key_id, token);
    if (!key) return token_refusal("the issuer's key cannot be used: " + key.error().text);
    fetched = *key;
    if (fetched == nullptr && !issuer.failure().empty()) {
      // IssuerKeys has logged the cause.
      return make_error(Errc::unavailable,
                        "the token's signing key is not known, and the issuer's keys cannot be "
                        "fetched");
    }
  }
  const auto login = provider.verifier->verify(token, fetched, now_s);
  if (!login) return login.error();
  return access::RemoteUser{.name = (*login)->user, .tags = (*login)->tags, .token = *login};
}

class OAuthBackend final : public access::RemoteBackend {
 public:
  /// Requires: `providers` has the provider of each resource server.
  OAuthBackend(std::map<std::string, TokenProvider> providers, const Clock& clock)
      : providers_(std::move(providers)), clock_(clock) {}

  void authenticate(const access::LoginRequest& request, LoginDone done) override {
    if (!request.password) return done(token_refusal("the client has sent no token"));
    const auto token = access::split_token(*request.password);
    if (!token) return done(token_refusal(token.error().text));
    // All verifiers know all resource servers. The audience is not proven yet, but it only selects
    // the keys that must prove it.
    const auto server = providers_.begin()->second.verifier->server_of(token->claims);
    if (!server) return done(server.error());
    const TokenProvider& provider = providers_.at((*server)->provider_id);
    const std::string& key_id = provider.verifier->key_id_of(*token);
    auto user = user_of_token(provider, *token, request.now_s);
    // A new key may have the id of a known one, so the signature decides whether the key is known.
    if (!user && provider.issuer && provider.verifier->lacks_key_of(*token) &&
        !provider.issuer->keys().has_signer_of(key_id, *token) &&
        provider.issuer->await_key(key_id, *request.password,
                                   second_attempt(provider, *request.password, done)))
      return;
    done(std::move(user));
  }

  /// A token holds all of its permissions.
  void authorize(const access::RemoteUser&, const access::PermissionQuestion&,
                 AnswerDone done) override {
    done(false);
  }

  void stop() override {
    for (const auto& [id, provider] : providers_)
      if (provider.issuer) provider.issuer->stop();
  }

 private:
  std::function<void()> second_attempt(const TokenProvider& provider, const std::string& text,
                                       const LoginDone& done) const {
    return [this, alive = std::weak_ptr(alive_), &provider, text, done] {
      if (alive.expired()) return;
      done(user_of_token(provider, *access::split_token(text), clock_.wall_ms() / 1000));
    };
  }

  const std::map<std::string, TokenProvider> providers_;
  const Clock& clock_;
  // One waiting login's callback may destroy the backend before the next one runs.
  std::shared_ptr<bool> alive_{std::make_shared<bool>(true)};
};

access::ResourceServer audience_of(const config::ResourceServerSettings& from) {
  access::ResourceServer out;
  out.resource_server_id = from.resource_server_id;
  out.scope_prefix = from.scope_prefix;
  out.additional_scopes_key = from.additional_scopes_key;
  out.username_claims = from.username_claims;
  for (const auto& [alias, scopes] : from.scope_aliases)
    out.scope_aliases[alias] = config::split_list(scopes, ' ');
  out.resource_server_type = from.resource_server_type;
  out.provider_id = from.provider_id;
  out.verify_audience = from.verify_audience;
  return out;
}

Result<std::string> read_key_file(const std::string& setting, const std::string& path) {
  auto text = read_regular_file(path);
  if (text) return text;
  return make_error(Errc::io,
                    fmt::format("{}: cannot read {}: {}", setting, path, text.error().text));
}

/// `options` has the resource servers. `prefix` is the beginning of the provider's settings.
Result<std::shared_ptr<const access::TokenVerifier>> make_provider_verifier(
    access::TokenOptions options, const std::string& prefix,
    const config::OAuthProviderSettings& provider) {
  options.default_key = provider.default_key;
  options.algorithms = provider.algorithms;
  options.keys_are_fetched = provider.fetches_keys();
  for (const auto& [id, value] : provider.signing_keys) {
    const bool is_key = value.starts_with('{') || value.find("-----BEGIN") != std::string::npos;
    auto text = is_key ? Result<std::string>(value)
                       : read_key_file(fmt::format("{}.signing_keys.{}", prefix, id), value);
    if (!text) return text.error();
    options.signing_keys[id] = std::move(*text);
  }
  if (provider.fetches_keys() && provider.tls.verify_peer && !provider.tls.ca_file.empty())
    if (auto text = read_key_file(prefix + ".https.cacertfile", provider.tls.ca_file); !text)
      return text.error();
  auto made = access::TokenVerifier::make(std::move(options));
  if (!made) return make_error(made.error().code, prefix + ": " + made.error().text);
  return made;
}

void warn_about_provider(const std::string& prefix, const config::OAuthProviderSettings& provider,
                         Logger& log) {
  if (!provider.fetches_keys() && provider.signing_keys.empty())
    log.warning(LogArea::general,
                "{} has no issuer, jwks_uri or signing_keys: the tokens of its resource servers "
                "are refused",
                prefix);
  if (provider.fetches_keys() && !provider.tls.verify_peer)
    log.warning(LogArea::general,
                "{}.https turns the check of the issuer's certificate off: anybody on the network "
                "path to the issuer can forge tokens",
                prefix);
}

}  // namespace

Result<std::shared_ptr<access::RemoteBackend>> make_oauth_backend(
    const config::OAuthSettings& settings, const IssuerLinks& links) {
  access::TokenOptions options;
  static_cast<access::ResourceServer&>(options) = audience_of(settings);
  for (const auto& server : settings.resource_servers)
    options.resource_servers.push_back(audience_of(server));
  options.require_expiry = settings.require_expiry;

  std::map<std::string, TokenProvider> providers;
  for (const auto& [id, provider] : settings.providers) {
    if (!settings.uses_provider(id)) continue;
    const std::string prefix = id.empty() ? "auth_oauth2" : "auth_oauth2.oauth_providers." + id;
    auto verifier = make_provider_verifier(options, prefix, provider);
    if (!verifier) return verifier.error();
    providers[id].verifier = std::move(*verifier);
    if (provider.fetches_keys())
      providers[id].issuer = std::make_shared<IssuerKeys>(provider, settings.key_refresh_ms, links);
    warn_about_provider(prefix, provider, links.log);
  }
  if (settings.resource_server_id.empty() && settings.resource_servers.empty())
    links.log.warning(LogArea::general,
                      "auth_oauth2.resource_server_id is not set: tokens issued for other services "
                      "are accepted too");
  for (const auto& [id, provider] : providers)
    if (provider.issuer) provider.issuer->fetch();
  return std::shared_ptr<access::RemoteBackend>(
      std::make_shared<OAuthBackend>(std::move(providers), links.clock));
}

}  // namespace warren::logins
