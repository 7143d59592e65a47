// The gate of the queues' mutants: bugs of copies and of what clients are told, over the shipped
// core.
#include "tests/simulation/gate/hunt.h"

namespace warren::simulation {
namespace {

constexpr Mutant queue_mutant(int number, const char* what) {
  return {number, what, {.scene = Scene::queues}};
}

constexpr Mutant witness_mutant(int number, const char* what) {
  return {number, what, {.scene = Scene::witness, .chaos_ms = 10'000}};
}

constexpr Mutant kMutants[] = {
    queue_mutant(20, "what is published again after a change of leader is taken twice"),
    queue_mutant(21, "a queue gets the uid of a deleted one, and what was settled there"),
    queue_mutant(61, "a message is confirmed before the group has it"),
    queue_mutant(62, "a message is delivered before the group has it"),
    queue_mutant(63, "a new leader forgets what may have been delivered"),
    {64, "a follower checkpoints an empty stream as a queue", {.scene = Scene::mixed_queues}},
    {65,
     "a follower that may have lost its vote goes on alone",
     {.scene = Scene::lone_survivor, .chaos_ms = 5'000}},
    {66,
     "a group with one voter confirms without its second copy",
     {.scene = Scene::lone_survivor, .chaos_ms = 5'000}},
    {67,
     "a copy that dropped a removal is not outvoted",
     {.scene = Scene::flipped_bits, .chaos_ms = 1'000}},
    witness_mutant(100, "a data node goes on alone without the record"),
    witness_mutant(101, "a node that is out of sync records the other one as out"),
    witness_mutant(102, "a node is recorded as in sync before it has caught up"),
    witness_mutant(103, "a node goes on alone under a record that it has asked to remove"),
    witness_mutant(104, "an orderly stop takes a vote away without the record"),
};

TEST(QueueMutantGate, EveryCataloguedBugIsNoticed) { expect_noticed(kMutants); }

}  // namespace
}  // namespace warren::simulation
