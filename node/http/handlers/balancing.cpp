#include "node/http/handlers/balancing.h"

#include <string>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "node/http/lists/rows.h"
#include "node/http/server/call.h"

namespace warren::http {

namespace json = boost::json;

namespace {

/// The rows stay, because they explain the traffic between the nodes.
void hide_foreign_queue_names(Call& call, json::value* rows) {
  if (rows == nullptr || !rows->is_array()) return;
  for (json::value& item : rows->get_array()) {
    json::object* const row = item.if_object();
    if (row == nullptr || !row->contains("vhost") || call.sees(text_view_in(*row, "vhost")))
      continue;
    row->erase("vhost");
    row->erase("name");
  }
}

void run_balancing_control(const CallRef& call, const char* method, const json::object& args) {
  call->run(method, args, [call] { call->no_content(); });
}

}  // namespace

void get_balancing(const CallRef& call) {
  call->attempt("balancing_status", {}, [call](Call::Outcome came) {
    if (came.error) return call->fail(*came.error);
    if (!call->serving())
      return call->fail(503, "unavailable", "the broker on this node is stopping");
    json::object* const status = came.result.if_object();
    if (status == nullptr) return call->fail(500, "internal_error", "the node gave no answer");
    for (const char* list : {"moves", "holds"})
      hide_foreign_queue_names(*call, status->if_contains(list));
    call->ok(std::move(*status));
  });
}

void pause_balancing(const CallRef& call) { run_balancing_control(call, "pause_balancing", {}); }
void resume_balancing(const CallRef& call) { run_balancing_control(call, "resume_balancing", {}); }

void put_balancing_rate(const CallRef& call) {
  json::object body;
  if (!call->read_body(body)) return;
  const json::value* rate = body.if_contains("rate");
  if (rate == nullptr || !(rate->is_string() || rate->is_int64()))
    return call->fail(400, "bad_request", "rate must be a size such as 50MB, or 'default'");
  const std::string text =
      rate->is_string() ? std::string(rate->get_string()) : std::to_string(rate->get_int64());
  run_balancing_control(call, "set_balancing_rate", {{"rate", text}});
}

void begin_emptying(const CallRef& call) {
  run_balancing_control(call, "empty_node", {{"node", call->at("node")}, {"cancel", false}});
}

void cancel_emptying(const CallRef& call) {
  run_balancing_control(call, "empty_node", {{"node", call->at("node")}, {"cancel", true}});
}

}  // namespace warren::http
