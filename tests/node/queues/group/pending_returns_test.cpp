// A return counts exactly once, wherever it is when the queue's leader is lost.

#include "node/message/properties.h"
#include "tests/node/queues/group/group_fixture.h"

namespace warren::broker::test {
namespace {

class PendingReturnsTest : public GroupTest {
 protected:
  /// The headers x-acquired-count and x-delivery-count.
  using Counts = std::pair<std::int64_t, std::int64_t>;
  static constexpr Counts kNoMessage{-1, -1};

  /// Member 2 leads a queue of level 4.3, whose only message a client of member 3 holds.
  TestClient& begin(FieldTable arguments = {}) {
    level_ = metadata::CompatLevel::v4_3;
    declare(std::move(arguments));
    elect(2);
    auto& client = client_on(3);
    publish(client, "q", "a");
    run();
    EXPECT_EQ(take(client), Counts(0, 0));
    return client;
  }
  /// Also passes a later message through a client of member 1 twice. The log then has that member
  /// and a watermark for returned messages, so a further delivery waits for no commit.
  TestClient& begin_warm() {
    TestClient& client = begin();
    TestClient& helper = client_on(1);
    publish(helper, "q", "b");
    EXPECT_EQ(take(helper), Counts(0, 0));
    helper.send(1, amqp::BasicReject{1, true});
    EXPECT_EQ(take(helper), Counts(1, 1));
    ack(helper, 2);
    run();
    return client;
  }
  /// Commits nothing.
  Counts take_uncommitted(TestClient& client) {
    client.send(1, amqp::BasicGet{0, "q", false});
    settle();
    return counts_in(client.receive());
  }
  Counts take(TestClient& client) {
    client.send(1, amqp::BasicGet{0, "q", false});
    run();
    return counts_in(client.receive());
  }
  static Counts counts_in(const std::vector<Received>& received) {
    if (received.empty() || received.back().body.empty()) return kNoMessage;
    const auto properties = amqp::decode_properties(received.back().props);
    const FieldTable headers = properties.value().headers.value_or(FieldTable());
    const auto count = [&](const char* name) {
      const FieldValue* value = headers.find(name);
      return value == nullptr ? 0 : value->as_int().value_or(0);
    };
    return {count("x-acquired-count"), count("x-delivery-count")};
  }
  /// The operations on their way to the leader are lost, and so are those it has not committed.
  void fail_over() {
    kill(2);
    give_up(1, 2);
    give_up(3, 2);
    elect(1);
    run();
  }
};

TEST_F(PendingReturnsTest, AReturnOnItsWayToTheLeaderIsCounted) {
  auto& client = begin();
  client.send(1, amqp::BasicReject{1, true});
  fail_over();
  EXPECT_EQ(take(client), Counts(1, 1));
}

TEST_F(PendingReturnsTest, AReturnThatWasCommittedIsNotCountedAgain) {
  auto& client = begin();
  client.send(1, amqp::BasicReject{1, true});
  run();
  fail_over();
  EXPECT_EQ(take(client), Counts(1, 1));
}

TEST_F(PendingReturnsTest, SeveralUncommittedReturnsOfOneMessageAreAllCounted) {
  auto& client = begin_warm();
  client.send(1, amqp::BasicReject{1, true});
  ASSERT_EQ(take_uncommitted(client), Counts(1, 1));
  client.send(1, amqp::BasicNack{2, false, true});
  settle();
  fail_over();
  EXPECT_EQ(take(client), Counts(2, 1));
}

TEST_F(PendingReturnsTest, AMessageThatAnotherClientHoldsByNowStaysWithIt) {
  auto& client = begin_warm();
  auto& other = client_on(1);
  client.send(1, amqp::BasicReject{1, true});
  settle();
  ASSERT_EQ(take_uncommitted(other), Counts(1, 1));
  fail_over();
  EXPECT_EQ(take(client), kNoMessage);
  other.send(1, amqp::BasicReject{1, true});
  run();
  EXPECT_EQ(take(client), Counts(2, 2));
}

TEST_F(PendingReturnsTest, AMessageThatAnotherClientHasAcknowledgedStaysGone) {
  auto& client = begin_warm();
  auto& other = client_on(1);
  client.send(1, amqp::BasicReject{1, true});
  settle();
  ASSERT_EQ(take_uncommitted(other), Counts(1, 1));
  other.send(1, amqp::BasicAck{1, false});
  fail_over();
  EXPECT_EQ(stats().ready + stats().unacked, 0U);
}

TEST_F(PendingReturnsTest, AReturnOutlastsTwoLeadersThatCommitNothing) {
  auto& client = begin();
  client.send(1, amqp::BasicReject{1, true});
  settle();
  elect(1);
  settle();
  elect(3);
  run();
  EXPECT_EQ(take(client), Counts(1, 1));
}

TEST_F(PendingReturnsTest, AClosedChannelIsCounted) {
  begin().disconnect();
  fail_over();
  EXPECT_EQ(take(client_on(1)), Counts(1, 1));
}

TEST_F(PendingReturnsTest, AClosedChannelIsCountedBetweenOtherReturns) {
  auto& client = begin_warm();
  client.send(1, amqp::BasicReject{1, true});
  ASSERT_EQ(take_uncommitted(client), Counts(1, 1));
  client.disconnect();
  auto& next = client_on(3);
  ASSERT_EQ(take_uncommitted(next), Counts(2, 2));
  next.send(1, amqp::BasicNack{1, false, true});
  fail_over();
  EXPECT_EQ(take(next), Counts(3, 2));
}

TEST_F(PendingReturnsTest, TheMessageStillWaitsForItsRetry) {
  FieldTable arguments;
  arguments.set("x-delayed-retry-type", FieldValue("returned"));
  arguments.set("x-delayed-retry-min", FieldValue(std::int64_t{2'000}));
  auto& client = begin(std::move(arguments));
  client.send(1, amqp::BasicNack{1, false, true});
  fail_over();
  EXPECT_EQ(take(client), kNoMessage);
  pass(2'000);
  EXPECT_EQ(take(client), Counts(1, 0));
}

TEST_F(PendingReturnsTest, AFailedRejectionIsRepeated) {
  begin().send(1, amqp::BasicReject{1, false});
  fail_over();
  EXPECT_EQ(stats().counters.dropped[DeathReason::rejected], 1U);
}

}  // namespace
}  // namespace warren::broker::test
