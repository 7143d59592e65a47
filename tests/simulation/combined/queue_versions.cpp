#include "tests/simulation/combined/queue_versions.h"

#include "cluster/metadata/argument_table.h"
#include "node/broker/policies/policy_keys.h"

namespace warren::simulation::combined {
namespace {

void add_limit_arguments(boost::json::object& arguments, Queue::Limit limit) {
  using enum Queue::Limit;
  if (limit == time_to_live) arguments["x-message-ttl"] = kTimeToLive / 1'000;
  if (limit == length || limit == refusal) arguments["x-max-length"] = 10;
  if (limit == refusal) arguments["x-overflow"] = "reject-publish";
  if (limit == delivery_count) arguments["x-delivery-limit"] = kDeliveryLimit;
}

void add_retention_arguments(boost::json::object& arguments, Queue::Retention retention) {
  using enum Queue::Retention;
  if (retention != none) arguments["x-stream-max-segment-size-bytes"] = kSegmentBytes;
  if (retention == bytes) arguments["x-max-length-bytes"] = kRetainedBytes;
  if (retention == age) arguments["x-max-age"] = fmt::format("{}s", kRetainedAge / kSecond);
}

/// These are the arguments whose effects the checker knows.
boost::json::object modelled_arguments(const Plan& plan, QueueId id, int version) {
  const Queue& queue = plan.queues[id];
  const Queue::Type type = type_in_version(queue, version);
  boost::json::object arguments;
  if (type == Queue::Type::quorum) arguments["x-queue-type"] = "quorum";
  if (type == Queue::Type::stream) arguments["x-queue-type"] = "stream";
  if (queue.has_message_groups)
    arguments["x-group-by"] = plan.flow_of(id).exchange.empty() ? "header:key" : "routing-key";
  if (queue.group_window != 1) arguments["x-group-window"] = queue.group_window;
  if (queue.has_single_active_consumer) arguments["x-single-active-consumer"] = true;
  // Workers that leave often would reach the default limit of these levels.
  if (type == Queue::Type::quorum && plan.level >= metadata::CompatLevel::v4_2)
    arguments["x-delivery-limit"] = 10'000;
  if (!lifts_limit(version)) add_limit_arguments(arguments, queue.limit);
  if (queue.sheds_refused) arguments["x-overflow"] = "reject-publish-dlx";
  if (const std::string& exchange = plan.flow_of(id).letter_exchange; !exchange.empty()) {
    if (queue.dead_letter_queue) arguments["x-dead-letter-exchange"] = exchange;
  } else if (queue.dead_letter_queue) {
    arguments["x-dead-letter-exchange"] = "";
    arguments["x-dead-letter-routing-key"] = plan.queues[*queue.dead_letter_queue].name;
  }
  if (queue.retry_delay != 0) {
    arguments["x-delayed-retry-type"] = "all";
    arguments["x-delayed-retry-min"] = queue.retry_delay / 1'000;
    arguments["x-delayed-retry-max"] = queue.retry_delay / 1'000;
  }
  if (queue.deduplication_window != 0 && !plan.plan_of(id).has_window_in_policy)
    arguments["x-deduplication-window"] = queue.deduplication_window / 1'000;
  if (queue.lifetime == Queue::Lifetime::expiring) arguments["x-expires"] = kQueueExpiry / 1'000;
  if (version != 0) arguments["x-expires"] = 3'600'000 * version;
  if (queue.has_consumer_timeout) arguments["x-consumer-timeout"] = kConsumerTimeout / 1'000;
  add_retention_arguments(arguments, queue.retention);
  if (queue.has_priorities) arguments["x-max-priority"] = 9;
  // A change of the priorities makes the leader build the queue anew from its log.
  if (version >= 2 && !queue.has_message_groups) arguments["x-max-priority"] = 3;
  return arguments;
}

const metadata::QueueArgument& row_of_argument(std::string_view name) {
  const metadata::QueueArgument* row = metadata::find_queue_argument(name);
  if (row == nullptr) throw Violation{"simulator", fmt::format("no argument is named {}", name)};
  return *row;
}

FieldValue as_argument_value(const boost::json::value& value) {
  if (value.is_bool()) return FieldValue(value.get_bool());
  if (value.is_string()) return FieldValue(std::string(value.get_string()));
  return FieldValue(value.to_number<std::int64_t>());
}

boost::json::object all_policy_keys(const Plan& plan, QueueId queue, const Limits& limits) {
  const QueuePlan& settings = plan.plan_of(queue);
  boost::json::object arguments, policy = settings.neutral_policy;
  if (settings.has_arguments_in_policy) arguments = modelled_arguments(plan, queue, 0);
  add_limit_arguments(arguments, limits.limit);
  for (const auto& [name, value] : arguments)
    if (const std::string_view key = row_of_argument(name).policy.name; !key.empty())
      policy[key] = value;
  if (settings.has_window_in_policy)
    policy["deduplication-window"] = plan.queues[queue].deduplication_window / 1'000;
  if (limits.max_unacked != 0) policy["max-unacked"] = limits.max_unacked;
  if (limits.deliveries_per_second != 0) policy["max-delivery-rate"] = limits.deliveries_per_second;
  return policy;
}

}  // namespace

Queue::Type type_in_version(const Queue& queue, int version) {
  if (version % 2 == 0) return queue.type;
  return queue.type == Queue::Type::quorum ? Queue::Type::classic : Queue::Type::quorum;
}

metadata::QueueType declared_type(Queue::Type type) {
  if (type == Queue::Type::quorum) return metadata::QueueType::quorum;
  return type == Queue::Type::stream ? metadata::QueueType::stream : metadata::QueueType::classic;
}

FieldTable queue_arguments(const Plan& plan, QueueId queue, int version) {
  const QueuePlan& settings = plan.plan_of(queue);
  const metadata::QueueType type = declared_type(type_in_version(plan.queues[queue], version));
  FieldTable table;
  for (const auto& [name, value] : modelled_arguments(plan, queue, version)) {
    const metadata::QueueArgument& row = row_of_argument(name);
    const bool is_in_policy = settings.has_arguments_in_policy && !row.policy.name.empty();
    if (metadata::includes(row.types, type) && !is_in_policy)
      table.set(std::string(name), as_argument_value(value));
  }
  for (const auto& [name, value] : settings.neutral_arguments)
    if (metadata::includes(row_of_argument(name).types, type))
      table.set(std::string(name), as_argument_value(value));
  return table;
}

boost::json::object queue_policy(const Plan& plan, QueueId queue, bool is_operator,
                                 const Limits& limits) {
  const QueuePlan& settings = plan.plan_of(queue);
  const boost::json::object all = all_policy_keys(plan, queue, limits);
  if (!settings.has_operator_policy) return is_operator ? boost::json::object() : all;
  boost::json::object policy;
  // The operator's limits must prevail over these, which no run reaches.
  if (!is_operator && !settings.policy_limits.empty())
    policy = {{"message-ttl", 36'000'000}, {"max-length", 1'000'000}, {"max-unacked", 100'000}};
  for (const metadata::PolicyKey* key : broker::policy_keys())
    if (const auto* value = all.if_contains(key->name);
        value != nullptr && is_operator == (key->operators != metadata::Operators::refused))
      policy[key->name] = *value;
  return policy;
}

}  // namespace warren::simulation::combined
