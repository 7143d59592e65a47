#include "node/queues/logs/copy_audit.h"

#include <algorithm>
#include <map>

#include "cluster/raft/mutant.h"

namespace warren::queue_logs {

std::vector<StateDigest> digests_of(const raft::Core& core, CopyMachine& machine) {
  std::vector<StateDigest> out;
  const raft::Index applied = core.applied_index();
  if (const auto term = core.log().term(applied); term && applied != 0 && !machine.unfinished())
    out.push_back({applied, *term, machine.digest()});
  for (const StateDigest& mark : machine.marks())
    if (mark.index != 0 && (out.empty() || mark.index < out.back().index)) out.push_back(mark);
  return out;
}

CopyVerdict judge_copy(const std::vector<StateDigest>& own,
                       const std::vector<std::vector<StateDigest>>& others, std::size_t copies) {
  CopyVerdict verdict = CopyVerdict::unknown;
  // The newest digest is compared first. An older one decides only if too few replicas have the
  // newer one.
  for (const StateDigest& mine : own) {
    std::map<std::uint64_t, std::size_t> votes{{mine.value, 1}};
    std::size_t compared = 0;
    for (const std::vector<StateDigest>& theirs : others) {
      const auto same_entry = std::ranges::find_if(theirs, [&](const StateDigest& digest) {
        return digest.index == mine.index && digest.term == mine.term;
      });
      if (same_entry == theirs.end()) continue;
      ++votes[same_entry->value];
      ++compared;
    }
    if (compared == 0) continue;
    for (const auto& [value, count] : votes) {
      if (2 * count <= copies) continue;
      if (value != mine.value && !WARREN_MUTANT(67)) return CopyVerdict::outvoted;
      return verdict == CopyVerdict::undecided ? verdict : CopyVerdict::agrees;
    }
    if (verdict != CopyVerdict::undecided)
      verdict = votes.size() > 1 ? CopyVerdict::undecided : CopyVerdict::agrees;
  }
  return verdict;
}

}  // namespace warren::queue_logs
