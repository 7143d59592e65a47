#include "node/config/advanced_ldap.h"

#include <fmt/core.h>

#include <array>
#include <string_view>
#include <utility>

#include "node/config/options/option_table.h"

namespace warren::config {

namespace {

constexpr std::array<std::pair<std::string_view, std::string_view>, 6> kRenamedLdapKeys{{
    {"pool_size", "connection_pool_size"},
    {"ssl_hostname_verification", "ssl_options.hostname_verification"},
    {"vhost_access_query", "queries.vhost_access"},
    {"resource_access_query", "queries.resource_access"},
    {"topic_access_query", "queries.topic_access"},
    {"tag_queries", "queries.tags"},
}};

std::string ldap_option_of(std::string_view key) {
  for (const auto& [name, renamed] : kRenamedLdapKeys)
    if (key == name) return fmt::format("auth_ldap.{}", renamed);
  return fmt::format("auth_ldap.{}", key);
}

}  // namespace

Result<void> add_ldap_lines(const std::string& key, const Term& value, const std::string& file,
                            AdvancedText& out) {
  const std::string option = ldap_option_of(key);
  const auto line = [&](const std::string& name, const std::string& text) {
    out.lines.push_back({name, text, file, value.line});
  };
  const auto wrong = [&](std::string_view expected) {
    return make_error(Errc::invalid_argument,
                      fmt::format("{}:{}: {} must be {}", file, value.line, key, expected));
  };
  if (key.find("quer") != std::string::npos) {
    // A misspelt query becomes an unknown option, because its default would allow everything.
    line(option, show_term(value));
  } else if (key == "servers") {
    if (!value.is_list() && value.text != "undefined") return wrong("a list of host names");
    out.replaces.push_back(option + ".$name");
    int number = 0;
    for (const Term& server : value.items) {
      const auto host = address_of_term(server);
      if (!host) return wrong("a list of host names");
      line(fmt::format("{}.{}", option, ++number), *host);
    }
  } else if ((key == "dn_lookup_bind" || key == "other_bind") && value.kind != Term::Kind::atom) {
    const auto dn = value.is_tuple(2) ? text_of_term(value.items[0]) : std::nullopt;
    const auto password = value.is_tuple(2) ? text_of_term(value.items[1]) : std::nullopt;
    if (!dn || !password) return wrong(R"(as_user, anon or {"DN", "Password"})");
    out.replaces.push_back(option);
    line(option + ".user_dn", *dn);
    line(option + ".password", *password);
  } else if (find_option(option) == nullptr) {
    out.notes.push_back(fmt::format("{}:{}: rabbitmq_auth_backend_ldap's {} has no effect here",
                                    file, value.line, key));
  } else if (const auto text = text_of_term(value)) {
    line(option, *text);
  } else {
    return wrong("a text, an atom or a number");
  }
  return {};
}

}  // namespace warren::config
