#include "node/config/advanced_plugins.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <utility>

#include "node/config/advanced_ldap.h"
#include "node/config/advanced_logins.h"
#include "node/config/advanced_oauth.h"
#include "node/config/options/option_table.h"
#include "node/config/static_shovels.h"

namespace warren::config {

namespace {

using NamePair = std::pair<std::string_view, std::string_view>;

constexpr std::array<NamePair, 5> kHttpNames{{
    {"content_security_policy", "csp.policy"},
    {"strict_transport_security", "hsts.policy"},
    {"disable_management_stats", "disable_stats"},
    {"cors_allow_origins", "cors.allow_origins"},
    {"cors_max_age", "cors.max_age"},
}};

constexpr std::array<NamePair, 5> kNestedNames{{
    {"permit_deprecated_features", "deprecated_features.permit"},
    {"default_limits", "default_limits"},
    {"runtime_parameters", "runtime_parameters"},
    {"cluster_tags", "cluster_tags"},
    {"node_tags", "node_tags"},
}};

/// Applications whose settings are checked one by one.
constexpr std::array<std::string_view, 15> kReviewedApplications{"rabbitmq_auth_backend_ldap",
                                                                 "rabbitmq_auth_backend_cache",
                                                                 "rabbitmq_mqtt",
                                                                 "rabbitmq_stream",
                                                                 "rabbitmq_web_mqtt",
                                                                 "rabbitmq_stomp",
                                                                 "rabbitmq_web_stomp",
                                                                 "rabbitmq_auth_backend_oauth2",
                                                                 "rabbitmq_auth_backend_http",
                                                                 "rabbitmq_trust_store",
                                                                 "rabbitmq_web_dispatch",
                                                                 "rabbitmq_event_exchange",
                                                                 "amqp_client",
                                                                 "ssl",
                                                                 "crypto"};

bool is_named_pair(const Term& term) { return term.is_tuple(2) && term.items[0].is_scalar(); }

/// A list of texts, or one text, as words with spaces between them.
std::string joined_words(const Term& value) {
  std::string out = value.text;
  for (const Term& item : value.items) out += (out.empty() ? "" : " ") + item.text;
  return out;
}

}  // namespace

std::string key_part(std::string_view name) {
  std::string out;
  for (const char c : name) {
    if (c == '.') out += '\\';
    out += c;
  }
  return out;
}

void PluginTranslator::line(const std::string& key, const std::string& text, const Term& at) {
  out_.lines.push_back({key, text, file_, at.line});
}

Error PluginTranslator::refusal(const Term& at, std::string_view what) const {
  return make_error(Errc::unsupported, fmt::format("{}:{}: {}", file_, at.line, what));
}

void PluginTranslator::flatten(const std::string& key, const Term& value) {
  const auto text = text_of_term(value);
  if (value.is_scalar() || (text && find_option(key) != nullptr)) return line(key, *text, value);
  if (!value.is_list() && !value.is_map()) return line(key, show_term(value), value);
  const OptionSpec* element = find_option(key + ".1");
  const bool is_sequence = element != nullptr && std::string_view(element->key).ends_with("$num");
  if (is_sequence && element->key == key + ".$num") out_.replaces.emplace_back(element->key);
  int number = 0;
  for (const Term& item : value.items) {
    if (is_named_pair(item))
      flatten(key + "." + key_part(item.items[0].text), item.items[1]);
    else if (item.kind == Term::Kind::atom && !is_sequence)
      line(key + "." + key_part(item.text), "true", item);  // `name` is short for {name, true}
    else
      flatten(fmt::format("{}.{}", key, ++number), item);
  }
}

void PluginTranslator::http_setting(const std::string& prefix, const std::string& key,
                                    const Term& value) {
  const auto* renamed = std::find_if(kHttpNames.begin(), kHttpNames.end(),
                                     [&](const NamePair& pair) { return pair.first == key; });
  flatten(fmt::format("{}.{}", prefix,
                      renamed == kHttpNames.end() ? std::string_view(key) : renamed->second),
          value);
}

bool PluginTranslator::nested_setting(const std::string& key, const Term& value) {
  if (!value.is_list() && !value.is_map()) return false;
  if (key == "definitions") {
    for (const Term& item : value.items) {
      if (!is_named_pair(item)) continue;
      const std::string& name = item.items[0].text;
      const std::string key_here = name == "ssl_options" ? "tls" : name;
      flatten("definitions." + (name == "local_path" ? "local.path" : key_here), item.items[1]);
    }
    return true;
  }
  const auto* found = std::find_if(kNestedNames.begin(), kNestedNames.end(),
                                   [&](const NamePair& pair) { return pair.first == key; });
  if (found != kNestedNames.end()) flatten(std::string(found->second), value);
  return found != kNestedNames.end();
}

Result<void> PluginTranslator::listeners(const std::string& key, const Term& list) {
  if (!list.is_list()) return refusal(list, key + " must be a list");
  out_.replaces.push_back(key + ".$name");
  if (list.items.empty()) line(key, "none", list);
  int number = 0;
  for (const Term& item : list.items) {
    std::string text = item.text;
    if (!item.is_scalar()) {
      const auto place = item.items.size() >= 2 ? address_of_term(item.items[0]) : std::nullopt;
      if (!place) return refusal(item, "a listener is a port or {\"address\", port}");
      text = fmt::format("[{}]:{}", *place == "auto" ? "" : *place, item.items[1].text);
    }
    line(fmt::format("{}.{}", key, ++number), text, item);
  }
  return {};
}

Result<void> PluginTranslator::client_protocol(const std::string& prefix, const std::string& key,
                                               const Term& value) {
  if (key == "tcp_listeners" || key == "ssl_listeners")
    return listeners(prefix + "listeners." + key.substr(0, 3), value);
  const bool of_port = key == "tcp_config" || key == "ssl_config";
  if (!of_port && !(key == "default_user" && prefix == "stomp.")) {
    flatten(prefix + (key == "port" ? "tcp.port" : key), value);
    return {};
  }
  for (const Term& item : value.items) {
    if (!is_named_pair(item)) continue;
    const std::string& name = item.items[0].text;
    const std::string option = of_port ? fmt::format("{}{}.{}", prefix, key.substr(0, 3), name)
                                       : prefix + (name == "login" ? key : "default_pass");
    if (name != "ip")
      flatten(option, item.items[1]);
    else if (const auto address = address_of_term(item.items[1]))
      line(option, *address, item);
    else
      return refusal(item, option + " is not an IP address");
  }
  return {};
}

Result<void> PluginTranslator::setting(const std::string& app, const std::string& key,
                                       const Term& value) {
  if (app == "rabbitmq_auth_backend_oauth2")
    return translate_oauth_setting(
        file_, key, value,
        [this](const std::string& name, const Term& term) { flatten(name, term); });
  if (app == "rabbitmq_auth_backend_ldap") {
    if (key != "ssl_options") return add_ldap_lines(key, value, file_, out_);
    if (!value.items.empty()) flatten("auth_ldap.ssl_options", value);
    return {};
  }
  if (app.ends_with("_mqtt") || app.ends_with("_stomp") || app == "rabbitmq_stream")
    return client_protocol(app.substr(app.find('_') + 1) + ".", key, value);
  if (app == "rabbitmq_web_dispatch" && key == "auth_backends")
    return translate_login_chain("http_dispatch.auth_backends", value, file_, out_);
  if (app == "rabbitmq_auth_backend_cache") return translate_login_cache(key, value, file_, out_);
  if (app == "crypto" && key == "fips_mode" && value.text == "true")
    return refusal(value,
                   "crypto's fips_mode has no effect here. Enable the FIPS provider in OpenSSL's "
                   "configuration (OPENSSL_CONF), and remove this setting");
  // Versions before 1.2 are off unless ssl_options.versions names them.
  const bool limits_tls = app == "ssl" && (key == "versions" || key == "protocol_version");
  if (limits_tls && joined_words(value).find("tlsv1.2") == std::string::npos)
    return refusal(value, fmt::format("ssl's {} has no effect here. Use ssl_options.versions and "
                                      "management.ssl.versions",
                                      key));
  if (app == "rabbitmq_trust_store")
    flatten("trust_store." + key, value);
  else if (app == "rabbitmq_auth_backend_http" && key != "ssl_hostname_verification")
    flatten("auth_http." + key, value);
  else if (app == "amqp_client")
    flatten("amqp_client." + key, value);
  else if (app == "rabbitmq_event_exchange" && key == "vhost")
    flatten("event_exchange.vhost", value);
  else
    out_.notes.push_back(
        fmt::format("{}:{}: {}'s {} has no effect here", file_, value.line, app, key));
  return {};
}

Result<void> PluginTranslator::application(const std::string& name, const Term& settings) {
  const bool is_shovel = name == "rabbitmq_shovel";
  if (!is_shovel && std::find(kReviewedApplications.begin(), kReviewedApplications.end(), name) ==
                        kReviewedApplications.end()) {
    out_.notes.push_back(
        fmt::format("{}:{}: settings of {} have no effect here", file_, settings.line, name));
    return {};
  }
  for (const Term& item : settings.items) {
    if (!is_named_pair(item)) return refusal(item, "{key, value} is expected");
    const std::string& key = item.items[0].text;
    if (!is_shovel) {
      if (auto done = setting(name, key, item.items[1]); !done) return done;
    } else if (key != "shovels" && key != "defaults") {
      flatten("shovel." + (key == "max_local_shovel_credit" ? "local.max_credit" : key),
              item.items[1]);
    }
  }
  if (!is_shovel) return {};
  auto shovels = static_shovel_lines(settings, file_);
  if (!shovels) return shovels.error();
  out_.lines.insert(out_.lines.end(), shovels->begin(), shovels->end());
  return {};
}

}  // namespace warren::config
