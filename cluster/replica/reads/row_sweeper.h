#pragma once
// Erases the checkpoint rows of logs that were given up. Their keys have to be read first.
// Owner: the loop's thread.

#include <deque>

#include "storage/api/committer.h"
#include "storage/api/reader.h"

namespace warren::replica {

/// Until its rows are gone, a log has the mark "retired" in Keyspace::hard_state. A node that
/// starts after a crash finishes the work for each mark.
class RowSweeper {
 public:
  RowSweeper(storage::Store& store, storage::Committer& committer)
      : store_(store), committer_(committer) {}

  /// Adds the mark to the batch that gives the log up.
  static void mark(storage::GroupUid log_uid, storage::WriteBatch& batch);
  /// Retires the log, and later erases its rows and its mark. Requires: that batch is written.
  void sweep(storage::GroupUid log_uid);

 private:
  struct Erasures {
    storage::WriteBatch batch;
    std::size_t logs{0};
  };

  void advance();

  storage::Store& store_;
  storage::Committer& committer_;
  std::deque<storage::GroupUid> logs_;
  storage::PendingRead<Erasures> job_;
};

}  // namespace warren::replica
