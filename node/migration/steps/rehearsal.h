#pragma once
// Undoes a rehearsal. Pure.

#include "node/migration/core/old_broker.h"
#include "node/migration/steps/command.h"

namespace warren::migration {

/// Stores the definitions to which Discard returns. Requires: the cluster has no queues.
metadata::Command put_baseline(const metadata::Catalogue& catalogue);

/// Deletes all virtual hosts, users and global parameters, and imports the baseline again.
class Discard final : public Command {
 public:
  Discard(Env& env, Record record, bool force, Answer answer);

 private:
  void delete_next();
  void restore_baseline();
  void delete_own_users();
  void forget(const Result<void>& cleaned);

  Env& env_;
  Record record_;
  OldBroker old_{env_, record_.source};
  std::vector<metadata::Command> deletions_;
};

}  // namespace warren::migration
