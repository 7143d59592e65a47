#include "node/queues/queue/delays/delay_index.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

#include "base/assert.h"
#include "node/message/conversion.h"

namespace warren::broker {

namespace {

constexpr std::size_t kDelayBlockEntries = 256;
constexpr std::size_t kDelaySpareEntries = 16;

}  // namespace

DelayPlace::DelayPlace(DelayStage stage, Millis due_ms, Position position)
    : rank_(static_cast<std::int64_t>(stage) << kTimeBits | std::clamp<Millis>(due_ms, 0, kLatest)),
      position_(position) {}

std::string message_id_of(const MessageView& message) {
  const std::string converted = message.has_native() ? basic_properties(message) : "";
  amqp::PropertiesScan scan;
  if (!amqp::scan_properties(converted.empty() ? message.props() : converted, scan)) return {};
  return std::string(scan.message_id);
}

std::uint32_t hash_of_message_id(std::string_view id) {
  return static_cast<std::uint32_t>(std::hash<std::string_view>()(id));
}

void DelayIndex::reallocate(Entries& block, std::span<const Entry> entries) {
  Entries copy;
  copy.reserve(entries.size() + kDelaySpareEntries);
  copy.assign(entries.begin(), entries.end());
  capacity_ = capacity_ + copy.capacity() - block.capacity();
  block = std::move(copy);
}

void DelayIndex::insert(const Entry& entry) {
  const auto next = blocks_.upper_bound(entry.place);
  Entries& block = next == blocks_.begin() ? blocks_[DelayPlace()] : std::prev(next)->second;
  if (block.size() == block.capacity()) reallocate(block, block);
  block.insert(std::ranges::lower_bound(block, entry.place, {}, &Entry::place), entry);
  ++size_;
  if (block.size() < kDelayBlockEntries) return;
  constexpr std::size_t kHalf = kDelayBlockEntries / 2;
  reallocate(blocks_[block[kHalf].place], std::span(block).subspan(kHalf));
  reallocate(block, std::span(block).first(kHalf));
}

DelayIndex::Entry DelayIndex::take(DelayPlace place) {
  auto at = blocks_.upper_bound(place);
  WARREN_ASSERT(at != blocks_.begin());
  Entries& block = (--at)->second;
  const auto found = std::ranges::lower_bound(block, place, {}, &Entry::place);
  WARREN_ASSERT(found != block.end() && found->place == place);
  const Entry entry = *found;
  block.erase(found);
  --size_;
  if (block.empty()) {
    capacity_ -= block.capacity();
    blocks_.erase(at);
  } else if (block.capacity() > block.size() + 2 * kDelaySpareEntries) {
    reallocate(block, block);
  }
  return entry;
}

bool DelayIndex::contains(DelayPlace place) const {
  const auto entries = entries_from(place);
  return !entries.empty() && entries.front().place == place;
}

std::span<const DelayIndex::Entry> DelayIndex::entries_from(DelayPlace place) const {
  const auto next = blocks_.upper_bound(place);
  if (next != blocks_.begin()) {
    const Entries& block = std::prev(next)->second;
    const auto first = std::ranges::lower_bound(block, place, {}, &Entry::place);
    if (first != block.end()) return {first, block.end()};
  }
  if (next == blocks_.end()) return {};
  return next->second;
}

const DelayIndex::Entry* DelayIndex::first_in(DelayStage stage) const {
  const auto entries = entries_from({stage, 0, 0});
  return !entries.empty() && entries.front().place.stage() == stage ? entries.data() : nullptr;
}

std::size_t DelayIndex::memory_bytes() const {
  constexpr std::size_t kTreeNode = sizeof(DelayPlace) + sizeof(Entries) + 4 * sizeof(void*);
  return capacity_ * sizeof(Entry) + blocks_.size() * kTreeNode;
}

}  // namespace warren::broker
