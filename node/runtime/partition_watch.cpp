#include "node/runtime/partition_watch.h"

#include <algorithm>
#include <utility>

#include "node/app/maintenance.h"
#include "node/runtime/node.h"
#include "node/runtime/node_brief.h"
#include "node/runtime/peer_status.h"

namespace warren::server {

namespace {

constexpr Millis kEvery = 1'000;
constexpr Millis kStallCounts = 30'000;

/// Null for a member that gave no answer, or whose release does not say it.
const boost::json::value* said_by(const transport::NodeAnswer& member, std::string_view key) {
  return said_in(member.answer ? &member.answer->result : nullptr, key);
}

std::set<std::string> heard_by(const transport::NodeAnswer& member) {
  std::set<std::string> names;
  const auto* hears = said_by(member, "hears");
  if (hears == nullptr || !hears->is_array()) return names;
  for (const auto& name : hears->get_array())
    if (name.is_string()) names.emplace(name.get_string());
  return names;
}

}  // namespace

std::set<std::string> heard_members(const App& app) {
  std::set<std::string> names;
  for (const auto& [id, member] : app.broker().catalogue().members())
    if (app.group()->answers(raft::NodeId(id))) names.insert(member.name);
  return names;
}

void PartitionWatch::tick() {
  const Millis now = node_.loop().steady_ms();
  if (node_.app() == nullptr) return;
  if (node_.app()->group()->replica().disc_stalls()) unfit_until_ = now + kStallCounts;
  if (asking_ || now < look_at_) return;
  look_at_ = now + kEvery;
  auto others = heard_members(*node_.app());
  const bool hears_all = others.size() == node_.app()->broker().catalogue().members().size();
  others.erase(node_.settings().node_name);
  if (hears_all || others.empty()) return set_cut(false);
  asking_ = true;
  node_.cluster().ask_members({others.begin(), others.end()}, "node_brief", {}, kEvery,
                              [this](const std::vector<transport::NodeAnswer>& briefs) {
                                asking_ = false;
                                if (node_.app() != nullptr) judge(briefs);
                              });
}

bool PartitionWatch::is_fit_to_lead() const {
  App* const app = node_.app();
  return app != nullptr && !node_.local_state().witness &&
         !app->maintenance().rests(app->group()->self()) && !app->monitor().disk_alarm() &&
         node_.loop().steady_ms() >= unfit_until_;
}

/// Leaders move only after two such results in a row, because the nodes do not all notice a
/// stopping or starting node at the same moment.
void PartitionWatch::judge(const std::vector<transport::NodeAnswer>& briefs) {
  App& app = *node_.app();
  const auto ours = heard_members(app);
  std::set<raft::NodeId> better;
  bool cut = false;
  for (const auto& brief : briefs) {
    const auto theirs = heard_by(brief);
    const auto* member = app.broker().catalogue().find_member(std::string_view(brief.node_name));
    if (member == nullptr || std::ranges::includes(ours, theirs)) continue;
    cut = true;
    const auto* fit = said_by(brief, "is_fit_to_lead");
    if (fit != nullptr && *fit == true && std::ranges::includes(theirs, ours))
      better.emplace(member->id);
  }
  const auto is_better = [&better](raft::NodeId node) { return better.contains(node); };
  if (cut_ && !better.empty() && app.queue_groups().hand_leaders_over(is_better))
    node_.log().warning(LogArea::cluster,
                        "this node does not reach a member that others reach, and hands what it "
                        "leads to them; look at the network between the nodes");
  set_cut(cut);
}

void PartitionWatch::set_cut(bool cut) {
  if (std::exchange(cut_, cut) != cut) node_.cluster().peer_status().tell_members(kEvery, [] {});
}

}  // namespace warren::server
