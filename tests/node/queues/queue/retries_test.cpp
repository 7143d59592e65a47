// Returned messages that wait for their next delivery.
#include "tests/node/queues/queue/queue_fixture.h"

namespace warren::broker::test {
namespace {

class RetriesTest : public QueueTest {
 protected:
  void begin(std::int64_t min, std::int64_t max,
             metadata::QueueType type = metadata::QueueType::quorum) {
    def_.type = type;
    QueueSettings settings;
    settings.retry = RetryWait{min, max};
    make(durable, settings);
  }
  void give_back(FakeSink& sink) {
    settle(1, {sink.got.back().position}, Settle::requeue);
    run();
  }
};

TEST(RetryWaitTest, GrowsWithEachFailureUpToTheMaximum) {
  constexpr RetryWait wait{1'000, 3'500};
  EXPECT_EQ(wait.after(1), 1'000);
  EXPECT_EQ(wait.after(3), 3'000);
  EXPECT_EQ(wait.after(4), 3'500);
  EXPECT_EQ(wait.after(~0U), 3'500);
  EXPECT_EQ((RetryWait{1'000, 10}).after(1), 10);
}

TEST_F(RetriesTest, AReturnedMessageComesAgainLaterEachTime) {
  for (const auto type : {metadata::QueueType::quorum, metadata::QueueType::classic}) {
    begin(1'000, 2'500, type);
    FakeSink& sink = consume(1);
    publish({"a", "b"});
    run();
    ASSERT_EQ(sink.bodies(), (Bodies{"a", "b"}));
    settle(1, {2});
    settle(1, {1}, Settle::requeue);
    run();
    std::size_t times = 2;
    for (const Millis wait : {1'000, 2'000, 2'500, 2'500}) {
      EXPECT_EQ(queue_->depth().ready, 1u) << "not gone";
      advance(wait - 1);
      EXPECT_EQ(sink.got.size(), times);
      advance(1);
      ASSERT_EQ(sink.got.size(), ++times);
      EXPECT_TRUE(sink.got.back().redelivered);
      EXPECT_EQ(sink.got.back().delivery_count, times - 2);
      give_back(sink);
    }
    queue_.reset();
  }
}

TEST_F(RetriesTest, OthersAreDeliveredMeanwhile) {
  begin(1'000, 1'000);
  FakeSink& sink = consume(1, prefetch(1));
  publish({"a", "b"});
  run();
  give_back(sink);
  EXPECT_EQ(sink.bodies(), (Bodies{"a", "b"}));
}

TEST_F(RetriesTest, TheTimeSurvivesACrash) {
  begin(1'000, 10'000);
  consume(1);
  publish({"a", "b"});
  run();
  settle(1, {1, 2}, Settle::requeue);
  run();
  for (int i = 0; i < 2; ++i) {
    i == 0 ? crash() : restart();  // from records, then from a checkpoint too
    host_.clock.advance(400);
    EXPECT_EQ(ready(), 2u);
    EXPECT_EQ(get(), std::nullopt);
    checkpoint();
  }
  advance(200);
  EXPECT_EQ(get(), "a");
  EXPECT_EQ(get(), "b");
}

TEST_F(RetriesTest, RestingMessagesCountAndCanBePurged) {
  begin(1'000, 1'000);
  FakeSink& sink = consume(1);
  publish({"a"});
  run();
  give_back(sink);
  std::optional<std::uint64_t> purged;
  queue_->purge({}, [&](const auto& removed) { purged = removed.value; });
  run();
  EXPECT_EQ(purged, 1u);
  advance(1'000);
  EXPECT_EQ(sink.got.size(), 1u);
  EXPECT_EQ(ready() + unacked(), 0u);
}

TEST_F(RetriesTest, TheDeliveryLimitStillHolds) {
  def_.type = metadata::QueueType::quorum;
  QueueSettings settings;
  settings.retry = RetryWait{10, 10};
  settings.delivery_limit = 1;
  settings.dead_letter_exchange = "dlx";
  make(durable, settings);
  FakeSink& sink = consume(1);
  publish({"a"});
  run();
  give_back(sink);
  advance(10);
  give_back(sink);
  EXPECT_EQ(host_.dead, (std::vector<Dead>{{"a", DeathReason::delivery_limit}}));
}

}  // namespace
}  // namespace warren::broker::test
