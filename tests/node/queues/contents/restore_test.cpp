// Reading a queue in slices, and appending them to another one.
#include "node/queues/contents/served_contents.h"
#include "tests/node/queues/contents/site.h"

namespace warren::broker::test {
namespace {

using metadata::QueueType;

TEST(RestoreTest, OrderPrioritiesAndDeliveryCountsAreKept) {
  QueueSettings settings;
  settings.max_priority = 5;
  Site source(QueueType::quorum, settings), target(QueueType::quorum, settings);
  source.publish({{"acked"}, {"returned"}, {"held"}});
  source.consume(3);
  source.settle({1});
  source.settle({2}, Settle::requeue);
  source.publish({{"low"}, {"high", true, 4}});
  ASSERT_TRUE(target.load(source.slice().slice));
  target.lead();
  const FakeSink& sink = target.consume();
  ASSERT_EQ(sink.bodies(), (Bodies{"high", "returned", "held", "low"}));
  EXPECT_EQ(sink.got[1].delivery_count, 1U);
  EXPECT_TRUE(sink.got[1].redelivered && sink.got[2].redelivered);
}

TEST(RestoreTest, AMessageThatWasNeverDeliveredIsNotMarked) {
  Site source, target;
  source.publish({{"a"}});
  ASSERT_TRUE(target.load(source.slice().slice));
  EXPECT_FALSE(target.consume().got.at(0).redelivered);
}

TEST(RestoreTest, ExpiryAndDueTimesCountFromTheFirstArrival) {
  QueueSettings delaying;
  delaying.delays = true;
  Site source, queue, delay(QueueType::quorum, delaying);
  source.publish({{"soon", true, 0, 1'000}, {"late", true, 0, 5'000}});
  for (Site* target : {&queue, &delay}) {
    target->host.clock.advance(900);
    ASSERT_TRUE(target->load(source.slice().slice));
    EXPECT_TRUE(target->host.kept.empty());
    target->advance(100);
  }
  EXPECT_EQ(queue.bodies(), Bodies{"late"});
  ASSERT_EQ(delay.host.kept.size(), 1U);
  EXPECT_EQ(delay.host.kept[0].body, "soon");
}

TEST(RestoreTest, ARetryWaitsOnAndADeadLetterIsSentAgain) {
  QueueSettings settings;
  settings.retry = RetryWait{1'000, 1'000};
  settings.dead_letter_exchange = "dead";
  settings.dead_letter_at_least_once = true;
  Site source(QueueType::quorum, settings), target(QueueType::quorum, settings);
  source.publish({{"retried"}, {"rejected"}});
  source.consume(2);
  source.settle({1}, Settle::requeue);
  source.settle({2}, Settle::reject);
  ASSERT_TRUE(target.load(source.slice().slice));
  const FakeSink& sink = target.consume();
  EXPECT_EQ(sink.bodies(), Bodies{});
  ASSERT_EQ(target.host.kept.size(), 1U);
  EXPECT_EQ(target.host.kept[0].body, "rejected");
  target.advance(1'000);
  EXPECT_EQ(sink.bodies(), Bodies{"retried"});
}

TEST(RestoreTest, ALoadThatALeaderLeftHalfDoneGoesOnWithoutDuplicates) {
  const std::string large(200 << 10, 'x');
  Site source, target;
  source.publish({{"1" + large}, {"2" + large}, {"3" + large}});
  target.publish({{"own"}});
  const std::string slice = source.slice().slice;
  const auto first = target.begin_load(slice);
  target.commit_one();
  target.lead();
  EXPECT_EQ(first->step(nullptr).error().code, Errc::unavailable);
  EXPECT_EQ(target.load("")->next, 2U);
  target.publish({{"between"}});
  EXPECT_EQ(target.load(slice)->added, 2U);
  EXPECT_EQ(target.load(slice)->added, 0U);
  EXPECT_TRUE(target.bodies() == (Bodies{"own", "1" + large, "between", "2" + large, "3" + large}));
  EXPECT_EQ(target.load(slice, false, 2)->added, 3U) << "another source is loaded anew";
}

TEST(RestoreTest, ASliceThatComesEarlyIsNotLoaded) {
  Site source, target;
  source.publish({{"a"}, {"b"}, {"c"}});
  const ReadOutcome first = source.slice({.max_bytes = 1});
  EXPECT_TRUE(first.more);
  const ReadOutcome second = source.slice({.from = first.next});
  EXPECT_FALSE(second.more);
  EXPECT_TRUE(target.load(second.slice)->gap);
  EXPECT_EQ(target.bodies(), Bodies{});
  ASSERT_TRUE(target.load(first.slice) && target.load(second.slice));
  EXPECT_EQ(target.bodies(), (Bodies{"a", "b", "c"}));
}

TEST(RestoreTest, AStreamKeepsItsOffsetsUnlessTheTargetHasMessages) {
  QueueSettings limited;
  limited.retention = {-1, 100, 50};
  Site source(QueueType::stream, limited), empty(QueueType::stream), used(QueueType::stream);
  for (int n = 0; n < 20; ++n) source.publish({{std::to_string(n)}});
  const FakeSink& original = source.consume();
  ASSERT_GT(original.got.at(0).position, 1U);
  used.publish({{"own"}});
  for (ReadOutcome read{.more = true}; read.more;) {
    read = source.slice({.from = read.next, .max_bytes = 1});
    ASSERT_TRUE(empty.load(read.slice) && used.load(read.slice));
  }
  const FakeSink& restored = empty.consume();
  EXPECT_EQ(restored.bodies(), original.bodies());
  EXPECT_EQ(restored.positions(), original.positions());
  EXPECT_EQ(used.consume().got.back().position, 1 + original.got.size());
}

TEST(RestoreTest, AStreamIsReadFromAnyChunk) {
  Site stream(QueueType::stream);
  for (int n = 0; n < 600; ++n) stream.publish({{std::to_string(2 * n)}, {"odd"}});
  for (const int n : {0, 1, 100, 255, 256, 257, 598, 599})
    EXPECT_EQ(bodies_of(stream.slice({.from = Position(2 * n + 1), .max_bytes = 1}).slice),
              (Bodies{std::to_string(2 * n), "odd"}));
}

TEST(RestoreTest, AQueueAndAStreamDoNotTakeEachOthersSlices) {
  Site queue, stream(QueueType::stream);
  queue.publish({{"a"}});
  const std::string bytes = queue.slice().slice;
  EXPECT_EQ(SliceLoader::make(*stream.queue, {1, false, *decode_slice(bytes)}).error().code,
            Errc::invalid_argument);
}

TEST(RestoreTest, ASliceThatIsCutOrChangedIsRefusedOrStillWhole) {
  Site source;
  source.publish({{"a"}, {"b"}, {"c"}, {"d"}, {"e"}});
  source.consume(4);
  source.settle({2});
  source.settle({1, 4}, Settle::requeue);
  const std::string bytes = source.slice({.from = 4, .mirror = true}).slice;
  EXPECT_EQ(encode_slice(*decode_slice(bytes)), bytes);
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    EXPECT_FALSE(decode_slice(std::string_view(bytes).substr(0, at))) << at;
    for (const int bit : {1, 4, 128}) {
      std::string changed = bytes;
      changed[at] = static_cast<char>(changed[at] ^ bit);
      if (const auto slice = decode_slice(changed)) {
        EXPECT_EQ(bodies_of(changed).size(), slice->messages());
      }
    }
  }
  EXPECT_EQ(decode_slice("\x05").error().code, Errc::unsupported);
}

class ServedContentsTest : public QueueTest {
 protected:
  Bodies read(bool only_durable) {
    const auto fetch = [this](raft::Index index) {
      return Result<raft::Slice>(raft::Slice::of(log_->records.at(index)));
    };
    ServedContents contents(*queue_, fetch, only_durable);
    return bodies_of(read_slice(contents, {}).slice);
  }
};

TEST_F(ServedContentsTest, ALoneNodesTransientMessagesAreInABackupButNotInAMirror) {
  make(durable);
  publish({Message{"a"}, Message{"transient", false}, Message{"b"}});
  run();
  ASSERT_TRUE(ServedContents::has_unlogged(*queue_));
  EXPECT_EQ(read(false), (Bodies{"a", "transient", "b"}));
  EXPECT_EQ(read(true), (Bodies{"a", "b"}));
}

TEST_F(ServedContentsTest, AQueueInTheJournalIsReadAndLoaded) {
  make(journal);
  publish({"acked", "held", "ready"});
  restart();
  consume(1, prefetch(2)).room = 2;
  run();
  settle(1, {1});
  publish({"not synced"});
  EXPECT_EQ(read(true), (Bodies{"held", "ready"}));

  Site source;
  source.publish({{"loaded"}});
  const std::string bytes = source.slice().slice;
  for (int attempt = 0; attempt < 3; ++attempt) {
    const auto loader = *SliceLoader::make(*queue_, {1, false, *decode_slice(bytes)});
    while (*loader->step(nullptr) != ContentsStep::done) run();
    if (attempt == 1) checkpoint();
    restart();
  }
  EXPECT_EQ(read(true), (Bodies{"held", "ready", "not synced", "loaded"}));
}

}  // namespace
}  // namespace warren::broker::test
