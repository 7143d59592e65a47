#include "node/queues/queue/ledger.h"

#include "base/free_memory.h"
#include "cluster/raft/mutant.h"

#include <algorithm>

#include "node/message/ranked_priority.h"
#include "node/queues/queue/delays/stored_route.h"

namespace warren::broker {

Scan scan_records(const Block& block, std::span<const RecordRef> records, bool ranked) {
  Scan s;
  s.ranked = ranked;
  const char* data = block.data();
  std::uint32_t expected = records.front().offset;
  for (const RecordRef& ref : records) {
    const MessageView m(data + ref.offset);
    const std::size_t body = m.body_size();
    const std::size_t size = m.record_size();
    if (ref.offset != expected) s.contiguous = false;
    expected = ref.offset + static_cast<std::uint32_t>(size);
    s.record_bytes += static_cast<std::uint32_t>(size);
    s.bodies.add(1, body);
    if (m.persistent()) s.persistent.add(1, body);
    if (m.expiration_ms() != kNoExpiration) s.expiration = true;
    if ((ranked ? ranked_priority(m) : m.priority()) != 0) s.priority = true;
    if ((m.flags() & kHasSource) != 0) s.source = true;
  }
  return s;
}

BlockRef copy_records(const Block& from, std::span<const RecordRef> records, std::uint32_t bytes) {
  BlockRef block = Block::make(bytes, kEntryFront);
  for (const RecordRef& ref : records) {
    const MessageView m(from.data() + ref.offset);
    std::memcpy(block->append(m.record_size()), m.raw(), m.record_size());
  }
  return block;
}

Ledger::Ledger(QueueLog* log, QueuePages* pages, metadata::QueueUid queue,
               const QueueOptions& options, MemoryBudget& budget, bool all_logged)
    : log_(log),
      options_(&options),
      all_logged_(all_logged),
      committed_only_(log != nullptr && log->replicated()),
      pager_(runs_, log, pages, queue, options, budget) {}

Ledger::~Ledger() {
  for (TurnBudget unlimited; forget_some(unlimited);) continue;
}

bool Ledger::forget_some(TurnBudget& budget) {
  constexpr WorkUnits kForgottenRunCost = 120;
  for (; !runs_.empty() && budget.has_room(); runs_.pop_back(), budget.pay(kForgottenRunCost))
    pager_.removed(runs_.last(), runs_.last().live, true);
  if (!runs_.empty()) return true;
  repeats_ = {};
  failures_.clear();
  return false;
}

LogIndex Ledger::append_record(std::string head, std::string_view tail, BlockRef keep) {
  log_bytes_ += head.size() + tail.size();
  awaited_ = last_index_ = log_->append(std::move(head), tail, std::move(keep));
  return last_index_;
}

namespace {

RunExtra& extra_of(Run& run) {
  if (!run.extra) run.extra = std::make_unique<RunExtra>();
  return *run.extra;
}

/// As the other members read them from the record.
std::vector<std::uint8_t> levels_of(const Block& block, std::span<const RecordRef> records, bool ranked) {
  std::vector<std::uint8_t> levels;
  levels.reserve(records.size());
  for (const RecordRef& ref : records) {
    const MessageView m(block.data() + ref.offset);
    levels.push_back(ranked ? ranked_priority(m) : m.priority());
  }
  return levels;
}

}  // namespace

/// The source of a transfer may send it again, and only its receipt in the log reveals that.
bool Ledger::logs_all_of(const PublishBatch& batch) const {
  return logs_all() || (copy_ && batch.terms && batch.terms->transfer);
}

LogIndex Ledger::append(const PublishBatch& batch, std::span<const RecordRef> records,
                        const Scan& scan, std::vector<std::uint8_t> levels, std::uint64_t deliverable, const Origin& origin,
                        const codec::ReturnedMessages& counts, std::string_view keys, const codec::RecordAnnex* annex) {
  WARREN_ASSERT(!records.empty() && records.size() <= Run::kMaxCount);
  const bool logged = log_ != nullptr && (scan.persistent.count != 0 || logs_all_of(batch) || origin.incarnation == Producers::kLoad);
  Run run;
  const auto count = static_cast<std::uint32_t>(records.size());
  run.first = next_;
  run.count = count;
  run.live = count;
  run.bytes = std::min(scan.record_bytes, Run::kMaxBytes);
  // A small part of a large block gets its own copy, so that it does not keep the rest in memory.
  const bool whole = logged || pager_.wants_whole_runs();
  if ((whole && !scan.contiguous) || scan.record_bytes < batch.block->capacity() / 4) {
    run.block = copy_records(*batch.block, records, scan.record_bytes);
  } else {
    run.block = batch.block;
    run.base = records.front().offset;
    if (!scan.contiguous) {
      run.sparse = 1;
      auto& offsets = extra_of(run).offsets;
      offsets.reserve(count);
      for (const RecordRef& ref : records) offsets.push_back(ref.offset);
    }
  }
  if (copy_ && logged) levels = scan.priority ? levels_of(*batch.block, records, scan.ranked) : std::vector<std::uint8_t>();
  if (!levels.empty()) extra_of(run).levels = std::move(levels);
  if (scan.priority) runs_.note_priorities(run);
  if (annex != nullptr && annex->receipt) repeats_.received().add(*annex->receipt);
  if (scan.source && codec::lists_sources(annex)) [[unlikely]]
    for (const RecordRef& ref : records) repeats_.note(MessageView(batch.block->data() + ref.offset));
  next_ += count;
  any_expiration_ |= scan.expiration;
  LogIndex index = 0;
  if (logged) {
    if (!copy_ && !all_logged_ && scan.persistent.count != count) {
      auto& transients = extra_of(run).transients;
      for (std::uint32_t i = 0; i < count; ++i) {
        const MessageView m(batch.block->data() + records[i].offset);
        if (!m.persistent())
          transients.push_back({i, static_cast<std::uint32_t>(m.body_size())});
      }
    }
    const Position watermark = deliverable == 0 ? 0 : run.first + deliverable;
    const std::uint64_t refused = origin.sequence == 0 ? 0 : repeats_.producers().logged(origin);
    if (!keys.empty()) extra_of(run).keys = keys;
    std::string head = codec::encode_enqueue(run.first, count, watermark, origin, refused, counts, scan.ranked, keys);
    if (annex != nullptr) {
      codec::add_annex(head, *annex);
      if (!annex->marks.empty()) flush_counted();  // An earlier return must not override a mark.
      for (const codec::ReturnedRun& mark : annex->marks) failures_.set(mark.range(), mark.returns);
    }
    index = append_record(std::move(head), {run.block->data() + run.base, scan.record_bytes}, run.block);
    run.index = index;
    marks_.raise(index, DeliveryMarks::kAll, watermark);
    logged_.add(count, scan.bodies.bytes);
    if (copy_ && !scan.source) copy_->appended.push_back({index, scan.bodies.bytes, scan.expiration});
    if (!copy_) touch_chunk(index);
  } else if (copy_) {
    copy_->unlogged = true;
    if (origin.sequence != 0) {
      repeats_.producers().logged(origin);
      copy_->has_unlogged_origins = true;
    }
  }
  pager_.added(runs_.push(std::move(run)));
  return index;
}

LogIndex Ledger::append_backlog(std::uint64_t run_id, std::span<const RecordRef> records,
                                std::vector<Range> live, std::uint64_t body_bytes, Position watermark, std::string_view keys) {
  Run& run = runs_.at(run_id);
  const Scan scan = scan_records(*run.block, records);
  run.extra.reset();
  if (scan.priority) extra_of(run).levels = levels_of(*run.block, records, scan.ranked);
  if (run.sparse) {
    run.block = copy_records(*run.block, records, scan.record_bytes);
    run.base = run.sparse = 0;
  }
  codec::Enqueue head;
  head.first = run.first;
  head.count = run.count;
  head.watermark = watermark;
  head.counts = failures_.runs_in({run.first, run.end()});
  if (!keys.empty()) extra_of(run).keys = head.keys = keys;
  head.live = std::move(live);
  // A node that has missed its confirms sends these messages to the next leader again.
  if (std::exchange(copy_->has_unlogged_origins, false)) head.producers = repeats_.producers().encode();
  const LogIndex index = append_record(codec::encode_backlog(head), {run.block->data() + run.base, scan.record_bytes}, run.block);
  runs_.set_logged(run_id, index);
  marks_.raise(index, DeliveryMarks::kAll, watermark);
  logged_.add(run.live, body_bytes);
  if (!scan.source) copy_->appended.push_back({index, body_bytes, scan.expiration});
  return index;
}

void Ledger::answer_at(LogIndex index, PublishBatch& batch, std::span<const RecordRef> records) {
  if (log_ != nullptr && !records.empty()) log_->answer_in_all_copies(index, batch, records);
  if (index > durable_ && !WARREN_MUTANT(61))
    waiting_.push_back({index, PublishBatchRef(&batch)});
  else
    batch.answered();
}

// ---- reading ------------------------------------------------------------------------------------

Run* Ledger::open(Cursor& cursor, Position p) {
  const std::uint64_t id = runs_.find(p, cursor.run_id);
  WARREN_ASSERT(runs_.valid(id) && runs_.at(id).contains(p));
  Run& run = runs_.at(id);
  if (!run.block) {
    pager_.request(id);
    return nullptr;
  }
  const auto ordinal = static_cast<std::uint32_t>(p - run.first);
  constexpr std::uint64_t kWalk = 64;
  if (ordinal == 0) {
    cursor.offset = run.sparse ? run.extra->offsets[0] - run.base : 0;
  } else if (run.contains(cursor.position) && cursor.position <= p &&
             p - cursor.position <= kWalk && !run.sparse) {
    const char* at = run.block->data() + run.base + cursor.offset;
    for (Position i = cursor.position; i < p; ++i) at += MessageView(at).record_size();
    cursor.offset = static_cast<std::uint32_t>(at - run.block->data()) - run.base;
  } else {
    cursor.offset = offset_of(run, ordinal) - run.base;
  }
  cursor.run_id = id;
  cursor.position = run.sparse ? 0 : p;  // The records move together if the run is logged.
  return &run;
}

Position Ledger::deliverable_end(const Run& run, unsigned level) const {
  if (!may_leave(run) && !WARREN_MUTANT(62)) return 0;
  if (!needs_watermark(run)) return kNeedsNoWatermark;
  return run.logged() ? marks_.safe_with(run.index, level) : marks_.safe_with(0, DeliveryMarks::kPositions);
}

void Ledger::replace_marks(const DeliveryMarks& marks) {
  const DeliveryMarks& before = marks_.latest();
  const bool only_rises = marks.higher.empty() && before.higher.empty() && marks.all >= before.all &&
                          marks.had_consumer == before.had_consumer && marks.was_kept == before.was_kept &&
                          marks.is_sealed == before.is_sealed && marks.roster == before.roster;
  marks_.replace(append_record(only_rises ? codec::encode_watermark(marks.all) : codec::encode_marks(marks), {}, nullptr), marks);
}

void Ledger::skip(Position known) {
  constexpr Position kMost = Position{1} << 47;  // more is nobody's
  if (known < next_ || known >= kMost) return;
  next_ = known + 1 + options_->watermark_reserve;  // one record serves for its neighbours, too
  marks_.raise(append_record(codec::encode_watermark(next_), {}, nullptr), DeliveryMarks::kAll, next_);
}

void Ledger::cool(Position p) {
  const std::uint64_t id = runs_.find(p, hint_);
  // Its run may have gone, and then another one is found.
  if (runs_.valid(id) && runs_.at(id).contains(p) && runs_.at(id).live != 0) pager_.cool(runs_.at(id), durable_);
}

// ---- removing -----------------------------------------------------------------------------------

void Ledger::remove_range(Position first, Position end, std::uint64_t body_bytes) {
  while (first < end) {
    const std::uint64_t id = runs_.find(first, hint_);
    WARREN_ASSERT(runs_.valid(id) && runs_.at(id).contains(first));
    hint_ = id;
    const Position to = std::min(end, runs_.at(id).end());
    gone(id, first, to - first, body_bytes);
    body_bytes = 0;  // only their sum counts
    first = to;
  }
}

void Ledger::remove_span(std::uint64_t run_id, Position first, std::uint64_t n,
                         std::uint64_t body_bytes) {
  gone(run_id, first, n, body_bytes);
}

void Ledger::gone(std::uint64_t run_id, Position first, std::uint64_t n,
                  std::uint64_t body_bytes) {
  if (runs_.at(run_id).logged()) {
    logged_.sub(n, body_bytes);
    note_removed(first, first + n, body_bytes);
  }
  let_go(run_id, first, n);
}

/// The memory of what the queue has no more.
void Ledger::let_go(std::uint64_t run_id, Position first, std::uint64_t n) {
  Run& run = runs_.at(run_id);
  WARREN_ASSERT(n <= run.live);
  run.live -= n;
  const bool logged = run.logged();
  if (logged && !copy_) touch_chunk(run.index);
  repeats_.gone(first, first + n);
  if (!failures_.empty()) [[unlikely]]
    failures_.erase({first, first + n});
  pager_.removed(run, n, run.live == 0);
  if (run.live != 0) return;
  if (!copy_ || !logged) return runs_.drop(run_id);
  run.block.reset();  // the run stays until the group has agreed
  run.sparse = 0;
  if (run.extra) free_memory(run.extra->offsets);
}

void Ledger::note_removed(Position first, Position end, std::uint64_t body_bytes) {
  removed_bytes_ += body_bytes;
  if (!removed_.empty()) {
    Range& last = removed_.back();
    if (last.end == first) {
      last.end = end;
      return;
    }
    if (first < last.end) removed_sorted_ = false;
  }
  removed_.push_back({first, end});
}

void Ledger::touch_chunk(LogIndex index) {
  const std::uint64_t chunk = index >> codec::kChunkBits;
  if (chunk == dirty_last_) return;
  dirty_last_ = chunk;
  dirty_.insert(chunk);
}

bool Ledger::logged(Position p) const {
  const std::uint64_t id = runs_.find(p, hint_);
  return runs_.valid(id) && runs_.at(id).contains(p) && runs_.at(id).logged();
}

codec::Returns Ledger::failures(Position p) const {
  if (auto ours = failures_.find(p)) return std::move(*ours);
  return returned().find(p).value_or(codec::Returns{});
}

void Ledger::set_failures(Position p, codec::Returns returns) {
  const codec::Returns earlier = failures(p);
  if (returns.blame == 0) returns.blame = earlier.blame;
  if (!returns.route) returns.route = earlier.route;
  if (!returns.headers.starts_with(StoredRoute::kMark))  // A route of release 0.8.0 has its own limit.
    returns.keep_headers_of(earlier, failures_.size() + (copy_ ? returned().size() : 0));
  if (log_ != nullptr && logged(p)) counted_.set({p, p + 1}, returns);
  failures_.set({p, p + 1}, returns);
}

// ---- end of turn --------------------------------------------------------------------------------

void Ledger::flush_removed() {
  if (removed_.empty()) return;
  if (!removed_sorted_) {
    std::sort(removed_.begin(), removed_.end(),
              [](const Range& a, const Range& b) { return a.first < b.first; });
    std::size_t to = 0;
    for (std::size_t i = 1; i < removed_.size(); ++i) {
      if (removed_[to].end == removed_[i].first) {
        removed_[to].end = removed_[i].end;
      } else {
        removed_[++to] = removed_[i];
      }
    }
    removed_.resize(to + 1);
    removed_sorted_ = true;
  }
  std::string head = codec::encode_remove(codec::Gone::settled, removed_bytes_, removed_);
  log_bytes_ += head.size();
  last_index_ = log_->append_lazy(std::move(head));
  if (copy_) copy_->unrecorded.emplace_back(last_index_, std::exchange(removed_, {}));
  removed_.clear();
  removed_bytes_ = 0;
}

void Ledger::flush_counted() {
  if (counted_.empty()) return;
  std::string head = codec::encode_returned(counted_.runs_in({0, ~Position{0}}));
  log_bytes_ += head.size();
  last_index_ = log_->append_lazy(std::move(head));
  counted_.clear();
}

LogIndex Ledger::hurry(bool anyway) {
  if (log_ == nullptr) return 0;
  flush_counted();
  flush_removed();
  // A log in one place calls durable what is written; a group only what a majority has synced.
  if (!anyway && last_index_ <= durable_ && (copy_ || awaited_ == last_index_)) return 0;
  if (anyway || awaited_ != last_index_) append_record(codec::encode_watermark(marks_.latest().all), {}, nullptr);
  return last_index_;
}

std::uint64_t Ledger::removals_in_doubt() const {
  if (!copy_) return 0;
  std::uint64_t n = 0;
  for (auto it = (*copy_->unrecorded).rbegin(); it != (*copy_->unrecorded).rend() && it->first > durable_; ++it)
    for (const Range& range : it->second) n += range.end - range.first;
  for (const Range& range : removed_) n += range.end - range.first;
  return n;
}

void Ledger::end_turn(LiveSource& live, std::uint64_t reader_run) {
  flush_counted();
  flush_removed();
  trim(reader_run);
  tidy();
  if (!copy_ && log_bytes_ >= options_->checkpoint_bytes) write_checkpoint(live);
}

void Ledger::tidy() {
  runs_.tidy(pager_.marks());
}

void Ledger::write_checkpoint(LiveSource& live) {
  if (log_ == nullptr || copy_) return;
  flush_removed();
  Rows rows = rows_of(dirty_, &live);
  add_changed_rows(repeats_.transfers(), repeats_.received_if_any(), rows);
  covers_ = last_index_;
  dirty_.clear();
  dirty_last_ = ~std::uint64_t{0};
  log_bytes_ = 0;
  log_->checkpoint(std::move(rows), covers_, live_indexes());
}

// ---- answers of the log -------------------------------------------------------------------------

void Ledger::on_durable(LogIndex up_to) {
  if (up_to <= durable_) return;
  durable_ = up_to;
  marks_.on_durable(up_to);
  while (!waiting_.empty() && waiting_.front().index <= up_to) {
    const PublishBatchRef batch = std::move(waiting_.front().batch);
    waiting_.pop_front();
    batch->answered();
  }
}

void Ledger::answer_all(bool lost) {
  while (!waiting_.empty()) {
    const PublishBatchRef batch = std::move(waiting_.front().batch);
    waiting_.pop_front();
    batch->lost |= lost;
    batch->answered();
  }
}

bool Ledger::on_read(LogIndex index, SplitBytes record, const Result<void>& result) {
  bool damaged = false;
  const bool used = pager_.arrived(index, result ? std::move(record) : SplitBytes(), &damaged);
  failed_ |= damaged;
  return used;
}

bool Ledger::on_page_read(PageId page, BlockRef block, const Result<void>& result) {
  bool damaged = false;
  const bool used = pager_.page_arrived(page, result ? std::move(block) : BlockRef{}, &damaged);
  failed_ |= damaged;
  return used;
}

bool Ledger::rest() {
  runs_.shrink();
  waiting_.shrink();
  marks_.shrink();
  if (removed_.empty()) free_memory(removed_);
  dirty_.rest();
  pager_.rest();
  if (!copy_) return false;
  copy_->unrecorded.rest();
  if (copy_->appended.empty() || copy_->appended.back().index <= recorded_->index) copy_->appended.clear();
  return !led_ && runs_.empty() && dirty_.empty() && !recorded_->unfinished && recorded_->transfers.empty() &&
         !recorded_->received.has_changed() && recorded_->fingerprints.is_blank();
}

std::size_t Ledger::memory_bytes() const {
  return sizeof *this + runs_.memory_bytes() + pager_.resident_bytes() +
         removed_.capacity() * sizeof(Range) + returned().memory_bytes() + waiting_.memory_bytes() +
         marks_.memory_bytes() + repeats_.memory_bytes() +
         (recorded_ ? recorded_->transfers.memory_bytes() + recorded_->received.memory_bytes() + recorded_->fingerprints.memory_bytes() : 0);
}

void Ledger::check_invariants() const {
  runs_.check_invariants();
  pager_.check_invariants();
  std::uint64_t logged = 0;
  for (std::uint64_t id = runs_.front_id(); id < runs_.end_id(); ++id) {
    const Run& run = runs_.at(id);
    if (run.dead()) continue;
    WARREN_ASSERT(run.end() <= next_ && (log_ != nullptr || !run.logged()));
    if (run.logged()) logged += run.live;
  }
  WARREN_ASSERT(logged == logged_.count + (copy_ ? copy_->purged : 0));
  WARREN_ASSERT(logged_.count != 0 || logged_.bytes == 0);
}

}  // namespace warren::broker
