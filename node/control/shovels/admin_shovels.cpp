// Control methods about shovels.

#include <fmt/format.h>

#include "node/bridges/bridges.h"
#include "node/broker/attribution.h"
#include "node/broker/definitions/protected_shovels.h"
#include "node/control/admin.h"
#include "node/control/listings/row_mergers.h"

namespace warren::server {

namespace json = boost::json;

namespace {

std::string not_found(const AdminCall& call) {
  return fmt::format(
      "Shovel with the given name was not found on the target node '{}' and / or virtual host '{}'",
      call.node.settings().node_name, call.vhost());
}

void list_shovels(AdminCall& call) {
  for (json::object& row : call.app->bridges().shovels().rows()) {
    row["node"] = call.node.settings().node_name;
    if (!call.sink->row(row)) return;
  }
  if (const auto& site = call.broker().catalogue().cluster().site;
      site.passive() && call.app->group()->leads())
    show_idle_shovels(call, metadata::site_refusal(site));
  if (!call.flag("local_only") && call.app->group()->leader() == raft::kNoNode)
    show_idle_shovels(call, "no node leads the cluster's metadata: shovels run on the leader");
  call.sink->done(json::object{});
}

/// The metadata leader runs the dynamic shovels, so the call is passed to it.
void restart_shovel(AdminCall& call) {
  if (call.app->bridges().shovels().restart(call.vhost(), call.text("name")))
    return call.sink->done(json::object{});
  const auto leader = call.app->group()->leader();
  const std::string name = call.app->member_name(leader.value);
  if (call.flag("local_only") || leader == call.app->group()->self() || name.empty())
    return call.sink->fail(Errc::not_found, not_found(call));
  json::object args = call.args;
  args["local_only"] = true;
  call.node.cluster().ask_members(
      {name}, "restart_shovel", args, call.within(call.node.settings().cluster.status_timeout_ms),
      [sink = call.sink](const std::vector<transport::NodeAnswer>& answers) {
        const auto& answer = answers.front().answer;
        answer ? sink->done(json::object{}) : sink->fail(answer.error());
      });
}

void delete_shovel(AdminCall& call) {
  const std::string name = call.text("name");
  if (!call.flag("force") &&
      broker::is_protected_shovel(call.broker().catalogue(), call.vhost(), name))
    return call.sink->fail(Errc::conflict,
                           fmt::format("Cannot delete protected shovel '{}' in virtual host '{}'. "
                                       "Delete it with --force, or clear its parameter.",
                                       name, call.vhost()));
  metadata::DeleteParameter command{call.vhost(), std::string(shovel::kComponent), name};
  broker::apply_as(call.broker(), call.sink->caller().for_events(), command,
                   [sink = call.sink, none = not_found(call)](const Result<void>& result) {
                     if (result) return sink->done(json::object{});
                     const Error& error = result.error();
                     sink->fail(error.code, error.code == Errc::not_found ? none : error.text);
                   });
}

}  // namespace

void show_idle_shovels(const AdminCall& call, const std::string& why) {
  for (const auto& parameter : call.broker().catalogue().parameters())
    if (parameter.component == shovel::kComponent) call.sink->row(idle_shovel_row(parameter, why));
}

void add_shovel_methods(AdminTable& table) {
  table["list_shovels"] = cluster_list(Needs::app, list_shovels, merge_shovel_rows);
  table["restart_shovel"] = {Needs::app_and_vhost, restart_shovel};
  table["delete_shovel"] = {Needs::app_and_vhost, delete_shovel};
}

}  // namespace warren::server
