#include "node/broker/alteration/consequences.h"

#include <fmt/format.h>

#include "cluster/metadata/argument_table.h"
#include "cluster/metadata/group_arguments.h"
#include "node/queues/queue/alteration/redefinition.h"
#include "node/queues/queue/publishing/publish_batch.h"

namespace warren::broker {

namespace {

void add_note_on_dead_letters(const QueueSettings& before, const QueueSettings& after,
                              const metadata::Catalogue& catalogue, AlterationPlan& plan) {
  const auto& exchange = after.dead_letter_exchange;
  if (!exchange || (exchange == before.dead_letter_exchange &&
                    after.dead_letter_routing_key == before.dead_letter_routing_key))
    return;
  if (catalogue.find_exchange(plan.result.vhost, *exchange) == nullptr)
    plan.notes.push_back(fmt::format("The dead letter exchange '{}' does not exist.", *exchange));
}

void add_consequences_of_type(const QueueSettings& settings, AlterationPlan& plan) {
  if (plan.result.type == metadata::QueueType::classic) {
    plan.notes.emplace_back(
        "A classic queue has no default delivery limit. With only one copy, it loses its transient "
        "messages in a restart.");
    return;
  }
  plan.notes.emplace_back(
      "A quorum queue needs a majority of its copies, and stores transient messages too.");
  plan.notes.push_back(
      fmt::format("A quorum queue refuses messages above {} MiB and conditional deletions, and "
                  "grants no consumer exclusive use.",
                  kCopiedRecordMax >> 20));
  plan.notes.emplace_back(
      "Consumers with a global prefetch are refused once the former arguments have ended.");
  if (settings.single_active)
    plan.notes.emplace_back("A quorum queue with a single active consumer refuses basic.get.");
}

void add_notes_on_policies(const AlterationContext& context, std::vector<std::string>& notes) {
  const auto compare = [&notes](const char* kind, const metadata::PolicyDef* before,
                                const metadata::PolicyDef* after) {
    if (before == after) return;
    if (before != nullptr)
      notes.push_back(fmt::format("The {} '{}' no longer applies.", kind, before->name));
    if (after != nullptr)
      notes.push_back(fmt::format("The {} '{}' begins to apply.", kind, after->name));
  };
  compare("policy", context.policies_before.policy, context.policies_after.policy);
  compare("operator policy", context.policies_before.operator_policy,
          context.policies_after.operator_policy);
}

void add_notes_on_arguments(const AlterationContext& context, AlterationPlan& plan) {
  const PolicyDefinition policies =
      merge_policies(context.policies_after.policy, context.policies_after.operator_policy);
  for (const ArgumentChange& change : plan.changes) {
    const metadata::QueueArgument* row = metadata::find_queue_argument(change.name);
    if (change.name.ends_with("-locator"))
      plan.notes.push_back(
          fmt::format("The argument {} does not move the present leader.", change.name));
    else if (row != nullptr && !change.after && policies.contains(row->policy.name))
      plan.notes.push_back(
          fmt::format("A policy sets {} too, and its value applies.", row->policy.name));
  }
}

void add_notes_on_structure(const metadata::QueueDef& before, const AlterationContext& context,
                            AlterationPlan& plan) {
  const metadata::QueueDef& after = plan.result;
  const auto copies = effective_copies(after, context.policies_after).copies;
  if (after.moves() && copies && copies != effective_copies(before, context.policies_before).copies)
    plan.notes.push_back(fmt::format("The wanted number of copies becomes {}.", *copies));
  if (needs_new_term(before, after))
    plan.notes.emplace_back("The queue pauses briefly, as it does when its leader changes.");
  if (obeys_group_arguments(after) && !obeys_group_arguments(before))
    plan.notes.emplace_back("With message groups, new consumers must acknowledge their messages.");
}

}  // namespace

void add_consequences(const metadata::QueueDef& before, const AlterationContext& context,
                      AlterationPlan& plan) {
  const QueueSettings old_settings = effective_settings(before, context.policies_before);
  const QueueSettings new_settings = effective_settings(plan.result, context.policies_after);
  add_note_on_dead_letters(old_settings, new_settings, context.catalogue, plan);
  if (before.type != plan.result.type) add_consequences_of_type(new_settings, plan);
  add_notes_on_structure(before, context, plan);
  add_notes_on_policies(context, plan.notes);
  add_notes_on_arguments(context, plan);
}

}  // namespace warren::broker
