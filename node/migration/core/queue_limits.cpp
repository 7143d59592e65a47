#include "node/migration/core/queue_limits.h"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "base/table_json.h"
#include "node/broker/definitions/imported_level.h"
#include "node/broker/definitions/json_values.h"

namespace warren::migration {

namespace {

/// RabbitMQ exports some objects as lists of pairs.
json::object object_or_pairs_in(const json::object& row, std::string_view key) {
  const json::value* value = row.if_contains(key);
  if (value == nullptr) return {};
  return broker::object_of_pairs(*value).value_or(object_of(*value));
}

/// A key that Warren does not know must not hide the limits beside it.
std::string known_policy_keys(const json::object& definition, bool is_operator) {
  std::string text = json::serialize(definition);
  if (broker::parse_policy_definition(text, is_operator)) return text;
  json::object known;
  for (const auto& entry : definition) {
    known.insert(entry);
    if (!broker::parse_policy_definition(json::serialize(known), is_operator))
      known.erase(entry.key());
  }
  return json::serialize(known);
}

metadata::PolicyDef policy_in(const json::object& row, bool is_operator) {
  const json::object fields = is_operator ? object_or_pairs_in(row, "value") : row;
  return {text_in(row, "vhost"),
          text_in(row, "name"),
          text_in(fields, "pattern"),
          text_in(fields, "apply-to"),
          known_policy_keys(object_or_pairs_in(fields, "definition"), is_operator),
          integer_in(fields, "priority"),
          is_operator};
}

}  // namespace

QueueLimits limits_of(const broker::QueueSettings& settings) {
  QueueLimits limits;
  limits.ttl_ms = settings.message_ttl_ms.value_or(kUnlimited);
  limits.expires_ms = settings.expires_ms.value_or(kUnlimited);
  if (settings.overflow == broker::Overflow::drop_head) {
    limits.max_length = settings.max_length.value_or(kUnlimited);
    limits.max_length_bytes = settings.max_length_bytes.value_or(kUnlimited);
  }
  const broker::StreamRetention& retention = settings.retention;
  if (retention.max_age_ms >= 0) limits.max_age_ms = retention.max_age_ms;
  if (retention.max_length_bytes >= 0) limits.max_length_bytes = retention.max_length_bytes;
  limits.has_dead_letter_exchange = settings.dead_letter_exchange.has_value();
  limits.has_delivery_limit = settings.delivery_limit.has_value();
  return limits;
}

/// Neither broker reveals the exact ages and sizes of waiting messages, so only a limit on their
/// number leaves any capacity.
std::optional<StricterLimit> stricter_limit(const QueueLimits& source, const QueueLimits& target) {
  const bool loses_dead_letters =
      source.has_dead_letter_exchange && !target.has_dead_letter_exchange;
  const auto is_stricter = [&](std::int64_t QueueLimits::*limit) {
    return target.*limit < (loses_dead_letters ? kUnlimited : source.*limit);
  };
  const char* const rest = loses_dead_letters ? " and no dead-letter exchange" : "";
  if (target.expires_ms < source.expires_ms)
    return StricterLimit{fmt::format("expires {}", target.expires_ms)};
  if (target.max_age_ms < source.max_age_ms)
    return StricterLimit{fmt::format("max-age {}s", target.max_age_ms / 1000)};
  if (is_stricter(&QueueLimits::ttl_ms))
    return StricterLimit{fmt::format("message-ttl {}{}", target.ttl_ms, rest)};
  if (is_stricter(&QueueLimits::max_length_bytes))
    return StricterLimit{fmt::format("max-length-bytes {}{}", target.max_length_bytes, rest)};
  if (is_stricter(&QueueLimits::max_length))
    return StricterLimit{fmt::format("max-length {}{}", target.max_length, rest),
                         target.max_length};
  return std::nullopt;
}

ExportedPolicies::ExportedPolicies(Broker broker, const json::object& document)
    : broker_(broker),
      level_(broker::level_of_document(document).value_or(metadata::CompatLevel::v3_10)) {
  add(document);
}

void ExportedPolicies::add(const json::object& document) {
  index_.clear();
  const auto put = [this](const metadata::PolicyDef& policy) {
    metadata::Vhost& vhost = vhosts_[policy.vhost];
    vhost.def.name = policy.vhost;
    (policy.is_operator ? vhost.operator_policies : vhost.policies)[policy.name] = policy;
  };
  for (const json::value& row : array_in(document, "policies"))
    put(policy_in(object_of(row), false));
  for (const json::value& row : array_in(document, "parameters"))
    if (text_in(object_of(row), "component") == "operator_policy")
      put(policy_in(object_of(row), true));
}

metadata::QueueDef ExportedPolicies::queue_of(const json::object& row) const {
  const json::object& arguments = object_in(row, "arguments");
  metadata::QueueDef queue;
  queue.vhost = text_in(row, "vhost");
  queue.name = text_in(row, "name");
  queue.level = level_;
  queue.type = metadata::parse_queue_type(arguments.contains("x-queue-type")
                                              ? text_in(arguments, "x-queue-type")
                                              : text_in(row, "type"))
                   .value_or(metadata::QueueType::classic);
  if (auto table = json_to_table(arguments)) queue.arguments = std::move(*table);
  return queue;
}

QueueLimits ExportedPolicies::apply(const metadata::QueueDef& queue,
                                    const broker::AppliedPolicies& policies) const {
  broker::QueueSettings settings = broker::effective_settings(queue, policies);
  // A quorum queue of RabbitMQ does not support this value, and uses the default instead.
  if (broker_ == Broker::rabbitmq && queue.type == metadata::QueueType::quorum &&
      settings.overflow == broker::Overflow::reject_publish_dlx)
    settings.overflow = broker::Overflow::drop_head;
  return limits_of(settings);
}

QueueLimits ExportedPolicies::limits(const json::object& queue) {
  const metadata::QueueDef def = queue_of(queue);
  const auto vhost = vhosts_.find(def.vhost);
  return apply(
      def, vhost == vhosts_.end() ? broker::AppliedPolicies() : index_.choose(vhost->second, def));
}

QueueLimits ExportedPolicies::limits(const json::object& queue, const json::object& policy) const {
  metadata::PolicyDef given;
  given.definition = known_policy_keys(policy, false);
  return apply(queue_of(queue), {&given, nullptr});
}

template <class Definition>
std::vector<broker::PolicyTie> ExportedPolicies::ties_of(const Definition& def) {
  const auto vhost = vhosts_.find(def.vhost);
  if (vhost == vhosts_.end()) return {};
  return index_.find_ties(vhost->second, def, index_.choose(vhost->second, def));
}

std::vector<broker::PolicyTie> ExportedPolicies::queue_ties(const json::object& queue) {
  return ties_of(queue_of(queue));
}

std::vector<broker::PolicyTie> ExportedPolicies::exchange_ties(const json::object& exchange) {
  metadata::ExchangeDef def;
  def.vhost = text_in(exchange, "vhost");
  def.name = text_in(exchange, "name");
  return ties_of(def);
}

}  // namespace warren::migration
