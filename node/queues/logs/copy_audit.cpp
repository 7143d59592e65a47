#include "node/queues/logs/copy_audit.h"

#include <algorithm>
#include <map>

#include "base/crc32c.h"
#include "cluster/raft/mutant.h"
#include "cluster/raft/quorum.h"
#include "node/queues/queue/log_codec.h"
#include "node/queues/stream/stream_codec.h"

namespace warren::queue_logs {

StateDigest current_digest(const raft::Core& core, CopyMachine& machine) {
  const raft::Index applied = core.applied_index();
  const auto term = core.log().term(applied);
  if (!term || applied == 0 || machine.unfinished()) return {};
  const StateDigest digest{applied, *term, machine.digest()};
  return machine.has_failed() ? StateDigest() : digest;
}

std::vector<StateDigest> digests_of(const raft::Core& core, CopyMachine& machine) {
  std::vector<StateDigest> out;
  if (const StateDigest now = current_digest(core, machine); now.index != 0) out.push_back(now);
  for (const StateDigest& mark : machine.marks())
    if (mark.index != 0 && (out.empty() || mark.index < out.back().index)) out.push_back(mark);
  return out;
}

CopyVerdict judge_copy(const std::vector<StateDigest>& own,
                       const std::vector<std::vector<StateDigest>>& others, std::size_t copies) {
  CopyVerdict verdict = CopyVerdict::unknown;
  // The newest digest is compared first. An older one decides only if too few replicas have the
  // newer one.
  for (const StateDigest& mine : own) {
    std::map<std::uint64_t, std::size_t> votes{{mine.value, 1}};
    std::size_t compared = 0;
    for (const std::vector<StateDigest>& theirs : others) {
      const auto same_entry = std::ranges::find_if(theirs, [&](const StateDigest& digest) {
        return digest.index == mine.index && digest.term == mine.term;
      });
      if (same_entry == theirs.end()) continue;
      ++votes[same_entry->value];
      ++compared;
    }
    if (compared == 0) continue;
    for (const auto& [value, count] : votes) {
      if (!raft::is_majority(count, copies)) continue;
      if (value != mine.value && !WARREN_MUTANT(67)) return CopyVerdict::outvoted;
      return verdict == CopyVerdict::undecided ? verdict : CopyVerdict::agrees;
    }
    if (verdict != CopyVerdict::undecided)
      verdict = votes.size() > 1 ? CopyVerdict::undecided : CopyVerdict::agrees;
  }
  return verdict;
}

bool adds_messages(const raft::Slice& entry) {
  if (broker::is_piece(entry) || broker::stream_record(entry.bytes) == broker::StreamRecord::chunk)
    return true;
  const auto kind = broker::codec::kind_of(entry.bytes);
  return kind && broker::codec::has_messages(*kind);
}

std::vector<ContentCursor> entries_to_compare(CopyMachine& copy, std::size_t most) {
  std::vector<ContentCursor> entries;
  const ContentCursor from = copy.comparison().equal_to;
  // Returns whether more entries may follow.
  const auto take = [&](ContentCursor entry) {
    if (!entry.is_large || entries.empty()) entries.push_back(entry);
    return !entry.is_large && entries.size() < most;
  };
  if (most == 0) return entries;
  if (copy.is_stream()) {
    const auto stream = copy.stream();
    raft::Index index = stream->following(from.index);
    while (index != 0 && take({index, 0, stream->mean_entry_bytes(index) > kSmallEntryBytesMax}))
      index = stream->following(index);
    return entries;
  }
  const auto ledger = copy.ledger();
  if (!ledger) return entries;
  const broker::IntervalSet& live = ledger->recorded().live;
  const broker::RunTable& runs = ledger->runs();
  std::uint64_t id = runs.front_id();
  for (broker::Range range = live.next_from(from.position); range.end != 0;
       range = live.next_from(runs.at(id).end())) {
    id = runs.find(range.first, id);
    if (!runs.valid(id)) break;
    const broker::Run& run = runs.at(id);
    if (!run.logged()) break;  // Every message of the recorded state is in the log.
    if (run.first <= from.position) continue;
    if (!take({run.index, run.first, run.bytes > kSmallEntryBytesMax})) break;
  }
  return entries;
}

void ContentBudget::spend_on(std::uint64_t digest) {
  entries -= std::min<std::size_t>(entries, 1);
  bytes -= std::min<std::size_t>(bytes, digest >> 32);
}

bool is_applied(const replica::ReplicaNode& replica, metadata::QueueUid uid, raft::Index index) {
  const raft::Core* core = replica.core(uid);
  return core != nullptr && index != 0 && index <= core->applied_index();
}

std::optional<std::uint64_t> content_digest(const replica::ReplicaNode& replica,
                                            metadata::QueueUid uid, raft::Index index,
                                            replica::EntryLoader& loader) {
  if (!is_applied(replica, uid, index)) return 0;
  const auto entry = replica.entry(uid, index, loader);
  if (!entry && replica::is_being_read(entry.error())) return std::nullopt;
  if (!entry) return 0;
  return std::uint64_t{entry->size()} << 32 | crc32c(crc32c(0, entry->bytes), entry->tail);
}

std::uint64_t record_digest(raft::Index index, const broker::FetchEntry& fetch) {
  std::uint64_t size = 0, pieces = 0;
  std::uint32_t check = 0;
  for (std::uint64_t n = 0; n <= pieces; ++n) {
    const auto entry = n < index ? fetch(index - n) : make_error(Errc::corruption, "no such piece");
    if (!entry) return 0;
    if (n == 0) pieces = broker::pieces_before(*entry);
    size += entry->size();
    check = crc32c(crc32c(check, entry->bytes), entry->tail);
  }
  return size << 32 | check;
}

ContentVerdict judge_contents(const std::vector<std::uint64_t>& own,
                              const std::vector<std::vector<std::uint64_t>>& others,
                              std::size_t copies) {
  ContentVerdict verdict;
  for (; verdict.equal < own.size() && own[verdict.equal] != 0; ++verdict.equal) {
    std::vector<std::vector<StateDigest>> theirs;
    for (const std::vector<std::uint64_t>& digests : others)
      if (verdict.equal < digests.size() && digests[verdict.equal] != 0)
        theirs.emplace_back(1, StateDigest{1, 0, digests[verdict.equal]});
    const CopyVerdict next = judge_copy({StateDigest{1, 0, own[verdict.equal]}}, theirs, copies);
    if (next != CopyVerdict::agrees) return {verdict.equal, next};
  }
  return verdict;
}

}  // namespace warren::queue_logs
