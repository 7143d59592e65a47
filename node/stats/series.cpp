#include "node/stats/series.h"

#include <algorithm>

#include "base/assert.h"
#include "base/varint.h"

namespace warren::server {

std::uint64_t Series::take(std::size_t& at) const {
  ByteReader in(std::string_view(records_).substr(at));
  const std::uint64_t number = take_varint(in);
  at = records_.size() - in.remaining();
  return number;
}

Series::Record Series::head(std::size_t& at, Tick before) const {
  const Tick tick = before + static_cast<Tick>(take(at));
  return {tick, take(at)};
}

/// Differences are zigzag-encoded (the sign is the lowest bit), so small decreases are short too.
std::int64_t Series::difference(std::size_t& at) const {
  const std::uint64_t coded = take(at);
  return static_cast<std::int64_t>(coded >> 1) ^ -static_cast<std::int64_t>(coded & 1);
}

void Series::add(Tick tick, std::span<const std::int64_t> values) {
  WARREN_ASSERT(values.size() == first_.size());
  if (empty()) {
    first_tick_ = last_tick_ = tick;
    first_.assign(values.begin(), values.end());
    last_ = first_;
    return;
  }
  tick = std::max(tick, last_tick_ + 1);
  std::uint64_t changed = 0;
  for (std::size_t i = 0; i < values.size(); ++i)
    changed |= std::uint64_t{values[i] != last_[i]} << i;
  if (changed == 0) return;
  put_varint(records_, static_cast<std::uint64_t>(tick - last_tick_));
  put_varint(records_, changed);
  for (std::size_t i = 0; i < values.size(); ++i) {
    if (values[i] == last_[i]) continue;
    const std::int64_t by = values[i] - last_[i];
    put_varint(records_,
               (static_cast<std::uint64_t>(by) << 1) ^ static_cast<std::uint64_t>(by >> 63));
    last_[i] = values[i];
  }
  last_tick_ = tick;
}

void Series::drop_before(Tick tick) {
  while (begin_ < records_.size()) {
    std::size_t at = begin_;
    const Record record = head(at, first_tick_);
    if (record.tick > tick) break;
    for (std::size_t i = 0; i < first_.size(); ++i)
      if ((record.changed >> i & 1) != 0) first_[i] += difference(at);
    first_tick_ = record.tick;
    begin_ = at;
  }
  if (begin_ * 2 < records_.size() || begin_ == 0) return;
  records_.erase(0, begin_);
  if (records_.capacity() > records_.size() * 2) records_.shrink_to_fit();
  begin_ = 0;
}

std::vector<std::int64_t> Series::read(std::size_t column, Tick last, Tick step, std::size_t count,
                                       std::int64_t before) const {
  std::vector<std::int64_t> out(count, before);
  if (empty() || count == 0) return out;
  // Reading starts at the oldest record, because records hold only differences.
  std::size_t left = count;
  const auto wanted = [&] { return last - static_cast<Tick>(left - 1) * step; };
  while (left > 0 && wanted() < first_tick_) --left;
  std::int64_t value = first_[column];
  Tick tick = first_tick_;
  for (std::size_t at = begin_; at < records_.size() && left > 0;) {
    const Record record = head(at, tick);
    for (; left > 0 && wanted() < record.tick; --left) out[left - 1] = value;
    for (std::size_t i = 0; i < first_.size(); ++i) {
      if ((record.changed >> i & 1) == 0) continue;
      const std::int64_t by = difference(at);
      if (i == column) value += by;
    }
    tick = record.tick;
  }
  for (; left > 0; --left) out[left - 1] = value;
  return out;
}

std::size_t Series::memory_bytes() const {
  return sizeof *this + records_.capacity() +
         (first_.capacity() + last_.capacity()) * sizeof(std::int64_t);
}

}  // namespace warren::server
