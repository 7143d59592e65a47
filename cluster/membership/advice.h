#pragma once
// The advice for an operator when the metadata has no majority. The tools, the log and the
// management page all take their advice from here, so that each advised command works on the node
// for which it is advised. Pure.

#include <string>

namespace warren::membership {

/// The state of the node that gives the advice.
struct Situation {
  std::string self_name;
  bool ram{false};
  bool has_metadata{true};      ///< a disc node has it stored, a RAM node has it in memory
  bool serves{false};           ///< its broker runs; otherwise it is stopped or waits at its start
  bool may_go_on_alone{false};  ///< see survivor.h
  std::string other_disc_node{};  ///< one that answers; empty when none is known to
};

/// The commands that go on without the missing disc nodes, as a clause that begins with "only if".
std::string way_out(const Situation& situation);

}  // namespace warren::membership
