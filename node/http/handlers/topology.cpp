// Queues and exchanges: listed, declared, deleted, purged.

#include "base/plumbing/json_reader.h"
#include "node/broker/definitions/definitions.h"
#include "node/broker/deletion/plain_deletion.h"
#include "node/http/handlers/api_caller.h"
#include "node/control/admin.h"
#include "node/http/handlers/handlers.h"
#include "node/http/lists/listing.h"
#include "node/http/lists/rows.h"
#include "node/http/server/call.h"

#include <map>

namespace warren::http {

namespace json = boost::json;
using access::Permission;
using access::ResourceKind;

bool permitted(const CallRef& call, Permission permission, ResourceKind kind, const std::string& name) {
  auto granted = call->broker().access().require(call->user, call->at("vhost"), permission, kind, name);
  if (granted) return true;
  call->fail(granted.error());
  return false;
}

bool read_arguments(const CallRef& call, const json::object& body, FieldTable& out) {
  const auto* value = body.if_contains("arguments");
  if (value == nullptr || value->is_null() || (value->is_array() && value->as_array().empty())) return true;
  if (!value->is_object()) return call->fail(400, "bad_request", "arguments are not a JSON object"), false;
  auto table = broker::json_to_table(value->as_object());
  if (!table) return call->fail(table.error()), false;
  out = std::move(*table);
  return true;
}

/// A boolean of the body, also as the words true and false. False after a 400.
static bool read_flag(const CallRef& call, const json::object& body, const char* key, bool& out) {
  const auto* value = body.if_contains(key);
  if (value == nullptr || value->is_null()) return true;
  if (value->is_bool()) return out = value->as_bool(), true;
  if (value->is_string() && (value->as_string() == "true" || value->as_string() == "false"))
    return out = value->as_string() == "true", true;
  call->fail(400, "bad_request", std::string(key) + " is not a boolean");
  return false;
}

// ---- queues -------------------------------------------------------------------------------------

void put_queue(const CallRef& call) {
  json::object body;
  if (!call->read_body(body)) return;
  metadata::QueueDef def;
  def.vhost = call->at("vhost");
  def.name = call->at("name");
  def.durable = true;
  def.user = call->user.name;
  if (!read_flag(call, body, "durable", def.durable) || !read_flag(call, body, "auto_delete", def.auto_delete) ||
      !read_arguments(call, body, def.arguments))
    return;
  if (def.name.size() > 255) return call->fail(400, "bad_request", "the name is longer than 255 bytes");
  change_topology<bool>(call, [&](auto& topology, const auto& done) { topology.declare_queue({def}, done); },
                        [call](const auto& made) { *made ? call->created_or_updated(false) : call->no_content(); });
}

std::shared_ptr<broker::QueueEndpoint> open_queue(const CallRef& call, bool without_leader) {
  auto queue = call->broker().endpoint(call->at("vhost"), call->at("name"));
  if (!queue) return call->not_found(), nullptr;
  if (auto own = broker::may_use_queue(call->broker(), {call->user}, queue->def()); !own)
    return call->fail(400, "bad_request", "RESOURCE_LOCKED - " + own.error().text), nullptr;
  const bool needs_no_home = queue->def().moves() || call->broker().queues().faults().is_out_of_service(queue->def().uid);
  if (!queue->reachable() && !(without_leader && needs_no_home))
    return call->fail(404, "Object Not Found", call->broker().home_down_text(queue->def())), nullptr;
  return queue;
}

void expect_home(const CallRef& call, const broker::QueueEndpoint& queue) {
  if (!call->broker().queues().is_home(queue.def()))
    call->give_up_in_time((queue.def().moves() ? "the leader of queue '" : "the home node of queue '") + queue.def().name +
                          "' does not answer; it may still carry out the request");
}

void delete_queue(const CallRef& call) {
  const auto queue = broker::may_delete_queue(call->broker(), {call->user}, call->at("vhost"), call->at("name"));
  if (!queue) return call->fail(queue.error());
  if (!*queue) return call->not_found();
  const broker::DeleteIf condition{call->request.flag("if-unused"), call->request.flag("if-empty")};
  change_topology<broker::Figure>(
      call, [&](auto& topology, const auto& done) { topology.delete_queue(call->at("name"), condition, done); },
      [call](const auto&) { call->no_content(); });
  expect_home(call, **queue);
  if (call->answered() || !broker::may_await_letters(call->broker(), (*queue)->def().uid)) return;
  // A queue that answers gets the time to send its dead letters.
  (*queue)->ask_depth([waiting = call->weak_from_this()](const broker::Asked<broker::QueueDepth>& depth) {
    if (const auto self = waiting.lock(); self && depth.error == broker::QueueError::none) self->heard_ms.reset();
  });
}

void purge_queue(const CallRef& call) {
  auto queue = open_queue(call);
  if (!queue || !permitted(call, Permission::read, ResourceKind::queue, call->at("name"))) return;
  if (queue->def().type == metadata::QueueType::stream)
    return call->fail(400, "bad_request", "NOT_IMPLEMENTED - purge of a stream");
  change_topology<std::uint64_t>(call, [&](auto& topology, const auto& done) { topology.purge(call->at("name"), done); },
                                 [call](const auto&) { call->no_content(); });
  expect_home(call, *queue);
}

void queue_actions(const CallRef& call) {
  json::object body;
  if (!call->read_body(body) || !open_queue(call)) return;
  const auto* action = body.if_contains("action");
  if (action == nullptr || (*action != "sync" && *action != "cancel_sync"))
    return call->fail(400, "bad_request", "action must be sync or cancel_sync");
  call->no_content();  // copies of a queue are always in step
}

namespace {

void change_copies(const CallRef& call, const char* method) {
  json::object body;
  if (!call->read_body(body) || !open_queue(call, true)) return;
  const auto* node = body.if_contains("node");
  if (node == nullptr || !node->is_string()) return call->fail(400, "bad_request", "node is missing");
  call->run(method, {{"vhost", call->at("vhost")}, {"name", call->at("name")}, {"node", *node}},
            [call] { call->no_content(); });
}

void change_deliveries(const CallRef& call, const char* method) {
  if (!permitted(call, Permission::configure, ResourceKind::queue, call->at("name"))) return;
  const auto queue = open_queue(call);
  if (!queue) return;
  call->run(method, {{"vhost", call->at("vhost")}, {"name", call->at("name")}}, [call] { call->no_content(); });
  expect_home(call, *queue);
}

}  // namespace

void pause_queue(const CallRef& call) { change_deliveries(call, "pause_queue"); }
void resume_queue(const CallRef& call) { change_deliveries(call, "resume_queue"); }
void add_copy(const CallRef& call) { change_copies(call, "add_member"); }
void delete_copy(const CallRef& call) { change_copies(call, "delete_member"); }
void move_leader(const CallRef& call) { change_copies(call, "transfer_leadership"); }

void rebalance_queues(const CallRef& call) {
  call->attempt("rebalance", {{"type", "all"}}, [call](const Call::Outcome& outcome) {
    if (outcome.error) return call->fail(*outcome.error);
    const json::array& warnings = array_in(outcome.result.as_object(), "warnings");
    warnings.empty() ? call->no_content() : call->fail(503, "unavailable", std::string(warnings.front().as_string()));
  });
}

// ---- exchanges ----------------------------------------------------------------------------------

namespace {

json::object exchange_json(json::object row) {
  row["arguments"] = plain_table(row["arguments"]);
  if (row["policy"].is_string() && row["policy"].as_string().empty()) row["policy"] = nullptr;
  return row;
}

}  // namespace

namespace {

/// What all nodes have counted of exchanges, by vhost and name.
using ExchangeStats = std::map<std::pair<std::string, std::string>, json::object>;

void with_exchange_stats(const CallRef& call, const json::object& which, std::function<void(const ExchangeStats&)> then) {
  auto stats = std::make_shared<ExchangeStats>();
  call->each({"list_exchange_counts", call->with_rates(which)},
             [stats](const json::object& row) {
               if (const auto* more = row.if_contains("message_stats"); more != nullptr && more->is_object())
                 (*stats)[{text_in(row, "vhost"), text_in(row, "name")}] = more->get_object();
             },
             [stats, then = std::move(then)] { then(*stats); });
}

void put_stats(json::object& row, const ExchangeStats& stats) {
  const auto found = stats.find({text_in(row, "vhost"), text_in(row, "name")});
  if (found != stats.end()) row["message_stats"] = found->second;
}

}  // namespace

void list_exchanges(const CallRef& call) {
  with_exchange_stats(call, call->scope(), [call](const ExchangeStats& all) {
    call->list({"list_exchanges", call->scope()},
               [call, stats = all](const json::object& row) -> std::optional<json::object> {
                 if (!call->sees(text_view_in(row, "vhost"))) return std::nullopt;
                 json::object out = exchange_json(row);
                 put_stats(out, stats);
                 return out;
               });
  });
}

void get_exchange(const CallRef& call) {
  const json::object which{{"vhost", call->at("vhost")}, {"name", exchange_name(call->at("name"))}};
  with_exchange_stats(call, which, [call, which](const ExchangeStats& stats) {
    call->gather({"list_exchanges", which}, [call, stats](json::array rows) {
      if (rows.empty()) return call->not_found();
      json::object found = exchange_json(std::move(rows[0].get_object()));
      put_stats(found, stats);
      found["incoming"] = json::array{};
      found["outgoing"] = json::array{};
      call->ok(std::move(found));
    });
  });
}

void put_exchange(const CallRef& call) {
  json::object body;
  if (!call->read_body(body)) return;
  metadata::ExchangeDef def;
  def.vhost = call->at("vhost");
  def.name = call->at("name");
  def.user = call->user.name;
  def.type = text_in(body, "type", "direct");
  if (!read_flag(call, body, "durable", def.durable) || !read_flag(call, body, "auto_delete", def.auto_delete) ||
      !read_flag(call, body, "internal", def.internal) || !read_arguments(call, body, def.arguments))
    return;
  if (def.name.size() > 255) return call->fail(400, "bad_request", "the name is longer than 255 bytes");
  bool delayed = false;  // LavinMQ's API has a field for its argument
  if (!read_flag(call, body, "delayed", delayed)) return;
  if (delayed) def.arguments.set("x-delayed-exchange", FieldValue(true));
  const auto declare = [&](broker::Topology& topology, const auto& done) {
    topology.declare_exchange(def, [call, done](const Result<bool>& made) {
      if (!made && made.error().code == Errc::unsupported) return call->fail(400, "bad_request", made.error().text);
      done(made);
    });
  };
  change_topology<bool>(call, declare, [call](const auto& made) { *made ? call->created_or_updated(false) : call->no_content(); });
}

void delete_exchange(const CallRef& call) {
  const std::string name = call->at("name");
  if (call->broker().catalogue().find_exchange(call->at("vhost"), name) == nullptr) return call->not_found();
  const bool if_unused = call->request.flag("if-unused");
  change_topology<void>(call, [&](auto& topology, const auto& done) { topology.delete_exchange(name, if_unused, done); },
                        [call](const auto&) { call->no_content(); });
}

}  // namespace warren::http
