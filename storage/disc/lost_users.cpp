#include "storage/disc/lost_users.h"

#include <iterator>
#include <string>

#include "base/bytes.h"

namespace warren::storage {
namespace {

std::pair<GroupUid, std::uint64_t> entry_of_key(const std::string& key) {
  return {load_be<GroupUid>(key.data()), load_be<std::uint64_t>(key.data() + sizeof(GroupUid))};
}

}  // namespace

void LostUsers::replace(const std::vector<LostRows>& users) {
  std::map<Entry, std::uint64_t> next;
  for (const LostRows& rows : users)
    next.emplace_hint(next.end(), entry_of_key(rows.from), entry_of_key(rows.to).second);
  const std::lock_guard lock(mutex_);
  ranges_.swap(next);
  empty_ = ranges_.empty();
  if (!ranges_.empty()) ++additions_;
}

void LostUsers::note_written(const WriteBatch& batch) {
  if (empty_) return;
  const std::lock_guard lock(mutex_);
  for (const WriteBatch::Op& op : batch.ops()) {
    if (op.space != Keyspace::log || op.key.size() != 2 * sizeof(std::uint64_t)) continue;
    const auto [uid, index] = entry_of_key(op.key);
    const auto behind = ranges_.upper_bound({uid, index});
    if (behind == ranges_.begin()) continue;
    const auto range = std::prev(behind);
    if (range->first.first != uid || range->second <= index) continue;
    const std::uint64_t end = std::exchange(range->second, index);
    if (range->first.second == index) ranges_.erase(range);
    if (index + 1 < end) ranges_.emplace(Entry{uid, index + 1}, end);
  }
  empty_ = ranges_.empty();
}

void LostUsers::append_to(std::vector<LostRows>& ranges) const {
  const std::lock_guard lock(mutex_);
  for (const auto& [first, end] : ranges_)
    ranges.push_back(
        {Keyspace::log, log_key(first.first, first.second), log_key(first.first, end)});
}

}  // namespace warren::storage
