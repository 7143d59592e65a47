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
  std::string other_disc_node{};  ///< one that answers; empty when none is known to
  bool has_majority{false};       ///< of the metadata
};

/// Any node on which a change of the members has just succeeded.
inline const Situation kWithMajority{"", false, true, true, false, "", true};

/// The commands that go on without the missing disc nodes, as a clause that begins with "only if".
std::string way_out(const Situation& situation);

/// The commands that bring queues back whose leader is missing. `lost` are the members with the
/// missing copies; none when they have left the cluster already. `copies_remain`: another node has
/// a copy. Without a majority for the metadata this is way_out(), since nothing else would work.
std::string way_out_for_queues(const Situation& situation, const std::vector<std::string>& lost,
                               bool copies_remain = true);

}  // namespace warren::membership
