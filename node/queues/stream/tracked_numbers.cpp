#include "node/queues/stream/tracked_numbers.h"

#include <algorithm>

#include "base/bytes.h"
#include "node/queues/stream/kept_references.h"

namespace warren::broker {

namespace {
constexpr std::uint8_t kTrackedRowVersion = 1;
constexpr char kSequenceRows = 'w';
constexpr std::ptrdiff_t kDroppedAtOnce = 100;

std::size_t excess_bytes_of(std::string_view reference) {
  constexpr std::size_t kTypicalBytes = 32;
  return reference.size() - std::min(reference.size(), kTypicalBytes);
}
}  // namespace

std::size_t TrackedNumbers::set(std::string_view reference, std::optional<std::uint64_t> value,
                                std::uint64_t entry, std::uint64_t arrived_ms) {
  if (!changed_.contains(reference)) changed_.emplace(reference);
  if (const auto found = all_.find(reference); found != all_.end()) {
    if (value) {
      found->second = {*value, entry, arrived_ms};
    } else {
      long_name_bytes_ -= excess_bytes_of(reference);
      all_.erase(found);
    }
    return 0;
  }
  if (!value) return 0;
  const bool keeps_all =
      prefix_ == kSequenceRows && (reference == kKeepingReference || find(kKeepingReference));
  const bool full = all_.size() >= kMost && !keeps_all;
  if (full) {
    // Many go at once, so that the search is rare.
    std::vector<All::iterator> by_age;
    by_age.reserve(all_.size());
    for (auto at = all_.begin(); at != all_.end(); ++at) by_age.push_back(at);
    std::ranges::nth_element(by_age, by_age.begin() + kDroppedAtOnce, {},
                             [](const auto& at) { return at->second.entry; });
    by_age.resize(kDroppedAtOnce);
    for (const auto at : by_age) {
      long_name_bytes_ -= excess_bytes_of(at->first);
      changed_.insert(std::move(all_.extract(at).key()));
    }
  }
  long_name_bytes_ += excess_bytes_of(reference);
  all_.emplace(reference, Number{*value, entry, arrived_ms});
  return full ? static_cast<std::size_t>(kDroppedAtOnce) : 0;
}

std::optional<std::uint64_t> TrackedNumbers::find(std::string_view reference) const {
  const auto found = all_.find(reference);
  return found == all_.end() ? std::nullopt : std::optional(found->second.value);
}

std::uint64_t TrackedNumbers::arrived_ms(std::string_view reference) const {
  const auto found = all_.find(reference);
  return found == all_.end() ? 0 : found->second.arrived_ms;
}

std::size_t TrackedNumbers::memory_bytes() const {
  constexpr std::size_t kEach = 128;  // a node of the map, and a typical reference
  return (all_.size() + changed_.size()) * kEach + long_name_bytes_;
}

void TrackedNumbers::add_changed_rows(Rows& rows) {
  for (const std::string& reference : std::exchange(changed_, {})) {
    std::optional<std::string> row;
    if (const auto found = all_.find(reference); found != all_.end()) {
      ByteWriter out(row.emplace());
      out.u8(kTrackedRowVersion);
      out.u64(found->second.value);
      out.u64(found->second.entry);
      if (found->second.arrived_ms != 0) out.u64(found->second.arrived_ms);
    }
    rows.emplace_back(prefix_ + reference, std::move(row));
  }
}

Result<void> TrackedNumbers::restore(std::string_view key, std::string_view value) {
  ByteReader in(value);
  if (in.u8() != kTrackedRowVersion)
    return make_error(Errc::unsupported, "stream checkpoint: a row of an unknown version");
  Number number{in.u64(), in.u64()};
  if (in.ok() && !in.at_end()) number.arrived_ms = in.u64();
  constexpr std::size_t kKeyMax = 256;
  if (!in.ok() || !in.at_end() || key.size() > kKeyMax)
    return make_error(Errc::corruption, "stream checkpoint: damaged row");
  if (all_.insert_or_assign(std::string(key.substr(1)), number).second)
    long_name_bytes_ += excess_bytes_of(key.substr(1));
  return {};
}

}  // namespace warren::broker
