#include "node/control/views/recent_events.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/audit.h"
#include "cluster/transport/calls/call_args.h"
#include "node/config/logging/recent_audit.h"
#include "node/control/cluster_listing.h"

namespace warren::server {

namespace {

namespace json = boost::json;

std::size_t event_limit(const AdminCall& call) {
  constexpr std::int64_t kDefault = 200, kMost = 1'000;
  return static_cast<std::size_t>(
      std::clamp<std::int64_t>(call.number("limit", kDefault), 1, kMost));
}

std::set<std::string> vhost_set(const AdminCall& call) {
  const std::vector<std::string> names = call.vhosts();
  return {names.begin(), names.end()};
}

/// The users of a virtual host do not see the events of an earlier one with the same name.
bool ends_visible_events(const AdminCall& call, const json::object& row) {
  return call.flag("objects_only") && transport::text_arg(row, "action") == "delete_vhost";
}

/// Keeps the rows with the latest `time`. Rows of the same time stay in the order of their arrival.
class NewestRows final : public RowMerger {
 public:
  using RowMerger::RowMerger;

  bool add(const json::object& row) override {
    rows_.emplace(transport::number_arg(row, "time", 0), row);
    if (rows_.size() > limit_) rows_.erase(std::prev(rows_.end()));
    return true;
  }
  bool finish() override {
    if (rows_.empty()) return false;
    const json::object row = std::move(rows_.extract(rows_.begin()).mapped());
    if (!ends_visible_events(call_, row))
      return ended_vhosts_.contains(transport::text_arg(row, "vhost")) || call_.sink->row(row);
    ended_vhosts_.insert(transport::text_arg(row, "name"));
    return true;
  }

 private:
  const std::size_t limit_{event_limit(call_)};
  std::multimap<std::int64_t, json::object, std::greater<>> rows_;
  std::set<std::string> ended_vhosts_;
};

std::unique_ptr<RowMerger> merge_newest_rows(const AdminCall& call) {
  return std::make_unique<NewestRows>(call);
}

// ---- the audit log ------------------------------------------------------------------------------

/// Whether the action concerns objects that every user of a virtual host may list.
bool concerns_all_users(std::string_view action) {
  for (const std::string_view ending :
       {"_queue", "_exchange", "_policy", "_messages", "_dead_letters", "_super_stream", "bind"})
    if (action.ends_with(ending)) return true;
  return false;
}

json::object audit_row(const config::RecentAudit::Event& event, const std::string& node) {
  boost::system::error_code error;
  json::value parsed = json::parse(audit_line_json(event.line), error);
  const json::object fields =
      error ? json::object{{"line", event.line}} : std::move(parsed.get_object());
  json::object row{{"time", event.wall_ms}, {"node", node}}, details;
  for (const char* key : {"action", "user", "address", "via", "client", "vhost", "name"})
    row[key] = "";
  for (const auto& field : fields)
    (field.key() != "node" && row.contains(field.key()) ? row : details)[field.key()] =
        field.value();
  row["details"] = std::move(details);
  return row;
}

void list_audit_events(AdminCall& call) {
  call.in_slices("list_audit_events", [events = call.node.log().recent_audit().events(),
                                       vhosts = vhost_set(call),
                                       left = event_limit(call)](const AdminCall& call) mutable {
    if (events.empty() || left == 0) return false;
    const auto event = std::move(events.back());
    events.pop_back();
    const json::object row = audit_row(*event, call.node.settings().node_name);
    if (ends_visible_events(call, row) && vhosts.erase(transport::text_arg(row, "name")) != 0)
      return call.sink->row(
          {{"time", row.at("time")}, {"action", row.at("action")}, {"name", row.at("name")}});
    const std::string text = call.text("text");
    // The line has a name with its special characters escaped.
    const bool has_text = event->line.find(text) != std::string::npos ||
                          transport::text_arg(row, "name").find(text) != std::string::npos;
    if (!has_text ||
        (call.args.contains("vhosts") && !vhosts.contains(transport::text_arg(row, "vhost"))) ||
        (call.flag("objects_only") && !concerns_all_users(transport::text_arg(row, "action"))))
      return true;
    --left;
    return call.sink->row(row);
  });
}

// ---- unroutable keys ----------------------------------------------------------------------------

void list_unroutable(AdminCall& call) {
  struct Listed {
    std::string vhost, exchange;
    broker::Unroutable<std::string> key;
  };
  std::multimap<Millis, Listed, std::greater<>> listed;
  const auto vhosts = vhost_set(call);
  const std::string only = call.text("exchange") == "amq.default" ? "" : call.text("exchange");
  const std::size_t limit = event_limit(call);
  for (const auto& exchange : call.broker().totals.unroutable.exchanges()) {
    const auto counts = exchange.counts.lock();
    if (!counts || counts->deleted || !vhosts.contains(exchange.vhost) ||
        (call.args.contains("exchange") && counts->name != only))
      continue;
    for (const auto& key : exchange.keys) {
      if (listed.size() == limit && key.time_ms <= listed.rbegin()->first) break;
      listed.emplace(key.time_ms, Listed{exchange.vhost, counts->name, key});
      if (listed.size() > limit) listed.erase(std::prev(listed.end()));
    }
  }
  call.in_slices("list_unroutable", [listed = std::move(listed)](const AdminCall& call) mutable {
    if (listed.empty()) return false;
    const auto [vhost, exchange, key] = std::move(listed.extract(listed.begin()).mapped());
    return call.sink->row({{"time", key.time_ms},
                           {"node", call.node.settings().node_name},
                           {"vhost", vhost},
                           {"exchange", exchange},
                           {"routing_key", key.routing_key},
                           {"count", key.count},
                           {"outcome", key.was_returned ? "returned" : "dropped"},
                           {"user", key.user},
                           {"connection", key.connection},
                           {"queue", key.queue}});
  });
}

}  // namespace

void add_recent_event_methods(AdminTable& table) {
  table["list_audit_events"] = cluster_list(Needs::app, list_audit_events, merge_newest_rows);
  table["list_unroutable"] = cluster_list(Needs::app_and_vhost, list_unroutable, merge_newest_rows);
}

}  // namespace warren::server
