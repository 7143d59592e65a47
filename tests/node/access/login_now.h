#pragma once
// Logins for tests whose backends answer at once.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "node/access/access.h"

namespace warren::access {

inline Result<Identity> login_now(Access& access, const SaslClaim& claim, bool loopback,
                                  std::int64_t now_s) {
  Result<Identity> result = make_error(Errc::timeout, "no answer");
  access.logins().log_in(claim, {loopback}, now_s,
                         [&result](Result<Identity> who) { result = std::move(who); });
  return result;
}

inline Result<Identity> login_now(Access& access, const std::string& user,
                                  const std::string& password, bool loopback, std::int64_t now_s) {
  return login_now(access, SaslClaim{user, password}, loopback, now_s);
}

inline Result<Identity> renew_now(Access& access, const Identity& who, std::string_view secret,
                                  std::int64_t now_s) {
  Result<Identity> result = make_error(Errc::timeout, "no answer");
  access.logins().renew(who, secret, {true}, now_s,
                        [&result](Result<Identity> next) { result = std::move(next); });
  return result;
}

}  // namespace warren::access
