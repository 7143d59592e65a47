#pragma once
// A user who has logged in.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/access/remote_login.h"
#include "node/access/token_login.h"

namespace warren::access {

/// The permissions come from `token` or `remote` if one of them is set, and otherwise from the
/// catalogue.
struct Identity {
  std::string name;
  std::shared_ptr<const TokenLogin> token;
  std::shared_ptr<RemoteLogin> remote;
  /// The token with which the user has logged in, even if the permissions come from elsewhere.
  std::shared_ptr<const TokenLogin> credential;
  /// The tags from the backend that has checked the password, if another one has the permissions.
  std::vector<std::string> added_tags;
  std::size_t step{0};   ///< the place in the chain of the backend that has accepted the login
  bool external{false};  ///< a backend other than the catalogue has taken part in the login

  Identity() = default;
  Identity(std::string user) : name(std::move(user)) {}  // NOLINT(google-explicit-constructor)
  Identity(std::string_view user) : name(user) {}        // NOLINT(google-explicit-constructor)
  Identity(const char* user) : name(user) {}             // NOLINT(google-explicit-constructor)
  explicit Identity(std::shared_ptr<const TokenLogin> login)
      : name(login->user), token(login), credential(std::move(login)) {}

  /// Returns the Unix time at which the login ends, if it does.
  std::optional<std::int64_t> expires_s() const {
    return credential ? credential->expires_s : std::nullopt;
  }
};

}  // namespace warren::access
