#include "node/net/long_turns.h"

#include <gtest/gtest.h>

#include <ctime>
#include <string>
#include <vector>

#include "node/net/loop.h"

namespace warren::server {
namespace {

class LongTurnsTest : public testing::Test {
 protected:
  LongTurnsTest() {
    turns_.on_hold([this](const LoopHold& hold) { holds_.push_back(hold); });
  }

  static std::int64_t read_cpu() {
    ++cpu_readings;
    return cpu_us;
  }
  static void compute(std::int64_t us) {
    now_us += us;
    cpu_us += us;
  }
  void handle(LoopWork work, std::int64_t busy_us, std::int64_t stalled_us = 0) {
    turns_.begin_handler(work);
    compute(busy_us);
    now_us += stalled_us;
    end_handler();
  }
  void end_handler() { is_end_posted_ |= turns_.end_handler(); }
  void idle(std::int64_t us) {
    if (std::exchange(is_end_posted_, false)) {
      turns_.begin_handler();
      turns_.end_turn();
      end_handler();
    }
    now_us += us;
  }

  static inline std::int64_t now_us = 0, cpu_us = 0, cpu_readings = 0;
  LongTurns turns_{{[] { return now_us; }, read_cpu}};
  std::vector<LoopHold> holds_;
  bool is_end_posted_{false};
};

TEST_F(LongTurnsTest, ALongHandlerIsReportedWithItsCause) {
  handle(LoopWork::clients, 500);
  handle(LoopWork::queues, 150'000);
  idle(0);
  ASSERT_EQ(holds_.size(), 1U);
  EXPECT_EQ(holds_[0].describe(),
            "the event loop was busy for 150 ms (150 ms of CPU time), mostly with 'queues'");
  EXPECT_EQ(turns_.busy_holds(), 1U);
  EXPECT_EQ(turns_.rows().at("queues").worst_us, 150'000);
}

TEST_F(LongTurnsTest, ShortHandlersThatAreReadyAtOnceAreOneTurn) {
  handle(LoopWork::peers, 3'000);
  for (int i = 0; i < 10'000; ++i) handle(LoopWork::clients, 20);
  idle(0);
  ASSERT_EQ(holds_.size(), 1U);
  EXPECT_EQ(holds_[0].cause, "clients");
  EXPECT_EQ(turns_.rows().at("clients").worst_us, 200'000);
}

TEST_F(LongTurnsTest, ALoopThatKeepsPollingIsNotHeldByAnyLoad) {
  for (int i = 0; i < 10'000; ++i) {
    handle(LoopWork::clients, 900);
    idle(5);
  }
  EXPECT_TRUE(holds_.empty());
  EXPECT_EQ(turns_.stalls().sum_s(), 0);
}

TEST_F(LongTurnsTest, AStalledHostIsNotTakenForWork) {
  for (int i = 0; i < 5; ++i) handle(LoopWork::clients, 700);
  handle(LoopWork::peers, 200, 300'000);
  idle(0);
  EXPECT_EQ(turns_.stalled_holds(), 1U);
  EXPECT_EQ(turns_.busy_holds(), 0U);
  EXPECT_EQ(turns_.rows().at("peers").worst_us, 200);
}

TEST_F(LongTurnsTest, OnlyALateTimerMakesAWaitAStall) {
  idle(500'000);
  handle(LoopWork::timers, 10);
  turns_.note_timer(now_us - 1'000);
  EXPECT_EQ(turns_.stalled_holds(), 0U);
  idle(900'000);
  handle(LoopWork::clients, 10);
  turns_.note_timer(now_us - 400'000);
  turns_.note_timer(now_us - 300'000);
  EXPECT_EQ(turns_.stalled_holds(), 1U);
}

TEST_F(LongTurnsTest, AHandlerThatNamesNothingIsMeasuredWithoutTheWaitBeforeIt) {
  idle(5'000'000);
  compute(120'000);
  end_handler();
  idle(0);
  ASSERT_EQ(holds_.size(), 1U);
  EXPECT_EQ(holds_[0].cause, "other");
  EXPECT_EQ(holds_[0].elapsed_us, 120'000);
}

TEST_F(LongTurnsTest, LoneMessagesRarelyReadTheCpuClockAndPostNothing) {
  cpu_readings = 0;
  for (int i = 0; i < 1'000; ++i) {
    idle(50'000);
    handle(LoopWork::clients, 20);
    ASSERT_FALSE(is_end_posted_);
  }
  EXPECT_LE(cpu_readings, 5);
}

TEST_F(LongTurnsTest, RepeatedHoldsAreAllCountedButReportedEveryTenSeconds) {
  for (int i = 0; i < 15; ++i) {
    handle(LoopWork::queues, 200'000);
    idle(800'000);
  }
  EXPECT_EQ(turns_.busy_holds(), 15U);
  EXPECT_EQ(holds_.size(), 2U);
}

TEST_F(LongTurnsTest, TheInnermostWatchGetsTheTime) {
  {
    const LongTurns::Watch outer(turns_, "http");
    compute(999);
    const LongTurns::Watch inner(turns_, "list");
    compute(2'500);
  }
  EXPECT_EQ(turns_.rows().at("http").total_us, 999);
  EXPECT_EQ(turns_.rows().at("http").too_long, 0U);
  EXPECT_EQ(turns_.rows().at("list").worst_us, 2'500);
  EXPECT_EQ(turns_.rows().at("list").too_long, 1U);
}

TEST_F(LongTurnsTest, TheNumberOfCausesIsBounded) {
  for (int i = 0; i < 1'000; ++i) const LongTurns::Watch watch(turns_, std::to_string(i));
  EXPECT_EQ(turns_.rows().size(), 256U);
  EXPECT_GT(turns_.rows().at("other").turns, 700U);
}

TEST(LoopTiming, CoversAHandlerThatIsPostedPastTheLoop) {
  Loop loop;
  boost::asio::post(loop.io(), [] {
    for (const auto end = std::clock() + CLOCKS_PER_SEC / 5; std::clock() < end;) continue;
  });
  loop.long_turns().on_hold([&loop](const LoopHold&) { loop.stop(); });
  loop.after(60'000, [&loop] { loop.stop(); });
  loop.run();
  EXPECT_EQ(loop.long_turns().busy_holds(), 1U);
}

}  // namespace
}  // namespace warren::server
