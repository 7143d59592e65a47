// The gate of mutants: every catalogued bug of the consensus layer is switched on, and the simulator
// must notice. Each mutant runs in a process of its own: an assertion counts as noticed too.
#include "tests/simulation/gate/hunt.h"
#include "tests/simulation/gate/provocations.h"

namespace warren::simulation {
namespace {

constexpr Search kElections{.plot = Plot::elections, .chaos_ms = 3'000};
constexpr Search kSnapshots{.plot = Plot::snapshots};
constexpr Search kCatalogue{.plot = Plot::metadata};
constexpr Search kMembers{.scene = Scene::members};
constexpr Search kShippedStore{.store = StoreKind::disc};
constexpr Search kReplacedEntries{.plan = plan_replaced_entries, .chaos_ms = 8'000};
constexpr Search kSlowDiscs{
    .plot = Plot::snapshots, .plan = plan_kills_on_slow_discs, .chaos_ms = 10'000};
constexpr Search kLaggingCatalogues{.plot = Plot::metadata, .plan = plan_laggards, .chaos_ms = 10'000};
constexpr Search kPowerFailures{.store = StoreKind::disc, .plan = plan_power_failures, .chaos_ms = 6'000};
constexpr Search kLastVoter{
    .scene = Scene::members, .plan = plan_reset_of_last_voter, .chaos_ms = 3'000};
constexpr Search kUnseenMembers{
    .scene = Scene::members, .plan = plan_members_replaced_unseen, .chaos_ms = 4'000};

constexpr Mutant kMutants[] = {
    {1, "commits entries of former terms by counting", kElections},
    {2, "no entry at the start of a term"},
    {3, "commits past what was matched"},
    {4, "counts what is not durable"},
    {5, "votes before they are durable"},
    {6, "stands and votes with a snapshot still in flight", kSnapshots},
    {7, "a late write completion confirms new entries", kReplacedEntries},
    {8, "goes on after a failed write"},
    {9, "a pre-vote changes state"},
    {10, "membership survives the cut of its entry", kReplacedEntries},
    {11, "answers of removed members count"},
    {12, "a proposal of an old leadership is accepted"},
    {13, "a checkpoint claims more than was applied", kSlowDiscs},
    {14, "cached entries survive a cut"},
    {15, "skips an entry behind a snapshot"},
    {16, "a deposed leader answers reads"},
    {17, "a restart forgets synced writes"},
    {18, "an unreadable record is read as nothing"},
    {19, "a same-term step-down forgets the vote", kElections},
    {31, "a snapshot forgets which batches were carried out", kCatalogue},
    {32, "a batch's sequence is used again under a new leader", kCatalogue},
    {33, "a change is answered before all who serve have it", kCatalogue},
    {34, "a batch sent twice is carried out twice", kCatalogue},
    {35, "a change under way is said not to have happened", kCatalogue},
    {36, "a leader gives out a uid twice", kCatalogue},
    {37, "a snapshot leaves out bindings of queues declared anew", kLaggingCatalogues},
    {38, "a snapshot that hides a boot makes it fail", kCatalogue},
    {39, "a node that serves does not tell a new member", kCatalogue},
    {48, "a change is answered while an older grant is in use", kCatalogue},
    {49, "a node uses a grant before it has applied the voter's log", kCatalogue},
    {23, "a sync of the log syncs nothing", kShippedStore},
    {24, "the same, seen by the cluster alone", kShippedStore},
    {25, "a message body passes for a batch of the log", kPowerFailures},
    {41, "a node asks its way out of a cluster that its fellow has left", kMembers},
    {44, "a leader that leaves is cut off before the group goes on without it", kMembers},
    {45, "the last voter may leave", kLastVoter},
    {46, "a node that lags never learns of a new member that leads", kUnseenMembers},
    {47, "a RAM node gets a vote", kMembers},
    {22, "the floor runs ahead of the durable checkpoint"},
};

TEST(MutantGate, EveryCataloguedBugIsNoticed) { expect_noticed(kMutants); }

TEST(MutantGate, AFailingPlanShrinksAndStillFails) {
  raft::active_mutant = 4;
  for (std::uint64_t seed = 1; seed < 200; ++seed) {
    RunOptions options;
    options.seed = seed;
    options.plan = plan_for(seed, options.chaos_ms);
    RunResult result = run_once(options);
    if (!result.failed) continue;
    std::size_t before = options.plan.size();
    options.plan = shrink(options, result.violation.invariant, 40);
    EXPECT_LE(options.plan.size(), before);
    EXPECT_EQ(run_once(options).violation.invariant, result.violation.invariant);
    raft::active_mutant = 0;
    return;
  }
  raft::active_mutant = 0;
  FAIL() << "mutant 4 was not found";
}

}  // namespace
}  // namespace warren::simulation
