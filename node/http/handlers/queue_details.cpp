// The request for one queue. Programs delete queues and scale consumers by its counts, and read a
// missing count as 0. The answer therefore has the counts, or is an error.

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "node/control/admin.h"
#include "node/control/views/setting_sources.h"
#include "node/control/views/unserved_queues.h"
#include "node/http/handlers/handlers.h"
#include "node/http/lists/listing.h"
#include "node/http/lists/rows.h"
#include "node/http/server/call.h"
#include "node/http/server/client_pages.h"
#include "node/http/server/collector.h"

namespace warren::http {

namespace json = boost::json;

namespace {

constexpr Millis kLeaderWaitMs = 3'000, kLeaderPollMs = 50;
/// An election is not awaited if the missing nodes have been silent for this long.
constexpr Millis kLastingOutageMs = 10'000;

const metadata::QueueDef* requested_queue(const CallRef& call) {
  return call->broker().catalogue().find_queue(call->at("vhost"), call->at("name"));
}

bool needs_counts(const CallRef& call) {
  if (call->request.flag("allow_unknown_counts")) return false;
  const auto query = ListQuery::read(call->request);
  return !query || query->columns.empty() ||
         std::ranges::any_of(query->columns, [](const auto& path) {
           return !path.empty() &&
                  (path[0].starts_with("message") || path[0].starts_with("consumer"));
         });
}

/// Names a count that the request needs and the row lacks; empty if there is none.
std::string missing_count(const CallRef& call, const json::object& row) {
  if (!row.contains("counts") || !needs_counts(call)) return "";
  if (text_view_in(row, "counts") == "unknown") return "messages";
  const auto query = ListQuery::read(call->request);
  // A stream keeps its messages, so only its consumers show whether it is in use.
  if (!query || query->columns.empty())
    return text_view_in(row, "type") == "stream" && !row.contains("consumers") ? "consumers" : "";
  for (const auto& path : query->columns) {
    const std::string& name = path.front();
    const bool is_count =
        name == "consumers" || name.starts_with("messages") || name.starts_with("message_bytes");
    if (is_count && !name.ends_with("_details") && !row.contains(name)) return name;
  }
  return "";
}

/// Any running copy may be elected, because a witness can have the deciding vote.
bool expects_leader(const CallRef& call, const json::object& row) {
  const auto since = integer_in(row, "stale_since");
  return !array_in(row, "online").empty() &&
         (since == 0 || call->node.loop().wall_ms() - since < kLastingOutageMs);
}

void answer_with_queue(const CallRef& call, json::object found, json::array consumers) {
  if (const std::string missing = missing_count(call, found); !missing.empty())
    return call->fail(
        503, "unavailable",
        fmt::format("queue '{}' in vhost '{}' is in the state '{}', and its number of {} is "
                    "unknown; add allow_unknown_counts=true to get its other fields",
                    call->at("name"), call->at("vhost"), text_view_in(found, "state"), missing));
  json::object row = queue_json(std::move(found));
  if (const auto* def = requested_queue(call))
    row["effective_settings"] = server::setting_sources(call->app(), *def);
  row["incoming"] = json::array{};
  row["deliveries"] = json::array{};
  answer_with_consumers(call, std::move(row), std::move(consumers));
}

void ask_for_queue(const CallRef& call, Millis wait_until);

void take_queue_rows(const CallRef& call, Millis wait_until, json::array rows,
                     json::array consumers) {
  if (rows.empty() || !rows[0].is_object()) return call->not_found();
  json::object& row = rows[0].get_object();
  if (!row.contains("counts") || call->node.loop().steady_ms() >= wait_until ||
      !needs_counts(call) || !expects_leader(call, row))
    return answer_with_queue(call, std::move(row), std::move(consumers));
  call->node.cluster().after(kLeaderPollMs, [call, wait_until] {
    if (call->serving()) return ask_for_queue(call, wait_until);
    call->fail(503, "unavailable", "the broker on this node is stopping");
  });
}

void ask_for_queue(const CallRef& call, Millis wait_until) {
  const json::object which{{"vhost", call->at("vhost")}, {"name", call->at("name")}};
  const auto take = [call, wait_until](json::array rows, json::array consumers) {
    const auto* def = rows.empty() ? requested_queue(call) : nullptr;
    if (def == nullptr)
      return take_queue_rows(call, wait_until, std::move(rows), std::move(consumers));
    // No node lists the queue while its leadership moves.
    const auto sink = std::make_shared<Collector>(*call, [call, wait_until](Collector& got) {
      if (got.error) return call->fail(*got.error);
      take_queue_rows(call, wait_until, std::move(got.rows), {});
    });
    server::list_unserved_queues({call->node, call->node.app(), {}, sink}, {def->uid}, {});
  };
  call->gather({"list_queues", call->with_rates(which)}, {"list_consumers", which}, take);
}

}  // namespace

void get_queue(const CallRef& call) {
  ask_for_queue(call, call->node.loop().steady_ms() + kLeaderWaitMs);
}

}  // namespace warren::http
