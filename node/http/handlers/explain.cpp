// The routes for `rabbitmqctl explain`: why a queue's messages wait, where a message would go, and
// what happens if a node stops.

#include "base/json_text.h"
#include "node/clients/rights.h"
#include "node/http/handlers/handlers.h"

namespace warren::http {

namespace json = boost::json;

void explain_queue(const CallRef& call) {
  const std::string vhost = call->at("vhost"), name = call->at("name");
  // The keys of message groups are a part of the messages.
  const auto readable = call->broker().access().require(call->user, vhost, access::Permission::read,
                                                        access::ResourceKind::queue, name);
  if (!readable && access::is_pending(readable.error())) return call->fail(readable.error());
  const auto* def = call->broker().catalogue().find_queue(vhost, name);
  const bool shows_keys =
      readable && def != nullptr && broker::may_use_queue(call->broker(), {call->user}, *def);
  call->pass_on(
      "explain",
      json::object{
          {"kind", "queue"}, {"vhost", vhost}, {"subject", name}, {"shows_keys", shows_keys}});
}

void explain_connection(const CallRef& call) {
  call->pass_on("explain", json::object{{"kind", "connection"}, {"subject", call->at("name")}});
}

void explain_stop(const CallRef& call) {
  call->pass_on("explain", json::object{{"kind", "stop"}, {"subject", call->at("node")}});
}

void explain_zone(const CallRef& call) {
  call->pass_on("explain", json::object{{"kind", "zone"}, {"subject", call->at("zone")}});
}

void explain_route(const CallRef& call) {
  const std::string text = call->request.parameter("headers");
  const json::value headers = text.empty() ? json::object() : parsed_json(text);
  if (!headers.is_object()) return call->fail(400, "bad_request", "headers must be a JSON object");
  call->pass_on("explain", json::object{{"kind", "route"},
                                        {"headers", headers},
                                        {"vhost", call->at("vhost")},
                                        {"subject", exchange_name(call->at("name"))},
                                        {"routing_key", call->request.parameter("key")}});
}

}  // namespace warren::http
