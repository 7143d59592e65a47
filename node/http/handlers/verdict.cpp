#include "node/http/handlers/verdict.h"

#include <utility>

#include "node/control/admin_values.h"
#include "node/control/verdict/verdict.h"
#include "node/http/handlers/handlers.h"
#include "node/http/server/call.h"

namespace warren::http {

namespace {

/// Nodes, shovels and federation links need the tag `monitoring`.
boost::json::object scope_of_health(const CallRef& call) {
  return {{"vhosts", server::strings_json(call->vhosts())},
          {"objects_only", !call->has_tag(Tag::monitoring)}};
}

}  // namespace

void get_verdict(const CallRef& call) { call->pass_on("verdict", scope_of_health(call)); }

void get_problems(const CallRef& call) {
  call->gather({"list_problems", scope_of_health(call)},
               [call](boost::json::array rows) { call->list(std::move(rows)); });
}

void check_condition(const CallRef& call) {
  const server::Condition* condition = server::find_condition(call->at("kind"));
  if (condition == nullptr || !condition->is_surveyed()) return call->not_found();
  call->gather({"list_problems", {{"with_rates", true}}},
               [call, condition](const boost::json::array& rows) {
                 const std::string failure = server::failure_of_check(rows, *condition);
                 failure.empty() ? check_passes(call) : check_failed(call, failure);
               });
}

}  // namespace warren::http
