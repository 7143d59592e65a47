// The bounds on reading ahead, and the order of the primary's reads.

#include "node/standby/link/read_ahead.h"

#include <gtest/gtest.h>

#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "node/standby/link/read_chains.h"

namespace warren::standby {
namespace {

/// Both sides of a link. The test decides when the primary's reads end.
class ReadAheadTest : public testing::Test, public Clock {
 public:
  Millis steady_ms() const override { return 10'000; }
  Millis wall_ms() const override { return 0; }

  void extend(metadata::QueueUid queue, std::size_t bytes = kReadBytes, Millis took = 100) {
    for (int n = 0; n < 20; ++n)
      ahead.extend(queue, {{"size", bytes}, {"more", true}, {"next", 5}}, steady_ms() - took, 1);
  }
  void end_read(std::uint64_t next, std::size_t bytes) {
    ASSERT_EQ(reads.size(), 1U);
    const Reply reply = std::move(reads.front());
    reads.pop_front();
    Body answer{{}, std::string(bytes, 'x')};
    answer.fields["queues"].emplace_array().emplace_back(json::object{{"next", next}});
    reply(std::move(answer));
  }

  std::size_t requests{0};
  std::deque<Reply> reads;
  ReadChains chains{[this](const Body&, Reply reply) { reads.push_back(std::move(reply)); }};
  Conversation primary{[this](const std::string& head, const std::string& bytes) {
                         EXPECT_TRUE(follower.on_frame(head + bytes));
                       },
                       [this](const std::string&, const Body& request, Reply reply) {
                         ++requests;
                         chains.serve(request, std::move(reply));
                       }};
  Conversation follower{[this](const std::string& head, const std::string& bytes) {
    EXPECT_TRUE(primary.on_frame(head + bytes));
  }};
  ReadAhead ahead{*this, follower};
};

TEST_F(ReadAheadTest, OneQueueLeavesRoomForOthersAndDiscardedReadsStillCount) {
  extend(1);
  EXPECT_EQ(requests, ReadAhead::kReadsMax / 2);
  ahead.discard(1);
  for (metadata::QueueUid queue = 2; queue < 100; ++queue) extend(queue);
  EXPECT_EQ(requests, ReadAhead::kReadsMax);
}

TEST_F(ReadAheadTest, ASlowLinkCarriesOneSliceOfAQueue) {
  extend(1, kReadBytes, 3000);
  EXPECT_EQ(requests, 1U);
}

TEST_F(ReadAheadTest, EachSliceContinuesTheLastOneUntilAHugeMessageEndsTheChain) {
  extend(1);
  end_read(9, 100);
  end_read(20, 100);
  end_read(21, kOversizedSliceBytes + 1);
  EXPECT_TRUE(reads.empty());
  std::vector<std::uint64_t> starts;
  while (ahead.has_reads(1))
    ahead.take(1,
               [&](const auto& read) { starts.push_back(number_in(read.answer.fields, "from")); });
  EXPECT_EQ(starts, (std::vector<std::uint64_t>{5, 9, 20, 0, 0, 0}));
  extend(1, kOversizedSliceBytes + 1);
  EXPECT_FALSE(ahead.has_reads(1));
}

}  // namespace
}  // namespace warren::standby
