#include "node/queues/queue/deduplicator.h"

#include <algorithm>

#include "node/queues/queue/unready/unready_messages.h"

namespace warren::broker {

void Deduplicator::note(const MessageView& m, Position p) {
  if (!state_.settings->deduplicates) return;
  if (const MessageKey key = state_.host.key_of(state_.queue, m); key != MessageKey())
    state_.ledger.repeats().keys().add(key, p);
}

std::vector<RecordRef> Deduplicator::without_duplicates(const PublishBatch& batch,
                                                        std::span<const RecordRef> records) {
  std::vector<RecordRef> left;
  Originals by_content, by_key;
  fresh_.clear();
  copies_.clear();
  for (const RecordRef& record : records) {
    const MessageView message(batch.block->data() + record.offset);
    if (is_compared(batch, message) && is_repetition(batch, record, by_content)) continue;
    const MessageKey key =
        state_.settings->deduplicates ? state_.host.key_of(state_.queue, message) : MessageKey();
    if (key == MessageKey() ||
        (!is_key_taken(batch, key) && !repeats_in_batch(key, record.number, by_key)))
      left.push_back(record);
  }
  return left;
}

bool Deduplicator::repeats_in_batch(const MessageKey& key, std::uint32_t record,
                                    Originals& originals) {
  const auto [original, is_first] = originals.emplace(key, record);
  if (!is_first) copies_.emplace_back(record, original->second);
  return !is_first;
}

void Deduplicator::refuse_copies(PublishBatch& batch, std::span<const RecordRef> admitted) {
  for (const auto& [copy, original] : copies_)
    if (!std::ranges::binary_search(admitted, original, {}, &RecordRef::number))
      batch.reject(copy, state_.queue.def().uid, RefusalReason::maxlen);
}

/// A message stays in the ledger for a while after its settlement or its death, but its key is free
/// at once. The queue of an exchange keeps the key of a message that it is routing.
bool Deduplicator::is_key_taken(const PublishBatch& batch, const MessageKey& key) {
  using enum MessageState;
  const std::optional<Position> p = state_.ledger.repeats().keys().find(key);
  if (!p || state_.settings->delays) return p.has_value();
  UnreadyMessages& unready = state_.unready;
  if (unready.find<dying, purged>(*p)) return false;
  if (unready.find<returning>(*p)) return unready.returns().rejected() == 0;
  // A transaction that is not atomic settles its deliveries after its publishes.
  if (batch.traits.role == PublisherTraits::Role::mover && !(batch.terms && batch.terms->transfer))
    return !unready.find<held>(*p);
  bool is_committed = false;
  if (const Holder* const commits = unready.holders().find(kCommitHolder))
    commits->held.each_in(*p, *p + 1, [&is_committed](const Held&) { is_committed = true; });
  return !is_committed;
}

/// A transfer without a publisher is a dead letter or the result of a job. Its number makes it
/// exact.
bool Deduplicator::is_compared(const PublishBatch& batch, const MessageView& message) const {
  using enum PublisherTraits::Role;
  if (state_.settings->deduplication_window_ms == 0 || batch.traits.role == mover ||
      (message.flags() & kDeadLettered) != 0)
    return false;
  if ((message.flags() & kHasSource) != 0) return state_.host.has_lasting_transfers();
  return batch.traits.role != unknown || !batch.terms || !batch.terms->transfer;
}

bool Deduplicator::is_repetition(const PublishBatch& batch, const RecordRef& record,
                                 Originals& originals) {
  using enum PublisherTraits::Role;
  constexpr WorkUnits kHashCost = 300, kHashedBytesPerUnit = 2;
  const MessageView message(batch.block->data() + record.offset);
  const PublishDigest digest = state_.host.digest_of(message, batch.traits);
  if (digest.content == MessageKey()) return false;
  state_.pay(kHashCost + static_cast<WorkUnits>(message.record_size()) / kHashedBytesPerUnit);
  // A leader of release 0.8.0 logs its publisher's number instead, which never ends in these bits.
  constexpr std::uint32_t kEraBits = 3, kEraOfMarks = 2;
  const std::uint32_t id = (static_cast<std::uint32_t>(digest.id) & ~kEraBits) | kEraOfMarks;
  codec::Fingerprint fingerprint{
      digest.content.high, static_cast<std::uint32_t>(digest.content.low),
      state_.host.has_lasting_transfers() ? id : id + 1, state_.host.wall_ms()};
  const codec::Fingerprint* const earlier = window()->find(fingerprint);
  const std::uint32_t old_channel = batch.traits.old_channel;
  if (old_channel != 0) {
    // Such a channel may be a worker's, so the rule of its own release applies.
    if (earlier != nullptr && earlier->id != old_channel) return true;
    fingerprint.id = old_channel;
  } else if (digest.is_marked || batch.traits.role != worker) {
    // A worker may have built the properties of a job anew, and so have left its mark out.
    if (earlier != nullptr) {
      const bool predates_marks = (earlier->id & kEraBits) != kEraOfMarks;
      if (!predates_marks || (!digest.has_stamps && batch.traits.role != consumer)) return true;
    }
    if (repeats_in_batch(digest.content, record.number, originals)) return true;
  }
  fresh_.push_back({record.number, fingerprint, static_cast<std::uint32_t>(digest.id >> 32),
                    !digest.is_marked && old_channel == 0});
  return false;
}

std::vector<codec::Fingerprint> Deduplicator::remember(std::span<const RecordRef> records) {
  std::vector<codec::Fingerprint> stored;
  if (fresh_.empty() || state_.settings->deduplication_window_ms == 0) return stored;
  for (const RecordRef& record : records) {
    const auto found = std::ranges::lower_bound(fresh_, record.number, {}, &Fresh::record);
    if (found == fresh_.end() || found->record != record.number) continue;
    const auto& [number, fingerprint, id_rest, counts_reuse] = *found;
    if (counts_reuse && window_->has_id(fingerprint.id, id_rest) &&
        window_->find(fingerprint) == nullptr)
      ++state_.history().account.reused_ids;
    window_->add(fingerprint, id_rest);
    stored.push_back(fingerprint);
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
