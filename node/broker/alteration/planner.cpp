#include "node/broker/alteration/planner.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/metadata/argument_table.h"
#include "cluster/metadata/equivalence.h"
#include "cluster/metadata/group_arguments.h"
#include "cluster/metadata/inert.h"
#include "cluster/metadata/session_queues.h"
#include "node/broker/alteration/consequences.h"
#include "node/broker/alteration/idle_values.h"
#include "node/broker/oversight/queue_protection.h"
#include "node/broker/policies/argument_limit.h"
#include "node/broker/policies/classic_delivery_limit.h"
#include "node/broker/policies/group_conflicts.h"
#include "node/broker/policies/operator_bounds.h"
#include "node/broker/policies/queue_arguments.h"
#include "node/queues/queue/alteration/redefinition.h"

namespace warren::broker {

namespace {

constexpr const char* kQueueTypeArgument = "x-queue-type";
constexpr const char* kUseNewQueue = "Declare a new queue, and move the messages to it.";

/// Clients encode the same number in different widths.
bool is_same_argument(const FieldValue* a, const FieldValue* b) {
  if (a == nullptr || b == nullptr) return a == b;
  return a->as_int() && b->as_int() ? a->as_int() == b->as_int() : *a == *b;
}

FieldValue type_as_argument(const metadata::QueueDef& queue) {
  return FieldValue(std::string(metadata::queue_type_name(queue.type)));
}

/// Finds what FieldTable::find() does in logarithmic time. A stored table may be very large.
class SortedArguments {
 public:
  explicit SortedArguments(const FieldTable& table) {
    entries_.reserve(table.size());
    for (const auto& [name, value] : table) entries_.emplace_back(name, &value);
    std::ranges::stable_sort(entries_, {}, &Entry::first);
  }

  const FieldValue* find(std::string_view name) const {
    const auto found = std::ranges::lower_bound(entries_, name, {}, &Entry::first);
    return found != entries_.end() && found->first == name ? found->second : nullptr;
  }

 private:
  using Entry = std::pair<std::string_view, const FieldValue*>;
  std::vector<Entry> entries_;
};

std::vector<ArgumentChange> list_argument_changes(const metadata::QueueDef& before,
                                                  const metadata::QueueDef& after) {
  std::vector<ArgumentChange> changes;
  if (before.type != after.type)
    changes.push_back({kQueueTypeArgument, type_as_argument(before), type_as_argument(after)});
  const SortedArguments sorted_before(before.arguments), sorted_after(after.arguments);
  for (const auto& [name, value] : before.arguments)
    if (name != kQueueTypeArgument && sorted_after.find(name) == nullptr)
      changes.push_back({name, value, std::nullopt});
  for (const auto& [name, value] : after.arguments) {
    const FieldValue* old = sorted_before.find(name);
    if (name == kQueueTypeArgument || is_same_argument(old, sorted_after.find(name))) continue;
    changes.push_back({name, old == nullptr ? std::nullopt : std::optional(*old), value});
  }
  return changes;
}

/// Each check returns false when it has refused the request.
class AlterationPlanner {
 public:
  AlterationPlanner(const metadata::QueueDef& queue, const Alteration& request,
                    const AlterationContext& context)
      : before_(queue), request_(request), context_(context) {}

  AlterationPlan run() && {
    after_ = altered_definition(before_, request_);
    plan_.changes = list_argument_changes(before_, after_);
    const bool has_changes = !plan_.changes.empty();
    const bool has_effect = has_changes || (request_.ends_former && !before_.former.empty());
    if (check_request() && has_effect &&
        (!has_changes || (check_kind() && check_arguments() && check_structure() &&
                          check_policies() && check_effects())) &&
        update_former())
      weigh_risks();
    return std::move(plan_);
  }

 private:
  using Type = metadata::QueueType;
  using Verdict = AlterationPlan::Verdict;

  bool refuse(std::string reason, std::string other_way) {
    plan_.verdict = Verdict::refused;
    plan_.reason = std::move(reason);
    plan_.other_way = std::move(other_way);
    return false;
  }

  bool check_request() {
    const auto removes = [this](std::string_view name) {
      return std::ranges::count(request_.remove, name) != 0;
    };
    for (const auto& [name, value] : request_.set) {
      if (removes(name))
        return refuse(fmt::format("The argument {} is both set and removed.", name),
                      "Name it only once.");
      if (metadata::find_queue_argument("x-" + name) != nullptr)
        return refuse(fmt::format("The argument {} would have no effect.", name),
                      fmt::format("Set x-{} instead.", name));
    }
    if (metadata::is_inert(request_.set) || removes(metadata::kInertArgument))
      return refuse("The mark of an inert queue cannot be altered.",
                    "Activate the queue to remove the mark.");
    const auto type = text_argument(request_.set, kQueueTypeArgument);
    if (removes(kQueueTypeArgument) || (request_.set.find(kQueueTypeArgument) != nullptr &&
                                        !metadata::parse_queue_type(type.value_or(""))))
      return refuse("The queue would have no valid type.", "Set the type to classic or quorum.");
    return true;
  }

  bool check_kind() {
    if (before_.type == Type::stream)
      return refuse("A stream cannot be altered.",
                    "Change its retention with a policy, or declare a new stream.");
    if (after_.type == Type::stream)
      return refuse(
          "A queue cannot become a stream, because a stream stores its messages differently.",
          "Declare a stream, and move the messages to it.");
    if (before_.exclusive || before_.own || before_.delays)
      return refuse("The queue belongs to one connection.",
                    "Change the application, which declares the queue anew when it connects.");
    if (before_.name.starts_with(metadata::kMqttQueuePrefix))
      return refuse("The queue belongs to an MQTT session.", "Use a policy.");
    if (after_.type == Type::quorum && (!before_.durable || before_.auto_delete))
      return refuse("A quorum queue must be durable, and cannot be auto-delete.", kUseNewQueue);
    return true;
  }

  bool check_arguments() {
    for (const auto& [name, value] : after_.arguments)
      if (const auto* row = metadata::find_queue_argument(name);
          row != nullptr && !includes(row->types, after_.type))
        return refuse(fmt::format("A {} queue does not take the argument {}.",
                                  metadata::queue_type_name(after_.type), name),
                      request_.set.find(name) != nullptr
                          ? std::string("Leave the argument out.")
                          : fmt::format("Remove it in the same step, with --remove {}.", name));
    metadata::QueueDef declared = after_;
    declared.arguments.erase(metadata::kInertArgument);
    Result<void> valid = check_argument_count(declared.arguments, &before_.arguments);
    if (valid) valid = validate_queue_arguments(declared);
    if (valid) valid = check_classic_limit(declared, context_.catalogue);
    if (valid) valid = check_grouping_with_policies(declared, context_.policies_after);
    return valid || refuse(fmt::format("A declaration would fail with: {}.", valid.error().text),
                           "Correct the arguments.");
  }

  bool check_structure() {
    const bool changes_type = before_.type != after_.type;
    if (!changes_type && !needs_new_term(before_, after_)) return true;
    if (!before_.durable)
      return refuse(
          "The priorities, the single active consumer and the deduplication header of a "
          "transient queue are fixed.",
          kUseNewQueue);
    if (!before_.moves())
      return refuse(
          "The queue still has the storage format of a release without replicated classic queues.",
          "Restart the queue's node, which converts the queue.");
    const QueueOccupancy& occupancy = context_.occupancy;
    if (occupancy.has_priorities && differ_in_priorities(before_, after_))
      return refuse(
          "The queue holds messages with priorities, and their order would change.",
          "Repeat the command when the queue is empty, or move the messages to a new queue.");
    if (occupancy.has_consumers && differ_in_single_active(before_, after_))
      return refuse(
          "The argument x-single-active-consumer cannot change while the queue has consumers.",
          "Stop the consumers, and repeat the command. The messages stay.");
    if (occupancy.has_exclusive_consumer && changes_type)
      return refuse("A consumer has asked for exclusive use, which only a classic queue grants.",
                    "Stop that consumer first. With x-single-active-consumer, both types deliver "
                    "to one consumer at a time.");
    return true;
  }

  /// Another type can take the queue out of a policy.
  bool check_policies() {
    const metadata::PolicyDef* protection = protecting_policy(before_, context_.policies_before);
    if (protection != nullptr && protecting_policy(after_, context_.policies_after) == nullptr)
      return refuse(fmt::format("The queue would no longer be protected by the policy '{}'.",
                                protection->name),
                    "Give the policy for the new type the key 'protected' first.");
    const metadata::PolicyDef* bounds = context_.policies_before.operator_policy;
    const auto keys = loosened_operator_keys(bounds, context_.policies_after.operator_policy);
    return keys.empty() ||
           refuse(fmt::format("A {} queue would no longer obey {} of the operator policy '{}'.",
                              metadata::queue_type_name(after_.type), fmt::join(keys, ", "),
                              bounds->name),
                  "An administrator must first change the operator policies.");
  }

  bool check_effects() {
    for (const ArgumentChange& change : plan_.changes) {
      if (!change.after || change.name == kQueueTypeArgument) continue;
      auto idle =
          find_idle_value(change.name, {after_, context_.policies_after}, context_.catalogue);
      if (!idle) continue;
      if (idle->is_allowed) {
        plan_.notes.push_back(std::move(idle->reason));
        continue;
      }
      const auto* row = metadata::find_queue_argument(change.name);
      if (row == nullptr || !is_compared(*row, after_.type))
        plan_.dispensable.push_back(change.name);
      if (plan_.verdict != Verdict::refused)
        refuse(std::move(idle->reason), std::move(idle->other_way));
    }
    return plan_.verdict != Verdict::refused;
  }

  bool update_former() {
    std::vector<metadata::FormerArguments> former = *before_.former;
    // The time identifies the set, so it must rise even if the clocks of the nodes differ.
    const std::int64_t now =
        std::max(context_.now_ms, former.empty() ? 0 : former.back().replaced_ms + 1);
    former.push_back({before_.type, before_.arguments, now});
    former.back().arguments.erase(metadata::kInertArgument);
    std::erase_if(former, [this](const metadata::FormerArguments& one) {
      return matches_former(after_, one, after_);
    });
    if (request_.ends_former) plan_.ended_former = std::exchange(former, {}).size();
    if (former.size() > metadata::kFormerArgumentsMax)
      return refuse(fmt::format("The queue already has {} sets of former arguments.",
                                metadata::kFormerArgumentsMax),
                    "End them first, with --end-former.");
    constexpr std::size_t kArgumentBytesMax = 64 << 10;
    std::size_t bytes = after_.arguments.encode().size();
    for (const metadata::FormerArguments& one : former) bytes += one.arguments.encode().size();
    if (bytes > kArgumentBytesMax && !plan_.changes.empty())
      return refuse(fmt::format("The new and the former arguments take more than {} bytes.",
                                kArgumentBytesMax),
                    "Shorten the arguments, or end the former ones with --end-former.");
    after_.former = std::move(former);
    return true;
  }

  void weigh_risks() {
    plan_.risks = risks_of_alteration(before_, after_, context_);
    add_consequences(before_, context_, plan_);
    for (const std::string& risk : request_.former_users.risks)
      plan_.risks.push_back({metadata::risk::kRefuses, risk});
    std::ranges::copy(request_.former_users.notes, std::back_inserter(plan_.notes));
    plan_.verdict = Verdict::allowed;
    if (plan_.risks.empty()) return;
    const std::string harm = risk_kinds_text(kinds_of_risks(plan_.risks));
    if (const auto* protection = protecting_policy(before_, context_.policies_before)) {
      refuse(fmt::format("The change could {}, and the queue is protected by the policy '{}'.",
                         harm, protection->name),
             "Remove the key 'protected' from the policy first.");
    } else if (!request_.force) {
      refuse(fmt::format("The change could {}.", harm),
             "Repeat the command with --force to accept that.");
      plan_.verdict = Verdict::needs_force;
    }
  }

  const metadata::QueueDef& before_;
  const Alteration& request_;
  const AlterationContext& context_;
  AlterationPlan plan_;
  metadata::QueueDef& after_{plan_.result};
};

}  // namespace

metadata::QueueDef altered_definition(const metadata::QueueDef& queue, const Alteration& request) {
  const auto named = text_argument(request.set, kQueueTypeArgument);
  const auto type = metadata::parse_queue_type(named.value_or("")).value_or(queue.type);
  FieldTable arguments = queue.arguments;
  for (const std::string& name : request.remove)
    std::erase_if(arguments.entries(), [&name](const auto& entry) { return entry.first == name; });
  for (const auto& [name, value] : request.set)
    if (name == kQueueTypeArgument ? type != queue.type
                                   : !is_same_argument(arguments.find(name), &value))
      arguments.set(name, value);
  metadata::QueueDef altered = queue;
  replace_arguments(altered, type, std::move(arguments));
  return altered;
}

bool depends_on_occupancy(const metadata::QueueDef& before, const metadata::QueueDef& after) {
  constexpr std::string_view kTimeout = "x-consumer-timeout";
  return before.type != after.type || differ_in_priorities(before, after) ||
         differ_in_single_active(before, after) || depends_on_acknowledgements(before, after) ||
         !is_same_argument(before.arguments.find(kTimeout), after.arguments.find(kTimeout));
}

bool depends_on_acknowledgements(const metadata::QueueDef& before,
                                 const metadata::QueueDef& after) {
  return obeys_group_arguments(after) && !obeys_group_arguments(before);
}

std::vector<QueueRisk> risks_of_alteration(const metadata::QueueDef& queue,
                                           const metadata::QueueDef& altered,
                                           const AlterationContext& context) {
  const QueueOccupancy& use = context.occupancy;
  return find_risks({queue, context.policies_before}, {altered, context.policies_after},
                    {context.catalogue,
                     context.default_consumer_timeout,
                     {use.has_consumers, use.has_auto_ack_consumer}});
}

AlterationPlan plan_alteration(const metadata::QueueDef& queue, const Alteration& request,
                               const AlterationContext& context) {
  return AlterationPlanner(queue, request, context).run();
}

Alteration alteration_towards(const metadata::QueueDef& queue,
                              const metadata::QueueDef& requested) {
  Alteration request;
  if (queue.type != requested.type)
    request.set.set(kQueueTypeArgument, type_as_argument(requested));
  for (const metadata::QueueArgument& row : metadata::queue_arguments()) {
    const FieldValue* wanted = requested.arguments.find(row.name);
    if (row.name == kQueueTypeArgument || is_same_argument(queue.arguments.find(row.name), wanted))
      continue;
    if (wanted != nullptr)
      request.set.set(std::string(row.name), *wanted);
    else if (is_compared(row, requested.type) || !includes(row.types, requested.type))
      request.remove.emplace_back(row.name);
  }
  return request;
}

}  // namespace warren::broker
