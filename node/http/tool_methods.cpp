#include "node/http/tool_methods.h"

#include <utility>

#include "base/error_cause.h"
#include "base/plumbing/json_reader.h"
#include "node/access/identity.h"
#include "node/control/admin.h"
#include "node/http/metrics/metrics.h"
#include "node/http/server/call.h"

namespace warren::http {

namespace json = boost::json;

namespace {

/// The holder of the cookie may do everything.
access::Identity identity_of_tools() {
  auto login = std::make_shared<access::TokenLogin>();
  login->tags = {"administrator"};
  for (const char* text : {"configure:*/*/*", "write:*/*/*", "read:*/*/*"})
    if (auto scope = access::parse_scope(text)) login->scopes.push_back(std::move(*scope));
  return access::Identity(std::move(login));
}

Error error_of_response(const Response& response) {
  boost::system::error_code not_json;
  const std::string reason = text_in(json::parse(response.body, not_json), "reason");
  if (response.status == 404)
    return make_error(Errc::not_found,
                      reason == "Not Found" ? "the object that it names does not exist" : reason);
  return make_error(response.status >= 500 ? Errc::unavailable : Errc::invalid_argument, reason);
}

void answer_request_plan(server::Node& node, const json::object& args,
                         const std::shared_ptr<transport::CallSink>& sink) {
  Request request;
  request.method = text_in(args, "verb");
  request.path = texts_in(args, "path");
  const Route* route = match_route(all_routes(), request.method, request.path).route;
  if (route == nullptr || route->plan == nullptr)
    return sink->fail(Errc::unsupported, "this request has no plan");
  request.path.insert(request.path.begin(), "api");
  const json::object& query = object_in(args, "query");
  for (const auto& field : query) request.query[field.key()] = text_in(query, field.key());
  request.query["dry_run"] = "plan";
  request.pairs.assign(request.query.begin(), request.query.end());
  request.body = json::serialize(object_in(args, "body"));
  handle_for(node, std::move(request), identity_of_tools(), [sink](const Response& response) {
    if (response.status != 200) return sink->fail(error_of_response(response));
    sink->done(json::parse(response.body));
  });
}

/// The text goes out in rows, because that of many objects is made in steps.
void answer_node_metrics(server::Node& node, const std::shared_ptr<transport::CallSink>& sink) {
  Request request;
  request.method = "GET";
  (void)parse_target(node.settings().http.metrics_path, request);
  handle_metrics(node, request, [&node, sink](Response response) {
    if (response.status != 200) return sink->fail(error_of_response(response));
    sink->row({{"text", response.body}});
    if (!response.more) return sink->done(json::object{});
    const server::AdminCall call{node, node.app(), {}, sink};
    call.in_slices("node_metrics", [more = std::move(response.more)](const auto& step) {
      std::string text;
      const Next next = more(text, [] {});
      if (!text.empty()) step.sink->row({{"text", text}});
      return next != Next::end;
    });
  });
}

}  // namespace

void handle_control_call(server::Node& node, const std::string& method, json::object args,
                         const std::shared_ptr<transport::CallSink>& sink) {
  if (method != "request_plan" && method != "node_metrics")
    return server::handle_admin_call(node, method, std::move(args), sink);
  if (node.app() == nullptr)
    return sink->fail(Errc::unavailable, "app_not_running: the broker on this node is stopped",
                      Cause::app_not_running);
  if (method == "request_plan") return answer_request_plan(node, args, sink);
  answer_node_metrics(node, sink);
}

}  // namespace warren::http
