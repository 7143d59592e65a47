#include "node/shovel/uri.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <charconv>

namespace warren::shovel {

namespace {

constexpr std::uint16_t kPort = 5672, kTlsPort = 5671;

Error wrong(std::string text) { return make_error(Errc::invalid_argument, std::move(text)); }

template <class Int>
bool read_number(std::string_view text, Int& out) {
  const auto [end, ec] = std::from_chars(text.data(), text.data() + text.size(), out);
  return ec == std::errc{} && end == text.data() + text.size();
}

int hex(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return -1;
}

std::optional<std::string> decoded(std::string_view text) {
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      out.push_back(text[i]);
      continue;
    }
    if (i + 2 >= text.size() || hex(text[i + 1]) < 0 || hex(text[i + 2]) < 0) return std::nullopt;
    out.push_back(static_cast<char>(hex(text[i + 1]) * 16 + hex(text[i + 2])));
    i += 2;
  }
  return out;
}

/// Cuts `text` at the first `mark`; gives what is behind it, nothing when there is none.
std::optional<std::string_view> cut(std::string_view& text, char mark) {
  const auto at = text.find(mark);
  if (at == std::string_view::npos) return std::nullopt;
  const std::string_view rest = text.substr(at + 1);
  text = text.substr(0, at);
  return rest;
}

Result<void> read_login(std::string_view text, Uri& uri) {
  const auto password = cut(text, ':');
  uri.user = decoded(text);
  if (password) uri.password = decoded(*password);
  if (!uri.user || (password && !uri.password))
    return wrong("user or password is not percent-encoded");
  return {};
}

Result<void> read_host(std::string_view text, Uri& uri) {
  std::string_view port;
  if (text.starts_with('[')) {
    const auto behind = cut(text, ']');
    if (!behind) return wrong("']' is missing behind the address");
    uri.host = text.substr(1);
    port = behind->starts_with(':') ? behind->substr(1) : *behind;
  } else {
    port = cut(text, ':').value_or("");
    uri.host = text;
  }
  if (!port.empty() && (!read_number(port, uri.port) || uri.port == 0))
    return wrong(
        "the port is not a number from 1 to 65535, or the password is not percent-encoded");
  if (!port.empty() && uri.host.empty()) return wrong("it has a port and no host");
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

Result<void> read_options(std::string_view text, Uri& uri) {
  while (!text.empty()) {
    const auto rest = cut(text, '&');
    const auto value = cut(text, '=');
    auto name = decoded(text), content = decoded(value.value_or(""));
    if (!name || !content || name->find('@') != std::string::npos)
      return wrong("an option is not percent-encoded");
    uri.options[std::move(*name)] = std::move(*content);
    text = rest.value_or("");
  }
  for (const char* name :
       {"heartbeat", "connection_timeout", "channel_max", "frame_max", "depth"}) {
    std::uint32_t number = 0;
    const std::string given = uri.option(name);
    if (!given.empty() && !read_number(given, number))
      return wrong(fmt::format("option {} is not an integer", name));
  }
  return uri.tls ? check_tls_options(uri) : Result<void>();
}

}  // namespace

bool Uri::verifies_peer() const {
  const std::string verify = option("verify");
  return tls && (verify == "verify_peer" || (verify.empty() && !option("cacertfile").empty()));
}

std::string Uri::option(std::string_view name) const {
  const auto found = options.find(name);
  return found == options.end() ? std::string() : found->second;
}

std::uint32_t Uri::number(std::string_view name, std::uint32_t otherwise,
                          std::uint32_t most) const {
  std::uint32_t out = 0;
  return read_number(option(name), out) ? std::min(out, most) : otherwise;
}

Result<Uri> parse_uri(std::string_view text) {
  const auto colon = text.find("://");
  if (colon == std::string_view::npos) return wrong("it has no scheme, such as amqp://");
  std::string scheme(text.substr(0, colon));
  for (char& c : scheme)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  if (scheme != "amqp" && scheme != "amqps") return wrong("the scheme is amqp or amqps");
  Uri uri;
  uri.tls = scheme == "amqps";
  std::string_view place = text.substr(colon + 3);
  const std::string_view options = cut(place, '?').value_or("");
  const auto path = cut(place, '/');
  if (const auto at = place.rfind('@'); at != std::string_view::npos) {
    if (auto ok = read_login(place.substr(0, at), uri); !ok) return ok.error();
    place.remove_prefix(at + 1);
  }
  if (auto ok = read_host(place, uri); !ok) return ok.error();
  if (uri.tls && uri.is_here()) return wrong("amqps needs a host");
  if (path) {
    auto vhost = path->find('/') == std::string_view::npos ? decoded(*path) : std::nullopt;
    if (!vhost) return wrong("the vhost is not percent-encoded: '/' is written %2f");
    uri.vhost = std::move(*vhost);
  }
  if (auto ok = read_options(options, uri); !ok) return ok.error();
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
