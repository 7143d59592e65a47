#include "node/http/handlers/mqtt_state.h"

#include <algorithm>
#include <charconv>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "node/clients/topic_rights.h"
#include "node/control/mqtt/admin_mqtt_state.h"
#include "node/http/handlers/handlers.h"
#include "node/http/lists/rows.h"
#include "node/message/mqtt_topic.h"

namespace warren::http {

namespace json = boost::json;

namespace {

/// Answers with the rows that follow the request's `after` in the order of the column `key`. A page
/// costs the same however many entries come before it.
void answer_mqtt_page(const CallRef& call, Call::Question question, const char* key) {
  constexpr std::size_t kUsualRows = 100, kMostRows = 500;
  std::size_t limit = kUsualRows;
  if (const std::string text = call->request.parameter("page_size"); !text.empty()) {
    const char* const end = text.data() + text.size();
    const auto read = std::from_chars(text.data(), end, limit);
    if (read.ec != std::errc() || read.ptr != end || limit == 0 || limit > kMostRows)
      return call->fail(400, "bad_request", "page_size must be a number from 1 to 500");
  }
  question.args["vhost"] = call->at("vhost");
  question.args["after"] = call->request.parameter("after");
  question.args["limit"] = limit + 1;
  call->gather(question, [call, key, limit](json::array rows) {
    json::value next;
    if (rows.size() > limit) {
      rows.resize(limit);
      next = rows.back().as_object().at(key);
    }
    for (json::value& row : rows)
      for (auto& column : row.as_object())
        if (column.value() == "") column.value() = nullptr;
    call->ok(json::object{{"items", std::move(rows)}, {"next", std::move(next)}});
  });
}

std::string mqtt_exchange_of(const Call& call) {
  return call.node.config().get_string("mqtt.exchange");
}

/// Returns false after a refusal.
bool may_delete_mqtt_session(const CallRef& call) {
  return std::ranges::all_of(
      server::mqtt_session_queues(call->broker(), call->at("vhost"), call->at("client_id")),
      [&call](const std::string& queue) {
        return permitted(call, access::Permission::configure, access::ResourceKind::queue, queue);
      });
}

/// The filter of a request that clears retained messages; nothing after a refusal.
std::optional<json::object> admitted_retained_clearing(const CallRef& call) {
  const std::string filter = call->request.parameter("filter");
  if (filter.empty())
    return call->fail(400, "bad_request", "the parameter filter is missing"), std::nullopt;
  if (auto allowed = may_clear_retained(*call, filter); !allowed)
    return call->fail(allowed.error()), std::nullopt;
  return json::object{{"vhost", call->at("vhost")}, {"filter", filter}};
}

}  // namespace

void list_mqtt_sessions(const CallRef& call) {
  const json::object args{{"contains", call->request.parameter("contains")},
                          {"offline", call->request.flag("offline")},
                          {"with_queues", true}};
  answer_mqtt_page(call, {"list_mqtt_sessions", args}, "client_id");
}

void delete_mqtt_session(const CallRef& call) {
  if (!may_delete_mqtt_session(call)) return;
  call->run("delete_mqtt_session",
            {{"vhost", call->at("vhost")}, {"client_id", call->at("client_id")}},
            [call] { call->no_content(); });
}

void plan_session_deletion(const CallRef& call, const PlanDone& done) {
  if (!may_delete_mqtt_session(call)) return;
  add_queue_losses(
      call, server::mqtt_session_queues(call->broker(), call->at("vhost"), call->at("client_id")),
      {}, done);
}

Result<void> may_list_retained(Call& call, const std::string& filter) {
  const std::string vhost = call.at("vhost"), exchange = mqtt_exchange_of(call);
  access::Access& rights = call.broker().access();
  if (auto read = rights.require(call.user, vhost, access::Permission::read,
                                 access::ResourceKind::exchange, exchange);
      !read)
    return read;
  return rights.require_topic(call.user, vhost, exchange,
                              ::warren::mqtt::to_routing_key(filter.empty() ? "#" : filter),
                              access::Permission::read);
}

Result<void> may_clear_retained(Call& call, const std::string& filter) {
  const std::string vhost = call.at("vhost"), exchange = mqtt_exchange_of(call);
  if (auto write = call.broker().access().require(call.user, vhost, access::Permission::write,
                                                  access::ResourceKind::exchange, exchange);
      !write)
    return write;
  if (filter.find_first_of("+#") != std::string::npos)
    return broker::may_forward_topics(call.broker(), {call.user}, vhost, exchange, std::nullopt);
  const std::string key = ::warren::mqtt::to_routing_key(filter);
  const std::string_view whole(key);
  return broker::may_publish(call.broker(), {call.user}, vhost, exchange, {&whole, 1});
}

void list_retained_messages(const CallRef& call) {
  const std::string filter = call->request.parameter("filter");
  if (auto allowed = may_list_retained(*call, filter); !allowed) return call->fail(allowed.error());
  json::object args;
  if (!filter.empty()) args["filter"] = filter;
  answer_mqtt_page(call, {"list_retained_messages", args}, "topic");
}

void clear_retained_messages(const CallRef& call) {
  if (const auto args = admitted_retained_clearing(call))
    call->pass_on("clear_retained_messages", *args);
}

void plan_retained_clearing(const CallRef& call, const PlanDone& done) {
  const auto args = admitted_retained_clearing(call);
  if (!args) return;
  const auto messages = std::make_shared<std::uint64_t>(0);
  call->each(
      {"list_retained_messages", *args}, [messages](const json::object&) { ++*messages; },
      [messages, done] {
        Plan plan;
        plan.counts["messages"] = *messages;
        plan.is_destructive = *messages != 0;
        done(plan);
      });
}

}  // namespace warren::http
