#include "node/queues/stream/stream_queue.h"

#include <algorithm>
#include <utility>

#include "node/queues/queue/ledger.h"
#include "node/queues/stream/kept_references.h"
#include "node/queues/stream/offset_origin.h"

namespace warren::broker {

namespace {

// A node's clock may lag by a few milliseconds. The margin ensures that a reader that starts at a
// time gets the messages published just after it.
constexpr Millis kClockBehindMs = 10;

}  // namespace

StreamQueue::StreamQueue(metadata::QueueDef def, const QueueSettings& settings, QueueHost& host,
                         QueueLog& log, std::shared_ptr<const StreamIndex> index,
                         MemoryBudget& memory)
    : def_(std::move(def)),
      retention_(settings.retention),
      grace_ms_(settings.consumer_grace_ms),
      host_(host),
      log_(log),
      index_(std::move(index)),
      taken_{index_->repeats()},
      readers_(def_.name, *index_, memory, counters_, [&log](LogIndex entry) { log.read(entry); }),
      next_(index_->next()),
      last_(index_->last_entry()),
      durable_(last_),
      idle_since_(host.wall_ms()) {
  paused_ = settings.paused;
  requests_.queries.note_fence(host.steady_ms());
  if (index_->find_follow() != nullptr && StreamFollower::of(*this).has_outgoing()) want_timer();
  if (index_->segments().empty()) return;
  newest_.segment_bytes = index_->segments().back().bytes;
  newest_.chunk_ms = index_->segments().back().last_ms;
  // A limit may have been set while the stream had no leader.
  retention_.max_length_bytes >= 0 ? host_.want_timer(*this, host_.steady_ms() + 1) : want_timer();
}

// ---- publishing ---------------------------------------------------------------------------------

void StreamQueue::publish(PublishBatch& batch, std::span<const RecordRef> records) {
  batch.expect();
  if (guard([&] { take(batch, records); })) return;
  batch.lost = true;
  batch.answered();
}

/// The last step of each path passes the batch's answer on, so a fault leaves it with the caller.
void StreamQueue::take(PublishBatch& batch, std::span<const RecordRef> records) {
  using Verdict = Producers::Verdict;
  const bool sequenced = batch.origin.sequence != 0 && !over();
  const Verdict verdict = sequenced ? taken_.producers.look(batch.origin) : Verdict::fresh;
  if (verdict == Verdict::known || (verdict == Verdict::fresh && came_again(batch, records)))
    return answer_at(last_, batch, records);
  std::vector<RecordRef> unreceived;
  if (verdict == Verdict::fresh && !over() && batch.terms && batch.terms->transfer) [[unlikely]] {
    unreceived = taken_.received.without_received(*batch.terms->transfer, records);
    if (unreceived.empty()) return answer_at(last_, batch, records);
    records = unreceived;
  }
  const bool fresh = !over() && !records.empty() && !closed_ && verdict == Verdict::fresh;
  const bool is_too_old = batch.terms && taken_.received.may_have_forgotten(batch, host_);
  if (fresh && !is_too_old && !host_.refuses_client(def(), batch, records) &&
      !would_drop_live(batch, records) && log_.takes(batch, records))
    return append(batch, records);
  if (fresh && sequenced) taken_.producers.refused(batch.origin);
  const RefusalReason reason = is_too_old ? RefusalReason::old_tenure : RefusalReason::outage;
  if (fresh || verdict == Verdict::doubtful || (closed_ && !over()))
    batch.reject(records, def().uid, fresh ? reason : RefusalReason::unavailable);
  batch.lost |= why_deposed() != QueueError::none || verdict == Verdict::stale;
  batch.answered();
}

/// Detects a message that a delayed exchange's former leader has also sent. It arrives alone.
bool StreamQueue::came_again(const PublishBatch& batch, std::span<const RecordRef> records) const {
  return !over() && records.size() == 1 &&
         taken_.transfers.contains(MessageView(batch.block->data() + records.front().offset));
}

/// Whether the records come from a restore, and retention would drop live messages to make room for
/// them. All records of a batch have the same mark.
bool StreamQueue::would_drop_live(const PublishBatch& batch,
                                  std::span<const RecordRef> records) const {
  if (retention_.max_length_bytes < 0 || index_->first() >= newest_.live_end ||
      (batch.terms && batch.terms->limits == PublishTerms::Limits::waived) ||
      MessageView(batch.block->data() + records.front().offset).restore_mark() == 0)
    return false;
  const auto bytes =
      static_cast<std::int64_t>(index_->bytes() + newest_.uncommitted_restored(durable_) +
                                scan_records(*batch.block, records).record_bytes);
  // Retention never drops the only segment.
  return bytes > retention_.max_length_bytes &&
         (index_->segments().size() > 1 || bytes > retention_.segment_bytes);
}

/// Each entry that is not committed yet may bring another reference.
void StreamQueue::keep_references(std::size_t coming) {
  if (needs_keeping_record(*index_, coming + last_ - std::min(last_, durable_)) &&
      host_.has_lasting_transfers())
    last_ = log_.append(keeping_record(), {}, {});
}

void StreamQueue::append(PublishBatch& batch, std::span<const RecordRef> records) {
  const bool to_outbox = follows();
  const MessageView head(batch.block->data() + records.front().offset);
  if (head.has_native()) keep_references(1);
  const bool is_full = head.has_native() && exceeds_references(*index_, head);
  auto own = is_full ? std::nullopt : taken_.packs.admit(head, *index_, next_, host_.wall_ms());
  if (is_full || (own && own->refused)) {
    if (batch.origin.sequence != 0) taken_.producers.refused(batch.origin);
    is_full ? batch.reject(records.front().number, def().uid, RefusalReason::maxlen)
            : batch.reject(records.front().number);
    return batch.answered();
  }
  if (own && !own->log_record.empty())
    last_ = log_.append(take_offset(own->log_record, head, batch.origin, taken_.producers), {}, {});
  if (own && own->positions == 0) return answer_at(last_, batch, records);
  Scan scan = scan_records(*batch.block, records);
  CachedChunk kept{next_, own ? own->positions : static_cast<std::uint32_t>(records.size()), 0,
                   batch.block, records.front().offset};
  if (own && own->rest) {
    kept.block = std::move(own->rest);
    kept.from = 0;
    scan.record_bytes = static_cast<std::uint32_t>(kept.block->size());
  } else if (!scan.contiguous || scan.record_bytes < batch.block->capacity() / 4) {
    kept.block = copy_records(*batch.block, records, scan.record_bytes);
    kept.from = 0;
  }
  kept.ms = host_.wall_ms();
  Chunk chunk{kept.first, kept.count, kept.ms};
  chunk.origin = batch.origin;
  if (batch.terms && batch.terms->transfer && host_.has_lasting_transfers()) [[unlikely]] {
    chunk.receipt = taken_.received.receipt_for(*batch.terms->transfer, records, host_);
    taken_.received.add(*chunk.receipt);
  }
  chunk.held_back = scan.source && records.size() == 1 && !chunk.receipt;
  if (chunk.held_back) taken_.transfers.note(MessageView(kept.block->data() + kept.from));
  if (batch.origin.sequence != 0) chunk.refused = taken_.producers.logged(batch.origin);
  counters_.publish += kept.count;
  if (to_outbox)
    follower_->add_to_outbox(chunk, std::move(kept), scan.record_bytes);
  else
    log_chunk(chunk, std::move(kept), scan.record_bytes);
  if (head.restore_mark() == 0) {
    newest_.live_end = next_;
  } else {
    newest_.restored_bytes = newest_.uncommitted_restored(durable_) + scan.record_bytes;
    newest_.restored_entry = last_;
  }
  answer_at(last_, batch, records);
}

/// Of `kept`, only the place of the records is used.
void StreamQueue::log_chunk(Chunk chunk, CachedChunk kept, std::size_t bytes) {
  newest_.chunk_ms = chunk.ms = std::max(newest_.chunk_ms, chunk.ms);
  chunk.segment = newest_.segment_bytes >= static_cast<std::uint64_t>(retention_.segment_bytes);
  newest_.segment_bytes = (chunk.segment ? 0 : newest_.segment_bytes) + bytes;
  last_ = log_.append(encode_chunk(chunk), {kept.block->data() + kept.from, bytes}, kept.block);
  next_ = chunk.end();
  readers_.budget().published(bytes, readers_.all().size());
  if (!readers_.all().empty())
    readers_.cache().append(last_,
                            {chunk.first, chunk.count, chunk.ms, std::move(kept.block), kept.from});
}

void StreamQueue::answer_at(LogIndex entry, PublishBatch& batch,
                            std::span<const RecordRef> records) {
  log_.answer_in_all_copies(entry, batch, records);
  if (entry <= durable_)
    batch.answered();
  else
    waiting_.push_back({entry, PublishBatchRef(&batch)});
}

void StreamQueue::on_durable(LogIndex up_to) {
  run([&] {
    durable_ = std::max(durable_, up_to);
    while (!waiting_.empty() && waiting_.front().entry <= durable_) {
      const PublishBatchRef batch = std::move(waiting_.front().batch);
      waiting_.pop_front();
      batch->answered();
    }
    if (!readers_.all().empty() || !lent_.all().empty() || requests_.wait()) want_pump();
    if (follower_) follower_->advance();
    drop_old();
    want_timer();  // this may have been the last publish
  });
}

// ---- retention ----------------------------------------------------------------------------------

/// Requires: there is a maximum age. It may be as large as a Millis can be.
Millis StreamQueue::ms_until_too_old(const StreamIndex::Segment& segment) const {
  return retention_.max_age_ms - std::max<Millis>(0, host_.wall_ms() - segment.last_ms);
}

/// Applies retention. Only whole segments are dropped, and never the last one.
void StreamQueue::drop_old() {
  host_.update_settings(def().uid);
  last_ = removals_.release.append_if_due(*index_, log_, durable_).value_or(last_);
  if (follower_ && follower_->suspends_retention()) return;
  const auto& segments = index_->segments();
  std::uint64_t bytes = index_->bytes();
  std::size_t gone = 0;
  for (; gone + 1 < segments.size(); ++gone) {
    const bool long_enough = retention_.max_length_bytes < 0 ||
                             bytes <= static_cast<std::uint64_t>(retention_.max_length_bytes);
    const bool young = retention_.max_age_ms < 0 || ms_until_too_old(segments[gone]) > 0;
    if (long_enough && young) break;
    bytes -= segments[gone].bytes;
  }
  if (gone == 0 || segments[gone].first <= removals_.cut) return;
  removals_.cut = segments[gone].first;
  last_ = log_.append_lazy(encode_cut(removals_.cut));
}

void StreamQueue::apply_settings(QueueSettings settings) {
  retention_ = settings.retention;
  grace_ms_ = settings.consumer_grace_ms;
  run([&] {
    drop_old();
    want_timer();
  });
}

// ---- readers ------------------------------------------------------------------------------------

QueueError StreamQueue::subscribe(ConsumerSpec spec, ConsumerSink& sink) {
  if (over() || closed_) return over() ? over_ : QueueError::gone;
  const HolderId holder = spec.holder;
  QueueError error = QueueError::none;
  if (guard([&] { error = add_reader(std::move(spec), sink); })) return error;
  unsubscribe(holder);  // The sink does not outlive the error.
  return QueueError::home_down;
}

QueueError StreamQueue::add_reader(ConsumerSpec spec, ConsumerSink& sink) {
  if (spec.group) {
    requests_.groups.join(spec, sink);
    want_pump();
    return QueueError::none;
  }
  // An offset beyond the end of a stream that is being copied may exist on the old broker.
  const std::uint64_t end = follows() ? kNoticePositions : next_ - 1;
  const auto start = spec.stream_protocol ? parse_chunk_start(spec.arguments, end)
                                          : parse_stream_start(spec.arguments);
  const auto filter = parse_stream_filter(spec.arguments);
  // The channel has already validated the arguments.
  if (!start || !filter) return QueueError::unsupported;
  Reader reader{std::move(spec), &sink, *filter};
  place(reader, *start);
  readers_.add(std::move(reader));
  want_pump();
  return QueueError::none;
}

void StreamQueue::place(Reader& reader, const StreamStart& start) {
  using At = StreamStart::At;
  reader.entry = 0;
  reader.through = last_;
  reader.wanted = next_;
  switch (start.at) {
    case At::next: break;
    case At::first:
      reader.wanted = 1;
      reader.entry = index_->first_entry();
      break;
    case At::last:
      reader.wanted = 1;
      reader.entry = index_->last_entry();
      break;
    case At::offset:
      // A reader whose offset is beyond the end waits for exactly that message.
      reader.wanted =
          static_cast<Position>(std::clamp<std::int64_t>(start.value, 0, INT64_MAX - 1)) + 1;
      reader.entry = index_->entry_for(reader.wanted);
      break;
    case At::time:
    case At::ago:
      reader.wanted = 1;
      reader.since =
          (start.at == At::time ? start.value : host_.wall_ms() - start.value) - kClockBehindMs;
      reader.entry = index_->entry_since(reader.since);
      break;
  }
  if (reader.entry == 0 && start.at != At::next) {
    reader.through = index_->last_entry();  // uncommitted messages come after this entry
    reader.since = 0;                       // no message is that new, so start at the next
  }
  // A new leader must start at the same place, even if the reader has received nothing yet.
  if (start.at == At::next) return reader.sink->starts_at(reader.wanted);
  if (start.at != At::offset && reader.entry == 0) return reader.sink->starts_at(index_->next());
  if (start.at == At::last) reader.sink->starts_at(index_->last_first());
}

void StreamQueue::resume(HolderId holder) {
  guard([&] {
    readers_.resume(holder);
    lent_.resume(holder);
    if (find_reader(holder) != nullptr || requests_.wait()) want_pump();
  });
}

void StreamQueue::settle(HolderId holder, std::span<const Position> positions, Settle,
                         std::string_view) {
  guard([&] {
    if (lent_.all().contains(holder))
      counters_.ack += positions.size();  // The node has sent them before it got the place.
    else if (readers_.all().contains(holder))
      counters_.ack += readers_.settle(holder, positions);
    want_pump();
  });
}

void StreamQueue::release_range(HolderId first, HolderId end) {
  guard([&] {
    readers_.remove_range(first, end);
    if (readers_.all().empty()) readers_.cache().trim();
    lent_.release_range(first, end);
    requests_.queries.release_range(first, end);
    requests_.groups.release_range(first, end);
    requests_.ends.release_range(first, end);
    if (requests_.wait() || !lent_.all().empty() || readers_.cache().awaits_turn()) want_pump();
  });
}

bool StreamQueue::take_over(std::vector<Holding> holdings, NodeReports reports) {
  guard([&] {
    for (const Holding& holding : holdings)
      if (holding.claim == Claim::role)
        requests_.groups.inherit(holding.holder, holding.position, host_.steady_ms());
    for (const std::uint64_t member : reports.missing)
      if (host_.cluster().dead_for_ms(member) != 0)
        requests_.groups.await_node(member, end_of_grace(member));
  });
  reclaim(0, holdings);
  return true;
}

Millis StreamQueue::end_of_grace(std::uint64_t member) const {
  return host_.steady_ms() - host_.cluster().dead_for_ms(member) +
         grace_ms_.value_or(host_.default_grace_ms());
}

/// A reader goes on from its own position, so only the active members of groups have rights.
void StreamQueue::suspend_node(std::uint64_t member, HolderId first) {
  guard([&] {
    if (requests_.groups.keep_places(first, first + kHoldersPerSession))
      requests_.groups.await_node(member, end_of_grace(member));
  });
  release_range(first, first + kHoldersPerSession);
}

void StreamQueue::forget_node(std::uint64_t member) {
  guard([&] {
    requests_.groups.stop_awaiting(member);
    if (requests_.wait()) want_pump();
  });
}

/// The deliveries count towards the prefetch of their readers. A node may report them twice.
void StreamQueue::reclaim(std::uint64_t member, std::span<const Holding> holdings) {
  guard([&] {
    for (const Holding& holding : holdings) {
      if (holding.claim == Claim::role && requests_.groups.awaits(member, host_.steady_ms()))
        requests_.groups.inherit(holding.holder, holding.position, host_.steady_ms());
      if (holding.claim == Claim::held && !lent_.all().contains(holding.holder))
        readers_.hold(holding.holder, holding.position);
    }
  });
}

// ---- deliveries ---------------------------------------------------------------------------------

void StreamQueue::on_read(LogIndex entry, SplitBytes record, Result<void> result) {
  run([&] {
    if (follower_ && follower_->on_read(entry, result ? record : SplitBytes())) return;
    if (readers_.on_read(entry, std::move(record), result)) want_pump();
  });
}

void StreamQueue::serve_requests() {
  requests_.groups.pump(host_.steady_ms(), host_.wall_ms());
  if (requests_.groups.has_work()) want_timer();
  if (requests_.queries.empty()) return;
  Position last_chunk = index_->last_first();
  if (last_chunk == 0 && index_->last_entry() != 0 &&
      !readers_.has_failed()) {  // No chunk came since the start.
    const CachedChunk* chunk = readers_.cache().find(index_->last_entry());
    if (chunk == nullptr) return ask_log(index_->last_entry());
    last_chunk = chunk->first;
  }
  requests_.queries.answer(*index_, durable_, last_chunk, host_.wall_ms(), host_.steady_ms());
}

void StreamQueue::pump() {
  is_pump_wanted_ = false;
  run([&] {
    if (had_its_turn()) readers_.budget().refill();
    const bool has_readers = !paused_ && !readers_.all().empty();
    const bool serves = (has_readers || requests_.wait()) && log_.surely_leads();  // see on_durable
    if (serves && requests_.wait()) serve_requests();
    if (serves && has_readers) serve_readers();
    if (serves && !requests_.ends.empty())
      requests_.ends.answer(
          [this](HolderId holder, Position end) { return has_reached(*find_reader(holder), end); });
    readers_.end_turn(serves && has_readers);
    const Millis due = lent_.due();
    lent_.notify(index_->next(), paused_, host_.steady_ms());
    if (lent_.due() != due) want_timer();
  });
}

void StreamQueue::serve_readers() {
  idle_since_ = host_.wall_ms();
  lent_.lend(index_->next());
  if (readers_.serve(durable_, host_.turn_budget()) || had_its_turn()) want_pump();
}

void StreamQueue::want_pump() {
  if (std::exchange(is_pump_wanted_, true)) return;
  host_.want_pump(*this);
}

/// Without more urgent work, the timer fires when the oldest segment expires.
void StreamQueue::want_timer() {
  const Millis now = host_.steady_ms();
  if (lent_.due() != 0) return host_.want_timer(*this, std::max(lent_.due(), now + 1));
  if (requests_.groups.has_work() && requests_.groups.next_due(now) > now)
    return host_.want_timer(*this, requests_.groups.next_due(now));
  if (follower_ && follower_->has_outgoing())
    return host_.want_timer(*this, now + StreamFollower::kCheckMs);
  if (removals_.release.is_due(*index_, durable_))
    return host_.want_timer(*this, now + LogRelease::kRetryMs);
  if (retention_.max_age_ms < 0 || index_->segments().size() < 2) return;
  const Millis due = ms_until_too_old(index_->segments().front());
  constexpr Millis kSoon = 100, kLate = 60'000;
  host_.want_timer(*this, now + std::clamp(due, kSoon, kLate));
}

void StreamQueue::on_timer() {
  run([&] {
    if (requests_.wait() || lent_.due() != 0) want_pump();
    if (follower_) follower_->advance();
    drop_old();
    want_timer();
  });
}

void StreamQueue::shrink_if_idle() {
  run([&] {
    if (readers_.shrink_if_idle()) waiting_.shrink();
  });
}

// ---- the end ------------------------------------------------------------------------------------

void StreamQueue::end(QueueError why) {
  over_ = why;
  while (!waiting_.empty()) {
    const PublishBatchRef batch = std::move(waiting_.front().batch);
    waiting_.pop_front();
    batch->lost |= why == QueueError::home_down;
    batch->answered();
  }
  requests_.ends.release_range(0, ~HolderId{0}, why);
  while (!readers_.all().empty())
    if (ConsumerSink* sink = readers_.remove(readers_.all().begin()->first).sink) sink->cancelled();
  readers_.cache().close();
  lent_.cancel_all();
  requests_.queries.fail_all(why);
  requests_.groups.cancel_all();
}

void StreamQueue::on_deleted() {
  const bool must_refuse_publishes = !over() && !waiting_.empty() && !log_.surely_leads();
  run([&] { end(must_refuse_publishes ? QueueError::home_down : QueueError::gone); });
  if (has_failed()) on_deposed();
}

void StreamQueue::on_deposed() {
  run([&] { end(QueueError::home_down); });
  if (!has_failed()) return;
  if (has_failed_again()) release_range(0, ~HolderId{0});
  guard([&] { end(QueueError::home_down); });
  readers_.cache().leave_budget();
}

void StreamQueue::on_halt(const std::string& cause) {
  over_ = QueueError::home_down;
  readers_.cache().leave_budget();
  host_.on_fault(def_.uid, cause);
}

}  // namespace warren::broker
