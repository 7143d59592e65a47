#pragma once
// The syntax of the queries with which the LDAP backend decides permissions and tags. Pure.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace warren::config {

struct LdapQuery {
  enum class Kind : std::uint8_t {
    constant,
    exists,
    in_group,
    in_group_nested,
    selection,  ///< `for`; its operands are branches
    branch,     ///< `{variable, value, query}`
    negation,
    all_of,
    any_of,
    equals,
    match,
    string,
    attribute,
  };
  Kind kind{Kind::constant};
  bool value{true};       ///< of a constant
  bool one_level{false};  ///< a nested group is searched only directly below the base
  std::string text{};     ///< a pattern with variables, or the value that selects a branch
  std::string name{};     ///< an attribute, or the variable of a branch
  std::vector<LdapQuery> operands{};
};

struct LdapTagQuery {
  std::string tag;
  LdapQuery query;
};

/// Reads an Erlang term such as `{in_group, "cn=staff,dc=example,dc=com"}`. The full stop at its
/// end is optional. Errors: invalid_argument; the text quotes the wrong part.
Result<LdapQuery> parse_ldap_query(std::string_view text);

/// Reads a list of `{tag, query}`. Errors: as parse_ldap_query.
Result<std::vector<LdapTagQuery>> parse_ldap_tag_queries(std::string_view text);

/// Says whether the text is the name or the OID of an attribute, with or without options.
bool is_ldap_attribute(std::string_view text);

}  // namespace warren::config
