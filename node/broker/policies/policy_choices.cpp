#include "node/broker/policies/policy_choices.h"

#include "cluster/metadata/remainder.h"

namespace warren::broker {

AppliedPolicies PolicyChoices::of(const metadata::QueueDef& def) {
  const metadata::Vhost* vhost = catalogue_.find_vhost(def.vhost);
  if (vhost == nullptr || def.delays || metadata::is_remainder(def) ||
      (vhost->policies.empty() && vhost->operator_policies.empty()))
    return {};
  if (def.uid == 0) return index_.choose(*vhost, def);  // It is not declared yet.
  const auto known = by_queue_.find(def.uid);
  if (known != by_queue_.end()) return known->second.chosen;
  return by_queue_.emplace(def.uid, Choice{index_.choose(*vhost, def)}).first->second.chosen;
}

AppliedPolicies PolicyChoices::of(const metadata::ExchangeDef& def) {
  const metadata::Vhost* vhost = catalogue_.find_vhost(def.vhost);
  return vhost == nullptr ? AppliedPolicies{} : index_.choose(*vhost, def);
}

std::vector<PolicyTie> PolicyChoices::ties_of(const metadata::QueueDef& def) {
  const AppliedPolicies chosen = of(def);
  const metadata::Vhost* vhost = catalogue_.find_vhost(def.vhost);
  const auto known = by_queue_.find(def.uid);
  if (vhost == nullptr || known == by_queue_.end() || !known->second.may_tie) return {};
  std::vector<PolicyTie> ties = index_.find_ties(*vhost, def, chosen);
  known->second.may_tie = !ties.empty();
  return ties;
}

std::vector<PolicyTie> PolicyChoices::ties_of(const metadata::ExchangeDef& def) {
  const metadata::Vhost* vhost = catalogue_.find_vhost(def.vhost);
  if (vhost == nullptr) return {};
  return index_.find_ties(*vhost, def, index_.choose(*vhost, def));
}

void PolicyChoices::reset() {
  by_queue_.clear();
  index_.clear();
}

}  // namespace warren::broker
