// A passive queue that follows its source.
#include "tests/node/queues/contents/site.h"

namespace warren::broker::test {
namespace {

class MirrorTest : public ::testing::Test {
 protected:
  static std::vector<Message> numbered(int count) {
    std::vector<Message> messages;
    messages.reserve(static_cast<std::size_t>(count));
    for (int n = 1; n <= count; ++n) messages.push_back({std::to_string(n)});
    return messages;
  }
  void expect_in_step() {
    ASSERT_TRUE(mirror_.follow(source_));
    EXPECT_TRUE(mirror_.bodies() == source_.bodies());
    const QueueStats there = source_.queue->stats();
    EXPECT_EQ(mirror_.queue->stats().ready_bytes, there.ready_bytes + there.unacked_bytes);
  }
  /// Makes `survivor` a source that has only the first message of `source_`.
  void lose_all_but_the_first(Site& survivor) {
    source_.publish({{"kept"}});
    survivor.publish({{"kept"}});
    source_.publish({{"lost"}});
    ASSERT_TRUE(mirror_.follow(source_));
  }

  Site source_;
  Site mirror_{metadata::QueueType::quorum, passive_settings({})};
};

TEST_F(MirrorTest, AcknowledgementsAndDeliveryCountsAreFollowed) {
  source_.publish(numbered(6));
  source_.consume(5);
  source_.settle({2});
  expect_in_step();
  source_.settle({1, 4});
  source_.settle({3}, Settle::requeue);
  source_.publish({{"later"}});
  mirror_.lead();
  expect_in_step();
  mirror_.apply_settings({});
  const FakeSink& sink = mirror_.consume();
  ASSERT_EQ(sink.bodies(), (Bodies{"3", "5", "6", "later"}));
  EXPECT_EQ(sink.got[0].delivery_count, 1U);
  for (const Got& got : sink.got) EXPECT_TRUE(got.redelivered);
}

TEST_F(MirrorTest, ASliceThatOverlapsAnUnansweredLoadRemovesWhatHasGoneSince) {
  source_.publish(numbered(3));
  ASSERT_TRUE(mirror_.load(source_.slice({.mirror = true}).slice, true));
  source_.consume(2);
  source_.settle({2});
  ASSERT_TRUE(mirror_.load(source_.slice({.mirror = true}).slice, true));
  EXPECT_EQ(mirror_.bodies(), (Bodies{"1", "3"}));
}

TEST_F(MirrorTest, MoreGapsThanOneSliceListsAreFollowedInSeveral) {
  constexpr int kCount = 2 * SliceReader::kWindowRanges.shipped() + 100;
  source_.publish(numbered(kCount));
  expect_in_step();
  source_.consume();
  std::vector<Position> even;
  for (Position p = 2; p <= kCount; p += 2) even.push_back(p);
  source_.settle(even);
  EXPECT_EQ(*mirror_.follow(source_), 2);
  expect_in_step();
}

TEST_F(MirrorTest, APurgeIsFollowedWithoutReadingTheMessages) {
  source_.publish(numbered(3'000));
  expect_in_step();
  source_.queue->purge({}, [](Asked<std::uint64_t>) {});
  source_.publish({{"after"}});
  mirror_.records.front().clear();
  expect_in_step();
}

TEST_F(MirrorTest, ASourceThatGaveAPositionAgainIsNoticed) {
  Site survivor;
  lose_all_but_the_first(survivor);
  EXPECT_EQ(mirror_.follow(survivor).error().code, Errc::conflict) << "it ends earlier";
  survivor.publish({{"else"}, {"more"}});
  EXPECT_EQ(mirror_.follow(survivor).error().code, Errc::conflict);
  EXPECT_EQ(mirror_.load(survivor.slice({.mirror = true}).slice, true).error().code,
            Errc::conflict);
  EXPECT_EQ(mirror_.bodies(), (Bodies{"kept", "lost"})) << "nothing has been changed";
}

TEST_F(MirrorTest, ASourceWhoseRemovedMessagesAreBackIsNoticed) {
  Site survivor;
  for (Site* site : {&source_, &survivor}) site->publish(numbered(3));
  source_.consume(1);
  source_.settle({1});
  expect_in_step();
  EXPECT_EQ(mirror_.follow(survivor).error().code, Errc::conflict);
}

TEST_F(MirrorTest, AQueueWithOtherMessagesOrAnActiveOneIsNoMirror) {
  source_.publish({{"a"}});
  Site active;
  EXPECT_EQ(active.follow(source_).error().code, Errc::unavailable);
  expect_in_step();
  EXPECT_EQ(mirror_.load("", true, 2).error().code, Errc::conflict) << "another source";
  mirror_.publish({{"own"}});
  EXPECT_EQ(mirror_.follow(source_).error().code, Errc::conflict);
}

TEST_F(MirrorTest, NothingLeavesAPassiveQueueUntilItIsPromoted) {
  QueueSettings settings;
  settings.max_length = 2;
  settings.expires_ms = 100;
  settings.dead_letter_exchange = "dead";
  source_.publish({{"expires", true, 0, 500}, {"dropped"}, {"a"}, {"b"}});
  mirror_.apply_settings(passive_settings(settings));
  ASSERT_TRUE(mirror_.follow(source_));
  bool refused = false;
  mirror_.queue->purge(
      {}, [&](Asked<std::uint64_t> purged) { refused = purged.error != QueueError::none; });
  mirror_.advance(1'000);
  EXPECT_TRUE(refused);
  EXPECT_EQ(mirror_.bodies().size(), 4U);
  EXPECT_EQ(mirror_.host.deletes_wanted, 0);
  mirror_.apply_settings(settings);
  mirror_.run();
  EXPECT_EQ(mirror_.host.dead, (std::vector<Dead>{{"expires", DeathReason::expired},
                                                  {"dropped", DeathReason::maxlen}}));
}

class PassiveQueueTest : public QueueTest {};

TEST_F(PassiveQueueTest, AnAutoDeleteQueueOutlivesTheConsumersThatASwitchoverEnds) {
  def_.auto_delete = true;
  make(durable);
  consume(1);
  queue_->apply_settings(passive_settings({}));
  queue_->release(1);
  EXPECT_EQ(host_.deletes_wanted, 0);
  EXPECT_FALSE(queue_->life_is_over());
}

TEST_F(MirrorTest, DelayedMessagesAreReleasedOnlyAfterThePromotion) {
  QueueSettings settings;
  settings.delays = true;
  Site delay(metadata::QueueType::quorum, passive_settings(settings));
  source_.publish({{"gone", true, 0, 100}, {"late", true, 0, 5'000}, {"due", true, 0, 200}});
  ASSERT_TRUE(delay.follow(source_));
  source_.advance(100);
  delay.advance(1'000);
  ASSERT_TRUE(delay.follow(source_));
  EXPECT_TRUE(delay.host.kept.empty());
  delay.apply_settings(settings);
  delay.run();
  ASSERT_EQ(delay.host.kept.size(), 1U);
  EXPECT_EQ(delay.host.kept[0].body, "due");
}

TEST_F(MirrorTest, AStreamFollowsRetentionAlsoWhenItWasFarBehind) {
  QueueSettings limited;
  limited.retention = {-1, 100, 50};
  Site stream(metadata::QueueType::stream, limited);
  Site copy(metadata::QueueType::stream, passive_settings(limited));
  for (const int count : {1, 3, 20, 1}) {
    for (const Message& message : numbered(count)) stream.publish({message});
    ASSERT_TRUE(copy.follow(stream));
    EXPECT_EQ(copy.slice().slice, stream.slice().slice) << count;
    copy.lead();
  }
}

}  // namespace
}  // namespace warren::broker::test
