#include "node/queues/queue/deduplicator.h"

#include <algorithm>
#include <set>

namespace warren::broker {

void Deduplicator::note(const MessageView& m, Position p) {
  if (!state_.settings->deduplicates) return;
  if (const MessageKey key = state_.host.key_of(state_.queue, m); key != MessageKey())
    state_.ledger.repeats().keys().add(key, p);
}

std::vector<RecordRef> Deduplicator::without_duplicates(const PublishBatch& batch,
                                                        std::span<const RecordRef> records) {
  std::vector<RecordRef> left;
  std::set<MessageKey> here;
  fresh_.clear();
  // A transfer without a publisher comes from another queue, and is exact by its number.
  const bool has_window = state_.settings->deduplication_window_ms != 0 &&
                          batch.publisher_tag != kExemptTag &&
                          !(batch.terms && batch.terms->transfer && batch.publisher_tag == 0);
  for (const RecordRef& record : records) {
    if (has_window && is_repetition(batch, record)) continue;
    const MessageView message(batch.block->data() + record.offset);
    const MessageKey key =
        state_.settings->deduplicates ? state_.host.key_of(state_.queue, message) : MessageKey();
    if (key == MessageKey() ||
        (!state_.ledger.repeats().keys().contains(key) && here.insert(key).second))
      left.push_back(record);
  }
  return left;
}

/// A publisher that has had no refusal since the original has no reason to repeat it, so it sends
/// the message again on purpose.
bool Deduplicator::is_repetition(const PublishBatch& batch, const RecordRef& record) {
  constexpr WorkUnits kHashCost = 300, kHashedBytesPerUnit = 2;
  const MessageView message(batch.block->data() + record.offset);
  if ((message.flags() & (kDeadLettered | kHasSource)) != 0) return false;
  const MessageKey key = state_.host.fingerprint_of(message, batch.publisher_tag);
  if (key == MessageKey()) return false;
  state_.pay(kHashCost + static_cast<WorkUnits>(message.record_size()) / kHashedBytesPerUnit);
  const codec::Fingerprint fingerprint{key.high, static_cast<std::uint32_t>(key.low),
                                       batch.publisher_tag, state_.host.wall_ms()};
  const codec::Fingerprint* const earlier = window()->find(fingerprint);
  if (earlier != nullptr &&
      (earlier->publisher == 0 || earlier->publisher != fingerprint.publisher))
    return true;
  fresh_.emplace_back(record.number, fingerprint);
  return false;
}

std::vector<codec::Fingerprint> Deduplicator::remember(std::span<const RecordRef> records) {
  std::vector<codec::Fingerprint> stored;
  if (fresh_.empty() || state_.settings->deduplication_window_ms == 0) return stored;
  for (const RecordRef& record : records) {
    const auto found = std::ranges::lower_bound(fresh_, record.number, {},
                                                [](const auto& entry) { return entry.first; });
    if (found == fresh_.end() || found->first != record.number) continue;
    window_->add(found->second);
    stored.push_back(found->second);
  }
  state_.wants_pump = true;
  // The journal of an earlier release keeps no fingerprints.
  if (!state_.ledger.is_copy()) stored.clear();
  return stored;
}

RecentPublishes* Deduplicator::window() {
  if (!window_ && state_.needs_window()) window_ = std::make_unique<RecentPublishes>(state_);
  return window_.get();
}

bool Deduplicator::pump_window() {
  if (window() == nullptr) return true;
  if (!window_->load_some()) return false;
  if (window_->trim()) state_.wants_pump = true;
  if (window_->empty() && !state_.needs_window()) window_.reset();
  return true;
}

}  // namespace warren::broker
