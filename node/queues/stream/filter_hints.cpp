#include "node/queues/stream/filter_hints.h"

#include <algorithm>

#include "base/crc32c.h"
#include "node/queues/stream/entry_pack.h"

namespace warren::broker {
namespace {

constexpr std::uint32_t kNoHint = 0, kHintOfUnfiltered = 1U << 31, kHintOfAnyValue = UINT32_MAX;
constexpr std::size_t kHintPagesMax = 1024;
/// These two bound the work of one step. A filter with more values matches most hints anyway.
constexpr std::size_t kHintedValuesMax = 16, kPassedChunksMax = 256;

std::uint32_t hint_of_value(std::string_view value) {
  constexpr std::uint32_t kBits = 31;
  const std::uint32_t hash = crc32c(0, value);
  return 1U << (hash % kBits) | 1U << (hash / kBits % kBits);
}

std::uint32_t hint_of_pack(const std::optional<EntryPack>& pack) {
  if (!pack || pack->any_value) return kHintOfAnyValue;
  std::uint32_t hint = pack->unfiltered ? kHintOfUnfiltered : kNoHint;
  for (ByteReader in(pack->values); in.ok() && !in.at_end();)
    hint |= hint_of_value(in.bytes(in.u16()));
  return hint;
}

std::uint32_t hint_of_chunk(const CachedChunk& chunk) {
  const char* at = chunk.records();
  if (is_pack(MessageView(at))) return hint_of_pack(read_pack(MessageView(at)));
  std::uint32_t hint = kNoHint;
  for (std::uint32_t n = 0; n < chunk.count; ++n, at += MessageView(at).record_size()) {
    const std::string_view value = filter_value_of(MessageView(at).props());
    hint |= value.empty() ? kHintOfUnfiltered : hint_of_value(value);
  }
  return hint;
}

}  // namespace

/// The newest chunks have the most readers, so the oldest page makes room.
void FilterHints::learn(LogIndex entry, const CachedChunk& chunk) {
  const LogIndex number = entry / kPageEntries;
  auto page = pages_.find(number);
  if (page == pages_.end()) {
    const bool is_full = pages_.size() == kHintPagesMax;
    if (budget_.over() || (is_full && number < pages_.begin()->first)) return;
    if (is_full)
      pages_.erase(pages_.begin());
    else
      budget_.add(kPageBytes);
    page = pages_.try_emplace(number).first;
  }
  std::uint32_t& hint = page->second[entry % kPageEntries];
  if (hint == kNoHint) hint = hint_of_chunk(chunk);
}

bool FilterHints::rules_out(LogIndex entry, const StreamFilter& filter) const {
  if (filter.values.empty() || filter.values.size() > kHintedValuesMax) return false;
  const auto page = pages_.find(entry / kPageEntries);
  const std::uint32_t hint = page == pages_.end() ? kNoHint : page->second[entry % kPageEntries];
  if (hint == kNoHint || (filter.match_unfiltered && (hint & kHintOfUnfiltered) != 0)) return false;
  return std::ranges::all_of(filter.values, [hint](const std::string& value) {
    return (hint_of_value(value) & ~hint) != 0;
  });
}

LogIndex FilterHints::following(LogIndex entry, const StreamFilter& filter,
                                LogIndex committed) const {
  entry = index_.following(entry);
  for (std::size_t n = 0; n < kPassedChunksMax && rules_out(entry, filter); ++n) {
    const LogIndex next = index_.following(entry);
    if (next == 0 || next > committed) break;
    entry = next;
  }
  return entry;
}

void FilterHints::clear() {
  budget_.sub(memory_bytes());
  pages_.clear();
}

void FilterHints::yield_memory() {
  if (budget_.over()) clear();
}

}  // namespace warren::broker
