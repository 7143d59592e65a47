// The control methods of the checks and reports that came with RabbitMQ 3.13 and 4.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <numeric>
#include <vector>

#include "base/error_cause.h"
#include "base/json_text.h"
#include "base/text.h"
#include "cluster/metadata/walk.h"
#include "node/access/restrictions.h"
#include "node/control/admin.h"
#include "node/control/checks/restart_stream.h"

namespace warren::server {

namespace json = boost::json;

namespace {

void check_passed(const AdminCall& call, const std::string& message) {
  call.sink->done(json::object{{"message", message}});
}

void check_target_cluster_size(AdminCall& call) {
  const auto& members = call.broker().catalogue().members();
  const std::int64_t target = call.node.settings().cluster.size_hint;
  const std::int64_t online =
      std::max<std::int64_t>(1, std::ranges::count_if(members, [&call](const auto& member) {
                               return !call.broker().env().suspects(member.first);
                             }));
  const std::string& node = call.node.settings().node_name;
  if (online >= target)
    return check_passed(call, "Target cluster size has been reached on node " + node);
  call.sink->fail(
      Errc::unavailable,
      fmt::format("Target cluster size on node {} has not been reached: {} of {} nodes are online",
                  node, online, target));
}

void check_metadata_with_data(AdminCall& call) {
  const std::string store = "Metadata store on node " + call.node.settings().node_name;
  if (call.app == nullptr || call.broker().catalogue().vhosts().empty())
    return call.sink->fail(Errc::unavailable,
                           store + " reports to not yet have finished initialization");
  check_passed(call, store + " has completed its initialization");
}

void list_deprecated_features(AdminCall& call) {
  const access::Restrictions& restrictions = call.broker().options().access.restrictions;
  for (const auto& [name, description] : access::kDeprecatedFeatures) {
    if (call.flag("used") && !access::is_feature_used(name, call.broker().catalogue())) continue;
    call.sink->row({{"name", name},
                    {"desc", description},
                    {"deprecation_phase", "permitted_by_default"},
                    {"state", restrictions.permit(name) ? "permitted" : "denied"},
                    {"doc_url", ""},
                    {"provided_by", "rabbit"}});
  }
  call.sink->done(boost::json::object{});
}

void check_deprecated_features(AdminCall& call) {
  std::vector<std::string_view> used;
  for (const access::DeprecatedFeature& feature : access::kDeprecatedFeatures)
    if (access::is_feature_used(feature.name, call.broker().catalogue()))
      used.push_back(feature.name);
  if (used.empty()) return check_passed(call, "Cluster reported no deprecated features in use");
  for (const std::string_view name : used) call.sink->row({{"name", name}});
  call.sink->fail(Errc::conflict, fmt::format("Cluster reported deprecated features in use: {}",
                                              fmt::join(used, ", ")));
}

// ---- policies with the keys of mirrored queues --------------------------------------------------

std::vector<metadata::PolicyDef> mirroring_policies(const AdminCall& call) {
  std::vector<metadata::PolicyDef> found;
  for (const auto& [name, vhost] : call.broker().catalogue().vhosts())
    for (const auto* policies : {&vhost.policies, &vhost.operator_policies})
      for (const auto& [policy_name, policy] : *policies) {
        if (policy.definition.find("ha-mode") == std::string::npos) continue;
        const json::value definition = parsed_json(policy.definition);
        if (definition.is_object() && definition.get_object().contains("ha-mode"))
          found.push_back(policy);
      }
  return found;
}

template <bool is_operator>
void list_mirroring_policies(AdminCall& call) {
  for (const metadata::PolicyDef& policy : mirroring_policies(call))
    if (policy.is_operator == is_operator)
      call.sink->row({{"vhost", policy.vhost},
                      {"name", policy.name},
                      {"pattern", policy.pattern},
                      {"apply-to", policy.apply_to},
                      {"definition", policy.definition},
                      {"priority", policy.priority}});
  done(call);
}

void check_mirroring_policies(AdminCall& call) {
  std::string lines;
  for (const metadata::PolicyDef& policy : mirroring_policies(call))
    lines += fmt::format("\n{} {} in vhost {} enables classic queue mirroring",
                         policy.is_operator ? "Operator policy" : "Policy", one_line(policy.name),
                         one_line(policy.vhost));
  if (lines.empty())
    return check_passed(call, "Cluster reported no policies that enable classic queue mirroring");
  call.sink->fail(Errc::conflict,
                  "Cluster reported policies enabling classic queue mirroring" + lines,
                  Cause::several_lines);
}

/// A policy that has no other key is deleted.
void remove_mirroring_keys(AdminCall& call) {
  std::vector<metadata::Command> commands;
  for (metadata::PolicyDef& policy : mirroring_policies(call)) {
    const json::value definition = parsed_json(policy.definition);
    json::object rest;
    for (const auto& item : definition.get_object())
      if (!std::string_view(item.key()).starts_with("ha-")) rest[item.key()] = item.value();
    policy.definition = json::serialize(rest);
    if (rest.empty())
      commands.emplace_back(metadata::DeletePolicy{policy.vhost, policy.name, policy.is_operator});
    else
      commands.emplace_back(metadata::PutPolicy{std::move(policy)});
  }
  call.broker().apply_all(
      std::move(commands),
      [sink = call.sink](const Result<void>& result) {
        if (!result) return sink->fail(result.error());
        sink->done(json::object{});
      },
      call.sink->caller().for_events());
}

// ---- sizes of messages --------------------------------------------------------------------------

using SizeBuckets = decltype(broker::SizeCounts::counts);

SizeBuckets own_size_buckets(const AdminCall& call) {
  SizeBuckets sum{};
  for (const auto& [protocol, counts] : call.broker().totals.protocols)
    for (std::size_t i = 0; i < sum.size(); ++i) sum[i] += counts.sizes.counts[i];
  return sum;
}

/// Returns false if the answer has no counts.
bool add_size_buckets(SizeBuckets& sum, const transport::NodeAnswer& from) {
  const json::object* result = from.answer ? from.answer->result.if_object() : nullptr;
  const json::value* counts = result == nullptr ? nullptr : result->if_contains("counts");
  if (counts == nullptr || !counts->is_array() || counts->get_array().size() != sum.size())
    return false;
  boost::system::error_code wrong;
  for (std::size_t i = 0; i < sum.size() && !wrong; ++i)
    sum[i] += counts->get_array()[i].to_number<std::uint64_t>(wrong);
  return !wrong;
}

void show_size_buckets(transport::CallSink& sink, const SizeBuckets& sum) {
  static constexpr std::array kRanges{"0 B - 100 B",    "101 B - 1 KB",   "1 KB - 10 KB",
                                      "10 KB - 100 KB", "100 KB - 1 MB",  "1 MB - 10 MB",
                                      "10 MB - 50 MB",  "50 MB - 100 MB", "100 MB+"};
  static_assert(kRanges.size() == SizeBuckets().size());
  const auto total = static_cast<double>(std::accumulate(sum.begin(), sum.end(), std::uint64_t{0}));
  for (std::size_t i = 0; i < sum.size(); ++i)
    sink.row({{"Message Size", kRanges[i]},
              {"Count", sum[i]},
              {"Percentage",
               fmt::format("{:.2f}", 100 * static_cast<double>(sum[i]) / std::max(total, 1.0))}});
}

void message_size_stats(AdminCall& call) {
  const SizeBuckets own = own_size_buckets(call);
  if (call.flag("local_only"))
    return call.sink->done(json::object{{"counts", json::array(own.begin(), own.end())}});
  auto& cluster = call.node.cluster();
  cluster.ask_members(cluster.other_names(), "message_size_stats", {{"local_only", true}},
                      call.within(call.node.settings().cluster.status_timeout_ms),
                      [own, sink = call.sink](const std::vector<transport::NodeAnswer>& answers) {
                        SizeBuckets sum = own;
                        json::array warnings;
                        for (const transport::NodeAnswer& one : answers)
                          if (!add_size_buckets(sum, one))
                            warnings.emplace_back("the messages of node " + one.node_name +
                                                  " are left out, because it has not answered");
                        show_size_buckets(*sink, sum);
                        sink->done(json::object{{"warnings", std::move(warnings)}});
                      });
}

// ---- checkpoints --------------------------------------------------------------------------------

/// `silent` has the names of the nodes that have not written their checkpoints.
void show_checkpointed_queues(const AdminCall& call, const std::vector<std::string>& silent) {
  const std::string result =
      silent.empty() ? "ok" : fmt::format("error: no answer from {}", fmt::join(silent, ", "));
  if (silent.empty() && call.flag("errors_only")) return call.sink->done(json::object{});
  call.in_slices("force_checkpoint", [result, patterns = std::make_shared<access::Patterns>(),
                                      walk = metadata::VhostWalk<>(call.vhosts())](
                                         const AdminCall& again) mutable {
    return walk.some(
        again.broker().catalogue(), &metadata::Vhost::queues, 16,
        [&](const std::string& name, const auto& def) {
          if (def.type == metadata::QueueType::quorum &&
              patterns->matches(again.text("vhost_pattern", ".*"), def.vhost) &&
              patterns->matches(again.text("queue_pattern", ".*"), name))
            again.sink->row({{"vhost", def.vhost}, {"name", name}, {"result", result}});
        });
  });
}

/// Each node writes the checkpoints of all its copies. The patterns only choose the rows.
void force_checkpoint(AdminCall& call) {
  for (const char* key : {"vhost_pattern", "queue_pattern"})
    if (auto valid = access::check_pattern(call.text(key, ".*")); !valid)
      return call.sink->fail(valid.error());
  call.args["all_vhosts"] = true;
  call.app->group()->replica().write_checkpoints([call] {
    if (!call.goes_on()) return;
    if (call.flag("local_only")) return call.sink->done(json::object{});
    auto& cluster = call.node.cluster();
    cluster.ask_members(cluster.other_names(), "force_checkpoint", {{"local_only", true}},
                        call.within(60'000),
                        [call](const std::vector<transport::NodeAnswer>& answers) {
                          std::vector<std::string> silent;
                          for (const transport::NodeAnswer& one : answers)
                            if (!one.answer) silent.push_back(one.node_name);
                          if (call.goes_on()) show_checkpointed_queues(call, silent);
                        });
  });
}

}  // namespace

void add_check_methods(AdminTable& table) {
  table["list_deprecated_features"] = reading(Needs::app, list_deprecated_features);
  table["has_reached_target_cluster_size"] = reading(Needs::app, check_target_cluster_size);
  table["check_if_metadata_store_initialized_with_data"] =
      reading(Needs::nothing, check_metadata_with_data);
  table["check_if_any_deprecated_features_are_used"] =
      reading(Needs::app, check_deprecated_features);
  table["check_if_cluster_has_classic_queue_mirroring_policy"] =
      reading(Needs::app, check_mirroring_policies);
  table["list_policies_with_classic_queue_mirroring"] =
      reading(Needs::app, list_mirroring_policies<false>);
  table["list_operator_policies_with_classic_queue_mirroring"] =
      reading(Needs::app, list_mirroring_policies<true>);
  table["remove_classic_queue_mirroring_from_policies"] = {Needs::app, remove_mirroring_keys};
  table["message_size_stats"] = reading(Needs::app, message_size_stats);
  // A node has every virtual host once it has caught up with the metadata.
  table["reconcile_vhosts"] = reading(Needs::app, done, Awaits::catalogue);
  table["force_checkpoint"] = {Needs::app, force_checkpoint};
  table["restart_stream"] = {Needs::app_and_vhost, restart_stream};
}

}  // namespace warren::server
