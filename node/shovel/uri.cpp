#include "node/shovel/uri.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <limits>

#include "base/uri.h"

namespace warren::shovel {

namespace {

constexpr std::uint16_t kPort = 5672, kTlsPort = 5671;

Error wrong(std::string text) { return make_error(Errc::invalid_argument, std::move(text)); }

template <class Int>
bool read_number(std::string_view text, Int& out) {
  const auto [end, ec] = std::from_chars(text.data(), text.data() + text.size(), out);
  return ec == std::errc{} && end == text.data() + text.size();
}

/// Reads a number that is too large as the largest one.
bool read_option_number(std::string_view text, std::uint32_t& out) {
  if (text.starts_with('+')) text.remove_prefix(1);
  if (text.empty() || text.find_first_not_of("0123456789") != std::string_view::npos) return false;
  if (!read_number(text, out)) out = std::numeric_limits<std::uint32_t>::max();
  return true;
}

Result<void> read_login(const UriParts& parts, Uri& uri) {
  if (parts.user && parts.user->empty() && !parts.password && !parts.host.empty()) return {};
  if (parts.user) uri.user = percent_decode(*parts.user);
  if (parts.password) uri.password = percent_decode(*parts.password);
  if ((parts.user && !uri.user) || (parts.password && !uri.password))
    return wrong("user or password is not percent-encoded");
  return {};
}

Result<void> read_host(const UriParts& parts, Uri& uri) {
  if (parts.unclosed_bracket) return wrong("']' is missing behind the address");
  uri.host = parts.host;
  if (!parts.port.empty() && (!read_number(parts.port, uri.port) || uri.port == 0))
    return wrong(
        "the port is not a number from 1 to 65535, or the password is not percent-encoded");
  if (!parts.port.empty() && uri.host.empty()) return wrong("it has a port and no host");
  if (uri.port == 0) uri.port = uri.tls ? kTlsPort : kPort;
  return {};
}

/// Other unknown options are ignored, as in RabbitMQ.
Result<void> check_tls_options(const Uri& uri) {
  for (const auto& [name, value] : uri.options) {
    if (name == "verify" && value != "verify_peer" && value != "verify_none")
      return wrong("option verify is verify_peer or verify_none");
    if (name == "cacertfile" && value.empty()) return wrong("option cacertfile is empty");
    if (name == "verify" || name == "cacertfile" || name == "versions" || name == "password")
      continue;
    if (name == "crl_check" && value == "false") continue;
    std::string letters;
    for (const char c : name)
      if (std::isalpha(static_cast<unsigned char>(c)) != 0)
        letters += static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    if (value.starts_with("verify") || letters.starts_with("ver") || letters.starts_with("ca") ||
        letters.starts_with("crl") || letters.find("verif") != std::string::npos ||
        letters.find("cacert") != std::string::npos)
      return wrong("an option for checking certificates is unknown; use verify and cacertfile");
  }
  return {};
}

/// RabbitMQ decodes no option, so a text that is not percent-encoded counts as it is written.
std::string decoded_or_literal(std::string_view text) {
  return percent_decode(text).value_or(std::string(text));
}

Result<void> read_option(std::string_view text, Uri& uri) {
  if (text.empty()) return {};
  const auto equals = text.find('=');
  const std::string name = decoded_or_literal(text.substr(0, equals));
  // The '?' may be part of a password, whose beginning would then be shown as the host.
  if (name.find('@') != std::string::npos) return wrong("an option is not percent-encoded");
  std::string value =
      equals == std::string_view::npos ? "" : decoded_or_literal(text.substr(equals + 1));
  // Several mechanisms are alternatives, and a login by certificate needs TLS.
  if (name == "auth_mechanism" && value == "external" && !uri.tls && uri.options.contains(name))
    return {};
  uri.options[name] = std::move(value);
  return {};
}

Result<void> read_options(std::string_view text, Uri& uri) {
  while (!text.empty()) {
    const std::string_view option = text.substr(0, text.find('&'));
    if (auto ok = read_option(option, uri); !ok) return ok;
    text.remove_prefix(std::min(text.size(), option.size() + 1));
  }
  if (uri.is_here()) return {};  // The numbers apply only to sockets.
  if (!uri.tls) uri.options.erase("depth");
  for (const char* name :
       {"heartbeat", "connection_timeout", "channel_max", "frame_max", "depth"}) {
    std::uint32_t number = 0;
    const std::string given = uri.option(name);
    if (!given.empty() && !read_option_number(given, number))
      return wrong(fmt::format("option {} is not an integer", name));
  }
  return uri.tls ? check_tls_options(uri) : Result<void>();
}

}  // namespace

bool Uri::verifies_peer() const { return tls && option("verify") != "verify_none"; }

std::string Uri::option(std::string_view name) const {
  const auto found = options.find(name);
  return found == options.end() ? std::string() : found->second;
}

std::uint32_t Uri::number(std::string_view name, std::uint32_t otherwise,
                          std::uint32_t most) const {
  std::uint32_t out = 0;
  return read_option_number(option(name), out) ? std::min(out, most) : otherwise;
}

Result<Uri> parse_uri(std::string_view text, std::string_view default_vhost) {
  const auto parts = split_uri(text);
  if (!parts) return wrong("it has no scheme, such as amqp://");
  std::string scheme(parts->scheme);
  for (char& c : scheme)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  if (scheme != "amqp" && scheme != "amqps") return wrong("the scheme is amqp or amqps");
  Uri uri;
  uri.vhost = default_vhost;
  uri.tls = scheme == "amqps";
  if (auto ok = read_login(*parts, uri); !ok) return ok.error();
  if (auto ok = read_host(*parts, uri); !ok) return ok.error();
  if (uri.tls && uri.is_here()) return wrong("amqps needs a host");
  if (parts->path) {
    auto segments = path_segments(*parts->path);
    if (!segments || segments->size() != 1)
      return wrong("the vhost is not percent-encoded: '/' is written %2f");
    uri.vhost = std::move(segments->front());
  }
  if (auto ok = read_options(parts->query, uri); !ok) return ok.error();
  uri.shown = without_login(text.substr(0, text.find('?')));
  return uri;
}

std::string without_login(std::string_view uri) {
  const auto from = uri.find("://");
  const auto at = uri.rfind('@');
  if (at == std::string_view::npos) return std::string(uri);
  const std::string_view scheme = from < at ? uri.substr(0, from + 3) : std::string_view();
  return std::string(scheme) + std::string(uri.substr(at + 1));
}

}  // namespace warren::shovel
