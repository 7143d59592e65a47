#include "node/queues/queue/enqueuer.h"

#include <algorithm>
#include <bit>
#include <optional>

#include "node/queues/queue/publishing/run_splitter.h"
#include "node/queues/queue/unready/unready_messages.h"

namespace warren::broker {

Enqueuer::Enqueuer(QueueState& state, Departures& departures, DeadLetterSender& dead_letters)
    : state_(state), departures_(departures) {
  if (state_.settings->delays || state_.settings->deduplicates) make_indexes(dead_letters);
}

/// A passive queue has none, since a mirror removes messages from anywhere in it.
void Enqueuer::make_indexes(DeadLetterSender& dead_letters) {
  if (state_.settings->passive) return;
  indexes_ = std::make_unique<Indexes>(state_);
  indexes_->has_keys = state_.settings->deduplicates;
  if (state_.settings->delays)
    indexes_->delayed = std::make_unique<DelaySchedule>(state_, dead_letters, indexes_->reader,
                                                        indexes_->deduplicator);
}

void Enqueuer::settings_changed(DeadLetterSender& dead_letters) {
  if (indexes_ || !state_.settings->delays) return;
  make_indexes(dead_letters);
  begin_reading();
}

void Enqueuer::begin_reading() {
  if (!indexes_ && state_.needs_window() && !state_.settings->passive)
    indexes_ = std::make_unique<Indexes>(state_);
  if (!indexes_) return;
  indexes_->has_keys = state_.settings->deduplicates;
  if (state_.settings->deduplicates || state_.settings->delays) indexes_->reader.begin();
}

LogIndex Enqueuer::publish(PublishBatch& batch, std::span<const RecordRef> records,
                           const Consumers& consumers, bool awaited) {
  if (came_again(batch, records)) [[unlikely]]
    return as_safe_as_all();
  std::vector<RecordRef> left, dying;
  const std::size_t came = records.size();
  if (batch.terms && batch.terms->transfer) [[unlikely]]
    records = left =
        state_.ledger.repeats().received().without_received(*batch.terms->transfer, records);
  const bool deduplicates =
      indexes_ && (state_.settings->deduplicates || state_.settings->deduplication_window_ms != 0);
  if (deduplicates) {
    const std::size_t before = records.size();
    records = left = indexes_->deduplicator.without_duplicates(batch, records);
    state_.history().account.duplicates += before - records.size();
  }
  const bool duplicates = records.size() != came;
  const bool is_limited = state_.settings->max_length || state_.settings->max_length_bytes;
  const bool drops = state_.settings->overflow == Overflow::drop_head;
  // All records of a batch have the same mark.
  const RestoreMark mark =
      is_limited && drops && !records.empty()
          ? MessageView(batch.block->data() + records.front().offset).restore_mark()
          : 0;
  if (is_limited && (!drops || mark != 0 || batch.traits.forbids_drops)) {
    const std::size_t offered = records.size();
    records = left = admit(batch, records, consumers, mark, dying);
    if (deduplicates && records.size() != offered)
      indexes_->deduplicator.refuse_copies(batch, records);
  }
  if (state_.had_its_turn) departures_.note_arrivals(records.size());
  const std::size_t admitted = records.size();
  if (!dying.empty()) [[unlikely]] {
    left.insert(left.end(), dying.begin(), dying.end());
    records = left;
  }
  const LogIndex index = append(batch, records, admitted, consumers, mark);
  if (awaited || departures_.ttl_active() || departures_.over_length(0, 0) ||
      state_.ledger.pager().wants_whole_runs())
    state_.wants_pump = true;
  return duplicates ? as_safe_as_all() : index;
}

std::vector<RecordRef> Enqueuer::admit(PublishBatch& batch, std::span<const RecordRef> records,
                                       const Consumers& consumers, RestoreMark mark,
                                       std::vector<RecordRef>& dying) {
  using Limits = PublishTerms::Limits;
  const Limits limits = batch.terms ? batch.terms->limits : Limits::each;
  std::vector<RecordRef> admitted;
  const bool must_fit =
      batch.traits.forbids_drops && state_.settings->overflow == Overflow::drop_head;
  const auto fits = [&](std::size_t count) {
    const auto bodies = [&] { return scan_records(*batch.block, records.first(count)).bodies; };
    return count == 0 ||
           (must_fit ? !departures_.over_length(count, bodies().bytes)
                     : limits == Limits::waived || departures_.has_room_for(bodies(), consumers));
  };
  if (limits == Limits::each && !must_fit) {
    admitted = mark != 0 ? departures_.admit_restored(batch, records, mark)
                         : departures_.admit(batch, records, consumers, dying);
  } else if (fits(records.size())) {
    admitted.assign(records.begin(), records.end());
  } else {
    std::size_t count = 0;
    if (!must_fit && batch.terms->transfer && batch.terms->transfer->numbers.size() > 1)
      for (std::size_t step = std::bit_floor(records.size()); step != 0; step /= 2)
        if (count + step < records.size() && fits(count + step)) count += step;
    admitted.assign(records.begin(), records.begin() + static_cast<std::ptrdiff_t>(count));
    batch.reject(records.subspan(count), state_.queue.def().uid, RefusalReason::maxlen);
  }
  if (batch.origin.sequence != 0 && admitted.size() != records.size())
    state_.ledger.repeats().producers().refused(batch.origin);
  state_.history().account.refused += records.size() - admitted.size();
  if (admitted.empty()) note_refusal(batch, records);
  return admitted;
}

codec::RecordAnnex Enqueuer::annex_for(const PublishBatch& batch,
                                       std::span<const RecordRef> records) {
  codec::RecordAnnex annex;
  if (batch.terms && batch.terms->transfer)
    annex.receipt = state_.ledger.repeats().received().receipt_for(*batch.terms->transfer, records,
                                                                   state_.host);
  if (annex.receipt)
    annex.receipt->is_of_commit = batch.terms->limits == PublishTerms::Limits::waived;
  if (indexes_) annex.fingerprints = indexes_->deduplicator.remember(records);
  return annex;
}

LogIndex Enqueuer::append(PublishBatch& batch, std::span<const RecordRef> records,
                          std::size_t admitted, const Consumers& consumers, RestoreMark mark) {
  LogIndex index = 0;
  state_.counters().publish += admitted;
  while (!records.empty()) {
    const RunSplitter splitter(batch, state_.ledger.skips_transient(batch));
    const std::size_t n = splitter.first_run(records, Run::kMaxCount);
    const Position first = state_.ledger.next();
    const bool last = !splitter.logs_any(records.subspan(n));
    const auto taken = records.first(std::min(n, admitted));
    const auto dying = records.first(n).subspan(taken.size());
    const std::uint64_t deliverable =
        taken.empty() ? 0 : state_.window.room_for(state_, consumers, taken.size());
    std::optional<codec::RecordAnnex> annex;
    if (batch.terms || indexes_ || !dying.empty()) [[unlikely]] {
      annex = taken.empty() ? codec::RecordAnnex() : annex_for(batch, taken);
      annex->marks = state_.unready.dead_letters().mark_refused(batch, dying, first + taken.size());
    }
    const LogIndex at = state_.add_run(batch, records.first(n), deliverable, last,
                                       annex && !annex->empty() ? &*annex : nullptr);
    if (at != 0) index = at;
    if (!dying.empty()) state_.unready.dead_letters().keep_refused(annex->marks);
    if (indexes_ && (indexes_->has_keys || indexes_->delayed)) note_run(batch, taken, first);
    if (mark != 0) departures_.restored(mark).note({first, first + n});
    admitted -= taken.size();
    records = records.subspan(n);
  }
  return index;
}

/// A delayed message arrives in a batch of its own. The former leader of its source queue may
/// already have sent it.
bool Enqueuer::came_again(const PublishBatch& batch, std::span<const RecordRef> records) const {
  return records.size() == 1 && state_.ledger.repeats().has_come(
                                    MessageView(batch.block->data() + records.front().offset));
}

bool Enqueuer::would_overtake(const PublishBatch& batch, std::span<const RecordRef> records) {
  const MessageView m(batch.block->data() + records.front().offset);
  return (m.flags() & kHasSource) != 0 && !came_again(batch, records) &&
         !state_.ledger.repeats().gaps().admit(m.source(), state_.host.steady_ms());
}

void Enqueuer::note_refusal(const PublishBatch& batch, std::span<const RecordRef> records) {
  if (records.size() != 1 || came_again(batch, records)) return;
  const MessageView m(batch.block->data() + records.front().offset);
  if ((m.flags() & kHasSource) != 0 && !never_fits(*state_.settings, m.body_size()))
    state_.ledger.repeats().gaps().note_refusal(m.source(), state_.host.steady_ms());
}

/// A duplicate is confirmed when the original is durable, so it waits for the whole log.
LogIndex Enqueuer::as_safe_as_all() {
  state_.ledger.hurry();
  return state_.ledger.last_index();
}

/// Publishes wait, in order, while the keys are being read. A policy may enable or disable
/// deduplication at any time; the next publish notices this and starts reading the keys of the
/// queued messages.
bool Enqueuer::holds_up(PublishBatch& batch, std::span<const RecordRef> records) {
  const QueueSettings& settings = *state_.settings;
  const bool drops_duplicates = settings.deduplicates || settings.deduplication_window_ms != 0;
  if (!indexes_ && !drops_duplicates) [[likely]]
    return false;
  if (!indexes_ && settings.passive) return false;
  if (!indexes_) indexes_ = std::make_unique<Indexes>(state_);
  if (!settings.delays &&
      std::exchange(indexes_->has_keys, settings.deduplicates) != settings.deduplicates &&
      settings.deduplicates) {
    begin_reading();
    state_.wants_pump = true;
  }
  if (!indexes_->deduplicator.holds_up_any()) {
    if (!drops_duplicates && !settings.delays && !state_.needs_window()) indexes_.reset();
    if (!drops_duplicates || is_ready()) return false;
  }
  indexes_->deduplicator.hold_up(batch, records);
  state_.wants_pump |= !state_.waits;
  return true;
}

bool Enqueuer::is_ready() {
  const RecentPublishes* const window = indexes_->deduplicator.window();
  return indexes_->reader.done() && (window == nullptr || window->is_loaded());
}

std::vector<HeldUpPublish> Enqueuer::take_held_up(bool all) {
  if (!indexes_ || (!all && !is_ready())) return {};
  return indexes_->deduplicator.take_held_up();
}

void Enqueuer::note(const MessageView& m, Position p) {
  if (indexes_->delayed) indexes_->delayed->note(m, p);
  indexes_->deduplicator.note(m, p);
}

void Enqueuer::note_run(const PublishBatch& batch, std::span<const RecordRef> records,
                        Position first) {
  for (std::size_t i = 0; i < records.size(); ++i)
    note(MessageView(batch.block->data() + records[i].offset), first + i);
  if (indexes_->delayed) indexes_->delayed->added_from(first);
}

bool Enqueuer::read_some(LiveSource& source) {
  const bool has_window = indexes_->deduplicator.pump_window();
  if (indexes_->reader.done()) return has_window;
  return has_window &&
         indexes_->reader.read(source, [this](const MessageView& m, Position p) { note(m, p); });
}

}  // namespace warren::broker
