#include "node/queues/logs/state_digest.h"

#include "base/plumbing/hashes.h"
#include "node/queues/logs/copy_machine.h"

namespace warren::queue_logs {

std::uint64_t digest_with(std::uint64_t digest, std::initializer_list<std::uint64_t> numbers) {
  for (const std::uint64_t number : numbers) digest = split_mix(digest + number + kSplitMixStep);
  return digest;
}

std::uint64_t digest_of(const broker::Recorded& queue) {
  constexpr int kOldest = 64;
  std::uint64_t digest =
      digest_with(0, {queue.next, queue.marks.all, queue.tally.count, queue.tally.bytes,
                      queue.live.count(), queue.failures.size()});
  for (const auto& [scope, position] : queue.marks.higher)
    digest = digest_with(digest, {scope, position});
  if (queue.marks.had_consumer) digest = digest_with(digest, {1});
  if (queue.marks.was_kept) digest = digest_with(digest, {2});
  if (queue.marks.is_sealed) digest = digest_with(digest, {3});
  for (const auto& [member, roles] : queue.marks.roster)
    digest = digest_with(digest, {member, roles});
  if (!queue.received.empty()) digest = digest_with(digest, {queue.received.range_count()});
  if (!queue.parcels.empty()) digest = digest_with(digest, {queue.parcels.count()});
  if (const std::size_t count = queue.fingerprints.size(); count != 0)
    digest = digest_with(digest, {count, queue.fingerprints.at(count - 1).high});
  broker::Range range = queue.live.next_from(0);
  for (int n = 0; n < kOldest && range.end != 0; ++n, range = queue.live.next_from(range.end))
    digest = digest_with(digest, {range.first, range.end});
  auto failure = queue.failures.next_from(0);
  for (int n = 0; n < kOldest && failure;
       ++n, failure = queue.failures.next_from(failure->first + 1))
    digest = digest_with(digest, {failure->first, failure->returns.count});
  return digest;
}

std::uint64_t digest_of(const broker::StreamIndex& stream) {
  const std::uint64_t digest = digest_with(1, {stream.first(), stream.next(), stream.bytes()});
  const broker::ReceivedTransfers& received = stream.repeats().received;
  return received.empty() ? digest : digest_with(digest, {received.range_count()});
}

std::uint64_t CopyMachine::digest() {
  std::uint64_t value = 0;
  guard([&] { value = compute_digest(); });
  return value;
}

std::uint64_t CopyMachine::compute_digest() {
  if (stream_) return digest_of(*stream_->index());
  if (const auto ledger = queue_.ledger()) {
    rested_digest_ = digest_of(ledger->recorded());
  } else if (rested_digest_ == 0) {
    (void)queue_.next_position();  // An idle replica loads its ledger on this call.
    rested_digest_ = digest_of(queue_.ledger()->recorded());
    queue_.on_rest();
  }
  return rested_digest_;
}

void CopyMachine::mark(const replica::Command& applied) {
  if (!marks_) marks_ = std::make_unique<std::array<StateDigest, 2>>();
  const StateDigest now{applied.index, applied.term, compute_digest()};
  for (std::size_t n = 0; n < kMarkEvery.size(); ++n)
    if (applied.index % kMarkEvery[n] == 0) (*marks_)[n] = now;
}

}  // namespace warren::queue_logs
