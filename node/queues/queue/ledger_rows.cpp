// The rows of a checkpoint: which entries of the log hold messages, and which of those are live.
#include <algorithm>

#include "node/queues/queue/ledger.h"

namespace warren::broker {

codec::EntryRow Ledger::row_of(const Run& run, LiveSource* live) const {
  codec::EntryRow row;
  row.index = run.index;
  row.first = run.first;
  row.count = run.count;
  row.bytes = run.bytes;
  if (live == nullptr) {
    // On a leader, `run.live` includes uncommitted removals, so the committed set is used.
    if (led_ || run.live != run.count)
      recorded_->live.each(run.first, run.end(),
                           [&](const Range& piece) { row.live.push_back(piece); });
    if (row.live.size() == 1 && row.live.front() == Range{run.first, run.end()}) row.live.clear();
  } else if (run.live != run.count) {
    live->live_in(run.first, run.end(), row.live);
    std::sort(row.live.begin(), row.live.end(),
              [](const Range& a, const Range& b) { return a.first < b.first; });
  }
  if (run.extra) {
    row.levels = run.extra->levels;
    row.transients = run.extra->transients;
  }
  row.counts = returned().runs_in({run.first, run.end()});
  return row;
}

Ledger::Rows Ledger::rows_of(const std::set<std::uint64_t>& which, LiveSource* live) const {
  Rows rows;
  std::uint64_t id = runs_.front_id();
  for (const std::uint64_t chunk : which) {
    std::vector<codec::EntryRow> entries;
    if (copy_ && !copy_->unlogged)
      id = runs_.find_index(chunk << codec::kChunkBits);  // skips an unchanged backlog
    for (; id < runs_.end_id(); ++id) {
      const Run& run = runs_.at(id);
      if (!counts(run)) continue;
      const std::uint64_t its = run.index >> codec::kChunkBits;
      if (its > chunk) break;
      if (its == chunk) entries.push_back(row_of(run, live));
    }
    if (entries.empty()) {
      rows.emplace_back(codec::chunk_key(chunk), std::nullopt);
    } else {
      rows.emplace_back(codec::chunk_key(chunk), codec::encode_chunk_row(entries));
    }
  }
  const Producers& producers = copy_ ? recorded_->producers : repeats_.producers();
  if (!producers.empty()) rows.emplace_back(codec::producers_key(), producers.encode());
  const codec::HeadRow head =
      copy_ ? codec::HeadRow{recorded_->index,       recorded_->next,
                             recorded_->marks,       recorded_->tally.count,
                             recorded_->tally.bytes, recorded_->any_expiration}
            : codec::HeadRow{last_index_,   next_,         marks_.latest(),
                             logged_.count, logged_.bytes, any_expiration_};
  rows.emplace_back(codec::head_key(), codec::encode_head_row(head));
  return rows;
}

/// The row can be long, so it is written only when it has changed.
void Ledger::add_transfers(Rows& rows) {
  Transfers* transfers = copy_ ? &recorded_->transfers : repeats_.transfers();
  if (transfers != nullptr && transfers->take_changed())
    rows.emplace_back(codec::transfers_key(), transfers->encode());
}

std::vector<LogIndex> Ledger::live_indexes(std::uint32_t from_bytes) const {
  std::vector<LogIndex> indexes;
  for (std::uint64_t id = runs_.front_id(); id < runs_.end_id(); ++id)
    if (const Run& run = runs_.at(id); counts(run) && run.bytes >= from_bytes)
      indexes.push_back(run.index);
  return indexes;
}

}  // namespace warren::broker
