#pragma once
// Compares the state of this node's copies with that of the other copies, in passes over all
// queues. It asks for the hashes of ranges of queues, and for single digests only where they
// differ. Pure. Owner: the broker's thread. It must live as long as its host runs.

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "node/queues/logs/digest_exchange.h"

namespace warren::queue_logs {

class StateComparison {
 public:
  struct Links {
    std::function<void(std::size_t copies)> on_agreed;
    /// Reports a copy that is outvoted or undecided.
    std::function<void(const metadata::QueueDef&, CopyVerdict)> on_difference;
    /// The pass waits while this is true, so that outvoted copies do not pile up.
    std::function<bool()> is_rebuilding;
  };

  /// The first pass begins at once. `interval` is the longest pause between two passes.
  StateComparison(std::shared_ptr<ComparisonHost> host, Millis interval, Links links);

 private:
  struct Hashed {
    metadata::QueueUid uid{0};
    std::uint64_t hash{0};
    RangeVotes votes;
  };
  struct Examined {
    metadata::QueueUid uid{0};
    const CopyMachine* copy{nullptr};  ///< only to recognise a copy that has been replaced
    std::vector<StateDigest> digests;
  };
  /// The queues of one request for ranges.
  struct Batch {
    std::size_t visited{0};
    std::vector<Hashed> copies;
    std::map<std::uint64_t, std::vector<std::size_t>> shared;  ///< by peer, as indexes of `copies`
    std::map<std::uint64_t, NumberList> hashes;                ///< by peer, of each range
  };

  void step();
  void hash_slice();
  void ask_for_ranges();
  void judge_ranges(const AnswersByPeer& answers);
  void ask_for_digests();
  void judge_digests(const std::vector<Examined>& own, const AnswersByPeer& answers);
  void pause_after(std::size_t queues);

  const std::shared_ptr<ComparisonHost> host_;
  const Millis interval_;
  const Links links_;
  ComparisonPace pace_;
  metadata::QueueUid visited_to_{0};  ///< 0 once the pass has visited all queues
  std::size_t largest_batch_{0};      ///< of this pass
  Batch batch_;
  std::deque<metadata::QueueUid> unsettled_;  ///< queues of the batch whose ranges have differed
  std::size_t settled_{0};                    ///< its other queues
};

}  // namespace warren::queue_logs
