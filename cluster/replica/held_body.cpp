#include "cluster/replica/held_body.h"

#include <algorithm>

#include "base/bound.h"

namespace warren::replica {

namespace {

/// The entries behind a held one stay in the cache too, so the hold ends when they pile up.
constexpr Bound<std::uint64_t> kBytesBehindMax{"behind a held body", 8 << 20, 0};  // in one group
constexpr std::uint64_t kBytesBehindInAllMax = std::uint64_t{32} << 20;  // divided among the groups
/// The largest message has 64 entries.
constexpr Bound<raft::Index> kSearchedEntriesMax{"search for a held body", 128, 1};

std::uintptr_t address_of(std::string_view bytes) {
  return reinterpret_cast<std::uintptr_t>(bytes.data());
}

}  // namespace

bool HeldBody::contains(std::string_view tail) const {
  return !tail.empty() && address_of(tail) >= begin_ && address_of(tail) + tail.size() <= end_;
}

void HeldBody::note(storage::GroupUid group, std::string_view tail, Millis now) {
  if (tail.empty()) return;
  const std::uintptr_t at = address_of(tail);
  // The first group begins anew at the same address when the allocator has reused the memory.
  const bool again = group == first_group_ && at == begin_;
  if (at == end_) {
    end_ += tail.size();
  } else if (contains(tail) && !again && now - since_ms_ < kHoldMs) {
    if (at == begin_) ++groups_;
  } else if (tail.size() >= kLeastBytes) {
    begin_ = at;
    end_ = at + tail.size();
    first_group_ = group;
    groups_ = 1;
    since_ms_ = now;
  }
}

raft::Index HeldBody::evictable(const LogCache& cache, raft::Index upto, raft::Index match,
                                Millis now) const {
  if (groups_ < 2 || now - since_ms_ >= kHoldMs) return upto;
  if (cache.bytes() >
      end_ - begin_ + std::min<std::uint64_t>(kBytesBehindMax, kBytesBehindInAllMax / groups_))
    return upto;
  const raft::Index from = std::max(match, upto - std::min<raft::Index>(upto, kSearchedEntriesMax));
  for (raft::Index at = from + 1; at <= upto; ++at)
    if (const raft::Entry* entry = cache.find(at); entry != nullptr && contains(entry->body.tail))
      return at - 1;
  return upto;
}

}  // namespace warren::replica
