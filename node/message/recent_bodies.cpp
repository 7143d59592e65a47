#include "node/message/recent_bodies.h"

#include <algorithm>
#include <string_view>

namespace warren::broker {

namespace {

std::string_view bytes_of_records(const RecentBodies::Records& records) {
  return records.block->bytes().substr(records.offset, records.size);
}

}  // namespace

RecentBodies::Records RecentBodies::share(Records read) {
  const std::string_view bytes = bytes_of_records(read);
  if (bytes.size() < kLeastBytes) return read;
  sweep();
  // The first bytes contain the time of arrival and the properties. Only a few candidates are
  // compared in full, so that many nearly equal messages cannot make a search slow.
  constexpr std::size_t kSample = 256;
  int comparisons_left = 4;
  for (auto it = known_.rbegin(); it != known_.rend() && comparisons_left > 0; ++it) {
    const std::string_view known = bytes_of_records(*it);
    if (known.size() != bytes.size() || !known.starts_with(bytes.substr(0, kSample)) ||
        !known.ends_with(bytes.substr(bytes.size() - kSample)))
      continue;
    if (known == bytes) return *it;
    --comparisons_left;
  }
  if (known_.size() == kMost) known_.erase(known_.begin());
  known_.push_back(read);
  return read;
}

void RecentBodies::sweep() {
  std::erase_if(known_, [](const Records& records) { return !records.block->shared(); });
}

}  // namespace warren::broker
