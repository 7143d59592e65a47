#include "node/migration/streams/stream_merge.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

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
  NamedNumbers spent;
  StreamMerge merge("s", "r", StreamDialect::current, spent);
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

/// Each is the name of a publisher and an id.
using Ids = std::vector<std::pair<std::string, std::uint64_t>>;

/// The outbox holds one message for each id. The old stream has the id 20 of the publisher "twice".
StreamMerge merge_of(const Ids& published, NamedNumbers& spent) {
  broker::FollowAnswer answer;
  answer.state.follows = true;
  for (const auto& [reference, id] : published) {
    const broker::PublishedEntry entry{.id = id, .bytes = {"\0\0\0\1x", 5}};
    answer.outgoing.push_back(
        {++answer.waiting, std::string(broker::make_pack(reference, {&entry, 1}, 99)->bytes())});
  }
  StreamMerge merge("s", "r", StreamDialect::current, spent);
  (void)merge.take_request(true);
  merge.on_answer(answer);
  merge.note_ids({{"twice", 20}});
  return merge;
}

Ids ids_of(const std::vector<Publication>& publications) {
  Ids ids;
  for (const Publication& sent : publications) ids.emplace_back(sent.reference, sent.id);
  return ids;
}

TEST(StreamMergeTest, AfterOneMissingEchoNoMessageWithASpentIdWaitsForAnother) {
  NamedNumbers spent;
  StreamMerge first = merge_of({{"twice", 6}, {"", 0}}, spent);
  EXPECT_TRUE(first.offer().empty());
  EXPECT_EQ(ids_of(first.offer_again()), (Ids{{"r.again", 1}}));

  StreamMerge next = merge_of({{"twice", 7}, {"", 0}, {"twice", 8}, {"twice", 21}}, spent);
  EXPECT_EQ(ids_of(next.offer()), (Ids{{"r.again", 1}, {"r", 2}, {"r.again", 3}, {"twice", 21}}));
  EXPECT_EQ(next.stream().state.duplicates, 2U);
}

TEST(StreamMergeTest, ASecondAttemptNeverFollowsAnIdThatAClientMayStillUse) {
  NamedNumbers spent{{"twice", 20}};
  StreamMerge merge = merge_of({{"twice", 7}, {"other", 1}, {"twice", 8}}, spent);
  EXPECT_EQ(ids_of(merge.offer()), (Ids{{"r.again", 1}, {"other", 1}}));
}

TEST(StreamMergeTest, TheIdsOfAReplacedStreamAreUsedAgain) {
  NamedNumbers spent{{"twice", 20}};
  StreamMerge merge = merge_of({{"twice", 7}}, spent);
  merge.note_ids({{"twice", 0}});
  EXPECT_EQ(ids_of(merge.offer()), (Ids{{"twice", 7}}));
  merge.note_ids({{"twice", 7}});
  EXPECT_TRUE(merge.awaits_echo());
}

}  // namespace
}  // namespace warren::migration
