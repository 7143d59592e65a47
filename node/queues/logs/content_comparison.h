#pragma once
// Compares the messages in this node's copies with those in the other copies, in rounds over the
// queues that have new ones. A log entry never changes, so each is compared once while the broker
// runs. It asks for the hash of a range of entries, and for single digests only if that differs.
// Pure. Owner: the broker's thread. It must live as long as its host runs.

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <vector>

#include "node/queues/logs/digest_exchange.h"

namespace warren::queue_logs {

class ContentComparison {
 public:
  /// Reports a copy that is outvoted or undecided, and the first entry in which it differs.
  using OnDifference = std::function<void(const metadata::QueueDef&, CopyVerdict, ContentCursor)>;

  /// The first round begins at once. `interval` is the pause after a round that has not advanced.
  ContentComparison(std::shared_ptr<ComparisonHost> host, Millis interval,
                    OnDifference on_difference);

 private:
  struct Asked {
    metadata::QueueUid uid{0};
    std::vector<std::uint64_t> peers;
    std::vector<ContentCursor> entries;
    NumberList digests;
  };

  void step();
  Asked next_entries(metadata::QueueUid uid, std::size_t most);
  void read_own(ContentBudget budget, void (ContentComparison::*then)());
  CopyMachine* unchanged_copy(metadata::QueueUid uid);
  void collect_ranges();
  void ask_for_ranges();
  void judge_ranges(const AnswersByPeer& answers);
  void collect_entries();
  void ask_for_digests();
  void judge_digests(const AnswersByPeer& answers);
  void pause(Millis longest);

  const std::shared_ptr<ComparisonHost> host_;
  const Millis interval_;
  const OnDifference on_difference_;
  ComparisonPace pace_;
  std::set<std::uint64_t> peers_;     ///< as of this step
  std::vector<Asked> asked_;          ///< the request that is under way
  metadata::QueueUid visited_to_{0};  ///< 0 once the round has visited all queues
  bool has_advanced_{false};          ///< in this round
  /// Queues that are compared entry by entry before the round goes on, in ascending order.
  std::deque<metadata::QueueUid> unsettled_;
  Millis earned_ms_{0};  ///< the longest pause for the settled ranges, which follows those queues
  int repeats_{0};       ///< consecutive requests for the same queue
  int waits_{0};         ///< consecutive requests for the same large entry
};

}  // namespace warren::queue_logs
