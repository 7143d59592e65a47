#include "node/broker/policies/policy.h"

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <utility>

#include "base/lenient_values.h"
#include "cluster/metadata/argument_table.h"
#include "cluster/metadata/group_arguments.h"
#include "cluster/metadata/session_queues.h"
#include "node/broker/policies/operator_bounds.h"
#include "node/broker/policies/queue_arguments.h"
#include "node/message/group_key.h"
#include "node/queues/stream/stream_start.h"

namespace warren::broker {

namespace {

using boost::json::value;
using metadata::Decides;
using metadata::kExpiryMaxMs;
using metadata::PolicyDef;
using metadata::queue_argument;
using metadata::QueueArgument;
using metadata::QueueDef;
using metadata::QueueType;

PolicyDefinition definition_of(const PolicyDef* policy) {
  if (policy == nullptr) return {};
  auto parsed = parse_policy_definition(policy->definition, policy->is_operator);
  return parsed ? std::move(*parsed) : PolicyDefinition();
}

std::optional<std::int64_t> number(const value* v) {
  if (v == nullptr) return std::nullopt;
  if (const auto* i = v->if_int64()) return *i;
  if (v->if_uint64() != nullptr) return INT64_MAX;
  return std::nullopt;
}

std::optional<std::string> text(const value* v) {
  if (v == nullptr || v->if_string() == nullptr) return std::nullopt;
  const auto& s = v->get_string();
  return std::string(s.data(), s.size());
}

/// A negative value means no limit, in arguments and policies alike.
std::optional<std::int64_t> limit(std::optional<std::int64_t> n) {
  if (n && *n < 0) return std::nullopt;
  return n;
}

std::optional<std::int64_t> lower(std::optional<std::int64_t> a, std::optional<std::int64_t> b) {
  a = limit(a), b = limit(b);
  if (!a) return b;
  return b ? std::min(*a, *b) : a;
}

/// A queue's arguments combined with its policies. The argument table says which wins when both set
/// a value, but an argument never overrides a value of the operator policy.
class ArgumentsAndPolicies {
 public:
  ArgumentsAndPolicies(const QueueDef& queue, const AppliedPolicies& policies)
      : queue_(queue),
        policies_(merge_policies(policies.policy, policies.operator_policy)),
        operators_(definition_of(policies.operator_policy)) {}

  std::optional<std::int64_t> integer(const QueueArgument& row) const {
    const auto own = integer_argument(queue_.arguments, row.name);
    const auto theirs = policy_integer(row);
    if (row.decides[queue_.type] == Decides::lower) return lower(own, theirs);
    return decided(row, own, theirs);
  }
  std::optional<std::string> word(const QueueArgument& row) const {
    const auto own = text_argument(queue_.arguments, row.name);
    return decided(row, own ? std::optional<std::string>(*own) : std::nullopt, policy_word(row));
  }
  std::optional<bool> boolean(const QueueArgument& row) const {
    const FieldValue* own = queue_.arguments.find(row.name);
    const value* theirs = policy(row.policy.name);
    return decided(row, own == nullptr ? std::nullopt : lenient_bool(*own),
                   theirs == nullptr ? std::nullopt : lenient_bool(*theirs));
  }
  std::optional<std::int64_t> policy_integer(const QueueArgument& row) const {
    return number(policy(row.policy.name));
  }
  std::optional<std::string> policy_word(const QueueArgument& row) const {
    return text(policy(row.policy.name));
  }
  /// The policies' value for a key, or null.
  const value* policy(std::string_view key) const { return policies_.if_contains(key); }
  /// The operator policy's value for the row's key, or null.
  const value* bound(const QueueArgument& row) const {
    return operators_.if_contains(row.policy.name);
  }

 private:
  template <class Value>
  Value decided(const QueueArgument& row, Value own, Value theirs) const {
    const Decides who = row.decides[queue_.type];
    if (ignores_argument(queue_, row.name)) return theirs;
    if (who == Decides::nobody) return std::nullopt;
    if (who == Decides::policy || bound(row) != nullptr) std::swap(own, theirs);
    return own ? own : theirs;
  }

  const QueueDef& queue_;
  PolicyDefinition policies_, operators_;
};

Overflow parse_overflow(const std::optional<std::string>& word) {
  for (const Overflow overflow : {Overflow::reject_publish, Overflow::reject_publish_dlx})
    if (word == overflow_name(overflow)) return overflow;
  return Overflow::drop_head;
}

/// A classic queue that was declared to refuse publishes drops nothing, whatever a policy says.
Overflow effective_overflow(const QueueDef& queue, const ArgumentsAndPolicies& merged) {
  const QueueArgument& row = queue_argument("x-overflow");
  const Overflow decided = parse_overflow(merged.word(row));
  if (queue.type != QueueType::classic || decided != Overflow::drop_head) return decided;
  return parse_overflow(std::string(text_argument(queue.arguments, row.name).value_or("")));
}

/// Without a type and a minimum, returned messages do not wait.
std::optional<RetryWait> effective_retry(const ArgumentsAndPolicies& merged,
                                         metadata::CompatLevel level) {
  const auto type = merged.word(queue_argument("x-delayed-retry-type"));
  const auto min = merged.integer(queue_argument("x-delayed-retry-min"));
  if (!type || *type == "disabled" || !min || *min <= 0) return std::nullopt;
  const bool has_types = level >= metadata::CompatLevel::v4_3;
  const QueueArgument& max_row = queue_argument("x-delayed-retry-max");
  auto max = merged.integer(max_row).value_or(has_types ? *min : kExpiryMaxMs);
  if (merged.bound(queue_argument("x-delayed-retry-min")) && !merged.bound(max_row))
    max = std::max(max, *min);
  RetryWait wait{std::min(*min, kExpiryMaxMs), std::clamp<std::int64_t>(max, 0, kExpiryMaxMs)};
  if (has_types && *type == "failed") wait.type = RetryWait::Type::failed;
  if (has_types && *type == "returned") wait.type = RetryWait::Type::returned;
  return wait;
}

std::optional<Grouping> effective_grouping(const QueueDef& queue, const ArgumentsAndPolicies& merged) {
  const auto key = merged.word(queue_argument("x-group-by"));
  auto by = parse_group_by(key.value_or(""));
  if (!by) return std::nullopt;
  // The client of a session expects one order for all keys, whatever a broad policy says.
  if (metadata::is_session_queue_name(queue.name) && !queue.name.ends_with(metadata::kMqttSharedSuffix) &&
      !obeys_group_arguments(queue))
    return std::nullopt;
  // A window weakens the order, so that of a policy applies only together with the policy's key.
  const QueueArgument& window_row = queue_argument("x-group-window");
  auto window = merged.policy_word(queue_argument("x-group-by")) == key
                    ? merged.integer(window_row)
                    : integer_argument(queue.arguments, window_row.name);
  if (merged.bound(queue_argument("x-group-by"))) {
    window = number(merged.bound(window_row)).value_or(1);
    if (obeys_group_arguments(queue))
      window = lower(window, integer_argument(queue.arguments, window_row.name));
  }
  return Grouping{std::move(*by), static_cast<std::uint32_t>(window.value_or(1))};
}

/// Each of these arguments sets the number of replicas.
constexpr const QueueArgument* kCopies[] = {
    &queue_argument("x-replicas"), &queue_argument("x-quorum-target-group-size"),
    &queue_argument("x-quorum-initial-group-size"), &queue_argument("x-initial-cluster-size")};

/// The number of copies and their nodes. An argument overrides the policies.
CopyWishes wished_copies(const QueueDef& queue, const ArgumentsAndPolicies& merged) {
  CopyWishes out;
  // Two voters depend on each other. A request for two replicas is meant to survive the loss of a
  // node, which takes three. Only the settings for quorum queues and streams are taken literally.
  const auto wish = [&](std::optional<std::int64_t> n, bool literal = false) {
    if (out.copies || !n || *n <= 0) return;
    out.copies = *n == 2 && !literal ? 3 : static_cast<int>(std::min<std::int64_t>(*n, 7));
  };
  const QueueArgument* const ours = &queue_argument("x-replicas");
  const auto wish_of = [&](const QueueArgument* row, std::optional<std::int64_t> n) {
    if (out.copies) return;
    wish(n, row != ours);
    out.initial = out.copies && row == &queue_argument("x-initial-cluster-size");
  };
  for (const QueueArgument* row : kCopies)
    wish_of(row, integer_argument(queue.arguments, row->name));
  for (const QueueArgument* row : kCopies) wish_of(row, merged.policy_integer(*row));
  // Mirroring policies also match quorum queues, but have no effect on them.
  const bool mirrored = queue.type != metadata::QueueType::quorum;
  const auto mode = mirrored ? text(merged.policy("ha-mode")) : std::nullopt;
  const value* params = merged.policy("ha-params");
  if (!out.copies && mode == "exactly") wish(number(params));
  if (!out.copies && mode == "all") out.on_all_nodes = true;
  if (!out.copies && mode == "nodes" && params != nullptr && params->is_array()) {
    for (const value& node : params->get_array())
      if (auto name = text(&node)) out.nodes.push_back(std::move(*name));
    wish(static_cast<std::int64_t>(out.nodes.size()));
  }
  return out;
}

}  // namespace

PolicyDefinition merge_policies(const PolicyDef* policy, const PolicyDef* operator_policy) {
  PolicyDefinition merged = definition_of(policy);
  for (auto& [name, theirs] : definition_of(operator_policy)) {
    const value* ours = merged.if_contains(name);
    if (ours == nullptr || !is_limit_key({name.data(), name.size()})) {
      merged[name] = theirs;
      continue;
    }
    if (ours->is_double() || theirs.is_double()) {
      if (theirs.to_number<double>() < ours->to_number<double>()) merged[name] = theirs;
      continue;
    }
    if (name == "consumer-timeout" && number(ours) == 0) {  // 0 stands for the node's default
      merged[name] = theirs;
      continue;
    }
    const auto both = lower(number(ours), number(&theirs));
    merged[name] = both.value_or(-1);
  }
  return merged;
}

std::string effective_policy_definition(const AppliedPolicies& policies) {
  const PolicyDefinition merged = merge_policies(policies.policy, policies.operator_policy);
  return merged.empty() ? std::string() : boost::json::serialize(merged);
}

QueueSettings effective_settings(const QueueDef& queue, const PolicyDef* policy,
                                 const PolicyDef* operator_policy) {
  const ArgumentsAndPolicies merged(queue, {policy, operator_policy});
  QueueSettings out;
  out.consumer_timeout_ms = merged.integer(queue_argument("x-consumer-timeout"));
  if (out.consumer_timeout_ms == 0)
    out.consumer_timeout_ms = operator_consumer_timeout(operator_policy);
  out.consumer_grace_ms = number(merged.policy("consumer-disconnected-timeout"));
  if (out.consumer_grace_ms) out.consumer_grace_ms = std::min(*out.consumer_grace_ms, kExpiryMaxMs);
  if (queue.type == QueueType::stream) {
    out.retention = effective_retention(queue, {policy, operator_policy});
    return out;
  }

  out.stuck_after_ms = number(merged.policy("stuck-after"));
  if (const value* rate = merged.policy("max-delivery-rate")) out.pace.max_rate = rate->to_number<double>();
  out.pace.max_unacked = static_cast<std::uint64_t>(number(merged.policy("max-unacked")).value_or(0));
  out.message_ttl_ms = merged.integer(queue_argument("x-message-ttl"));
  out.expires_ms = merged.integer(queue_argument("x-expires"));
  for (auto* time : {&out.message_ttl_ms, &out.expires_ms})
    if (*time) *time = std::min(**time, kExpiryMaxMs);
  out.max_length = merged.integer(queue_argument("x-max-length"));
  out.max_length_bytes = merged.integer(queue_argument("x-max-length-bytes"));
  out.overflow = effective_overflow(queue, merged);
  out.dead_letter_exchange = merged.word(queue_argument("x-dead-letter-exchange"));
  out.dead_letter_routing_key = merged.word(queue_argument("x-dead-letter-routing-key"));
  out.retry = effective_retry(merged, queue.level);
  out.grouping = effective_grouping(queue, merged);
  out.requeues_to_back = !out.grouping && merged.word(queue_argument("x-requeue-to")) == "back";
  out.deduplicates = merged.boolean(queue_argument("x-message-deduplication")).value_or(false);
  out.deduplication_window_ms =
      std::clamp<std::int64_t>(merged.integer(queue_argument("x-deduplication-window")).value_or(0), 0, kExpiryMaxMs);
  const FieldValue* single = queue.arguments.find(queue_argument("x-single-active-consumer").name);
  out.single_active = single != nullptr && single->as_bool().value_or(false);
  // Quorum queues need reject-publish for at-least-once dead-lettering, as in RabbitMQ.
  out.dead_letter_at_least_once =
      merged.word(queue_argument("x-dead-letter-strategy")) == "at-least-once" &&
      out.dead_letter_exchange &&
      (queue.type == QueueType::classic || out.overflow == Overflow::reject_publish);
  const QueueArgument& limit_row = queue_argument("x-delivery-limit");
  out.delivery_limit = merged.integer(limit_row);
  if (queue.type == QueueType::classic) {
    if (const auto priority = merged.integer(queue_argument("x-max-priority")))
      out.max_priority = static_cast<int>(std::clamp<std::int64_t>(*priority, 0, 255));
    return out;
  }
  constexpr std::int64_t kDeliveryLimitOfLevel4 = 20;
  if (queue.level >= metadata::CompatLevel::v4_2 &&
      !integer_argument(queue.arguments, limit_row.name) && !merged.policy_integer(limit_row))
    out.delivery_limit = kDeliveryLimitOfLevel4;
  return out;
}

std::optional<std::string> effective_alternate_exchange(const metadata::ExchangeDef& exchange,
                                                        const AppliedPolicies& policies) {
  if (const auto own = text_argument(exchange.arguments, "alternate-exchange"))
    return std::string(*own);
  if (policies.policy == nullptr && policies.operator_policy == nullptr) return std::nullopt;
  return text(
      merge_policies(policies.policy, policies.operator_policy).if_contains("alternate-exchange"));
}

std::optional<std::int64_t> policy_number(const AppliedPolicies& policies, std::string_view key) {
  if (policies.policy == nullptr && policies.operator_policy == nullptr) return std::nullopt;
  const PolicyDefinition merged = merge_policies(policies.policy, policies.operator_policy);
  const value* found = merged.if_contains(key);
  return found == nullptr ? std::nullopt : lenient_integer(*found);
}

std::string queue_locator(const QueueDef& queue, const AppliedPolicies& policies) {
  const ArgumentsAndPolicies merged(queue, policies);
  // The legacy values random and least-leaders mean balanced, as in RabbitMQ.
  if (const auto locator = merged.word(queue_argument("x-queue-leader-locator")))
    return *locator == "client-local" ? "client-local" : "balanced";
  const std::string master = merged.word(queue_argument("x-queue-master-locator")).value_or("");
  return master == "least-leaders" ? "balanced" : master;
}

CopyWishes effective_copies(const QueueDef& queue, const AppliedPolicies& policies) {
  const ArgumentsAndPolicies merged(queue, policies);
  CopyWishes out = wished_copies(queue, merged);
  if (policies.operator_policy != nullptr) {
    // The operator's number is a minimum. An upper limit would take copies from existing queues.
    QueueDef bare;
    bare.type = queue.type;
    const CopyWishes least = wished_copies(bare, {bare, {nullptr, policies.operator_policy}});
    const bool has_more = out.on_all_nodes || out.copies > least.copies;
    if (least.on_all_nodes || (least.copies && !has_more)) out = least;
  }
  // All legacy values for spreading leaders mean `balanced`.
  const std::string locator = queue_locator(queue, policies);
  if (!locator.empty() && locator != "client-local") out.leader_locator = "balanced";
  out.placement_tag = merged.word(queue_argument("x-member-placement-tag")).value_or("");
  out.confirm_after = text(merged.policy("confirm-after")).value_or("");
  out.min_confirm_discs =
      static_cast<std::size_t>(number(merged.policy("min-confirm-discs")).value_or(0));
  return out;
}

StreamRetention effective_retention(const QueueDef& queue, const AppliedPolicies& policies) {
  const ArgumentsAndPolicies merged(queue, policies);
  StreamRetention out;
  // The policy comes first, then what set_stream_retention_policy said, then the argument.
  constexpr const QueueArgument& kAge = queue_argument("x-max-age");
  if (queue.kept_ms != 0 && !merged.policy_word(kAge))
    out.max_age_ms = queue.kept_ms;
  else if (const auto age = merged.word(kAge))
    out.max_age_ms = parse_max_age_ms(*age).value_or(-1);
  const auto take = [&](const QueueArgument& row, std::int64_t& to) {
    to = merged.integer(row).value_or(to);
  };
  take(queue_argument("x-max-length-bytes"), out.max_length_bytes);
  take(queue_argument("x-stream-max-segment-size-bytes"), out.segment_bytes);
  return out;
}

}  // namespace warren::broker
