#pragma once
// The advice for an operator when the metadata or a queue has no majority. The tools, the log and
// the management page all take their advice from here, so that each advised command works on the
// node for which it is advised. Pure.

#include <string>
#include <vector>

namespace warren::membership {

/// The state of the node that gives the advice.
struct Situation {
  std::string self_name;
  bool ram{false};
  bool has_metadata{true};      ///< a disc node has it stored, a RAM node has it in memory
  bool serves{false};           ///< its broker runs; otherwise it is stopped or waits at its start
  bool may_go_on_alone{false};  ///< see survivor.h
  std::string other_disc_node{};  ///< a disc node that responds; empty if none is known
  bool has_majority{false};       ///< whether the metadata group has a majority
};

/// The situation of a node on which a membership change has just succeeded.
inline const Situation kWithMajority{"", false, true, true, false, "", true};

/// The commands that let the cluster continue without the missing disc nodes, as a clause that
/// begins with "only if".
std::string way_out(const Situation& situation);

/// Returns the commands that bring back queues whose leader is missing. `lost` lists the members
/// that hold the missing copies, and is empty if they have already left the cluster.
/// `copies_remain` says that another node has a copy. If the metadata group has no majority, the
/// result is way_out(), because no other command would work.
std::string way_out_for_queues(const Situation& situation, const std::vector<std::string>& lost,
                               bool copies_remain = true);

}  // namespace warren::membership
