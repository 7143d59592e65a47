#include "node/http/handlers/dead_letters.h"

#include "base/plumbing/json_reader.h"
#include "node/control/audited_call.h"
#include "node/control/messages/send_back.h"
#include "node/http/handlers/report_answer.h"
#include "node/http/server/call.h"

namespace warren::http {

namespace json = boost::json;

void send_back_messages(const CallRef& call) {
  json::object args;
  if (!open_queue(call) ||
      !permitted(call, access::Permission::read, access::ResourceKind::queue, call->at("name")) ||
      !call->read_body(args))
    return;
  args["vhost"] = call->at("vhost");
  args["name"] = call->at("name");
  auto sink = server::audited(call->node.log(), server::kSendBackMethod, args,
                              report_answer(call, flag_in(args, "progress")));
  server::send_back_dead_letters({call->node, &call->app(), std::move(args), std::move(sink)},
                                 call->user);
}

}  // namespace warren::http
