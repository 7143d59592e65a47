#include "cluster/replica/reads/committed_entries.h"

#include "cluster/replica/records.h"
#include "cluster/replica/replica_node.h"

namespace warren::replica {

raft::Slice CommittedEntries::Row::read(const storage::Store& store) const {
  auto entry = read_entry(store, log_uid, index, bare_to);
  return entry ? std::move(entry->body) : raft::Slice();
}

Result<std::variant<raft::Slice, CommittedEntries::Row>> CommittedEntries::find(
    storage::GroupUid uid, raft::Index index) const {
  using Found = std::variant<raft::Slice, Row>;
  Group* group = node_.find(uid);
  if (group == nullptr) return make_error(Errc::not_found, "no copy");
  if (index > group->core().commit_index()) return make_error(Errc::unavailable, "not committed");
  if (const raft::Entry* entry = group->cache_.find(index)) return Found(entry->body);
  return Found(Row{group->record().log_uid, index, group->record().bare_to});
}

const storage::Store& CommittedEntries::store() const { return node_.store_; }

}  // namespace warren::replica
