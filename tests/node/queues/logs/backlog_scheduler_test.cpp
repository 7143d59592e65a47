// The queues of a node take turns at logging their transient backlogs.
#include "node/queues/logs/backlog_scheduler.h"

#include <gtest/gtest.h>

#include <array>

namespace warren::queue_logs {
namespace {

class BacklogSchedulerTest : public ::testing::Test {
 protected:
  using Obstacle = BacklogScheduler::Obstacle;
  struct Backlog final : broker::BacklogSource {
    bool has_unlogged_backlog() const override { return slices != 0; }
    void log_backlog(broker::BacklogAllowance& allowance) override {
      --slices;
      allowance.bytes = 0;
    }
    std::uint64_t unwritten_messages() const override { return slices * 10 + !is_committed; }
    int slices{3};
    bool is_committed{false};
  };

  std::array<std::shared_ptr<Backlog>, 2> queues{std::make_shared<Backlog>(),
                                                 std::make_shared<Backlog>()};
  bool is_shared{true}, is_stopping{false};
  Obstacle obstacle{Obstacle::none};
  int finished{0};
  NullLogger log;
  BacklogScheduler scheduler{{log, [this](metadata::QueueUid uid) { return queues.at(uid); },
                              [this](metadata::QueueUid) { return is_shared; },
                              [this] { return is_stopping; }, [this] { return obstacle; },
                              [this](metadata::QueueUid) { ++finished; }, [] {}}};
};

TEST_F(BacklogSchedulerTest, AnOnlyCopyLogsNothing) {
  is_shared = false;
  scheduler.look_at(0);
  scheduler.turn(0);
  EXPECT_EQ(queues[0]->slices, 3);
}

TEST_F(BacklogSchedulerTest, AShortBacklogDoesNotWaitForALongOne) {
  queues[1]->slices = 100;
  scheduler.look_at(0);
  scheduler.look_at(1);
  for (int turn = 0; turn < 6; ++turn) scheduler.turn(0);
  EXPECT_EQ(queues[1]->slices, 97);
  EXPECT_EQ(scheduler.state_of(0), UnloggedBacklog::none);
  EXPECT_EQ(finished, 1);
}

TEST_F(BacklogSchedulerTest, ABusyNodeLogsOneSliceForEachTick) {
  scheduler.look_at(0);
  scheduler.tick();
  for (int turn = 0; turn < 3; ++turn) scheduler.turn(64 << 20);
  EXPECT_EQ(queues[0]->slices, 2);
}

TEST_F(BacklogSchedulerTest, NothingIsLoggedDuringADiscAlarm) {
  scheduler.look_at(0);
  for (const Obstacle each : {Obstacle::disc_alarm, Obstacle::none}) {
    obstacle = each;
    scheduler.tick();
    scheduler.turn(0);
    EXPECT_EQ(queues[0]->slices, each == Obstacle::none ? 2 : 3);
    EXPECT_EQ(scheduler.is_logging(), each == Obstacle::none);
  }
}

TEST_F(BacklogSchedulerTest, ABacklogIsOwedUntilItsLastRecordIsCommitted) {
  scheduler.look_at(0);
  scheduler.look_at(0);
  EXPECT_EQ(scheduler.unwritten_messages(Obstacle::none), 31U);
  obstacle = Obstacle::disc_alarm;
  EXPECT_EQ(scheduler.unwritten_messages(Obstacle::none), 0U);
  EXPECT_EQ(scheduler.unwritten_messages(Obstacle::disc_alarm), 31U);
  obstacle = Obstacle::none;
  for (const std::uint64_t left : {21, 11, 1}) {
    scheduler.turn(0);
    EXPECT_EQ(scheduler.unwritten_messages(Obstacle::none), left);
  }
  EXPECT_EQ(finished, 1);
  queues[0]->is_committed = true;
  EXPECT_EQ(scheduler.unwritten_messages(Obstacle::none), 0U);
}

TEST_F(BacklogSchedulerTest, AStopDoesNotWaitForTheEndOfADiscAlarm) {
  obstacle = Obstacle::disc_alarm;
  EXPECT_EQ(scheduler.state_of(0), UnloggedBacklog::paused);
  is_stopping = true;
  EXPECT_EQ(scheduler.state_of(0), UnloggedBacklog::immovable);
}

}  // namespace
}  // namespace warren::queue_logs
