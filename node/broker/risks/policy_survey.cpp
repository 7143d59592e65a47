#include "node/broker/risks/policy_survey.h"

#include <fmt/format.h>

#include <utility>
#include <variant>

#include "cluster/metadata/argument_table.h"
#include "cluster/metadata/session_queues.h"
#include "node/broker/obeyed_settings.h"

namespace warren::broker {

namespace {

/// The virtual host whose policies the command changes, or null.
const std::string* vhost_of_policy_command(const metadata::Command& command) {
  if (const auto* put = std::get_if<metadata::PutPolicy>(&command)) return &put->def.vhost;
  const auto* deletion = std::get_if<metadata::DeletePolicy>(&command);
  return deletion == nullptr ? nullptr : &deletion->vhost;
}

/// Moves `last` to the next name of the map, and returns its entry. Returns null at the end.
template <class Map>
const typename Map::mapped_type* next_in_survey(const Map& map, std::optional<std::string>& last) {
  const auto next = last ? map.upper_bound(*last) : map.begin();
  if (next == map.end()) return nullptr;
  last = next->first;
  return &next->second;
}

/// Queues with the same signature are affected in the same way.
std::string effect_signature(const metadata::QueueDef& queue, const PolicyShift& shift,
                             const metadata::Catalogue& catalogue) {
  FieldTable known;
  for (const auto& entry : queue.arguments)
    if (metadata::find_queue_argument(entry.first) != nullptr) known.entries().push_back(entry);
  return fmt::format("{} {} {} {} {} {} {} {} {} {} {:d}{:d}{:d}{:d}{:d} {}",
                     fmt::ptr(shift.before.policy), fmt::ptr(shift.before.operator_policy),
                     fmt::ptr(shift.after.policy), fmt::ptr(shift.after.operator_policy),
                     fmt::ptr(shift.outranked), static_cast<int>(queue.type),
                     static_cast<int>(queue.level), queue.replicas.size(), queue.copies,
                     queue.kept_ms, queue.exclusive, queue.ignores_grouping,
                     metadata::is_session_queue_name(queue.name),
                     queue.name.ends_with(metadata::kMqttSharedSuffix),
                     ends_with_session(queue, catalogue), known.encode());
}

}  // namespace

void PolicySurvey::Side::apply(const std::string& vhost, const metadata::Command& command) {
  const bool is_first = catalogue_.find_vhost(vhost) == nullptr;
  if (is_first) {
    metadata::PutVhost put;
    put.def.name = vhost;
    (void)catalogue_.apply(put);
  }
  if (!catalogue_.apply(command)) return;
  index_.note(command, catalogue_);
  if (!is_first) return;
  // The index would otherwise take in all policies at once, when it is first asked.
  metadata::ExchangeDef any;
  any.vhost = vhost;
  choose(any);
}

PolicySurvey::PolicySurvey(const metadata::Catalogue& catalogue,
                           std::span<const metadata::Command> commands,
                           Millis default_consumer_timeout)
    : default_consumer_timeout_(default_consumer_timeout) {
  for (const metadata::Command& command : commands) {
    const std::string* name = vhost_of_policy_command(command);
    const metadata::Vhost* vhost = name == nullptr ? nullptr : catalogue.find_vhost(*name);
    if (vhost == nullptr) continue;
    if (vhosts_.insert(*name).second)
      for (const auto* policies : {&vhost->policies, &vhost->operator_policies})
        for (const auto& entry : *policies)
          pending_.push_back({*name, metadata::PutPolicy{entry.second}, false});
    pending_.push_back({*name, command, true});
    if (commands.size() == 1) new_policy_.apply(*name, command);
  }
}

bool PolicySurvey::step(const metadata::Catalogue& catalogue) {
  if (!pending_.empty()) {
    const PendingCommand& next = pending_.front();
    if (!next.is_change) before_.apply(next.vhost, next.command);
    after_.apply(next.vhost, next.command);
    pending_.pop_front();
    return true;
  }
  if (vhosts_.empty()) return false;
  if (const metadata::Vhost* vhost = catalogue.find_vhost(*vhosts_.begin())) {
    if (const auto* queue = next_in_survey(vhost->queues, last_queue_)) {
      if (!is_deleted(catalogue, **queue)) look_at_queue(**queue, catalogue);
      return true;
    }
    if (const auto* exchange = next_in_survey(vhost->exchanges, last_exchange_)) {
      if (exchange->name.empty()) return true;  // The default exchange obeys no policy.
      if (const PolicyShift shift = shift_of(*exchange); !shift.is_empty())
        report_.add(effect_on_exchange(*exchange, shift), exchange->name);
      return true;
    }
  }
  vhosts_.erase(vhosts_.begin());
  last_queue_ = last_exchange_ = std::nullopt;
  return !vhosts_.empty();
}

template <class Object>
PolicyShift PolicySurvey::shift_of(const Object& object) {
  PolicyShift shift{before_.choose(object), after_.choose(object)};
  const AppliedPolicies alone = new_policy_.choose(object);
  for (const auto& [wanted, applied] :
       {std::pair(alone.policy, shift.after.policy),
        std::pair(alone.operator_policy, shift.after.operator_policy)})
    if (wanted != nullptr && applied != nullptr && wanted->name != applied->name)
      shift.outranked = wanted;
  return shift;
}

void PolicySurvey::look_at_queue(const metadata::QueueDef& queue,
                                 const metadata::Catalogue& catalogue) {
  constexpr std::size_t kKnownEffectsMax = 256, kSignatureBytesMax = 2'048;
  const PolicyShift shift = shift_of(queue);
  if (shift.is_empty()) return;
  std::string signature = effect_signature(queue, shift, catalogue);
  if (const auto known = known_effects_.find(signature); known != known_effects_.end())
    return report_.add(known->second, queue.name);
  ++comparisons_;
  // Only the leaders know the consumers, so every queue is assumed to have some.
  PolicyEffect effect =
      effect_on_queue(queue, shift, {catalogue, default_consumer_timeout_, {.any = true}});
  report_.add(effect, queue.name);
  if (known_effects_.size() == kKnownEffectsMax) known_effects_.clear();
  if (signature.size() <= kSignatureBytesMax)
    known_effects_.emplace(std::move(signature), std::move(effect));
}

boost::json::object survey_policies(const metadata::Catalogue& catalogue,
                                    std::span<const metadata::Command> commands,
                                    Millis default_consumer_timeout) {
  PolicySurvey survey(catalogue, commands, default_consumer_timeout);
  while (survey.step(catalogue)) {
  }
  return survey.report();
}

}  // namespace warren::broker
