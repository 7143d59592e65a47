#include "node/offline/log_replay.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <limits>
#include <vector>

#include "base/bytes.h"
#include "storage/api/log_keys.h"

namespace warren::server {

namespace {

/// Damaged blocks hide where a log ends. The search for more entries ends after so many failures in
/// a row above the commit index.
constexpr std::uint64_t kFailedReadsAtEndMax = 4'096;

/// Entries up to the checkpoint are deleted when they are no longer needed, so they are no gaps.
Result<void> apply_readable(const storage::Store& store, const replica::GroupRecord& record,
                            raft::Index last, const ApplyEntry& apply, ReplayGaps& gaps) {
  const auto take = [&](const raft::Entry& entry) -> Result<void> {
    last = entry.index;
    if (!apply(entry) && last > record.base.index) gaps.add_entries(last, 1);
    return {};
  };
  const std::string end = storage::log_key(record.log_uid, std::numeric_limits<raft::Index>::max());
  for (std::uint64_t failures = 0; failures < kFailedReadsAtEndMax;) {
    const raft::Index before = last;
    auto read = replica::scan_log(store, record, last, take);
    if (read || read.error().code != Errc::corruption) return read;
    if (last != before) failures = 0;
    // A scan also fails at a damaged block that holds only the entries of other groups.
    if (const auto entry = replica::read_entry(store, record.log_uid, last + 1, record.bare_to)) {
      (void)take(*entry);
      failures = 0;
      continue;
    }
    const raft::Index first = ++last;
    const std::string next = storage::log_key(record.log_uid, last + 1);
    auto rows = store.scan(storage::Keyspace::log, next, end);
    // In a rescue, a scan ends at a consumed entry whose body has gone.
    if (rows && !(*rows)->valid()) rows = storage::scan_log_keys(store, next, end);
    if (!rows) return rows.error();
    if ((*rows)->valid() && (*rows)->key().size() == end.size())
      last = load_be<raft::Index>((*rows)->key().data() + sizeof(storage::GroupUid)) - 1;
    else if (last > record.hard.commit)
      ++failures;
    last = std::min(last, record.log_limit());
    if (last > record.base.index) gaps.add_entries(first, last + 1 - first);
  }
  return {};
}

}  // namespace

void ReplayGaps::add_entries(raft::Index first, std::uint64_t count) {
  if (entries == 0) first_entry = first;
  entries += count;
}

Result<void> ReplayGaps::outcome() const {
  std::vector<std::string> parts;
  if (messages != 0) parts.push_back(fmt::format("{} of its messages cannot be read", messages));
  if (entries == 1) parts.push_back(fmt::format("log entry {} cannot be read", first_entry));
  if (entries > 1)
    parts.push_back(fmt::format("up to {} log entries cannot be read, beginning with entry {}",
                                entries, first_entry));
  if (checkpoint) parts.emplace_back("its checkpoint is damaged, so its whole log was replayed");
  if (parts.empty()) return {};
  return make_error(Errc::corruption, fmt::format("{}", fmt::join(parts, "; ")));
}

Result<void> replay_readable(const storage::Store& store, const replica::GroupRecord& record,
                             replica::StateMachine& machine, const ApplyEntry& apply,
                             ReplayGaps& gaps) {
  const replica::StoredRows rows(store, record.log_uid, record.bare_to);
  auto restored = machine.restore(rows, record.base.index);
  if (!restored && restored.error().code == Errc::corruption) {
    gaps.checkpoint = true;
    restored = machine.restore(replica::NoRows(), 0);
  }
  if (!restored) return restored;
  return apply_readable(store, record, gaps.checkpoint ? 0 : record.base.index, apply, gaps);
}

}  // namespace warren::server
