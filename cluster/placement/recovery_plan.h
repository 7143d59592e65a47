#pragma once
// A queue whose group lost its majority for good: which of the copies that are left is to go on
// alone. Pure.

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

/// What a node says of its copy of a queue without a leader.
struct CopyReport {
  std::string node;
  raft::LogEnd end;
  raft::Index committed{0};
  std::uint64_t messages{0};  ///< among what it knows to be committed
  std::size_t voters{0};      ///< of the group; 0 = this copy never was sent anything
  std::size_t gone{0};        ///< members of the group that left the cluster
  bool lost{false};           ///< those that are left are no majority
};

struct Choice {
  const CopyReport* copy{nullptr};  ///< the one with the most; null when no copy has anything
  std::string obstacle;             ///< why it may not go on; empty when it may
};

/// `holders`: the nodes of the cluster that have a copy. One that says nothing may have more than
/// the others. Nothing when nothing is lost: one of them knows of a leader, or they are about to
/// agree on one.
std::optional<Choice> choose_copy(const std::vector<CopyReport>& copies,
                                  const std::vector<std::string>& holders,
                                  const std::set<std::string>& answered);

/// Stands for what is about to be done: other queues, or copies that have other records, have
/// another token. Empty when no queue can go on.
std::string plan_token(std::span<const std::pair<metadata::QueueUid, Choice>> plan);

}  // namespace warren::server
