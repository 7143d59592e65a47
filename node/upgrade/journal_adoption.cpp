#include "node/upgrade/journal_adoption.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "cluster/replica/records.h"
#include "node/queues/logs/journal.h"
#include "node/queues/queue/ledger.h"

namespace warren::upgrade {

using storage::Keyspace;

namespace {

struct JournalLog {
  raft::Index checkpoint{0};
  raft::Index last{0};     ///< 0 = there is no log
  std::size_t largest{0};  ///< size of the largest entry after the checkpoint
};

/// Reads the log as the queue's own node would. The log has no gaps after the checkpoint.
/// Errors: corruption.
Result<JournalLog> read_log(const storage::Store& store, storage::GroupUid uid,
                            broker::Ledger& into) {
  const auto covered = store.get(Keyspace::hard_state, queue_logs::hard_state_key(uid));
  if (!covered) return covered.error();
  JournalLog log;
  if (*covered == queue_logs::kRetired) return log;
  if (*covered && (*covered)->size() != sizeof log.checkpoint)
    return make_error(Errc::corruption, fmt::format("the checkpoint of log {} is damaged", uid));
  if (*covered) log.checkpoint = load_be<std::uint64_t>((*covered)->data());
  auto chunks = store.scan(Keyspace::queue_state, queue_logs::queue_state_key(uid, {}),
                           queue_logs::queue_state_key(uid + 1, {}));
  if (!chunks) return chunks.error();
  std::vector<std::pair<std::string, std::string>> rows;
  for (; (*chunks)->valid(); (*chunks)->next())
    rows.emplace_back((*chunks)->key().substr(sizeof uid), (*chunks)->value());
  // A log without a checkpoint has no rows, so a damaged block around its keys held none of them.
  if (auto status = (*chunks)->status(); !status && *covered) return status.error();
  if (auto restored = into.restore(rows); !restored) return restored.error();
  auto entries = store.scan(Keyspace::log, storage::log_key(uid, log.checkpoint + 1),
                            storage::log_key(uid + 1, 0));
  if (!entries) return entries.error();
  raft::Index& last = log.last = log.checkpoint;
  for (; (*entries)->valid(); (*entries)->next()) {
    if (load_be<std::uint64_t>((*entries)->key().data() + sizeof uid) != ++last)
      return make_error(Errc::corruption,
                        fmt::format("log {} has a gap: entry {} is missing", uid, last));
    constexpr unsigned kAnyLevel = 1;
    if (auto replayed = into.replay(last, (*entries)->value(), kAnyLevel); !replayed)
      return replayed.error();
    log.largest = std::max(log.largest, (*entries)->value().size());
  }
  if (auto status = (*entries)->status(); !status) return status.error();
  return log;
}

/// Transient messages that share a record with persistent ones must not survive a restart. A group
/// keeps everything in its log, so their removal is appended to the log.
raft::Index remove_transients(broker::Ledger& ledger, storage::GroupUid uid, raft::Index last,
                              storage::WriteBatch& batch) {
  constexpr std::size_t kRanges = 4096;  // per record
  broker::IntervalSet gone = ledger.recorded().live;
  std::uint64_t bytes = ledger.recorded().tally.bytes;
  ledger.recovered().each([&](const broker::Range& kept) { gone.erase(kept.first, kept.end); });
  bytes -= ledger.logged_tally().bytes;
  std::vector<broker::Range> ranges;
  const auto write = [&] {
    batch.put(Keyspace::log, storage::log_key(uid, ++last),
              broker::codec::encode_remove(broker::codec::Gone::settled, std::exchange(bytes, 0),
                                           std::exchange(ranges, {})));
  };
  gone.each([&](const broker::Range& range) {
    ranges.push_back(range);
    if (ranges.size() == kRanges) write();
  });
  if (!ranges.empty()) write();
  return last;
}

}  // namespace

Result<bool> fits_a_group(const storage::Store& store, storage::GroupUid uid) {
  constexpr std::uint32_t kMost =
      raft::kMaxBodyBytes - (1U << 20);  // leaves room for the entry's header
  const broker::QueueOptions options;
  broker::MemoryBudget budget;
  broker::Ledger ledger(nullptr, nullptr, uid, options, budget, true);
  const auto read = read_log(store, uid, ledger);
  if (!read) return read.error();
  return read->largest < kMost && ledger.live_indexes(kMost).empty();
}

Result<bool> adopt_log(storage::Store& store, storage::GroupUid uid, raft::NodeId self,
                       bool keeps_transients) {
  const auto group = store.get(Keyspace::hard_state, replica::group_key(uid));
  if (!group) return group.error();
  // A node that has left a group may still have the log of a damaged copy, which is no journal.
  const auto promise = store.get(Keyspace::hard_state, replica::promise_key(uid));
  if (!promise) return promise.error();
  if (*group || *promise) return false;
  const broker::QueueOptions options;
  broker::MemoryBudget budget;
  broker::Ledger ledger(nullptr, nullptr, uid, options, budget, keeps_transients);
  const auto read = read_log(store, uid, ledger);
  if (!read) return read.error();
  if (read->last == 0) return false;
  const raft::Index checkpoint = read->checkpoint;
  storage::WriteBatch batch;
  const raft::Index last = remove_transients(ledger, uid, read->last, batch);
  replica::GroupRecord record;
  record.log_uid = uid;
  record.bare_to = last;
  record.hard = raft::HardState{replica::kBareTerm, raft::kNoNode, last};
  record.base = raft::LogBase{checkpoint, checkpoint == 0 ? 0 : replica::kBareTerm,
                              raft::make_config({self}), checkpoint};
  batch.put(Keyspace::hard_state, replica::group_key(uid), replica::encode_record(record));
  batch.erase(Keyspace::hard_state, queue_logs::hard_state_key(uid));
  if (auto written = store.write(batch, storage::Durability::synced); !written)
    return written.error();
  return true;
}

}  // namespace warren::upgrade
