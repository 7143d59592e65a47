#include "node/config/page_login_settings.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "node/config/config.h"
#include "node/config/settings.h"

namespace warren::config {

namespace {

/// The settings of one level by their last names, such as `oauth_scopes` or
/// `oauth_token_endpoint_params.audience`.
using PageTexts = std::map<std::string, std::string>;

constexpr const char* kPageAuthorizationParams = "oauth_authorization_endpoint_params.";
constexpr const char* kPageTokenParams = "oauth_token_endpoint_params.";

std::string without_escapes(std::string name) {
  for (auto at = name.find("\\."); at != std::string::npos; at = name.find("\\.", at))
    name.erase(at, 1);
  return name;
}

PageTexts common_page_texts(const Config& config) {
  PageTexts out;
  for (const std::string name :
       {"oauth_client_id", "oauth_client_secret", "oauth_scopes", "oauth_provider_url",
        "oauth_metadata_url", "oauth_initiated_logon_type"})
    out[name] = config.get_string("management." + name);
  for (const std::string group : {kPageAuthorizationParams, kPageTokenParams})
    for (const auto& [name, entry] : config.get_all("management." + group + "$name"))
      out[group + name] = entry.text;
  return out;
}

/// The settings of each resource server that has some, in the order of their names.
std::vector<PageTexts> page_texts_of_servers(const Config& config) {
  std::map<std::string, PageTexts> by_name;
  for (const std::string row :
       {"id", "label", "disabled", "client_id", "scopes", "oauth_client_id", "oauth_client_secret",
        "oauth_scopes", "oauth_provider_url", "oauth_metadata_url", "oauth_initiated_logon_type",
        "oauth_authorization_endpoint_params.$name", "oauth_token_endpoint_params.$name"})
    for (const auto& [key, entry] :
         config.get_all("management.oauth_resource_servers.$name." + row)) {
      std::size_t dot = key.find('.');
      while (key[dot - 1] == '\\') dot = key.find('.', dot + 1);
      const bool is_off = entry.value == OptionValue{false};
      by_name[key.substr(0, dot)][key.substr(dot + 1)] = is_off ? "" : entry.text;
    }
  std::vector<std::string> names;
  names.reserve(by_name.size());
  for (const auto& named : by_name) names.push_back(named.first);
  const auto digits = [](const std::string& name) {  // 2 comes before 10, and numbers before words
    return name.find_first_not_of("0123456789") == std::string::npos ? name.size()
                                                                     : std::string::npos;
  };
  std::stable_sort(names.begin(), names.end(),
                   [&](const auto& a, const auto& b) { return digits(a) < digits(b); });
  std::vector<PageTexts> out;
  for (const std::string& name : names) {
    out.push_back(std::move(by_name[name]));
    if (out.back()["id"].empty()) out.back()["id"] = without_escapes(name);
  }
  return out;
}

PageTexts page_params(const PageTexts& texts, std::string_view group) {
  PageTexts out;
  for (const auto& [name, text] : texts)
    if (name.starts_with(group)) out[without_escapes(name.substr(group.size()))] = text;
  return out;
}

bool is_web_address(std::string_view url) {
  return url.starts_with("https://") || url.starts_with("http://");
}

PageResourceServer page_resource_server(PageTexts own, PageTexts common,
                                        const OAuthProviderSettings& provider) {
  own.emplace("oauth_client_id", own["client_id"]);
  own.emplace("oauth_scopes", own["scopes"]);
  const auto text = [&](const char* name) { return own[name].empty() ? common[name] : own[name]; };
  const auto params = [&](const char* group) {
    PageTexts given = page_params(own, group);
    return given.empty() ? page_params(common, group) : given;
  };
  PageResourceServer out;
  out.id = own["id"];
  out.label = own["label"].empty() ? out.id : own["label"];
  out.idp_initiated = text("oauth_initiated_logon_type") == "idp_initiated";
  out.client_id = text("oauth_client_id");
  out.client_secret = text("oauth_client_secret");
  out.scopes = text("oauth_scopes");
  out.authorization_params = params(kPageAuthorizationParams);
  out.token_params = params(kPageTokenParams);
  out.provider = provider;
  out.provider_url = text("oauth_provider_url");
  if (out.provider_url.empty()) out.provider_url = provider.issuer;
  out.metadata_url = text("oauth_metadata_url");
  // Browsers may know the issuer under another address than this node does.
  if (out.metadata_url.empty() && out.provider_url == provider.issuer)
    out.metadata_url = provider.discovery_url;
  if (out.metadata_url.empty())
    out.metadata_url = out.provider_url.substr(0, out.provider_url.find_last_not_of('/') + 1) +
                       "/.well-known/openid-configuration";
  return out;
}

/// Empty if the login page can offer the resource server.
std::string fault_of_page_server(const PageResourceServer& server) {
  if (!is_web_address(server.provider_url) || !is_web_address(server.metadata_url))
    return "it needs an address with https:// or http:// in auth_oauth2.issuer or "
           "management.oauth_provider_url";
  if (!server.idp_initiated && server.client_id.empty())
    return "it needs management.oauth_client_id";
  return {};
}

}  // namespace

PageLoginSettings make_page_login_settings(const Config& config) {
  const PageTexts common = common_page_texts(config);
  std::vector<PageTexts> wanted = page_texts_of_servers(config);
  const bool without_passwords = config.get_bool("management.oauth_disable_basic_auth");
  PageLoginSettings out;
  if (!config.get_bool("management.oauth_enabled")) return out;

  auto tokens = make_oauth_settings(config);
  const auto backends = known_auth_backends(config);
  const bool takes_tokens = std::find(backends.begin(), backends.end(), "oauth2") != backends.end();
  if (!tokens || !takes_tokens ||
      (tokens->resource_server_id.empty() && tokens->resource_servers.empty())) {
    out.warnings.emplace_back(
        "management.oauth_enabled has no effect: it needs oauth2 in auth_backends, and "
        "auth_oauth2.resource_server_id");
    return out;
  }
  std::map<std::string, std::string> provider_ids;
  const auto declare = [&](const ResourceServerSettings& server) {
    const std::string& id = server.resource_server_id;
    if (id.empty()) return;
    provider_ids[id] = server.provider_id;
    if (std::none_of(wanted.begin(), wanted.end(),
                     [&](const PageTexts& texts) { return texts.at("id") == id; }))
      wanted.push_back({{"id", id}});
  };
  declare(*tokens);
  for (const ResourceServerSettings& server : tokens->resource_servers) declare(server);

  for (PageTexts& own : wanted) {
    if (!own["disabled"].empty()) continue;
    const auto provider_id = provider_ids.find(own["id"]);
    std::string fault = "it is not among the resource servers of auth_oauth2, or it is named twice";
    if (provider_id != provider_ids.end()) {
      auto server = page_resource_server(own, common, tokens->providers[provider_id->second]);
      provider_ids.erase(provider_id);
      fault = fault_of_page_server(server);
      if (fault.empty()) out.servers.push_back(std::move(server));
    }
    if (!fault.empty())
      out.warnings.push_back("The web page offers no login for the resource server '" + own["id"] +
                             "': " + fault);
  }
  out.passwords_refused = without_passwords && !out.servers.empty();
  return out;
}

}  // namespace warren::config
