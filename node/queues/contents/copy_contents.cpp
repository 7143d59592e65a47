#include "node/queues/contents/copy_contents.h"

#include <algorithm>
#include <utility>

#include "cluster/replica/reads/entry_loader.h"
#include "node/queues/logs/copy_machine.h"
#include "node/queues/stream/kept_references.h"

namespace warren::broker {

namespace {

class LedgerContents final : public ContentsSource {
 public:
  LedgerContents(QueueMachine& machine, FetchEntry fetch)
      : ledger_(machine.ledger()), fetch_(std::move(fetch)) {
    if (ledger_) return;
    // An idle copy without messages keeps no ledger, and should not get one for being read.
    resting_.next = machine.next_position();
    resting_.received = machine.ledger()->recorded().received;
    machine.on_rest();
  }

  ContentsSummary summary() override {
    const Recorded& now = recorded();
    return {false, now.live.empty() ? now.next : now.live.front().first, now.next,
            now.marks.delivered_below(), now.tally.count - now.parcels.count()};
  }
  /// Parcels are left out. A copy keeps the deliveries that they settle instead.
  Range live_from(Position from) override {
    const Recorded& now = recorded();
    for (;;) {
      const Range live = now.live.next_from(from), parcel = now.parcels.next_from(live.first);
      if (live.end == 0 || parcel.end == 0 || parcel.first >= live.end) return live;
      if (parcel.first > live.first) return {live.first, parcel.first};
      from = parcel.end;
    }
  }
  Position last_live_below(Position end) override {
    Position last = recorded().live.last_below(end);
    while (recorded().parcels.contains(last)) last = recorded().live.last_below(last);
    return last;
  }
  const Returned& returned() override { return recorded().failures; }
  const ReceivedTransfers* received() override { return &recorded().received; }

  Result<StoredRun> run_of(Position p, LogIndex) override {
    if (!ledger_ || !recorded().live.contains(p))
      return make_error(Errc::internal, "a message that has left the queue was asked for");
    const RunTable& runs = ledger_->runs();
    hint_ = runs.find(p, hint_);
    if (!runs.valid(hint_) || !runs.at(hint_).contains(p))
      return make_error(Errc::corruption, "a message has no log entry");
    auto run = logged_run(runs, hint_, fetch_);
    if (run && (p < run->first || p >= run->end()))
      return make_error(Errc::corruption, "a log entry holds other messages than it should");
    return run;
  }

 private:
  const Recorded& recorded() const { return ledger_ ? ledger_->recorded() : resting_; }

  const std::shared_ptr<const Ledger> ledger_;
  const FetchEntry fetch_;
  Recorded resting_;
  std::uint64_t hint_{0};
};

class StreamContents final : public ContentsSource {
 public:
  StreamContents(std::shared_ptr<const StreamIndex> index, FetchEntry fetch)
      : index_(std::move(index)), fetch_(std::move(fetch)) {}

  ContentsSummary summary() override {
    return {true, index_->first(), index_->next(), 0, index_->messages()};
  }
  Range live_from(Position from) override {
    const Range kept{std::max(from, index_->first()), index_->next()};
    return kept.first < kept.end ? kept : Range{};
  }
  Position last_live_below(Position end) override {
    const Position last = std::min(end, index_->next()) - 1;
    return last >= index_->first() ? last : 0;
  }
  const Returned& returned() override { return none_; }
  const ReceivedTransfers* received() override { return &index_->repeats().received; }
  /// Neither number may be ahead of the copy, or its clients would skip or drop later messages.
  std::string tracking(Position end) override {
    StreamFacts facts;
    if (end < 2) return {};
    for (const auto& [reference, offset] : index_->offsets().all())
      facts.offsets[reference] =
          end < index_->next() ? std::min(offset.value, end - 2) : offset.value;
    if (end == index_->next())
      for (const auto& [reference, id] : index_->sequences().all())
        if (reference != kKeepingReference) facts.sequences[reference] = id.value;
    return facts.offsets.empty() && facts.sequences.empty() ? std::string() : encode_facts(facts);
  }

  Result<StoredRun> run_of(Position p, LogIndex previous) override {
    auto entry = previous != 0 ? Result<LogIndex>(index_->following(previous)) : search(p);
    if (!entry) return entry.error();
    for (LogIndex at = *entry; at != 0; at = index_->following(at)) {
      auto run = chunk_at(at);
      if (!run || run->end() > p) return run;
    }
    return StoredRun{};
  }

 private:
  /// The run is empty where repair_queue has replaced a lost chunk.
  Result<StoredRun> chunk_at(LogIndex entry) const {
    auto record = fetch_(entry);
    if (!record) return record.error();
    const auto chunk = decode_for_reader(record->bytes);
    if (!chunk) return chunk.error();
    return StoredRun{chunk->first,  chunk->count, record->bytes.substr(chunk->head_bytes),
                     record->owner, entry,        chunk->ms,
                     chunk->segment};
  }

  /// The entry that holds `p`, or an earlier one of the same block.
  Result<LogIndex> search(Position p) const {
    if (index_->last_first() != 0 && p >= index_->last_first()) return index_->last_entry();
    LogIndex low = index_->entry_for(p);
    for (LogIndex end = index_->end_of_block(low) + 1;;) {
      const LogIndex middle = index_->chunks().between(low, end);
      if (middle == low) return low;
      const auto run = chunk_at(middle);
      if (!run) return run.error();
      if (run->count != 0 && run->first <= p)
        low = middle;
      else
        end = middle;
    }
  }

  const std::shared_ptr<const StreamIndex> index_;
  const FetchEntry fetch_;
  const Returned none_;
};

/// The entries that follow in the log need not hold the following positions, because a backlog may
/// have been logged later than the messages between its runs.
void request_runs_after(const RunTable& runs, std::uint64_t id, const FetchEntry& fetch) {
  constexpr std::uint64_t kMostRuns = 256;
  const std::uint64_t end = std::min(id + kMostRuns, runs.end_id());
  for (std::size_t bytes = runs.at(id).bytes; ++id < end;) {
    const Run& run = runs.at(id);
    if (!run.logged() || run.dead()) continue;
    bytes += run.bytes;
    if (bytes > replica::EntryLoader::kJobBytes) return;
    (void)fetch(run.index);
  }
}

}  // namespace

std::unique_ptr<ContentsSource> copy_contents(queue_logs::CopyMachine& copy, bool stream,
                                              FetchEntry fetch) {
  if (stream) return std::make_unique<StreamContents>(copy.stream(), std::move(fetch));
  return std::make_unique<LedgerContents>(copy.queue(), std::move(fetch));
}

std::unique_ptr<ContentsSource> stream_contents(std::shared_ptr<const StreamIndex> index,
                                                FetchEntry fetch) {
  return std::make_unique<StreamContents>(std::move(index), std::move(fetch));
}

Result<StoredRun> logged_run(const RunTable& runs, std::uint64_t id, const FetchEntry& fetch) {
  const LogIndex index = runs.at(id).index;
  auto record = fetch(index);
  if (!record && record.error().code == Errc::unavailable) request_runs_after(runs, id, fetch);
  if (record) record = whole_record(index, std::move(*record), fetch);
  if (!record) return record.error();
  const auto head = codec::decode_enqueue(record->bytes);
  if (!head) return head.error();
  return StoredRun{head->first, head->count, record->bytes.substr(head->head_bytes), record->owner,
                   index};
}

}  // namespace warren::broker
