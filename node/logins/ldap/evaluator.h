#pragma once
// Evaluates the queries of one user against a directory.

#include <cstdint>
#include <string>
#include <vector>

#include "node/access/patterns.h"
#include "node/logins/ldap/directory.h"
#include "node/logins/ldap/variables.h"

namespace warren::logins::ldap {

/// `in_group_nested` follows this many entries up from the user, and as many down from the group.
inline constexpr std::size_t kNestedGroupsMax = 2000;

/// Owner: the stack of one login or permission check. All arguments must outlive it.
class Evaluator {
 public:
  /// `variables` must contain `user_dn`. The searches run as `account`.
  Evaluator(Directory& directory, const Account& account, const Variables& variables,
            const std::string& group_base)
      : directory_(directory), account_(account), variables_(variables), group_base_(group_base) {}

  /// Errors: those of the directory other than not_found; exhausted; invalid_argument.
  Result<bool> allows(const config::LdapQuery& query);

 private:
  /// A query about a missing entry, or a `for` without a matching branch, is undefined. It grants
  /// nothing, and neither does its negation.
  enum class Truth : std::uint8_t { no, yes, undefined };

  Result<Truth> evaluate(const config::LdapQuery& query);
  Result<Truth> select(const config::LdapQuery& query);
  Result<Truth> combine(const config::LdapQuery& query);
  Result<Truth> compare(const config::LdapQuery& query);
  Result<Truth> finds(const Search& search);
  Result<Truth> in_nested_group(const config::LdapQuery& query);
  /// Answers `in_group_nested` from the group downwards, if the user's groups cannot all be listed.
  Result<Truth> among_members(const config::LdapQuery& query);
  /// Errors: also not_found if the entry cannot be read.
  Result<std::vector<std::string>> values_of(const config::LdapQuery& query, bool as_regex);

  Directory& directory_;
  const Account& account_;
  const Variables& variables_;
  const std::string& group_base_;
  access::Patterns patterns_;
};

}  // namespace warren::logins::ldap
