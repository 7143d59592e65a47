#include "storage/disc/floor_table.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace warren::storage {

const FloorSnapshot::Group* FloorSnapshot::find(GroupUid uid) const {
  const auto at = std::lower_bound(groups_.begin(), groups_.end(), uid,
                                   [](const Group& g, GroupUid u) { return g.uid < u; });
  return at != groups_.end() && at->uid == uid ? &*at : nullptr;
}

Verdict judge(const FloorSnapshot::Group* group, GroupUid uid, std::uint64_t index) {
  constexpr auto kMax = std::numeric_limits<std::uint64_t>::max();
  if (group == nullptr) return {};
  if (group->retired) {
    if (uid == kMax) return Verdict{true, uid, kMax};
    return Verdict{true, uid + 1, 0};
  }
  const std::uint64_t next = group->floor.next_live(index);
  return next == index ? Verdict{} : Verdict{true, uid, next};
}

void FloorTable::set(GroupUid uid, Floor floor) {
  std::lock_guard lock(mutex_);
  auto& entry = groups_[uid];
  if (entry.retired || floor.checkpoint < entry.floor.checkpoint) return;
  entry.floor = std::move(floor);
  changes_.fetch_add(1, std::memory_order_relaxed);
}

bool FloorTable::retire(GroupUid uid) {
  std::lock_guard lock(mutex_);
  auto& entry = groups_[uid];
  const bool first = retired_.insert(uid).second;
  entry.retired = true;
  entry.floor = {};
  changes_.fetch_add(1, std::memory_order_relaxed);
  return first;
}

void FloorTable::forget_retired(GroupUid uid) {
  std::lock_guard lock(mutex_);
  if (retired_.erase(uid) != 0) groups_.erase(uid);
}

std::vector<GroupUid> FloorTable::retired() const {
  std::lock_guard lock(mutex_);
  return {retired_.begin(), retired_.end()};
}

FloorSnapshot FloorTable::snapshot() const {
  std::vector<FloorSnapshot::Group> groups;
  {
    std::lock_guard lock(mutex_);
    groups.reserve(groups_.size());
    for (const auto& [uid, entry] : groups_) groups.push_back({uid, entry.retired, entry.floor});
  }
  std::sort(groups.begin(), groups.end(),
            [](const auto& a, const auto& b) { return a.uid < b.uid; });
  return FloorSnapshot(std::move(groups));
}

bool FloorTable::is_dead(GroupUid uid, std::uint64_t index) const {
  std::lock_guard lock(mutex_);
  const auto at = groups_.find(uid);
  if (at == groups_.end()) return false;
  const FloorSnapshot::Group group{uid, at->second.retired, at->second.floor};
  return judge(&group, uid, index).dead;
}

void FloorTable::on_wanted(std::function<void()> ask) {
  std::lock_guard asking(ask_mutex_);
  std::lock_guard answering(answer_mutex_);
  ask_ = std::move(ask);
  can_ask_ = static_cast<bool>(ask_);
  answered_.notify_all();
}

void FloorTable::ask_and_wait(std::chrono::milliseconds at_most, const std::function<bool()>& gives_up) const {
  constexpr std::chrono::milliseconds kLook{2};
  std::uint64_t mine = 0;
  {
    std::lock_guard asking(ask_mutex_);
    if (!ask_) return;
    {
      std::lock_guard answering(answer_mutex_);
      mine = ++asked_count_;
    }
    ask_();
  }
  const auto end = std::chrono::steady_clock::now() + at_most;
  while (std::chrono::steady_clock::now() < end && !(gives_up && gives_up())) {
    std::unique_lock lock(answer_mutex_);
    if (answered_.wait_for(lock, gives_up ? kLook : at_most, [&] { return answered_count_ >= mine || !can_ask_; })) return;
  }
}

void FloorTable::current() {
  std::lock_guard lock(answer_mutex_);
  answered_count_ = asked_count_;
  answered_.notify_all();
}

}  // namespace warren::storage
