#include "node/control/timeline/event_listing.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "node/control/timeline/event_filter.h"
#include "node/control/timeline/event_rows.h"
#include "node/runtime/timeline/timeline_service.h"

namespace warren::server {

namespace json = boost::json;

namespace {

enum class EventView : std::uint8_t { all, audit, failovers };

std::int64_t limit_of_view(const AdminCall& call, EventView view) {
  constexpr auto kAll = static_cast<std::int64_t>(timeline::Timeline::kEventsMax);
  return std::clamp<std::int64_t>(call.number("limit", view == EventView::failovers ? kAll : 200),
                                  1, view == EventView::audit ? 1'000 : kAll);
}

/// The users of a virtual host see no event of an earlier one of the same name.
bool is_of_deleted_vhost(const AdminCall& call, const timeline::Event& event,
                         const json::object& row) {
  const std::string name = text_in(row, "vhost");
  if (name.empty()) return false;
  App* const app = call.node.app();
  const auto* vhost = app == nullptr ? nullptr : app->broker().catalogue().find_vhost(name);
  return vhost == nullptr || vhost->def.id != event.vhost_id();
}

/// Goes through this node's copy of the timeline, the newest event first.
class EventWalk {
 public:
  EventWalk(const AdminCall& call, EventView view)
      : view_(view), filter_(call.args), left_(limit_of_view(call, view)) {}

  bool step(const AdminCall& call) {
    const auto& events = call.node.timeline->events().by_time();
    auto at = before_ ? events.lower_bound(*before_) : events.end();
    if (at == events.begin() || left_ == 0) return false;
    const timeline::Event& event = *(--at)->second;
    before_ = at->first;
    if (event.wall_ms < filter_.since_ms()) return false;
    // The filter must learn of a deleted virtual host, whatever the view and the time.
    const bool is_wanted = is_in_view(event) && event.wall_ms <= filter_.until_ms();
    if (!is_wanted && event.first_word() != "delete_vhost") return true;
    json::object row = timeline_row(event);
    if (view_ == EventView::all) row["text"] = timeline_sentence(row);
    if (!filter_.accepts(row, event.shown_line()) || !is_wanted) return true;
    if (call.flag("objects_only") && is_of_deleted_vhost(call, event, row)) return true;
    --left_;
    if (view_ == EventView::failovers) return call.sink->row(as_failover_row(row));
    if (view_ == EventView::audit) return call.sink->row(as_audit_row(std::move(row)));
    return call.sink->row(row);
  }

 private:
  bool is_in_view(const timeline::Event& event) const {
    if (view_ != EventView::failovers) return view_ == EventView::all || event.is_audited;
    return !event.is_audited &&
           (event.first_word() == "failover" || event.first_word() == "leader_moved");
  }

  const EventView view_;
  EventFilter filter_;
  std::int64_t left_;
  std::optional<timeline::Timeline::Key> before_;
};

template <EventView view>
void list_event_view(AdminCall& call) {
  // A member of release 0.8.0 asks the others for the events that it lacks, which are none.
  if (call.flag("has_timeline")) return done(call);
  const Millis limit_ms = call.within(call.node.settings().cluster.status_timeout_ms) * 8 / 10;
  const auto list = [call] {
    // A node whose broker is stopped, or waits at its start, has its copy too.
    call.node.loop().background_tasks().add("list_events",
                                            [call, walk = std::make_shared<EventWalk>(call, view)] {
                                              if (call.sink->closed()) return false;
                                              if (walk->step(call)) return true;
                                              call.sink->done(json::object{});
                                              return false;
                                            });
  };
  call.node.timeline->catch_up(limit_ms, list);
}

void exchange_timeline(AdminCall& call) {
  if (call.sink->peer().role != "node")
    return call.sink->fail(Errc::permission_denied, "only nodes may call this method");
  call.sink->done(call.node.timeline->answer(call.args));
}

}  // namespace

std::optional<Millis> orderly_stop_of(const Node& node, const std::string& member) {
  const auto newest = [&](const char* kind) {
    const timeline::Event* event =
        node.timeline->events().newest_with(AuditLine(kind).add("node", member).subject());
    return event == nullptr ? Millis{0} : event->wall_ms;
  };
  const Millis stopped_at = newest("node_stopping");
  if (stopped_at <= std::max(newest("node_started"), newest("node_returned"))) return std::nullopt;
  return stopped_at;
}

void add_timeline_methods(AdminTable& table) {
  table["list_events"] = reading(Needs::nothing, list_event_view<EventView::all>);
  table["list_audit_events"] = reading(Needs::app, list_event_view<EventView::audit>);
  table["failover_history"] = reading(Needs::app, list_event_view<EventView::failovers>);
  table["timeline_exchange"] = reading(Needs::nothing, exchange_timeline);
}

}  // namespace warren::server
