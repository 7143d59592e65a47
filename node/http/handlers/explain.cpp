// The routes for `rabbitmqctl explain`: why a queue's messages wait, where a message would go, and
// what happens if a node stops.

#include "node/http/handlers/handlers.h"

namespace warren::http {

namespace json = boost::json;

void explain_queue(const CallRef& call) {
  call->pass_on(
      "explain",
      json::object{{"kind", "queue"}, {"vhost", call->at("vhost")}, {"subject", call->at("name")}});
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
  call->pass_on("explain", json::object{{"kind", "route"},
                                        {"vhost", call->at("vhost")},
                                        {"subject", exchange_name(call->at("name"))},
                                        {"routing_key", call->request.parameter("key")}});
}

}  // namespace warren::http
