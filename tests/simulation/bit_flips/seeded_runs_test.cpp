// Seeded runs flip bits among crashes and cuts, and no message with a good copy may be lost.

#include <gtest/gtest.h>

#include "cluster/raft/mutant.h"
#include "tests/simulation/bit_flips/rotting_cluster.h"
#include "tests/support/seeds.h"

namespace warren::bit_flips {
namespace {

/// Each entry is hit on one node at most, so that it has a good copy. Only one node, the victim,
/// gets damage that may cost it its log.
void flip_a_bit(RottingCluster& cluster, int victim, std::set<Index>& hit) {
  const int n = static_cast<int>(cluster.random.between(1, 3));
  const replica::GroupRecord record = cluster.record(n);
  const std::vector<Index> messages = cluster.messages();
  if (messages.empty()) return;
  const Index index = cluster.random.below(2) == 0 ? messages[cluster.random.below(messages.size())]
                                                   : record.base.index + cluster.random.below(32);
  if (n == victim && cluster.random.below(2) == 0) {
    cluster.rot_rows(n);
  } else if ((n == victim || index <= record.base.index) && !hit.contains(index)) {
    if (cluster.rot_entry(n, index)) hit.insert(index);
  }
  if (cluster.random.below(2) == 0) cluster.host(n).store.start();
}

std::string run_with_bit_flips(std::uint64_t seed) {
  RottingCluster cluster(3, seed);
  Prng& random = cluster.random;
  const int victim = static_cast<int>(random.between(1, 3));
  cluster.loss_percent = random.below(2) * 5;
  std::set<Index> hit;
  std::uint64_t rebuilds = 0;
  for (int step = 0; step < 600 && cluster.truth.violation.empty(); ++step) {
    const std::uint64_t what = random.below(100);
    const std::vector<Index> messages = cluster.messages();
    if (what < 35) {
      cluster.propose("message " + std::to_string(step));
    } else if (what < 55 && !messages.empty()) {
      cluster.propose("-" + std::to_string(messages[random.below(messages.size())]));
    } else if (what < 65) {
      flip_a_bit(cluster, victim, hit);
    } else if (what < 67) {
      cluster.start(static_cast<int>(random.between(1, 3)));
    } else if (what < 69) {
      cluster.isolated = static_cast<int>(random.below(4));
    }
    cluster.run(40);
    for (int n = 1; n <= 3; ++n) cluster.truth.violate(cluster.wrong_stored_term(n));
    // The worst moment to lose the leader is just after a copy has given its log up.
    const std::uint64_t now = cluster.host(victim).repair->counts().copies_rebuilt;
    if (now > std::exchange(rebuilds, now) && random.below(2) == 0)
      cluster.isolated = cluster.leader();
  }
  cluster.isolated = 0;
  cluster.loss_percent = 0;
  for (int n = 1; n <= 3; ++n) cluster.start(n);
  cluster.run(6'000);
  for (int n = 1; n <= 3; ++n) cluster.host(n).store.start();
  cluster.run(12'000);
  return cluster.verdict();
}

constexpr std::uint64_t kSeeds = 40;

TEST(BitFlipRuns, NoMessageIsLostWhileOneGoodCopyExists) {
  for (const std::uint64_t seed : test_seeds(kSeeds))
    EXPECT_EQ(run_with_bit_flips(seed), "") << "seed " << seed;
}

TEST(BitFlipRuns, TheMutantThatVotesForLostEntriesIsNoticed) {
  raft::active_mutant = 90;
  std::string verdict;
  for (std::uint64_t seed = 1; seed <= kSeeds && verdict.empty(); ++seed)
    verdict = run_with_bit_flips(seed);
  raft::active_mutant = 0;
  EXPECT_NE(verdict, "");
}

}  // namespace
}  // namespace warren::bit_flips
