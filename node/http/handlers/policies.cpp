// Policies, operator policies, parameters and definitions.

#include "base/lenient_values.h"
#include "node/broker/definitions/definitions.h"
#include "node/clients/rights.h"
#include "node/clients/shovel_rights.h"
#include "node/control/admin.h"
#include "node/control/admin_values.h"
#include "node/control/audited_call.h"
#include "node/control/definitions/admin_definitions.h"
#include "node/http/handlers/federation.h"
#include "node/http/handlers/handlers.h"
#include "node/http/protocol/session.h"
#include "node/http/server/call.h"
#include "node/http/server/collector.h"
#include "node/http/server/refusals.h"

#include <set>

namespace warren::http {

namespace json = boost::json;

namespace {

/// Values that control methods hand out as JSON text, as JSON.
json::object opened(json::object row, const char* key) {
  if (row[key].is_string()) row[key] = parsed_json(std::string(row[key].as_string()));
  return row;
}

template <bool is_operator>
const metadata::PolicyDef* find(const CallRef& call) {
  const auto* vhost = call->broker().catalogue().find_vhost(call->at("vhost"));
  const auto& all = is_operator ? vhost->operator_policies : vhost->policies;
  const auto found = all.find(call->at("name"));
  return found == all.end() ? nullptr : &found->second;
}

template <bool is_operator>
void list(const CallRef& call) {
  json::array out;
  for (const auto& vhost : call->vhosts())
    for (auto& row : call->rows(is_operator ? "list_operator_policies" : "list_policies", {{"vhost", vhost}}))
      out.push_back(opened(row.as_object(), "definition"));
  call->list(std::move(out));
}

template <bool is_operator>
void get(const CallRef& call) {
  const auto* p = find<is_operator>(call);
  if (p == nullptr) return call->not_found();
  call->ok(json::object{{"vhost", p->vhost}, {"name", p->name}, {"pattern", p->pattern}, {"apply-to", p->apply_to},
                        {"definition", parsed_json(p->definition)}, {"priority", p->priority}});
}

/// Runs the control method and then `answer`. A dry run and the route of a preview, which is the only
/// POST, are answered with the preview.
void change_policy(const CallRef& call, const char* method, json::object args, std::function<void()> answer) {
  if (call->request.method != "POST" && !call->request.flag("dry_run"))
    return call->run(method, args, std::move(answer));
  args["change"] = method;
  call->pass_on("preview_policy", args);
}

/// Adds the policy in the body to the arguments of a control method. False after a 400.
bool read_policy(const CallRef& call, json::object& args) {
  json::object body;
  if (!call->read_body(body)) return false;
  for (const char* key : {"pattern", "definition"})
    if (!body.contains(key)) return call->fail(400, "bad_request", std::string("key_missing: ") + key), false;
  if (!body["pattern"].is_string()) return call->fail(400, "bad_request", "pattern is not a string"), false;
  const json::value given = body["priority"];
  const auto priority = given.is_null() ? std::optional<std::int64_t>(0) : lenient_integer(given);
  if (!priority) return call->fail(make_error(Errc::invalid_argument, "priority is not an integer")), false;
  args.insert({{"pattern", body["pattern"]}, {"definition", body["definition"]}, {"priority", *priority}});
  if (body.contains("apply-to")) args["apply_to"] = body["apply-to"];
  return true;
}

template <bool is_operator>
void put(const CallRef& call) {
  json::object args{{"vhost", call->at("vhost")}, {"name", call->at("name")}};
  if (!read_policy(call, args)) return;
  const bool existed = find<is_operator>(call) != nullptr;
  change_policy(call, is_operator ? "set_operator_policy" : "set_policy", args,
                [call, existed] { call->created_or_updated(existed); });
}

template <bool is_operator>
void remove(const CallRef& call) {
  if (find<is_operator>(call) == nullptr) return call->not_found();
  change_policy(call, is_operator ? "clear_operator_policy" : "clear_policy",
                {{"vhost", call->at("vhost")}, {"name", call->at("name")}}, [call] { call->no_content(); });
}

template <bool is_operator>
void preview(const CallRef& call) {
  json::object body;
  if (call->read_body(body)) body.empty() ? remove<is_operator>(call) : put<is_operator>(call);
}

/// The plan of a request whose preview reports on policies. The kinds of effects are its basis, whereas
/// the queues that have them may come and go.
Plan plan_with_policy_effects(const json::value& preview) {
  Plan plan;
  plan.preview = preview;
  json::object rest = preview.as_object();
  std::set<std::string> kinds;
  if (auto* effects = rest["policy_effects"].if_object())
    for (json::value& group : effects->at("groups").as_array()) {
      for (const char* key : {"count", "names"}) group.as_object().erase(key);
      kinds.insert(json::serialize(group));
    }
  rest.erase("policy_effects");
  plan.basis = {std::move(rest), json::value_from(kinds)};
  return plan;
}

void plan_policy_change(const CallRef& call, const metadata::PolicyDef* before, const std::string& kind, const PlanDone& done) {
  const bool deletes = call->request.method == "DELETE";
  json::object args{{"vhost", call->at("vhost")}, {"name", call->at("name")}, {"change", (deletes ? "clear_" : "set_") + kind}};
  if (!deletes && !read_policy(call, args)) return;
  std::vector<std::string> effects;
  if (before != nullptr)
    effects.push_back(fmt::format("The existing policy '{}' in '{}' is {}. It applies to {} that match '{}', with priority {}: {}",
                                  before->name, before->vhost, deletes ? "deleted" : "replaced", before->apply_to,
                                  before->pattern, before->priority, before->definition));
  call->attempt("preview_policy", args, [call, effects, done](const Call::Outcome& outcome) {
    if (outcome.error) return call->fail(*outcome.error);
    Plan plan = plan_with_policy_effects(outcome.result);
    plan.effects = effects;
    done(plan);
  });
}

}  // namespace

void plan_policy(const CallRef& call, const PlanDone& done) { plan_policy_change(call, find<false>(call), "policy", done); }
void plan_operator_policy(const CallRef& call, const PlanDone& done) {
  plan_policy_change(call, find<true>(call), "operator_policy", done);
}
void preview_policy(const CallRef& call) { preview<false>(call); }
void preview_operator_policy(const CallRef& call) { preview<true>(call); }
void list_policies(const CallRef& call) { list<false>(call); }
void get_policy(const CallRef& call) { get<false>(call); }
void put_policy(const CallRef& call) { put<false>(call); }
void delete_policy(const CallRef& call) { remove<false>(call); }
void list_operator_policies(const CallRef& call) { list<true>(call); }
void get_operator_policy(const CallRef& call) { get<true>(call); }
void put_operator_policy(const CallRef& call) { put<true>(call); }
void delete_operator_policy(const CallRef& call) { remove<true>(call); }

// ---- parameters ---------------------------------------------------------------------------------

namespace {

json::array parameters(const CallRef& call) {
  json::array out;
  for (const auto& vhost : call->vhosts())
    for (auto& row : call->rows("list_parameters", {{"vhost", vhost}})) {
      if (call->parameters.contains("component") && row.at("component") != json::string(call->at("component")))
        continue;
      json::object parameter = opened(row.as_object(), "value");
      parameter["vhost"] = vhost;
      out.push_back(std::move(parameter));
    }
  return out;
}

const json::object* named(const CallRef& call, const json::array& rows) {
  for (const auto& row : rows)
    if (row.at("name") == json::string(call->at("name"))) return &row.as_object();
  return nullptr;
}

/// Limits and operator policies can be written as parameters, and bind the policymakers themselves.
/// Returns false after answering with 401.
bool may_change_component(const CallRef& call) {
  const std::string component = call->at("component");
  if (call->has_tag(Tag::administrator) ||
      (component != "vhost-limits" && component != "operator_policy"))
    return true;
  call->fail(401, "not_authorised", missing_tag_reason(call->tags, Tag::administrator));
  return false;
}

json::array global_parameters(const CallRef& call) {
  json::array out;
  for (auto& row : call->rows("list_global_parameters", {})) out.push_back(opened(row.as_object(), "value"));
  return out;
}

}  // namespace

void list_parameters(const CallRef& call) { call->list(parameters(call)); }

bool has_parameter(const CallRef& call) {
  const auto all = parameters(call);
  return named(call, all) != nullptr;
}

void get_parameter(const CallRef& call) {
  const auto all = parameters(call);
  const auto* found = named(call, all);
  if (found == nullptr) return call->not_found();
  call->ok(*found);
}

void put_parameter(const CallRef& call) {
  json::object body;
  if (!may_change_component(call) || !call->read_body(body)) return;
  if (!body.contains("value")) return call->fail(400, "bad_request", "key_missing: value");
  if (call->at("component") == "shovel")
    if (auto may = broker::may_set_shovel(call->broker(), {call->user},
                                          {call->at("vhost"), "shovel", call->at("name"), json::serialize(body["value"])});
        !may)
      return call->fail(may.error());
  if (call->at("component") == "federation-upstream" && !may_set_upstream(call, body["value"])) return;
  const bool existed = has_parameter(call);
  call->run("set_parameter",
            {{"vhost", call->at("vhost")}, {"component", call->at("component")}, {"name", call->at("name")},
             {"value", body["value"]}},
            [call, existed] { call->created_or_updated(existed); });
}

void delete_parameter(const CallRef& call) {
  if (!may_change_component(call)) return;
  call->run("clear_parameter",
            {{"vhost", call->at("vhost")}, {"component", call->at("component")}, {"name", call->at("name")}},
            [call] { call->no_content(); });
}

void list_global_parameters(const CallRef& call) { call->list(global_parameters(call)); }

void get_global_parameter(const CallRef& call) {
  const auto all = global_parameters(call);
  const auto* found = named(call, all);
  if (found == nullptr) return call->not_found();
  call->ok(*found);
}

void put_global_parameter(const CallRef& call) {
  json::object body;
  if (!call->read_body(body)) return;
  if (!body.contains("value")) return call->fail(400, "bad_request", "key_missing: value");
  const auto all = global_parameters(call);
  const bool existed = named(call, all) != nullptr;
  call->run("set_global_parameter", {{"name", call->at("name")}, {"value", body["value"]}},
            [call, existed] { call->created_or_updated(existed); });
}

void delete_global_parameter(const CallRef& call) {
  call->run("clear_global_parameter", {{"name", call->at("name")}}, [call] { call->no_content(); });
}

// ---- definitions --------------------------------------------------------------------------------

void get_definitions(const CallRef& call) {
  const bool one = call->parameters.contains("vhost");
  auto document = std::make_shared<broker::DefinitionsExport>(call->broker().catalogue(), broker::ProductInfo(),
                                                              one ? std::optional(call->at("vhost")) : std::nullopt);
  Response response;
  response.more = [call, document](std::string& out, const auto&) {
    if (!call->serving()) return Next::end;  // cut short: no JSON, so that nobody takes it for whole
    return document->next(out) ? Next::more : Next::end;
  };
  if (const auto file = call->request.parameter("download");
      !file.empty() && file.find_first_of("\"\\\r\n") == std::string::npos)
    response.headers.emplace_back("content-disposition", "attachment; filename=\"" + file + "\"");
  call->respond(std::move(response));
}

static server::ReadDocuments document_in_body(const CallRef& call) {
  return [call] {
    const std::string& body = call->request.body;
    std::vector<broker::DefinitionsDocument> documents(1);
    documents[0].text = form_part(call->request.content_type, body, "file").value_or(body.empty() ? "{}" : std::string_view(body));
    return documents;
  };
}

static void import_from_body(const CallRef& call, bool dry_run, std::shared_ptr<transport::CallSink> answer) {
  json::object args{{"as_user", call->user.name}, {"dry_run", dry_run}};
  if (call->parameters.contains("vhost")) args["into_vhost"] = call->at("vhost");
  answer = server::audited(call->node.log(), "import_definitions", args, std::move(answer));
  server::import_definitions(server::AdminCall{call->node, call->node.app(), std::move(args), std::move(answer)},
                             document_in_body(call));
}

static void apply_from_body(const CallRef& call, bool dry_run, std::shared_ptr<transport::CallSink> answer) {
  json::object args{{"as_user", call->user.name}, {"dry_run", dry_run}};
  for (const char* flag : {"prune", "force", "all_vhosts"}) args[flag] = call->request.flag(flag);
  if (call->parameters.contains("vhost")) args["vhosts"].emplace_array().emplace_back(call->at("vhost"));
  answer = server::audited(call->node.log(), "apply_definitions", args, std::move(answer));
  server::apply_definitions(server::AdminCall{call->node, call->node.app(), std::move(args), std::move(answer)},
                            document_in_body(call));
}

void put_definitions(const CallRef& call) { apply_from_body(call, call->request.flag("dry_run"), call->passing_on()); }

void plan_reconciliation(const CallRef& call, const PlanDone& done) {
  apply_from_body(call, true, std::make_shared<Collector>(*call, [call, done](Collector& got) {
    if (got.error) return call->fail(*got.error);
    Plan plan = plan_with_policy_effects(got.result);
    plan.is_destructive = number_in(object_in(got.result, "counts"), "remove") != 0 || text_view_in(got.result, "verdict") == "needs_force";
    done(plan);
  }));
}

void post_definitions(const CallRef& call) {
  const bool dry_run = call->request.flag("dry_run");
  import_from_body(call, dry_run, dry_run ? call->passing_on() : call->sink([call] { call->no_content(); }));
}

void plan_import(const CallRef& call, const PlanDone& done) {
  import_from_body(call, true, std::make_shared<Collector>(*call, [call, done](Collector& got) {
    got.error ? call->fail(*got.error) : done(plan_with_policy_effects(got.result));
  }));
}

}  // namespace warren::http
