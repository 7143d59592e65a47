#include "node/broker/reconciliation/policy_risks.h"

#include <fmt/format.h>

#include <map>
#include <string>
#include <tuple>

#include "base/log.h"
#include "node/broker/policies/policy_choices.h"

namespace warren::broker {

namespace {

/// The queues that have one risk.
struct EndangeredQueues {
  std::string first;
  std::size_t count{0};
};

class PolicySteps {
 public:
  explicit PolicySteps(DefinitionsPlan& plan) {
    for (PlanStep& step : plan.steps)
      if (step.kind.ends_with("policy"))
        steps_[{step.vhost, step.kind != "policy", step.name}] = &step;
  }

  bool has_vhost(const std::string& vhost) const {
    const auto first = steps_.lower_bound({vhost, false, ""});
    return first != steps_.end() && std::get<0>(first->first) == vhost;
  }

  /// The step that replaces one policy of a queue by the other; null if they are the same.
  PlanStep* cause(const metadata::PolicyDef* before, const metadata::PolicyDef* after) const {
    if (before != nullptr && after != nullptr && *before == *after) return nullptr;
    PlanStep* const loss = of(before);
    if (loss != nullptr && loss->action == PlanStep::Action::remove) return loss;
    return of(after) != nullptr ? of(after) : loss;
  }

 private:
  PlanStep* of(const metadata::PolicyDef* policy) const {
    if (policy == nullptr) return nullptr;
    const auto found = steps_.find({policy->vhost, policy->is_operator, policy->name});
    return found == steps_.end() ? nullptr : found->second;
  }

  std::map<std::tuple<std::string, bool, std::string>, PlanStep*> steps_;
};

}  // namespace

void add_policy_risks(DefinitionsPlan& plan, const metadata::Catalogue& before,
                      const metadata::Catalogue& after, Millis default_consumer_timeout,
                      metadata::QueueUid new_from) {
  constexpr std::size_t kRisksOfPolicyMax = 10;
  const PolicySteps steps(plan);
  NullLogger log;
  PolicyChoices old_policies(before, log), new_policies(after, log);
  std::map<std::pair<PlanStep*, std::string>, EndangeredQueues> found;
  for (const auto& [vhost_name, vhost] : before.vhosts()) {
    if (!steps.has_vhost(vhost_name)) continue;
    for (const auto& [name, shared] : vhost.queues) {
      const metadata::QueueDef* queue = after.find_queue(vhost_name, name);
      if (queue == nullptr || queue->uid >= new_from) continue;
      const AppliedPolicies from = old_policies.of(*queue), to = new_policies.of(*queue);
      PlanStep* step = steps.cause(from.policy, to.policy);
      if (step == nullptr) step = steps.cause(from.operator_policy, to.operator_policy);
      if (step == nullptr) continue;
      for (const QueueRisk& risk :
           find_risks({*queue, from}, {*queue, to}, {after, default_consumer_timeout}))
        if (EndangeredQueues& queues = found[{step, risk.text}]; queues.count++ == 0)
          queues.first = name;
    }
  }
  for (const auto& [key, queues] : found) {
    const auto& [step, text] = key;
    if (step->risks.size() == kRisksOfPolicyMax) continue;
    step->risks.push_back(fmt::format("{} This concerns the queue '{}'{}.", text, queues.first,
                                      queues.count > 1 ? " and others" : ""));
  }
}

}  // namespace warren::broker
