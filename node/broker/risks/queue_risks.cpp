#include "node/broker/risks/queue_risks.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include <utility>

#include "cluster/metadata/argument_table.h"
#include "cluster/metadata/group_arguments.h"
#include "node/broker/obeyed_settings.h"
#include "node/broker/oversight/queue_protection.h"
#include "node/broker/routing/holding.h"

namespace warren::broker {

namespace {

namespace risk = metadata::risk;

/// Everything that a queue obeys on one side of a change.
struct JudgedState {
  JudgedState(const QueueWithPolicies& given, const RiskContext& context)
      : queue(given),
        settings(active_settings(context.catalogue, given.def, given.policies)),
        copies(given.def.moves() ? effective_copies(given.def, given.policies) : CopyWishes()),
        consumer_timeout(obeyed_consumer_timeout(context.catalogue, given.def, settings,
                                                 context.default_consumer_timeout)),
        consumers(context.consumers) {}

  QueueWithPolicies queue;
  QueueSettings settings;
  CopyWishes copies;
  Millis consumer_timeout;
  PresentConsumers consumers;
};

using FoundRisk = std::optional<QueueRisk>;
using Limit64 = std::optional<std::int64_t>;

template <class... Values>
FoundRisk risk_if(bool holds, metadata::Risks kinds, fmt::format_string<Values...> text,
                  Values&&... values) {
  if (!holds) return std::nullopt;
  return QueueRisk{kinds, fmt::format(text, std::forward<Values>(values)...)};
}

bool is_tighter_limit(Limit64 before, Limit64 after) {
  return after && (!before || *after < *before);
}

Limit64 limit_from(std::int64_t value, std::int64_t least) {
  return value >= least ? Limit64(value) : std::nullopt;
}

/// The risks of a message that the queue gives up.
metadata::Risks removal_risks(const JudgedState& state) {
  return state.settings.dead_letter_exchange ? risk::kRemoves : risk::kDrops;
}

FoundRisk judge_expiry(const JudgedState& before, const JudgedState& after) {
  const Limit64 expiry = after.settings.expires_ms;
  return risk_if(is_tighter_limit(before.settings.expires_ms, expiry), risk::kDrops,
                 "The queue is deleted with its messages when it has been unused for {} ms.",
                 expiry.value_or(0));
}

FoundRisk judge_time_to_live(const JudgedState& before, const JudgedState& after) {
  const Limit64 ttl = after.settings.message_ttl_ms;
  return risk_if(is_tighter_limit(before.settings.message_ttl_ms, ttl), removal_risks(after),
                 "Messages expire after {} ms, including those that are already waiting.",
                 ttl.value_or(0));
}

/// A limit with another overflow behaviour counts as a new one.
FoundRisk judge_length_limit(const JudgedState& before, const JudgedState& after,
                             Limit64 QueueSettings::*member, std::string_view unit) {
  const Overflow overflow = after.settings.overflow;
  const bool refuses_as_before = overflow == Overflow::reject_publish &&
                                 before.settings.overflow == Overflow::reject_publish_dlx &&
                                 !before.settings.dead_letter_exchange;
  const bool is_alike = overflow == before.settings.overflow || refuses_as_before;
  const Limit64 limit = after.settings.*member;
  const bool is_tighter = is_tighter_limit(is_alike ? before.settings.*member : Limit64(), limit);
  if (overflow == Overflow::drop_head)
    return risk_if(is_tighter, removal_risks(after),
                   "The oldest messages are dropped while more than {}{} are ready.",
                   limit.value_or(0), unit);
  const bool redirects =
      overflow == Overflow::reject_publish_dlx && after.settings.dead_letter_exchange;
  return risk_if(is_tighter, redirects ? risk::kRefuses | risk::kRedirects : risk::kRefuses,
                 "New messages are {} while {}{} are ready.",
                 redirects ? "refused and dead-lettered" : "refused", limit.value_or(0), unit);
}

FoundRisk judge_length(const JudgedState& before, const JudgedState& after) {
  return judge_length_limit(before, after, &QueueSettings::max_length, "");
}

FoundRisk judge_bytes(const JudgedState& before, const JudgedState& after) {
  if (after.queue.def.type != metadata::QueueType::stream)
    return judge_length_limit(before, after, &QueueSettings::max_length_bytes, " bytes");
  const Limit64 limit = limit_from(after.settings.retention.max_length_bytes, 0);
  return risk_if(is_tighter_limit(limit_from(before.settings.retention.max_length_bytes, 0), limit),
                 risk::kDrops, "The stream deletes its oldest segments beyond {} bytes.",
                 limit.value_or(0));
}

FoundRisk judge_age(const JudgedState& before, const JudgedState& after) {
  const Limit64 age = limit_from(after.settings.retention.max_age_ms, 0);
  return risk_if(is_tighter_limit(limit_from(before.settings.retention.max_age_ms, 0), age),
                 risk::kDrops, "The stream deletes the segments that are older than {} ms.",
                 age.value_or(0));
}

FoundRisk judge_delivery_limit(const JudgedState& before, const JudgedState& after) {
  const Limit64 limit = after.settings.delivery_limit;
  return risk_if(is_tighter_limit(before.settings.delivery_limit, limit), removal_risks(after),
                 "The queue gets a delivery limit, and gives up a message that is returned more "
                 "than {} times.",
                 limit.value_or(0));
}

/// A first route is no risk, because it takes only messages that would have been dropped.
FoundRisk judge_dead_letter_route(const JudgedState& before, const JudgedState& after) {
  const QueueSettings &old = before.settings, &now = after.settings;
  if (!old.dead_letter_exchange) return std::nullopt;
  if (!now.dead_letter_exchange)
    return QueueRisk{risk::kDrops,
                     "Without a dead letter exchange, expired and rejected messages are dropped."};
  const bool differs = now.dead_letter_exchange != old.dead_letter_exchange ||
                       now.dead_letter_routing_key != old.dead_letter_routing_key;
  if (now.dead_letter_at_least_once)
    return risk_if(differs, risk::kRedirects, "Dead letters take another route.");
  return risk_if(differs, risk::kRemoves,
                 "Dead letters take another route, and are dropped if it leads to no queue.");
}

FoundRisk judge_dead_letter_strategy(const JudgedState& before, const JudgedState& after) {
  return risk_if(before.settings.dead_letter_at_least_once && after.settings.dead_letter_exchange &&
                     !after.settings.dead_letter_at_least_once,
                 risk::kDrops, "Dead letters that no target takes are no longer kept.");
}

FoundRisk judge_deduplication_window(const JudgedState& before, const JudgedState& after) {
  const std::int64_t window = after.settings.deduplication_window_ms;
  return risk_if(window > before.settings.deduplication_window_ms, risk::kDrops,
                 "A publish is dropped if it repeats one of the last {} ms.", window);
}

FoundRisk judge_deduplication(const JudgedState& before, const JudgedState& after) {
  const std::string_view header = routing::key_header_of(after.queue.def.arguments);
  const bool is_as_before =
      before.settings.deduplicates && routing::key_header_of(before.queue.def.arguments) == header;
  return risk_if(after.settings.deduplicates && !is_as_before, risk::kDrops,
                 "A new message is dropped if the queue holds one with the same header '{}'.",
                 header);
}

FoundRisk judge_type(const JudgedState& before, const JudgedState& after) {
  const metadata::QueueType type = after.queue.def.type;
  return risk_if(type == metadata::QueueType::quorum && before.queue.def.type != type &&
                     after.settings.expires_ms,
                 risk::kDrops,
                 "Declarations do not keep a quorum queue from expiring with its messages.");
}

FoundRisk judge_priorities(const JudgedState& before, const JudgedState& after) {
  const int highest = after.settings.max_priority.value_or(0);
  return risk_if(highest < before.settings.max_priority.value_or(0), risk::kOrder,
                 "The priorities above {} are no longer ordered as before.", highest);
}

FoundRisk judge_single_active(const JudgedState& before, const JudgedState& after) {
  return risk_if(before.settings.single_active && !after.settings.single_active, risk::kOrder,
                 "Several consumers get messages at once, and can process them out of order.");
}

FoundRisk judge_group_key(const JudgedState& before, const JudgedState& after) {
  const auto &old = before.settings.grouping, &now = after.settings.grouping;
  return risk_if(old && (!now || now->by != old->by), risk::kOrder,
                 "The messages of the present message groups no longer keep their order.");
}

FoundRisk judge_group_window(const JudgedState& before, const JudgedState& after) {
  const auto &old = before.settings.grouping, &now = after.settings.grouping;
  return risk_if(old && now && now->window > old->window, risk::kOrder,
                 "Up to {} messages of a message group are processed at once, in any order.",
                 now ? now->window : 0);
}

/// The conditions are those of check_auto_ack().
FoundRisk judge_auto_ack(const JudgedState& before, const JudgedState& after) {
  const auto refuses = [](const JudgedState& state) {
    return obeys_group_arguments(state.queue.def) && state.settings.grouping &&
           !state.settings.single_active;
  };
  return risk_if(after.consumers.any_auto_ack && refuses(after) && !refuses(before), risk::kRefuses,
                 "A present consumer acknowledges automatically, and will be refused when it "
                 "subscribes again.");
}

FoundRisk judge_requeue_end(const JudgedState& before, const JudgedState& after) {
  return risk_if(after.settings.requeues_to_back && !before.settings.requeues_to_back, risk::kOrder,
                 "A returned message goes behind the messages that were published after it.");
}

/// With message groups, the later messages of a key wait for the returned one.
FoundRisk judge_retry(const JudgedState& before, const JudgedState& after) {
  const auto &old = before.settings.retry, &now = after.settings.retry;
  const bool has_waited = old && now && old->max_ms > 0 &&
                          (old->type == now->type || old->type == RetryWait::Type::all);
  return risk_if(now && now->max_ms > 0 && !has_waited && !after.settings.grouping, risk::kOrder,
                 "Later messages overtake a returned message while it waits for its retry.");
}

FoundRisk judge_consumer_timeout(const JudgedState& before, const JudgedState& after) {
  const bool is_tighter = is_tighter_limit(limit_from(before.consumer_timeout, 1),
                                           limit_from(after.consumer_timeout, 1));
  return risk_if(after.consumers.any && is_tighter, risk::kRefuses,
                 "A consumer that holds a message for more than {} ms loses it, and can lose its "
                 "channel.",
                 after.consumer_timeout);
}

FoundRisk judge_copies(const JudgedState& before, const JudgedState& after) {
  return risk_if(removes_copies(before.queue, after.queue), risk::kFailover,
                 "The number of copies falls to {}, so the queue survives fewer failures.",
                 after.copies.copies.value_or(0));
}

FoundRisk judge_placement(const JudgedState& before, const JudgedState& after) {
  const std::string& tag = before.copies.placement_tag;
  return risk_if(tag != after.copies.placement_tag, risk::kFailover,
                 "The copies are no longer spread over {}.",
                 tag.empty() ? "the zones" : fmt::format("the values of the node tag '{}'", tag));
}

FoundRisk judge_confirms(const JudgedState& before, const JudgedState& after) {
  const CopyWishes &old = before.copies, &now = after.copies;
  return risk_if((old.confirm_after == "all-disc" && now.confirm_after != "all-disc") ||
                     std::max<std::size_t>(now.min_confirm_discs, 1) < old.min_confirm_discs,
                 risk::kFailover, "A confirm can rely on fewer discs than before.");
}

FoundRisk judge_required_discs(const JudgedState& before, const JudgedState& after) {
  const std::size_t discs = after.copies.min_confirm_discs;
  return risk_if(discs > std::max<std::size_t>(before.copies.min_confirm_discs, 1), risk::kRefuses,
                 "New messages are refused while fewer than {} discs are available.", discs);
}

FoundRisk judge_protection(const JudgedState& before, const JudgedState& after) {
  return risk_if(protecting_policy(before.queue.def, before.queue.policies) != nullptr &&
                     protecting_policy(after.queue.def, after.queue.policies) == nullptr,
                 risk::kDrops, "The queue can be deleted and purged again.");
}

struct RiskRule {
  FoundRisk (*judge)(const JudgedState& before, const JudgedState& after);
  /// The rows that it judges; none if only policies have the key. These are no string views,
  /// because g++ 12 cannot read the omitted elements of such an array at compile time.
  std::array<const char*, 3> arguments{};
};

constexpr RiskRule kRiskRules[] = {
    {judge_time_to_live, {"x-message-ttl"}},
    {judge_expiry, {"x-expires"}},
    {judge_delivery_limit, {"x-delivery-limit"}},
    {judge_length, {"x-max-length", "x-overflow"}},
    {judge_bytes, {"x-max-length-bytes", "x-overflow"}},
    {judge_age, {"x-max-age"}},
    {judge_dead_letter_route, {"x-dead-letter-exchange", "x-dead-letter-routing-key"}},
    {judge_dead_letter_strategy, {"x-dead-letter-strategy"}},
    {judge_deduplication, {"x-message-deduplication", "x-deduplication-header"}},
    {judge_deduplication_window, {"x-deduplication-window"}},
    {judge_type, {"x-queue-type"}},
    {judge_priorities, {"x-max-priority"}},
    {judge_single_active, {"x-single-active-consumer"}},
    {judge_group_key, {"x-group-by"}},
    {judge_group_window, {"x-group-window"}},
    {judge_auto_ack, {"x-group-by", "x-single-active-consumer"}},
    {judge_requeue_end, {"x-requeue-to"}},
    {judge_retry, {"x-delayed-retry-type", "x-delayed-retry-min", "x-delayed-retry-max"}},
    {judge_consumer_timeout, {"x-consumer-timeout"}},
    {judge_copies, {"x-replicas", "x-quorum-target-group-size", "x-quorum-initial-group-size"}},
    {judge_placement, {"x-member-placement-tag"}},
    {judge_confirms, {}},
    {judge_required_discs, {}},
    {judge_protection, {}},
};

consteval bool risk_rules_match_table() {
  for (const metadata::QueueArgument& row : metadata::queue_arguments()) {
    bool has_rule = false;
    for (const RiskRule& rule : kRiskRules)
      for (const char* name : rule.arguments)
        has_rule = has_rule || (name != nullptr && row.name == name);
    if (has_rule != (row.risks != risk::kNone)) return false;
  }
  return true;
}
static_assert(risk_rules_match_table(), "exactly the arguments with risks need a rule");

}  // namespace

std::vector<QueueRisk> find_risks(const QueueWithPolicies& before, const QueueWithPolicies& after,
                                  const RiskContext& context) {
  const JudgedState old(before, context), now(after, context);
  std::vector<QueueRisk> risks;
  for (const RiskRule& rule : kRiskRules)
    if (FoundRisk found = rule.judge(old, now)) risks.push_back(std::move(*found));
  return risks;
}

metadata::Risks kinds_of_risks(const std::vector<QueueRisk>& risks) {
  metadata::Risks kinds = risk::kNone;
  for (const QueueRisk& one : risks) kinds |= one.kinds;
  return kinds;
}

std::string risk_kinds_text(metadata::Risks kinds) {
  std::string text;
  for (const auto& [kind, words] : {std::pair{risk::kDrops, "drop messages"},
                                    {risk::kRedirects, "redirect messages"},
                                    {risk::kFailover, "weaken the failover"},
                                    {risk::kOrder, "end an order"},
                                    {risk::kRefuses, "refuse a client"}}) {
    if ((kinds & kind) == 0) continue;
    kinds ^= kind;
    if (!text.empty()) text += kinds == risk::kNone ? " and " : ", ";
    text += words;
  }
  return text;
}

/// Without a wish, a queue keeps the copies that it has (node/app/queue_placement.cpp).
bool removes_copies(const QueueWithPolicies& before, const QueueWithPolicies& after) {
  if (!before.def.moves()) return false;
  const CopyWishes now = effective_copies(after.def, after.policies);
  if (!now.copies || now.initial) return false;
  const CopyWishes old = effective_copies(before.def, before.policies);
  if (now.copies == old.copies && !old.initial && before.def.type == after.def.type) return false;
  const int present = static_cast<int>(before.def.replicas.size());
  return *now.copies < std::max(present, old.copies.value_or(static_cast<int>(before.def.copies)));
}

}  // namespace warren::broker
