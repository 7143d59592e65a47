// Members that lost what they had acknowledged (replica::LostEntries, membership::SyncedMarks): the
// leader of the metadata hears of them, and has one after the other come back as a new member.
// And this node, when its data or its process is an older copy.

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/runtime/cluster_service.h"
#include "node/runtime/node.h"
#include "node/runtime/node_brief.h"

namespace warren::server {

namespace json = boost::json;

namespace {

constexpr Millis kLostEvery = 10'000;   // the leader asks
constexpr Millis kAnewAgain = 600'000;  // a node that could not come back tries again

}  // namespace

json::array ClusterService::lost_here() const {
  json::array ids;
  const App* app = node_.member_app();
  if (app == nullptr || app->group() == nullptr) return ids;
  for (const auto& [id, lost] : app->group()->replica().lost_entries())
    if (id != app->group()->self())  // there the other members lost entries (last_resort.h)
      ids.push_back(json::value(fmt::format("{:x}", id.value)));
  for (const std::uint64_t id : marks_.lost()) ids.push_back(json::value(fmt::format("{:x}", id)));
  return ids;
}

bool ClusterService::lost_entries(std::uint64_t member) const {
  const json::value wanted(fmt::format("{:x}", member));
  const auto names = [&](const json::value* ids) {
    const json::array* list = ids == nullptr ? nullptr : ids->if_array();
    return list != nullptr && std::find(list->begin(), list->end(), wanted) != list->end();
  };
  const json::value here = lost_here();
  if (names(&here)) return true;
  const auto all = members();
  return std::any_of(all.begin(), all.end(), [&](const metadata::MemberDef& other) {
    const json::value* brief = briefs_.find(other.id, node_.loop().steady_ms());
    return brief != nullptr && brief->is_object() &&
           names(brief->get_object().if_contains("lost_entries"));
  });
}

/// One at a time, and only while everybody else is there and counted: no majority may depend on it.
void ClusterService::call_back_lost() {
  const App* app = node_.member_app();
  const MetadataGroup* group = app == nullptr ? nullptr : app->group();
  const Millis now = node_.loop().steady_ms();
  if (group == nullptr || !group->leads() || now < lost_.next) return;
  lost_.next = now + kLostEvery;
  const raft::Config config = group->config();
  const auto all = members();
  const bool whole = std::all_of(all.begin(), all.end(), [&](const metadata::MemberDef& member) {
    const raft::NodeId id(member.id);
    return member.ram || (config.is_voter(id) && (id == group->self() || net_->up(id)));
  });
  std::vector<metadata::MemberDef> lost;
  for (const auto& member : all)
    if (!member.ram && lost_entries(member.id)) lost.push_back(member);
  if (lost.empty()) return;
  const metadata::MemberDef& one = lost[lost_.turn++ % lost.size()];
  const auto tell = [this, name = one.name](const std::string& outcome) {
    std::string& said = lost_.said[name];
    if (std::exchange(said, outcome) == outcome) return;
    node_.log().error(LogArea::cluster,
                      "node {} lost entries that it had acknowledged: its disc lost synced data, "
                      "or an older copy of its data was restored. The other nodes send it the data "
                      "that they have, and it must join again as a new member: {}",
                      name, outcome);
  };
  if (!whole) return tell("it waits until all other disc nodes run");
  if (auto may = membership::may_replace_lost(app->broker().catalogue(), one.id); !may)
    return tell(
        "this needs an operator, since " + may.error().text +
        ". When they are empty or not needed, type on that node: 'rabbitmqctl stop_app', 'reset', "
        "'join_cluster' and 'start_app'");
  if (raft::NodeId(one.id) == group->self()) {
    const auto begun = come_back_as_new();
    return tell(begun ? "it begins now" : begun.error().text);
  }
  caller_->call(
      one.name, "lost_entries", {{"node_id", membership::to_hex(one.node_id)}},
      node_.settings().cluster.status_timeout_ms,
      [tell, alive = std::weak_ptr<char>(alive_)](const Result<transport::CallAnswer>& answer) {
        if (!alive.expired()) tell(answer ? "it begins now" : answer.error().text);
      });
}

/// Two processes have this identity. This one ends, or it would take the place of the other as soon
/// as that is restarted.
void ClusterService::end_copy(raft::NodeId refused_by, const std::string& why) {
  constexpr Millis kSure = 3'000;  // a node that was moved is let in when its old place is silent
  after(kSure, [this, refused_by, why] {
    for (const transport::PeerState& peer : net_->states())
      if (peer.peer.id == refused_by && !peer.up && peer.last_error == why)
        return node_.shut_down(why);
  });
}

/// Members that know a later run of this node do not listen to this one. That is so when its data
/// was put back, and its clock is earlier than it was then.
void ClusterService::ask_for_later_runs(std::uint64_t start) {
  constexpr Millis kPatience = 1'000;
  constexpr std::int64_t kMost = std::int64_t{1} << 62;
  if (!still_starts(start)) return;
  for (const std::string& name : other_names())
    ask(name, "node_brief", {}, kPatience, [this, start, name](const Result<json::value>& brief) {
      if (!brief || !still_starts(start)) return;
      boost::system::error_code missing;
      const json::value* said =
          brief->find_pointer("/incarnations/" + membership::to_hex(state().node_id), missing);
      const std::int64_t known = said == nullptr ? 0 : said->to_number<std::int64_t>(missing);
      if (known > kMost || known <= static_cast<std::int64_t>(state().incarnation)) return;
      warn(name +
           " knows a later run of this node: an older copy of its data was restored, and its clock "
           "is earlier than it was then. It starts again as a new run");
      node_.outrun(static_cast<std::uint64_t>(known));
    });
}

/// This process is as it was some time ago: the members have numbers of its run that it would use
/// again.
void ClusterService::begin_new_run() {
  if (node_.app_stops()) return;
  if (still_starts(starts_)) return node_.outrun(state().incarnation);
  if (node_.app() == nullptr) return;
  warn(
      "this node was put back to an earlier moment, as by a snapshot of its machine; it stops its "
      "broker and starts it again");
  node_.stop_app([this] { start_again(); });
}

void ClusterService::start_again() {
  node_.start_app(StartMode::serve, [this](const Result<void>& result) {
    if (!result)
      node_.log().error(LogArea::cluster, "the broker does not start again: {}",
                        result.error().text);
  });
}

Result<void> ClusterService::come_back_as_new() {
  const App* app = node_.member_app();
  if (app == nullptr || !operations_.doing().empty() || state().alone() || state().ram)
    return make_error(Errc::conflict, "it is busy with another change");
  if (node_.loop().steady_ms() < lost_.anew_not_before)
    return make_error(Errc::conflict, "it failed and tries again later; its log says why");
  if (auto critical = quorum_critical_text(node_, *app); !critical.empty())
    return make_error(Errc::unavailable, "it waits: " + critical);
  lost_.anew_not_before = node_.loop().steady_ms() + kAnewAgain;
  node_.log().error(
      LogArea::cluster,
      "this node lost entries that it had acknowledged: its disc lost synced data, or an older "
      "copy of its data was restored. It stops its broker and joins again as a new member, with "
      "all data from the other nodes");
  // The caller is answered first.
  node_.loop().post([this] {
    node_.stop_app([this] {
      const auto start = [this](const Result<std::string>& rebuilt) {
        if (!rebuilt)
          warn("this node could not join again as a new member: " + rebuilt.error().text);
        start_again();
      };
      operations_.rebuild(start, membership::kKeptStore);
    });
  });
  return {};
}

}  // namespace warren::server
