#pragma once
// Spreads a LetterRun over several turns, if it has a large body or very many targets. Pure.
// Owner: TransferSender.

#include <cstddef>
#include <map>
#include <memory>

#include "base/turn/work_line.h"
#include "cluster/metadata/types.h"

namespace warren::broker {

class LetterRun;
class Queues;

/// Invariant: a source has at most one unfinished run, so each target gets its letters in order.
class WideRuns {
 public:
  WideRuns(Queues& queues, WorkLine& work) : queues_(queues), work_(work) {}

  /// Publishes a sealed run now or later. An unfinished run of its source is completed first.
  void publish(const std::shared_ptr<LetterRun>& run);
  bool has_run_of(metadata::QueueUid source) const { return runs_.contains(source); }

 private:
  bool may_wait(const LetterRun& run) const;
  void copy_some(LetterRun& run);
  void publish_next_of(metadata::QueueUid source);

  Queues& queues_;
  WorkLine& work_;
  std::map<metadata::QueueUid, std::shared_ptr<LetterRun>> runs_;  ///< by source
  std::size_t parts_{0};                                           ///< of those runs
};

}  // namespace warren::broker
