#include "cluster/lifecycle/partition_watch.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "cluster/replica/health/health_monitor.h"

namespace warren::lifecycle {

namespace {

constexpr Millis kEvery = 1'000;
constexpr Millis kStallCounts = 30'000;

}  // namespace

std::set<std::string> heard_members(const Member& app) {
  std::set<std::string> names;
  for (const auto& [id, member] : app.catalogue().members())
    if (app.answers(raft::NodeId(id))) names.insert(member.name);
  return names;
}

void PartitionWatch::tick() {
  const Millis now = host_.now();
  if (!host_.serves()) return;
  if (host_.member()->replica().health().disc_stalls()) unfit_until_ = now + kStallCounts;
  if (asking_ || now < look_at_) return;
  look_at_ = now + kEvery;
  auto others = heard_members(*host_.member());
  const bool hears_all = others.size() == host_.member()->catalogue().members().size();
  others.erase(env_.self_name());
  if (hears_all || others.empty()) return set_missed({});
  asking_ = true;
  host_.ask_members({others.begin(), others.end()}, "node_brief", {}, kEvery,
                    [this](const Host::Answers& briefs) {
                      asking_ = false;
                      if (host_.serves()) judge(briefs);
                    });
}

void PartitionWatch::app_stopped() {
  missed_.clear();
  cut_ = false;
}

bool PartitionWatch::is_fit_to_lead() const {
  Member* const app = host_.serving_member();
  if (app == nullptr) return false;
  // The nodes that ask compare for themselves which members this node reaches.
  const membership::Standing own =
      app->standings().of(app->self()).set(membership::Reason::cut, false);
  return own.can(membership::Ability::lead) && !env_.state().witness && !app->has_disc_alarm() &&
         host_.now() >= unfit_until_;
}

void PartitionWatch::judge(const Host::Answers& briefs) {
  Member& app = *host_.member();
  const auto ours = heard_members(app);
  std::set<raft::NodeId> better;
  std::set<std::string> missed;
  for (const auto& [name, answer] : briefs) {
    const auto brief = membership::brief_from_json(answer).value_or(membership::NodeBrief());
    const auto theirs = brief.hears.value_or(std::set<std::string>());
    const auto* member = app.catalogue().find_member(std::string_view(name));
    if (member == nullptr || std::ranges::includes(ours, theirs)) continue;
    std::ranges::set_difference(theirs, ours, std::inserter(missed, missed.end()));
    if (brief.is_fit_to_lead && std::ranges::includes(theirs, ours)) better.emplace(member->id);
  }
  set_missed(std::move(missed));
  const auto is_better = [&better](raft::NodeId node) { return better.contains(node); };
  if (cut_ && !better.empty() && app.hand_leaders_over(is_better))
    host_.log().warning(LogArea::cluster,
                        "this node does not reach a member that others reach, and hands what it "
                        "leads to them; look at the network between the nodes");
}

/// The nodes do not all notice a stopping or starting node at the same moment. This node is
/// therefore cut only if it misses the same member in two comparisons in a row.
void PartitionWatch::set_missed(std::set<std::string> missed) {
  const bool cut =
      std::ranges::any_of(missed, [this](const auto& name) { return missed_.contains(name); });
  missed_ = std::move(missed);
  if (std::exchange(cut_, cut) != cut) status_.tell_members(kEvery, [] {});
}

}  // namespace warren::lifecycle
