// The ledger of a copy, and how a queue is served from it while this member leads the group.
//
// The committed records alone determine what a replica holds. A leader's queue runs ahead of them:
// it adds runs at the end, and removes messages from other runs (Run::live). Both are undone when
// the leadership ends, at a cost proportional to the uncommitted work rather than to the backlog.
#include <algorithm>

#include "cluster/raft/mutant.h"
#include "node/queues/queue/ledger.h"

namespace warren::broker {

Ledger::Ledger(metadata::QueueUid queue, const QueueOptions& options, MemoryBudget& budget)
    : log_(nullptr),
      options_(&options),
      all_logged_(true),
      committed_only_(true),
      pager_(runs_, nullptr, nullptr, queue, options, budget),
      recorded_(std::make_unique<Recorded>()),
      copy_(new Copy{options, budget}) {
  recorded_->fingerprints.set_account(options.fingerprints);
  recorded_->route_account = options.routes;
}

void Ledger::serve(const Recorded& from) {
  // A former leader may have delivered messages up to the watermark that no record holds.
  next_ = copy_ ? std::max(from.next, from.marks.reserved_below()) : from.next;
  marks_.reset(WARREN_MUTANT(63) ? DeliveryMarks() : from.marks);
  any_expiration_ = from.any_expiration;
  logged_ = from.tally;
  awaited_ = last_index_ = durable_ = from.index;
  hint_ = runs_.front_id();
}

void Ledger::lead(const Owner& owner, std::function<void()> overruled) {
  WARREN_ASSERT(copy_ && !led_);
  led_ = true;
  copy_->unanswered.clear();
  log_ = &owner.log;
  options_ = &owner.options;
  all_logged_ = owner.all_logged;
  copy_->overruled = std::move(overruled);
  pager_.use_pages(owner.pages);
  pager_.change_owner(&owner.log, owner.options, owner.budget);
  repeats_ = {recorded_->producers, recorded_->transfers, recorded_->received};
  serve(*recorded_);
}

void Ledger::follow() {
  WARREN_ASSERT(led_);
  led_ = false;
  log_ = nullptr;
  options_ = &copy_->options;
  copy_->overruled = nullptr;
  drop_unrecorded_runs();
  for (const auto& [index, ranges] : copy_->unrecorded)
    for (const Range& range : ranges) revive(range);
  for (const Range& range : removed_) revive(range);
  pager_.change_owner(nullptr, copy_->options, copy_->budget);
  copy_->unrecorded.clear();
  copy_->appended.clear();
  copy_->purged = 0;  // those messages return to their committed state
  removed_.clear();
  removed_bytes_ = 0;
  removed_sorted_ = true;
  counted_.clear();
  failures_.clear();
  repeats_ = {};
  marks_.reset({});
  failed_ = false;
  for (; !waiting_.empty(); waiting_.pop_front())
    copy_->unanswered.push_back(std::move(waiting_.front().batch));
}

/// A backlog record names these publishes too, but there is none if their messages have all left.
void Ledger::log_unlogged_origins() {
  if (!copy_ || runs_.has_unlogged() || !std::exchange(copy_->has_unlogged_origins, false)) return;
  for (const auto& [id, refused] : repeats_.producers().publishes_as_purges())
    append_record(codec::encode_remove(codec::Gone::purged, 0, {}, {id, refused}), {}, {});
}

/// Drops the messages that only the leader's queue had.
void Ledger::drop_unrecorded_runs() {
  for (; !runs_.empty() && !counts(runs_.last()); runs_.pop_back())
    if (!runs_.last().dead()) pager_.removed(runs_.last(), runs_.last().live, true);
  copy_->has_unlogged_origins = false;
  if (!std::exchange(copy_->unlogged, false)) return;
  for (std::uint64_t id = runs_.front_id(); id < runs_.end_id(); ++id) {
    if (!runs_.valid(id)) continue;
    Run& run = runs_.at(id);
    if (run.dead() || counts(run)) continue;
    pager_.removed(run, run.live, true);
    runs_.drop(id);
  }
}

/// Restores messages whose removal was not committed, or was only partly replayed.
void Ledger::revive(Range range) {
  recorded_->live.each(range.first, range.end, [this](Range piece) {
    while (piece.first < piece.end) {
      const std::uint64_t id = runs_.find(piece.first, recorded_->hint);
      WARREN_ASSERT(runs_.valid(id) && runs_.at(id).contains(piece.first));
      recorded_->hint = id;
      Run& run = runs_.at(id);
      const Position end = std::min(piece.end, run.end());
      run.live += end - piece.first;
      pager_.revived(run, end - piece.first);
      piece.first = end;
    }
  });
}

Ledger::Rows Ledger::changed_rows() {
  Rows rows = rows_of(dirty_, nullptr);
  add_changed_rows(&recorded_->transfers, &recorded_->received, rows);
  recorded_->fingerprints.add_changed_rows(rows);
  dirty_.clear();
  dirty_last_ = ~std::uint64_t{0};
  return rows;
}

std::vector<std::pair<std::string, std::string>> Ledger::all_rows() const {
  std::set<std::uint64_t> chunks;
  for (const LogIndex index : live_indexes()) chunks.insert(index >> codec::kChunkBits);
  std::vector<std::pair<std::string, std::string>> out;
  for (auto& [key, value] : rows_of(chunks, nullptr))
    out.emplace_back(std::move(key), std::move(*value));
  if (!recorded_->transfers.empty())
    out.emplace_back(codec::transfers_key(), recorded_->transfers.encode());
  if (!recorded_->received.empty())
    out.emplace_back(codec::receipts_key(), recorded_->received.encode());
  recorded_->fingerprints.add_all_rows(out);
  return out;
}

}  // namespace warren::broker
