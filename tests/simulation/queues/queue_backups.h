#pragma once
// Backups, restores and mirrors of the mixed queues, made by the shipped node/queues/contents while
// hosts fail. Each source has target queues of its own in the same cluster.

#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/queues/queues.h"

namespace warren::simulation {

class Queues::Backups {
 public:
  /// Adds the declares of the targets to `commands`, which has those of the sources.
  Backups(Queues& all, std::uint64_t seed, std::vector<metadata::Command>& commands);
  ~Backups();

  void add_groups(std::vector<QueueUid>& uids) const;
  /// Names a target that has not been compared with its source since the last fault; "" if none.
  std::string pending() const;
  void add_to(RunResult& result) const;

 private:
  class Transfer;
  class Restore;
  class Mirror;

  Queues& all_;
  std::vector<std::unique_ptr<Transfer>> transfers_;
  std::uint64_t restored_{0}, mirrored_{0}, failed_loads_{0};
};

}  // namespace warren::simulation
