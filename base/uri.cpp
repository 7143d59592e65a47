#include "base/uri.h"

#include <boost/url/encode.hpp>
#include <boost/url/grammar/alnum_chars.hpp>
#include <boost/url/parse_path.hpp>
#include <boost/url/parse_query.hpp>
#include <boost/url/pct_string_view.hpp>
#include <boost/url/rfc/unreserved_chars.hpp>

namespace warren {

namespace urls = boost::urls;

namespace {

urls::encoding_opts options_for(Plus plus) {
  urls::encoding_opts options;
  options.space_as_plus = plus == Plus::space;
  return options;
}

/// Cuts `text` at the first `mark`, and returns the rest; nothing when there is no such mark.
std::optional<std::string_view> cut_at(std::string_view& text, char mark) {
  const auto at = text.find(mark);
  if (at == std::string_view::npos) return std::nullopt;
  const std::string_view rest = text.substr(at + 1);
  text = text.substr(0, at);
  return rest;
}

/// Makes a path or a query acceptable to the strict parsers. Escapes and separators stay, and all
/// else is escaped. That includes '.', because the parser would drop a leading "./".
std::string strictly_escaped(std::string_view text) {
  const auto keep = [](char c) {
    return urls::grammar::alnum_chars(c) || c == '/' || c == '&' || c == '=' || c == '+';
  };
  std::string out;
  while (true) {
    const auto rest = cut_at(text, '%');
    out += percent_encode(text, keep);
    if (!rest) return out;
    out += '%';
    text = *rest;
  }
}

}  // namespace

std::optional<std::string> percent_decode(std::string_view text, Plus plus) {
  const auto encoded = urls::make_pct_string_view(text);
  if (!encoded) return std::nullopt;
  return encoded->decode(options_for(plus));
}

bool is_unreserved(char c) { return urls::unreserved_chars(c); }

std::string percent_encode(std::string_view text, bool (*keep)(char), Plus plus) {
  return urls::encode(
      text, [keep](char c) { return c != '%' && keep(c); }, options_for(plus));
}

std::optional<std::vector<std::string>> path_segments(std::string_view path) {
  if (path.empty()) return std::vector<std::string>(1);
  const std::string escaped = "/" + strictly_escaped(path);
  const auto segments = urls::parse_path(escaped);
  if (!segments) return std::nullopt;
  std::vector<std::string> out;
  for (const auto segment : *segments) out.push_back(segment.decode(options_for(Plus::literal)));
  return out;
}

std::optional<std::vector<QueryParameter>> query_parameters(std::string_view query, Plus plus) {
  std::vector<QueryParameter> out;
  if (query.empty()) return out;
  const std::string escaped = strictly_escaped(query);
  const auto parameters = urls::parse_query(escaped);
  if (!parameters) return std::nullopt;
  for (const auto parameter : *parameters) {
    if (parameter.key.empty() && !parameter.has_value) continue;
    out.push_back({parameter.key.decode(options_for(plus)), std::nullopt});
    if (parameter.has_value) out.back().value = parameter.value.decode(options_for(plus));
  }
  return out;
}

// Boost's parser cannot find these boundaries: it refuses an unescaped '@' in a password, and the
// zone of an IPv6 address. Stored shovels may have both.
std::optional<UriParts> split_uri(std::string_view text) {
  const auto colon = text.find("://");
  if (colon == std::string_view::npos) return std::nullopt;
  UriParts parts;
  parts.scheme = text.substr(0, colon);
  text.remove_prefix(colon + 3);
  parts.query = cut_at(text, '?').value_or("");
  parts.path = cut_at(text, '/');
  if (const auto at = text.rfind('@'); at != std::string_view::npos) {
    std::string_view login = text.substr(0, at);
    parts.password = cut_at(login, ':');
    parts.user = login;
    text.remove_prefix(at + 1);
  }
  if (text.starts_with('[')) {
    const auto behind = cut_at(text, ']');
    parts.unclosed_bracket = !behind;
    parts.port = behind.value_or("");
    if (parts.port.starts_with(':')) parts.port.remove_prefix(1);
    text.remove_prefix(1);
  } else {
    parts.port = cut_at(text, ':').value_or("");
  }
  parts.host = text;
  return parts;
}

}  // namespace warren
