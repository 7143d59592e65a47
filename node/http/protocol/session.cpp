#include "node/http/protocol/session.h"

#include <fmt/format.h>

#include <charconv>

#include "base/encoding.h"
#include "cluster/transport/auth/crypto.h"
#include "node/http/protocol/message.h"

namespace warren::http {

namespace {

constexpr std::size_t kValueMax = 2048;
constexpr std::size_t kSealNonceBytes = 12, kSealHexChars = 64;

struct Parts {
  std::string user;
  std::int64_t until_s{0};
  std::string_view seal;
};

/// Splits a cookie value of the form "<user in hex>.<expiry>.<seal>".
std::optional<Parts> take_apart(std::string_view value) {
  const auto first = value.find('.'), second = value.find('.', first + 1);
  if (value.size() > kValueMax || first == std::string_view::npos ||
      second == std::string_view::npos)
    return std::nullopt;
  auto user = from_hex(value.substr(0, first));
  if (!user) return std::nullopt;
  Parts parts;
  parts.user = std::move(*user);
  const std::string_view until = value.substr(first + 1, second - first - 1);
  const auto read = std::from_chars(until.data(), until.data() + until.size(), parts.until_s);
  if (read.ec != std::errc{} || read.ptr != until.data() + until.size()) return std::nullopt;
  parts.seal = value.substr(second + 1);
  return parts;
}

}  // namespace

Sessions::Sessions(std::string_view secret)
    : key_(transport::hkdf_sha256(secret, "warren", "http session")),
      name_("session-" + to_hex(transport::sha256(key_)).substr(0, 8)) {}

std::string Sessions::make(std::string_view user, std::string_view password_hash,
                           std::int64_t until_s, std::string_view nonce) const {
  const std::string front = fmt::format("{}.{}.", to_hex(user), until_s);
  const std::string sealed =
      fmt::format("{}{}{}{}", front, password_hash, nonce.empty() ? "" : ".", nonce);
  return fmt::format("{}{}{}", front, nonce, to_hex(transport::hmac_sha256(key_, sealed)));
}

std::string_view Sessions::find(std::string_view header) const {
  while (!header.empty()) {
    std::string_view one = header.substr(0, header.find(';'));
    header.remove_prefix(std::min(one.size() + 1, header.size()));
    while (one.starts_with(' ')) one.remove_prefix(1);
    if (one.starts_with(name_) && one.substr(name_.size()).starts_with('='))
      return one.substr(name_.size() + 1);
  }
  return {};
}

std::optional<std::string> Sessions::user_of(std::string_view value) {
  auto parts = take_apart(value);
  return parts ? std::optional(std::move(parts->user)) : std::nullopt;
}

bool Sessions::valid(std::string_view value, std::string_view password_hash,
                     std::int64_t now_s) const {
  const auto parts = take_apart(value);
  if (!parts || now_s >= parts->until_s || parts->seal.size() < kSealHexChars) return false;
  const std::string_view nonce = parts->seal.substr(0, parts->seal.size() - kSealHexChars);
  return transport::equal_secret(value, make(parts->user, password_hash, parts->until_s, nonce));
}

std::string Sessions::sealing_key() const {
  return transport::hkdf_sha256(key_, "warren", "http session password");
}

/// The encrypted text has the form of a plain cookie, with the password in place of the seal.
std::string Sessions::seal(std::string_view user, std::string_view password,
                           std::int64_t until_s) const {
  const std::string nonce = transport::random_bytes(kSealNonceBytes);
  const std::string text = fmt::format("{}.{}.{}", to_hex(user), until_s, password);
  return to_hex(nonce + transport::encrypt(sealing_key(), nonce, text));
}

std::optional<std::string> Sessions::decrypt(std::string_view value) const {
  if (value.size() > 2 * kValueMax) return std::nullopt;
  const auto bytes = from_hex(value);
  // A session has one spelling, because a logout records that.
  if (!bytes || bytes->size() <= kSealNonceBytes || to_hex(*bytes) != value) return std::nullopt;
  return transport::decrypt(sealing_key(), bytes->substr(0, kSealNonceBytes),
                            bytes->substr(kSealNonceBytes));
}

std::int64_t Sessions::until_s(std::string_view value) const {
  const std::string text = decrypt(value).value_or(std::string(value));
  const auto parts = take_apart(text);
  return parts ? parts->until_s : 0;
}

std::optional<std::pair<std::string, std::string>> Sessions::unseal(std::string_view value,
                                                                    std::int64_t now_s) const {
  const auto text = decrypt(value);
  if (!text) return std::nullopt;
  auto parts = take_apart(*text);
  if (!parts || now_s >= parts->until_s) return std::nullopt;
  return std::pair{std::move(parts->user), std::string(parts->seal)};
}

std::optional<std::string> form_field(std::string_view body, std::string_view name) {
  while (!body.empty()) {
    const std::string_view one = body.substr(0, body.find('&'));
    body.remove_prefix(std::min(one.size() + 1, body.size()));
    const auto equals = one.find('=');
    if (equals != std::string_view::npos && decode_text(one.substr(0, equals), Plus::space) == name)
      return decode_text(one.substr(equals + 1), Plus::space);
  }
  return std::nullopt;
}

std::optional<std::string_view> form_part(std::string_view content_type, std::string_view body,
                                          std::string_view name) {
  auto mark = content_type.find("boundary=");
  if (!content_type.starts_with("multipart/form-data") || mark == std::string_view::npos)
    return std::nullopt;
  std::string_view word = content_type.substr(mark + 9);
  word = word.starts_with('"') ? word.substr(1, word.find('"', 1) - 1)
                               : word.substr(0, word.find(';'));
  const std::string line = "--" + std::string(word);
  const std::string wanted = fmt::format("name=\"{}\"", name);
  while ((mark = body.find(line)) != std::string_view::npos) {
    body.remove_prefix(mark + line.size());
    const auto head_end = body.find("\r\n\r\n");
    if (body.starts_with("--") || head_end == std::string_view::npos) break;
    const std::string_view head = body.substr(0, head_end);
    body.remove_prefix(head_end + 4);
    const auto end = body.find("\r\n" + line);
    if (end == std::string_view::npos) break;
    if (const auto at = head.find(wanted);
        at != std::string_view::npos && at > 0 && head[at - 1] != 'e')
      return body.substr(0, end);  // and not "filename="
    body.remove_prefix(end + 2);
  }
  return std::nullopt;
}

}  // namespace warren::http
