#include "node/broker/policies/policy_tie.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>

#include "node/broker/policies/policy.h"

namespace warren::broker {

std::string name_tied_policies(const PolicyTie& tie) {
  std::string names = fmt::format("'{}'", tie.winner->name);
  for (const metadata::PolicyDef* loser : tie.losers)
    names += fmt::format("{} '{}'", loser == tie.losers.back() ? " and" : ",", loser->name);
  return fmt::format("the {}policies {} tie at priority {}",
                     tie.winner->is_operator ? "operator " : "", names, tie.winner->priority);
}

std::string describe_tie(const PolicyTie& tie) {
  const PolicyDefinition applied = merge_policies(tie.winner, nullptr);
  std::set<std::string> unused;
  for (const metadata::PolicyDef* loser : tie.losers)
    for (const auto& [key, given] : merge_policies(loser, nullptr))
      if (const auto* own = applied.if_contains(key); own == nullptr || *own != given)
        unused.emplace(key);
  std::string text = fmt::format("{}; only '{}' applies, because its name sorts first",
                                 name_tied_policies(tie), tie.winner->name);
  if (!unused.empty()) text += fmt::format(" (not applied: {})", fmt::join(unused, ", "));
  return text;
}

}  // namespace warren::broker
