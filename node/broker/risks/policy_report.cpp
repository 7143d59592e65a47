#include "node/broker/risks/policy_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <boost/json/value_from.hpp>
#include <functional>
#include <utility>

#include "base/text.h"
#include "cluster/metadata/argument_table.h"
#include "cluster/metadata/group_arguments.h"

namespace warren::broker {

namespace {

std::string shortened_for_report(std::string_view text) {
  constexpr std::size_t kShownBytes = 255;
  return printable(text.substr(0, kShownBytes)) + (text.size() > kShownBytes ? "..." : "");
}

bool is_same_policy(const metadata::PolicyDef* a, const metadata::PolicyDef* b) {
  if (a == nullptr || b == nullptr) return a == b;
  return a->name == b->name && a->definition == b->definition;
}

void add_policy_cause(const metadata::PolicyDef* before, const metadata::PolicyDef* after,
                      const metadata::PolicyDef* outranked, PolicyEffect& effect) {
  const metadata::PolicyDef* subject = after != nullptr ? after : before;
  if (subject == nullptr) return;
  const auto say = [&](std::string_view predicate) {
    effect.cause += fmt::format("{}The {}policy '{}' {}.", effect.cause.empty() ? "" : " ",
                                subject->is_operator ? "operator " : "",
                                shortened_for_report(subject->name), predicate);
  };
  if (after != nullptr && outranked != nullptr && outranked->is_operator == after->is_operator) {
    say(fmt::format("keeps '{}' from applying, because {}", shortened_for_report(outranked->name),
                    after->priority > outranked->priority ? "its priority is higher"
                                                          : "it wins at equal priority"));
    effect.is_warning = true;
  }
  if (is_same_policy(before, after)) return;
  if (after == nullptr) return say("no longer applies");
  if (before == nullptr) return say("begins to apply");
  if (before->name == after->name) return say("changes");
  say(fmt::format("applies instead of '{}'", shortened_for_report(before->name)));
  effect.is_warning = true;
}

/// `counts` says whether the object would obey a key of its policies.
PolicyEffect effect_of_keys(const PolicyShift& shift,
                            const std::function<bool(std::string_view)>& counts) {
  PolicyEffect effect;
  const auto before = merge_policies(shift.before.policy, shift.before.operator_policy);
  const auto after = merge_policies(shift.after.policy, shift.after.operator_policy);
  for (const auto& entry : before)
    if (!after.contains(entry.key()) && counts(entry.key()))
      effect.lost_keys.emplace_back(entry.key());
  const auto shown = [](const boost::json::value& value) {
    return shortened_for_report(boost::json::serialize(value));
  };
  for (const auto& entry : after) {
    const boost::json::value* old = before.if_contains(entry.key());
    if ((old != nullptr && *old == entry.value()) || !counts(entry.key())) continue;
    effect.new_values.push_back(
        fmt::format("{} {}{}", std::string_view(entry.key()), shown(entry.value()),
                    old == nullptr ? "" : fmt::format(" (was {})", shown(*old))));
  }
  effect.is_warning = !effect.lost_keys.empty();
  add_policy_cause(shift.before.policy, shift.after.policy, shift.outranked, effect);
  add_policy_cause(shift.before.operator_policy, shift.after.operator_policy, shift.outranked,
                   effect);
  return effect;
}

bool is_only_for_exchanges(std::string_view key) {
  return key == "alternate-exchange" || key.starts_with("x-cache-");
}

bool is_for_exchanges(std::string_view key) {
  return is_only_for_exchanges(key) || key.starts_with("federation-");
}

/// Whether an argument of the queue overrides the key of an ordinary policy.
bool is_decided_by_argument(const metadata::QueueDef& queue, std::string_view key) {
  return std::ranges::any_of(metadata::queue_arguments(), [&](const metadata::QueueArgument& row) {
    return row.policy.name == key && row.decides[queue.type] == metadata::Decides::argument &&
           queue.arguments.find(row.name) != nullptr && !ignores_argument(queue, row.name);
  });
}

}  // namespace

bool PolicyShift::is_empty() const {
  return outranked == nullptr && is_same_policy(before.policy, after.policy) &&
         is_same_policy(before.operator_policy, after.operator_policy);
}

PolicyEffect effect_on_queue(const metadata::QueueDef& queue, const PolicyShift& shift,
                             const RiskContext& context) {
  const PolicyDefinition bounds_before = merge_policies(nullptr, shift.before.operator_policy),
                         bounds_after = merge_policies(nullptr, shift.after.operator_policy);
  PolicyEffect effect = effect_of_keys(shift, [&](std::string_view key) {
    return bounds_before.contains(key) || bounds_after.contains(key) ||
           !(is_only_for_exchanges(key) || is_decided_by_argument(queue, key));
  });
  effect.vhost = queue.vhost;
  for (const QueueRisk& risk : find_risks({queue, shift.before}, {queue, shift.after}, context))
    effect.risks.push_back(shortened_for_report(risk.text));
  return effect;
}

PolicyEffect effect_on_exchange(const metadata::ExchangeDef& exchange, const PolicyShift& shift) {
  PolicyEffect effect = effect_of_keys(shift, [&exchange](std::string_view key) {
    return is_for_exchanges(key) &&
           (key != "alternate-exchange" || exchange.arguments.find(key) == nullptr);
  });
  effect.vhost = exchange.vhost;
  effect.is_exchange = true;
  // Most policies that match an exchange are meant for queues.
  const bool misses_keys =
      std::ranges::any_of(merge_policies(shift.outranked, nullptr),
                          [](const auto& entry) { return is_for_exchanges(entry.key()); });
  if (effect.lost_keys.empty() && effect.new_values.empty() && !misses_keys) effect.cause.clear();
  return effect;
}

void PolicyReport::add(const PolicyEffect& effect, std::string_view name) {
  if (effect.cause.empty()) return;
  Section& section = effect.is_warning ? warnings_ : others_;
  auto group = std::ranges::find(section.groups, effect, &Group::effect);
  if (group == section.groups.end()) {
    if (section.groups.size() == kGroupsMax) {
      ++section.unlisted;
      return;
    }
    group = section.groups.insert(group, {effect});
  }
  if (++group->count <= kNamesMax) group->names.push_back(printable(name));
}

boost::json::object PolicyReport::to_json(bool is_complete) const {
  using boost::json::value_from;
  boost::json::array groups;
  for (const Section* section : {&warnings_, &others_})
    for (const auto& [effect, count, names] : section->groups)
      groups.push_back(boost::json::object{{"vhost", printable(effect.vhost)},
                                           {"kind", effect.is_exchange ? "exchange" : "queue"},
                                           {"count", count},
                                           {"names", value_from(names)},
                                           {"warning", effect.is_warning},
                                           {"cause", effect.cause},
                                           {"lost_keys", value_from(effect.lost_keys)},
                                           {"new_values", value_from(effect.new_values)},
                                           {"risks", value_from(effect.risks)}});
  return {{"groups", std::move(groups)},
          {"unlisted", warnings_.unlisted + others_.unlisted},
          {"unlisted_warnings", warnings_.unlisted},
          {"complete", is_complete}};
}

}  // namespace warren::broker
