#include "node/queues/contents/queue_loader.h"

#include <algorithm>
#include <utility>

#include "base/bound.h"
#include "node/queues/queue/delays/stored_route.h"
#include "node/queues/queue/keys/stored_keys.h"
#include "node/queues/queue/once/outbox.h"

namespace warren::broker {

namespace {

constexpr Bound<std::size_t> kMessagesPerLoadedRecord{"messages of a load", 2048, 1};
constexpr std::size_t kMirrorRemovalsPerStep = 1024;
constexpr std::size_t kMirrorRunCost = 64;  // reading a run costs about as much as so many removals

/// With strict priorities, a returned message goes before those of a higher priority.
/// Requires: it is ready.
void put_ahead(QueueState& state, Position p) {
  const auto ready = state.ranked ? state.ready.next_from(p) : std::nullopt;
  if (!ready || state.settings->delays) return;
  state.ready.take(*ready);
  state.ready.put_back(ready->level, p);
}

std::optional<DeathReason> death_in_slice(const ContentsSlice::Returned& returned,
                                          const SliceTransfers::Decision* decision) {
  using State = ContentsSlice::Returned::State;
  using Cause = SliceTransfers::Decision::Cause;
  if (returned.state == State::rejected) return DeathReason::rejected;
  if (returned.state == State::beyond_limit) return DeathReason::delivery_limit;
  if (decision == nullptr || decision->cause == Cause::other) return std::nullopt;
  return decision->cause == Cause::expired ? DeathReason::expired : DeathReason::maxlen;
}

}  // namespace

QueueLoader::QueueLoader(Queue& queue, LoadRequest request)
    : SliceLoader(std::move(request)), queue_(queue), state_(queue_.dispatcher_.state()) {}

Result<ContentsStep> QueueLoader::check_queue() {
  queue_.update_settings();  // A promotion may have ended the queue's time as a mirror.
  if (queue_.over() || queue_.closed_)
    return make_error(Errc::unavailable, "the queue has another leader, or is being deleted");
  if (state_.awaits_new_term) return make_error(Errc::unavailable, "the queue is being altered");
  if (state_.ledger.log() == nullptr && !request_.allows_transient)
    return make_error(Errc::unsupported, "messages can be loaded only into a durable queue");
  if (const auto found = find_targets(); !found) return found.error();
  return queue_.take_over_ ? ContentsStep::waits : ContentsStep::done;
}

/// A target without a uid gets the message only if a binding leads to it.
Result<void> QueueLoader::find_targets() {
  if (!request_.slice || !request_.find_target) return {};
  const auto& targets = slice().routes.targets;
  while (target_uids_.size() < targets.size()) {
    const SliceRoutes::Target& target = targets[target_uids_.size()];
    const bool is_named = target.kind != SliceRoutes::Target::Kind::unnamed;
    const metadata::QueueDef* queue = is_named ? request_.find_target(target) : nullptr;
    if (queue == nullptr && is_named && request_.mirror)
      return make_error(Errc::unavailable,
                        "a queue that its messages wait for has not been declared here yet");
    target_uids_.push_back(queue == nullptr ? 0 : queue->uid);
  }
  return {};
}

void QueueLoader::set_route(codec::Returns& mark, Position source_position) const {
  if (!request_.find_target) return;
  set_route_in(mark, stored_route_of(slice().routes, source_position, target_uids_),
               state_.host.has_lasting_transfers());
}

Position QueueLoader::loaded() {
  return state_.ledger.repeats().producers().loaded(request_.source);
}

Result<void> QueueLoader::check_mirror() {
  if (!state_.settings->passive) return make_error(Errc::unavailable, "the queue is not passive");
  const Ledger& ledger = state_.ledger;
  if (!ledger.is_copy() || ledger.next() != loaded() ||
      state_.ready.count() != ledger.logged_tally().count ||
      queue_.dispatcher_.enqueuer().indexes_ != nullptr)
    return diverged("it has been used for other messages");
  return {};
}

void QueueLoader::changed() {
  state_.wants_pump = true;
  queue_.after();
}

// ---- removing -----------------------------------------------------------------------------------

/// The slice has every live position of its window, and every live message from `from` to `next`.
/// The queue has some of the latter if it has been given them before.
void QueueLoader::list_gone() {
  Position from = slice().window.first;
  const auto stay = [&](Position first, Position end) {
    if (from < first) gone_.push_back({from, first});
    from = end;
  };
  for (const ContentsSlice::Positions& range : slice().live) stay(range.first, range.end);
  stay(slice().window.end, slice().from);
  for (const ContentsSlice::Stretch& stretch : slice().stretches)
    stay(stretch.first, stretch.first + stretch.count);
  std::ranges::reverse(gone_);
}

Result<ContentsStep> QueueLoader::follow_removals(ContentsSource& own) {
  if (!std::exchange(listed_, true)) list_gone();
  const std::uint64_t before = outcome_.removed;
  if (state_.ready.count() > kMirrorRemovalsPerStep && !gone_.empty() &&
      gone_.back().first <= state_.ready.next_from(0)->first &&
      gone_.back().end >= state_.ledger.next())
    outcome_.removed += queue_.dispatcher_.purge();
  const auto removed = remove_some(own);
  if (outcome_.removed != before) state_.history().account.removed += outcome_.removed - before;
  if (gone_.empty()) follow_failures();
  if (outcome_.removed != 0 || state_.ledger.has_pending()) changed();
  if (!removed) return removed.error();
  return gone_.empty() ? ContentsStep::done : ContentsStep::more;
}

/// The queue's sums need the size of each message that leaves, and only its record has that.
Result<void> QueueLoader::remove_some(ContentsSource& own) {
  for (std::size_t cost = 0; cost < kMirrorRemovalsPerStep && !gone_.empty(); ++cost) {
    const auto ready = state_.ready.next_from(gone_.back().first);
    if (!ready || ready->first >= gone_.back().end) {
      gone_.pop_back();
      continue;
    }
    const Position p = ready->first;
    if (!removing_.reaches(p)) {
      if (own.summary().end <= p) return make_error(Errc::unavailable, "it is not committed yet");
      auto run = own.run_of(p, 0);
      if (!run) return run.error();
      cost += kMirrorRunCost + run->records.size() / 1024;
      removing_ = RunWalk(std::move(*run));
    }
    const auto message = removing_.advance_to(p);
    if (!message) return message.error();
    const Held held = state_.held_of(*message, p, ready->level, true);
    state_.ready.take(*ready);
    state_.ready_bytes -= held.body_bytes;
    state_.take_out(held);
    ++outcome_.removed;
  }
  return {};
}

void QueueLoader::follow_failures() {
  for (const ContentsSlice::Returned& returned : slice().returned) {
    const Position p = returned.position;
    const codec::Returns before = state_.ledger.failures(p);
    codec::Returns mark = before;
    mark.count = std::max(returned.failures, before.count);
    set_route(mark, p);
    if (mark == before) continue;
    if (const auto ready = state_.ready.next_from(p); !ready || ready->first != p) continue;
    state_.ledger.set_failures(p, std::move(mark));
    if (before.count == 0) put_ahead(state_, p);
  }
}

// ---- adding -------------------------------------------------------------------------------------

/// A message waits for a retry, or stays a dead letter, only in a queue that has those features.
codec::Returns QueueLoader::returns_here(const ContentsSlice::Returned& returned,
                                         const MessageView& m, Position here) const {
  const QueueSettings& settings = *state_.settings;
  const bool may_send =
      !request_.mirror && !settings.inert && state_.leads && state_.host.has_lasting_transfers();
  const auto* const decision = may_send ? slice().transfers.find(returned.position) : nullptr;
  const auto death = death_in_slice(returned, decision);
  const bool is_held = request_.mirror || settings.delays;
  if (is_held || (death && settings.dead_letter_exchange && state_.ledger.is_copy())) {
    const auto body_bytes = static_cast<std::uint32_t>(m.body_size());
    codec::Returns mark = is_held ? codec::Returns{returned.failures}
                                  : codec::Returns::of_death(returned.failures, *death, body_bytes);
    if (is_held || decision != nullptr) set_route(mark, returned.position);
    if (decision != nullptr)
      mark.set_transfer(
          here, {decision->tenure, decision->number + (returned.position - decision->position)});
    return mark;
  }
  const bool may_wait = settings.retry || (state_.ranked && !settings.inert);
  const bool waits = may_wait && returned.retry_at_ms > state_.host.wall_ms();
  return {returned.failures, waits ? returned.retry_at_ms : 0};
}

/// Takes the messages for the positions from `first` on.
QueueLoader::Batch QueueLoader::gather(SliceWalk& walk, Position first) {
  const auto delivered = [this](Position p) {
    return request_.mirror || p < slice().delivered_below;
  };
  Batch loaded{PublishBatchRef(new PublishBatch(nullptr)), {}, {}, delivered(walk.position())};
  const auto& all_returned = slice().returned;
  auto returned = std::ranges::lower_bound(all_returned, walk.position(), {},
                                           &ContentsSlice::Returned::position);
  const char* const begin = walk.message().raw();
  std::size_t bytes = 0, route_bytes = 0;
  for (; !walk.at_end() && loaded.records.size() < kMessagesPerLoadedRecord; walk.advance()) {
    const MessageView m = walk.message();
    const Position here = first + loaded.records.size();
    if (bytes != 0 && (bytes + route_bytes + m.record_size() > kRecordBytes ||
                       delivered(walk.position()) != loaded.delivered ||
                       (request_.mirror && walk.position() != here)))
      break;
    while (returned != all_returned.end() && returned->position < walk.position()) ++returned;
    if (returned != all_returned.end() && returned->position == walk.position()) {
      loaded.counts.push_back({here, returns_here(*returned, m, here)});
      route_bytes += route_in(loaded.counts.back().returns).size();
    }
    loaded.records.push_back({loaded.batch->count++, static_cast<std::uint32_t>(bytes)});
    bytes += m.record_size();
    loaded.source_next = walk.position() + 1;
  }
  loaded.batch->block = Block::copy_of({begin, bytes}, kEntryFront);
  if (!request_.mirror)
    for (const RecordRef& record : loaded.records)
      set_restore_mark(loaded.batch->block->data() + record.offset, request_.restore_mark);
  return loaded;
}

/// Returns the priority levels as Ledger::append takes them.
std::vector<std::uint8_t> QueueLoader::make_ready(const Batch& loaded, Position first) {
  const auto add = [&](unsigned level, Range range) {
    loaded.delivered ? state_.ready.recover(level, range)
                     : state_.ready.push(level, range.first, range.end);
  };
  std::vector<std::uint8_t> levels;
  if (state_.top_level == 0) {
    add(0, {first, first + loaded.records.size()});
    return levels;
  }
  for (const RecordRef& record : loaded.records) {
    const MessageView m(loaded.batch->block->data() + record.offset);
    levels.push_back(state_.kept_priority(m));
    add(state_.level_of(levels.back()), {first + record.number, first + record.number + 1});
  }
  return levels;
}

/// Takes a message that waits for a retry, or that is a dead letter, out of the ready ones.
void QueueLoader::set_aside(Position p, const codec::Returns& returns, const MessageView& m) {
  const ReadyIndex::Head ready = *state_.ready.next_from(p);
  state_.ready.take(ready);
  const Held held = state_.held_of(m, p, ready.level, true);
  if (!returns.dead()) return state_.unready.retry(held, returns.until, MessageState::ready);
  state_.ready_bytes -= m.body_size();
  state_.unready.dead_letters().keep(held, returns.death_reason(), MessageState::ready);
}

Result<void> QueueLoader::check_room(std::uint64_t count, std::uint64_t bytes) {
  Departures& departures = queue_.dispatcher_.departures();
  if (!request_.protects || state_.settings->overflow != Overflow::drop_head ||
      !departures.lacks_room_for_restored(count, bytes))
    return {};
  if (request_.restore_mark == 0)
    return protects_messages(state_.counters().publish) ? would_remove_messages() : Result<void>();
  const RestoredMessages::Live live = departures.restored(request_.restore_mark).find_live();
  if (live == RestoredMessages::Live::none) return {};
  if (live == RestoredMessages::Live::some) return would_remove_messages();
  changed();
  return make_error(Errc::unavailable, "it is full, and is being searched for live messages");
}

Result<std::size_t> QueueLoader::add_record(SliceWalk& walk) {
  Ledger& ledger = state_.ledger;
  if (request_.mirror) ledger.next_ = walk.position();
  const Position first = ledger.next();
  const Batch loaded = gather(walk, first);
  const Block& block = *loaded.batch->block;
  const Scan scan = scan_records(block, loaded.records, state_.ranked);
  if (const auto room = check_room(loaded.records.size(), scan.bodies.bytes); !room)
    return room.error();
  const Origin origin = Producers::of_load(request_.source, loaded.source_next);
  if (log() == nullptr) (void)ledger.repeats().producers().logged(origin);
  ledger.append(*loaded.batch, loaded.records, scan, make_ready(loaded, first),
                loaded.delivered ? loaded.records.size() : 0, origin, loaded.counts,
                keys_to_store(state_, block, loaded.records));
  if (loaded.delivered) state_.window.note_out_of_order(ledger.next());
  state_.ready_bytes += scan.bodies.bytes;
  const Tally& kept = state_.all_kept ? scan.bodies : scan.persistent;
  state_.persistent.add(kept.count, kept.bytes);
  for (const auto& [p, returns, count] : loaded.counts) {
    ledger.failures_.set({p, p + count}, returns);  // the record holds them already
    if (returns.tenure != 0) state_.outbox().inherit({p, returns, count});
    if (returns.until != 0)
      set_aside(p, returns, MessageView(block.data() + loaded.records[p - first].offset));
    else
      put_ahead(state_, p);
  }
  Enqueuer& enqueuer = queue_.dispatcher_.enqueuer();
  if (enqueuer.indexes_) enqueuer.note_run(*loaded.batch, loaded.records, first);
  if (request_.restore_mark != 0 &&
      (state_.settings->max_length || state_.settings->max_length_bytes))
    queue_.dispatcher_.departures().restored(request_.restore_mark).note({first, ledger.next()});
  outcome_.added += loaded.records.size();
  state_.history().account.received += loaded.records.size();
  changed();
  std::size_t bytes = block.size();
  for (const codec::ReturnedRun& run : loaded.counts) bytes += route_in(run.returns).size();
  return bytes;
}

void QueueLoader::add_receipt(const codec::TransferReceipt& receipt) {
  if (!state_.host.has_lasting_transfers()) return;
  state_.ledger.append_record(codec::encode_receipt(receipt), {}, nullptr);
  state_.ledger.repeats().received().add(receipt);
}

std::uint64_t QueueLoader::count_leaving(Position end) {
  if (state_.settings->passive) return 0;
  if (const DelaySchedule* delayed = queue_.dispatcher_.enqueuer().delayed()) {
    if (!delayed->is_current()) return state_.ready.count() + 1;
    for (const DelayStage stage : {DelayStage::routing, DelayStage::released, DelayStage::waiting})
      if (const DelayIndex::Entry* first = delayed->index().first_in(stage);
          first != nullptr && first->place.position() < end &&
          (stage != DelayStage::waiting || first->place.due_ms() <= state_.host.wall_ms()))
        return delayed->index().size();
    return 0;
  }
  if (!state_.settings->dead_letter_exchange) return 0;
  std::uint64_t count = 0;
  state_.unready.each_in<MessageState::dying>(
      {0, end}, [&](const Whereabouts& found) { count += found.range.end - found.range.first; });
  const auto lowest = state_.ready.next_from(0);
  if (lowest && lowest->first < end &&
      (state_.wants_pump || queue_.dispatcher_.departures().is_behind()))
    count += std::min(state_.ready.count(), end - lowest->first);
  return count;
}

std::uint64_t QueueLoader::confirm(PublishBatch& batch, std::span<const RecordRef> records) {
  Ledger& ledger = state_.ledger;
  ledger.hurry();
  ledger.answer_at(ledger.last_index(), batch, records);
  const QueueStats stats = queue_.stats();
  outcome_.published = stats.counters.publish;
  outcome_.end = ledger.next();
  if (request_.leaving_below != 0) outcome_.leaving = count_leaving(request_.leaving_below);
  // The keys that an exchange remembers cannot be purged, so they must not prevent a restore.
  const DelaySchedule* delayed = queue_.dispatcher_.enqueuer().delayed();
  return delayed != nullptr && delayed->is_current() ? delayed->index().size()
                                                     : stats.ready + stats.unacked;
}

}  // namespace warren::broker
