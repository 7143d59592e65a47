#include "node/stats/uncounted_queues.h"

#include <cstddef>

namespace warren::server {

namespace {

constexpr std::size_t kUncountedStep = 128;  // queues examined in one step

}  // namespace

UncountedQueues::UncountedQueues(const broker::Broker& broker, const Reports& reports)
    : new_from_(reports.new_from), on_unavailable_(reports.on_unavailable) {
  const auto& catalogue = broker.catalogue();
  for (const std::string& name : reports.absent)
    if (const auto* member = catalogue.find_member(std::string_view(name)))
      absent_.insert(member->id);
  const auto& leaderless = broker.queues().leaderless();
  const Millis within_ms = broker.wall_ms() - reports.oldest_wall_ms;
  note_changes(leader_view({}, broker.failovers(), broker.wall_ms()), within_ms);
  for (const auto& [name, view] : reports.views) {
    note_changes(view, within_ms);
    if (const auto* member = catalogue.find_member(std::string_view(name)))
      note_disowned(broker, *member, view);
  }
  // While all members answer, only queues without a leader are missing, and those are listed.
  if (!absent_.empty() || leaderless.size() > kUncountedStep) {
    walk_.emplace(catalogue);
    return;
  }
  std::set<metadata::QueueUid> suspects = disowned_;
  suspects.insert(leaderless.begin(), leaderless.end());
  for (const metadata::QueueUid uid : suspects)
    if (const auto* def = catalogue.find_queue(uid); def != nullptr && !def->delays)
      look(broker, *def);
}

void UncountedQueues::note_changes(const LeaderView& view, Millis within_ms) {
  for (const auto& [vhost, age] : view.change_ages)
    if (age <= within_ms) moved_.insert(vhost);
  if (view.unlisted_change_age && *view.unlisted_change_age <= within_ms) all_moved_ = true;
}

void UncountedQueues::note_disowned(const broker::Broker& broker, const metadata::MemberDef& member,
                                    const LeaderView& view) {
  if (!member.holds_copies()) return;
  for (const metadata::QueueUid uid : view.leaderless)
    if (uid < new_from_ && broker.queues().leader_of(uid) == member.id) disowned_.insert(uid);
  // The member may have given up further queues, and their virtual hosts are not known.
  if (view.leaderless_count > view.leaderless.size() &&
      view.leaderless_count > broker.queues().leaderless().size())
    all_moved_ = true;
}

bool UncountedQueues::step(const broker::Broker& broker) {
  return walk_ && walk_->some(broker.catalogue(), &metadata::Vhost::queues, kUncountedStep,
                              [&](const auto&, const auto& def) { look(broker, def); });
}

void UncountedQueues::look(const broker::Broker& broker, const metadata::QueueDef& def) {
  const std::uint64_t node = def.moves() ? broker.queues().leader_of(def.uid) : def.home;
  const bool leaderless = def.moves() && (node == 0 || disowned_.contains(def.uid));
  if (leaderless && absent_.empty() && def.uid >= new_from_) return;
  if (!leaderless && !absent_.contains(node)) return;
  ++unavailable_[def.vhost];
  if (on_unavailable_) on_unavailable_(def);
  if (def.moves()) replicated_.push_back(def.uid);
}

}  // namespace warren::server
