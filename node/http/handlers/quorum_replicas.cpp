// The replicas of quorum queues: their status, and adding or removing those of one node.

#include <utility>

#include "node/http/handlers/handlers.h"

namespace warren::http {

namespace json = boost::json;

namespace {

/// Answers 204, or an error if the method has failed or names a queue that it could not change.
void change_replicas_of_node(const CallRef& call, const char* method, json::object args) {
  if (call->broker().catalogue().find_member(call->at("node")) == nullptr &&
      call->at("node") != call->node.settings().node_name)
    return call->not_found();
  args["node"] = call->at("node");
  call->attempt(method, args, [call](const Call::Outcome& came) {
    if (came.error) return call->fail(*came.error);
    for (const json::value& row : came.rows)
      if (const json::value* result = row.as_object().if_contains("result");
          result != nullptr && *result != "ok")
        return call->fail(400, "bad_request", "a queue was not changed: " + json::serialize(row));
    call->no_content();
  });
}

}  // namespace

void quorum_queue_status(const CallRef& call) {
  if (!open_queue(call, true)) return;
  call->attempt("quorum_status", {{"vhost", call->at("vhost")}, {"name", call->at("name")}},
                [call](Call::Outcome came) {
                  if (came.error) return call->fail(*came.error);
                  call->list(std::move(came.rows));
                });
}

void grow_replicas(const CallRef& call) {
  json::object body, args;
  if (!call->read_body(body)) return;
  for (const char* key : {"vhost_pattern", "queue_pattern", "strategy"}) {
    const json::value* value = body.if_contains(key);
    if (value == nullptr || !value->is_string())
      return call->fail(400, "bad_request", std::string(key) + " is missing");
    args[key] = *value;
  }
  if (args["strategy"] != "all" && args["strategy"] != "even")
    return call->fail(400, "bad_request", "the strategy must be all or even");
  if (const json::value* membership = body.if_contains("membership"))
    args["membership"] = *membership;
  change_replicas_of_node(call, "grow", std::move(args));
}

void shrink_replicas(const CallRef& call) { change_replicas_of_node(call, "shrink", {}); }

}  // namespace warren::http
