// The expiry of sessions while wall clocks are wrong and nodes restart. Node 1 leads.
#include "tests/node/protocols/mqtt_state/state_fixture.h"

namespace warren::broker::mqtt_state {
namespace {

constexpr Millis kMonthMs = Millis{30} * 86'400'000;

class SessionExpiryTest : public StateCluster {
 protected:
  void restart_with_shift(MemberId id, Millis shift_ms) {
    crash(id);
    node(id).env->clock.jump_wall(shift_ms);
    start(id);
  }
  void leave(MemberId id, Connect wish) {
    connect(id, std::move(wish)).reset();
    settle();
  }
  void pass_hours(int hours) {
    for (; hours > 0; --hours) {
      for (Node& each : nodes_) each.env->clock.advance(3'597'000);
      run(3'000);  // A late tick holds all changes for a moment.
    }
  }
  void expect_end_after(Millis ms) {
    run(ms - 500);
    EXPECT_EQ(entries(), 1);
    run(2'000);
    EXPECT_EQ(entries(), 0);
  }
};

TEST_F(SessionExpiryTest, ASessionEndsOnTimeWhicheverNodeHasStartedWithAWrongClock) {
  for (const MemberId id : {1, 2})
    for (const Millis shift_ms : {kMonthMs, -kMonthMs}) {
      SCOPED_TRACE(::testing::Message() << "node " << id << " is ahead by " << shift_ms);
      restart_with_shift(id, shift_ms);
      leave(2, persistent("a", 100));
      expect_end_after(100'000);
      restart_with_shift(id, -shift_ms);
    }
}

TEST_F(SessionExpiryTest, AClientResumesItsSessionOnANodeThatHasBeenAheadForDays) {
  node(3).env->clock.jump_wall(kMonthMs);
  run(1'000);
  for (Node& each : nodes_) each.env->clock.advance(kMonthMs / 10);
  run(5'000);
  leave(2, persistent("a", 100));
  run(90'000);
  EXPECT_TRUE(present(connect(3, persistent("a"))));
}

TEST_F(SessionExpiryTest, ARestartOfAllNodesBeginsTheIntervalAgainWithOneChange) {
  leave(2, persistent("a", 200));
  run(50'000);
  for (const MemberId id : {1, 2, 3}) crash(id);
  for (Node& each : nodes_) each.env->clock.jump_wall(kMonthMs);
  for (const MemberId id : {1, 2, 3}) start(id);
  const std::size_t commands = history_.size();
  run(150'000);
  EXPECT_EQ(history_.size(), commands + 1);
  expect_end_after(50'000);
}

TEST_F(SessionExpiryTest, ASessionExpiresWithFewChangesAlthoughAllNodesRestartEveryWeek) {
  leave(2, persistent("a", 14 * 86'400));
  const std::size_t commands = history_.size();
  for (const int hours : {7 * 24, 7 * 24 - 1}) {
    pass_hours(hours);
    for (const MemberId id : {1, 2, 3}) restart_with_shift(id, 0);
    run(1'000);
  }
  EXPECT_EQ(entries(), 1);
  EXPECT_LE(history_.size(), commands + 28);
  pass_hours(26);
  EXPECT_EQ(entries(), 0);
}

TEST_F(SessionExpiryTest, ANodeThatDoesNotLeadKnowsThatASessionHasExpired) {
  leave(2, persistent("a", 20));
  run(15'000);
  restart_with_shift(1, 0);
  run(10'000);
  EXPECT_FALSE(present(connect(3, persistent("a"))));
}

TEST_F(SessionExpiryTest, AShortConnectionBeginsTheIntervalAgainAndADelayedWillDoesNot) {
  leave(2, persistent("a", 20));
  run(15'000);
  leave(2, with_will(persistent("a", 20), "gone", 10));
  expect_end_after(20'000);
  EXPECT_EQ(published(), Bodies{"gone"});
}

TEST_F(SessionExpiryTest, ThousandsOfSessionsEndOnTimeWhileTheLeadersClockJumps) {
  constexpr int kSessions = 3'000;
  Change stored{"/"};
  for (std::uint64_t n = 1; n <= kSessions; ++n)
    stored.put.push_back({.key = session_key(std::to_string(n)),
                          .revision = n,
                          .due_ms = 1,
                          .value = encode(SessionRecord{.expiry_s = 5, .ends_ms = 1})});
  everywhere(stored);
  run(2'000);
  node(1).env->clock.jump_wall(kMonthMs);
  run(2'500);
  EXPECT_EQ(entries(), kSessions);
  run(4'000);
  EXPECT_EQ(entries(), 0);
}

TEST(OfflineTimersTest, ATimerThatARoundHasNotReadIsDropped) {
  ManualClock clock;
  OfflineTimers timers(clock);
  for (const std::uint64_t revision : {1, 2, 3}) timers.read(revision);
  EXPECT_FALSE(timers.drop_unread(1));
  clock.advance(7);
  timers.read(2);
  EXPECT_TRUE(timers.drop_unread(1));
  EXPECT_FALSE(timers.drop_unread(1));
  EXPECT_EQ(timers.read(2), 7);
  EXPECT_EQ(timers.read(3), 0);
}

}  // namespace
}  // namespace warren::broker::mqtt_state
