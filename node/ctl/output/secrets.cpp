#include "node/ctl/output/secrets.h"

#include <algorithm>
#include <boost/json.hpp>
#include <string>
#include <string_view>

namespace warren::ctl {
namespace {

constexpr std::string_view kHiddenSecret = "(hidden)";

bool names_secret(std::string_view name) {
  return name.find("password") != std::string_view::npos ||
         name.find("secret") != std::string_view::npos;
}

/// An imported URI may be invalid, with any character unescaped in its password. The password
/// therefore reaches to the last `@`, and the options are found without parsing the URI.
std::string hide_in_uri(std::string uri) {
  const std::size_t scheme_end = uri.find("://");
  const std::size_t login = scheme_end == std::string::npos ? 0 : scheme_end + 3;
  const std::size_t colon = uri.find(':', login), last_at = uri.rfind('@');
  std::string hidden(uri.size(), 0);  // 1 for each byte of a secret
  const auto hide = [&hidden](std::size_t from, std::size_t to) {
    hidden.replace(from, to - from, to - from, 1);
  };
  if (last_at != std::string::npos && colon < last_at) hide(colon + 1, last_at);
  for (auto at = uri.find_first_of("?&"); at != std::string::npos;
       at = uri.find_first_of("?&", at + 1)) {
    const std::size_t end = std::min(uri.find('&', at + 1), uri.size());
    const std::size_t equals = uri.find('=', at);
    if (equals < end && names_secret(std::string_view(uri).substr(at, equals - at)))
      hide(equals + 1, end);
  }
  std::string out;
  for (std::size_t at = 0; at < uri.size(); ++at) {
    if (hidden[at] == 0)
      out += uri[at];
    else if (at == 0 || hidden[at - 1] == 0)
      out += kHiddenSecret;
  }
  return out;
}

void hide_under_key(std::string_view key, boost::json::value& value) {
  if (auto* object = value.if_object()) {
    for (auto& entry : *object) hide_under_key(entry.key(), entry.value());
  } else if (auto* array = value.if_array()) {
    for (auto& item : *array) hide_under_key(key, item);
  } else if (names_secret(key)) {
    value = kHiddenSecret;
  } else if (const auto* text = value.if_string()) {
    if (key.ends_with("uri") || text->find("://") != boost::json::string::npos)
      value = hide_in_uri(std::string(*text));
  }
}

}  // namespace

void hide_secrets(boost::json::value& value) { hide_under_key({}, value); }

}  // namespace warren::ctl
