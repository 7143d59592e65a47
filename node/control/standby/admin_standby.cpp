#include "node/control/standby/admin_standby.h"

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "node/broker/definitions/admission.h"
#include "node/control/leader/metadata_leader.h"
#include "node/standby/service/standby_service.h"

namespace warren::server {
namespace {

namespace json = boost::json;

StandbyService::Answer standby_answer_to(const AdminCall& call) {
  return [sink = call.sink](const Result<json::object>& result) {
    result ? sink->done(*result) : sink->fail(result.error());
  };
}

/// The leader's figures are the most recent. This node's own are the fallback.
void standby_status(AdminCall& call) {
  const auto* leader = other_metadata_leader(call);
  const bool standby = call.broker().catalogue().cluster().site.role == metadata::SiteRole::standby;
  if (!standby || leader == nullptr || call.flag("forwarded"))
    return call.sink->done(call.node.standby->status());
  ask_metadata_leader(call, leader->name, "standby_status",
                      call.within(call.node.settings().cluster.status_timeout_ms),
                      [call](const Result<transport::CallAnswer>& answer) {
                        if (!call.goes_on()) return;
                        json::object status = call.node.standby->status();
                        if (answer && answer->result.is_object() &&
                            answer->result.get_object().contains("lag_seconds"))
                          for (const auto& field : answer->result.get_object())
                            if (!field.key().starts_with("port"))
                              status[field.key()] = field.value();
                        call.sink->done(status);
                      });
}

}  // namespace

void add_standby_methods(AdminTable& table) {
  const auto on_leader = [&table](const std::string& method, LeaderCommand run) {
    table[method] = {Needs::app,
                     [method, run](AdminCall& call) { run_on_metadata_leader(call, method, run); }};
  };
  on_leader("standby_follow", [](const AdminCall& call) {
    call.node.standby->follow(call.args, standby_answer_to(call));
  });
  on_leader("standby_promote", [](const AdminCall& call) {
    call.node.standby->promote(call.args, standby_answer_to(call));
  });
  on_leader("standby_switchover", [](const AdminCall& call) {
    call.node.standby->switchover(call.args, call.within(kLeaderCommandMs),
                                  standby_answer_to(call));
  });
  on_leader("standby_detach",
            [](const AdminCall& call) { call.node.standby->detach(standby_answer_to(call)); });
  table["standby_credential"] = {
      Needs::app,
      [](AdminCall& call) { call.node.standby->credential(call.args, standby_answer_to(call)); }};
  table["standby_status"] = reading(Needs::app, standby_status);
  table["standby_member"] = reading(
      Needs::app, [](AdminCall& call) { call.sink->done(call.node.standby->member(call.args)); });

  for (const char* name : {"purge_queue", "delete_queue", "move_messages"}) {
    auto& run = table.at(name).run;
    run = [on_primary = run](AdminCall& call) {
      const auto serves = broker::check_primary(call.broker().catalogue());
      serves ? on_primary(call) : call.sink->fail(serves.error());
    };
  }
}

}  // namespace warren::server
