// Deduplicating queues. In these tests the priority is the key.
#include "tests/node/queues/queue/queue_fixture.h"

namespace warren::broker::test {
namespace {

class DuplicatesTest : public QueueTest {
 protected:
  void begin(std::int64_t remembers = 0) {
    QueueSettings settings;
    settings.deduplicates = true;
    settings.remembers = remembers;
    settings.delays = remembers != 0;
    if (settings.delays) def_.type = metadata::QueueType::quorum;
    make(durable, settings);
  }
  Bodies sent() {
    Bodies out;
    for (const auto& k : std::exchange(host_.kept, {})) {
      out.push_back(k.body);
      queue_->on_dead_letter(k.position, true);
    }
    run();
    return out;
  }
};

TEST_F(DuplicatesTest, ANodeMaySkipNumbersWhileTheKeysAreRead) {
  begin();
  publish({Message{"old", true, 1}});
  restart();
  std::vector<PublishBatchRef> batches;
  for (const std::uint8_t number : {2, 4, 7}) {
    std::vector<RecordRef> refs;
    const auto batch =
        batches.emplace_back(make_batch(publisher_, {{"new", true, number}}, number, 0, refs));
    batch->origin = {3, 1, number};
    queue_->expect_from(3, 1, number);
    queue_->publish(*batch, refs);
  }
  EXPECT_EQ(ready(), 1U);
  run();
  EXPECT_EQ(ready(), 4U);
  for (const auto& batch : batches) EXPECT_TRUE(batch->settled() && !batch->lost);
}

TEST_F(DuplicatesTest, AKeyIsInTheQueueOnce) {
  begin();
  publish({Message{"a", true, 1}, Message{"a again", true, 1}, Message{"b", true, 2},
           Message{"no key"}, Message{"no key"}});
  publish({Message{"a again", true, 1}});
  EXPECT_EQ(ready(), 4u);
  EXPECT_EQ(get(7, false), "a");
  publish({Message{"still held", true, 1}});
  EXPECT_EQ(ready(), 3u);
  settle(7, {got_position_});
  publish({Message{"a anew", true, 1}});
  EXPECT_EQ(ready(), 4u);
}

TEST_F(DuplicatesTest, KeysThatLeftTheCacheTakeNoMemory) {
  begin(2);
  const auto memory_after = [this](int messages) {
    for (int i = 0; i < messages; ++i) {
      publish({Message{"a", true, static_cast<std::uint8_t>(1 + i % 10)}});
      run();
      EXPECT_EQ(sent(), Bodies{"a"});
    }
    ServedQueue& served = *queue_;
    for (int i = 0; i < 2; ++i) served.shrink_if_idle();
    return queue_->stats().memory_bytes;
  };
  const std::uint64_t early = memory_after(10);
  EXPECT_LT(memory_after(1'000), early + 8'000) << "an expiry time takes 16 bytes";
}

TEST_F(DuplicatesTest, ADuplicateIsConfirmedWithItsOriginal) {
  begin();
  publish({Message{"a", true, 1}}, 1);
  publish({Message{"a", true, 1}}, 2);
  EXPECT_TRUE(publisher_.settled.empty());
  run();
  EXPECT_TRUE(publisher_.is_settled(1) && publisher_.is_settled(2));
  EXPECT_TRUE(publisher_.rejected[2].empty());
}

TEST_F(DuplicatesTest, ARestartForgetsNoKey) {
  begin();
  publish({Message{"a", true, 1}});
  sync();
  crash();
  publish({Message{"a again", true, 1}, Message{"b", true, 2}},
          5);  // before the queue has read its messages
  EXPECT_FALSE(publisher_.is_settled(5));
  run();
  EXPECT_TRUE(publisher_.is_settled(5));
  EXPECT_EQ(get(), "a");
  EXPECT_EQ(get(), "b");
  EXPECT_EQ(get(), std::nullopt);
}

TEST_F(DuplicatesTest, HeldUpPublishesAreAnsweredWhenTheQueueEnds) {
  begin();
  publish({Message{"a", true, 1}});
  sync();
  crash();
  publish({Message{"b", true, 2}}, 5);
  queue_->on_deleted();
  EXPECT_TRUE(publisher_.is_settled(5));
}

TEST_F(DuplicatesTest, AnExchangeRemembersKeysOfMessagesThatHaveGone) {
  begin(2);
  publish({Message{"a", true, 1}});
  run();
  EXPECT_EQ(sent(), Bodies{"a"});
  for (int life = 0; life < 2; ++life) {
    publish({Message{"a again", true, 1}});
    run();
    EXPECT_EQ(sent(), Bodies{});
    restart();
    run();
  }
  publish({Message{"b", true, 2}, Message{"c", true, 3}});
  run();
  EXPECT_EQ(sent(), (Bodies{"b", "c"}));
  publish({Message{"a, forgotten", true, 1}, Message{"c again", true, 3}});
  run();
  EXPECT_EQ(sent(), Bodies{"a, forgotten"});
  advance(host_.remembered_for);
  publish({Message{"c, after its time", true, 3}});
  run();
  EXPECT_EQ(sent(), Bodies{"c, after its time"});
}

}  // namespace
}  // namespace warren::broker::test
