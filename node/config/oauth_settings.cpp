#include "node/config/oauth_settings.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "base/uri.h"
#include "node/config/config.h"
#include "node/config/formats/values.h"
#include "node/config/named_entry.h"

namespace warren::config {

namespace {

// These rows exist at the top level, and below each resource server or provider.
constexpr std::array kResourceServerRows{
    "scope_prefix",        "additional_scopes_key",    "resource_server_type",
    "scope_aliases.$name", "scope_aliases.$num.$name", "preferred_username_claims.$num"};
constexpr std::array kProviderRows{"issuer",
                                   "discovery_endpoint_path",
                                   "discovery_endpoint_params.$name",
                                   "jwks_url",
                                   "jwks_uri",
                                   "authorization_endpoint",
                                   "token_endpoint",
                                   "end_session_endpoint",
                                   "signing_keys.$name",
                                   "signing_keys.$name.jwk",
                                   "default_key",
                                   "algorithms.$name",
                                   "proxy.host",
                                   "proxy.port",
                                   "proxy.username",
                                   "proxy.password",
                                   "https.password",
                                   "https.$name",
                                   "https.$name.$name"};
constexpr std::array kFurtherServerRows{"id", "oauth_provider_id", "verify_aud"};

using OAuthLines = std::vector<NamedEntry>;
using OAuthSections = std::map<std::string, OAuthLines>;

OAuthLines top_level_lines(const Config& config, std::span<const char* const> rows) {
  const std::string prefix = "auth_oauth2.";
  OAuthLines out;
  for (const std::string row : rows) {
    if (row.find('$') != std::string::npos) {
      for (const auto& [name, entry] : config.get_all(prefix + row))
        out.push_back(NamedEntry::of(entry.key.substr(prefix.size()), entry.text));
    } else if (std::string text = config.get_string(prefix + row); config.is_given(prefix + row)) {
      out.push_back(NamedEntry::of(row, std::move(text)));
    }
  }
  return out;
}

void add_section_lines(const Config& config, std::string_view group,
                       std::span<const char* const> rows, OAuthSections& out) {
  for (const char* row : rows)
    for (const auto& [key, entry] :
         config.get_all(fmt::format("auth_oauth2.{}.$name.{}", group, row))) {
      const NamedEntry line = NamedEntry::of(key, entry.text);
      out[line.name].push_back(line.inner());
    }
}

/// Reads `<alias> = <scopes>`, and the pairs `<n>.alias = <alias>` and `<n>.scope = <scopes>`.
std::map<std::string, std::string> scope_aliases_of(const OAuthLines& lines) {
  std::map<std::string, std::string> out, aliases, scopes;
  for (const NamedEntry& line : lines)
    (line.rest.empty() ? out : line.rest == "alias" ? aliases : scopes)[line.name] = line.text;
  for (const auto& [number, alias] : aliases) out[alias] = scopes[number];
  return out;
}

/// Each setting in `lines` replaces the one that `server` has inherited.
void read_resource_server(const OAuthLines& lines, ResourceServerSettings& server) {
  std::vector<std::string> claims;
  OAuthLines aliases;
  for (const NamedEntry& line : lines) {
    if (line.name == "id" && !line.text.empty()) server.resource_server_id = line.text;
    if (line.name == "scope_prefix") server.scope_prefix = line.text;
    if (line.name == "additional_scopes_key") server.additional_scopes_key = line.text;
    if (line.name == "resource_server_type") server.resource_server_type = line.text;
    if (line.name == "oauth_provider_id") server.provider_id = line.text;
    if (line.name == "preferred_username_claims") claims.push_back(line.text);
    if (line.name == "scope_aliases") aliases.push_back(line.inner());
    if (line.name == "verify_aud")
      if (const auto flag = parse_flag(line.text)) server.verify_audience = *flag;
  }
  if (!claims.empty()) server.username_claims = std::move(claims);
  if (!aliases.empty()) server.scope_aliases = scope_aliases_of(aliases);
}

std::string escaped_for_url(std::string_view text) { return percent_encode(text, is_unreserved); }

std::string discovery_url_of(std::string_view issuer, const OAuthLines& lines) {
  if (issuer.empty()) return {};
  const std::size_t query_at = std::min(issuer.find('?'), issuer.size());
  std::string query(issuer.substr(query_at));
  std::string_view path = ".well-known/openid-configuration";
  for (const NamedEntry& line : lines) {
    if (line.name == "discovery_endpoint_path") path = line.text;
    if (line.name == "discovery_endpoint_params")
      query += fmt::format("{}{}={}", query.empty() ? '?' : '&', escaped_for_url(line.inner().name),
                           escaped_for_url(line.text));
  }
  issuer = issuer.substr(0, query_at);
  while (issuer.ends_with('/')) issuer.remove_suffix(1);
  while (path.starts_with('/')) path.remove_prefix(1);
  return fmt::format("{}/{}{}", issuer, path, query);
}

/// An error that names the origin of the first given setting whose key begins with `key`.
Error oauth_refusal(const Config& config, const std::string& key, std::string_view fault) {
  for (const Entry& entry : config.entries())
    if (entry.origin.kind != OriginKind::default_value && entry.key.starts_with(key))
      return make_error(Errc::invalid_argument,
                        fmt::format("{}: {}: {}", entry.origin.text(), key, fault));
  return make_error(Errc::invalid_argument, fmt::format("{}: {}", key, fault));
}

Result<std::string> proxy_url_of(const OAuthLines& lines) {
  std::map<std::string, std::string> parts;
  for (const NamedEntry& line : lines)
    if (line.name == "proxy") parts[line.rest] = line.text;
  if (parts.empty()) return std::string();
  std::string host = parts["host"];
  if (host.empty() || host.find_first_of("/@ ") != std::string::npos || !parse_port(parts["port"]))
    return make_error(Errc::invalid_argument,
                      "a proxy needs proxy.host, which is a name or an address, and proxy.port");
  if (host.find(':') != std::string::npos && !host.starts_with('[')) host = '[' + host + ']';
  const std::string login = parts["username"].empty()
                                ? std::string()
                                : fmt::format("{}:{}@", escaped_for_url(parts["username"]),
                                              escaped_for_url(parts["password"]));
  return fmt::format("http://{}{}:{}", login, host, parts["port"]);
}

bool is_https_address(std::string_view url) {
  const auto parts = split_uri(url);
  return parts && parts->scheme == "https" && !parts->host.empty() &&
         url.find(' ') == std::string_view::npos;
}

/// The node asks for the web page's tokens if that needs a client secret.
bool relays_token_requests(const Config& config) {
  return config.get_bool("management.oauth_enabled") &&
         (config.is_given("management.oauth_client_secret") ||
          !config.get_all("management.oauth_resource_servers.$name.oauth_client_secret").empty());
}

/// `prefix` is the beginning of the provider's keys.
Result<OAuthProviderSettings> read_provider(const Config& config, const std::string& prefix,
                                            const OAuthLines& lines) {
  OAuthProviderSettings out;
  TlsOptionTexts tls_options;
  std::string keys_setting = "issuer";
  for (const NamedEntry& line : lines) {
    if (line.name == "issuer") out.issuer = line.text;
    if (line.name.starts_with("jwks_ur") && !line.text.empty()) {  // jwks_uri is the later row
      out.jwks_uri = line.text;
      keys_setting = line.name;
    }
    if (line.name == "authorization_endpoint") out.authorization_endpoint = line.text;
    if (line.name == "token_endpoint") out.token_endpoint = line.text;
    if (line.name == "end_session_endpoint") out.end_session_endpoint = line.text;
    if (line.name == "signing_keys") out.signing_keys[line.inner().name] = line.text;
    if (line.name == "default_key") out.default_key = line.text;
    if (line.name == "algorithms") out.algorithms.push_back(line.text);
    // Wildcards in certificates are always understood.
    if (line.name == "https" && line.rest != "wildcard")
      tls_options.emplace_back(line.rest, line.text);
  }
  out.discovery_url = discovery_url_of(out.issuer, lines);
  // With signing keys, an issuer without HTTPS only serves the web page.
  const bool needs_issuer = !out.issuer.empty() && out.signing_keys.empty();
  if ((out.fetches_keys() || needs_issuer) &&
      !is_https_address(out.jwks_uri.empty() ? out.issuer : out.jwks_uri))
    return oauth_refusal(config, prefix + keys_setting,
                         "signing keys are only fetched over HTTPS. Give an address of the form "
                         "https://host/path, or give the keys as signing_keys.<key id>");
  // Options that cannot work stop the start only if the node sends requests to the issuer.
  const bool is_asked = out.fetches_keys() || relays_token_requests(config);
  auto tls = parse_client_tls(prefix + "https.", tls_options);
  if (!tls && is_asked) return tls.error();
  if (tls) out.tls = std::move(*tls);
  auto proxy = proxy_url_of(lines);
  if (!proxy && is_asked) return oauth_refusal(config, prefix + "proxy", proxy.error().text);
  if (proxy) out.proxy = std::move(*proxy);
  return out;
}

}  // namespace

bool OAuthSettings::uses_provider(const std::string& id) const {
  const bool root_serves = resource_servers.empty() || !resource_server_id.empty();
  return (root_serves && provider_id == id) ||
         std::any_of(resource_servers.begin(), resource_servers.end(),
                     [&](const ResourceServerSettings& one) { return one.provider_id == id; });
}

Result<OAuthSettings> make_oauth_settings(const Config& config) {
  OAuthSettings out;
  out.resource_server_id = config.get_string("auth_oauth2.resource_server_id");
  out.provider_id = config.get_string("auth_oauth2.default_oauth_provider");
  out.verify_audience = config.get_bool("auth_oauth2.verify_aud");
  out.require_expiry = config.get_bool("auth_oauth2.require_exp");
  out.key_refresh_ms = config.get_int("warren.oauth_key_refresh_interval");
  read_resource_server(top_level_lines(config, kResourceServerRows), out);

  OAuthSections servers;
  add_section_lines(config, "resource_servers", kResourceServerRows, servers);
  add_section_lines(config, "resource_servers", kFurtherServerRows, servers);
  for (const auto& [name, lines] : servers) {
    ResourceServerSettings server = static_cast<const ResourceServerSettings&>(out);
    server.resource_server_id = name;
    read_resource_server(lines, server);
    out.resource_servers.push_back(std::move(server));
  }

  OAuthSections providers{{"", top_level_lines(config, kProviderRows)}};
  add_section_lines(config, "oauth_providers", kProviderRows, providers);
  for (const auto& [id, lines] : providers) {
    const std::string prefix =
        id.empty() ? "auth_oauth2." : fmt::format("auth_oauth2.oauth_providers.{}.", id);
    auto provider = read_provider(config, prefix, lines);
    if (!provider && out.uses_provider(id)) return provider.error();
    out.providers.emplace(id, provider ? std::move(*provider) : OAuthProviderSettings());
  }
  return out;
}

Result<void> check_oauth_settings(const Config& config) {
  const auto settings = make_oauth_settings(config);
  if (!settings) return settings.error();
  std::vector<std::pair<std::string, std::string>> references{
      {"auth_oauth2.default_oauth_provider", settings->provider_id}};
  for (const auto& [name, entry] :
       config.get_all("auth_oauth2.resource_servers.$name.oauth_provider_id"))
    references.emplace_back(entry.key, entry.text);
  for (const auto& [key, id] : references)
    if (!settings->providers.contains(id))
      return oauth_refusal(
          config, key,
          fmt::format("there is no such provider. Set auth_oauth2.oauth_providers.{}.issuer", id));
  if (settings->verify_audience && settings->resource_server_id.empty() &&
      settings->resource_servers.empty()) {
    if (config.is_given("auth_oauth2.verify_aud"))
      return oauth_refusal(config, "auth_oauth2.verify_aud",
                           "it needs auth_oauth2.resource_server_id");
    if (settings->providers.at(settings->provider_id).fetches_keys())
      return make_error(Errc::invalid_argument,
                        "auth_oauth2.resource_server_id is not set, so the issuer's tokens for all "
                        "other services would be accepted. Set it, or set auth_oauth2.verify_aud = "
                        "false");
  }
  for (const auto& [id, provider] : settings->providers)
    if (settings->uses_provider(id) && (provider.fetches_keys() || !provider.signing_keys.empty()))
      return {};
  return make_error(
      Errc::invalid_argument,
      "auth_backends names oauth2, and no resource server has signing keys. Set "
      "auth_oauth2.issuer, auth_oauth2.jwks_uri, auth_oauth2.signing_keys.<key id> or "
      "auth_oauth2.default_oauth_provider");
}

}  // namespace warren::config
