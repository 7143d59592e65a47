#include "node/http/handlers/recent_events.h"

#include <initializer_list>
#include <optional>
#include <string>
#include <utility>

#include "base/lenient_values.h"
#include "node/control/admin_values.h"
#include "node/http/server/call.h"

namespace warren::http {

namespace {

void list_in_given_order(const CallRef& call, const Call::Question& question) {
  call->list(
      question, [](const boost::json::object& row) { return std::optional(row); },
      Listing::Order::as_given);
}

/// Only an administrator sees the audited changes of users, permissions and nodes.
void list_timeline(const CallRef& call, const char* method, boost::json::object args,
                   std::initializer_list<const char*> numbers) {
  const bool sees_all = call->has_tag(Tag::administrator);
  args["objects_only"] = !sees_all;
  if (!sees_all || call->parameters.contains("vhost"))
    args["vhosts"] = server::strings_json(call->vhosts());
  for (const std::string_view name : numbers) {
    const std::string text = call->request.parameter(std::string(name));
    if (text.empty()) continue;
    const std::int64_t number = lenient_integer(boost::json::value(text)).value_or(-1);
    if (name == "limit" && number < 1)
      return call->fail(400, "bad_request", "limit must be a number above 0");
    if (number < 0)
      return call->fail(400, "bad_request",
                        std::string(name) + " must be a time in milliseconds since 1970");
    args[name] = number;
  }
  list_in_given_order(call, {method, std::move(args)});
}

}  // namespace

void list_events(const CallRef& call) {
  list_timeline(call, "list_events",
                {{"about_node", call->request.parameter("node")},
                 {"queue", call->request.parameter("queue")},
                 {"kind", call->request.parameter("kind")},
                 {"text", call->request.parameter("text")},
                 {"with_nodes", true}},
                {"since", "until", "limit"});
}

void list_audit_events(const CallRef& call) {
  list_timeline(call, "list_audit_events", {{"text", call->request.parameter("text")}}, {"limit"});
}

void list_failovers(const CallRef& call) { list_timeline(call, "failover_history", {}, {"since"}); }

void list_unroutable_keys(const CallRef& call) {
  const std::string vhost = call->at("vhost"), name = call->at("name");
  if (name != "amq.default" && call->broker().catalogue().find_exchange(vhost, name) == nullptr)
    return call->not_found();
  list_in_given_order(call, {"list_unroutable", {{"vhost", vhost}, {"exchange", name}}});
}

}  // namespace warren::http
