#include "node/http/handlers/queue_alteration.h"

#include <string>

#include "cluster/transport/calls/call_args.h"
#include "node/broker/alteration/alter_queue.h"
#include "node/clients/rights.h"
#include "node/config/protection_settings.h"
#include "node/control/alteration/alteration_json.h"
#include "node/http/server/call.h"

namespace warren::http {

namespace json = boost::json;

namespace {

void answer_alteration(const CallRef& call, const Call::Outcome& outcome, bool dry_run) {
  if (outcome.error && outcome.error->code == Errc::conflict)
    return call->fail(409, "conflict", outcome.error->text);
  if (outcome.error) return call->fail(*outcome.error);
  const json::object& report = outcome.result.as_object();
  const std::string verdict = transport::text_arg(report, "verdict");
  if (dry_run || verdict == "altered" || verdict == "unchanged") return call->ok(report);
  std::string reason = transport::text_arg(report, "reason");
  for (const json::value& risk : report.at("risks").as_array())
    reason.append(" ").append(std::string_view(risk.as_string()));
  if (report.contains("other_way")) reason += " " + transport::text_arg(report, "other_way");
  call->fail(verdict == "needs_force" ? 409 : 400, verdict, reason);
}

/// An alteration needs the rights of the requests that have the same result. Returns false after
/// answering.
bool may_reach_so_far(const CallRef& call, const metadata::QueueDef& queue,
                      const broker::Alteration& request) {
  const broker::AlterationReach reach = broker::reach_of_alteration(call->broker(), queue, request);
  if (reach.redirects &&
      !permitted(call, access::Permission::read, access::ResourceKind::queue, queue.name))
    return false;
  if (!reach.removes_copies) return true;
  if (!call->has_tag(Tag::administrator)) {
    call->fail(401, "not_authorised", "Only an administrator may remove copies of a queue");
    return false;
  }
  if (!config::make_protection_settings(call->node.config()).http_guard.replicas_locked)
    return true;
  call->fail(405, "method_not_allowed", "Broker settings disallow the removal of copies.");
  return false;
}

}  // namespace

void alter_queue(const CallRef& call) {
  json::object args;
  if (!permitted(call, access::Permission::configure, access::ResourceKind::queue,
                 call->at("name")) ||
      !call->read_body(args))
    return;
  const auto request = server::read_alteration(args);
  if (!request) return call->fail(request.error());
  const auto* queue = call->broker().catalogue().find_queue(call->at("vhost"), call->at("name"));
  if (queue == nullptr) return call->not_found();
  const auto allowed = broker::may_alter_queue(call->broker(), {call->user},
                                               broker::altered_definition(*queue, *request));
  if (!allowed) return call->fail(allowed.error());
  if (!may_reach_so_far(call, *queue, *request)) return;
  args["vhost"] = call->at("vhost");
  args["name"] = call->at("name");
  call->attempt("alter_queue", args,
                [call, dry_run = request->dry_run](const Call::Outcome& outcome) {
                  answer_alteration(call, outcome, dry_run);
                });
}

}  // namespace warren::http
