// The order of returned messages in a queue with requeue-to set to back.
#include "base/prng.h"
#include "tests/node/queues/queue/queue_fixture.h"

namespace warren::broker::test {
namespace {

class RequeueToBackTest : public QueueTest {
 protected:
  void begin(metadata::QueueType type = metadata::QueueType::quorum, QueueSettings settings = {}) {
    def_.type = type;
    settings.requeues_to_back = true;
    make(durable, settings);
  }
  std::string return_head() {
    std::string body = get(1, false).value_or("");
    settle(1, {got_position_}, Settle::requeue);
    return body;
  }
  Bodies rest() {
    Bodies bodies;
    while (const auto body = get()) bodies.push_back(*body + (got_redelivered_ ? " again" : ""));
    return bodies;
  }
};

TEST_F(RequeueToBackTest, AReturnedMessageGoesBetweenTheWaitingOnesAndLaterOnes) {
  using metadata::CompatLevel, metadata::QueueType;
  for (const auto level : {CompatLevel::v3_10, CompatLevel::v4_2, CompatLevel::v4_3})
    for (const auto type : {QueueType::classic, QueueType::quorum}) {
      def_.level = level;
      begin(type);
      publish({"a", "b", "c"});
      return_head();
      publish({"d"});
      return_head();
      EXPECT_EQ(rest(), (Bodies{"c", "a again", "d", "b again"}));
    }
}

TEST_F(RequeueToBackTest, AClosedChannelAndAnUnseenDeliveryReturnToTheFront) {
  begin();
  publish({"a", "b", "c"});
  get(1, false);
  get(2, false);
  queue_->release(1);
  settle(2, {got_position_}, Settle::unseen);
  EXPECT_EQ(rest(), (Bodies{"a again", "b again", "c"}));
}

TEST_F(RequeueToBackTest, AFailingMessageOfHighPriorityLeavesTurnsToNormalOnes) {
  def_.level = metadata::CompatLevel::v4_2;
  begin();
  publish({{"bad", true, 9}, {"good", true, 0}});
  EXPECT_EQ((Bodies{return_head(), return_head(), return_head()}), (Bodies{"bad", "bad", "good"}));
}

TEST_F(RequeueToBackTest, TheDeliveryLimitStillApplies) {
  QueueSettings settings;
  settings.delivery_limit = 1;
  begin(metadata::QueueType::quorum, settings);
  publish({"a", "b"});
  for (int n = 0; n < 3; ++n) return_head();
  EXPECT_EQ(rest(), Bodies{"b again"});
}

TEST_F(RequeueToBackTest, AReturnedMessageSurvivesACheckpointButNotAPurge) {
  settings_.requeues_to_back = true;
  make(durable, settings_);
  publish({"a", "b", "c"});
  return_head();
  EXPECT_EQ(get(), "b");
  checkpoint();
  restart();
  EXPECT_EQ(return_head(), "c");
  queue_->purge({}, [](Asked<std::uint64_t> removed) { EXPECT_EQ(removed.value, 2U); });
  EXPECT_EQ(rest(), Bodies{});
}

TEST_F(RequeueToBackTest, TheOrderSurvivesARestartWithAndWithoutACheckpoint) {
  for (const bool has_checkpoint : {false, true}) {
    settings_.requeues_to_back = true;
    make(durable, settings_);
    publish({"a", "b", "c"});
    get(2, false);
    const Position first = got_position_;
    return_head();
    publish({"d"});
    settle(2, {first}, Settle::requeue);
    publish({"e"});
    run();
    if (has_checkpoint) checkpoint();
    restart();
    for (const char* body : {"c", "b", "d", "a", "e"}) EXPECT_EQ(get(), body);
  }
}

TEST(ReadyIndexTest, PositionsThatGoToTheBackKeepTheOrderOfAList) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    Prng prng(seed);
    ReadyIndex index(1, seed % 2 == 0);
    index.recover(0, {1, 4});
    std::deque<Position> waiting{1, 2, 3}, away;
    Position next = 4;
    for (int step = 0; step < 200; ++step) {
      const std::uint64_t dice = prng.below(10);
      if (dice == 0 || waiting.empty()) {
        index.push(0, next, next + 3);
        for (int n = 0; n < 3; ++n) waiting.push_back(next++);
      } else if (dice < 4) {
        const ReadyIndex::Head head = index.head();
        index.consume(head, head.end - head.first);
        for (Position p = head.first; p < head.end; ++p, waiting.pop_front()) {
          ASSERT_EQ(p, waiting.front());
          away.push_back(p);
        }
      } else if (dice == 4) {
        const Position p = waiting[prng.below(waiting.size())];
        index.take(*index.next_from(p));
        std::erase(waiting, p);
      } else if (!away.empty()) {
        index.put_behind(0, away.front(), next);
        waiting.push_back(away.front());
        away.pop_front();
      }
      index.check_invariants();
      ASSERT_EQ(index.count(), waiting.size());
      for (std::size_t n = 0; n < waiting.size(); ++n)
        ASSERT_EQ(index.nth(n + 1).first, waiting[n]);
    }
  }
}

}  // namespace
}  // namespace warren::broker::test
