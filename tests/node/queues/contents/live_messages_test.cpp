// A load never pushes out messages that clients have published.
#include "tests/node/queues/contents/site.h"

namespace warren::broker::test {
namespace {

Result<void> load_protecting(Site& target, const std::string& bytes,
                             std::optional<std::uint64_t> unused_at = {}) {
  const auto loader =
      *SliceLoader::make(*target.queue, {1, false, *decode_slice(bytes), true, unused_at});
  auto step = loader->step(nullptr);
  while (step && *step == ContentsStep::more) step = loader->step(nullptr);
  target.run();
  return step ? Result<void>() : step.error();
}

constexpr RestoreMark kThisRestore = 7;

Result<void> load_marked(Site& target, const std::string& bytes, std::uint64_t source) {
  LoadRequest request{source, false, *decode_slice(bytes), true};
  request.restore_mark = kThisRestore;
  for (;;) {
    const auto loader = *SliceLoader::make(*target.queue, request);
    auto step = loader->step(nullptr);
    while (step && *step == ContentsStep::more) step = loader->step(nullptr);
    target.run();
    if (step) return {};
    if (step.error().code != Errc::unavailable) return step.error();
  }
}

/// Publishes dead letters of a restore, and returns how many of them the queue has refused.
std::size_t refused_letters(Site& target, const std::vector<Message>& letters,
                            RestoreMark mark = kThisRestore) {
  FakePublisher publisher;
  std::vector<RecordRef> records;
  const auto batch = make_batch(publisher, letters, 0, target.host.clock.wall_ms(), records);
  for (const RecordRef& record : records)
    set_restore_mark(batch->block->data() + record.offset, mark);
  target.queue->publish(*batch, records);
  target.run();
  return batch->rejected.size();
}

TEST(LiveMessagesTest, AFullQueueRefusesRestoredLettersOnlyWhileItHoldsALiveMessage) {
  QueueSettings by_count, by_bytes;
  by_count.max_length = 3;
  by_bytes.max_length_bytes = 6;
  for (const QueueSettings& settings : {by_count, by_bytes}) {
    Site full(metadata::QueueType::quorum, settings);
    full.publish({{"l1"}});
    EXPECT_EQ(refused_letters(full, {{"r1"}, {"r2"}, {"r3"}}), 1U);
    EXPECT_EQ(full.bodies(), (Bodies{"l1", "r1", "r2"}));
    full.consume(1);
    full.settle({1});
    EXPECT_EQ(refused_letters(full, {{"r3"}, {"r4"}}), 0U);
    EXPECT_EQ(full.bodies(), (Bodies{"r2", "r3", "r4"}));
    EXPECT_EQ(refused_letters(full, {{"x1"}}, kThisRestore + 1), 1U) << "another restore";
    full.publish({{"l2"}});
    EXPECT_EQ(refused_letters(full, {{"r5"}}), 1U);
    EXPECT_EQ(full.bodies(), (Bodies{"r3", "r4", "l2"}));
  }
}

TEST(LiveMessagesTest, ARestoreLeavesRoomForALiveMessageThatIsRequeued) {
  QueueSettings settings;
  settings.max_length = 3;
  Site source, full(metadata::QueueType::quorum, settings);
  source.publish({{"r3"}});
  full.publish({{"live"}});
  full.consume(1);
  EXPECT_EQ(refused_letters(full, {{"r1"}, {"r2"}, {"r3"}}), 1U);
  const auto refused = load_marked(full, source.slice().slice, 1);
  EXPECT_TRUE(!refused && refused.error().code == Errc::conflict);
  full.settle({1}, Settle::requeue);
  EXPECT_EQ(full.bodies(), (Bodies{"live", "r1", "r2"}));
}

TEST(LiveMessagesTest, ARestoreLeavesRoomForALiveMessageThatANewLeaderWithholds) {
  QueueSettings settings;
  settings.max_length = 3;
  Site full(metadata::QueueType::quorum, settings);
  full.publish({{"live"}});
  full.consume(1);
  full.lead({.missing = {2}});
  EXPECT_EQ(refused_letters(full, {{"r1"}, {"r2"}, {"r3"}}), 1U);
}

TEST(LiveMessagesTest, AConsumerThatHoldsOnlyRestoredMessagesStopsNoRestore) {
  QueueSettings settings;
  settings.max_length = 2;
  Site full(metadata::QueueType::quorum, settings);
  EXPECT_EQ(refused_letters(full, {{"r1"}}), 0U);
  full.consume(1);
  EXPECT_EQ(refused_letters(full, {{"r2"}, {"r3"}, {"r4"}}), 0U);
}

TEST(LiveMessagesTest, ANewLeaderStillTellsLiveMessagesFromRestoredOnes) {
  QueueSettings settings;
  settings.max_length = 2;
  Site source, unused(metadata::QueueType::quorum, settings),
      used(metadata::QueueType::quorum, settings);
  source.publish({{"r1"}, {"r2"}});
  for (Site* target : {&unused, &used}) ASSERT_TRUE(load_marked(*target, source.slice().slice, 1));
  used.publish({{"live"}});
  unused.lead();
  used.lead();
  EXPECT_TRUE(load_marked(unused, source.slice().slice, 2));
  const auto refused = load_marked(used, source.slice().slice, 2);
  EXPECT_TRUE(!refused && refused.error().code == Errc::conflict);
  EXPECT_EQ(used.bodies(), (Bodies{"r2", "live"}));
}

TEST(LiveMessagesTest, AMarkChangesNeitherTheTimeOfArrivalNorABackup) {
  Site source, target;
  source.publish({{"r1"}});
  const std::string saved = source.slice().slice;
  ASSERT_TRUE(load_marked(target, saved, 1));
  const std::string again = target.slice().slice, mirrored = target.slice({.mirror = true}).slice;
  EXPECT_EQ(decode_slice(again)->records, decode_slice(saved)->records);
  const MessageView marked(decode_slice(mirrored)->records.data());
  EXPECT_EQ(marked.restore_mark(), kThisRestore);
  EXPECT_EQ(marked.timestamp_ms(), MessageView(decode_slice(saved)->records.data()).timestamp_ms());
}

TEST(LiveMessagesTest, AStreamRefusesRestoredLettersThatWouldDropALiveSegment) {
  QueueSettings settings;
  settings.retention = {-1, 1'500, 500};
  const std::string live(1'000, 'l'), restored(1'000, 'r');
  Site unused(metadata::QueueType::stream, settings), used(metadata::QueueType::stream, settings);
  for (int n = 0; n < 3; ++n) EXPECT_EQ(refused_letters(unused, {{restored}}), 0U);
  used.publish({{live}});
  EXPECT_EQ(refused_letters(used, {{restored}}), 1U);
  EXPECT_EQ(used.bodies(), Bodies{live});
}

TEST(LiveMessagesTest, ANewLeaderOfAStreamProtectsWhatAClientHasPublishedBefore) {
  QueueSettings settings;
  settings.retention = {-1, 1'500, 500};
  const std::string live(1'000, 'l');
  Site source(metadata::QueueType::stream), target(metadata::QueueType::stream, settings);
  source.publish({{std::string(1'000, 'r')}});
  const std::uint64_t unused_at = target.load("")->published;
  target.publish({{live}});
  target.lead();
  EXPECT_FALSE(load_protecting(target, source.slice().slice, unused_at));
  EXPECT_EQ(target.bodies(), Bodies{live});
}

TEST(LiveMessagesTest, ALoadMayFillALengthLimitButNotExceedIt) {
  QueueSettings by_count, by_bytes;
  by_count.max_length = 3;
  by_bytes.max_length_bytes = 6;
  Site source;
  source.publish({{"r1"}, {"r2"}});
  for (const QueueSettings& settings : {by_count, by_bytes}) {
    Site fits(metadata::QueueType::quorum, settings), full(metadata::QueueType::quorum, settings);
    fits.publish({{"l1"}});
    EXPECT_TRUE(load_protecting(fits, source.slice().slice));
    EXPECT_EQ(fits.bodies(), (Bodies{"l1", "r1", "r2"}));
    full.publish({{"l1"}, {"l2"}});
    const auto refused = load_protecting(full, source.slice().slice);
    EXPECT_TRUE(!refused && refused.error().code == Errc::conflict);
    EXPECT_EQ(full.bodies(), (Bodies{"l1", "l2"}));
  }
}

TEST(LiveMessagesTest, ALimitDropsRestoredMessagesOnlyUntilAClientPublishes) {
  QueueSettings settings;
  settings.max_length = 1;
  Site source, unused(metadata::QueueType::quorum, settings),
      used(metadata::QueueType::quorum, settings);
  source.publish({{"r1"}, {"r2"}});
  EXPECT_TRUE(load_protecting(unused, source.slice().slice, unused.load("")->published));
  EXPECT_EQ(unused.bodies(), Bodies{"r2"});
  const std::uint64_t before = used.load("")->published;
  used.publish({{"live"}});
  EXPECT_FALSE(load_protecting(used, source.slice().slice, before));
  EXPECT_EQ(used.bodies(), Bodies{"live"});
}

TEST(LiveMessagesTest, ALoadBeginsNoSegmentThatLetsRetentionDropTheLiveOne) {
  QueueSettings by_size, by_age;
  by_size.retention = {-1, 1'500, 500};
  by_age.retention = {1'000, -1, 500};
  const std::string live(1'000, 'l');
  Site source(metadata::QueueType::stream);
  source.publish({{std::string(1'000, 'r')}});
  for (const QueueSettings& settings : {by_size, by_age}) {
    Site target(metadata::QueueType::stream, settings);
    target.publish({{live}});
    target.advance(2'000);
    EXPECT_FALSE(load_protecting(target, source.slice().slice));
    EXPECT_EQ(target.bodies(), Bodies{live});
  }
}

}  // namespace
}  // namespace warren::broker::test
