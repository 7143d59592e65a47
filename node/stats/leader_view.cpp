#include "node/stats/leader_view.h"

#include <algorithm>
#include <utility>

#include "base/plumbing/json_reader.h"

namespace warren::server {

namespace json = boost::json;

LeaderView leader_view(const std::set<metadata::QueueUid>& leaderless,
                       const broker::Failovers& failovers, Millis wall_ms) {
  LeaderView view;
  view.leaderless_count = leaderless.size();
  for (const metadata::QueueUid uid : leaderless) {
    if (view.leaderless.size() == LeaderView::kListedMax) break;
    view.leaderless.push_back(uid);
  }
  static_assert(LeaderView::kListedMax < broker::Failovers::kRecentMax);
  std::size_t listed = 0;
  for (const broker::Failovers::Recent& change : failovers.recent()) {
    const Millis age = wall_ms - change.wall_ms;
    if (age < 0) break;  // the change took place before the clock was set back
    if (++listed > LeaderView::kListedMax) {
      view.unlisted_change_age = age;
      break;
    }
    Millis& latest = view.change_ages.try_emplace(change.vhost, age).first->second;
    latest = std::min(latest, age);
  }
  return view;
}

json::object leader_view_json(const LeaderView& view) {
  json::object out, ages;
  out["leaderless"] = json::array(view.leaderless.begin(), view.leaderless.end());
  out["leaderless_count"] = view.leaderless_count;
  for (const auto& [vhost, age] : view.change_ages) ages[vhost] = age;
  out["change_ages"] = std::move(ages);
  if (view.unlisted_change_age) out["unlisted_change_age"] = *view.unlisted_change_age;
  return out;
}

LeaderView read_leader_view(const json::object& answer) {
  LeaderView view;
  const auto* field = answer.if_contains("leaders");
  if (field == nullptr || !field->is_object()) return view;
  const json::object& sent = field->get_object();
  for (const json::value& value : array_in(sent, "leaderless")) {
    if (view.leaderless.size() == LeaderView::kListedMax) break;
    boost::system::error_code invalid;
    const auto uid = value.to_number<metadata::QueueUid>(invalid);
    if (!invalid) view.leaderless.push_back(uid);
  }
  view.leaderless_count =
      static_cast<std::uint64_t>(std::max<std::int64_t>(0, integer_in(sent, "leaderless_count")));
  for (const auto& [vhost, age] : object_in(sent, "change_ages"))
    if (age.is_int64()) view.change_ages[std::string(vhost)] = age.get_int64();
  if (const Millis age = integer_in(sent, "unlisted_change_age", -1); age >= 0)
    view.unlisted_change_age = age;
  return view;
}

}  // namespace warren::server
