// Feature flags: listing them, and switching them on when every member knows them.

#include "node/control/admin.h"
#include "node/control/admin_values.h"
#include "node/runtime/compat_level.h"

#include "cluster/membership/node_view.h"

namespace warren::server {

namespace json = boost::json;

namespace {

/// The flags of RabbitMQ 3.11 to 4.2. They guard RabbitMQ's own formats, so here they count as enabled.
constexpr std::string_view kLaterRabbitFlags[] = {
    "classic_queue_type_delivery_support", "delete_ra_cluster_mqtt_node", "detailed_queues_endpoint",
    "direct_exchange_routing_v2", "feature_flags_v2", "khepri_db", "listener_records_in_ets", "message_containers",
    "message_containers_deaths_v2", "mqtt_v5", "quorum_queue_non_voters", "rabbit_exchange_type_local_random",
    "rabbit_mqtt_qos0_queue", "rabbitmq_4.0.0", "rabbitmq_4.1.0", "rabbitmq_4.2.0", "restart_streams", "stream_filtering",
    "stream_sac_coordinator_unblock_group", "stream_single_active_consumer", "stream_update_config_command",
    "tracking_records_in_ets"};

using Told = std::function<void(std::vector<membership::FlagView> others, std::vector<std::string> silent)>;

/// What every other member knows; `silent`: who did not say.
void ask_others(AdminCall& call, Told told) {
  auto& cluster = call.node.cluster();
  cluster.ask_members(cluster.other_names(), "cluster_probe", {},
                      call.within(call.node.settings().cluster.status_timeout_ms),
                      [told = std::move(told)](const std::vector<transport::NodeAnswer>& answers) {
                        std::vector<membership::FlagView> others;
                        std::vector<std::string> silent;
                        for (const auto& one : answers) {
                          auto view = one.answer ? membership::view_from_json(one.answer->result)
                                                 : Result<membership::NodeView>(one.answer.error());
                          if (view && view->app_running) others.push_back(std::move(view->flags));
                          else silent.push_back(one.node_name);
                        }
                        told(std::move(others), std::move(silent));
                      });
}

void list_feature_flags(AdminCall& call) {
  ask_others(call, [&node = call.node, sink = call.sink](const auto& others, const auto&) {
    for (const auto& flag : feature_flags(node, others)) sink->row(flag.as_object());
    if (compat_level(node) >= metadata::CompatLevel::v4_2)
      for (const std::string_view name : kLaterRabbitFlags)
        sink->row({{"name", name}, {"state", "enabled"}, {"desc", "a flag of RabbitMQ, which changes nothing here"},
                   {"doc_url", ""}, {"stability", "required"}, {"provided_by", "rabbit"}});
    sink->done(json::object{});
  });
}

void enable_feature_flag(AdminCall& call) {
  if (std::ranges::count(kLaterRabbitFlags, call.text("name")) != 0) return done(call);
  const bool opt_in = call.flag("opt_in") || call.flag("experimental");
  ask_others(call, [&node = call.node, sink = call.sink, name = call.text("name"), opt_in](const auto& others,
                                                                                          const auto& silent) {
    auto flags = membership::flags_to_enable(release(), name, opt_in, node.cluster().flags(), others, silent);
    if (!flags) return sink->fail(flags.error());
    if (flags->empty()) return sink->done(json::object{});
    if (node.app() == nullptr) return sink->fail(Errc::unavailable, "the broker on this node is stopping");
    node.app()->broker().apply(metadata::PutCluster{{"", "", std::move(*flags)}}, [sink](const Result<void>& enabled) {
      enabled ? sink->done(json::object{}) : sink->fail(enabled.error());
    });
  });
}

void set_compat_level(AdminCall& call) {
  const auto level = metadata::parse_compat_level(call.text("level"));
  if (!level) return call.sink->fail(Errc::invalid_argument, "the level must be 3.10, 4.2 or 4.3");
  metadata::PutCluster put;
  put.def.choose_level(*level);
  const auto answer = [sink = call.sink](const Result<void>& result) {
    if (!result) return sink->fail(result.error());
    sink->done(json::object{});
  };
  call.broker().apply_all({std::move(put)}, answer, call.sink->caller().for_events());
}

}  // namespace

void add_flag_methods(AdminTable& table) {
  table["list_feature_flags"] = reading(Needs::app, list_feature_flags);
  table["set_compat_level"] = {Needs::app, set_compat_level};
  table["enable_feature_flag"] = {Needs::app, enable_feature_flag};
}

}  // namespace warren::server
