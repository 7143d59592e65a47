#include "node/access/token_login.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "base/plumbing/strings.h"
#include "base/uri.h"
#include "node/access/json_web_key.h"
#include "node/access/rich_authorization.h"

namespace warren::access {

namespace json = boost::json;

namespace {

constexpr std::int64_t kClockLeewayS = 60;  // for nbf: whose clock is a little ahead is no attacker
constexpr std::string_view kNameless = "unknown";
constexpr std::string_view kTagPrefix = "tag:";
constexpr std::size_t kExpandedScopeMax = 2048;  // three names of 255 bytes, percent-encoded, fit

void add_words(std::string_view text, std::vector<std::string>& out) {
  for (std::string& word : split_words(text, " ")) out.push_back(std::move(word));
}

/// The texts of a list, or the words of a text; anything else holds none.
void add_texts(const json::value& value, std::vector<std::string>& out) {
  if (value.is_string()) return add_words(std::string_view(value.get_string()), out);
  if (!value.is_array()) return;
  for (const auto& one : value.get_array())
    if (one.is_string()) out.emplace_back(std::string_view(one.get_string()));
}

/// A claim by its name, or by names with dots between that lead into objects.
const json::value* find_claim(const json::object& claims, std::string_view name) {
  if (const auto* found = claims.if_contains({name.data(), name.size()})) return found;
  const auto dot = name.find('.');
  if (dot == name.npos) return nullptr;
  const auto* outer = claims.if_contains({name.data(), dot});
  return outer == nullptr || !outer->is_object() ? nullptr
                                                 : find_claim(outer->get_object(), name.substr(dot + 1));
}

/// Seconds of a numeric date. Errors: of a claim that is there and no number.
Result<std::optional<std::int64_t>> date_of(const json::object& claims, const char* name) {
  const auto* found = claims.if_contains(name);
  if (found == nullptr) return std::optional<std::int64_t>();
  if (found->is_int64()) return std::optional(found->get_int64());
  const double value = found->is_double() ? found->get_double() : std::nan("");
  if (!(std::abs(value) < 1e15))
    return make_error(Errc::unauthenticated, fmt::format("the token's claim {} is not a time", name));
  return std::optional(static_cast<std::int64_t>(std::floor(value)));
}

/// Adds the scopes at a path of names with dots between them. The path leads through objects and lists of
/// objects. It ends at a list or text of scopes, or at an object that has one under the server's id and
/// without its prefix.
void add_scopes_at(const json::value& value, std::string_view path, const ResourceServer& server,
                   std::vector<std::string>& out) {
  if (path.empty() && !value.is_object()) return add_texts(value, out);
  if (const auto* list = value.if_array())
    for (const auto& one : *list) add_scopes_at(one, path, server, out);
  if (!value.is_object()) return;
  for (const auto& member : value.get_object()) {
    const std::string_view name(member.key());
    if (path.empty() && name == server.resource_server_id) {
      std::vector<std::string> bare;
      add_texts(member.value(), bare);
      for (const auto& one : bare) out.push_back(*server.scope_prefix + one);
    } else if (!path.empty() && path.starts_with(name) && (path == name || path[name.size()] == '.')) {
      add_scopes_at(member.value(), path.substr(std::min(path.size(), name.size() + 1)), server, out);
    }
  }
}

std::vector<std::string> scopes_of(const json::object& claims, const ResourceServer& server) {
  std::vector<std::string> scopes;
  if (const auto* own = claims.if_contains("scope")) add_texts(*own, scopes);
  std::vector<std::string> paths{"authorization.permissions.scopes"};  // of Keycloak
  add_words(server.additional_scopes_key, paths);
  const json::value all = claims;
  for (const auto& path : paths) add_scopes_at(all, path, server, scopes);
  const std::size_t given = scopes.size();  // an alias does not lead to another
  for (std::size_t i = 0; i < given; ++i) {
    const auto alias = server.scope_aliases.find(scopes[i]);
    if (alias != server.scope_aliases.end()) scopes.insert(scopes.end(), alias->second.begin(), alias->second.end());
  }
  for (const auto& scope : scopes_of_details(claims, server.resource_server_type, server.resource_server_id))
    scopes.push_back(*server.scope_prefix + scope);
  return scopes;
}

std::string user_of(const json::object& claims, const ResourceServer& server) {
  std::vector<std::string> names = server.username_claims;
  names.insert(names.end(), {"sub", "client_id"});
  for (const auto& name : names) {
    const auto* found = find_claim(claims, name);
    if (found != nullptr && found->is_string() && !found->get_string().empty())
      return std::string(found->get_string());
  }
  return std::string(kNameless);
}

/// Replaces each `{name}` for which `value_of` has a text. The text is percent-encoded, so that it matches only
/// itself. A scope that becomes too long is empty.
template <class ValueOf>
std::string with_variables(std::string_view scope, const ValueOf& value_of) {
  std::string out;
  while (true) {
    const auto close = scope.find('}');
    if (close == scope.npos) return out.append(scope);
    const auto open = scope.rfind('{', close);
    const std::optional<std::string_view> value =
        open == scope.npos ? std::nullopt : value_of(scope.substr(open + 1, close - open - 1));
    out += scope.substr(0, value ? open : close + 1);
    scope.remove_prefix(close + 1);
    if (!value) continue;
    if (out.size() + value->size() > kExpandedScopeMax) return {};
    out += percent_encode(*value, [](char) { return false; });
  }
}

template <class Allows>
bool any_scope(const TokenLogin& login, std::string_view vhost, const Allows& allows) {
  const auto fits = [&](const Scope& scope) { return scope.vhost.matches(vhost) && allows(scope); };
  const auto variable = [&](std::string_view name) { return name == "vhost" ? std::optional(vhost) : std::nullopt; };
  return std::any_of(login.scopes.begin(), login.scopes.end(), fits) ||
         std::any_of(login.vhost_scopes.begin(), login.vhost_scopes.end(), [&](const std::string& text) {
           const auto scope = parse_scope(with_variables(text, variable));
           return scope && fits(*scope);
         });
}

}  // namespace

bool TokenLogin::enters(std::string_view vhost) const {
  return any_scope(*this, vhost, [](const Scope&) { return true; });
}

bool TokenLogin::can(std::string_view vhost, Permission permission, std::string_view resource_name) const {
  return any_scope(*this, vhost, [&](const Scope& s) { return s.permission == permission && s.name.matches(resource_name); });
}

bool TokenLogin::can_use_topic(std::string_view vhost, std::string_view exchange, std::string_view routing_key,
                               Permission permission) const {
  return any_scope(*this, vhost, [&](const Scope& s) {
    return s.permission == permission && s.routing_key && s.name.matches(exchange) && s.routing_key->matches(routing_key);
  });
}

Result<std::shared_ptr<const TokenVerifier>> TokenVerifier::make(TokenOptions options) {
  const std::shared_ptr<TokenVerifier> made(new TokenVerifier);
  for (const auto& [id, text] : options.signing_keys) {
    auto key = read_signing_key(text);
    if (!key) return make_error(key.error().code, fmt::format("signing key '{}': {}", id, key.error().text));
    made->keys_.emplace(id, std::move(*key));
  }
  for (const auto& name : options.algorithms)
    if (!is_known_algorithm(name))
      return make_error(Errc::invalid_argument, fmt::format("unknown token algorithm '{}'", name));
  if (!options.keys_are_fetched && !options.default_key.empty() && !made->keys_.contains(options.default_key))
    return make_error(Errc::invalid_argument,
                      fmt::format("the default signing key '{}' is not among the signing keys", options.default_key));
  made->servers_ = options.resource_servers;
  const auto& root_id = options.resource_server_id;
  const bool listed = std::any_of(made->servers_.begin(), made->servers_.end(),
                                  [&](const ResourceServer& one) { return one.resource_server_id == root_id; });
  if (made->servers_.empty() || (!root_id.empty() && !listed)) made->servers_.push_back(options);
  for (ResourceServer& server : made->servers_)
    if (!server.scope_prefix) server.scope_prefix = server.resource_server_id.empty() ? "" : server.resource_server_id + ".";
  made->options_ = std::move(options);
  return std::shared_ptr<const TokenVerifier>(made);
}

Result<std::shared_ptr<const TokenLogin>> TokenVerifier::verify(std::string_view token, std::int64_t now_s) const {
  const auto parts = split_token(token);
  if (!parts) return make_error(Errc::unauthenticated, parts.error().text);
  return verify(*parts, nullptr, now_s);
}

const std::string& TokenVerifier::key_id_of(const TokenParts& token) const {
  return token.key_id.empty() ? options_.default_key : token.key_id;
}

bool TokenVerifier::allows_algorithm(const std::string& name) const {
  const auto& wanted = options_.algorithms;
  return wanted.empty() || std::find(wanted.begin(), wanted.end(), name) != wanted.end();
}

bool TokenVerifier::lacks_key_of(const TokenParts& token) const {
  const auto configured = keys_.find(key_id_of(token));
  return is_known_algorithm(token.algorithm) && allows_algorithm(token.algorithm) &&
         (configured == keys_.end() || !configured->second.is_for(token.algorithm));
}

Result<std::shared_ptr<const TokenLogin>> TokenVerifier::verify(const TokenParts& token, const SigningKey* fetched,
                                                                std::int64_t now_s) const {
  const auto refused = [](std::string why) { return make_error(Errc::unauthenticated, std::move(why)); };
  if (!allows_algorithm(token.algorithm))
    return refused("the token is signed by an algorithm that is not among auth_oauth2.algorithms");
  if (!is_known_algorithm(token.algorithm)) return refused("the token's signature algorithm is not supported");
  const auto configured = keys_.find(key_id_of(token));
  const SigningKey* key =
      configured == keys_.end() || (fetched != nullptr && lacks_key_of(token)) ? fetched : &configured->second;
  if (key == nullptr)
    return refused(key_id_of(token).empty() ? "the token names no signing key, and there is no default key"
                                            : "the token's signing key is not known");
  // Everybody who can read the issuer's key set could sign with a secret in it.
  if (key == fetched && token.algorithm.starts_with("HS") && options_.algorithms.empty())
    return refused("a shared secret from the issuer counts only if auth_oauth2.algorithms names its algorithm");
  if (!key->verifies(token.algorithm, token.signed_text, token.signature))
    return refused("the token's signature is invalid");
  auto login = read_claims(token.claims, now_s);
  if (!login) return login.error();
  return std::shared_ptr<const TokenLogin>(std::make_shared<TokenLogin>(std::move(*login)));
}

Result<TokenLogin> TokenVerifier::read_claims(const json::object& claims, std::int64_t now_s) const {
  const auto refused = [](std::string why) { return make_error(Errc::unauthenticated, std::move(why)); };
  TokenLogin login;
  auto expires = date_of(claims, "exp");
  if (!expires) return expires.error();
  login.expires_s = *expires;
  if (login.expires_s && *login.expires_s <= now_s)
    return refused(fmt::format("the token expired at {} (the time is {})", *login.expires_s, now_s));
  auto begins = date_of(claims, "nbf");
  if (!begins) return begins.error();
  if (*begins && **begins > now_s + kClockLeewayS)
    return refused(fmt::format("the token is not valid before {} (the time is {})", **begins, now_s));
  if (options_.require_expiry && !login.expires_s) return refused("the token has no claim exp (auth_oauth2.require_exp)");
  const auto server = server_of(claims);
  if (!server) return server.error();
  login.user = user_of(claims, **server);
  const std::string& prefix = *(*server)->scope_prefix;
  const auto claim = [&](std::string_view name) -> std::optional<std::string_view> {
    const auto* found = name == "vhost" ? nullptr : claims.if_contains({name.data(), name.size()});
    if (found == nullptr || !found->is_string()) return std::nullopt;
    return std::string_view(found->get_string());
  };
  for (const auto& full : scopes_of(claims, **server)) {
    if (!full.starts_with(prefix)) continue;
    const std::string_view scope = std::string_view(full).substr(prefix.size());
    if (scope.starts_with(kTagPrefix)) {
      login.tags.emplace_back(scope.substr(kTagPrefix.size()));
      continue;
    }
    std::string expanded = with_variables(scope, claim);
    if (expanded.find("{vhost}") != expanded.npos) login.vhost_scopes.push_back(std::move(expanded));
    else if (auto parsed = parse_scope(expanded)) login.scopes.push_back(std::move(*parsed));
  }
  std::sort(login.tags.begin(), login.tags.end());
  login.tags.erase(std::unique(login.tags.begin(), login.tags.end()), login.tags.end());
  return login;
}

/// With several resource servers the audience also selects the rules, so it is needed unless exactly one of
/// them does not verify it.
Result<const ResourceServer*> TokenVerifier::server_of(const json::object& claims) const {
  const ResourceServer* first = &servers_.front();
  if (servers_.size() == 1 && (!first->verify_audience || first->resource_server_id.empty())) return first;
  std::vector<std::string> audience;
  if (const auto* found = claims.if_contains("aud")) add_texts(*found, audience);
  const ResourceServer* named = nullptr;
  std::string ids;
  for (const ResourceServer& server : servers_) {
    ids += (ids.empty() ? "'" : " or '") + server.resource_server_id + "'";
    if (std::find(audience.begin(), audience.end(), server.resource_server_id) == audience.end()) continue;
    if (named != nullptr) return make_error(Errc::unauthenticated, "the token is for more than one resource server (claim aud)");
    named = &server;
  }
  const auto lenient = [](const ResourceServer& server) { return !server.verify_audience; };
  if (named == nullptr && std::count_if(servers_.begin(), servers_.end(), lenient) == 1)
    return &*std::find_if(servers_.begin(), servers_.end(), lenient);
  if (named == nullptr) return make_error(Errc::unauthenticated, fmt::format("the token is not for {} (claim aud)", ids));
  return named;
}

}  // namespace warren::access
