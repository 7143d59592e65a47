#include "base/index_set.h"

#include <algorithm>
#include <bit>
#include <iterator>
#include <span>

#include "base/bytes.h"

namespace warren {
namespace {

constexpr std::size_t kLeavesPerPage = 32;
constexpr std::size_t kCodeWordBits = 64;
constexpr std::uint64_t kIndexSetEndRow = UINT64_MAX;
constexpr std::uint64_t kIndexSetLimit = std::uint64_t{1} << 62;

std::size_t gamma_zeros(std::uint64_t value) {
  return static_cast<std::size_t>(std::bit_width(value)) - 1;
}

std::size_t gamma_bits(std::uint64_t value) { return 2 * gamma_zeros(value) + 1; }

/// Writes n zeros, a one, and the n lower bits of `value`. Requires: `value` is not 0, and fits.
void put_gamma(std::span<std::uint64_t> code, std::size_t& at, std::uint64_t value) {
  const std::size_t zeros = gamma_zeros(value);
  const std::uint64_t bits = (value - std::bit_floor(value)) << 1 | 1;
  const std::size_t word = (at + zeros) / kCodeWordBits, shift = (at + zeros) % kCodeWordBits;
  code[word] |= bits << shift;
  if (shift != 0 && word + 1 < code.size()) code[word + 1] |= bits >> (kCodeWordBits - shift);
  at += gamma_bits(value);
}

std::uint64_t code_bits_at(std::span<const std::uint64_t> code, std::size_t at) {
  const std::size_t word = at / kCodeWordBits, shift = at % kCodeWordBits;
  if (word >= code.size()) return 0;
  const bool continues = shift != 0 && word + 1 < code.size();
  return code[word] >> shift | (continues ? code[word + 1] << (kCodeWordBits - shift) : 0);
}

/// Returns 0 at the end of the code.
std::uint64_t take_gamma(std::span<const std::uint64_t> code, std::size_t& at) {
  const std::uint64_t bits = code_bits_at(code, at);
  if (bits == 0) return 0;
  const std::uint64_t top = bits & (~bits + 1);
  const std::uint64_t value = top | (code_bits_at(code, at + gamma_zeros(top) + 1) & (top - 1));
  at += gamma_bits(top);
  return value;
}

}  // namespace

void IndexSet::add(std::uint64_t first, std::uint64_t count) {
  if (first <= last() || count == 0) return;
  if (first == newest_.end()) {
    newest_.length += count;
    return;
  }
  if (newest_.gap == repeated_.gap && newest_.length == repeated_.length) {
    repeated_.repeats += newest_.repeats;
  } else {
    if (repeated_.repeats != 0) encode_repeated();
    repeated_ = newest_;
  }
  const Pattern next = repeated_.successor();
  newest_ = {next.start, next.rank, first - next.start, count, 1};
}

void IndexSet::encode_repeated() {
  const std::array numbers{repeated_.gap, repeated_.length, repeated_.repeats};
  std::size_t bits = used_bits_;
  for (const std::uint64_t number : numbers) bits += gamma_bits(number);
  if (open_page_.empty() || bits > open_page_.back().code.size() * kCodeWordBits) {
    if (open_page_.size() == kLeavesPerPage)
      full_pages_.push_back(std::make_shared<const Page>(std::exchange(open_page_, {})));
    open_page_.push_back({repeated_.start, repeated_.rank});
    used_bits_ = 0;
  }
  for (const std::uint64_t number : numbers) put_gamma(open_page_.back().code, used_bits_, number);
}

void IndexSet::drop_before(std::uint64_t index) {
  lowest_ = std::max(lowest_, index);
  auto kept = full_pages_.begin();
  for (; kept != full_pages_.end(); ++kept, ++front_page_) {
    const Page& following = std::next(kept) == full_pages_.end() ? open_page_ : **std::next(kept);
    if (following.front().start > lowest_) break;
  }
  full_pages_.erase(full_pages_.begin(), kept);
}

// ---- lookups ------------------------------------------------------------------------------------

/// Requires: `index` is not dropped.
IndexSet::Pattern IndexSet::pattern_at(std::uint64_t index) const {
  if (index >= newest_.start) return newest_;
  if (index >= repeated_.start) return repeated_;
  const auto start_of = [](const std::shared_ptr<const Page>& one) { return one->front().start; };
  const Page& page = index >= open_page_.front().start
                         ? open_page_
                         : **std::prev(std::ranges::upper_bound(full_pages_, index, {}, start_of));
  const Leaf& leaf = *std::prev(std::ranges::upper_bound(page, index, {}, &Leaf::start));
  std::size_t at = 0;
  for (Pattern pattern{leaf.start, leaf.rank};; pattern = pattern.successor()) {
    pattern.gap = take_gamma(leaf.code, at);
    pattern.length = take_gamma(leaf.code, at);
    pattern.repeats = take_gamma(leaf.code, at);
    if (index < pattern.end()) return pattern;
  }
}

std::uint64_t IndexSet::next(std::uint64_t index) const {
  index = std::max(index, lowest_);
  if (index >= newest_.end()) return 0;
  const Pattern pattern = pattern_at(index);
  const std::uint64_t offset = (index - pattern.start) % (pattern.gap + pattern.length);
  return index + pattern.gap - std::min(pattern.gap, offset);
}

std::uint64_t IndexSet::previous(std::uint64_t index) const {
  for (std::uint64_t found = 0;;) {
    const std::uint64_t later = between(found, index);
    if (later == found) return found;
    found = later;
  }
}

std::uint64_t IndexSet::between(std::uint64_t low, std::uint64_t end) const {
  while (low + 1 < end) {
    const std::uint64_t middle = low + (end - low) / 2;
    if (const std::uint64_t member = next(middle); member != 0 && member < end) return member;
    end = middle;
  }
  return low;
}

/// The number of members before `index`. Requires: `index` is in [lowest_, last() + 1].
std::uint64_t IndexSet::rank_of(std::uint64_t index) const {
  const Pattern pattern = pattern_at(index);
  const std::uint64_t period = pattern.gap + pattern.length, offset = index - pattern.start;
  return pattern.rank + offset / period * pattern.length +
         (std::max(offset % period, pattern.gap) - pattern.gap);
}

std::uint64_t IndexSet::count(std::uint64_t from, std::uint64_t to) const {
  from = std::max(from, lowest_);
  to = std::min(to, last());
  return from > to || to == 0 ? 0 : rank_of(to + 1) - rank_of(from);
}

std::size_t IndexSet::memory_bytes() const {
  // The pointer and the header of a page take about as much as a leaf.
  return (full_pages_.size() * (kLeavesPerPage + 1) + open_page_.capacity()) * sizeof(Leaf);
}

// ---- rows ---------------------------------------------------------------------------------------

IndexSet::Rows IndexSet::changed_rows() {
  Rows rows;
  for (; saved_front_page_ < front_page_; ++saved_front_page_)
    rows.emplace_back(saved_front_page_, std::nullopt);
  const std::uint64_t open = open_page_number();
  for (std::uint64_t number = std::max(std::exchange(saved_open_page_, open), front_page_);
       number <= open && !open_page_.empty(); ++number) {
    const Page& page = number == open ? open_page_ : *full_pages_[number - front_page_];
    ByteWriter out(rows.emplace_back(number, std::nullopt).second.emplace());
    out.u64(page.front().start);
    for (const Leaf& leaf : page)
      for (const std::uint64_t word : leaf.code) out.u64(word);
  }
  ByteWriter out(rows.emplace_back(kIndexSetEndRow, std::nullopt).second.emplace());
  for (const std::uint64_t number : {lowest_, repeated_.start, repeated_.gap, repeated_.length,
                                     repeated_.repeats, newest_.gap, newest_.length})
    out.u64(number);
  return rows;
}

bool IndexSet::Pattern::is_valid() const {
  return std::min({gap, length, repeats}) != 0 && std::max({start, gap, length}) < kIndexSetLimit &&
         repeats <= (kIndexSetLimit - start) / (gap + length);
}

bool IndexSet::restore(std::uint64_t row, std::string_view value) {
  if (last() != 0) return false;
  return row == kIndexSetEndRow ? restore_end(value) : restore_page(row, value);
}

/// The patterns are encoded again, so that lookups can trust every leaf.
bool IndexSet::restore_page(std::uint64_t number, std::string_view value) {
  ByteReader in(value);
  const std::uint64_t start = in.u64();
  if (open_page_.empty()) {
    lowest_ = repeated_.start = start;
    front_page_ = saved_front_page_ = number;
  }
  if (start != repeated_.start || number >= kIndexSetLimit) return false;
  while (in.ok() && !in.at_end()) {
    Leaf leaf;
    for (std::uint64_t& word : leaf.code) word = in.u64();
    for (std::size_t at = 0; code_bits_at(leaf.code, at) != 0; repeated_ = repeated_.successor()) {
      repeated_.gap = take_gamma(leaf.code, at);
      repeated_.length = take_gamma(leaf.code, at);
      repeated_.repeats = take_gamma(leaf.code, at);
      if (!repeated_.is_valid()) return false;
      encode_repeated();
      if (open_page_number() != number) return false;
    }
  }
  saved_open_page_ = number;
  return in.ok() && repeated_.start != start;
}

bool IndexSet::restore_end(std::string_view value) {
  ByteReader in(value);
  const std::uint64_t lowest = in.u64();
  const Pattern repeated{in.u64(), repeated_.rank, in.u64(), in.u64(), in.u64()};
  const Pattern newest{repeated.end(), repeated.successor().rank, in.u64(), in.u64(), 1};
  if (!in.ok() || !in.at_end() || lowest < lowest_ || repeated.start != repeated_.start)
    return false;
  lowest_ = lowest;
  if (newest.end() == 0 && open_page_.empty()) return true;
  if (!newest.is_valid() || (repeated.repeats != 0 && !repeated.is_valid())) return false;
  repeated_ = repeated;
  newest_ = newest;
  return true;
}

}  // namespace warren
