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
  StreamProgress progress;
  StreamMerge merge("s", "r", StreamDialect::current, progress.spent_ids, progress.echoes);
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

/// There is one outgoing message for each id.
broker::FollowAnswer answer_of(const Ids& published, bool are_own) {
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
  return answer;
}

StreamMerge merge_from(const broker::FollowAnswer& answer, StreamProgress& progress) {
  StreamMerge merge("s", "r", StreamDialect::current, progress.spent_ids, progress.echoes);
  (void)merge.take_request(true);
  merge.on_answer(answer);
  return merge;
}

/// The old stream has the id 20 of the publisher "twice".
StreamMerge merge_of(const Ids& published, StreamProgress& progress, bool are_own = false) {
  StreamMerge merge = merge_from(answer_of(published, are_own), progress);
  merge.note_ids({{"twice", 20}});
  return merge;
}

Ids ids_of(const std::vector<Publication>& publications) {
  Ids ids;
  for (const Publication& sent : publications) ids.emplace_back(sent.reference, sent.id);
  return ids;
}

TEST(StreamMergeTest, AfterOneMissingEchoNoMessageWithASpentIdWaitsForAnother) {
  StreamProgress progress;
  StreamMerge first = merge_of({{"twice", 6}, {"", 0}}, progress);
  EXPECT_TRUE(first.offer().empty());
  EXPECT_EQ(ids_of(first.offer_again()), (Ids{{"r.again", 1}}));

  StreamMerge next = merge_of({{"twice", 7}, {"", 0}, {"twice", 8}, {"twice", 21}}, progress);
  EXPECT_EQ(ids_of(next.offer()), (Ids{{"r.again", 1}, {"r", 2}, {"r.again", 3}, {"twice", 21}}));
  EXPECT_EQ(next.stream().state.duplicates, 2U);
}

TEST(StreamMergeTest, ASecondAttemptNeverFollowsAnIdThatAClientMayStillUse) {
  StreamProgress progress{.spent_ids = {{"twice", 20}}};
  StreamMerge merge = merge_of({{"twice", 7}, {"other", 1}, {"twice", 8}}, progress);
  EXPECT_EQ(ids_of(merge.offer()), (Ids{{"r.again", 1}, {"other", 1}}));
}

/// The parameter tells whether the messages are in this stream already, as after a finished
/// migration.
class DroppedMessageTest : public ::testing::TestWithParam<bool> {};
INSTANTIATE_TEST_SUITE_P(StreamMerge, DroppedMessageTest, ::testing::Bool());

TEST_P(DroppedMessageTest, OnlyThatMessageIsSentAgainAndEachIsHereOnce) {
  StreamProgress progress;
  StreamMerge merge = merge_of({{"twice", 21}, {"", 0}, {"twice", 23}}, progress, GetParam());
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

/// A lane has sent three messages and has ended. The old stream has dropped the first one.
class InterruptedLaneTest : public ::testing::TestWithParam<bool> {
 protected:
  void SetUp() override { ASSERT_EQ(merge_from(unread_, progress_).offer().size(), 3U); }

  StreamMerge lane_from(const broker::FollowAnswer& stored) {
    StreamMerge merge = merge_from(stored, progress_);
    merge.note_ids({{"twice", 23}, {"r", 2}});
    return merge;
  }

  /// Another lane reads the chunk and gets no answer. Returns the stream with its steps.
  broker::FollowAnswer read_and_end(broker::FollowAnswer stored, const OldChunk& chunk) {
    StreamMerge merge = lane_from(stored);
    merge.add_chunk(chunk);
    (void)merge.take_request(true);
    stored.state = merge.stream().state;
    stored.next = merge.stream().next;
    return stored;
  }

  StreamProgress progress_;
  const broker::FollowAnswer unread_ =
      answer_of({{"twice", 21}, {"", 0}, {"twice", 23}}, GetParam());
  const OldChunk echoes_{1, 3, 100, entry_of(9) + entry_of(2) + entry_of(3)};
  const Ids only_dropped_{{"r.again", 1}};
};
INSTANTIATE_TEST_SUITE_P(StreamMerge, InterruptedLaneTest, ::testing::Bool());

TEST_P(InterruptedLaneTest, TheNextLaneSendsOnlyTheDroppedMessageAgain) {
  StreamMerge merge = lane_from(read_and_end(unread_, echoes_));
  EXPECT_EQ(ids_of(merge.offer_again()), only_dropped_);
  merge.note_ids({{"twice", 23}, {"r", 2}, {"r.again", 1}});
  merge.add_chunk({4, 1, 101, entry_of(1)});
  EXPECT_EQ(merge.stream().state.first_outgoing, 4U);
  EXPECT_EQ(merge.stream().next, 5U);
  merge.on_answer(merge.stream());
  EXPECT_TRUE(progress_.echoes.outcomes.empty());
}

TEST_P(InterruptedLaneTest, TheEchoesOfARequestThatIsStoredLateCount) {
  const broker::FollowAnswer late = read_and_end(unread_, echoes_);
  read_and_end(unread_, {1, 2, 100, entry_of(9) + entry_of(2)});
  EXPECT_EQ(ids_of(lane_from(late).offer_again()), only_dropped_);
}

TEST_P(InterruptedLaneTest, EchoesThatNeitherStreamHasKeptDoNotCount) {
  read_and_end(unread_, echoes_);
  const OldChunk replaced{1, 3, 200, entry_of(7) + entry_of(8) + entry_of(9)};
  EXPECT_EQ(lane_from(read_and_end(unread_, replaced)).offer_again().size(), 3U);
}

TEST_P(InterruptedLaneTest, ManyLostRequestsNeitherPileUpNorDisplaceTheStoredEchoes) {
  const broker::FollowAnswer stored = read_and_end(unread_, echoes_);
  for (OldChunk more{4, 1, 101, entry_of(9)}; more.count < 20; ++more.count) {
    read_and_end(stored, more);
    more.data += entry_of(9);
  }
  EXPECT_EQ(progress_.echoes.outcomes.size(), EchoNotes::kOutcomesMax);
  EXPECT_EQ(ids_of(lane_from(stored).offer_again()), only_dropped_);
  SpentIdBudget{SpentIdBudget::kIdsMax}.charge(progress_, false);
  EXPECT_TRUE(progress_.echoes.outcomes.empty());
}

TEST(StreamMergeTest, TheIdsOfAReplacedStreamAreUsedAgain) {
  StreamProgress progress{.spent_ids = {{"twice", 20}}};
  StreamMerge merge = merge_of({{"twice", 7}}, progress);
  merge.note_ids({{"twice", 0}});
  EXPECT_EQ(ids_of(merge.offer()), (Ids{{"twice", 7}}));
  merge.note_ids({{"twice", 7}});
  EXPECT_TRUE(merge.awaits_echo());
}

TEST(StreamMergeTest, TheSpentIdsOfFormerPublishersDoNotPileUp) {
  StreamProgress progress;
  for (int n = 0; n < 2000; ++n) progress.spent_ids[std::to_string(n)] = 1;
  StreamMerge merge = merge_of({{"twice", 6}}, progress);
  EXPECT_EQ(ids_of(merge.offer_again()), (Ids{{"r.again", 1}}));
  EXPECT_EQ(progress.spent_ids, (NamedNumbers{{"twice", 20}}));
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
