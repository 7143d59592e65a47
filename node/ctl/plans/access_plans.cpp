// The plans of the commands that delete or replace a user, a permission, a limit or a parameter.
// None of them shows a password or the value of a parameter.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "node/ctl/invocation/dry_run.h"
#include "node/ctl/plans/plans.h"

namespace warren::ctl {
namespace {

bool is_clearing(const DryRun& run) { return !run.line().command->name.starts_with("set_"); }

json::value required_user(DryRun& run) {
  const std::string name = run.line().text("username");
  for (json::value& user : run.list("list_users"))
    if (text_in(user, "user") == name) return std::move(user);
  run.refuse(fmt::format("User \"{}\" does not exist", name));
  return {};
}

/// Those of the arguments that were given.
json::object given_arguments(const DryRun& run, std::initializer_list<const char*> keys) {
  json::object body;
  for (const char* key : keys)
    if (const json::value* value = member_in(run.line().args, key)) body[key] = *value;
  return body;
}

bool has_row_named(const json::array& rows, const std::string& name) {
  return std::ranges::any_of(rows, [&](const auto& row) { return text_in(row, "name") == name; });
}

void say_fate(DryRun& run, const std::string& subject, bool exists) {
  run.say(subject + (is_clearing(run) ? (exists ? " is deleted." : " does not exist.")
                                      : (exists ? " is replaced." : " is created.")));
}

}  // namespace

void plan_delete_user(DryRun& run) {
  const std::string name = text_in(required_user(run), "user");
  run.say(fmt::format("The user '{}' is deleted.", name));
  run.add_plan_of("DELETE", {"users", name});
  run.add_plan_of("DELETE", {"connections", "username", name});
  run.count("permissions", run.list("list_user_permissions", {{"username", name}}).size());
}

void plan_password(DryRun& run) {
  const std::string name = text_in(required_user(run), "user");
  run.say(fmt::format("The password of user '{}' is {}.", name,
                      run.line().command->name == "clear_password" ? "removed" : "replaced"));
}

void plan_user_tags(DryRun& run) {
  const json::value user = required_user(run);
  run.say(fmt::format("The tags of user '{}' will be '{}' instead of '{}'.", text_in(user, "user"),
                      fmt::join(texts_in(run.line().args, "tags"), ","),
                      fmt::join(texts_in(user, "tags"), ",")));
}

void plan_permissions(DryRun& run) {
  const std::string user = text_in(required_user(run), "user");
  std::vector<std::string> vhosts{run.vhost()};
  if (run.line().command->has(kAllVhosts)) {
    vhosts.clear();
    for (const json::value& row : run.list("list_vhosts")) vhosts.push_back(text_in(row, "name"));
  }
  for (const std::string& vhost : vhosts) {
    run.say(fmt::format("The permissions of user '{}' in vhost '{}' are {}.", user, vhost,
                        is_clearing(run) ? "cleared" : "set"));
    run.add_plan_of(is_clearing(run) ? "DELETE" : "PUT", {"permissions", vhost, user},
                    given_arguments(run, {"configure", "write", "read"}));
  }
}

void plan_topic_permissions(DryRun& run) {
  const std::string user = text_in(required_user(run), "user");
  const std::string exchange = run.line().text("exchange");
  run.say(fmt::format("Topic permissions of user '{}' in vhost '{}' are {}.", user, run.vhost(),
                      is_clearing(run) ? "cleared" : "set"));
  if (!is_clearing(run))
    return run.add_plan_of("PUT", {"topic-permissions", run.vhost(), user},
                           given_arguments(run, {"exchange", "write", "read"}));
  for (const json::value& row : run.list("list_topic_permissions", {{"vhost", run.vhost()}}))
    if (text_in(row, "user") == user && (exchange.empty() || text_in(row, "exchange") == exchange))
      run.add_plan_of("DELETE", {"topic-permissions", run.vhost(), user, text_in(row, "exchange")});
}

void plan_limits(DryRun& run) {
  const Invocation& line = run.line();
  const bool is_of_user = !line.command->has(kVhost);
  const json::array rows = is_of_user
                               ? run.list("list_user_limits", {{"username", line.text("username")}})
                               : run.list("list_vhost_limits", {{"vhost", run.vhost()}});
  const json::object before = rows.empty() ? json::object() : object_in(rows.front(), "limits");
  // The other limits of a user stay, whereas those of a virtual host are replaced as a whole.
  json::object after = is_of_user && line.text("limit") != "all" ? before : json::object();
  after.erase(line.text("limit"));
  for (const auto& limit : object_in(line.args, "definition")) after[limit.key()] = limit.value();
  run.say(fmt::format(
      "The limits of {} '{}' will be {} instead of {}.", is_of_user ? "user" : "vhost",
      is_of_user ? line.text("username") : run.vhost(), json_text(after), json_text(before)));
}

void plan_vhost_metadata(DryRun& run) {
  const std::string name = run.line().text("name");
  if (has_row_named(run.list("list_vhosts"), name))
    return run.add_plan_of("PUT", {"vhosts", name},
                           given_arguments(run, {"description", "tags", "default_queue_type"}));
  if (run.line().command->name != "add_vhost")
    run.refuse(fmt::format("Virtual host '{}' does not exist", name));
  run.say(fmt::format("The virtual host '{}' is created.", name));
}

void plan_runtime_parameter(DryRun& run) {
  const std::string name = run.line().text("name");
  const std::string component = text_in(run.line().args, "component", "shovel");
  const bool exists =
      std::ranges::any_of(run.list("list_parameters", {{"vhost", run.vhost()}}), [&](auto& row) {
        return text_in(row, "component") == component && text_in(row, "name") == name;
      });
  say_fate(run, fmt::format("The {} '{}' in vhost '{}'", component, name, run.vhost()), exists);
}

void plan_global_parameter(DryRun& run) {
  const std::string name = run.line().text("name");
  say_fate(run, fmt::format("The global parameter '{}'", name),
           has_row_named(run.list("list_global_parameters"), name));
}

void plan_remove_mirroring(DryRun& run) {
  for (const char* kind : {"", "operator_"}) {
    const json::array policies =
        run.list(fmt::format("list_{}policies_with_classic_queue_mirroring", kind));
    for (const json::value& policy : policies)
      run.say(fmt::format("The {}policy '{}' in vhost '{}' loses its keys that begin with ha-.",
                          *kind == 0 ? "" : "operator ", text_in(policy, "name"),
                          text_in(policy, "vhost")));
    run.count("policies", policies.size());
  }
}

}  // namespace warren::ctl
