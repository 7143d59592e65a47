#include "node/logins/ldap/evaluator.h"

#include <fmt/core.h>

#include <algorithm>
#include <deque>
#include <set>
#include <utility>

namespace warren::logins::ldap {

using config::LdapQuery;

Result<bool> Evaluator::allows(const LdapQuery& query) {
  const auto truth = evaluate(query);
  if (!truth) return truth.error();
  return *truth == Truth::yes;
}

Result<Evaluator::Truth> Evaluator::evaluate(const LdapQuery& query) {
  using enum LdapQuery::Kind;
  switch (query.kind) {
    case constant: return query.value ? Truth::yes : Truth::no;
    case exists: return finds({.base = fill_dn(query.text, variables_)});
    case in_group:
      return finds({.base = fill_dn(query.text, variables_),
                    .attribute = query.name,
                    .value = variables_.at("user_dn")});
    case in_group_nested: return in_nested_group(query);
    case selection: return select(query);
    case all_of:
    case any_of: return combine(query);
    case equals:
    case match: return compare(query);
    case negation: {
      auto inner = evaluate(query.operands.front());
      if (!inner || *inner == Truth::undefined) return inner;
      return *inner == Truth::yes ? Truth::no : Truth::yes;
    }
    case branch:
    case string:
    case attribute: break;
  }
  return Truth::undefined;
}

Result<Evaluator::Truth> Evaluator::select(const LdapQuery& query) {
  for (const LdapQuery& branch : query.operands) {
    const auto variable = variables_.find(branch.name);
    if (variable == variables_.end()) break;
    if (variable->second == branch.text) return evaluate(branch.operands.front());
  }
  return Truth::undefined;
}

/// An undefined operand makes the result undefined, unless another operand decides it.
Result<Evaluator::Truth> Evaluator::combine(const LdapQuery& query) {
  const bool needs_all = query.kind == LdapQuery::Kind::all_of;
  const Truth decisive = needs_all ? Truth::no : Truth::yes;
  Truth otherwise = needs_all ? Truth::yes : Truth::no;
  for (const LdapQuery& operand : query.operands) {
    auto truth = evaluate(operand);
    if (!truth || *truth == decisive) return truth;
    if (*truth == Truth::undefined) otherwise = Truth::undefined;
  }
  return otherwise;
}

Result<Evaluator::Truth> Evaluator::compare(const LdapQuery& query) {
  const bool is_match = query.kind == LdapQuery::Kind::match;
  const auto left = values_of(query.operands[0], false);
  if (!left && left.error().code == Errc::not_found) return Truth::undefined;
  if (!left) return left.error();
  const auto right = values_of(query.operands[1], is_match);
  if (!right && right.error().code == Errc::not_found) return Truth::undefined;
  if (!right) return right.error();
  if (left->size() > 1 && right->size() > 1)
    return !is_match && *left == *right ? Truth::yes : Truth::no;
  for (const std::string& subject : *left) {
    for (const std::string& other : *right) {
      const Result<bool> same =
          is_match ? patterns_.search(other, subject) : Result<bool>(subject == other);
      if (same && *same) return Truth::yes;
      // An attribute with several values may hold texts that are not meant as expressions.
      if (same || (same.error().code == Errc::invalid_argument && right->size() > 1)) continue;
      return make_error(same.error().code,
                        fmt::format("the regular expression of a match query with \"{}\" is "
                                    "invalid or takes too many steps",
                                    query.operands[1].text));
    }
  }
  return Truth::no;
}

Result<std::vector<std::string>> Evaluator::values_of(const LdapQuery& query, bool as_regex) {
  using Values = std::vector<std::string>;
  if (query.kind == LdapQuery::Kind::string)
    return Values{(as_regex ? fill_regex : fill_text)(query.text, variables_)};
  auto found =
      directory_.search(account_, {.base = fill_dn(query.text, variables_), .wanted = query.name});
  if (!found) return found.error();
  if (found->empty()) return make_error(Errc::not_found, "the entry is hidden");
  return std::move(found->front().values);
}

Result<Evaluator::Truth> Evaluator::finds(const Search& search) {
  const auto found = directory_.search(account_, search);
  if (found && !found->empty()) return Truth::yes;
  if (found) return search.attribute.empty() ? Truth::undefined : Truth::no;
  if (found.error().code == Errc::not_found) return Truth::undefined;
  return found.error();
}

Result<Evaluator::Truth> Evaluator::in_nested_group(const LdapQuery& query) {
  if (group_base_.empty()) return Truth::undefined;
  const std::string target = comparable_dn(fill_dn(query.text, variables_));
  const auto scope = query.one_level ? Search::Scope::one_level : Search::Scope::subtree;
  std::set<std::string> seen;
  for (std::deque<std::string> members{variables_.at("user_dn")}; !members.empty();
       members.pop_front()) {
    auto groups = directory_.search(
        account_,
        {.base = group_base_, .scope = scope, .attribute = query.name, .value = members.front()});
    if (!groups && groups.error().code == Errc::not_found) return Truth::undefined;
    if (!groups && groups.error().code == Errc::exhausted) return among_members(query);
    if (!groups) return groups.error();
    for (Entry& group : *groups) {
      std::string name = comparable_dn(group.dn);
      if (name == target) return Truth::yes;
      if (seen.insert(std::move(name)).second) members.push_back(std::move(group.dn));
    }
    if (seen.size() > kNestedGroupsMax) return among_members(query);
  }
  // The searches above also miss a group that is hidden or has been renamed.
  auto visible = finds({.base = fill_dn(query.text, variables_)});
  if (!visible || *visible == Truth::undefined) return visible;
  return Truth::no;
}

/// Each search here reads a single entry, so no size limit of the server applies.
Result<Evaluator::Truth> Evaluator::among_members(const LdapQuery& query) {
  const auto may_be_group = [&](const std::string& dn) {
    return query.one_level ? parent_dn(dn) == comparable_dn(group_base_)
                           : is_in_subtree(dn, group_base_);
  };
  const std::string target = fill_dn(query.text, variables_);
  auto visible = finds({.base = target});
  if (!visible || *visible == Truth::undefined) return visible;
  if (!may_be_group(target)) return Truth::no;
  std::set<std::string> seen{comparable_dn(target)};
  bool complete = true;
  for (std::deque<std::string> groups{target}; !groups.empty(); groups.pop_front()) {
    auto direct =
        finds({.base = groups.front(), .attribute = query.name, .value = variables_.at("user_dn")});
    if (!direct || *direct == Truth::yes) return direct;
    auto found = directory_.search(account_, {.base = groups.front(), .wanted = query.name});
    if (!found && found.error().code == Errc::exhausted) complete = false;
    if (!found && found.error().code != Errc::exhausted && found.error().code != Errc::not_found)
      return found.error();
    if (!found || found->empty()) continue;
    for (std::string& member : found->front().values) {
      if (!may_be_group(member) || seen.contains(comparable_dn(member))) continue;
      if (seen.size() == kNestedGroupsMax) {
        complete = false;
        break;
      }
      seen.insert(comparable_dn(member));
      groups.push_back(std::move(member));
    }
  }
  if (complete) return Truth::no;
  return make_error(Errc::exhausted,
                    fmt::format("a user is in too many groups to list, and '{}' has too many "
                                "nested members to search",
                                query.text));
}

}  // namespace warren::logins::ldap
