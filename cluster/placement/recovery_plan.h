#pragma once
// Chooses the surviving replica that continues alone when a queue's group has permanently lost its
// majority. Pure.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "cluster/metadata/types.h"
#include "cluster/raft/types.h"

namespace warren::server {

/// A node's report about its replica of a leaderless queue.
struct CopyReport {
  std::string node;
  raft::LogEnd end;
  raft::Index committed{0};
  /// The messages in the entries that it knows to be committed. A failed replica cannot count them.
  std::optional<std::uint64_t> messages{0};
  std::size_t voters{0};  ///< of the group; 0 = this replica never received anything
  std::size_t gone{0};    ///< members of the group that left the cluster
  bool lost{false};       ///< the remaining members are not a majority
};

struct Choice {
  const CopyReport* copy{nullptr};  ///< the most complete replica; null if all are empty
  std::string obstacle;             ///< why that replica must not continue; empty if it may
};

/// `holders` are the cluster nodes that have a replica; a holder that has not answered may have
/// more data than the others. Returns nothing if no recovery is needed, because a holder knows of a
/// leader or the holders are about to elect one.
std::optional<Choice> choose_copy(const std::vector<CopyReport>& copies,
                                  const std::vector<std::string>& holders,
                                  const std::set<std::string>& answered);

/// Tells the operator what the queue keeps and loses if it continues with this replica.
std::string describe_recovery(const CopyReport& copy);

/// Returns a token that identifies the plan. It changes when the queues or the records of their
/// replicas change, and is empty if no queue can be recovered.
std::string plan_token(std::span<const std::pair<metadata::QueueUid, Choice>> plan);

}  // namespace warren::server
