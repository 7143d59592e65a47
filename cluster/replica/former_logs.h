#pragma once
// The logs that damaged replicas have discarded. Each log stays on disc until its replica is
// complete again, because it may hold the last good copy of an entry. Owner: CopyRepair.

#include <map>
#include <optional>

#include "base/result.h"
#include "cluster/replica/records.h"
#include "storage/api/store.h"

namespace warren::replica {

/// The range of a log whose entries can be sent to other members.
struct ReadableLog {
  storage::GroupUid log_uid{0};
  raft::Index bare_to{0};
  raft::Index committed{0};
  raft::Index last{0};
};

/// Rows in Keyspace::hard_state: "f" and the group's uid for the log, and "F" and the uid for the
/// record that the group had. At most one log for each group. Its checkpoint rows stay as well.
class FormerLogs {
 public:
  /// Errors: corruption, unsupported, io.
  Result<void> load(const storage::Store& store);
  /// Returns false, and changes nothing, when the group has a former log already.
  bool keep(storage::GroupUid group, const ReadableLog& log, GroupRecord record,
            storage::WriteBatch& batch);
  /// The group's history has departed from its former log. That log then stays until the group is
  /// deleted, and none of its entries is sent to another member.
  void preserve(storage::GroupUid group, storage::WriteBatch& batch);
  /// Returns nullopt if the record cannot be read, or if an earlier release has kept the log.
  static std::optional<GroupRecord> record_of(const storage::Store& store, storage::GroupUid group);
  /// Returns the uid to retire once `batch` is durable; 0 when the group has no former log.
  storage::GroupUid release(storage::GroupUid group, storage::WriteBatch& batch);

  const std::map<storage::GroupUid, ReadableLog>& all() const { return logs_; }

 private:
  std::map<storage::GroupUid, ReadableLog> logs_;
};

}  // namespace warren::replica
