#pragma once
// The operations of an LDAP directory that logins and queries need.

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "node/config/ldap_settings.h"

namespace warren::logins::ldap {

using Account = config::LdapAccount;

struct Search {
  enum class Scope : std::uint8_t { base, one_level, subtree };
  std::string base;
  Scope scope{Scope::base};
  /// An entry matches if this attribute has the value, which is not escaped. Without an attribute,
  /// every entry matches.
  std::string attribute{}, value{};
  std::string wanted{};  ///< the attribute whose values are returned, if any
};

struct Entry {
  std::string dn;
  std::vector<std::string> values{};
};

/// Both operations block. The text of a failure names no user and no password.
class Directory {
 public:
  virtual ~Directory() = default;
  /// Errors: unauthenticated if the server refuses the account; any other code for a failure.
  virtual Result<void> bind(const Account& account) = 0;
  /// Binds first if necessary. Errors: as bind; not_found if the server does not have the base;
  /// exhausted if the server withholds some of the entries or values because they are too many.
  virtual Result<std::vector<Entry>> search(const Account& account, const Search& search) = 0;
};

}  // namespace warren::logins::ldap
