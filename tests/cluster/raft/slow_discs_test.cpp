// Syncs that take longer than an election's timeout.
#include <algorithm>
#include <vector>

#include "lab.h"

namespace warren::raft::testing {
namespace {

/// Syncs like the committer: one sync at a time, of the writes that gathered during the previous
/// one. With `busy`, other groups keep the disc from ever being idle.
class SlowLab : public Lab {
 public:
  SlowLab(std::vector<Millis> sync_ms, bool busy, Millis shift = 0)
      : Lab(static_cast<int>(sync_ms.size())), busy_(busy) {
    now += shift;
    for (auto& [id, member] : members) boot(member);  // with other timeouts
    elect(1);
    for (auto& [id, member] : members) {
      const Millis each = sync_ms[id - 1];
      member.disc_holds = each != 0;
      discs_.push_back({each, now + (each * static_cast<Millis>(id) + shift) % (each + 1), 0});
    }
  }

  void pass(Millis ms) {
    for (const Millis end = now + ms; now < end; run(10))
      for (auto& [id, member] : members) sync(member, discs_[id - 1]);
  }

  /// Returns how long the others had no effective leader, or `limit`.
  Millis lose_leader(Millis limit) {
    isolate(1);
    for (auto& [id, member] : members)
      member.core->peer_suspected(NodeId(1), 10 * ((now + static_cast<Millis>(id)) % 3), now);
    const Millis begin = now;
    while (now < begin + limit && !has_next_leader()) pass(10);
    return now - begin;
  }

 private:
  struct Disc {
    Millis sync_ms, ends;
    std::size_t writes;
  };

  void sync(Member& member, Disc& disc) {
    if (!member.disc_holds || now < disc.ends) return;
    for (; disc.writes > 0; --disc.writes) sync_one(member);
    collect(member);
    disc.writes = member.unwritten.size();
    if (busy_ || disc.writes != 0) disc.ends = now + disc.sync_ms;
  }

  bool has_next_leader() const {
    return std::ranges::any_of(members, [](const auto& member) {
      return member.first != 1 && member.second.core->effective();
    });
  }

  const bool busy_;
  std::vector<Disc> discs_;
};

/// An election is three syncs in a row, each perhaps behind another. A split vote may come first.
TEST(SlowDiscsTest, AMajorityElectsHoweverSlowItsDiscsAre) {
  for (const Millis ms : {200, 450, 900, 1'900, 5'000}) {
    const std::vector<std::vector<Millis>> clusters{
        {0, ms, ms}, {0, 0, ms}, {0, ms, ms / 2}, {0, ms, ms, ms, ms}, {0, 0, 0, ms, ms}};
    const Millis limit = 25 * ms + 3'000;
    for (const auto& discs : clusters)
      for (Millis shift = 0; shift < 200; shift += 17)
        for (const bool busy : {false, true})
          EXPECT_LT(SlowLab(discs, busy, shift).lose_leader(limit), limit)
              << ::testing::PrintToString(discs) << " busy " << busy << " shift " << shift;
  }
}

TEST(SlowDiscsTest, ACandidateWinsWithAVoteThatComesAfterItsTimeout) {
  Lab lab(3);
  lab.isolate(3);
  lab.at(2).disc_holds = true;
  lab.core(1).stand();
  lab.settle();
  const Term term = lab.core(1).term();
  lab.run(5'000);
  lab.at(2).disc_holds = false;
  lab.settle();
  EXPECT_EQ(lab.core(1).role(), Role::leader);
  EXPECT_EQ(lab.core(1).term(), term);
}

TEST(SlowDiscsTest, ACandidateWhoseDiscStandsStillKeepsNobodyWaiting) {
  Lab lab(3);
  lab.at(1).disc_holds = true;
  lab.core(1).stand();
  lab.run(5'000);
  EXPECT_TRUE(lab.core(2).effective() || lab.core(3).effective());
}

TEST(SlowDiscsTest, AVoterWhoseDiscStandsStillKeepsNobodyWaiting) {
  SlowLab lab({0, 0, 0, 0, 1'000'000}, false);
  EXPECT_LT(lab.lose_leader(3'000), 3'000);
}

TEST(SlowDiscsTest, ALeaderStaysWhileItsFollowersWaitForTheirDiscs) {
  SlowLab lab({0, 3'000, 3'000}, false);
  const Term term = lab.core(1).term();
  const auto index = lab.propose(1, "slow");
  ASSERT_TRUE(index);
  lab.pass(2'500);
  EXPECT_TRUE(lab.core(1).lease_valid(lab.now));
  EXPECT_LT(lab.core(1).commit_index(), *index) << "no follower has it on disc";
  EXPECT_EQ(lab.core(1).progress(NodeId(2))->inflight_count(), 0U) << "it was sent again";
  lab.pass(4'000);
  EXPECT_EQ(lab.core(1).term(), term);
  EXPECT_EQ(lab.core(1).commit_index(), *index);
}

TEST(SlowDiscsTest, AFollowerWhoseDiscStandsStillKeepsNoLeader) {
  SlowLab lab({0, 1'000'000, 0}, false);
  lab.isolate(3);
  ASSERT_TRUE(lab.propose(1, "never committed"));
  lab.core(2).step_down(1'000'000);
  lab.pass(3'000);
  EXPECT_NE(lab.core(1).role(), Role::leader);
}

TEST(SlowDiscsTest, AHandOverWaitsForTheSyncsOfTheHeir) {
  SlowLab lab({700, 700, 700}, true);
  lab.at(1).liveness.disc = 700;
  ASSERT_TRUE(lab.propose(1, "last"));
  ASSERT_TRUE(lab.core(1).transfer(NodeId(3)));
  for (Millis passed = 0; passed < 8'000; passed += 50) {
    lab.pass(50);
    ASSERT_FALSE(lab.propose(1, "would leave the heir behind")) << passed;
  }
  EXPECT_TRUE(lab.core(3).effective());
}

}  // namespace
}  // namespace warren::raft::testing
