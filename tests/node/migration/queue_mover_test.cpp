#include "node/migration/queues/queue_mover.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <deque>

#include "tests/node/migration/scripted_env.h"

namespace warren::migration {
namespace {

class ManyQueuesTest : public ::testing::Test {
 protected:
  static constexpr std::size_t kQueues = 3000;

  ManyQueuesTest() {
    estate_->vhosts = {"/"};
    for (std::size_t n = 0; n < kQueues; ++n) estate_->queues[{"/", name_of(n)}];
    context_.estate = estate_;
  }

  static std::string name_of(std::size_t n) { return fmt::format("q{:04}", n); }

  /// Ticks until all queues have been checked anew.
  Report next_checked_report() {
    env_.clock.advance(1);
    const Millis since = estate_->asked_at = env_.steady_ms();
    for (int tick = 0; tick < 1000 && report(since).unchecked != 0; ++tick) {
      mover_.tick();
      env_.serve();
      env_.clock.advance(50);
    }
    return report(since);
  }

  Report report(Millis since) {
    Report report(since);
    env_.catalogue_reads = 0;
    mover_.report(report);
    return report;
  }

  ScriptedEnv env_;
  const std::shared_ptr<Estate> estate_{std::make_shared<Estate>()};
  Context context_{env_, ScriptedEnv::moving_record()};
  QueueMover mover_{context_};
};

TEST_F(ManyQueuesTest, AReportCountsAllQueuesAndVisitsOnlyThoseThatItLists) {
  for (std::size_t n = 0; n < kQueues; n += 2) env_.lengths[name_of(n)] = 2;
  const Report state = next_checked_report();
  EXPECT_LE(env_.catalogue_reads, 1000U);
  EXPECT_EQ(state.row_count, kQueues);
  EXPECT_EQ(state.totals.left, kQueues);
}

TEST_F(ManyQueuesTest, ANewMessageInAQueueThatWasNotListedIsAnObstacle) {
  ASSERT_TRUE(next_checked_report().is_clear());
  env_.lengths[name_of(kQueues - 1)] = 1;
  EXPECT_THAT(next_checked_report().obstacles.lines(), ::testing::HasSubstr("'q2999'"));
  env_.lengths.clear();
  EXPECT_TRUE(next_checked_report().is_clear());
}

TEST_F(ManyQueuesTest, ANodesLimitOfChannelsLowersTheCapacityUntilACommandIsRepeated) {
  LaneBudgets budgets;
  LaneLinks links(context_, "/", budgets);
  const auto first = links.link(LaneLinks::consume_on_old);
  env_.serve();
  std::deque<LaneChannel> channels;
  for (int n = 0; n < 100; ++n) channels.emplace_back(first, LaneChannel::Events{});
  first->fail("NOT_ALLOWED - number of channels opened on node 'a' has reached the maximum");
  for (int tick = 0; tick < 2; ++tick) {
    env_.clock.advance(1000);
    links.tick();
  }
  const auto second = links.link(LaneLinks::consume_on_old);
  env_.serve();
  EXPECT_EQ(second->capacity(), 24U);
  links.retry();
  EXPECT_GT(second->capacity(), 100U);
}

}  // namespace
}  // namespace warren::migration
