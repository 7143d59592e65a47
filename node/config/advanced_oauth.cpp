#include "node/config/advanced_oauth.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "node/config/advanced_plugins.h"

namespace warren::config {

namespace {

/// `key_config` has these options of TLS directly. rabbitmq.conf has them below `https`.
constexpr std::array<std::string_view, 8> kKeyConfigTlsOptions{
    "cacertfile", "peer_verification",     "verify",    "depth",
    "wildcard",   "hostname_verification", "crl_check", "fail_if_no_peer_cert"};

bool is_oauth_pair(const Term& term) { return term.is_tuple(2) && term.items[0].is_scalar(); }

std::string quoted_for_json(std::string_view text) {
  std::string out = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\' || static_cast<unsigned char>(c) < ' ')
      out += fmt::format("\\u{:04x}", static_cast<int>(c));
    else
      out += c;
  }
  return out + '"';
}

/// The members of a JSON web key are texts, or lists of texts.
std::string web_key_text(const Term& map) {
  std::string members;
  for (const Term& member : map.items) {
    if (!is_oauth_pair(member)) continue;
    const Term& value = member.items[1];
    std::string list;
    for (const Term& item : value.items)
      list += (list.empty() ? "" : ",") + quoted_for_json(item.text);
    members +=
        fmt::format("{}{}:{}", members.empty() ? "" : ",", quoted_for_json(member.items[0].text),
                    value.is_scalar() ? quoted_for_json(value.text) : '[' + list + ']');
  }
  return '{' + members + '}';
}

class OAuthTranslator {
 public:
  OAuthTranslator(const std::string& file, const AddSetting& add) : file_(file), add_(add) {}

  /// `prefix` is that of the top level, of a resource server or of a provider.
  Result<void> setting(const std::string& prefix, const std::string& key, const Term& value) const {
    if (key == "key_config") return settings(prefix, value);
    if (key == "signing_keys" || key == "scope_aliases" || key == "resource_servers" ||
        key == "oauth_providers")
      return named_items(prefix, key, value);
    if (key == "extra_scopes_source" || key == "additional_rabbitmq_scopes")
      add_words(prefix + "additional_scopes_key", value);
    else if (std::ranges::find(kKeyConfigTlsOptions, key) != kKeyConfigTlsOptions.end())
      add_(fmt::format("{}https.{}", prefix, key), value);
    else if (key != "id" || prefix.find(".oauth_providers.") == std::string::npos)
      add_(prefix + (key == "ssl_options" ? "https" : key), value);
    return {};
  }

 private:
  Error refusal(const Term& at, std::string_view what) const {
    return make_error(Errc::unsupported, fmt::format("{}:{}: {}", file_, at.line, what));
  }

  void add_text(const std::string& key, std::string text, const Term& at) const {
    add_(key, Term{Term::Kind::binary, std::move(text), {}, at.line, at.secret});
  }

  /// Adds a list of texts, or one text, as words with spaces between them.
  void add_words(const std::string& key, const Term& value) const {
    std::string words = value.text;
    for (const Term& item : value.items) words += (words.empty() ? "" : " ") + item.text;
    add_text(key, std::move(words), value);
  }

  Result<void> settings(const std::string& prefix, const Term& list) const {
    if (!list.is_list() && !list.is_map()) return refusal(list, "a list of settings is expected");
    for (const Term& item : list.items) {
      if (!is_oauth_pair(item)) return refusal(item, "{key, value} is expected");
      if (auto done = setting(prefix, item.items[0].text, item.items[1]); !done) return done;
    }
    return {};
  }

  Result<void> named_items(const std::string& prefix, const std::string& key,
                           const Term& items) const {
    if (!items.is_list() && !items.is_map())
      return refusal(items, key + " must be a list or a map");
    for (const Term& item : items.items) {
      if (!is_oauth_pair(item)) return refusal(item, key + " must hold pairs of name and value");
      const std::string& name = item.items[0].text;
      const std::string item_key = fmt::format("{}{}.{}", prefix, key, key_part(name));
      Result<void> done;
      if (key == "resource_servers") add_text(item_key + ".id", name, item);
      if (key == "scope_aliases")
        add_words(item_key, item.items[1]);
      else if (key == "signing_keys")
        done = signing_key(item_key, item.items[1]);
      else
        done = settings(item_key + ".", item.items[1]);
      if (!done) return done;
    }
    return {};
  }

  Result<void> signing_key(const std::string& key, const Term& value) const {
    const std::string form = is_oauth_pair(value) ? value.items[0].text : std::string();
    if ((form == "pem" || form == "pem_file") && value.items[1].is_scalar())
      add_(key, value.items[1]);
    else if (form == "json" && value.items[1].is_scalar())
      add_(key + ".jwk", value.items[1]);
    else if ((form == "map" || form == "json") && !value.items[1].items.empty())
      add_text(key + ".jwk", web_key_text(value.items[1]), value);
    else
      return refusal(value,
                     "signing_keys: a key is {pem, Text}, {pem_file, Path}, {json, Text} or "
                     "{map, Members}");
    return {};
  }

  const std::string& file_;
  const AddSetting& add_;
};

}  // namespace

Result<void> translate_oauth_setting(const std::string& file, const std::string& key,
                                     const Term& value, const AddSetting& add) {
  return OAuthTranslator(file, add).setting("auth_oauth2.", key, value);
}

}  // namespace warren::config
