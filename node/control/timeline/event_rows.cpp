#include "node/control/timeline/event_rows.h"

#include <fmt/args.h>
#include <fmt/format.h>

#include <array>
#include <boost/json/parse.hpp>
#include <string_view>
#include <utility>

#include "base/audit.h"
#include "base/plumbing/json_reader.h"
#include "base/text.h"
#include "node/stats/queue_reasons.h"

namespace warren::server {

namespace json = boost::json;

namespace {

struct EventSentence {
  std::string_view kind;
  std::string_view variant;  ///< the event's `cause` or `resource`; empty for any other
  std::string_view form;
};

constexpr auto kEventSentences = std::to_array<EventSentence>({
    {"node_started", "", "{node} has started"},
    {"node_stopping", "", "{node} stops in order, and closes its clients' connections"},
    {"node_crashed", "", "{node} has crashed with {signal}; its log has the stack"},
    {"node_lost", "died", "{node} has died, or its connection to {reporter} has broken"},
    {"node_lost", "silent", "{node} has fallen silent, as seen by {reporter}"},
    {"node_lost", "", "{node} does not answer {reporter}, which has just started"},
    {"node_returned", "", "{node} answers {reporter} again after {lasted}"},
    {"node_joined", "", "{node} has joined the cluster"},
    {"node_vanished", "", "{node} is unreachable, and peer discovery no longer names it"},
    {"node_kept", "", "{node} stays a member, because data depends on it"},
    {"node_expired", "vanished", "A majority agrees that {node} has vanished, and removes it"},
    {"node_expired", "", "The RAM node {node} has been absent for too long, and is being removed"},
    {"node_removed", "", "{node} is no longer a member of the cluster"},
    {"alarm_raised", "memory", "{node} is short of memory, and publishers wait"},
    {"alarm_raised", "", "{node} is short of disc space, and publishers wait"},
    {"alarm_cleared", "memory", "The memory alarm of {node} has ended after {lasted}"},
    {"alarm_cleared", "", "The disc alarm of {node} has ended after {lasted}"},
    {"disc_hung", "", "The disc of {node} hangs"},
    {"disc_recovered", "", "The disc of {node} works again after {lasted}"},
    {"majority_lost", "", "{node} reaches no majority of the disc nodes"},
    {"majority_regained", "", "{node} reaches a majority again after {lasted}"},
    {"failover", "died", "{to} took {queue} over after {pause}, because {from} went down"},
    {"failover", "stalled",
     "{to} took {queue} over after {pause}, because the disc of {from} stalled"},
    {"failover", "deposed",
     "{to} took {queue} over after {pause}, because {from} had lost its majority"},
    {"failover", "", "{to} took {queue} over after {pause}, because {from} fell silent"},
    {"leader_moved", "", "{from} handed {queue} over to {to}, with a pause of {pause}"},
    {"copy_added", "", "{to} gets a copy of {queue}"},
    {"copy_removed", "", "{from} gives up its copy of {queue}"},
    {"copy_moved", "", "A copy of {queue} moves from {from} to {to}"},
    {"messages_given_up", "",
     "The delivery limit of {queue} has dropped {messages}, for lack of a dead letter exchange"},
});

std::string event_span_text(Millis span) {
  if (span < 1'000) return fmt::format("{} ms", span);
  return span < 10'000 ? fmt::format("{:.1f} s", static_cast<double>(span) / 1000)
                       : span_text(span);
}

std::string audited_change_sentence(const json::object& row, const json::object& details) {
  std::string object = text_in(row, "name");
  for (const char* key : {"username", "node", "queue", "exchange"})
    if (object.empty()) object = text_in(details, key);
  const std::string vhost = text_in(row, "vhost");
  return fmt::format("{} ran {}{}{}{}", text_in(row, "user"), text_in(row, "action"),
                     object.empty() ? "" : " on '" + object + "'",
                     vhost.empty() ? "" : " in vhost '" + vhost + "'",
                     text_in(details, "outcome") == "unknown" ? ", with an unknown outcome" : "");
}

}  // namespace

json::object timeline_row(const timeline::Event& event) {
  boost::system::error_code error;
  json::value parsed = json::parse(audit_line_json(event.shown_line()), error);
  const json::object fields =
      error ? json::object{{"line", event.shown_line()}} : std::move(parsed.get_object());
  json::object row{{"time", event.wall_ms},
                   {"kind", event.is_audited ? "audit" : event.first_word()},
                   {"node", event.reporter},
                   {"reporter", event.reporter},
                   {"vhost", ""},
                   {"name", ""}};
  if (event.is_audited)
    for (const char* key : {"action", "user", "address", "via", "client"}) row[key] = "";
  json::object details;
  for (const auto& [key, value] : fields) {
    if (key == "action" && !event.is_audited) continue;
    // The `node` of an audited change is the one that has received the request.
    const bool is_column =
        key == "node" ? !event.is_audited : key != "time" && key != "kind" && row.contains(key);
    (is_column ? row : details)[key] = value;
  }
  row["details"] = std::move(details);
  return row;
}

std::string timeline_sentence(const json::object& row) {
  const json::object& details = row.at("details").as_object();
  const std::string kind = text_in(row, "kind");
  if (kind == "audit") return printable(audited_change_sentence(row, details));
  const std::string variant = text_in(details, "cause") + text_in(details, "resource");
  for (const EventSentence& sentence : kEventSentences) {
    if (sentence.kind != kind || (!sentence.variant.empty() && sentence.variant != variant))
      continue;
    const std::string from = text_in(details, "from");
    fmt::dynamic_format_arg_store<fmt::format_context> values;
    values.push_back(fmt::arg("node", text_in(row, "node")));
    values.push_back(fmt::arg("reporter", text_in(row, "reporter")));
    values.push_back(fmt::arg("from", from.empty() ? std::string("a former node") : from));
    values.push_back(fmt::arg("signal", text_in(details, "signal")));
    values.push_back(fmt::arg("to", text_in(details, "to")));
    values.push_back(fmt::arg("queue", fmt::format("queue '{}' in vhost '{}'", text_in(row, "name"),
                                                   text_in(row, "vhost"))));
    values.push_back(fmt::arg("lasted", event_span_text(integer_in(details, "lasted_ms"))));
    values.push_back(fmt::arg("pause", event_span_text(integer_in(details, "unavailable_ms"))));
    const std::int64_t count = integer_in(details, "count");
    values.push_back(
        fmt::arg("messages", fmt::format("{} {}", count, count == 1 ? "message" : "messages")));
    return printable(fmt::vformat(sentence.form, values));
  }
  return printable(fmt::format("{} on {}", kind, text_in(row, "node")));  // from a later release
}

json::object as_failover_row(const json::object& row) {
  json::object out{{"time", row.at("time")}, {"vhost", row.at("vhost")}, {"name", row.at("name")}};
  for (const auto& [key, value] : row.at("details").as_object()) out[key] = value;
  return out;
}

json::object as_audit_row(json::object row) {
  row.erase("kind");
  row.erase("reporter");
  return row;
}

}  // namespace warren::server
