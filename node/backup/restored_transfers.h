#pragma once
// Numbers the transfers of a backup anew for one restore, so that a restored queue leaves out the
// messages that it had already received when it was saved. Pure.

#include <boost/json/value.hpp>
#include <cstdint>
#include <map>
#include <utility>

#include "node/backup/backup_file.h"

namespace warren::backup {

/// Each restore has tenures of its own, because a target may still have the receipts of the
/// original transfers, or of an earlier restore, without their messages. The number of a dead
/// letter or a due message is its position in the backup: a source reports the numbers below its
/// open ones as finished, so a later load must bring only higher ones.
class RestoredTransfers {
 public:
  /// `uids` has the uid of each restored queue in the cluster, by its number in the backup.
  /// `began_ms` is the same for all attempts of the restore. `backup` must outlive this object.
  RestoredTransfers(const BackupSummary& backup, const std::map<std::uint32_t, std::uint64_t>& uids,
                    std::uint64_t began_ms);

  /// Of the queue's messages [first, end).
  broker::SliceTransfers decisions(std::uint32_t queue, std::uint64_t first,
                                   std::uint64_t end) const;
  /// They must be loaded before any source sends.
  broker::SliceTransfers receipts(std::uint32_t queue) const;

  /// A shovel's pass through a stream, with the uid and the tenure that receipts() name.
  struct Pass {
    std::uint32_t queue{0};
    std::uint64_t stream{0}, tenure{0};
  };
  /// Takes the `stream_place` of a shovel. Returns null unless its stream is restored. The shovel
  /// may go on in that pass only if the stream has kept its offsets.
  const Pass* pass_of(const boost::json::value& place) const;

 private:
  using Tenure = std::pair<std::uint64_t, std::uint64_t>;  ///< with the source's uid in the backup
  struct Source {
    std::uint32_t queue;
    std::uint64_t uid;
  };

  const BackupSummary& backup_;
  const std::uint64_t tenure_;               ///< of all queues; those of the passes follow it
  std::map<std::uint64_t, Source> sources_;  ///< by their uids in the backup
  std::map<Tenure, Pass> passes_;
};

}  // namespace warren::backup
