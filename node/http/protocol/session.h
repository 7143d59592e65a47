#pragma once
// The login cookie. It holds the user and an expiry time, and is sealed with a key that only the
// cluster's nodes have. Any node accepts it, and a password change invalidates it. Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace warren::http {

class Sessions {
 public:
  /// `secret`: the same on all nodes of the cluster, and nowhere else.
  explicit Sessions(std::string_view secret);

  /// Each cluster uses its own cookie name, because brokers on one host share a browser's cookies.
  const std::string& cookie_name() const { return name_; }
  /// Returns the cookie's value. `password_hash` is the user's current hash. `nonce` tells apart
  /// the sessions that begin in one second.
  std::string make(std::string_view user, std::string_view password_hash, std::int64_t until_s,
                   std::string_view nonce = {}) const;
  /// Extracts this cluster's cookie from a Cookie header; "" if it is absent.
  std::string_view find(std::string_view header) const;
  /// The user that a cookie value claims, before it is verified.
  static std::optional<std::string> user_of(std::string_view value);
  bool valid(std::string_view value, std::string_view password_hash, std::int64_t now_s) const;

  /// Returns the cookie's value for a user of an external backend. It holds the password in
  /// encrypted form, because that backend is asked with each request.
  std::string seal(std::string_view user, std::string_view password, std::int64_t until_s) const;
  /// Returns the user and the password of a value from seal() that has not expired.
  std::optional<std::pair<std::string, std::string>> unseal(std::string_view value,
                                                            std::int64_t now_s) const;
  /// The expiry time of a value that valid() or unseal() has accepted.
  std::int64_t until_s(std::string_view value) const;

 private:
  std::optional<std::string> decrypt(std::string_view value) const;
  std::string sealing_key() const;

  std::string key_, name_;
};

/// A field of an application/x-www-form-urlencoded body; nothing when it is not there.
std::optional<std::string> form_field(std::string_view body, std::string_view name);
/// The part of a multipart/form-data body that has this name; nothing when there is none.
std::optional<std::string_view> form_part(std::string_view content_type, std::string_view body,
                                          std::string_view name);

}  // namespace warren::http
