#pragma once
// The variables of patterns such as `cn=${username},dc=example,dc=com`. Pure.

#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace warren::logins::ldap {

using Variables = std::map<std::string, std::string, std::less<>>;

/// Returns `username`, and for a name such as `DOMAIN\user` also `ad_domain` and `ad_user`.
Variables variables_of_user(const std::string& user);

// These functions leave an unknown variable as it is, and never expand the text of a value.

std::string fill_text(std::string_view pattern, const Variables& variables);
/// Escapes the values as RFC 4514 says, except for `user_dn`. A pattern without `=`, such as
/// `${username}@example.com`, is no distinguished name and is filled as text.
std::string fill_dn(std::string_view pattern, const Variables& variables);
/// Quotes the values, so that each matches only itself.
std::string fill_regex(std::string_view pattern, const Variables& variables);

/// Returns the name in lower case and without the spaces around its separators, for comparisons.
std::string comparable_dn(std::string_view dn);
/// Whether the name is that of the base or of an entry below it.
bool is_in_subtree(std::string_view dn, std::string_view base);
/// Returns the comparable name of the entry's parent, which is empty at the top.
std::string parent_dn(std::string_view dn);

}  // namespace warren::logins::ldap
