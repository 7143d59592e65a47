#include "node/control/views/setting_sources.h"

#include <algorithm>
#include <boost/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/table_json.h"
#include "cluster/metadata/argument_table.h"
#include "cluster/metadata/group_arguments.h"
#include "cluster/metadata/inert.h"
#include "node/broker/obeyed_settings.h"
#include "node/broker/oversight/queue_protection.h"
#include "node/broker/routing/holding.h"
#include "node/message/group_key.h"
#include "node/queues/logs/group_members.h"
#include "node/queues/logs/queue_groups.h"
#include "node/queues/queue/accounting/queue_watch.h"

namespace warren::server {

namespace json = boost::json;

namespace {

/// One value in the queue's arguments or in one of its policies.
struct GivenSetting {
  std::string setting, key;
  json::value value;
  const metadata::PolicyDef* policy;  ///< null for an argument
};

/// Several keys may stand for one setting.
std::string setting_of_key(std::string_view key) {
  if (key.starts_with("x-")) key.remove_prefix(2);
  if (key == "queue-master-locator") return "queue-leader-locator";
  const bool counts_copies =
      key.ends_with("group-size") || key == "initial-cluster-size" || key == "ha-mode";
  return std::string(counts_copies ? "replicas" : key);
}

/// Order: of equal values, the first is named as the source.
std::vector<GivenSetting> given_settings(const metadata::QueueDef& def,
                                         const broker::AppliedPolicies& policies) {
  std::vector<GivenSetting> all;
  for (const auto& entry : table_to_json(def.arguments)) {
    const std::string key(entry.key());
    const bool is_known =
        metadata::find_queue_argument(key) != nullptr && !ignores_argument(def, key);
    all.push_back({is_known ? setting_of_key(key) : "", key, entry.value(), nullptr});
  }
  for (const metadata::PolicyDef* policy : {policies.operator_policy, policies.policy})
    for (const auto& entry : broker::merge_policies(policy, nullptr))
      if (const std::string key(entry.key()); key != "ha-params")  // It is a part of ha-mode.
        all.push_back({setting_of_key(key), key, entry.value(), policy});
  return all;
}

template <class T>
json::value setting_or_null(const std::optional<T>& value) {
  return value ? json::value(*value) : json::value(nullptr);
}

json::value max_age_json(std::int64_t ms) {
  if (ms < 0) return nullptr;
  for (const auto& [size, unit] : {std::pair{86'400'000, "D"}, {3'600'000, "h"}, {60'000, "m"}})
    if (ms != 0 && ms % size == 0) return json::value(std::to_string(ms / size) + unit);
  return json::value(std::to_string(ms / 1000) + "s");
}

/// A whole number is shown without a fraction, as the policy has it.
json::value delivery_rate_json(double rate) {
  if (rate == 0) return nullptr;
  boost::system::error_code error;
  const auto whole = json::value(rate).to_number<std::int64_t>(error);
  return error ? json::value(rate) : json::value(whole);
}

const char* retry_type_name(const std::optional<broker::RetryWait>& retry) {
  if (!retry) return "disabled";
  if (retry->type == broker::RetryWait::Type::all) return "all";
  return retry->type == broker::RetryWait::Type::failed ? "failed" : "returned";
}

json::object message_settings(metadata::QueueType type, const broker::QueueSettings& settings) {
  json::object out;
  out["queue-type"] = metadata::queue_type_name(type);
  if (type == metadata::QueueType::stream) {
    const broker::StreamRetention& kept = settings.retention;
    out["max-age"] = max_age_json(kept.max_age_ms);
    out["max-length-bytes"] = nullptr;
    if (kept.max_length_bytes >= 0) out["max-length-bytes"] = kept.max_length_bytes;
    out["stream-max-segment-size-bytes"] = kept.segment_bytes;
    return out;
  }
  out["message-ttl"] = setting_or_null(settings.message_ttl_ms);
  out["expires"] = setting_or_null(settings.expires_ms);
  out["max-length"] = setting_or_null(settings.max_length);
  out["max-length-bytes"] = setting_or_null(settings.max_length_bytes);
  out["overflow"] = broker::overflow_name(settings.overflow);
  out["dead-letter-exchange"] = setting_or_null(settings.dead_letter_exchange);
  out["dead-letter-routing-key"] = setting_or_null(settings.dead_letter_routing_key);
  out["dead-letter-strategy"] =
      settings.dead_letter_at_least_once ? "at-least-once" : "at-most-once";
  if (type == metadata::QueueType::classic)
    out["max-priority"] = setting_or_null(settings.max_priority);
  out["delivery-limit"] = setting_or_null(settings.delivery_limit);
  out["single-active-consumer"] = settings.single_active;
  out["message-deduplication"] = settings.deduplicates;
  out["deduplication-window"] = nullptr;
  if (settings.deduplication_window_ms != 0)
    out["deduplication-window"] = settings.deduplication_window_ms;
  out["group-by"] = nullptr;
  out["group-window"] = nullptr;
  if (settings.grouping) {
    out["group-by"] = broker::group_by_text(settings.grouping->by);
    out["group-window"] = settings.grouping->window;
  }
  out["max-delivery-rate"] = delivery_rate_json(settings.pace.max_rate);
  out["max-unacked"] = nullptr;
  if (settings.pace.max_unacked != 0) out["max-unacked"] = settings.pace.max_unacked;
  out["requeue-to"] = settings.requeues_to_back ? "back" : "front";
  out["stuck-after"] = settings.stuck_after_ms.value_or(broker::kDefaultStuckAfterMs);
  out["delayed-retry-type"] = retry_type_name(settings.retry);
  out["delayed-retry-min"] = settings.retry ? json::value(settings.retry->min_ms) : json::value();
  out["delayed-retry-max"] = settings.retry ? json::value(settings.retry->max_ms) : json::value();
  return out;
}

void name_setting_source(json::object& row, const GivenSetting& given) {
  row["key"] = given.key;
  row["source"] = "argument";
  if (given.policy == nullptr) return;
  row["source"] = given.policy->is_operator ? "operator_policy" : "policy";
  row["policy"] = given.policy->name;
}

json::object unused_setting(const GivenSetting& given) {
  json::object row;
  row["value"] = given.value;
  name_setting_source(row, given);
  return row;
}

void erase_policy_key(metadata::PolicyDef& policy, std::string_view key) {
  json::object kept;
  // The other ha- keys are invalid without ha-mode, and so is group-window without group-by.
  for (const auto& entry : broker::merge_policies(&policy, nullptr))
    if (key == "ha-mode" ? !entry.key().starts_with("ha-") : entry.key() != key)
      kept[entry.key()] = entry.value();
  if (key == "group-by") kept.erase("group-window");
  policy.definition = json::serialize(kept);
}

class SettingSources {
 public:
  SettingSources(const App& app, const metadata::QueueDef& def)
      : broker_(app.broker()),
        defaults_(app.settings().queues),
        copies_(def.moves() ? app.queue_groups().members().planned_count(def) : 1),
        def_(def),
        policies_(broker_.policies_for(def)),
        given_(given_settings(def, policies_)) {
    // Each trial copies the arguments, and a client may have sent thousands of unknown ones.
    std::erase_if(def_.arguments.entries(), [](const auto& entry) {
      return metadata::find_queue_argument(entry.first) == nullptr;
    });
  }

  json::array rows() const {
    const json::object all = values(def_, policies_);
    json::array out;
    for (const auto& entry : all) out.push_back(row_of(std::string(entry.key()), entry.value()));
    for (const GivenSetting& given : given_) {
      if (all.contains(given.setting)) continue;
      json::object row{{"name", given.key}, {"value", nullptr}, {"source", "ignored"}};
      row["unused"].emplace_array().push_back(unused_setting(given));
      out.push_back(std::move(row));
    }
    return out;
  }

 private:
  json::object values(const metadata::QueueDef& def, const broker::AppliedPolicies& applied) const {
    const broker::QueueSettings settings = broker::obeyed_settings(broker_, def, applied);
    json::object out = message_settings(def.type, settings);
    if (settings.deduplicates)
      out["deduplication-header"] = broker::routing::key_header_of(def.arguments);
    const Millis timeout = broker::obeyed_consumer_timeout(broker_.catalogue(), def, settings,
                                                           broker_.options().consumer_timeout_ms);
    out["consumer-timeout"] = timeout == 0 ? json::value() : json::value(timeout);
    out["protected"] = broker::protecting_policy(def, applied) != nullptr;
    std::string locator = broker::queue_locator(def, applied);
    if (locator.empty()) locator = defaults_.leader_locator;
    if (!def.exclusive) out["queue-leader-locator"] = locator.empty() ? "client-local" : locator;
    for (const auto& entry : broker::merge_policies(applied.policy, applied.operator_policy))
      if (entry.key().starts_with("federation-")) out[entry.key()] = entry.value();
    if (!def.moves()) return out;
    const broker::CopyWishes wishes = broker::effective_copies(def, applied);
    out["replicas"] = wishes.on_all_nodes ? json::value("all") : setting_or_null(wishes.copies);
    out["member-placement-tag"] = nullptr;
    if (!wishes.placement_tag.empty()) out["member-placement-tag"] = wishes.placement_tag;
    const std::string& after =
        wishes.confirm_after.empty() ? defaults_.confirm_after : wishes.confirm_after;
    out["confirm-after"] = after == "all-disc" ? "all-disc" : "majority-disc";
    out["min-confirm-discs"] =
        wishes.min_confirm_discs != 0
            ? static_cast<std::int64_t>(wishes.min_confirm_discs)
            : std::min<std::int64_t>(defaults_.min_confirm_discs, std::max(copies_, 1U));
    return out;
  }

  /// The value that the queue would obey if only `kept`, which may be null, gave the setting.
  json::value value_with_only(const std::string& setting, const GivenSetting* kept) const {
    metadata::QueueDef def = def_;
    metadata::PolicyDef policy, operator_policy;
    broker::AppliedPolicies applied;
    if (policies_.policy != nullptr) applied.policy = &(policy = *policies_.policy);
    if (policies_.operator_policy != nullptr)
      applied.operator_policy = &(operator_policy = *policies_.operator_policy);
    for (const GivenSetting& given : given_) {
      if (given.setting != setting || &given == kept) continue;
      if (given.policy == nullptr)
        def.arguments.erase(given.key);
      else
        erase_policy_key(given.policy->is_operator ? operator_policy : policy, given.key);
    }
    json::object all = values(def, applied);
    return all[setting];
  }

  bool gives(const GivenSetting& given, const json::value& value) const {
    if (given.value == value) return true;
    return value_with_only(given.setting, &given) == value &&
           value_with_only(given.setting, nullptr) != value;
  }

  /// The source of a value that neither an argument nor a policy gives.
  const char* other_source(const std::string& setting, const json::value& value) const {
    const metadata::Catalogue& catalogue = broker_.catalogue();
    if (catalogue.cluster().site.passive() || metadata::is_inert(def_, catalogue)) {
      const auto active = message_settings(def_.type, broker::effective_settings(def_, policies_));
      if (active.contains(setting) && active.at(setting) != value) return "suspended";
    }
    if (setting == "replicas") return "placement";
    return setting == "max-age" && def_.kept_ms != 0 ? "command" : "default";
  }

  json::object row_of(const std::string& setting, json::value value) const {
    // Commands and the layout of the cluster also change the number of copies.
    if (setting == "replicas" && !value.is_string()) value = copies_;
    json::object row{{"name", setting}, {"value", value}};
    json::array unused;
    for (const GivenSetting& given : given_) {
      if (given.setting != setting) continue;
      if (!gives(given, value))
        unused.push_back(unused_setting(given));
      else if (!row.contains("source"))
        name_setting_source(row, given);
    }
    if (!row.contains("source")) row["source"] = other_source(setting, value);
    row["unused"] = std::move(unused);
    return row;
  }

  const broker::Broker& broker_;
  const config::QueueSettings& defaults_;
  const std::uint32_t copies_;
  metadata::QueueDef def_;
  const broker::AppliedPolicies policies_;
  const std::vector<GivenSetting> given_;
};

}  // namespace

json::array setting_sources(const App& app, const metadata::QueueDef& def) {
  return SettingSources(app, def).rows();
}

}  // namespace warren::server
