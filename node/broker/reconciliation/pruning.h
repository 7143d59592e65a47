#pragma once
// Finds the objects that the definitions no longer name, and that may be removed. Pure.

#include <set>
#include <string>
#include <string_view>
#include <tuple>

#include "node/broker/reconciliation/definitions_plan.h"

namespace warren::broker {

/// The objects that the documents define, or that their bindings and permissions refer to.
class NamedObjects {
 public:
  explicit NamedObjects(const Statements& stated);

  bool has_list(std::string_view key) const { return lists_.contains(key); }
  bool mentions(const std::string& vhost) const { return vhosts_.contains(vhost); }
  /// `kind` is that of a step, or the component of a parameter.
  bool has(std::string_view kind, const std::string& vhost, const std::string& name) const;
  bool has(const metadata::BindingDef& binding) const;

 private:
  void add(const metadata::Command& command);

  std::set<std::string, std::less<>> lists_;
  std::set<std::string> vhosts_;
  std::set<std::tuple<std::string, std::string, std::string>> objects_;
};

struct PruneContext {
  const metadata::Catalogue& before;
  const metadata::Catalogue& after;  ///< has all other steps of the plan
  const NamedObjects& named;
  const PlanRequest& request;
  const ClientUse& use;
};

void add_removals(DefinitionsPlan& plan, const PruneContext& context);

/// Notes that the step depends on a queue whose leader has not answered.
void add_unknown_occupancy(DefinitionsPlan& plan, PlanStep& step, metadata::QueueUid uid);

bool is_administrator(const metadata::UserDef& user);

}  // namespace warren::broker
