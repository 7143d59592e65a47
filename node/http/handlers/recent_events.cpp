#include "node/http/handlers/recent_events.h"

#include <optional>
#include <string>
#include <utility>

#include "base/lenient_values.h"
#include "node/control/admin_values.h"
#include "node/http/server/call.h"

namespace warren::http {

namespace {

void list_events(const CallRef& call, const Call::Question& question) {
  call->list(
      question, [](const boost::json::object& row) { return std::optional(row); },
      Listing::Order::as_given);
}

}  // namespace

/// Only an administrator sees the changes of users, permissions and nodes.
void list_audit_events(const CallRef& call) {
  const bool sees_all = call->has_tag(Tag::administrator);
  boost::json::object args{{"text", call->request.parameter("text")}, {"objects_only", !sees_all}};
  if (!sees_all || call->parameters.contains("vhost"))
    args["vhosts"] = server::strings_json(call->vhosts());
  if (const std::string text = call->request.parameter("limit"); !text.empty()) {
    const std::int64_t limit = lenient_integer(boost::json::value(text)).value_or(0);
    if (limit < 1) return call->fail(400, "bad_request", "limit must be a number above 0");
    args["limit"] = limit;
  }
  list_events(call, {"list_audit_events", std::move(args)});
}

void list_unroutable_keys(const CallRef& call) {
  const std::string vhost = call->at("vhost"), name = call->at("name");
  if (name != "amq.default" && call->broker().catalogue().find_exchange(vhost, name) == nullptr)
    return call->not_found();
  list_events(call, {"list_unroutable", {{"vhost", vhost}, {"exchange", name}}});
}

}  // namespace warren::http
