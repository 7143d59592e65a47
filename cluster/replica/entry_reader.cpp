#include "cluster/replica/entry_reader.h"

#include <algorithm>
#include <iterator>
#include <vector>

#include "cluster/raft/codec.h"
#include "cluster/replica/replica_node.h"
#include "storage/api/bulk_reader.h"

namespace warren::replica {

void EntryReader::read(const ReplicaNode& node, storage::GroupUid uid,
                       std::span<const raft::Index> indexes, const Visit& visit) {
  const auto* store = dynamic_cast<const storage::BulkReader*>(&node.context_.store);
  Group* const group = node.find(uid);
  if (store == nullptr || group == nullptr) return;
  // Beyond this index, the store may still have an entry that the log has replaced.
  const raft::Index last = std::min(group->core().applied_index(), group->core().durable_index());
  const GroupRecord& record = group->record();
  std::vector<raft::Index> stored;
  stored.reserve(indexes.size());
  std::ranges::copy_if(indexes, std::back_inserter(stored),
                       [&](raft::Index index) { return index > record.bare_to && index <= last; });
  store->read_log_rows(record.log_uid, stored, [&](raft::Index index, std::string_view row) {
    if (const auto entry = raft::decode_stored_entry(index, row, nullptr))
      visit(index, entry->body.bytes);
  });
}

}  // namespace warren::replica
