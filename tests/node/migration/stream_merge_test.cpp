#include "node/migration/streams/stream_merge.h"

#include <gtest/gtest.h>

#include "node/queues/stream/entry_pack.h"

namespace warren::migration {
namespace {

TEST(StreamMergeTest, AnEntryThatWasSentTwiceWithoutAnEchoIsAppendedHere) {
  const std::string pack(broker::make_unlisted_pack({"\0\0\0\1x", 5}, 1, 1, 99)->bytes());
  broker::FollowAnswer answer;
  answer.state.follows = true;
  answer.state.old_next = answer.next = 8;
  answer.waiting = 1;
  answer.outgoing = {{1, pack}};
  StreamMerge merge("s", "r", StreamDialect::current);
  (void)merge.take_request(true);
  merge.on_answer(answer);
  merge.note_ids({{"r", 1}, {"r.again", 1}});

  EXPECT_TRUE(merge.offer_again().empty());
  const broker::FollowRequest request = merge.take_request(true);
  ASSERT_EQ(request.changes.size(), 1U);
  EXPECT_EQ(request.changes.front().records, pack);
  EXPECT_EQ(merge.stream().state.outbox_first, 2U);
  EXPECT_EQ(merge.stream().state.old_next, 8U);
  EXPECT_EQ(merge.stream().state.differs_from, 8U);
}

}  // namespace
}  // namespace warren::migration
