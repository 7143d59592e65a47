#include <gmock/gmock.h>

#include <algorithm>
#include <set>

#include "base/plumbing/strings.h"
#include "tests/node/ctl/harness.h"

namespace warren::ctl {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

/// These commands remove no message, object, right or copy.
constexpr std::string_view kHarmlessCommands =
    "activate_stream_consumer add_member add_replica add_super_stream add_user alarms "
    "authenticate_user autocomplete cancel_sync_queue certificates cipher_suites "
    "clear_auth_backend_cache cluster_doctor command_line_arguments consume_event_stream decode "
    "decrypt_conf_value directories disable disable_auth_attempt_source_tracking "
    "disable_vhost_deletion_protection discover_peers empty_node enable "
    "enable_auth_attempt_source_tracking enable_feature_flag enable_vhost_deletion_protection "
    "encode encrypt_conf_value environment erlang_cookie_hash erlang_cookie_sources "
    "erlang_version eval eval_file exec explain export_definitions export_kept_messages "
    "failover_history force_checkpoint force_gc grow grow_to_count "
    "has_reached_target_cluster_size hash_password help hipe_compile is_booting is_enabled "
    "is_running list listeners log_location log_tail log_tail_stream maybe_stuck memory_breakdown "
    "message_size_stats node_health_check observer os_env pause_balancing pause_queue peek ping "
    "post_upgrade product_info rebalance reclaim_quorum_memory reconcile_vhosts remote_shell "
    "rename_cluster_node report reset_node_auth_attempt_metrics resolve_hostname resolver_info "
    "restart_federation_link restart_shovel restart_stream restart_vhost resume_balancing "
    "resume_listeners resume_queue retry_queue revive rotate_cookie rotate_logs "
    "runtime_thread_stats scrub server_version set set_balancing_rate set_cluster_name "
    "set_compat_level set_disk_free_limit set_log_level set_vm_memory_high_watermark start_app "
    "status suspend_listeners sync_queue tls_versions trace_off trace_on transfer_leadership "
    "update_cluster_nodes verdict version wait ";

bool has_own_dry_run(const Command& command) {
  return std::ranges::count(options_of(command), "dry-run", &OptionSpec::name) != 0;
}

bool only_reads_by_its_name(std::string_view name) {
  return name.starts_with("list_") || name.starts_with("check_") || name.starts_with("await_") ||
         name.ends_with("_status");
}

TEST(DryRunTable, EachCommandHasAPlanOrIsKnownToBeHarmless) {
  const std::vector<std::string> words = split_words(kHarmlessCommands, " ");
  const std::set<std::string, std::less<>> harmless(words.begin(), words.end());
  auto unused = harmless;
  for (const Command* command : all_commands()) {
    const bool is_harmless =
        only_reads_by_its_name(command->name) || harmless.contains(command->name);
    EXPECT_EQ(int{is_harmless} + int{command->plan != nullptr} + int{has_own_dry_run(*command)}, 1)
        << command->name << " needs a planner, its own dry run, or a place among the harmless";
    unused.erase(std::string(command->name));
  }
  EXPECT_THAT(unused, ::testing::IsEmpty());
}

class DryRunTest : public CtlTest {
 protected:
  void offer_queue(json::object row) {
    row.insert({{"name", "orders"}, {"vhost", "/"}});
    node_.on("list_queues", {.rows = {row}});
  }
};

TEST_F(DryRunTest, NoPlannerCallsTheMethodOfItsCommand) {
  offer_queue({{"type", "stream"}});
  node_.on("list_users", {.rows = {{{"user", "1"}}}});
  for (const char* method : {"request_plan", "list_vhosts", "list_connections", "cluster_probe"})
    node_.on(method);
  for (const Command* command : all_commands()) {
    if (command->plan == nullptr) continue;
    std::vector<std::string> words{std::string(command->name), "--dry-run"};
    words.resize(words.size() + arguments_of(*command).size(), "1");
    const Printed printed = run(words);
    EXPECT_EQ(printed.exit, 0) << command->name << printed.err;
    EXPECT_THAT(printed.out, HasSubstr("Dry run: nothing was done.")) << command->name;
    EXPECT_EQ(node_.args_of(method_of(*command)), json::object()) << command->name;
  }
}

TEST_F(DryRunTest, AHarmlessCommandSaysThatOnlyItsLineWasChecked) {
  EXPECT_THAT(run({"add_user", "u", "p", "--dry-run"}).out,
              HasSubstr("Only the command line was checked."));
  EXPECT_EQ(node_.call_count(), 0U);
}

TEST_F(DryRunTest, AnEstimateIsUnknown) {
  offer_queue({{"messages_ready", 0}, {"counts", "estimated"}});
  EXPECT_THAT(run({"purge_queue", "orders", "--dry-run"}).out,
              HasSubstr("Affected messages: unknown"));
}

TEST_F(DryRunTest, ANodeWithoutPlansGivesAWarningAndNoCount) {
  offer_queue({{"messages", 3}});
  const Printed printed = run({"delete_queue", "orders", "--dry-run"});
  EXPECT_EQ(printed.exit, 0);
  EXPECT_THAT(printed.err, HasSubstr("not all effects are known"));
  EXPECT_THAT(printed.out, Not(HasSubstr("Affected messages: 0")));
}

TEST_F(DryRunTest, ARefusalReplacesTheEffects) {
  offer_queue({{"messages_ready", 3}});
  const Printed printed = run({"delete_queue", "orders", "--if-empty", "--dry-run"});
  EXPECT_EQ(printed.out,
            "The command would fail: queue 'orders' in vhost '/' is not empty\n"
            "Dry run: nothing was done.\n");
}

}  // namespace
}  // namespace warren::ctl
