#include "node/http/handlers/queue_alteration.h"

#include <optional>
#include <string>

#include "base/plumbing/json_reader.h"
#include "node/broker/alteration/alter_queue.h"
#include "node/clients/rights.h"
#include "node/config/protection_settings.h"
#include "node/control/alteration/alteration_json.h"
#include "node/http/handlers/handlers.h"
#include "node/http/server/call.h"

namespace warren::http {

namespace json = boost::json;

namespace {

void answer_alteration(const CallRef& call, const Call::Outcome& outcome, bool dry_run) {
  if (outcome.error && outcome.error->code == Errc::conflict)
    return call->fail(409, "conflict", outcome.error->text);
  if (outcome.error) return call->fail(*outcome.error);
  const json::object& report = outcome.result.as_object();
  const std::string verdict = text_in(report, "verdict");
  if (dry_run || verdict == "altered" || verdict == "unchanged") return call->ok(report);
  std::string reason = text_in(report, "reason");
  for (const json::value& risk : report.at("risks").as_array())
    reason.append(" ").append(std::string_view(risk.as_string()));
  if (report.contains("other_way")) reason += " " + text_in(report, "other_way");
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

/// The arguments of the control method; nothing after a refusal.
std::optional<json::object> admitted_alteration(const CallRef& call) {
  json::object args;
  if (!permitted(call, access::Permission::configure, access::ResourceKind::queue,
                 call->at("name")) ||
      !call->read_body(args))
    return std::nullopt;
  const auto request = server::read_alteration(args);
  if (!request) return call->fail(request.error()), std::nullopt;
  const auto* queue = call->broker().catalogue().find_queue(call->at("vhost"), call->at("name"));
  if (queue == nullptr) return call->not_found(), std::nullopt;
  const auto allowed = broker::may_alter_queue(call->broker(), {call->user},
                                               broker::altered_definition(*queue, *request));
  if (!allowed) return call->fail(allowed.error()), std::nullopt;
  if (!may_reach_so_far(call, *queue, *request)) return std::nullopt;
  args["vhost"] = call->at("vhost");
  args["name"] = call->at("name");
  return args;
}

/// The report names the kinds of risks, but not the values of the policies that cause them.
json::array basis_of_alteration(const CallRef& call, const broker::Alteration& request) {
  const auto* queue = call->broker().catalogue().find_queue(call->at("vhost"), call->at("name"));
  json::array basis{queue->uid, queue->revision};
  metadata::QueueDef altered = broker::altered_definition(*queue, request);
  altered.uid = 0;  // The broker caches the policies of a queue under its uid.
  for (const auto& applied :
       {call->broker().policies_for(*queue), call->broker().policies_for(altered)})
    for (const metadata::PolicyDef* policy : {applied.policy, applied.operator_policy})
      basis.emplace_back(policy == nullptr ? "" : policy->definition);
  return basis;
}

}  // namespace

void alter_queue(const CallRef& call) {
  if (const auto args = admitted_alteration(call))
    call->attempt("alter_queue", *args,
                  [call, dry_run = flag_in(*args, "dry_run")](const Call::Outcome& outcome) {
                    answer_alteration(call, outcome, dry_run);
                  });
}

void plan_queue_alteration(const CallRef& call, const PlanDone& done) {
  auto args = admitted_alteration(call);
  if (!args) return;
  (*args)["dry_run"] = true;
  Plan plan;
  plan.basis = basis_of_alteration(call, *server::read_alteration(*args));
  call->attempt("alter_queue", *args, [call, plan, done](const Call::Outcome& outcome) mutable {
    if (outcome.error) return answer_alteration(call, outcome, true);
    plan.preview = outcome.result;
    plan.basis.push_back(outcome.result);
    plan.is_destructive = !outcome.result.at("risks").as_array().empty();
    done(plan);
  });
}

}  // namespace warren::http
