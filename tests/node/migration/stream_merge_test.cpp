#include "node/migration/streams/stream_merge.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "node/migration/streams/stream_mover.h"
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
  ASSERT_EQ(request.changes.size(), 2U);
  EXPECT_EQ(request.changes.back().records, pack);
  EXPECT_EQ(merge.stream().state.duplicates, 1U) << "its echo may have been copied unrecognised";
  EXPECT_EQ(merge.stream().state.outbox_first, 2U);
  EXPECT_EQ(merge.stream().state.old_next, 8U);
  EXPECT_EQ(merge.stream().state.differs_from, 8U);
}

/// Each is the name of a publisher and an id.
using Ids = std::vector<std::pair<std::string, std::uint64_t>>;

std::string entry_of(std::uint64_t number) {
  return std::string("\0\0\0\1", 4) + static_cast<char>('0' + number);
}

/// There is one outgoing message for each id. The old stream has the id 20 of the publisher
/// "twice".
StreamMerge merge_of(const Ids& published, NamedNumbers& spent, bool are_own = false) {
  broker::FollowAnswer answer;
  answer.state.follows = true;
  if (are_own) answer.state.own = {{1, answer.next = 1 + published.size()}};
  for (const auto& [reference, id] : published) {
    const std::uint64_t number = answer.outgoing.size() + 1;
    const std::string bytes = entry_of(number);
    const broker::PublishedEntry entry{.id = id, .bytes = bytes};
    answer.waiting += are_own ? 0 : 1;
    answer.outgoing.push_back(
        {number, std::string(broker::make_pack(reference, {&entry, 1}, 99)->bytes())});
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

/// The parameter tells whether the messages are in this stream already, as after a finished
/// migration.
class DroppedMessageTest : public ::testing::TestWithParam<bool> {};
INSTANTIATE_TEST_SUITE_P(StreamMerge, DroppedMessageTest, ::testing::Bool());

TEST_P(DroppedMessageTest, OnlyThatMessageIsSentAgainAndEachIsHereOnce) {
  NamedNumbers spent;
  StreamMerge merge = merge_of({{"twice", 21}, {"", 0}, {"twice", 23}}, spent, GetParam());
  EXPECT_EQ(merge.offer().size(), 3U);
  merge.note_ids({{"twice", 23}, {"r", 2}});
  merge.add_chunk({1, 3, 100, entry_of(9) + entry_of(2) + entry_of(3)});
  EXPECT_TRUE(merge.has_early_echoes());
  EXPECT_EQ(ids_of(merge.offer_again()), (Ids{{"r.again", 1}}));
  merge.note_ids({{"twice", 23}, {"r", 2}, {"r.again", 1}});
  merge.add_chunk({4, 1, 101, entry_of(1)});

  EXPECT_FALSE(merge.has_early_echoes());
  EXPECT_EQ(merge.stream().state.first_outgoing, 4U);
  EXPECT_EQ(merge.stream().next, 5U);
  EXPECT_EQ(merge.stream().state.old_next, 5U);
}

TEST(StreamMergeTest, TheIdsOfAReplacedStreamAreUsedAgain) {
  NamedNumbers spent{{"twice", 20}};
  StreamMerge merge = merge_of({{"twice", 7}}, spent);
  merge.note_ids({{"twice", 0}});
  EXPECT_EQ(ids_of(merge.offer()), (Ids{{"twice", 7}}));
  merge.note_ids({{"twice", 7}});
  EXPECT_TRUE(merge.awaits_echo());
}

TEST(StreamMergeTest, TheSpentIdsOfFormerPublishersDoNotPileUp) {
  NamedNumbers spent;
  for (int n = 0; n < 2000; ++n) spent[std::to_string(n)] = 1;
  StreamMerge merge = merge_of({{"twice", 6}}, spent);
  EXPECT_EQ(ids_of(merge.offer_again()), (Ids{{"r.again", 1}}));
  EXPECT_EQ(spent, (NamedNumbers{{"twice", 20}}));
}

TEST(SpentIdBudgetTest, BeyondTheBudgetOnlyAStreamThatIsSendingKeepsItsIds) {
  SpentIdBudget budget{SpentIdBudget::kIdsMax - 1};
  const auto keeps = [&budget](std::uint64_t outgoing, bool has_lane) {
    StreamProgress stream{.outgoing = outgoing, .spent_ids = {{"publisher", 5}}};
    budget.charge(stream, has_lane);
    return !stream.spent_ids.empty();
  };
  EXPECT_TRUE(keeps(0, false));
  EXPECT_FALSE(keeps(0, true));
  EXPECT_FALSE(keeps(1, false));
  EXPECT_TRUE(keeps(1, true));
}

}  // namespace
}  // namespace warren::migration
