#include "node/config/logging/recent_audit.h"

#include <algorithm>
#include <utility>

namespace warren::config {

void RecentAudit::add(Millis wall_ms, std::string_view line) {
  const std::string source(line.substr(0, std::min(line.find(" address="), line.find(" via="))));
  const std::lock_guard lock{mutex_};
  sources_[source].push_back(
      std::make_shared<const Event>(Event{++added_, wall_ms, std::string(line)}));
  ++lines_;
  bytes_ += line.size();
  while (lines_ > kLinesMax || bytes_ > kBytesMax) drop_one();
}

void RecentAudit::drop_one() {
  const auto largest = std::ranges::max_element(sources_, {}, [this](const auto& source) {
    return std::pair(source.second.size(), added_ - source.second.front()->number);
  });
  --lines_;
  bytes_ -= largest->second.front()->line.size();
  largest->second.pop_front();
  if (largest->second.empty()) sources_.erase(largest);
}

RecentAudit::Events RecentAudit::events() const {
  Events all;
  const std::lock_guard lock{mutex_};
  for (const auto& [source, events] : sources_) all.insert(all.end(), events.begin(), events.end());
  std::ranges::sort(all, {}, &Event::number);
  return all;
}

std::size_t RecentAudit::memory_bytes() const {
  constexpr std::size_t kBytesPerLine = 128;
  const std::lock_guard lock{mutex_};
  return bytes_ + lines_ * kBytesPerLine;
}

}  // namespace warren::config
