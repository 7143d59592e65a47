#include "node/migration/queues/repeat_detector.h"

#include <algorithm>

#include "node/broker/routing/stable_hash.h"

namespace warren::migration {

namespace {

/// A classic queue of RabbitMQ writes its acknowledgements at the latest after this many.
constexpr std::size_t kRememberedMax = 32'768;
/// Repeats come first and in their order, so the search ends after this many others in a row.
constexpr std::size_t kMissesMax = 32;

}  // namespace

/// The properties do not count, because a redelivery changes them.
std::uint32_t RepeatDetector::fingerprint(const shovel::Incoming& message) {
  using broker::routing::stable_hash;
  constexpr std::size_t kHashedBytes = 1024;
  return static_cast<std::uint32_t>(stable_hash(
      message.body.substr(0, kHashedBytes), stable_hash(message.routing_key, message.body.size())));
}

/// Half of the budget is kept for small rings, so that a few busy queues cannot take all of it.
void RepeatDetector::grow() {
  constexpr std::size_t kFirstRing = 16, kSmallRing = 1024;
  const std::size_t entries = std::max(kFirstRing, 2 * sent_.size());
  const std::size_t bytes = 2 * entries * sizeof(std::uint32_t);  // with `suspects_`
  const ByteBudget& budget = share_.budget();
  if (entries > kRememberedMax ||
      budget.used - share_.size() + bytes > budget.limit / (entries > kSmallRing ? 2 : 1))
    return;
  share_.resize(bytes);
  sent_.reserve(entries);
}

void RepeatDetector::forget() {
  sent_ = std::vector<std::uint32_t>();
  suspects_ = std::vector<std::uint32_t>();
  oldest_ = 0;
  share_.resize(0);
}

void RepeatDetector::note_sent(std::uint32_t fingerprint) {
  if (sent_.size() == sent_.capacity() && oldest_ == 0) grow();
  if (sent_.size() < sent_.capacity()) return sent_.push_back(fingerprint);
  if (sent_.empty()) return;
  sent_[oldest_] = fingerprint;
  oldest_ = (oldest_ + 1) % sent_.size();
}

void RepeatDetector::note_fault() {
  suspects_ = sent_;
  misses_ = 0;
}

bool RepeatDetector::may_be_repeat(std::uint32_t fingerprint, bool redelivered) {
  if (!redelivered) return false;
  for (std::size_t i = 0; i < suspects_.size(); ++i) {
    if (++cursor_ >= suspects_.size()) cursor_ = 0;
    if (suspects_[cursor_] != fingerprint) continue;
    suspects_[cursor_] = ~fingerprint;  // each sent message can be repeated once for a fault
    misses_ = 0;
    return true;
  }
  if (++misses_ == kMissesMax) suspects_ = std::vector<std::uint32_t>();
  return false;
}

}  // namespace warren::migration
