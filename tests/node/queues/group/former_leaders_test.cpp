// The former leader of a queue and the cause of its fall, from the views of several nodes.

#include "node/queues/group/former_leaders.h"

#include <gtest/gtest.h>

#include <array>
#include <set>

#include "tests/node/queues/queue/standalone_host.h"

namespace warren::broker {
namespace {

class FormerLeadersTest : public testing::Test {
 protected:
  static constexpr std::uint64_t kFormer = 2, kThird = 3;
  struct View : WithoutPeers<ClusterView> {
    Millis dead_for_ms(std::uint64_t member) const override {
      return member == kFormer ? silent_ms : 0;
    }
    bool is_stopping(std::uint64_t) const override { return stops; }
    bool is_unlinked(std::uint64_t) const override { return is_broken; }
    Millis silent_ms{0};
    bool stops{false}, is_broken{false};
  };

  FormerLeadersTest() {
    def_.uid = 7;
    def_.replicas = std::vector<std::uint64_t>{1, kFormer, kThird};
    pass(60'000);
  }
  /// Ends with a look at the connected members.
  void pass(Millis span) {
    clock_.advance(span);
    leaders_.watch(std::array{kFormer, kThird});
  }
  FormerLeader elected_after(Millis pause_ms) {
    return leaders_.conclude(def_, {.member = kFormer, .term = 4, .pause_ms = pause_ms});
  }

  ManualClock clock_;
  View view_;
  metadata::QueueDef def_;
  FormerLeaders leaders_{view_, clock_};
};

TEST_F(FormerLeadersTest, ALeaderThatIsBackBeforeTheElectionHasStillDied) {
  leaders_.on_session_lost(kFormer);
  pass(30'000);
  view_.silent_ms = 400;  // Its start keeps it busy.
  pass(400);
  view_.silent_ms = 0;
  pass(100);
  EXPECT_EQ(elected_after(30'500).cause, FailoverCause::died);
}

TEST_F(FormerLeadersTest, ALeaderWhoseConnectionBrokeHasDiedBeforeThePipesSaySo) {
  view_.silent_ms = 20;
  view_.is_broken = true;
  EXPECT_EQ(elected_after(10).cause, FailoverCause::died);
}

TEST_F(FormerLeadersTest, ThePauseOfASilentLeaderBeginsWithItsSilence) {
  view_.silent_ms = 400;
  pass(400);
  pass(20'000);
  leaders_.on_session_lost(kFormer);
  view_.silent_ms = 0;
  pass(1'000);
  const FormerLeader former = elected_after(10);
  EXPECT_EQ(former.cause, FailoverCause::silent);
  EXPECT_EQ(former.pause_ms, 21'400);
}

TEST_F(FormerLeadersTest, AnHeirReportsAMoveAlsoIfTheFormerLeaderHasGoneSince) {
  leaders_.on_session_lost(kFormer);
  leaders_.note_inherited(def_.uid);
  EXPECT_EQ(elected_after(10).cause, FailoverCause::moved);
}

TEST_F(FormerLeadersTest, AnAnnouncedStopIsNoDeathButTheNextEndIs) {
  view_.stops = true;
  pass(50);
  view_.stops = false;
  leaders_.on_session_lost(kFormer);
  EXPECT_EQ(elected_after(0).cause, FailoverCause::moved);
  pass(1'000);
  pass(1'000);
  leaders_.on_session_lost(kFormer);
  EXPECT_EQ(elected_after(0).cause, FailoverCause::died);
}

TEST_F(FormerLeadersTest, ALeaderWithoutARecentAbsenceWasDeposed) {
  leaders_.on_session_lost(kFormer);
  pass(100);
  pass(60'000);
  EXPECT_EQ(elected_after(500).cause, FailoverCause::deposed);
}

TEST_F(FormerLeadersTest, ANodeThatHasJustStartedTakesTheViewOfTheLatestTerm) {
  leaders_.hear(def_.uid, kThird, {kFormer, 4, FailoverCause::died, 9'000});
  leaders_.hear(def_.uid, 4, {kThird, 3, FailoverCause::silent, 50'000});
  pass(20);
  const FormerLeader former = leaders_.conclude(def_, {});
  EXPECT_EQ(former.member, kFormer);
  EXPECT_EQ(former.cause, FailoverCause::died);
  EXPECT_EQ(former.pause_ms, 9'020);
  EXPECT_EQ(leaders_.conclude(def_, {}).member, 0U);
}

TEST_F(FormerLeadersTest, ALeaderThatReportsItsOwnFallHasNotDied) {
  leaders_.on_session_lost(kFormer);
  leaders_.hear(def_.uid, kFormer, {kFormer, 4, FailoverCause::deposed, 9'000});
  EXPECT_EQ(elected_after(0).cause, FailoverCause::deposed);
}

}  // namespace
}  // namespace warren::broker
