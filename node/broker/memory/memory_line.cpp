#include "node/broker/memory/memory_line.h"

#include <algorithm>
#include <bit>
#include <tuple>

namespace warren::broker {

namespace {

constexpr MemoryLine::Rank kPromotedRank = MemoryLine::kBegun / 2;
/// Such a client has moved 8 MiB, which is more than the kernel's buffers take. It may have a large
/// item beside that of a slow client.
constexpr MemoryLine::Rank kProvenRank = 8;

bool is_large_item(std::uint64_t bytes) { return bytes >= MemoryAccount::kLargeItem; }

}  // namespace

/// The rank is 1 from 64 KiB on, and grows by one with each doubling.
MemoryLine::Rank MemoryLine::rank_of(std::uint64_t prompt_bytes) {
  return std::min<Rank>(std::bit_width(prompt_bytes >> 16), kBegun - 1);
}

bool MemoryLine::fits(std::uint64_t bytes, Rank rank) const {
  const std::uint64_t share = account_.share(), used = account_.used();
  const std::uint64_t limit = share / 2 + share / 2 / kBegun * rank;
  const std::uint64_t large = std::min(used, account_.used_by_large_items());
  if (is_large_item(bytes)) {
    const bool is_proven = rank >= kProvenRank && rank != kBegun;
    const std::uint64_t beside = is_proven ? std::max(bytes, share) : 0;
    return used + bytes <= limit || (large <= beside && used - large < share);
  }
  // The last item may pass the limit, because a share can be smaller than an item.
  return used - large + std::min(large, share / 4) < limit;
}

bool MemoryLine::admits(const Waiter& waiter, Rank rank) {
  const auto has_rival = [&](const auto& of_rank) {
    return !of_rank.at(is_large_item(waiter.bytes) ? 1 : 0).empty();
  };
  if (fits(waiter.bytes, rank) && std::none_of(queues_.begin() + rank, queues_.end(), has_rival))
    return true;
  add(waiter, rank);
  return false;
}

void MemoryLine::add(const Waiter& waiter, Rank rank) {
  if (contains(waiter.client)) return;
  const Place place{rank, is_large_item(waiter.bytes), ++last_ticket_};
  places_.emplace(waiter.client, place);
  queues_.at(rank).at(place.is_large ? 1 : 0).emplace(place.ticket, waiter);
  wanted_bytes_ += waiter.bytes;
}

void MemoryLine::remove(std::uint64_t client) {
  const auto found = places_.find(client);
  if (found == places_.end()) return;
  const Place& place = found->second;
  Queue& queue = queues_.at(place.rank).at(place.is_large ? 1 : 0);
  wanted_bytes_ -= queue.at(place.ticket).bytes;
  queue.erase(place.ticket);
  places_.erase(found);
}

/// The low ranks come first. The high ones still find their room, and cannot starve the low ones.
std::optional<MemoryLine::Waiter> MemoryLine::next(Rank least) const {
  for (Rank rank = least; rank <= kBegun && !empty(); ++rank)
    for (const Queue& queue : queues_.at(rank)) {
      if (queue.empty()) continue;
      const Waiter& waiter = prefers_newest_ ? queue.rbegin()->second : queue.begin()->second;
      if (fits(waiter.bytes, rank)) return waiter;
    }
  return std::nullopt;
}

std::optional<MemoryLine::Waiter> MemoryLine::oldest() const {
  const Queue::value_type* oldest = nullptr;
  for (const auto& of_rank : queues_)
    for (const Queue& queue : of_rank)
      if (!queue.empty() && (oldest == nullptr || queue.begin()->first < oldest->first))
        oldest = &*queue.begin();
  return oldest == nullptr ? std::nullopt : std::optional(oldest->second);
}

void MemoryLine::serve(std::uint64_t client) {
  remove(client);
  prefers_newest_ = !prefers_newest_;
}

/// A crowd that stalls at once gets few trials, so it leaves their room to later clients.
std::uint64_t MemoryLine::promote() {
  std::optional<Waiter> oldest, newest;
  std::uint64_t newest_ticket = promoted_through_;
  for (Rank rank = 0; rank < rank_of(kTrialBytes); ++rank)
    for (const Queue& queue : queues_.at(rank)) {
      if (queue.empty()) continue;
      if (!oldest && rank < kPromotedRank) oldest = queue.begin()->second;
      if (queue.rbegin()->first > newest_ticket) std::tie(newest_ticket, newest) = *queue.rbegin();
    }
  const auto move_to = [this](const std::optional<Waiter>& waiter, Rank rank) {
    if (!waiter) return;
    remove(waiter->client);
    add(*waiter, rank);
  };
  move_to(oldest, kPromotedRank);
  move_to(newest, rank_of(kTrialBytes));
  promoted_through_ = last_ticket_;
  return newest ? newest->client : 0;
}

std::vector<MemoryLine::Waiter> MemoryLine::waiters(Rank rank) const {
  std::vector<Waiter> all;
  for (const Queue& queue : queues_.at(rank))
    for (const auto& [ticket, waiter] : queue) all.push_back(waiter);
  return all;
}

}  // namespace warren::broker
