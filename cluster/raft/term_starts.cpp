#include "cluster/raft/term_starts.h"

#include <algorithm>
#include <cstdint>
#include <iterator>

namespace warren::raft {

std::optional<Term> TermStarts::term_at(Index index) const {
  const auto next = std::ranges::upper_bound(starts_, index, {}, &Start::index);
  return next == starts_.begin() ? std::nullopt : std::optional(std::prev(next)->term);
}

void TermStarts::append(Index index, Term term) {
  if (!starts_.empty() && starts_.back().term == term) return;
  if (starts_.size() == kTermStartsMax) starts_.erase(starts_.begin());
  starts_.push_back({index, term});
}

void TermStarts::truncate(Index from) {
  starts_.erase(std::ranges::lower_bound(starts_, from, {}, &Start::index), starts_.end());
}

void TermStarts::compact(Index base) {
  const auto next = std::ranges::upper_bound(starts_, base + 1, {}, &Start::index);
  if (next != starts_.begin()) starts_.erase(starts_.begin(), std::prev(next));
}

void TermStarts::encode(ByteWriter& out) const {
  out.u8(static_cast<std::uint8_t>(starts_.size()));
  for (const Start& start : starts_) {
    out.u64(start.index);
    out.u64(start.term);
  }
}

std::optional<TermStarts> TermStarts::decode(ByteReader& in) {
  const std::size_t count = in.u8();
  if (!in.ok() || count > kTermStartsMax) return std::nullopt;
  TermStarts terms;
  for (std::size_t n = 0; n < count; ++n) {
    const Start start{in.u64(), in.u64()};
    if (!in.ok() || (n != 0 && start.index <= terms.starts_.back().index)) return std::nullopt;
    terms.starts_.push_back(start);
  }
  return terms;
}

}  // namespace warren::raft
