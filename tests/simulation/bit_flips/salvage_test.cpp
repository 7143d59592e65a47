// A group whose newest copies are closed goes on from the best of them.
#include <gtest/gtest.h>

#include <vector>

#include "cluster/replica/copy_salvage.h"
#include "tests/simulation/bit_flips/fixture.h"

namespace warren::bit_flips {
namespace {

class Salvage : public BitFlips {
 protected:
  replica::CopySalvage on(int n) { return replica::CopySalvage(*cluster.host(n).repair); }
  std::vector<replica::CopyRemains> survey() {
    return {on(1).remains(kGroup), on(2).remains(kGroup), on(3).remains(kGroup)};
  }
  void restart_and_wait() {
    restart_all();
    cluster.run(replica::kRepairPatienceMs);
  }
  /// Returns the surviving node.
  int give_up_the_others() {
    const auto copies = survey();
    const std::size_t survivor = replica::plan_salvage(copies).value().survivor;
    for (std::size_t at = 0; at < copies.size(); ++at) {
      if (at == survivor) continue;
      EXPECT_TRUE(on(static_cast<int>(at) + 1).give_up(kGroup, copies[at], copies[survivor].end));
    }
    cluster.run(100);
    return static_cast<int>(survivor) + 1;
  }
};

TEST_F(Salvage, ThreeClosedCopiesLoseOnlyTheEntryThatNoneCanReadEvenAfterAnInterruption) {
  const Index lost = message(3);
  for (int n = 1; n <= 3; ++n) ASSERT_TRUE(cluster.rot_entry(n, lost));
  ASSERT_TRUE(cluster.rot_entry(1, message(5)));
  restart_and_wait();
  ASSERT_EQ(cluster.leader(), 0);
  const int survivor = give_up_the_others();
  restart_and_wait();
  ASSERT_EQ(cluster.leader(), 0);
  ASSERT_EQ(give_up_the_others(), survivor);
  ASSERT_EQ(on(survivor).remains(kGroup).holes, std::vector{lost});
  cluster.truth.commands.erase(lost);
  ASSERT_TRUE(cluster.host(survivor).repair->replace(kGroup, {{lost, "-0"}}));
  cluster.run(5'000);
  publish(1);
  cluster.checkpoint();
  restart_all();
  EXPECT_EQ(cluster.verdict(), "");
  EXPECT_EQ(cluster.messages().size(), 10U);
}

TEST_F(Salvage, ALaggingCopySurvivesWhenTheNewerOnesHaveNoCheckpoint) {
  const int lagging = follower();
  const Index end = cluster.core(lagging)->log().last_index();
  cluster.crash(lagging);
  publish(2);
  cluster.checkpoint();
  for (int n = 1; n <= 3; ++n) ASSERT_TRUE(n == lagging || cluster.rot_rows(n));
  restart_and_wait();
  ASSERT_EQ(cluster.leader(), 0);
  EXPECT_EQ(replica::plan_salvage(survey()).value().lost_tail, 2U);
  std::erase_if(cluster.truth.commands, [end](const auto& entry) { return entry.first > end; });
  ASSERT_EQ(give_up_the_others(), lagging);
  cluster.run(5'000);
  publish(1);
  EXPECT_EQ(cluster.verdict(), "");
  EXPECT_EQ(cluster.messages().size(), 11U);
}

TEST(SalvagePlans, AShorterLogOfALaterTermCountsAsALoss) {
  const std::vector<replica::CopyRemains> copies{{{5, 90}, 90, {}, false, true},
                                                 {{4, 100}, 100, {}}};
  EXPECT_EQ(replica::plan_salvage(copies).value().lost_tail, 1U);
}

TEST_F(Salvage, NoCopyIsGivenUpWhileARepairCanSucceed) {
  EXPECT_EQ(replica::plan_salvage(survey()).error().code, Errc::not_found);
  const int hit = follower();
  ASSERT_TRUE(cluster.rot_entry(hit, message(3)));
  cluster.start(hit);
  EXPECT_EQ(replica::plan_salvage(survey()).error().code, Errc::unavailable);
  EXPECT_FALSE(on(hit).give_up(kGroup, on(hit).remains(kGroup), {}));
}

}  // namespace
}  // namespace warren::bit_flips
