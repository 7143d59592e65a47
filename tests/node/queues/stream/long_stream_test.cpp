// The index and the log of a stream that has many chunks and many stored offsets.

#include <map>

#include "tests/node/queues/stream/stream_fixture.h"

namespace warren::broker::test {
namespace {

/// An index and its checkpoint. Chunk n is the entry 2n, and has the position and the time n.
struct SavedIndex {
  void add(std::uint64_t chunks, std::size_t bytes) {
    for (; chunks > 0; --chunks) {
      const Position n = index.next();
      index.add(2 * n, Chunk{n, 1, static_cast<Millis>(n), n % 100'000 == 0}, bytes);
    }
  }
  void restart() {
    for (const auto& [key, value] : index.changed_rows()) {
      rows.erase(key);
      if (value) rows[key] = *value;
    }
    index = StreamIndex();
    for (const auto& [key, value] : rows) ASSERT_TRUE(index.restore(key, value));
    ASSERT_TRUE(index.restored());
    index.check_invariants();
  }

  StreamIndex index;
  std::map<std::string, std::string> rows;
};

TEST(LongStreamIndexTest, ItsMemoryAndItsRowsDoNotGrowWithTheStream) {
  SavedIndex saved;
  saved.index.release(0);
  for (int gigabytes = 1; gigabytes <= 20; ++gigabytes) {
    saved.add(100'000, 10'000);
    saved.restart();
    EXPECT_LT(saved.index.memory_bytes(), 40'000U);
    EXPECT_LT(saved.rows.size(), 8U);
  }
  saved.index.cut(1'900'000);
  saved.restart();
  EXPECT_EQ(saved.index.bytes(), 100'001U * 10'000);
  EXPECT_EQ(saved.index.following(0), 3'800'000U);
  EXPECT_EQ(saved.index.chunks().previous(3'800'000), 0U);
  EXPECT_EQ(saved.index.chunks().previous(3'900'000), 3'899'998U);
}

TEST(LongStreamIndexTest, ItsRowsKeepVersionOneUntilReleasesShrinkThemInSteps) {
  SavedIndex saved;
  saved.add(20'000, 100);
  saved.restart();
  for (const auto& [key, value] : saved.rows) EXPECT_EQ(value.front(), 1);
  EXPECT_TRUE(LogRelease().is_due(saved.index, 0));
  for (int step = 0; step < 15; ++step) {
    const std::size_t before = saved.index.memory_bytes();
    saved.index.release(30'000);
    EXPECT_LT(before - saved.index.memory_bytes(), 100'000U);
    saved.restart();
  }
  EXPECT_LT(saved.index.memory_bytes(), 50'000U);
  EXPECT_EQ(saved.index.released(), 30'000U);
  for (LogIndex entry = 0; entry < 40'000; entry += 2)
    ASSERT_EQ(saved.index.following(entry), entry + 2);
}

TEST(LongStreamIndexTest, LargeChunksDoNotHideAmongSmallOnes) {
  SavedIndex saved;
  saved.index.release(0);
  saved.add(1'024, 100);
  saved.add(20, 100'000);
  saved.add(1'000'000, 100);
  EXPECT_GT(saved.index.mean_entry_bytes(2'052), 12'000U);
}

class LongStreamTest : public StreamTest {
 protected:
  /// Each message has its offset as its body, and is followed by some stored offsets.
  void publish_and_store(std::uint64_t messages) {
    for (std::uint64_t n = 0; n < messages; ++n) {
      host_.clock.advance(1'000);
      publish({std::to_string(n)});
      log_.records.insert(log_.records.end(), n % 3, encode_tracking({"billing", n}));
      commit();
    }
  }
};

TEST_F(LongStreamTest, OffsetsAreReleasedOnlyAsFarAsAllMembersHaveThem) {
  publish_and_store(600);
  EXPECT_EQ(machine_.live_from(), 1U);
  for (const LogIndex stored : {600U, 1'200U}) {
    log_.stored_by_all = stored;
    host_.clock.advance(LogRelease::kRetryMs);
    run();
    EXPECT_EQ(machine_.live_from(), stored + 1);
  }
  EXPECT_EQ(machine_.live_set()->count(1, 1'200), 600U);
  log_.stored_by_all = UINT64_MAX;
  host_.clock.advance(LogRelease::kRetryMs);
  run();
  EXPECT_EQ(log_.records.size(), 1'202U) << "An idle stream writes nothing.";
  EXPECT_EQ(host_.timer, 0);
}

TEST_F(LongStreamTest, AnIdleStreamMergesAllOfAnOldIndex) {
  publish_and_store(12'000);
  ASSERT_GT(machine_.index()->memory_bytes(), 300'000U);
  log_.stored_by_all = UINT64_MAX;
  for (int seconds = 0; seconds < 10; ++seconds) {
    host_.clock.advance(LogRelease::kRetryMs);
    run();
  }
  EXPECT_LT(machine_.index()->memory_bytes(), 60'000U);
  EXPECT_EQ(host_.timer, 0);
}

TEST_F(LongStreamTest, ASeekInAMergedBlockReadsFewChunks) {
  // The weight of an earlier terabyte lets all later blocks merge.
  log_.records.emplace_back();
  machine_.index()->add(++committed_, Chunk{1, 1, 0}, std::size_t{1} << 40);
  lead();
  log_.stored_by_all = UINT64_MAX;
  constexpr std::int64_t kMessages = 100'000;
  publish_and_store(kMessages);
  const StreamIndex& index = *machine_.index();
  ASSERT_EQ(index.entry_for(2), index.entry_for(80'000));
  for (const std::int64_t number : {0, 1, 300, 65'407, 79'999, 99'998}) {
    for (const FieldValue& from :
         {FieldValue(number + 1), FieldValue(std::to_string(kMessages - 1 - number) + "s")}) {
      FakeSink sink;
      log_.read_count = 0;
      ASSERT_EQ(queue_->subscribe(spec(1, from, 1), sink), QueueError::none);
      run();
      queue_->unsubscribe(1);
      EXPECT_EQ(sink.bodies(), std::vector{std::to_string(number)});
      EXPECT_LT(log_.read_count, 800U);
    }
    std::string shown;
    const auto show = [&shown](const Delivery& delivery) { shown = delivery.message.body(); };
    for (int n = 0;
         n < 30 && queue_->look(static_cast<Position>(number) + 2, show) == Peeked::reading; ++n)
      run();
    EXPECT_EQ(shown, std::to_string(number));
  }
}

}  // namespace
}  // namespace warren::broker::test
