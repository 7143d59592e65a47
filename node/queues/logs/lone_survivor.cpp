#include "node/queues/logs/lone_survivor.h"

#include "cluster/raft/mutant.h"
#include "node/queues/logs/group_members.h"

namespace warren::queue_logs {

bool may_have_lost_its_vote(const metadata::QueueDef& def, const raft::Core& copy,
                            bool has_rested) {
  if (WARREN_MUTANT(65)) return false;
  // If this copy led last, the other voter cannot have become leader since, because it would have
  // needed this copy's vote.
  const bool led_last = copy.vote() == copy.self() && copy.log().last_term() == copy.term();
  return !led_last && (has_rested || has_one_vote(def) || !def.has_copy(copy.self().value));
}

}  // namespace warren::queue_logs
