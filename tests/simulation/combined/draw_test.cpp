// Each row of the product's tables is drawn, or has a reason why it is not.
#include <gtest/gtest.h>

#include <boost/json/serialize.hpp>
#include <fstream>
#include <map>
#include <set>
#include <sstream>

#include "cluster/metadata/argument_table.h"
#include "node/broker/policies/policy_definition.h"
#include "node/broker/policies/policy_keys.h"
#include "node/broker/routing/exchange_types.h"
#include "node/control/admin.h"
#include "node/wire/amqp091/methods.h"
#include "tests/simulation/combined/operated_draw.h"
#include "tests/simulation/combined/queue_versions.h"
#include "tests/simulation/combined/run.h"

namespace warren::simulation::combined {
namespace {

using RowNames = std::set<std::string>;
using RowReasons = std::map<std::string, const char*>;

class DrawTest : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kSeeds = 1'000;

  static void for_each_plan(const std::function<void(const Plan&)>& visit) {
    for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
      World world(seed);
      visit(draw_plan(world.prng));
    }
  }

  static void expect_drawn_or_excused(const RowNames& rows, const RowNames& drawn,
                                      const RowReasons& reasons = {}) {
    for (const std::string& row : rows)
      EXPECT_NE(drawn.contains(row), reasons.contains(row))
          << row << " needs either a draw or a reason";
    for (const auto& [row, reason] : reasons)
      EXPECT_TRUE(rows.contains(row))
          << row << " is not in the table, so this is stale: " << reason;
  }

  using PlanFilter = std::function<bool(const Plan&)>;

  /// Runs suitable seeds without their faults, until the clients have sent each kind of request.
  static void expect_sent(const RowNames& rows, const RowReasons& reasons,
                          const std::function<RowNames(const History&)>& sent_in,
                          const PlanFilter& suits) {
    RowNames sent;
    for (std::uint64_t seed = 1, runs = 0;
         seed <= kSeeds && runs < 30 && sent.size() + reasons.size() < rows.size(); ++seed) {
      World world(seed);
      Plan plan = draw_plan(world.prng);
      if (!suits(plan)) continue;
      ++runs;
      plan.faults.clear();
      sent.merge(sent_in(run_plan(world, plan).history));
    }
    expect_drawn_or_excused(rows, sent, reasons);
  }

  /// The same for a protocol whose requests have numbers.
  template <class Number>
  static void expect_numbers_sent(const std::map<Number, std::string>& names,
                                  const RowReasons& reasons, std::set<Number> History::*numbers,
                                  const PlanFilter& suits) {
    RowNames rows;
    for (const auto& [number, name] : names) rows.insert(name);
    const auto sent_in = [&](const History& history) {
      RowNames sent;
      for (const Number number : history.*numbers)
        if (names.contains(number)) sent.insert(names.at(number));
      return sent;
    };
    expect_sent(rows, reasons, sent_in, suits);
  }
};

constexpr const char* kQueueDeduplication =
    "The checker does not know which repeated messages a queue refuses as duplicates.";

TEST_F(DrawTest, EachQueueArgumentIsDrawn) {
  RowNames rows, drawn;
  for (const metadata::QueueArgument& row : metadata::queue_arguments()) rows.emplace(row.name);
  for_each_plan([&drawn](const Plan& plan) {
    for (QueueId queue = 0; queue < plan.queues.size(); ++queue)
      for (const auto& [name, value] : queue_arguments(plan, queue)) drawn.emplace(name);
  });
  expect_drawn_or_excused(rows, drawn,
                          {{"x-message-deduplication", kQueueDeduplication},
                           {"x-deduplication-header", kQueueDeduplication}});
}

void add_policy_keys(const Plan& plan, bool is_operator, RowNames& drawn) {
  for (QueueId queue = 0; queue < plan.queues.size(); ++queue) {
    std::vector<Limits> all_limits = plan.plan_of(queue).policy_limits;
    all_limits.emplace_back();
    for (const Limits& limits : all_limits) {
      const boost::json::object policy = queue_policy(plan, queue, is_operator, limits);
      if (policy.empty()) continue;
      const std::string text = boost::json::serialize(policy);
      EXPECT_TRUE(broker::parse_policy_definition(text, is_operator)) << text;
      EXPECT_TRUE(broker::suits_queue_type(policy, declared_type(plan.queues[queue].type))) << text;
      for (const auto& [key, value] : policy) drawn.emplace(key);
    }
  }
}

constexpr const char* kOfProtection =
    "It only refuses purges and deletions, and does not act on messages.";

TEST_F(DrawTest, EachKeyOfAnOperatorPolicyIsDrawnInAValidOne) {
  RowNames rows, drawn;
  for (const metadata::PolicyKey* key : broker::policy_keys())
    if (key->operators != metadata::Operators::refused) rows.emplace(key->name);
  for_each_plan([&drawn](const Plan& plan) { add_policy_keys(plan, true, drawn); });
  expect_drawn_or_excused(rows, drawn, {{"protected", kOfProtection}});
}

TEST_F(DrawTest, EachPolicyKeyIsDrawnInAValidPolicy) {
  constexpr const char* kOfExchanges = "Exchanges get their settings only as arguments.";
  constexpr const char* kOfFederation =
      "The simulated nodes run a link for each upstream, without a policy.";
  RowNames rows, drawn;
  for (const metadata::PolicyKey* key : broker::policy_keys()) rows.emplace(key->name);
  for_each_plan([&drawn](const Plan& plan) { add_policy_keys(plan, false, drawn); });
  expect_drawn_or_excused(rows, drawn,
                          {{"x-message-deduplication", kQueueDeduplication},
                           {"alternate-exchange", kOfExchanges},
                           {"x-cache-size", kOfExchanges},
                           {"x-cache-ttl", kOfExchanges},
                           {"x-cache-persistence", kOfExchanges},
                           {"federation-upstream", kOfFederation},
                           {"federation-upstream-set", kOfFederation},
                           {"federation-upstream-pattern", kOfFederation},
                           {"protected", kOfProtection}});
}

TEST_F(DrawTest, EachExchangeTypeIsDrawn) {
  RowNames rows{"x-federation-upstream"}, drawn;
  for (const auto& type : broker::routing::exchange_types()) rows.emplace(type.name);
  for_each_plan([&drawn](const Plan& plan) {
    for (const Flow& flow : plan.flows) drawn.insert(flow.exchange_type);
  });
  expect_drawn_or_excused(rows, drawn);
}

TEST_F(DrawTest, EachQueueTypeIsDrawnAtEachCompatibilityLevel) {
  const auto row_name = [](metadata::QueueType type, metadata::CompatLevel level) {
    return fmt::format("{} at {}", queue_type_name(type), compat_level_name(level));
  };
  RowNames rows, drawn;
  for (const metadata::QueueType type : broker::kQueueTypes)
    for (int level = 0; level <= static_cast<int>(metadata::kNewestLevel); ++level)
      rows.insert(row_name(type, static_cast<metadata::CompatLevel>(level)));
  for_each_plan([&](const Plan& plan) {
    for (const Queue& queue : plan.queues)
      drawn.insert(row_name(declared_type(queue.type), plan.level));
  });
  expect_drawn_or_excused(rows, drawn);
}

/// The names of all methods that are not answers, by their ids. Only the header lists them.
std::map<amqp::MethodId, std::string> read_amqp_methods() {
  std::map<amqp::MethodId, std::string> methods;
  std::ifstream header(WARREN_SOURCE_DIR "/node/wire/amqp091/methods.h");
  std::string name;
  for (std::string word; header >> word;) {
    if (word == "struct") header >> name;
    if (!word.starts_with("method_id(") || name.ends_with("Ok")) continue;
    std::uint16_t method = 0;
    if (header >> method)
      methods[amqp::method_id(
          static_cast<std::uint16_t>(std::stoi(word.substr(word.find('(') + 1))), method)] = name;
  }
  return methods;
}

TEST_F(DrawTest, TheClientsSendEachRequestOfAmqp) {
  constexpr const char* kOfServer = "Only a server sends it.";
  constexpr const char* kNoMessages = "It does not act on messages.";
  constexpr const char* kOfRecovery =
      "A worker cannot tell which deliveries on their way it returns.";
  constexpr const char* kOfExchanges = "Only an operated run takes the route of an exchange away.";
  const RowReasons reasons{{"ConnectionStart", kOfServer},
                           {"ConnectionSecure", kOfServer},
                           {"ConnectionTune", kOfServer},
                           {"ConnectionBlocked", kOfServer},
                           {"ConnectionUnblocked", kOfServer},
                           {"BasicReturn", kOfServer},
                           {"BasicDeliver", kOfServer},
                           {"BasicGetEmpty", kOfServer},
                           {"ConnectionUpdateSecret", kNoMessages},
                           {"AccessRequest", kNoMessages},
                           {"ChannelFlow", kNoMessages},
                           {"BasicRecover", kOfRecovery},
                           {"BasicRecoverAsync", kOfRecovery},
                           {"ExchangeDelete", kOfExchanges},
                           {"ExchangeUnbind", kOfExchanges}};
  expect_numbers_sent(read_amqp_methods(), reasons, &History::amqp_methods,
                      [](const Plan&) { return true; });
}

std::string read_source(const std::string& path) {
  std::ifstream file(WARREN_SOURCE_DIR "/" + path);
  return {std::istreambuf_iterator<char>(file), {}};
}

/// The parts of the text that stand behind `opening`, each up to the next `closing`.
std::vector<std::string> texts_between(const std::string& text, const std::string& opening,
                                       char closing) {
  std::vector<std::string> found;
  for (std::size_t at = text.find(opening); at != std::string::npos; at = text.find(opening, at)) {
    at += opening.size();
    found.push_back(text.substr(at, text.find(closing, at) - at));
  }
  return found;
}

bool has_worker_with(const Plan& plan, Access access) {
  for (QueueId queue = 0; queue < plan.queues.size(); ++queue)
    if (std::ranges::count(plan.plan_of(queue).workers, access, &WorkerPlan::access) != 0)
      return true;
  return false;
}

TEST_F(DrawTest, TheClientsSendEachCommandOfStomp) {
  const std::string session = read_source("node/protocols/stomp/session.cpp");
  RowNames rows;
  for (const char* comparison : {"command == \"", "command != \""})
    for (const std::string& command : texts_between(session, comparison, '"')) rows.insert(command);
  ASSERT_TRUE(rows.contains("SEND"));
  expect_sent(
      rows, {}, [](const History& history) { return history.stomp_commands; },
      [](const Plan& plan) { return has_worker_with(plan, Access::stomp); });
}

TEST_F(DrawTest, TheClientsSendEachCommandOfTheStreamProtocol) {
  constexpr const char* kOfServer = "Only a server sends it.";
  constexpr const char* kNoMessages = "It does not act on messages.";
  constexpr const char* kOfSuperStreams =
      "The operator adds and deletes super streams, and their clients use AMQP 0-9-1.";
  const RowReasons reasons{
      {"publish_confirm", kOfServer},
      {"publish_error", kOfServer},
      {"deliver", kOfServer},
      {"metadata_update", kOfServer},
      {"metadata", kNoMessages},
      {"exchange_command_versions", kNoMessages},
      {"create_stream",
       "The owner of a stream declares it in AMQP 0-9-1, together with its bindings."},
      {"delete_stream", "A reader could not tell whether its offset belongs to the new stream."},
      {"route", kOfSuperStreams},
      {"partitions", kOfSuperStreams},
      {"create_super_stream", kOfSuperStreams},
      {"delete_super_stream", kOfSuperStreams}};
  std::map<std::uint16_t, std::string> keys;
  std::istringstream list(texts_between(read_source("node/wire/stream/commands.h"),
                                        "enum class Key : std::uint16_t {", '}')
                              .at(0));
  for (std::string name, rest; list >> name && std::getline(list, rest);)
    keys.emplace(keys.size() + 1, name.substr(0, name.find(',')));
  expect_numbers_sent(keys, reasons, &History::stream_keys, [](const Plan& plan) {
    return has_worker_with(plan, Access::stream_protocol);
  });
}

/// A row of the table has the method, the path, the rights and the handler, and may have more.
std::string handler_of(const std::string& route) {
  std::istringstream columns(route);
  std::string word;
  for (int n = 0; n < 4; ++n) columns >> word;
  return word.substr(0, word.find(','));
}

/// The handlers of the routes that change something or show messages.
RowNames read_http_handlers() {
  RowNames handlers;
  for (const std::string& route :
       texts_between(read_source("node/http/handlers/routes.cpp"), "{\"", '}')) {
    const auto has = [&route](const char* part) { return route.find(part) != std::string::npos; };
    if (!route.starts_with("GET") ||
        ((has("\"/queues/") || has("\"/exchanges/")) && (has("messages") || has("groups"))))
      handlers.insert(handler_of(route));
  }
  return handlers;
}

void add_drawn_methods(const Plan& plan, RowNames& drawn) {
  const auto add_if = [&drawn](bool is_drawn, const RowNames& methods) {
    if (is_drawn) drawn.insert(methods.begin(), methods.end());
  };
  const auto has_fault = [&plan](Fault::Kind kind) {
    return std::ranges::count(plan.faults, kind) != 0;
  };
  add_if(has_fault(Fault::Kind::stop), {"stop", "shutdown", "stop_app", "start_app"});
  add_if(has_fault(Fault::Kind::drain), {"drain", "revive", "drain_node", "revive_node"});
  add_if(has_fault(Fault::Kind::alarm), {"set_resource_alarm"});
  add_if(plan.brake >= Fault::Brake::stored_bytes,
         {"set_vhost_limits", "clear_vhost_limits", "put_vhost_limit", "delete_vhost_limit"});
  add_if(plan.empties_a_node, {"empty_node", "begin_emptying"});
  add_if(plan.alteration_seed != 0, {"alter_queue"});
  add_if(has_worker_with(plan, Access::http), {"get_messages"});
  add_if(plan.has_observer, {"browse_messages", "list_message_groups"});
  for (const Flow& flow : plan.flows) {
    add_if(flow.publishers.front().access == Access::http, {"publish"});
    add_if(!flow.exchange.empty(), {"put_exchange", "put_queue", "post_binding"});
    add_if(flow.discards == Discard::vhost, {"delete_vhost", "add_vhost", "put_vhost"});
    add_if(flow.discards == Discard::super_stream,
           {"delete_super_stream", "add_super_stream", "put_super_stream"});
    add_if(flow.discards == Discard::mqtt_session, {"delete_mqtt_session", "load_mqtt_state"});
    add_if(flow.discards == Discard::retained_messages, {"clear_retained_messages"});
    add_if(flow.discards == Discard::stored_offset, {"reset_offset"});
    add_if(flow.has_delay_operator, {"cancel_delayed_messages", "release_delayed_messages",
                                     "delayed_batch", "list_delayed_messages"});
    const auto has_chore = [&flow](Chore chore) {
      return std::ranges::count(flow.chores, chore) != 0;
    };
    add_if(has_chore(Chore::change_level), {"set_compat_level"});
    add_if(has_chore(Chore::trace), {"trace_on", "trace_off"});
    add_if(has_chore(Chore::change_retention), {"set_stream_retention_policy"});
    add_if(has_chore(Chore::delete_shovel),
           {"delete_shovel", "clear_parameter", "delete_parameter"});
    add_if(has_chore(Chore::restart_shovel), {"restart_shovel"});
    add_if(has_chore(Chore::restart_link), {"restart_federation_link"});
    add_if(has_chore(Chore::activate), {"activate_queue"});
    for (const QueuePlan& queue : flow.queues) {
      add_if(queue.returns != QueuePlan::Return::declared,
             {"import_definitions", "post_definitions"});
      add_if(std::ranges::count(queue.requests, Request::Kind::purge) != 0, {"purge_queue"});
      add_if(std::ranges::count(queue.requests, Request::Kind::delete_queue) != 0,
             {"delete_queue"});
      add_if(std::ranges::count(queue.requests, Request::Kind::unbind) != 0, {"delete_binding"});
      add_if(std::ranges::any_of(queue.workers, &WorkerPlan::deletes_letter_exchange),
             {"delete_exchange"});
      add_if(queue.is_paused, {"pause_queue", "resume_queue"});
      add_if(queue.failure != QueuePlan::Failure::never, {"fail_queue", "retry_queue"});
      add_if(queue.loses_messages_to_operator,
             {"move_messages", "send_back_dead_letters", "send_back_batch", "send_back_messages",
              "remove_messages"});
      add_if(!queue.policy_limits.empty(),
             queue.has_operator_policy
                 ? RowNames{"set_operator_policy", "clear_operator_policy", "put_operator_policy",
                            "delete_operator_policy"}
                 : RowNames{"set_policy", "clear_policy", "put_policy", "delete_policy"});
      add_if(plan.queues[queue.id].shovelled_to.has_value(), {"set_parameter", "put_parameter"});
    }
  }
}

RowReasons reasons_of_undrawn_methods() {
  const std::vector<std::pair<const char*, const char*>> groups{
      {"It does not act on messages.",
       "add_user put_user delete_user change_password clear_password set_user_tags "
       "set_user_limits clear_user_limits set_permissions set_permissions_globally "
       "clear_permissions set_topic_permissions clear_topic_permissions "
       "update_vhost_metadata set_vhost_tags enable_vhost_deletion_protection "
       "disable_vhost_deletion_protection enable_auth_attempt_source_tracking "
       "disable_auth_attempt_source_tracking clear_auth_backend_cache "
       "reset_node_auth_attempt_metrics set_env set_log_level rotate_logs plugins_changed "
       "reset_samples set_global_parameter clear_global_parameter set_cluster_name "
       "backup_started backup_finished backup_failed restore_started restore_finished "
       "restore_failed remove_classic_queue_mirroring_from_policies node_changed "
       "suspend_listeners resume_listeners enable_feature_flag "
       "log_in log_out reset_auth_attempts put_cluster_name queue_actions protect_vhost "
       "unprotect_vhost delete_users copy_permissions put_user_limit delete_user_limit "
       "put_permission delete_permission put_topic_permission delete_topic_permission "
       "preview_policy preview_operator_policy put_global_parameter delete_global_parameter"},
      {"Its effect on messages is that of a fault or an alarm, which the seeds draw.",
       "close_connection close_all_connections close_all_user_connections restart_vhost "
       "set_vm_memory_high_watermark set_disk_free_limit "
       "delete_connection delete_user_connections start_vhost"},
      {"It only combines imports, alterations, deletions and policies, which the seeds draw.",
       "apply_definitions put_definitions"},
      {"It reads one message as a listing does, and at most publishes a copy as the HTTP API does.",
       "download_message publish_copy"},
      {"It only moves copies or leaders, which policies and the balancer do here.",
       "add_member delete_member add_replica delete_replica grow grow_to_count shrink rebalance "
       "transfer_leadership post_upgrade restart_stream pause_balancing resume_balancing "
       "set_balancing_rate force_checkpoint put_balancing_rate cancel_emptying rebalance_queues "
       "add_copy delete_copy grow_replicas shrink_replicas move_leader"},
      {"The worlds of members, whole nodes and queues change the membership and repair copies.",
       "join_cluster member_join member_leave reset force_reset change_cluster_node_type "
       "update_cluster_nodes rename_cluster_node forget_cluster_node force_boot go_on_alone "
       "force_recover member_recover_copy member_salvage_copy repair_queue scrub copy_digests "
       "set_copy_aside"},
      {"It needs two clusters, as in the worlds of the standby and the migration.",
       "migrate standby_credential standby_follow standby_promote standby_switchover "
       "standby_detach"}};
  RowReasons reasons;
  for (const auto& [reason, methods] : groups) {
    std::istringstream names(methods);
    for (std::string name; names >> name;) reasons[name] = reason;
  }
  return reasons;
}

TEST_F(DrawTest, TheOperatedSeedsOfTheFullRunDrawEachSwitch) {
  const std::vector<Switch> switches = all_switches();
  RowNames rows, drawn;
  for (const Switch& row : switches) rows.insert(row.name());
  Prng prng(1);
  for (std::uint64_t seed = 1; seed <= seeds_for_all(switches); ++seed) {
    const Plan plan = draw_operated_plan(prng, seed, switches);
    for (const Flow& flow : plan.flows) drawn.insert(flow.switches.front());
  }
  expect_drawn_or_excused(rows, drawn);
}

TEST_F(DrawTest, EachWayBetweenQueuesHasASwitch) {
  RowNames rows, drawn;
  for (const broker::WayRow& row : broker::kTransferWays) rows.emplace(row.name);
  for (const Switch& row : all_switches())
    if (const auto way = row.transfer_way()) drawn.emplace(broker::row_of(*way).name);
  expect_drawn_or_excused(rows, drawn);
}

/// A handler that has the name of a control method shares its row.
TEST_F(DrawTest, EachControlMethodAndHttpRouteThatChangesSomethingIsDrawn) {
  RowNames rows = read_http_handlers(), drawn;
  for (const auto& [name, method] : server::admin_methods())
    if (method.effect != server::Effect::reads) rows.insert(name);
  for_each_plan([&drawn](const Plan& plan) { add_drawn_methods(plan, drawn); });
  Prng prng(1);
  for (std::uint64_t seed = 1; seed <= seeds_for_all(all_switches()); ++seed)
    add_drawn_methods(draw_operated_plan(prng, seed, all_switches()), drawn);
  expect_drawn_or_excused(rows, drawn, reasons_of_undrawn_methods());
}

}  // namespace
}  // namespace warren::simulation::combined
