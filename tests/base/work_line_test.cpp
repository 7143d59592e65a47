// The order in which waiting work gets the budget of the turns.
#include "base/turn/work_line.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "base/turn/sliced_walk.h"

namespace warren {
namespace {

class WorkLineTest : public ::testing::Test {
 protected:
  void add_endless_lane(WorkLane lane, WorkUnits cost) {
    spent[lane] = 0;
    line.serve(lane, [this, lane, cost] {
      line.budget().pay(cost);
      spent[lane] += cost;
      return true;
    });
    line.wake(lane);
  }
  void run_wanted_turns(int most) {
    for (; most > 0 && std::exchange(is_turn_wanted, false); --most) line.run_turn();
  }

  bool is_turn_wanted{false};
  WorkLine line{[this] { is_turn_wanted = true; }};
  std::map<WorkLane, WorkUnits> spent;
};

TEST_F(WorkLineTest, ASmallLoadIsDoneInOneTurnInTheOrderOfTheLanes) {
  std::string order;
  line.serve(WorkLane::flushes, [&] { return (order += 'f').empty(); });
  line.serve(WorkLane::pumps, [&] { return (order += 'p').size() < 3; });
  line.wake(WorkLane::flushes);
  line.wake(WorkLane::pumps);
  line.run_turn();
  EXPECT_EQ(order, "pppf");
  EXPECT_FALSE(line.is_behind());
}

TEST_F(WorkLineTest, BusyLanesGetEqualSharesWhateverTheirJobsCost) {
  add_endless_lane(WorkLane::timers, 3 * kSliceOfWork);
  add_endless_lane(WorkLane::long_pumps, kSliceOfWork);
  for (const WorkLane lane : {WorkLane::fan_outs, WorkLane::pumps, WorkLane::flushes})
    add_endless_lane(lane, kSliceOfWork / 20);
  run_wanted_turns(200);
  ASSERT_GE(line.budget().spent(), 200 * WorkLine::kTurn);
  for (const auto& [lane, units] : spent) EXPECT_GE(units * 100 / line.budget().spent(), 19);
  EXPECT_LE(line.longest_turn(), WorkLine::kTurn + 4 * kSliceOfWork);
}

TEST_F(WorkLineTest, ATurnEndsEvenIfItsJobsPayNothing) {
  add_endless_lane(WorkLane::pumps, 0);
  run_wanted_turns(1);
  EXPECT_TRUE(line.is_behind());
  EXPECT_TRUE(is_turn_wanted);
}

TEST_F(WorkLineTest, ATaskRunsOnceInATurnUntilItIsDone) {
  int calls = 0;
  line.add([&] { return ++calls < 3; });
  run_wanted_turns(1);
  EXPECT_EQ(calls, 1);
  run_wanted_turns(10);
  EXPECT_EQ(calls, 3);
  EXPECT_FALSE(is_turn_wanted);
}

TEST_F(WorkLineTest, StartsDuringAWalkCauseOneMoreWalkOverTheRemainingEntries) {
  std::map<int, int> entries{{1, 1}, {2, 2}, {3, 3}, {4, 4}};
  std::string seen;
  SlicedWalk<std::map<int, int>> walk(line, entries, kSliceOfWork / 2,
                                      [&](int entry) { seen += std::to_string(entry); });
  line.budget().grant(kSliceOfWork);
  for (int n = 0; n < 3; ++n) walk.start();
  EXPECT_EQ(seen, "12");
  entries.erase(2);
  run_wanted_turns(10);
  EXPECT_EQ(seen, "1234134");
  EXPECT_FALSE(walk.is_walking());
}

}  // namespace
}  // namespace warren
