#include "cluster/replica/health/link_meter.h"

#include <algorithm>
#include <utility>

namespace warren::replica {

namespace {

constexpr std::size_t kMostUnansweredProbes = 64;
/// A steady round trip up to this long is distance, and no delay.
constexpr Millis kLongestDistanceMs = 300;
/// The metadata's path crosses several threads, so only a long wait says anything about the link.
constexpr Millis kMetadataStallMs = 1'000;
constexpr std::size_t kBusyBytesPerMs = 4'000;
constexpr Millis kBusyForMs = 5'000;
constexpr Millis kQuickFailureMs = 3'000;
constexpr int kFailuresOfFlapping = 2;
/// An outage that lasts longer is a plain cut, whatever came before it.
constexpr Millis kLongestFlapMs = 10'000;

}  // namespace

void LinkMeter::on_probe_sent(ProbePath path, Millis now) {
  auto& probes = unanswered_[static_cast<std::size_t>(path)];
  if (probes.size() < kMostUnansweredProbes) probes.push_back(now);
}

void LinkMeter::on_echo(ProbePath path, Millis sent_ms, Millis now) {
  if (sent_ms > now) return;
  if (path == ProbePath::queues) large_.on_echo(sent_ms, now);
  const auto answered = std::erase_if(unanswered_[static_cast<std::size_t>(path)],
                                      [sent_ms](Millis at) { return at <= sent_ms; });
  if (answered == 0 || path != ProbePath::queues) return;
  std::copy_backward(round_trips_.begin(), round_trips_.end() - 1, round_trips_.end());
  round_trips_.front() = now - sent_ms;
}

void LinkMeter::tick(bool is_up, Millis now) {
  if (std::exchange(is_up_, is_up) != is_up) {
    if (!is_up) quick_failures_ = now - changed_at_ < kQuickFailureMs ? quick_failures_ + 1 : 0;
    changed_at_ = now;
  }
  // A single outage is left to the failure detector, and does not count against the link.
  if (!is_up && !is_flapping(now)) {
    for (auto& probes : unanswered_) probes.clear();
    round_trips_.fill(std::min(std::ranges::min(round_trips_), kLongestDistanceMs));
  }
  Millis delay = std::max(round_trips_.front(), wait_ms(ProbePath::queues, now));
  if (const Millis wait = wait_ms(ProbePath::metadata, now); wait >= kMetadataStallMs)
    delay = std::max(delay, wait);
  const Millis distance = std::min(std::ranges::min(round_trips_), kLongestDistanceMs);
  // TCP needs several round trips for a large probe on a connection that was idle.
  const Millis large = is_up ? large_.round_trip_ms() - 4 * distance : 0;
  delays_.note(std::max(delay - distance, large), now);
  if (const Millis counted = now - counting_since_; counted >= 1'000) {
    if (std::exchange(received_, 0) >= kBusyBytesPerMs * static_cast<std::size_t>(counted))
      busy_until_ = now + kBusyForMs;
    counting_since_ = now;
  }
}

LinkVitals LinkMeter::vitals() const {
  // A starved link is slow all the time. A link that loses packets stalls again and again.
  const Millis recurring = std::min(delays_.overall(25), delays_.recent(10));
  return {{std::max(delays_.recent(50), recurring), delays_.peak()},
          is_up_,
          counting_since_ < busy_until_};
}

bool LinkMeter::is_flapping(Millis now) const {
  return quick_failures_ >= kFailuresOfFlapping && now - changed_at_ < kLongestFlapMs;
}

Millis LinkMeter::wait_ms(ProbePath path, Millis now) const {
  const auto& probes = unanswered_[static_cast<std::size_t>(path)];
  return probes.empty() ? 0 : now - probes.front();
}

}  // namespace warren::replica
