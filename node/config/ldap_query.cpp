#include "node/config/ldap_query.h"

#include <fmt/core.h>

#include <algorithm>
#include <cctype>
#include <utility>

#include "node/config/formats/erlang_terms.h"

namespace warren::config {

namespace {

using QueryKind = LdapQuery::Kind;

Error wrong_query(const Term& term, std::string_view expected) {
  return make_error(Errc::invalid_argument,
                    fmt::format("{} is not valid: {} is expected", show_term(term), expected));
}

bool is_query_text(const Term& term) {
  return term.kind == Term::Kind::string || term.kind == Term::Kind::binary;
}

bool is_query_attribute(const Term& term) {
  return term.is_scalar() && is_ldap_attribute(term.text);
}

Result<Term> query_term(std::string_view text) {
  auto term = parse_term(text, "query");
  return term ? term : parse_term(std::string(text) + "\n.", "query");
}

Result<LdapQuery> string_query(const Term& term) {
  if (is_query_text(term)) return LdapQuery{.kind = QueryKind::string, .text = term.text};
  const auto& items = term.items;
  if (term.is_tuple(2) && items[0].text == "string" && is_query_text(items[1]))
    return LdapQuery{.kind = QueryKind::string, .text = items[1].text};
  if (term.is_tuple(3) && items[0].text == "attribute" && is_query_text(items[1]) &&
      is_query_attribute(items[2]))
    return LdapQuery{.kind = QueryKind::attribute, .text = items[1].text, .name = items[2].text};
  return wrong_query(term, R"({string, "Pattern"} or {attribute, "DN", "Attribute"})");
}

Result<LdapQuery> group_query(const Term& term, bool nested) {
  const auto& items = term.items;
  const std::string scope = items.size() > 3 ? items[3].text : "subtree";
  const bool one_level = scope == "singlelevel" || scope == "single_level" || scope == "onelevel" ||
                         scope == "one_level";
  if (items.size() > (nested ? 4U : 3U) || !is_query_text(items[1]) ||
      (items.size() > 2 && !is_query_attribute(items[2])) || (!one_level && scope != "subtree"))
    return wrong_query(term, nested ? R"({in_group_nested, "DN"[, "Attribute"[, Scope]]} with the )"
                                      "scope subtree or single_level"
                                    : R"({in_group, "DN"[, "Attribute"]})");
  return LdapQuery{.kind = nested ? QueryKind::in_group_nested : QueryKind::in_group,
                   .one_level = one_level,
                   .text = items[1].text,
                   .name = items.size() > 2 ? items[2].text : "member"};
}

using QueryReader = Result<LdapQuery> (*)(const Term&);

Result<LdapQuery> query_with_operands(LdapQuery query, const std::vector<Term>& terms,
                                      std::size_t first, QueryReader read) {
  for (std::size_t at = first; at < terms.size(); ++at) {
    auto operand = read(terms[at]);
    if (!operand) return operand;
    query.operands.push_back(std::move(*operand));
  }
  return query;
}

Result<LdapQuery> boolean_query(const Term& term);

Result<LdapQuery> branch_query(const Term& term) {
  const auto& items = term.items;
  if (!term.is_tuple(3) || items[0].kind != Term::Kind::atom || !items[1].is_scalar())
    return wrong_query(term, "{Variable, Value, Query}");
  return query_with_operands(
      {.kind = QueryKind::branch, .text = items[1].text, .name = items[0].text}, items, 2,
      boolean_query);
}

Result<LdapQuery> boolean_query(const Term& term) {
  const auto& items = term.items;
  const std::string name = term.kind == Term::Kind::tuple && items.size() > 1 ? items[0].text : "";
  if (name == "constant") {
    if (items.size() != 2 || (items[1].text != "true" && items[1].text != "false"))
      return wrong_query(term, "{constant, true} or {constant, false}");
    return LdapQuery{.value = items[1].text == "true"};
  }
  if (name == "exists") {
    if (items.size() != 2 || !is_query_text(items[1]))
      return wrong_query(term, R"({exists, "DN"})");
    return LdapQuery{.kind = QueryKind::exists, .text = items[1].text};
  }
  if (name == "in_group" || name == "in_group_nested") return group_query(term, name != "in_group");
  if (name == "not") {
    if (items.size() != 2) return wrong_query(term, "{'not', Query}");
    return query_with_operands({.kind = QueryKind::negation}, items, 1, boolean_query);
  }
  if (name == "equals" || name == "match") {
    if (items.size() != 3) return wrong_query(term, fmt::format("{{{}, String, String}}", name));
    return query_with_operands({.kind = name == "match" ? QueryKind::match : QueryKind::equals},
                               items, 1, string_query);
  }
  if (name != "for" && name != "and" && name != "or")
    return wrong_query(term,
                       "one of the queries constant, exists, in_group, in_group_nested, for, "
                       "equals, match, 'and', 'or' and 'not'");
  if (items.size() != 2 || !items[1].is_list())
    return wrong_query(term, fmt::format("{{'{}', [...]}}", name));
  if (name == "for")
    return query_with_operands({.kind = QueryKind::selection}, items[1].items, 0, branch_query);
  return query_with_operands({.kind = name == "and" ? QueryKind::all_of : QueryKind::any_of},
                             items[1].items, 0, boolean_query);
}

}  // namespace

bool is_ldap_attribute(std::string_view text) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.' || c == ';';
  });
}

Result<LdapQuery> parse_ldap_query(std::string_view text) {
  const auto term = query_term(text);
  if (!term) return term.error();
  return boolean_query(*term);
}

Result<std::vector<LdapTagQuery>> parse_ldap_tag_queries(std::string_view text) {
  const auto term = query_term(text);
  if (!term) return term.error();
  if (!term->is_list()) return wrong_query(*term, "a list of {Tag, Query}");
  std::vector<LdapTagQuery> out;
  for (const Term& item : term->items) {
    if (!item.is_tuple(2) || !item.items[0].is_scalar()) return wrong_query(item, "{Tag, Query}");
    auto query = boolean_query(item.items[1]);
    if (!query) return query.error();
    out.push_back({item.items[0].text, std::move(*query)});
  }
  return out;
}

}  // namespace warren::config
