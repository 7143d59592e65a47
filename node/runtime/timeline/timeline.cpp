#include "node/runtime/timeline/timeline.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <iterator>

namespace warren::timeline {

namespace {

std::string source_of_event(const Event& event) {
  if (!event.is_audited) return std::string(event.first_word());
  return event.line.substr(0, std::min(event.line.find(" address="), event.line.find(" via=")));
}

}  // namespace

std::string progress_text(const Progress& progress) {
  std::string text;
  for (const auto& [origin, sequence] : progress) text += fmt::format("{:x}:{} ", origin, sequence);
  return text;
}

Progress parse_progress(std::string_view text) {
  Progress progress;
  const char* const end = text.data() + text.size();
  for (const char* at = text.data(); at != end && progress.size() <= 2 * Timeline::kEventsMax;) {
    Origin origin = 0;
    std::uint64_t sequence = 0;
    const auto first = std::from_chars(at, end, origin, 16);
    if (first.ec != std::errc() || first.ptr == end) break;
    const auto second = std::from_chars(first.ptr + 1, end, sequence);
    if (second.ec != std::errc() || second.ptr == end) break;
    progress[origin] = sequence;
    at = second.ptr + 1;
  }
  return progress;
}

Timeline::Rank Timeline::rank_of(const std::set<Key>& source) {
  return {-std::ssize(source), *source.begin()};
}

bool Timeline::add(const EventRef& event) {
  if (progress_.size() >= 2 * kEventsMax) forget_empty_origins();
  std::uint64_t& highest = progress_[event->origin];
  if (event->sequence <= highest) return false;
  highest = event->sequence;
  const Key key{event->wall_ms, event->origin, event->sequence};
  std::set<Key>& source = sources_[source_of_event(*event)];
  if (!source.empty()) ranks_.erase(rank_of(source));
  source.insert(key);
  ranks_.insert(rank_of(source));
  by_time_.emplace(key, event);
  by_origin_.emplace(std::pair(event->origin, event->sequence), event);
  bytes_ += event->line.size();
  while (by_time_.size() > kEventsMax || bytes_ > kBytesMax) drop_one();
  return true;
}

void Timeline::drop_one() {
  const Key key = ranks_.extract(ranks_.begin()).value().second;
  const EventRef event = by_time_.extract(key).mapped();
  by_origin_.erase({event->origin, event->sequence});
  bytes_ -= event->line.size();
  const auto source = sources_.find(source_of_event(*event));
  source->second.erase(key);
  if (source->second.empty())
    sources_.erase(source);
  else
    ranks_.insert(rank_of(source->second));
}

void Timeline::forget_empty_origins() {
  std::erase_if(progress_, [this](const auto& entry) {
    const auto first = by_origin_.lower_bound({entry.first, 0});
    return first == by_origin_.end() || first->first.first != entry.first;
  });
}

bool Timeline::append_missing(const Progress& theirs, std::size_t bytes, std::string& out) const {
  for (const auto& [origin, highest] : progress_) {
    const auto known = theirs.find(origin);
    if (known != theirs.end() && known->second >= highest) continue;
    for (auto at = by_origin_.upper_bound({origin, known == theirs.end() ? 0 : known->second});
         at != by_origin_.end() && at->first.first == origin; ++at) {
      if (out.size() >= bytes) return true;
      append_event(out, *at->second);
    }
  }
  return false;
}

std::vector<EventRef> Timeline::by_origin() const {
  std::vector<EventRef> events;
  events.reserve(by_origin_.size());
  for (const auto& [id, event] : by_origin_) events.push_back(event);
  return events;
}

const Event* Timeline::newest_with(std::string_view words) const {
  const auto source = sources_.find(words.substr(0, words.find(' ')));
  if (source == sources_.end()) return nullptr;
  for (auto key = source->second.rbegin(); key != source->second.rend(); ++key) {
    const Event& event = *by_time_.at(*key);
    if (event.line.starts_with(words) &&
        (event.line.size() == words.size() || event.line[words.size()] == ' '))
      return &event;
  }
  return nullptr;
}

std::size_t Timeline::memory_bytes() const {
  constexpr std::size_t kBytesPerEvent = 384, kBytesPerSource = 256, kBytesPerOrigin = 48;
  return bytes_ + by_time_.size() * kBytesPerEvent + sources_.size() * kBytesPerSource +
         progress_.size() * kBytesPerOrigin;
}

}  // namespace warren::timeline
