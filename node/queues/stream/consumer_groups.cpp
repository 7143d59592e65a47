#include "node/queues/stream/consumer_groups.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "node/queues/stream/stream_requests.h"

namespace warren::broker {

namespace {

/// A new leader gives all members this long to join again, so that no role changes needlessly.
constexpr Millis kRejoinMs = 500;

}  // namespace

void ConsumerGroups::join(const ConsumerSpec& spec, ConsumerSink& sink) {
  Member& member = members_[spec.holder];
  member.sink = &sink;
  member.group = spec.group->name;
  member.joined_ms = spec.group->joined_ms;
  member.partition = spec.group->partition;
  member.may_be_active = spec.again && member.notices.empty();
  if (member.may_be_active && !groups_.contains(member.group)) kept_.insert(member.group);
  if (!member.notices.empty()) kept_.erase(member.group);
  awaited_.erase(spec.holder);
  groups_[member.group].emplace(member.joined_ms, spec.holder);
  changed_.insert(member.group);
}

void ConsumerGroups::inherit(HolderId holder, Position notice, Millis now) {
  members_[holder].notices.insert(notice);
  awaited_.insert(holder);
  last_notice_ = std::max(last_notice_, notice);
  waits_until_ = now + kRejoinMs;
}

void ConsumerGroups::step_down(HolderId holder, std::span<const Position> notices) {
  const auto found = members_.find(holder);
  if (found == members_.end()) return;
  Member& member = found->second;
  for (const Position notice : notices) member.notices.erase(notice);
  if (!member.notices.empty()) return;
  member.told_inactive = false;
  awaited_.erase(holder);
  if (member.sink != nullptr) changed_.insert(member.group);
}

void ConsumerGroups::release_range(HolderId first, HolderId end) {
  for (auto at = members_.lower_bound(first); at != members_.end() && at->first < end;
       at = members_.erase(at)) {
    const Member& member = at->second;
    awaited_.erase(at->first);
    if (member.sink == nullptr) continue;
    Order& group = groups_.at(member.group);
    group.erase({member.joined_ms, at->first});
    if (group.empty()) groups_.erase(member.group);
    changed_.insert(member.group);
  }
}

void ConsumerGroups::cancel_all() {
  const ConsumerGroups former = std::exchange(*this, {});
  for (const auto& [holder, member] : former.members_)
    if (member.sink != nullptr) member.sink->cancelled();
}

bool ConsumerGroups::keep_places(HolderId first, HolderId end) {
  bool has_active = false;
  for (auto at = members_.lower_bound(first); at != members_.end() && at->first < end; ++at) {
    if (at->second.notices.empty()) continue;
    kept_.insert(at->second.group);
    has_active = true;
  }
  return has_active;
}

bool ConsumerGroups::awaits(std::uint64_t node, Millis now) const {
  const auto found = silent_nodes_.find(node);
  return found != silent_nodes_.end() && now < found->second;
}

Millis ConsumerGroups::next_due(Millis now) const {
  if (now < waits_until_) return waits_until_;
  Millis due = now;
  for (const auto& [node, until] : silent_nodes_) due = std::max(due, until);
  return due;
}

void ConsumerGroups::pump(Millis now, Millis wall_ms) {
  if (now < waits_until_ || !awaited_.empty()) return;
  if (next_due(now) == now) kept_.clear();
  std::erase_if(changed_, [&](const std::string& name) {
    const auto group = groups_.find(name);
    return group == groups_.end() ||
           (!kept_.contains(name) && settle_roles(group->second, wall_ms));
  });
}

/// The partitions of a super stream are spread over the members. In any other stream, the active
/// member stays active.
HolderId ConsumerGroups::choose(const Order& group) const {
  const std::int64_t partition = members_.at(group.begin()->second).partition;
  if (partition >= 0) return std::next(group.begin(), partition % std::ssize(group))->second;
  const auto active = std::ranges::find_if(group, [this](const auto& each) {
    const Member& member = members_.at(each.second);
    return !member.notices.empty() && !member.told_inactive;
  });
  return (active == group.end() ? group.begin() : active)->second;
}

bool ConsumerGroups::settle_roles(const Order& group, Millis wall_ms) {
  const HolderId chosen = choose(group);
  bool sent = true, vacant = true;
  for (const auto& [joined_ms, holder] : group) {
    const Member& member = members_.at(holder);
    const bool in_the_way = holder != chosen && (member.may_be_active || !member.notices.empty());
    if (in_the_way && !member.told_inactive) sent = notify(holder, false, wall_ms) && sent;
    vacant = vacant && !in_the_way && member.notices.empty();
  }
  return vacant ? notify(chosen, true, wall_ms) : sent;
}

bool ConsumerGroups::notify(HolderId holder, bool active, Millis wall_ms) {
  Member& member = members_.at(holder);
  if (!member.sink->can_take()) return false;
  // The clock makes the number differ from those of former leaders.
  last_notice_ = std::max(last_notice_ + 1, kNoticePositions + static_cast<Position>(wall_ms));
  member.notices.insert(last_notice_);
  member.may_be_active = false;
  member.told_inactive = !active;
  member.sink->on_role({last_notice_, active});
  return true;
}

}  // namespace warren::broker
