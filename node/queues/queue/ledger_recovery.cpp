// How a ledger comes back: checkpoint rows, then the records behind them.
#include "base/assert.h"
#include "base/bound.h"
#include "base/plumbing/probe.h"
#include "node/queues/queue/ledger.h"

#include "base/free_memory.h"

#include <algorithm>

#include "node/message/ranked_priority.h"

namespace warren::broker {
namespace {

Error damaged(const char* what) {
  return make_error(Errc::corruption, std::string("queue log: ") + what);
}

}  // namespace

Result<void> Recorded::restore_row(std::string_view key, std::string_view value) {
  if (key == codec::producers_key()) return producers.restore(value);
  if (key == codec::transfers_key()) return transfers.restore(value);
  if (key == codec::receipts_key()) return received.restore(value);
  return damaged("unknown checkpoint row");
}

void Recorded::note(const codec::RecordAnnex& annex) {
  if (annex.receipt) received.add(*annex.receipt);
  fingerprints.add(annex.fingerprints);
}

Recorded& Ledger::recording() {
  if (!recorded_) recorded_ = std::make_unique<Recorded>();
  return *recorded_;
}

Result<void> Ledger::restore(const std::vector<std::pair<std::string, std::string>>& rows) {
  std::vector<const std::pair<std::string, std::string>*> chunks;
  codec::HeadRow head;
  Recorded& r = recording();
  for (const auto& row : rows) {
    if (row.first == codec::head_key()) {
      auto decoded = codec::decode_head_row(row.second);
      if (!decoded) return decoded.error();
      head = *decoded;
    } else if (!row.first.empty() && (row.first[0] == 'c' || row.first[0] == FingerprintLog::kRowPrefix)) {
      chunks.push_back(&row);
    } else if (auto restored = r.restore_row(row.first, row.second); !restored) {
      return restored;
    }
  }
  std::sort(chunks.begin(), chunks.end(),
            [](const auto* a, const auto* b) { return a->first < b->first; });
  for (const auto* row : chunks)
    if (auto done = row->first[0] == 'c' ? restore_chunk(row->second) : r.fingerprints.restore(row->second); !done) return done.error();
  if (r.live.count() != head.live || r.next > head.next)
    return damaged("checkpoint rows disagree");
  covers_ = r.index = head.covers;
  r.next = head.next;
  r.marks = head.marks;
  r.any_expiration = head.any_expiration;
  r.tally = {head.live, head.live_bytes};
  return {};
}

Result<void> Ledger::restore_chunk(std::string_view value) {
  auto entries = codec::decode_chunk_row(value);
  if (!entries) return entries.error();
  Recorded& r = recording();
  for (codec::EntryRow& e : *entries) {
    const Range above = r.live.next_from(e.first);
    if (e.index <= r.index || (above.end != 0 && above.first < e.first + e.count))
      return damaged("checkpoint rows overlap");
    Run run;
    run.first = e.first;
    run.count = e.count;
    run.index = e.index;
    run.bytes = std::clamp(e.bytes, 1U, Run::kMaxBytes);
    std::uint64_t live = e.count;
    if (e.live.empty()) {
      r.live.insert(e.first, e.first + e.count);
    } else {
      live = 0;
      for (const Range& piece : e.live) {
        r.live.insert(piece.first, piece.end);
        live += piece.end - piece.first;
      }
    }
    run.live = live;
    if (!e.levels.empty() || !e.transients.empty() || !e.keys.empty()) {
      run.extra = std::make_unique<RunExtra>();
      run.extra->levels = std::move(e.levels);
      run.extra->transients = std::move(e.transients);
      run.extra->keys = std::move(e.keys);
    }
    for (const codec::ReturnedRun& returned : e.counts)
      r.set_returns(returned.range(), returned.returns);
    r.index = e.index;
    if (e.first >= r.next)
      runs_.push(std::move(run));
    else if (!runs_.make_room(e.first, ~std::uint64_t{0}) || !runs_.insert(std::move(run)))
      return damaged("checkpoint rows overlap");
    r.next = std::max(r.next, e.first + e.count);
  }
  return {};
}

namespace {

constexpr WorkUnits kReplayedRunCost = 120;
constexpr std::uint64_t kRunsPerPiece = 7;  // the further cost of a piece and its return counts

/// A short record is applied whatever the budget says.
std::uint64_t runs_to_replay(const TurnBudget& budget) {
  static constexpr Bound<std::uint64_t> kAssuredRuns{"assured replay", 8, 1};
  return std::max<std::uint64_t>(kAssuredRuns, budget.room_for(kReplayedRunCost));
}

/// Returns the number of runs that are left.
std::uint64_t pay_for_runs(TurnBudget& budget, std::uint64_t runs, std::uint64_t left) {
  budget.pay(static_cast<WorkUnits>(runs) * kReplayedRunCost);
  return left - std::min(left, runs);
}

bool make_room_within(RunTable& runs, Position first, TurnBudget& budget) {
  const std::uint64_t most = runs_to_replay(budget);
  if (runs.make_room(first, most)) return true;
  pay_for_runs(budget, most, most);
  return false;
}

}  // namespace

Result<void> Ledger::replay(LogIndex index, std::string_view record, unsigned levels, std::string_view messages, std::uint64_t omitted, TurnBudget* budget) {
  TurnBudget unlimited;
  if (index <= covers_) return {};
  Recorded& r = recording();
  if (index <= r.index && r.index != covers_) return damaged("records out of order");
  auto kind = codec::kind_of(record);
  if (!kind) return kind.error();
  if (*kind == codec::Kind::remove) {
    auto remove = codec::decode_remove(record);
    if (!remove) return remove.error();
    r.unfinished = !replay_remove(*remove, budget != nullptr ? *budget : unlimited);
    if (r.unfinished) {
      WARREN_PROBE("a removal is replayed over several turns");
      return {};
    }
  } else if (*kind == codec::Kind::backlog && !led_) {
    const auto head = codec::decode_enqueue(record);
    if (!head) return head.error();
    WARREN_PROBE("a copy replays messages that were logged late");
    r.unfinished = !make_room_within(runs_, head->first, budget != nullptr ? *budget : unlimited);
    pager_.start_cold();  // A former leader's bodies may have moved.
    if (r.unfinished) return {};
  }
  r.index = index;
  if (led_)
    while (!copy_->unrecorded.empty() && copy_->unrecorded.front().first <= index) copy_->unrecorded.pop_front();
  log_bytes_ += record.size() + messages.size() + omitted;
  switch (*kind) {
    case codec::Kind::enqueue:
    case codec::Kind::sequenced:
    case codec::Kind::loaded:
    case codec::Kind::backlog:
      return replay_enqueue(index, record, levels, messages, omitted);
    case codec::Kind::returned: {
      auto returned = codec::decode_returned(record);
      if (!returned) return returned.error();
      replay_returns(returned->counts);
      return {};
    }
    case codec::Kind::watermark: {
      auto watermark = codec::decode_watermark(record);
      if (!watermark) return watermark.error();
      r.marks.raise(DeliveryMarks::kAll, *watermark);
      return {};
    }
    case codec::Kind::marks: {
      auto marks = codec::decode_marks(record);
      if (!marks) return marks.error();
      r.marks = std::move(*marks);
      return {};
    }
    case codec::Kind::forget: return r.fingerprints.replay_forget(record);
    case codec::Kind::receipt: {
      auto receipt = codec::decode_receipt(record);
      if (!receipt) return receipt.error();
      r.received.add(*receipt);
      return {};
    }
    case codec::Kind::remove:
    case codec::Kind::settings:
      return {};
    case codec::Kind::piece:
    case codec::Kind::last_piece:
    case codec::Kind::chunk:
    case codec::Kind::cut:
      break;  // kind_of() refuses them
  }
  return damaged("unknown kind");
}

void Ledger::replay_returns(const codec::ReturnedMessages& runs) {
  Recorded& r = recording();
  for (const codec::ReturnedRun& run : runs)
    r.live.each(run.first, run.end(), [&](Range piece) {
      r.set_returns(piece, run.returns);
      failures_.erase_equal(piece, run.returns);
      for (auto id = runs_.find(piece.first, r.hint); runs_.valid(id) && runs_.at(id).first < piece.end;
           id = runs_.find(runs_.at(id).end(), id))
        touch_chunk(runs_.at(id).index);
    });
}

/// Nothing when the record has to be read.
const Ledger::Appended* Ledger::appended_at(LogIndex index) {
  if (!led_) return nullptr;
  auto& appended = copy_->appended;
  while (!appended.empty() && appended.front().index < index) appended.pop_front();
  return !appended.empty() && appended.front().index == index ? &appended.front() : nullptr;
}

Result<void> Ledger::replay_enqueue(LogIndex index, std::string_view record, unsigned levels, std::string_view messages, std::uint64_t omitted) {
  auto head = codec::decode_enqueue(record);
  if (!head) return head.error();
  Recorded& r = recording();
  const bool is_backlog = !head->live.empty();
  const Range all{head->first, head->first + head->count};
  const std::span<const Range> live = is_backlog ? std::span<const Range>(head->live) : std::span(&all, 1);
  if (all.first < r.next) {
    const Range above = r.live.next_from(all.first);
    if (!is_backlog || (above.end != 0 && above.first < all.end)) return damaged("positions go back");
  }
  std::string_view rest = messages.empty() ? record.substr(head->head_bytes) : messages;
  Run run;
  run.first = head->first;
  run.count = head->count;
  for (const Range& piece : live) run.live += piece.end - piece.first;
  run.index = index;
  run.bytes = static_cast<std::uint32_t>(std::min<std::size_t>(rest.size() + omitted, Run::kMaxBytes));
  RunExtra extra;
  bool leveled = false;
  std::uint64_t body_bytes = live.front().first == all.first ? omitted : 0;
  const Appended* known = appended_at(index);
  if (known != nullptr) {
    body_bytes = known->body_bytes;
    r.any_expiration |= known->expiration;
  }
  auto next_live = live.begin();
  for (std::uint32_t i = 0; known == nullptr && i < head->count; ++i) {
    if (!MessageView::valid(rest)) return damaged("a message in an entry is not whole");
    const MessageView m(rest.data());
    if (next_live != live.end() && next_live->first <= all.first + i) {
      body_bytes += m.body_size();
      if (next_live->end == all.first + i + 1) ++next_live;
    }
    if (m.expiration_ms() != kNoExpiration) r.any_expiration = true;
    if (!m.persistent() && !all_logged_ && !copy_)
      extra.transients.push_back({i, static_cast<std::uint32_t>(m.body_size())});
    const auto level = head->ranked ? ranked_priority(m) : static_cast<std::uint8_t>(std::min<unsigned>(m.priority(), levels - 1));
    leveled |= level != 0;
    if (codec::lists_sources(head->annex.get())) r.transfers.note(m);
    extra.levels.push_back(level);
    rest.remove_prefix(m.record_size());
  }
  if (known == nullptr && !rest.empty()) return damaged("bytes behind the last message of an entry");
  if (!leveled) free_memory(extra.levels);
  if (!led_) extra.keys = std::move(head->keys);
  if (leveled || !extra.transients.empty() || !extra.keys.empty())
    run.extra = std::make_unique<RunExtra>(std::move(extra));
  if (head->origin.sequence != 0) r.producers.replay(head->origin, head->refused);
  if (head->annex) r.note(*head->annex);
  if (!head->producers.empty())
    if (auto restored = r.producers.restore(head->producers); !restored) return restored;
  for (const codec::ReturnedRun& returned : head->counts) {
    r.failures.set(returned.range(), returned.returns, r.route_account);
    if (is_backlog) failures_.erase_equal(returned.range(), returned.returns);
  }
  for (const Range& piece : live) r.live.insert(piece.first, piece.end);
  r.tally.add(run.live, body_bytes);
  r.next = std::max(r.next, all.end);
  r.marks.raise(DeliveryMarks::kAll, head->watermark);
  touch_chunk(index);
  if (head->annex) replay_returns(head->annex->marks);
  if (!led_) {
    if (is_backlog) return runs_.insert(std::move(run)) ? Result<void>{} : damaged("positions go back");
    runs_.push(std::move(run));
    return {};
  }
  recorded_->hint = runs_.find(run.first, recorded_->hint + 1);
  const bool ours = runs_.valid(recorded_->hint) && runs_.at(recorded_->hint).index == index;
  return ours ? Result<void>{} : damaged("a record that its leader does not know");
}

/// False: a copy has done enough for one turn. What is gone already is passed over when it is called again.
bool Ledger::replay_remove(const codec::Remove& remove, TurnBudget& budget) {
  Recorded& r = recording();
  const bool purged = remove.why == codec::Gone::purged;
  std::uint64_t left = runs_to_replay(budget);
  for (const Range& range : remove.ranges) {
    for (Range piece = r.live.next_from(range.first); piece.end != 0 && piece.first < range.end;
         piece = r.live.next_from(piece.end)) {
      if (left == 0) return false;
      const Position reached = runs_.end_of(runs_.find(piece.first, r.hint), left);
      piece.end = std::min({piece.end, range.end, reached});
      r.live.erase(piece.first, piece.end);
      left = pay_for_runs(budget, forget_recovered(piece, purged) + (purged && !r.failures.empty() ? kRunsPerPiece : 0), left);
    }
  }
  r.tally.bytes -= std::min(r.tally.bytes, remove.body_bytes);
  r.producers.note_purge(remove.receipt.id, remove.receipt.removed);
  if (copy_ && !led_) tidy();
  return true;
}

/// Gives the number of runs. `purged`: a leader's queue has left them as they are.
std::uint64_t Ledger::forget_recovered(Range piece, bool purged) {
  Recorded& r = recording();
  std::uint64_t looked_at = 0;
  WARREN_ASSERT(piece.end - piece.first <= r.tally.count);
  r.tally.count -= piece.end - piece.first;
  if (!r.failures.empty()) r.failures.erase(piece);
  if (!r.parcels.empty()) r.parcels.erase(piece.first, piece.end);
  for (Position p = piece.first; p < piece.end; ++looked_at) {
    const std::uint64_t id = runs_.find(p, recorded_->hint);
    recorded_->hint = id;
    Run& run = runs_.at(id);
    const Position end = std::min(piece.end, run.end());
    touch_chunk(run.index);
    if (!led_) {
      WARREN_ASSERT(end - p <= run.live);
      pager_.removed(run, end - p, run.live == end - p);
      run.live -= end - p;
    } else if (purged) {
      WARREN_ASSERT(end - p <= copy_->purged);
      let_go(id, p, end - p);
      copy_->purged -= end - p;
    }
    // A leader's queue may have taken out more than this.
    const Range left = led_ && run.live == 0 ? r.live.next_from(run.first) : Range{};
    if (run.live == 0 && (left.end == 0 || left.first >= run.end())) runs_.drop(id);
    p = end;
  }
  return looked_at;
}

IntervalSet Ledger::recovered() {
  Recorded& r = recording();
  for (std::uint64_t id = runs_.front_id(); id < runs_.end_id(); ++id) {
    if (!runs_.valid(id) || !runs_.at(id).extra || runs_.at(id).live == 0) continue;
    const std::vector<TransientRecord> transients = std::move(runs_.at(id).extra->transients);
    const Position first = runs_.at(id).first;
    for (const TransientRecord& t : transients) {
      const Position p = first + t.ordinal;
      r.live.erase(p, p + 1, [&](const Range& piece) {
        forget_recovered(piece, false);
        r.tally.bytes -= std::min<std::uint64_t>(r.tally.bytes, t.body_bytes);
      });
    }
  }
  WARREN_ASSERT(r.tally.count == r.live.count());
  if (r.tally.count == 0) r.tally.bytes = 0;
  serve(r);
  pager_.start_cold();
  failures_ = std::move(r.failures);
  repeats_ = {std::move(r.producers), std::move(r.transfers), std::move(r.received)};
  IntervalSet live = std::move(r.live);
  recorded_.reset();
  return live;
}

}  // namespace warren::broker
