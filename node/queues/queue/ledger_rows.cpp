// The rows of a checkpoint: which entries of the log hold messages, and which of those are live.
#include <algorithm>
#include <map>

#include "node/queues/queue/ledger.h"

namespace warren::broker {

namespace {

using RunsByChunk = std::map<std::uint64_t, std::vector<const Run*>>;

/// Returns the logged runs of these chunks, in the order of their indexes.
RunsByChunk runs_of_chunks(const RunTable& runs, const std::set<std::uint64_t>& chunks) {
  RunsByChunk found;
  for (const std::uint64_t chunk : chunks) found.try_emplace(found.end(), chunk);
  if (found.empty() || runs.is_in_log_order()) {  // An unchanged backlog is skipped.
    for (auto& [chunk, members] : found) {
      const std::uint64_t end = runs.find_index((chunk + 1) << codec::kChunkBits);
      for (std::uint64_t id = runs.find_index(chunk << codec::kChunkBits); id < end; ++id)
        if (runs.at(id).logged()) members.push_back(&runs.at(id));
    }
    return found;
  }
  auto at = found.end();
  std::uint64_t previous = ~std::uint64_t{0};
  for (std::uint64_t id = runs.front_id(); id < runs.end_id(); ++id) {
    const Run& run = runs.at(id);
    if (!run.logged()) continue;
    const std::uint64_t chunk = run.index >> codec::kChunkBits;
    if (std::exchange(previous, chunk) != chunk) at = found.find(chunk);
    if (at != found.end()) at->second.push_back(&run);
  }
  for (auto& [chunk, members] : found)
    std::ranges::sort(members, {}, [](const Run* run) { return LogIndex{run->index}; });
  return found;
}

/// Takes linear time for two interleaved ascending sequences, which a logged backlog leaves.
void sort_interleaved(std::vector<LogIndex>& indexes) {
  std::vector<LogIndex> late;
  auto kept = indexes.end();
  for (auto at = indexes.rbegin(); at != indexes.rend(); ++at) {
    if (kept == indexes.end() || *at < *kept)
      *--kept = *at;
    else
      late.push_back(*at);
  }
  std::ranges::reverse_copy(late, indexes.begin());
  if (!std::is_sorted(indexes.begin(), kept)) std::sort(indexes.begin(), kept);
  std::inplace_merge(indexes.begin(), kept, indexes.end());
}

}  // namespace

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
    row.keys = run.extra->keys;
  }
  row.counts = returned().runs_in({run.first, run.end()});
  return row;
}

Ledger::Rows Ledger::rows_of(const std::set<std::uint64_t>& which, LiveSource* live) const {
  Rows rows;
  for (const auto& [chunk, runs] : runs_of_chunks(runs_, which)) {
    std::vector<codec::EntryRow> entries;
    for (const Run* run : runs)
      if (counts(*run)) entries.push_back(row_of(*run, live));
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

void add_changed_rows(Transfers* transfers, ReceivedTransfers* received, Ledger::Rows& rows) {
  if (transfers != nullptr && transfers->take_changed())
    rows.emplace_back(codec::transfers_key(), transfers->encode());
  if (received != nullptr && received->take_changed())
    rows.emplace_back(codec::receipts_key(), received->encode());
}

std::vector<LogIndex> Ledger::live_indexes(std::uint32_t from_bytes) const {
  std::vector<LogIndex> indexes;
  if (from_bytes == 0) indexes.reserve(runs_.end_id() - runs_.front_id());
  for (std::uint64_t id = runs_.front_id(); id < runs_.end_id(); ++id)
    if (const Run& run = runs_.at(id); counts(run) && run.bytes >= from_bytes)
      indexes.push_back(run.index);
  if (!runs_.is_in_log_order()) sort_interleaved(indexes);
  return indexes;
}

}  // namespace warren::broker
