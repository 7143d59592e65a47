// Commands, exit codes, what is refused before any node is asked, and what happens when none
// answers.
#include <set>

#include "base/error_cause.h"
#include "base/plumbing/strings.h"
#include "node/ctl/invocation/help.h"
#include "node/ctl/invocation/parse.h"
#include "node/ctl/invocation/suggest.h"
#include "node/ctl/output/format.h"
#include "tests/node/ctl/harness.h"

namespace warren::ctl {
namespace {

using CommandTest = CtlTest;

void expect_has(const std::string& text, const std::string& part) {
  EXPECT_NE(text.find(part), std::string::npos) << "'" << part << "' is not in:\n" << text;
}

TEST_F(CommandTest, ThePageOfNotesAsTyped) {
  node_.on("add_user");
  node_.on("set_permissions");
  node_.on("set_user_tags");
  Printed printed = run({"add_user", "kevin", "kevin"});
  EXPECT_EQ(printed.exit, 0);
  expect_has(printed.out,
             "Adding user \"kevin\" ...\nDone. Don't forget to grant the user permissions");
  EXPECT_EQ(node_.args_of("add_user").at("password"), "kevin");
  printed = run({"set_permissions", "-p", "/", "kevin", ".*", ".*", ".*"});
  EXPECT_EQ(printed.exit, 0);
  EXPECT_EQ(printed.out, "Setting permissions for user \"kevin\" in vhost \"/\" ...\n");
  EXPECT_EQ(node_.args_of("set_permissions").at("configure"), ".*");
  printed = run({"set_user_tags", "kevin", "administrator"});
  EXPECT_EQ(printed.out, "Setting tags for user \"kevin\" to [administrator] ...\n");
  EXPECT_EQ(node_.args_of("set_user_tags").at("tags"), json::array{"administrator"});
  printed = run({"list_exchages"});
  EXPECT_EQ(printed.exit, 64);
  EXPECT_EQ(printed.err,
            "\nCommand 'list_exchages' not found. \nDid you mean 'list_exchanges'? \n\n");
  printed = run({"-detached"});
  EXPECT_EQ(printed.exit, 64);
  expect_has(printed.err, "rabbitmq-server -detached");
}

TEST_F(CommandTest, ClusterCommandsOfTheNotes) {
  for (const char* method : {"stop_app", "start_app", "join_cluster", "reset", "stop"})
    node_.on(method);
  EXPECT_EQ(run({"stop_app"}).out, "Stopping rabbit application on node rabbit@localhost ...\n");
  EXPECT_EQ(run({"start_app"}).out, "Starting node rabbit@localhost ...\n");
  EXPECT_EQ(run({"join_cluster", "--ram", "rabbit@centos7"}).out,
            "Clustering node rabbit@localhost with rabbit@centos7\n");
  EXPECT_EQ(node_.args_of("join_cluster").at("node"), "rabbit@centos7");
  EXPECT_EQ(node_.args_of("join_cluster").at("node_type"), "ram");
  EXPECT_EQ(run({"stop"}).out, "Stopping and halting node rabbit@localhost ...\n");
  EXPECT_EQ(run({"stop_app", "--legacy-output"}).out, "Stopping node rabbit@localhost ...\n");
}

TEST_F(CommandTest, AVhostOptionIsNeverIgnoredSilently) {
  const std::vector<std::vector<std::string>> refused{
      {"import_definitions", "file"}, {"force_recover"}, {"rebalance", "all"},
      {"delete_user", "u"},           {"standby", "promote"}, {"migrate", "discard"}};
  for (std::vector<std::string> words : refused) {
    words.insert(words.end(), {"-p", "staging"});
    const Printed printed = run(words);
    EXPECT_EQ(printed.exit, 64) << words.front();
    expect_has(printed.err, "has no option --vhost");
  }
  node_.on("set_user_tags");
  node_.on("clear_permissions");
  const Printed printed = run({"set_user_tags", "-p", "staging", "u"});
  EXPECT_EQ(printed.exit, 0);
  expect_has(printed.err, "--vhost has no effect");
  EXPECT_EQ(run({"clear_permissions", "-p", "staging", "u"}).err, "");
}

struct ErrorCase {
  std::vector<std::string> args;
  Errc code;
  std::string text;
  int exit;
  Cause cause{};
};

TEST_F(CommandTest, ExitCodes) {
  const std::vector<ErrorCase> cases{
      {{"add_user", "u", "p"}, Errc::already_exists, "User \"u\" already exists", 70},
      {{"delete_user", "u"}, Errc::not_found, "User \"u\" does not exist", 67, Cause::no_such_user},
      {{"authenticate_user", "u", "p"},
       Errc::unauthenticated,
       "Error: failed to authenticate user \"u\"",
       65},
      {{"delete_vhost", "v"}, Errc::not_found, "Virtual host 'v' does not exist", 65, Cause::no_such_vhost},
      {{"set_permissions", "-p", "v", "u", "a", "b", "c"},
       Errc::not_found,
       "Virtual host 'v' does not exist",
       69, Cause::no_such_vhost},
      {{"set_permissions", "u", "a", "b", "c"}, Errc::not_found, "User \"u\" does not exist", 67, Cause::no_such_user},
      {{"set_topic_permissions", "u", "x", "(", "c"}, Errc::invalid_argument, "bad pattern", 69},
      {{"clear_permissions", "-p", "v", "u"},
       Errc::not_found,
       "Virtual host 'v' does not exist",
       69, Cause::no_such_vhost},
      {{"set_user_limits", "u", "{\"x\":1}"}, Errc::invalid_argument, "unknown user limit", 69},
      {{"set_vhost_limits", "{\"x\":1}"}, Errc::invalid_argument, "unknown vhost limit", 69},
      {{"set_policy", "-p", "v", "p", "^a", "{}"},
       Errc::not_found,
       "Virtual host 'v' does not exist",
       65, Cause::no_such_vhost},
      {{"delete_queue", "q"}, Errc::not_found, "Queue not found", 64},
      {{"delete_queue", "q"}, Errc::conflict, "Queue is in use", 64, Cause::in_use},
      {{"purge_queue", "q"}, Errc::not_found, "not_found", 69},
      {{"set_policy", "p", "^a", "{}"}, Errc::invalid_argument, "Validation failed", 69, Cause::validation_failed},
      {{"join_cluster", "rabbit@b"},
       Errc::conflict,
       "already_member: the node is already a member",
       69},
      {{"join_cluster", "rabbit@a"},
       Errc::conflict,
       "cannot_cluster_node_with_itself: rabbit@a",
       70, Cause::join_to_itself},
      {{"list_queues"}, Errc::timeout, "timed out", 75},
      {{"start_app"}, Errc::unavailable, "cannot", 69},
      {{"start_app"}, Errc::internal, "broken", 70},
      {{"reset"}, Errc::unsupported, "not yet", 64},
      {{"change_cluster_node_type", "ram"}, Errc::conflict, "not_clustered: alone", 69},
  };
  for (const ErrorCase& one : cases) {
    Canned canned;
    canned.error = make_error(one.code, one.text, one.cause);
    node_.on(one.args[0], canned);
    const Printed printed = run(one.args);
    EXPECT_EQ(printed.exit, one.exit) << one.args[0] << ": " << one.text;
    expect_has(printed.err, "Error:\n" + one.text + "\n");
  }
}

TEST_F(CommandTest, UsageErrorsAskNobody) {
  const std::vector<std::pair<std::vector<std::string>, std::string>> cases{
      {{"add_vhost"},
       "Error (argument validation): not enough arguments.\nArguments given:\n\tadd_vhost"},
      {{"add_vhost", "a", "b", "c"}, "too many arguments."},
      {{"list_queues", "--frob"}, "Invalid options for this command:\n--frob : "},
      {{"list_queues", "-t", "soon"}, "-t : soon"},
      {{"list_queues", "--formatter", "xml"}, "--formatter : xml"},
      {{"set_policy", "a", "b", "{}", "--priority", "high"}, "--priority : high"},
      {{"set_vm_memory_high_watermark", "absolute"}, "not enough arguments."},
      {{"status", "--unit", "furlong"}, "unit 'furlong' is not supported"},
      {{"list_queues", "--node"}, "a value is missing"},
  };
  for (const auto& [args, text] : cases) {
    const Printed printed = run(args);
    EXPECT_EQ(printed.exit, 64) << args[0];
    expect_has(printed.err, text);
    expect_has(printed.err, "rabbitmqctl [--node <node>]");
    EXPECT_EQ(printed.out, "");
  }
  EXPECT_EQ(run({}).exit, 64);
  // An argument that is there and makes no sense: RabbitMQ 3.10.8 ends with 65.
  const std::vector<std::pair<std::vector<std::string>, std::string>> bad{
      {{"change_cluster_node_type", "tape"}, "must be either disc or ram"},
      {{"set_vm_memory_high_watermark", "2"}, "between 0.0 and 1.0"},
      {{"set_vm_memory_high_watermark", "absolute", "much"}, "absolute needs a size"},
      {{"set_disk_free_limit", "much"}, "a size is needed"},
      {{"await_online_nodes", "many"}, "must be a whole number"},
  };
  for (const auto& [args, text] : bad) {
    const Printed printed = run(args);
    EXPECT_EQ(printed.exit, 65) << args[0];
    expect_has(printed.err, "Error (argument validation): Bad argument: ");
    expect_has(printed.err, text);
  }
  EXPECT_EQ(node_.call_count(), 0u);
}

TEST_F(CommandTest, JsonArgumentsAreCheckedHere) {
  const Printed printed = run({"set_policy", "p", "^a", "not json"});
  EXPECT_EQ(printed.exit, 69);
  EXPECT_EQ(printed.out,
            "Setting policy \"p\" for pattern \"^a\" to \"not json\" with priority \"0\" for vhost "
            "\"/\" ...\n");
  expect_has(printed.err, "JSON decoding error");
  node_.on("set_policy");
  EXPECT_EQ(run({"set_policy", "p1", "^h", "{\"max-length\":5}", "--priority", "3"}).out,
            "Setting policy \"p1\" for pattern \"^h\" to \"{\"max-length\":5}\" with priority "
            "\"3\" for vhost \"/\" ...\n");
  const json::object args = node_.args_of("set_policy");
  EXPECT_EQ(args.at("definition"), (json::object{{"max-length", 5}}));
  EXPECT_EQ(args.at("priority"), 3);
  EXPECT_EQ(args.at("apply_to"), "all");
  EXPECT_FALSE(args.contains("definition_text"));
}

TEST_F(CommandTest, ResultsAreSaidToSilentScriptsAndAdviceIsNot) {
  for (const char* method : {"add_user", "trace_on", "set_user_tags"}) node_.on(method);
  EXPECT_EQ(run({"add_user", "u", "p", "-q"}).out, "");
  EXPECT_EQ(run({"trace_on", "-s"}).out, "Trace enabled for vhost /\n");
  EXPECT_EQ(run({"trace_on", "--formatter", "json"}).out,
            "{\"node\":\"rabbit@localhost\",\"result\":\"ok\","
            "\"value\":\"Trace enabled for vhost /\"}\n");
  EXPECT_EQ(run({"set_user_tags", "u", "--formatter", "json"}).out,
            "{\"node\":\"rabbit@localhost\",\"result\":\"ok\"}\n");
}

TEST_F(CommandTest, BannersSayWhatIsCleared) {
  for (const char* method : {"clear_user_limits", "clear_topic_permissions"}) node_.on(method);
  EXPECT_EQ(run({"clear_user_limits", "u", "all"}).out,
            "Clearing all limits for user \"u\" ...\n");
  EXPECT_EQ(run({"clear_user_limits", "u", "max-channels"}).out,
            "Clearing \"max-channels\" limit for user \"u\" ...\n");
  EXPECT_EQ(run({"clear_topic_permissions", "u", "x"}).out,
            "Clearing topic permissions on \"x\" for user \"u\" in vhost \"/\" ...\n");
  EXPECT_EQ(run({"clear_topic_permissions", "u"}).out,
            "Clearing topic permissions for user \"u\" in vhost \"/\" ...\n");
}

TEST_F(CommandTest, AStoppedAppIsToldAsUsersKnowIt) {
  Canned canned;
  canned.error = make_error(Errc::unavailable, "app_not_running: the broker is stopped", Cause::app_not_running);
  node_.on("list_queues", canned);
  Printed printed = run({"list_queues"});
  EXPECT_EQ(printed.exit, 64);
  EXPECT_EQ(printed.out, "");
  expect_has(printed.err,
             "Error: this command requires the 'rabbit' app to be running on the target node. "
             "Start it with "
             "'rabbitmqctl start_app'.\nArguments given:\n\tlist_queues");
  node_.on("delete_queue", canned);
  EXPECT_EQ(run({"delete_queue", "q"}).out, "") << "the refusal stands alone";
  canned.error = make_error(Errc::conflict, "app_running: stop it", Cause::app_running);
  node_.on("join_cluster", canned);
  printed = run({"join_cluster", "rabbit@b"});
  EXPECT_EQ(printed.exit, 64);
  expect_has(printed.err,
             "requires the 'rabbit' app to be stopped on the target node. Stop it with "
             "'rabbitmqctl stop_app'.");
}

TEST_F(CommandTest, PasswordsComeFromTheInputWhenNotGiven) {
  node_.on("add_user");
  input_ = "s3cret\n";
  EXPECT_EQ(run({"add_user", "u"}).exit, 0);
  EXPECT_EQ(node_.args_of("add_user").at("password"), "s3cret");
  input_ = "";
  const Printed printed = run({"add_user", "u"});
  EXPECT_EQ(printed.exit, 70);
  expect_has(printed.err, "Password is not provided via argument or stdin");
  input_ = "hash==\n";
  EXPECT_EQ(run({"add_user", "u", "--pre-hashed-password"}).exit, 0);
  EXPECT_EQ(node_.args_of("add_user").at("password_hash"), "hash==");
  EXPECT_FALSE(node_.args_of("add_user").contains("password"));
}

TEST_F(CommandTest, OptionsStandAnywhere) {
  node_.on("delete_queue");
  for (const std::vector<std::string>& args :
       std::vector<std::vector<std::string>>{{"-p", "v", "--if-empty", "delete_queue", "q"},
                                             {"delete_queue", "--if_empty", "q", "--vhost=v"},
                                             {"delete_queue", "q", "-e", "-p", "v", "-q"},
                                             {"-qp", "v", "delete_queue", "q", "--if-empty"},
                                             {"delete_queue", "-pv", "-e", "--", "q"}}) {
    const Printed printed = run(args);
    EXPECT_EQ(printed.exit, 0) << printed.err;
    EXPECT_EQ(node_.args_of("delete_queue").at("vhost"), "v");
    EXPECT_EQ(node_.args_of("delete_queue").at("if_empty"), true);
    EXPECT_EQ(node_.args_of("delete_queue").at("name"), "q");
  }
  EXPECT_EQ(run({"delete_queue", "q", "--if-unused"}).out,
            "Deleting queue 'q' on vhost '/' if queue is unused ...\n"
            "Queue was successfully deleted with 0 ready messages\n");
  Canned closed;
  closed.result = json::object{{"closed", 3}};
  node_.on("close_all_connections", closed);
  EXPECT_EQ(run({"close_all_connections", "--limit", "3", "why"}).out,
            "Closing 3 connections in vhost /, reason: why...\nClosed 3 connections\n");
  closed.result = json::object{{"closed", 0}};
  node_.on("close_connection", closed);
  EXPECT_EQ(run({"close_connection", "<rabbit@localhost.1.2.3>", "why"}).exit, 0);
  EXPECT_EQ(run({"close_connection", "1234", "why"}).exit, 69);
}

TEST_F(CommandTest, DryRunDoesNothing) {
  EXPECT_EQ(run({"add_user", "u", "p", "--dry-run"}).exit, 0);
  EXPECT_EQ(run({"add_user", "--dry-run"}).exit, 64);
  EXPECT_EQ(node_.call_count(), 0u);
}

TEST_F(CommandTest, ErlangIsRefusedButTheUsualQuestionIsAnswered) {
  Printed printed = run({"eval", "rabbit:stop()."});
  EXPECT_EQ(printed.exit, 64);
  expect_has(printed.err, "not supported by this server");
  EXPECT_EQ(run({"remote_shell"}, kDiagnostics).exit, 64);
  Canned canned;
  canned.result = json::object{{"running_nodes", {"rabbit@localhost", "rabbit@node-1"}}};
  node_.on("cluster_status", canned);
  EXPECT_EQ(run({"eval", "rabbit_nodes:all_running()."}).out,
            "[rabbit@localhost,'rabbit@node-1']\n");
}

TEST_F(CommandTest, WhoIsInTheClusterIsAnsweredToTheCallsOfErlang) {
  Canned canned;
  canned.result = json::object{{"disk_nodes", {"rabbit@localhost", "rabbit@node-1"}},
                               {"ram_nodes", {"rabbit@ram"}},
                               {"running_nodes", {"rabbit@localhost"}}};
  node_.on("cluster_status", canned);
  EXPECT_EQ(run({"eval", "node()."}).out, "rabbit@localhost\n");
  EXPECT_EQ(run({"eval", "rabbit_mnesia:cluster_nodes(all)."}).out, "[rabbit@localhost,'rabbit@node-1',rabbit@ram]\n");
  EXPECT_EQ(run({"eval", "rabbit_mnesia:cluster_nodes(running)."}).out, "[rabbit@localhost]\n");
  EXPECT_EQ(run({"eval", "rabbit_mnesia:is_clustered()."}).out, "true\n");
  EXPECT_EQ(run({"eval", "rabbit_nodes:is_running(node(), rabbit)."}).out, "true\n");
  EXPECT_EQ(run({"eval", "rabbit_nodes:is_running('rabbit@node-1', rabbit)."}).out, "false\n");
}

TEST_F(CommandTest, PuppetFindsOutWhetherAPasswordIsRight) {
  const std::string question =
      R"erl(rabbit_access_control:check_user_pass_login(list_to_binary("u"), list_to_binary("p(\"1\")")).)erl";
  Canned users;
  users.rows = {{{"user", "u"}, {"tags", {"administrator"}}}};
  node_.on("list_users", users);
  node_.on("authenticate_user");
  EXPECT_EQ(run({"eval", question}).out,
            "{ok,{user,<<\"u\">>,[administrator],[{rabbit_auth_backend_internal,none}]}}\n");
  EXPECT_EQ(node_.args_of("authenticate_user").at("username"), "u");
  EXPECT_EQ(node_.args_of("authenticate_user").at("password"), "p(\"1\")");
  Canned wrong;
  wrong.error = make_error(Errc::unauthenticated, "invalid credentials");
  node_.on("authenticate_user", wrong);
  const Printed refused = run({"eval", question});
  EXPECT_EQ(refused.exit, 0) << refused.err;
  EXPECT_EQ(refused.out, "{refused,<<\"u\">>,\"user '~s' - invalid credentials\",[<<\"u\">>]}\n");
}

TEST_F(CommandTest, AlarmsAreRaisedByTheCallsOfErlang) {
  node_.on("set_resource_alarm", Canned{});
  EXPECT_EQ(run({"eval", "rabbit_alarm:set_alarm({{resource_limit, disk, node()}, []})."}).out, "ok\n");
  EXPECT_EQ(run({"eval", "rabbit_alarm:clear_alarm({resource_limit, disk, node()})."}).out, "ok\n");
  EXPECT_EQ(run({"eval", "rabbit_alarm:clear_alarm({resource_limit, disk, other@host})."}).exit, 64);
  EXPECT_EQ(run({"eval", "rabbit_alarm:clear_alarm({resource_limit, disk"}).exit, 64);
}

TEST_F(CommandTest, SettingsAreChangedByTheCallsOfErlang) {
  node_.on("set_env", Canned{});
  EXPECT_EQ(run({"eval", "application:set_env(rabbit, consumer_timeout, 36000000)."}).out, "ok\n");
  EXPECT_EQ(node_.args_of("set_env").at("name"), "consumer_timeout");
  EXPECT_EQ(node_.args_of("set_env").at("value"), "36000000");
  EXPECT_EQ(run({"eval", "application:set_env(rabbit, loopback_users, [<<\"guest\">>])"}).exit, 0);
  EXPECT_EQ(node_.args_of("set_env").at("value"), "[<<\"guest\">>]");
  EXPECT_EQ(run({"eval", "application:set_env(kernel, net_ticktime, 5)."}).exit, 64);
  Canned canned;
  canned.result = json::object{{"settings", {{{"key", "channel_max"}, {"value", "7"}}, {{"key", "log.dir"}, {"value", "/a b"}}}}};
  node_.on("environment", canned);
  EXPECT_EQ(run({"eval", "application:get_env(rabbit, channel_max)."}).out, "{ok,7}\n");
  EXPECT_EQ(run({"eval", "application:get_env(rabbit, 'log.dir')."}).out, "{ok,<<\"/a b\">>}\n");
  EXPECT_EQ(run({"eval", "application:get_env(rabbit, nothing)."}).out, "undefined\n");
}

TEST_F(CommandTest, MessagesAndWarningsOfTheNodeArePrinted) {
  Canned canned;
  canned.result = json::object{{"message", "The node is already a member"},
                               {"warnings", {"two disc nodes survive no loss"}}};
  node_.on("join_cluster", canned);
  const Printed printed = run({"join_cluster", "rabbit@b"});
  expect_has(printed.out, "The node is already a member\n");
  EXPECT_EQ(printed.err, "Warning: two disc nodes survive no loss\n");
}

TEST_F(CommandTest, HealthChecks) {
  Canned yes;
  yes.result = json::object{{"result", true}};
  Canned no;
  no.result = json::object{{"result", false}};
  node_.on("is_running", yes);
  EXPECT_EQ(run({"check_running"}, kDiagnostics).out,
            "Checking if RabbitMQ is running on node rabbit@localhost ...\n"
            "RabbitMQ on node rabbit@localhost is fully booted and running\n");
  node_.on("is_running", no);
  Printed printed = run({"check_running"}, kDiagnostics);
  EXPECT_EQ(printed.exit, 69);
  expect_has(printed.err, "is not running or has not fully booted yet");
  node_.on("ping");
  expect_has(run({"ping"}, kDiagnostics).out, "Ping succeeded\n");
  Canned alarms;
  alarms.result = json::object{
      {"alarms", json::array{json::object{{"resource", "memory"}, {"node", "rabbit@b"}}}},
      {"local", json::array{}}};
  node_.on("alarms", alarms);
  printed = run({"check_local_alarms"}, kDiagnostics);
  EXPECT_EQ(printed.exit, 64) << "a stopped broker is not healthy";
  expect_has(printed.err, "requires the 'rabbit' app to be running");
  EXPECT_EQ(run({"alarms"}, kDiagnostics).exit, 0);
  EXPECT_EQ(run({"is_running"}, kDiagnostics).exit, 0) << "a question, no check";
  node_.on("is_running", yes);
  EXPECT_EQ(run({"check_local_alarms"}, kDiagnostics).exit, 0);
  printed = run({"check_alarms"}, kDiagnostics);
  EXPECT_EQ(printed.exit, 69);
  expect_has(printed.err, "Memory alarm on node rabbit@b");
}

TEST_F(CommandTest, ListenersAndTheirPortsAreChecked) {
  const int open = server_->port();
  Canned canned;
  canned.result = json::object{{"listeners", json::array{json::object{{"node", "rabbit@localhost"},
                                                                      {"interface", "127.0.0.1"},
                                                                      {"port", open},
                                                                      {"protocol", "clustering"},
                                                                      {"purpose", "x"}}}}};
  node_.on("listeners", canned);
  Canned running;
  running.result = json::object{{"result", true}};
  node_.on("is_running", running);
  Printed printed = run({"check_port_connectivity"}, kDiagnostics);
  EXPECT_EQ(printed.exit, 0) << printed.err;
  expect_has(printed.out, "Successfully connected to ports " + std::to_string(open) + " on node");
  EXPECT_EQ(run({"check_port_listener", std::to_string(open)}, kDiagnostics).exit, 0);
  printed = run({"check_port_listener", "9"}, kDiagnostics);
  EXPECT_EQ(printed.exit, 69);
  expect_has(printed.err,
             "No listener for port 9 is active on node rabbit@localhost. Found listeners that use "
             "the following ports: " +
                 std::to_string(open));
  EXPECT_EQ(run({"check_protocol_listener", "clustering"}, kDiagnostics).exit, 0);
  EXPECT_EQ(run({"check_protocol_listener", "mqtt"}, kDiagnostics).exit, 69);
  canned.result.at("listeners").at(0).as_object()["protocol"] = "amqp";
  node_.on("listeners", canned);
  for (const char* name : {"amqp", "AMQP", "amqp091", "amqp0-9-1", "amqp1.0"})
    EXPECT_EQ(run({"check_protocol_listener", name}, kDiagnostics).exit, 0) << name;
  EXPECT_EQ(run({"check_protocol_listener", "amqps"}, kDiagnostics).exit, 69);
}

TEST_F(CommandTest, AWrongCookieIsExplained) {
  const Printed printed = run({"list_queues", "--erlang-cookie", "ANOTHERCOOKIEENTIRELY"});
  EXPECT_EQ(printed.exit, 69);
  expect_has(printed.err, "Error: unable to perform an operation on node 'rabbit@localhost'.");
  expect_has(printed.err, "DIAGNOSTICS\n===========\n\nattempted to contact: [rabbit@localhost]");
  expect_has(printed.err, transport::cookie_of("ANOTHERCOOKIEENTIRELY").fingerprint());
  EXPECT_EQ(printed.err.find(transport::cookie_of("COOKIECOOKIECOOKIE12").fingerprint()), std::string::npos);
  expect_has(printed.err, "suggestion: put the same cookie in both files (mode 400)");
  EXPECT_EQ(printed.err.find("ANOTHERCOOKIEENTIRELY"), std::string::npos);
  EXPECT_EQ(node_.call_count(), 0u);
}

TEST_F(CommandTest, ACookieFileWithAWideModeIsRefused) {
  ::chmod(cookie_file_.c_str(), 0640);
  const Printed printed = run({"list_queues"});
  EXPECT_EQ(printed.exit, 78);
  expect_has(printed.err, "chmod 400 " + cookie_file_);
  EXPECT_EQ(run({"erlang_cookie_sources"}, kDiagnostics).exit, 78);
}

TEST_F(CommandTest, AnUnreachableNodeGetsTheDiagnosticsBlock) {
  env_["RABBITMQ_NODENAME"] = "hare@localhost";
  env_["RABBITMQ_DIST_PORT"] = "1";
  Printed printed = run({"status"});
  EXPECT_EQ(printed.exit, 69);
  EXPECT_EQ(printed.out, "");
  expect_has(printed.err,
             "attempted to contact: [hare@localhost]\n\nhare@localhost:\n  * host name localhost "
             "resolves to ");
  expect_has(printed.err, "port 1 on 127.0.0.1: closed (connection refused)");
  expect_has(printed.err, "other nodes on this host: rabbit@localhost");
  expect_has(printed.err, "suggestion: start the node");
  expect_has(printed.err, "Erlang cookie hash: ");
  printed = run({"status", "-n", "rabbit@no-such-host.invalid"});
  EXPECT_EQ(printed.exit, 69);
  expect_has(printed.err, "host name no-such-host.invalid cannot be resolved on ");
  expect_has(printed.err, "/etc/hosts");
}

TEST_F(CommandTest, ANodeIsFoundByNameAloneAndNamesAreCompleted) {
  start_node("hare@localhost", "COOKIECOOKIECOOKIE12");
  node_.on("start_app");
  EXPECT_EQ(run({"-n", "hare", "start_app"}).out, "Starting node hare@localhost ...\n");
  EXPECT_EQ(run({"-n", "hare@localhost", "start_app"}).exit, 0);
}

TEST_F(CommandTest, AnotherNodeOnThePortIsNotMistakenForTheOneMeant) {
  env_["RABBITMQ_NODENAME"] = "hare@localhost";
  env_["RABBITMQ_DIST_PORT"] = std::to_string(server_->port());
  const Printed printed = run({"stop"});
  EXPECT_EQ(printed.exit, 69);
  expect_has(printed.err, "is node rabbit@localhost; no node hare@localhost runs on that host");
  EXPECT_EQ(node_.args_of("stop").size(), 0u);
}

/// A tool on another host knows only the host: the node at the usual port tells where the other one
/// is.
TEST_F(CommandTest, ANodeIsFoundThroughItsNeighbour) {
  FakeNode hare;
  hare.on("start_app");
  transport::ControlServer second(hare, clock_, log_);
  transport::ControlServerOptions options;
  options.address = "127.0.0.1";
  options.cookies = {transport::cookie_of("COOKIECOOKIECOOKIE12")};
  options.identity = transport::identity("hare@localhost");
  const auto port = second.start(options);
  ASSERT_TRUE(port);
  transport::NodeEntry entry;
  entry.name = "hare@localhost";
  entry.port = *port;
  const auto registered = transport::NodeRegistration::publish(entry, {dir_.path("run")});
  ASSERT_TRUE(registered);
  tool_registry_ = {dir_.path("empty")};
  env_["RABBITMQ_NODENAME"] = "hare@localhost";
  env_["RABBITMQ_NODE_PORT"] = std::to_string(server_->port() - 20000);
  const Printed printed = run({"start_app"});
  EXPECT_EQ(printed.exit, 0) << printed.err;
  EXPECT_EQ(hare.call_count(), 1u);
}

TEST(NodeNameTest, ShortAndLongNamesOfOneNode) {
  EXPECT_TRUE(same_node("rabbit@n1", "rabbit@n1"));
  EXPECT_TRUE(same_node("rabbit@n1", "rabbit@n1.example"));
  EXPECT_FALSE(same_node("rabbit@n1.example", "rabbit@n1.other"));
  EXPECT_FALSE(same_node("rabbit@n1", "rabbit@n2"));
  EXPECT_FALSE(same_node("hare@n1", "rabbit@n1"));
}

TEST_F(CommandTest, DecodesWhatRabbitMQEncoded) {
  const std::string sealed = R"({encrypted,<<"0YfC0Fts7l7qQXF1K6zUCF6yifSvt1+ny7MJ1MxTxukOFU7kM4ckOSl17TTV/uUe">>})";
  EXPECT_EQ(run({"decode", sealed, "pass"}).out, "Decrypting value...\n<<\"secret\">>\n");
  EXPECT_EQ(run({"decode", sealed, "wrong"}).exit, 69);
  EXPECT_EQ(run({"encode", "a", "pass", "--hash", "none"}).exit, 64);
  const std::string mine = run({"encode", "[{a,1}]", "pass", "-q", "--cipher", "aes_256_cbc", "--iterations", "9"}).out;
  EXPECT_EQ(run({"decode", mine, "pass", "-q", "--cipher", "aes_256_cbc", "--iterations", "9"}).out, "[{a,1}]\n");
}

TEST_F(CommandTest, AwaitStartupOutlastsTheBoot) {
  node_.on("await_startup");
  Canned booting;
  booting.result = json::object{{"result", true}};
  node_.on("is_booting", booting);
  Printed printed = run({"await_startup", "-t", "1"});
  EXPECT_EQ(printed.exit, 75);
  EXPECT_TRUE(node_.args_of("await_startup").empty()) << "a starting node must not be asked to refuse";
  booting.result = json::object{{"result", false}};
  node_.on("is_booting", booting);
  EXPECT_EQ(run({"await_startup"}).exit, 0);
}

TEST_F(CommandTest, WaitFollowsThePidFile) {
  node_.on("await_startup");
  const std::string file = dir_.write("node.pid", std::to_string(::getpid()) + "\n");
  const Printed printed = run({"wait", file});
  EXPECT_EQ(printed.exit, 0) << printed.err;
  EXPECT_EQ(printed.out,
            "Waiting for pid file '" + file + "' to appear\npid is " + std::to_string(::getpid()) +
                "\nWaiting for erlang distribution on node 'rabbit@localhost' while OS process '" +
                std::to_string(::getpid()) +
                "' is running\nWaiting for applications 'rabbit_and_plugins' to start on node "
                "'rabbit@localhost'\n"
                "Applications 'rabbit_and_plugins' are running on node 'rabbit@localhost'\n");
  EXPECT_EQ(run({"wait", dir_.path("none"), "-t", "1"}).exit, 75);
  EXPECT_EQ(run({"wait", "--pid", "999999999"}).exit, 69);
  EXPECT_EQ(run({"wait"}).exit, 64);
}

TEST_F(CommandTest, DefinitionsTravelThroughFiles) {
  Canned canned;
  canned.result = json::object{{"users", json::array{}}};
  node_.on("export_definitions", canned);
  node_.on("import_definitions");
  EXPECT_EQ(run({"export_definitions", "-"}).out, "{\"users\":[]}\n");
  EXPECT_EQ(run({"export_definitions", dir_.path("d.json")}).exit, 0);
  struct stat info {};
  ASSERT_EQ(::stat(dir_.path("d.json").c_str(), &info), 0);
  EXPECT_EQ(info.st_mode & 0777, 0600u) << "hashes are in it";
  EXPECT_EQ(run({"import_definitions", dir_.path("d.json")}).exit, 0);
  EXPECT_EQ(node_.args_of("import_definitions").at("definitions"), canned.result);
  input_ = "{\"vhosts\":[]}";
  EXPECT_EQ(run({"import_definitions"}).exit, 0);
  EXPECT_TRUE(node_.args_of("import_definitions").at("definitions").as_object().contains("vhosts"));
  EXPECT_EQ(run({"import_definitions", dir_.write("bad", "{")}).exit, 65);
  EXPECT_EQ(run({"export_definitions", dir_.path("d.etf"), "--format", "Erlang"}).exit, 0);
  EXPECT_EQ(run({"import_definitions", dir_.path("d.etf"), "--format", "erlang"}).exit, 0);
  EXPECT_EQ(node_.args_of("import_definitions").at("definitions"), canned.result);
  EXPECT_EQ(run({"import_definitions", dir_.path("d.json"), "--format", "erlang"}).exit, 65);
  EXPECT_EQ(run({"import_definitions", dir_.path("d.etf")}).exit, 65);
  EXPECT_EQ(run({"export_definitions", "-", "--format", "xml"}).exit, 65);
  EXPECT_EQ(run({"import_definitions", dir_.path("none")}).exit, 65);
}

TEST_F(CommandTest, AnExportWarnsThatItIsNotLimitedToAVirtualHost) {
  Canned canned;
  canned.result = json::object{{"users", json::array{}}};
  node_.on("export_definitions", canned);
  const auto done = run({"export_definitions", "-", "-p", "staging"});
  EXPECT_EQ(done.exit, 0);
  EXPECT_EQ(done.out, "{\"users\":[]}\n");
  EXPECT_NE(done.err.find("--vhost has no effect"), std::string::npos) << done.err;
}

TEST_F(CommandTest, ImportReadsAllOfALongInputAndRefusesAFolder) {
  node_.on("import_definitions");
  const json::object definitions{{"explanation", std::string(200'000, 'x')}};
  input_ = json::serialize(definitions);
  EXPECT_EQ(run({"import_definitions"}).exit, 0);
  EXPECT_EQ(node_.args_of("import_definitions").at("definitions"), definitions);
  const Printed folder = run({"import_definitions", dir_.path(".")});
  EXPECT_EQ(folder.exit, 65);
  expect_has(folder.err, "cannot be read");
}

TEST_F(CommandTest, HelpAndVersion) {
  const Printed help = run({"help"});
  EXPECT_EQ(help.exit, 0);
  expect_has(help.out, "Available commands:");
  expect_has(help.out, "   join_cluster ");
  EXPECT_EQ(help.out.find("  eval "), std::string::npos);
  EXPECT_EQ(help.out.find("check_running"), std::string::npos) << "belongs to rabbitmq-diagnostics";
  expect_has(run({"help"}, kDiagnostics).out, "check_running");
  const Printed one = run({"help", "list_queues"});
  expect_has(one.out,
             "rabbitmqctl [--node <node>] [--longnames] [--quiet] list_queues [--vhost <vhost>] "
             "[<column> ...] [--online]");
  EXPECT_EQ(run({"list_queues", "--help"}).out, one.out);
  EXPECT_EQ(run({"help", "list_queus"}).exit, 64);
  expect_has(run({"help", "list_queus"}).err, "Did you mean 'list_queues'?");
  EXPECT_EQ(run({"version"}).out, run({"--version"}).out);
  for (const Command* command : all_commands())
    EXPECT_EQ(run({"help", std::string(command->name)}, command->scopes & -command->scopes).exit, 0)
        << command->name;
}

TEST_F(CommandTest, Completion) {
  EXPECT_EQ(run({"autocomplete", "list_q"}).out, "list_queues\nlist_quotas\n");
  EXPECT_EQ(run({"autocomplete", "--", "list_queues", "name", "messages_una"}).out,
            "messages_unacknowledged\nmessages_unacknowledged_ram\n");
  EXPECT_EQ(run({"autocomplete", "--", "list_queues", "--onl"}).out, "--online\n");
  EXPECT_EQ(run({"autocomplete", "--", "list_queues", "--formatter", "js"}).out,
            "json\njson_stream\n");
  EXPECT_EQ(run({"autocomplete", "--", "help", "join"}).out, "join_cluster\n");
  EXPECT_EQ(run({"autocomplete", "--", "ena"}, kPlugins).out, "enable\n");
  expect_has(run({"autocomplete", "--bash"}).out, "complete -F _warren_ctl rabbitmqctl");
}

TEST(SuggestTest, NearWordsOnly) {
  EXPECT_EQ(edit_distance("kitten", "sitting"), 3u);
  EXPECT_EQ(edit_distance("ab", "ba"), 1u);
  EXPECT_EQ(nearest("staus", {"status", "stop"}), "status");
  EXPECT_EQ(nearest("frobnicate", {"status", "stop"}), std::nullopt);
  EXPECT_EQ(nearest("", {"a"}), std::nullopt);
}

TEST(TableTest, EveryRowOfTheCommandTableIsWellFormed) {
  std::set<std::pair<std::string_view, unsigned>> seen;
  for (const Command* command : all_commands()) {
    EXPECT_FALSE(command->summary.empty()) << command->name;
    for (unsigned scope = 1; scope <= kStreams; scope *= 2) {
      if ((command->scopes & scope) == 0) continue;
      EXPECT_TRUE(seen.emplace(command->name, scope).second) << command->name;
    }
    std::set<std::string> columns;
    for (const Column& column : columns_of(command->columns)) columns.insert(column.name);
    for (const Column& column : columns_of(command->default_columns)) {
      EXPECT_TRUE(columns.contains(column.name)) << command->name << " " << column.name;
    }
    EXPECT_EQ(command->has(kRows), !command->default_columns.empty()) << command->name;
    bool optional = false;
    for (const ArgumentSpec& argument : arguments_of(*command)) {
      EXPECT_FALSE(optional && !argument.optional)
          << command->name << ": a needed argument after one that is not";
      optional = optional || argument.optional;
    }
    for (const OptionSpec& option : options_of(*command)) {
      // These two do more than check the line: they say what would be lost.
      if ((command->name == "force_recover" || command->name == "force_boot") && option.name == "dry-run") continue;
      if (command->name == "repair_queue" && option.name == "dry-run") continue;
      // Its dry run shows the queues to which the messages would go.
      if (command->name == "send_back_dead_letters" && option.name == "dry-run") continue;
      // Its dry run shows the changes and their risks.
      if (command->name == "alter_queue" && option.name == "dry-run") continue;
      // Their dry runs show which queues would lose which keys.
      if ((command->name.ends_with("_policy") || command->name == "import_definitions") && option.name == "dry-run") continue;
      // Without --vhost a backup has all vhosts, not "/", and its dry run shows a plan.
      if (command->name == "backup" && (option.name == "vhost" || option.name == "dry-run")) continue;
      // Without --vhost a migration has all vhosts too.
      if (command->name == "migrate" && option.name == "vhost") continue;
      // So have definitions, and their dry run shows a plan.
      if (command->name == "definitions" && (option.name == "vhost" || option.name == "dry-run")) continue;
      for (const GlobalOption& global : global_options())
        EXPECT_NE(option.name, global.name) << command->name;
    }
  }
}

}  // namespace
}  // namespace warren::ctl
