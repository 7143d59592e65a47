#include "node/migration/queues/repeat_detector.h"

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

void RepeatDetector::note_sent(std::uint32_t fingerprint) {
  if (sent_.size() < kRememberedMax) return sent_.push_back(fingerprint);
  sent_[oldest_] = fingerprint;
  oldest_ = (oldest_ + 1) % kRememberedMax;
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
