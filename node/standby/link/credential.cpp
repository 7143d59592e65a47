#include "node/standby/link/credential.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/encoding.h"
#include "base/plumbing/strings.h"

namespace warren::standby {
namespace {

constexpr std::string_view kCredentialPrefix = "warren-standby-1.";

bool is_host_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
         std::string_view(".-_:%").find(c) != std::string_view::npos;
}

}  // namespace

std::string credential_text(std::string_view key) {
  std::string bytes(key);
  ByteWriter(bytes).u32(crc32c(0, key));
  return std::string(kCredentialPrefix) + to_base64url(bytes);
}

Result<std::string> key_of_credential(std::string_view text) {
  text = trim_ascii(text);
  if (!text.starts_with(kCredentialPrefix))
    return make_error(Errc::invalid_argument,
                      "this is not a standby credential; 'rabbitmqctl standby credential' on the "
                      "primary prints one");
  const auto bytes = from_base64url(text.substr(kCredentialPrefix.size()));
  std::string key = bytes.value_or("").substr(0, kKeyBytes);
  if (key.size() != kKeyBytes || credential_text(key) != text)
    return make_error(Errc::invalid_argument,
                      "the standby credential is incomplete or has been changed; copy it again");
  return key;
}

std::string Address::text() const {
  return host.find(':') == std::string::npos ? fmt::format("{}:{}", host, port)
                                             : fmt::format("[{}]:{}", host, port);
}

Result<Address> parse_address(std::string_view text) {
  Error wrong = make_error(Errc::invalid_argument,
                           fmt::format("'{}' is not an address; write HOST or HOST:PORT", text));
  if (text.find('/') != std::string_view::npos) return wrong;
  if (const auto at = text.find('@'); at != std::string_view::npos) text.remove_prefix(at + 1);
  std::size_t host_end = text.size();
  std::string_view host = text;
  if (text.starts_with('[')) {
    host_end = text.find(']');
    if (host_end == std::string_view::npos) return wrong;
    host = text.substr(1, host_end++ - 1);
  } else if (std::ranges::count(text, ':') == 1) {
    host_end = text.find(':');
    host = text.substr(0, host_end);
  }
  constexpr std::size_t kHostBytesMax = 253;
  if (host.empty() || host.size() > kHostBytesMax || !std::ranges::all_of(host, is_host_character))
    return wrong;
  Address address{std::string(host)};
  if (host_end == text.size()) return address;
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data() + host_end + 1, end, address.port);
  if (text[host_end] != ':' || parsed.ec != std::errc{} || parsed.ptr != end || address.port == 0)
    return wrong;
  return address;
}

Result<std::vector<std::string>> normal_addresses(std::vector<std::string> texts) {
  if (texts.size() > kAddressesMax)
    return make_error(Errc::invalid_argument,
                      fmt::format("at most {} addresses can be given", kAddressesMax));
  for (std::string& text : texts) {
    const auto address = parse_address(text);
    if (!address) return address.error();
    text = address->text();
  }
  return texts;
}

}  // namespace warren::standby
