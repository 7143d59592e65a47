#include "node/http/handlers/delayed_messages.h"

#include "base/json_text.h"
#include "base/lenient_values.h"
#include "base/plumbing/json_reader.h"
#include "node/clients/delay_rights.h"
#include "node/clients/topic_rights.h"
#include "node/control/admin.h"
#include "node/http/handlers/handlers.h"
#include "node/http/handlers/report_answer.h"
#include "node/http/server/call.h"

namespace warren::http {

namespace json = boost::json;

namespace {

/// Returns false after a refusal.
bool may_read_delayed(const CallRef& call) {
  if (!permitted(call, access::Permission::read, access::ResourceKind::exchange, call->at("name")))
    return false;
  const auto* exchange =
      call->broker().catalogue().find_exchange(call->at("vhost"), call->at("name"));
  if (exchange == nullptr) return call->not_found(), false;
  const auto may = may_list_delayed(*call, *exchange);
  if (!may) call->fail(may.error());
  return static_cast<bool>(may);
}

void change_delayed_messages(const CallRef& call, const char* method) {
  if (!may_read_delayed(call)) return;
  broker::Broker& broker = call->broker();
  const auto* exchange = broker.catalogue().find_exchange(call->at("vhost"), call->at("name"));
  if (const auto may = broker::may_change_delayed_messages(broker, {call->user}, *exchange); !may)
    return call->fail(may.error());
  json::object args;
  if (!call->read_body(args)) return;
  args["vhost"] = call->at("vhost");
  args["name"] = call->at("name");
  const auto sink = report_answer(call, flag_in(args, "progress"));
  server::handle_admin_call(call->node, method, std::move(args), sink);
}

/// Encodes one row in each step.
Response delayed_page(Call::Outcome outcome) {
  Response response;
  response.body =
      fmt::format(R"({{"total":{},"next":{},"messages":[)", json_text(outcome.result.at("total")),
                  json_text(outcome.result.at("next")));
  response.more = [rows = std::move(outcome.rows), at = std::size_t{0}](std::string& out,
                                                                        const auto&) mutable {
    if (at == rows.size()) {
      out += "]}";
      return Next::end;
    }
    if (at != 0) out += ',';
    append_json(out, rows[at++]);
    return Next::more;
  };
  return response;
}

}  // namespace

Result<void> may_list_delayed(Call& call, const metadata::ExchangeDef& exchange) {
  access::Access& rights = call.broker().access();
  if (auto read = rights.require(call.user, exchange.vhost, access::Permission::read,
                                 access::ResourceKind::exchange, exchange.name);
      !read)
    return read;
  // A remote backend does not reveal its patterns, so it is asked as for a binding to all keys.
  if (call.user.remote && exchange.type == "topic")
    return rights.require_topic(call.user, exchange.vhost, exchange.name, "#",
                                access::Permission::read);
  return broker::may_read_all_topics(call.broker(), call.user, exchange.vhost, exchange.name);
}

void list_delayed_messages(const CallRef& call) {
  if (!may_read_delayed(call)) return;
  json::object args{{"vhost", call->at("vhost")},
                    {"name", call->at("name")},
                    {"base64", call->request.flag("base64")},
                    {"from", call->request.parameter("from")}};
  if (const std::string id = call->request.parameter("message_id"); !id.empty())
    args["message_ids"].emplace_array().emplace_back(id);
  if (const std::string text = call->request.parameter("limit"); !text.empty())
    args["limit"] = lenient_integer(json::value(text)).value_or(0);  // The method refuses 0.
  call->attempt("list_delayed_messages", args, [call](Call::Outcome outcome) {
    if (outcome.error) return call->fail(*outcome.error);
    call->respond(delayed_page(std::move(outcome)));
  });
}

void plan_delayed_change(const CallRef& call, const PlanDone& done) {
  constexpr int kCountedMax = 1'000;
  json::object body;
  if (!may_read_delayed(call) || !call->read_body(body)) return;
  const bool is_all = !body.contains("message_ids") && !body.contains("place");
  json::object args{{"vhost", call->at("vhost")},
                    {"name", call->at("name")},
                    {"base64", flag_in(body, "base64")},
                    {"limit", is_all ? 1 : kCountedMax}};
  for (const char* choice : {"message_ids", "place"})
    if (body.contains(choice)) args[choice] = body[choice];
  Plan plan;
  if (const auto* delay =
          call->broker().catalogue().find_delay(call->at("vhost"), call->at("name")))
    plan.basis.emplace_back(delay->uid);
  call->attempt("list_delayed_messages", args, [=](const Call::Outcome& outcome) mutable {
    if (outcome.error) return call->fail(*outcome.error);
    auto& count = plan.counts["messages"];
    if (is_all)
      count = outcome.result.at("total").to_number<std::uint64_t>();
    else if (outcome.result.at("next").is_null())
      count = outcome.rows.size();
    plan.is_destructive = count != 0U;
    done(plan);
  });
}

void cancel_delayed_messages(const CallRef& call) {
  change_delayed_messages(call, "cancel_delayed_messages");
}

void release_delayed_messages(const CallRef& call) {
  change_delayed_messages(call, "release_delayed_messages");
}

}  // namespace warren::http
