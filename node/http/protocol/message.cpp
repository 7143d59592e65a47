#include "node/http/protocol/message.h"

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <ctime>

#include "base/encoding.h"
#include "base/plumbing/strings.h"

namespace warren::http {

namespace {

bool has_nul(std::string_view text) { return text.find('\0') != std::string_view::npos; }

bool parse_query(std::string_view query, Request& out) {
  const auto parameters = query_parameters(query, Plus::space);
  if (!parameters) return false;
  for (const auto& [name, given] : *parameters) {
    std::string value = given.value_or("true");
    if (has_nul(name) || has_nul(value)) return false;
    out.pairs.emplace_back(name, value);
    out.query[name] = std::move(value);
  }
  return true;
}

}  // namespace

std::string Request::parameter(const std::string& name) const {
  const auto found = query.find(name);
  return found == query.end() ? "" : found->second;
}

std::vector<std::string> Request::all(const std::string& name) const {
  std::vector<std::string> out;
  for (const auto& [key, value] : pairs)
    if (key == name) out.push_back(value);
  return out;
}

bool Request::flag(const std::string& name) const {
  return read_query_flag(parameter(name)).value_or(false);
}

std::optional<bool> read_query_flag(std::string_view text) {
  const std::string word = to_lower(text);
  if (word == "true" || word == "1") return true;
  if (word == "false" || word == "0") return false;
  return std::nullopt;
}

std::optional<std::string> decode_text(std::string_view text, Plus plus) {
  auto decoded = percent_decode(text, plus);
  if (decoded && has_nul(*decoded)) return std::nullopt;
  return decoded;
}

std::string quote_plus(std::string_view text) {
  const auto keep = [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '-' || c == '_' || c == '.';
  };
  return percent_encode(text, keep, Plus::space);
}

/// The target without the scheme and host that some clients put before the path (RFC 9112, 3.2.2).
static std::string_view without_host(std::string_view target) {
  const auto colon = target.find("://");
  if (colon == std::string_view::npos || colon > target.find_first_of("/?")) return target;
  const auto path = target.find_first_of("/?", colon + 3);
  return path == std::string_view::npos ? std::string_view{} : target.substr(path);
}

/// Whether the next part of a path is an exchange's name: an empty one is the default exchange's.
static bool names_exchange(const std::vector<std::string>& path) {
  const std::size_t n = path.size();
  return n > 2 && (path[n - 2] == "exchanges" || (path[n - 1] == "e" && path[n - 3] == "bindings"));
}

bool parse_target(std::string_view target, Request& out) {
  out.ends_in_slash = target.substr(0, target.find('?')).ends_with('/');
  target = without_host(target);
  const auto mark = target.find('?');
  if (mark != std::string_view::npos && !parse_query(target.substr(mark + 1), out)) return false;
  auto segments = path_segments(target.substr(0, mark));
  if (!segments) return false;
  if (segments->back().empty()) segments->pop_back();  // the path ends in a slash
  for (std::string& segment : *segments) {
    if (has_nul(segment)) return false;
    if (segment.empty() && (&segment == &segments->back() || !names_exchange(out.path))) continue;
    out.path.push_back(std::move(segment));
  }
  return true;
}

bool strip_prefix(std::vector<std::string>& path, std::string_view prefix) {
  Request parts;
  if (!parse_target(prefix, parts) || parts.path.empty() || parts.path.size() > path.size())
    return false;
  const auto rest = path.begin() + static_cast<std::ptrdiff_t>(parts.path.size());
  if (!std::equal(parts.path.begin(), parts.path.end(), path.begin())) return false;
  if (rest != path.end() && *rest != "api" && *rest != "assets" && *rest != "cli" &&
      *rest != "js" && *rest != "login")
    return false;
  path.erase(path.begin(), rest);
  return true;
}

namespace {

/// Returns the text after the scheme's name, which is matched regardless of case.
std::optional<std::string_view> behind_scheme(std::string_view header, std::string_view scheme) {
  if (header.find(' ') != scheme.size()) return std::nullopt;
  for (std::size_t i = 0; i < scheme.size(); ++i)
    if (std::tolower(static_cast<unsigned char>(header[i])) != scheme[i]) return std::nullopt;
  header.remove_prefix(scheme.size());
  while (!header.empty() && header.front() == ' ') header.remove_prefix(1);
  return header;
}

}  // namespace

std::optional<std::string_view> parse_bearer(std::string_view header) {
  return behind_scheme(header, "bearer");
}

std::optional<std::pair<std::string, std::string>> parse_basic(std::string_view header) {
  const auto token = behind_scheme(header, "basic");
  if (!token) return std::nullopt;
  auto text = from_base64(*token);
  if (!text) return std::nullopt;
  const auto colon = text->find(':');
  if (colon == std::string::npos) return std::nullopt;
  return std::pair{text->substr(0, colon), text->substr(colon + 1)};
}

std::string http_date(std::int64_t unix_seconds) {
  const auto time = static_cast<std::time_t>(unix_seconds);
  std::tm parts{};
  gmtime_r(&time, &parts);
  char text[64];  // the process never leaves the C locale, so the names are English
  return {text, std::strftime(text, sizeof text, "%a, %d %b %Y %H:%M:%S GMT", &parts)};
}

}  // namespace warren::http
