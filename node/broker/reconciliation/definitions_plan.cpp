#include "node/broker/reconciliation/definitions_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <variant>

#include "base/log.h"
#include "cluster/metadata/equivalence.h"
#include "node/broker/policies/policy_choices.h"
#include "node/broker/reconciliation/differences.h"
#include "node/broker/reconciliation/policy_risks.h"
#include "node/broker/reconciliation/pruning.h"

namespace warren::broker {

namespace {

using StepAction = PlanStep::Action;

Error contradiction_about(const PlanStep& step) {
  return make_error(Errc::invalid_argument,
                    fmt::format("{} is defined twice, with different values", subject_of(step)));
}

/// A later command with the same identity replaces the object of an earlier one.
using ReplacedIdentity = std::tuple<std::string_view, std::string, std::string, std::string>;
std::optional<ReplacedIdentity> replaced_identity(const PlanStep& step,
                                                  const metadata::Command& command) {
  if (step.kind == "queue" || step.kind == "exchange" || step.kind == "binding")
    return std::nullopt;
  const auto* parameter = std::get_if<metadata::PutParameter>(&command);
  const bool is_of_cluster = std::holds_alternative<metadata::PutCluster>(command);
  return ReplacedIdentity{step.kind, step.vhost, is_of_cluster ? "" : step.name,
                          parameter == nullptr ? "" : parameter->def.component};
}

Alteration alteration_of_fields(const std::vector<FieldChange>& fields,
                                const metadata::QueueDef& wanted) {
  Alteration alteration;
  for (const FieldChange& field : fields)
    if (const FieldValue* value = wanted.arguments.find(field.name))
      alteration.set.set(field.name, *value);
    else
      alteration.remove.push_back(field.name);
  return alteration;
}

class DefinitionsPlanner {
 public:
  DefinitionsPlanner(const metadata::Catalogue& catalogue, const PlanRequest& request,
                     const ClientUse& use, Statements stated)
      : before_(catalogue), request_(request), use_(use), stated_(std::move(stated)) {}

  DefinitionsPlan plan_import() && {
    plan_.defines_nothing = defines_nothing() && !request_.options.source;
    add_needed_steps();
    plan_.kept = std::move(stated_.faults);
    for (const metadata::Command& command : stated_.restated)
      if (const PlanStep step = compare(command, before_); !step.fields.empty())
        plan_.kept.push_back(fmt::format("{} differs from the definitions: {}", subject_of(step),
                                         differences_text(step.fields)));
    return std::move(plan_);
  }

  Result<DefinitionsPlan> plan_reconciliation() && {
    if (defines_nothing())
      return make_error(Errc::invalid_argument, "the definitions name no object");
    const NamedObjects named(stated_);
    for (const std::string& vhost : request_.vhosts)
      if (!named.mentions(vhost))
        return make_error(Errc::invalid_argument,
                          fmt::format("the definitions name nothing in vhost '{}'", vhost));
    if (auto agreed = check_agreement(); !agreed) return agreed.error();
    add_needed_steps();
    limit_to_scope();
    after_ = before_;
    for (const PlanStep& step : plan_.steps) (void)after_.apply(plan_.commands[step.command]);
    guard_administrators();
    add_policy_risks(plan_, before_, after_, request_.default_consumer_timeout);
    add_changes_in_place();
    if (request_.prunes) add_removals(plan_, {before_, after_, named, request_, use_});
    return std::move(plan_);
  }

 private:
  bool defines_nothing() const {
    const auto is_object = [](const metadata::Command& command) {
      return !std::holds_alternative<metadata::PutCluster>(command);
    };
    return stated_.faults.empty() && std::ranges::none_of(stated_.needed, is_object) &&
           std::ranges::none_of(stated_.restated, is_object);
  }

  bool is_in_scope(const std::string& vhost) const {
    return request_.vhosts.empty() || request_.vhosts.contains(vhost);
  }

  /// The step has no fields unless the command declares an existing object in another way.
  static PlanStep compare(const metadata::Command& command, const metadata::Catalogue& catalogue) {
    const auto* queue = std::get_if<metadata::DeclareQueue>(&command);
    const auto* exchange = std::get_if<metadata::DeclareExchange>(&command);
    if (queue == nullptr && exchange == nullptr) return {};
    PlanStep step = step_of_command(command, catalogue);
    step.action = StepAction::change;
    if (queue != nullptr) {
      if (const auto* existing = catalogue.find_queue(step.vhost, step.name))
        step.fields = differences(*existing, queue->def);
    } else if (const auto* existing = catalogue.find_exchange(step.vhost, step.name)) {
      step.fields = differences(*existing, exchange->def);
    }
    return step;
  }

  /// Two definitions of one queue, exchange or user would take turns with each run.
  Result<void> check_agreement() const {
    std::map<ReplacedIdentity, const metadata::Command*> first;
    for (const auto* commands : {&stated_.needed, &stated_.restated})
      for (const metadata::Command& command : *commands) {
        const auto* queue = std::get_if<metadata::DeclareQueue>(&command);
        const auto* exchange = std::get_if<metadata::DeclareExchange>(&command);
        const auto* user = std::get_if<metadata::PutUser>(&command);
        if (queue == nullptr && exchange == nullptr && user == nullptr) continue;
        const PlanStep step = step_of_command(command, before_);
        const auto [at, is_first] =
            first.try_emplace({step.kind, step.vhost, step.name, ""}, &command);
        if (is_first) continue;
        const metadata::Command& other = *at->second;
        if ((user != nullptr && std::get<metadata::PutUser>(other).def != user->def) ||
            (queue != nullptr &&
             !differences(std::get<metadata::DeclareQueue>(other).def, queue->def).empty()) ||
            (exchange != nullptr &&
             !differences(std::get<metadata::DeclareExchange>(other).def, exchange->def).empty()))
          return contradiction_about(step);
      }
    return {};
  }

  /// An object gets one step, in the place of its first command and with the values of its last.
  void add_needed_steps() {
    plan_.commands = std::move(stated_.needed);
    std::map<ReplacedIdentity, std::size_t> places;
    for (std::size_t index = 0; index < plan_.commands.size(); ++index) {
      PlanStep step = step_of_command(plan_.commands[index], before_);
      step.command = index;
      std::size_t place = plan_.steps.size();
      if (auto identity = replaced_identity(step, plan_.commands[index]))
        place = places.try_emplace(std::move(*identity), place).first->second;
      if (place == plan_.steps.size()) plan_.steps.emplace_back();
      plan_.steps[place] = std::move(step);
    }
    std::erase_if(plan_.steps, [](const PlanStep& step) {
      return step.action == StepAction::change && step.fields.empty();
    });
  }

  /// A new user is still created if it gets a permission within the scope.
  void limit_to_scope() {
    if (request_.vhosts.empty()) return;
    std::set<std::string> users;
    for (const PlanStep& step : plan_.steps) {
      if (!is_in_scope(step.vhost)) continue;
      const metadata::Command& command = plan_.commands[step.command];
      if (const auto* put = std::get_if<metadata::PutPermission>(&command))
        users.insert(put->def.user);
      if (const auto* put = std::get_if<metadata::PutTopicPermission>(&command))
        users.insert(put->def.user);
    }
    const std::size_t left_out = std::erase_if(plan_.steps, [&](const PlanStep& step) {
      if (step.kind == "user")
        return step.action != StepAction::create || !users.contains(step.name);
      return !is_in_scope(step.kind == "vhost" ? step.name : step.vhost);
    });
    if (left_out != 0)
      plan_.warn(fmt::format("changes outside the given virtual hosts are left out: {}", left_out));
  }

  void guard_administrators() {
    const auto can_administer = [](const auto& entry) { return is_administrator(entry.second); };
    if (std::ranges::any_of(after_.users(), can_administer)) return;
    for (PlanStep& step : plan_.steps)
      if (step.kind == "user" && step.action == StepAction::change &&
          is_administrator(*before_.find_user(step.name)))
        step.refusal = "No administrator would be left.";
  }

  void add_changes_in_place() {
    NullLogger log;
    PolicyChoices policies(after_, log);
    std::set<ReplacedIdentity> seen;
    for (const metadata::Command& command : stated_.restated) {
      PlanStep step = compare(command, before_);
      if (step.fields.empty() || !is_in_scope(step.vhost) ||
          !seen.insert({step.kind, step.vhost, step.name, ""}).second)
        continue;
      if (const auto* queue = std::get_if<metadata::DeclareQueue>(&command))
        add_alteration(std::move(step), queue->def, policies);
      else
        add_exchange_change(std::move(step), std::get<metadata::DeclareExchange>(command));
    }
  }

  /// The standard types ignore all arguments that declarations do not compare.
  void add_exchange_change(PlanStep step, const metadata::DeclareExchange& wanted) {
    const metadata::ExchangeDef& existing = *before_.find_exchange(step.vhost, step.name);
    if (!existing.type.starts_with("x-") && !find_inequivalence(existing, wanted.def))
      return plan_.warn(fmt::format("{} keeps arguments that have no effect: {}", subject_of(step),
                                    differences_text(step.fields)));
    step.refusal = "An exchange cannot change in place. Delete it first, or use a new name.";
    plan_.add(std::move(step), wanted);
  }

  AlterationPlan judge(const metadata::QueueDef& queue, const Alteration& alteration,
                       PolicyChoices& policies) const {
    metadata::QueueDef altered = altered_definition(queue, alteration);
    altered.uid = 0;  // The policies of a queue are cached under its uid.
    const auto use = use_.queues.find(queue.uid);
    return plan_alteration(queue, alteration,
                           {after_, policies.of(queue), policies.of(altered), request_.now_ms,
                            use == use_.queues.end() ? QueueOccupancy{} : use->second,
                            request_.default_consumer_timeout});
  }

  void add_alteration(PlanStep step, const metadata::QueueDef& wanted, PolicyChoices& policies) {
    const metadata::QueueDef& queue = *before_.find_queue(step.vhost, step.name);
    if (queue.durable != wanted.durable || queue.auto_delete != wanted.auto_delete) {
      step.refusal =
          "The properties durable and auto_delete cannot change in place. Delete the "
          "queue first, or use a new name.";
      plan_.add(std::move(step), metadata::AlterQueue{queue.uid});
      return;
    }
    AlterationPlan judged = judge(queue, alteration_of_fields(step.fields, wanted), policies);
    // A new queue accepts arguments that have no effect, so they must not block an existing one.
    for (const std::string& name : judged.dispensable) {
      plan_.warn(
          fmt::format("{} does not get {}, which would have no effect", subject_of(step), name));
      std::erase_if(step.fields, [&name](const FieldChange& field) { return field.name == name; });
    }
    Alteration alteration = alteration_of_fields(step.fields, wanted);
    if (!judged.dispensable.empty()) judged = judge(queue, alteration, policies);
    if (judged.verdict == AlterationPlan::Verdict::unchanged) return;
    for (const QueueRisk& risk : judged.risks) step.risks.push_back(risk.text);
    const metadata::QueueDef& result = judged.result;
    const metadata::AlterQueue command{queue.uid, queue.revision, result.type, result.arguments,
                                       *result.former};
    if (judged.verdict == AlterationPlan::Verdict::refused) {
      step.refusal = judged.reason + " " + judged.other_way;
    } else {
      if (depends_on_occupancy(queue, result) && !use_.queues.contains(queue.uid))
        add_unknown_occupancy(plan_, step, queue.uid);
      (void)after_.apply(command);
      policies.forget(queue.uid);
    }
    plan_.alterations[queue.uid] = std::move(alteration);
    plan_.add(std::move(step), command);
  }

  const metadata::Catalogue& before_;
  const PlanRequest& request_;
  const ClientUse& use_;
  Statements stated_;
  metadata::Catalogue after_;  ///< has the steps that precede the removals
  DefinitionsPlan plan_;
};

}  // namespace

PlanStep& DefinitionsPlan::add(PlanStep step, metadata::Command command) {
  step.command = commands.size();
  commands.push_back(std::move(command));
  return steps.emplace_back(std::move(step));
}

void DefinitionsPlan::warn(std::string text) {
  constexpr std::size_t kPlanWarningsMax = 20;
  if (warnings.size() < kPlanWarningsMax)
    warnings.push_back(std::move(text));
  else if (warnings.size() == kPlanWarningsMax)
    warnings.emplace_back("more warnings are not listed");
}

Result<DefinitionsPlan> plan_definitions(std::span<const DefinitionsDocument> documents,
                                         const metadata::Catalogue& catalogue,
                                         const PlanRequest& request, const ClientUse& use) {
  if (request.all_vhosts && !request.vhosts.empty())
    return make_error(Errc::invalid_argument, "the scope is either some virtual hosts or all");
  if (request.vhosts.contains(""))
    return make_error(Errc::invalid_argument, "the name of a virtual host of the scope is empty");
  if (request.prunes && !request.all_vhosts && request.vhosts.empty())
    return make_error(Errc::invalid_argument,
                      "a prune needs a scope; name its virtual hosts, or ask for all of them");
  ImportOptions options = request.options;
  options.left_out = std::make_shared<std::vector<std::string>>();
  options.keeps_level = options.keeps_level || !request.vhosts.empty();
  const DocumentRules rules{request.vhosts.size() == 1 ? *request.vhosts.begin() : "",
                            !request.is_import};
  auto stated = read_documents(documents, catalogue, options, rules);
  if (!stated) return stated.error();
  DefinitionsPlanner planner(catalogue, request, use, std::move(*stated));
  Result<DefinitionsPlan> plan = request.is_import ? std::move(planner).plan_import()
                                                   : std::move(planner).plan_reconciliation();
  if (plan)
    plan->warnings.insert(plan->warnings.begin(), options.left_out->begin(),
                          options.left_out->end());
  return plan;
}

}  // namespace warren::broker
