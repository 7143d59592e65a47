// Each check of QueueContents fails on a history that breaks its promise.
#include "tests/simulation/queues/queue_contents.h"

#include <gtest/gtest.h>

namespace warren::simulation {
namespace {

/// Publisher 1 has the confirmed messages 1 to 3.
QueueContents with_three_messages(QueueContents::Promises promises,
                                  QueueContents::Published what = {}) {
  QueueContents contents("q", promises);
  for (std::uint32_t number = 1; number <= 3; ++number) {
    contents.published({1, number}, what);
    contents.confirmed({1, number});
  }
  return contents;
}

/// The invariant that the delivery breaks, or "".
std::string deliver(QueueContents& contents, broker::Position position, std::uint32_t number,
                    std::uint64_t reader = 1, Millis arrived_ms = 0) {
  try {
    contents.delivered({reader, position, {1, number}, arrived_ms});
  } catch (const Violation& violation) {
    return violation.invariant;
  }
  return "";
}

TEST(QueueContentsTest, AConfirmedMessageIsMissingUntilTheFinalReadDeliversIt) {
  auto contents = with_three_messages({});
  EXPECT_EQ(deliver(contents, 2, 2), "");
  contents.begin_final_read();
  EXPECT_EQ(deliver(contents, 1, 1), "");
  EXPECT_EQ(deliver(contents, 3, 3), "");
  EXPECT_EQ(contents.missing(), "q: message 1.2 was confirmed and does not come");
  EXPECT_EQ(deliver(contents, 2, 2), "");
  EXPECT_EQ(contents.missing(), "");
}

TEST(QueueContentsTest, AMessageHasOnePositionInItsPublishersOrder) {
  auto contents = with_three_messages({});
  EXPECT_EQ(deliver(contents, 5, 2), "");
  EXPECT_EQ(deliver(contents, 9, 4), "delivered-was-published");
  EXPECT_EQ(deliver(contents, 5, 3), "position-once");
  EXPECT_EQ(deliver(contents, 6, 2), "enqueued-once");
  EXPECT_EQ(deliver(contents, 7, 1), "fifo");
  EXPECT_EQ(deliver(contents, 4, 3), "fifo");
}

TEST(QueueContentsTest, AStreamReaderGetsConsecutivePositions) {
  auto contents = with_three_messages({.stream = true});
  EXPECT_EQ(deliver(contents, 1, 1), "");
  EXPECT_EQ(deliver(contents, 1, 1), "stream-in-order");
  EXPECT_EQ(deliver(contents, 1, 1, 2), "");
  EXPECT_EQ(deliver(contents, 3, 3, 2), "stream-in-order");
}

TEST(QueueContentsTest, RetentionRemovesOnlyTheOldestMessages) {
  auto contents = with_three_messages({.stream = true, .drops_old = true});
  EXPECT_NE(contents.missing(), "");
  EXPECT_EQ(deliver(contents, 2, 2), "");
  EXPECT_EQ(contents.missing(), "q: message 1.3 was confirmed and does not come");
  EXPECT_EQ(deliver(contents, 3, 3), "");
  EXPECT_EQ(contents.missing(), "");
}

TEST(QueueContentsTest, ADelayedMessageMustNotComeEarly) {
  auto contents = with_three_messages({}, {.due_ms = 100});
  EXPECT_EQ(deliver(contents, 1, 1, 1, 100), "");
  EXPECT_EQ(deliver(contents, 2, 2, 1, 99), "delay-is-kept");
}

TEST(QueueContentsTest, ACancelledMessageMustNotComeAndAReleasedOneMust) {
  auto contents = with_three_messages({});
  for (std::uint32_t number = 1; number <= 3; ++number) contents.may_stay_away({1, number});
  EXPECT_EQ(contents.missing(), "");
  contents.must_come({1, 1});
  EXPECT_NE(contents.missing(), "");
  EXPECT_EQ(deliver(contents, 1, 1), "");
  EXPECT_THROW(contents.cancelled({1, 1}), Violation);
  contents.cancelled({1, 2});
  EXPECT_EQ(deliver(contents, 2, 2), "cancellation-holds");
}

TEST(QueueContentsTest, ExactlyOneMessageOfAKeyComes) {
  auto contents = with_three_messages({}, {.key = 7});
  EXPECT_NE(contents.missing(), "");
  EXPECT_EQ(deliver(contents, 1, 2), "");
  EXPECT_EQ(contents.missing(), "");
  EXPECT_EQ(deliver(contents, 2, 3), "key-once");
}

}  // namespace
}  // namespace warren::simulation
