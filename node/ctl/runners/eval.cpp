// `rabbitmqctl eval`: there is no Erlang here, but the calls that scripts make this way have a
// counterpart.
#include <algorithm>
#include <cstdlib>
#include <functional>

#include "base/plumbing/json_reader.h"
#include "node/access/patterns.h"
#include "node/config/formats/erlang_terms.h"
#include "node/ctl/invocation/context.h"
#include "node/ctl/output/terms.h"
#include "node/ctl/runners/runners.h"

namespace warren::ctl {

namespace {

using Given = config::Term;

/// `module:function(arguments).`
struct Call {
  std::string name;
  std::vector<Given> arguments;
};

/// Parses an expression that consists of a single call. `node()` has no module, and strings are
/// binaries.
std::optional<Call> parse_call(const std::string& expression, const std::string& node) {
  constexpr std::string_view kCall = R"((?s)\A\s*(\w+:\w+|node)\s*\((.*)\)\s*\.?\s*\z)";
  constexpr std::string_view kBinary = R"re(\blist_to_binary\(\s*("(?:[^"\\]|\\.)*")\s*\))re";
  const auto name = access::replace_matches(kCall, expression, "$1");
  if (!name || *name == expression) return std::nullopt;
  auto text = access::replace_matches(kCall, expression, "{$2}.");
  if (text) text = access::replace_matches(kBinary, *text, "$1");
  if (text) text = access::replace_matches(R"(\bnode\(\))", *text, "'" + node + "'");
  if (!text) return std::nullopt;
  auto term = config::parse_term(*text, "expression");
  if (!term) return std::nullopt;
  return Call{*name, std::move(term->items)};
}

int print_term(Context& context, const Term& term) {
  context.world.out << pretty(term) << "\n";
  return kExitOk;
}

Term yes_or_no(bool value) { return Term::atom(value ? "true" : "false"); }

/// The status of the cluster, or the exit code.
Outcome cluster_status(Context& context, const Invocation& invocation) {
  return ask_method(context, invocation, "cluster_status",
                    {{"timeout_ms", timeout_of(invocation)}});
}

json::array nodes_of(const Outcome& status, std::string_view key) {
  return array_in(status.result, key);
}

json::array running_nodes(const Outcome& status) { return nodes_of(status, "running_nodes"); }

/// The nodes that run, or that have a disc, or all.
int run_nodes(Context& context, const Invocation& invocation, const std::string& which) {
  const Outcome outcome = cluster_status(context, invocation);
  if (outcome.exit != kExitOk) return outcome.exit;
  json::array found = nodes_of(outcome, which == "running" ? "running_nodes" : "disk_nodes");
  if (which == "all")
    for (const json::value& node : nodes_of(outcome, "ram_nodes")) found.push_back(node);
  std::vector<Term> nodes;
  for (const json::value& node : found) nodes.push_back(Term::atom(node.as_string()));
  return print_term(context, Term::list(std::move(nodes)));
}

int run_is_clustered(Context& context, const Invocation& invocation) {
  const Outcome outcome = cluster_status(context, invocation);
  if (outcome.exit != kExitOk) return outcome.exit;
  const bool others =
      nodes_of(outcome, "disk_nodes").size() + nodes_of(outcome, "ram_nodes").size() > 1;
  return print_term(context, yes_or_no(others));
}

int run_is_running(Context& context, const Invocation& invocation, const std::string& node) {
  const Outcome outcome = cluster_status(context, invocation);
  if (outcome.exit != kExitOk) return outcome.exit;
  const json::array running = running_nodes(outcome);
  const bool runs = std::ranges::any_of(
      running, [&](const json::value& name) { return name.as_string() == node; });
  return print_term(context, yes_or_no(runs));
}

/// Checks a password. Puppet's module for RabbitMQ does this before it changes one.
int run_check_login(Context& context, const Invocation& invocation, const std::string& user,
                    const std::string& password) {
  const auto login =
      context.client->call("authenticate_user", {{"username", user}, {"password", password}}, {},
                           timeout_of(invocation));
  if (!login && login.error().code != Errc::unauthenticated)
    return print_error(context, invocation, login.error());
  const Term name = Term::binary(user);
  if (!login)
    return print_term(context, Term::tuple({Term::atom("refused"), name,
                                            Term::string("user '~s' - invalid credentials"),
                                            Term::list({name})}));
  std::vector<Term> tags;
  const Outcome users =
      ask_method(context, invocation, "list_users", {}, [&](const json::object& row) {
        if (row.at("user").as_string() != user) return;
        for (const json::value& tag : row.at("tags").as_array())
          tags.push_back(Term::atom(tag.as_string()));
      });
  if (users.exit != kExitOk) return users.exit;
  const Term backend = Term::pair("rabbit_auth_backend_internal", Term::atom("none"));
  return print_term(
      context, Term::pair("ok", Term::tuple({Term::atom("user"), name, Term::list(std::move(tags)),
                                             Term::list({backend})})));
}

/// The start-up probe of older cluster operators: the cluster has as many members as it is meant to
/// have. They need not run, or no pod could restart while another one is down.
int run_reached_size(Context& context, const Invocation& invocation) {
  const Outcome status = cluster_status(context, invocation);
  if (status.exit != kExitOk) return status.exit;
  const Outcome environment =
      ask_method(context, invocation, "environment", {{"timeout_ms", timeout_of(invocation)}});
  if (environment.exit != kExitOk) return environment.exit;
  std::size_t wanted = 1;
  for (const json::value& setting : environment.result.at("settings").as_array())
    if (setting.at("key").as_string() == "cluster_formation.target_cluster_size_hint")
      wanted = std::max<std::size_t>(
          1, std::strtoul(setting.at("value").as_string().c_str(), nullptr, 10));
  std::size_t members = 0;
  for (const char* kind : {"disk_nodes", "ram_nodes", "witness_nodes"})
    if (const json::value* names = status.result.as_object().if_contains(kind))
      members += names->as_array().size();
  context.world.out << (members >= wanted ? "true" : "false") << "\n";
  return kExitOk;
}

/// `application:get_env(rabbit, key)`: a value under the same name in rabbitmq.conf, as a term.
int run_get_env(Context& context, const Invocation& invocation, const std::string& key) {
  const Outcome outcome =
      ask_method(context, invocation, "environment", {{"timeout_ms", timeout_of(invocation)}});
  if (outcome.exit != kExitOk) return outcome.exit;
  std::string found = "undefined";
  for (const json::value& setting : outcome.result.at("settings").as_array()) {
    const std::string value(setting.at("value").as_string());
    if (setting.at("key").as_string() != key || value.empty()) continue;
    const auto term = config::parse_term(value + ".", key);
    found = "{ok," + (term && term->is_scalar() ? value : "<<\"" + value + "\">>") + "}";
  }
  context.world.out << found << "\n";
  return kExitOk;
}

/// Calls the control method, and prints `ok` as the Erlang call would.
int run_action(Context& context, const Invocation& invocation, const std::string& method,
               json::object args) {
  args["timeout_ms"] = timeout_of(invocation);
  const Outcome outcome = ask_method(context, invocation, method, std::move(args));
  if (outcome.exit == kExitOk) context.world.out << "ok\n";
  return outcome.exit;
}

/// Returns the resource of this node's alarm `{resource_limit, memory, Node}`.
std::optional<std::string> resource_of(const Given& alarm, const std::string& node) {
  if (!alarm.is_tuple(3) || alarm.items[0].text != "resource_limit" ||
      !alarm.items[1].is_scalar() || alarm.items[2].text != node)
    return std::nullopt;
  return alarm.items[1].text;
}

int refuse(Context& context, const Invocation& invocation) {
  context.world.err
      << "Error:\n"
      << invocation.command->name
      << " is not supported by this server: it runs no Erlang. See 'rabbitmqctl help' for the "
         "commands there are; "
         "cluster_status, environment and explain answer what eval is mostly used for.\n";
  return kExitUsage;
}

}  // namespace

int run_eval(Context& context, const Invocation& invocation) {
  if (invocation.command->name != "eval") return refuse(context, invocation);
  const std::string node =
      full_node_name(context.world, invocation.globals, invocation.globals.node);
  const auto call = parse_call(invocation.text("expression"), node);
  if (!call) return refuse(context, invocation);
  const auto& given = call->arguments;
  const auto is = [&](std::string_view name, std::size_t arguments) {
    return call->name == name && given.size() == arguments;
  };
  const bool of_rabbit =
      given.size() >= 2 && given[0].text == "rabbit" && given[1].kind == Given::Kind::atom;
  std::function<int()> answer;
  if (is("node", 0)) {
    answer = [&] { return print_term(context, Term::atom(context.node)); };
  } else if (is("rabbit_nodes:all_running", 0) || is("rabbit_nodes:list_running", 0)) {
    answer = [&] { return run_nodes(context, invocation, "running"); };
  } else if (is("rabbit_mnesia:cluster_nodes", 1)) {
    answer = [&] { return run_nodes(context, invocation, given[0].text); };
  } else if (is("rabbit_mnesia:is_clustered", 0)) {
    answer = [&] { return run_is_clustered(context, invocation); };
  } else if (is("rabbit_nodes:is_running", 2) && given[1].text == "rabbit") {
    answer = [&] { return run_is_running(context, invocation, given[0].text); };
  } else if (is("rabbit_nodes:reached_target_cluster_size", 0)) {
    answer = [&] { return run_reached_size(context, invocation); };
  } else if (is("rabbit_access_control:check_user_pass_login", 2) && given[0].is_scalar() &&
             given[1].is_scalar()) {
    answer = [&] { return run_check_login(context, invocation, given[0].text, given[1].text); };
  } else if (is("ssl:clear_pem_cache", 0)) {  // new files are used anyway
    answer = [&] { return print_term(context, Term::atom("ok")); };
  } else if (is("application:get_env", 2) && of_rabbit) {
    answer = [&] { return run_get_env(context, invocation, given[1].text); };
  } else if (is("application:set_env", 3) && of_rabbit) {
    answer = [&] {
      return run_action(context, invocation, "set_env",
                        {{"name", given[1].text}, {"value", config::show_term(given[2])}});
    };
  } else if ((is("rabbit_alarm:set_alarm", 1) && given[0].is_tuple(2)) ||
             is("rabbit_alarm:clear_alarm", 1)) {
    const bool set = call->name == "rabbit_alarm:set_alarm";
    if (const auto resource = resource_of(set ? given[0].items[0] : given[0], node))
      answer = [&context, &invocation, resource = *resource, set] {
        return run_action(context, invocation, "set_resource_alarm",
                          {{"resource", resource}, {"active", set}});
      };
  }
  if (!answer) return refuse(context, invocation);
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  return answer();
}

}  // namespace warren::ctl
