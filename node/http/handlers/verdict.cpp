#include "node/http/handlers/verdict.h"

#include <utility>

#include "node/control/admin_values.h"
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

}  // namespace warren::http
