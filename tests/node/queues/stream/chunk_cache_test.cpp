// The readers of a stream outnumber the chunks that fit in memory.
#include <deque>

#include "tests/node/queues/stream/stream_fixture.h"

namespace warren::broker::test {
namespace {

class ChunkCacheTest : public StreamTest {
 protected:
  static constexpr std::size_t kLimit = 4 << 20;
  static constexpr int kChunks = 300, kPerChunk = 4;

  ChunkCacheTest() { budget_.set_limit(kLimit); }
  ~ChunkCacheTest() override { queue_.reset(); }

  /// Each chunk of 100 kB gets a reader.
  void spread_readers() {
    for (int n = 0; n < kChunks; ++n) publish({kPerChunk, std::string(25'000, 'x')});
    commit();
    for (int n = 0; n < kChunks; ++n) add_reader(n * kPerChunk);
  }
  void add_reader(int offset) {
    FakeSink& sink = sinks_.emplace_back();
    sink.room = 1;
    ASSERT_EQ(queue_->subscribe(spec(sinks_.size(), FieldValue(std::int64_t{offset})), sink),
              QueueError::none);
  }
  void run_within_budget() {
    for (int turn = 0; turn < 10'000; ++turn) {
      host_.pumps_wanted = 0;
      queue_->pump();
      budget_.relieve();
      for (const LogIndex entry : std::exchange(log_.reads, {})) {
        queue_->on_read(entry, Block::copy_of(log_.records[entry - 1]), {});
        ++reads_;
      }
      peak_ = std::max(peak_, budget_.used());
      budget_.relieve();
      if (std::exchange(host_.timer, 0) != 0) queue_->on_timer();
      if (host_.pumps_wanted == 0 && log_.reads.empty()) return;
    }
    FAIL() << "the readers never come to rest";
  }

  std::deque<FakeSink> sinks_;
  std::size_t peak_{0};
  int reads_{0};
};

TEST_F(ChunkCacheTest, ReadersAtDifferentOffsetsAllGoOnWithinTheBound) {
  spread_readers();
  for (int round = 0; round < kPerChunk; ++round) {
    run_within_budget();
    Position expected = 1 + static_cast<Position>(round);
    for (FakeSink& sink : sinks_) {
      ASSERT_EQ(sink.positions(), std::vector{std::exchange(expected, expected + kPerChunk)});
      queue_->resume(sink.got.front().holder);
      sink.got.clear();
      sink.room = 1;
    }
  }
  EXPECT_LE(peak_, kLimit / 8 * 11);
  EXPECT_LE(reads_, 2 * kChunks * kPerChunk) << "a chunk is read for a message, and not in vain";
  EXPECT_EQ(budget_.loading_bytes(), 0U);
}

TEST_F(ChunkCacheTest, TheChunksOfWaitingReadersCountUntilTheyAreGivenUp) {
  budget_.set_limit(1 << 30);
  spread_readers();
  run_within_budget();
  EXPECT_GE(budget_.used(), kChunks * 100'000U);
  budget_.set_limit(kLimit);
  budget_.relieve();
  EXPECT_EQ(budget_.used(), 0U);
}

TEST_F(ChunkCacheTest, ReadersOfAChunkAboveTheLimitShareOneRead) {
  constexpr std::size_t kLarge = 5 << 20;
  publish({std::string(kLarge, 'x')});
  commit();
  for (int n = 0; n < 8; ++n) add_reader(0);
  run_within_budget();
  for (const FakeSink& sink : sinks_) EXPECT_EQ(sink.got.size(), 1U);
  EXPECT_EQ(reads_, 1);
  EXPECT_LT(peak_, 2 * kLarge);
}

TEST_F(ChunkCacheTest, SmallChunksAreReadTogetherWhileMemoryIsShort) {
  for (int n = 0; n < 100; ++n) publish({std::string("x")});
  commit();
  budget_.set_limit(0);
  add_reader(99);
  queue_->pump();
  EXPECT_EQ(log_.reads.size(), 32U);
  run_within_budget();
  EXPECT_EQ(sinks_.front().positions(), std::vector<Position>{100});
}

TEST_F(ChunkCacheTest, AStreamWithFewReadersReadsFurtherAhead) {
  budget_.set_limit(1 << 30);
  for (int n = 0; n < 200; ++n) publish({std::string("x")});
  commit();
  add_reader(0);
  queue_->pump();
  EXPECT_EQ(log_.reads.size(), 128U);
}

TEST_F(ChunkCacheTest, AStreamWithManyReadersLeavesRoomForEach) {
  budget_.set_limit(1 << 30);
  for (int n = 0; n < 200; ++n) publish({std::string("x")});
  commit();
  for (int n = 0; n < 20; ++n) add_reader(0);
  queue_->pump();
  EXPECT_EQ(log_.reads.size(), 32U);
}

TEST_F(ChunkCacheTest, ReadingAheadOfSmallChunksStopsAtLargeOnes) {
  budget_.set_limit(1 << 30);
  for (int n = 0; n < 20; ++n) publish({std::string("x")});
  for (int n = 0; n < 20; ++n) publish({std::string(1 << 20, 'x')});
  commit();
  add_reader(0);
  sinks_.front().room = 21;
  run_within_budget();
  EXPECT_EQ(sinks_.front().got.size(), 21U);
  EXPECT_LE(reads_, 22);
}

TEST_F(ChunkCacheTest, TheNextRunIsReadEarlyAndNoFurtherOneWhileTheReaderWaits) {
  budget_.set_limit(1 << 30);
  for (int n = 0; n < 500; ++n) publish({std::string("x")});
  commit();
  add_reader(0);
  sinks_.front().room = 10;
  run_within_budget();
  EXPECT_EQ(reads_, 2 * 128);
}

TEST_F(ChunkCacheTest, AReplayReadsEachChunkOnceAndDropsItSoon) {
  budget_.set_limit(1 << 30);
  for (int n = 0; n < kChunks; ++n) publish({std::string(20'000, 'x')});
  commit();
  add_reader(0);
  sinks_.front().room = kChunks;
  run_within_budget();
  EXPECT_EQ(sinks_.front().got.size(), std::size_t{kChunks});
  EXPECT_EQ(reads_, kChunks);
  EXPECT_LT(peak_, 3U << 19);
}

TEST_F(ChunkCacheTest, ABlockThatChunksShareCountsWholeAndOnce) {
  const std::vector<std::string> bodies{"a", "b", "c"};
  for (const std::string& body : bodies) publish({body});
  commit();
  add_reader(0);
  sinks_.front().room = 3;
  queue_->pump();
  const BlockRef block = Block::make(10'000);
  for (const LogIndex entry : std::exchange(log_.reads, {})) {
    const std::string_view record = log_.records[entry - 1];
    const std::string_view head = record.substr(0, decode_chunk(record)->head_bytes);
    const std::size_t size = record.size() - head.size();
    char* const place = block->append(size);
    record.copy(place, size, head.size());
    queue_->on_read(entry, {head, block, {place, size}}, {});
  }
  run_within_budget();
  EXPECT_EQ(sinks_.front().bodies(), bodies);
  EXPECT_EQ(budget_.used(), 10'000U);
  budget_.set_limit(0);
  budget_.relieve();
  EXPECT_EQ(budget_.used(), 0U);
}

TEST_F(ChunkCacheTest, ARecordMayArriveSplitAtAnyPlace) {
  publish({std::string("body")});
  commit();
  const std::string record = log_.records.back();
  for (std::size_t cut = 0; cut <= record.size(); ++cut) {
    lead();
    commit();
    add_reader(0);
    queue_->pump();
    ASSERT_EQ(log_.reads.size(), 1U);
    const BlockRef rest = Block::copy_of(record.substr(cut));
    queue_->on_read(std::exchange(log_.reads, {}).front(),
                    {record.substr(0, cut), rest, rest->bytes()}, {});
    queue_->pump();
    ASSERT_EQ(sinks_.back().bodies(), std::vector<std::string>{"body"}) << cut;
  }
}

TEST_F(ChunkCacheTest, ADeposedStreamStartsNoWaitingRead) {
  spread_readers();
  queue_->pump();
  ASSERT_LT(log_.reads.size(), 20U);
  log_.reads.clear();
  queue_->on_deposed();
  budget_.relieve();
  EXPECT_TRUE(log_.reads.empty());
  EXPECT_EQ(budget_.loading_bytes(), 0U);
}

}  // namespace
}  // namespace warren::broker::test
