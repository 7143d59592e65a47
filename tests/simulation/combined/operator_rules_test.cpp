// Small histories that break or keep the rules for alarms and for the operator's tools.
#include "tests/simulation/combined/history_fixture.h"

namespace warren::simulation::combined {
namespace {

using OperatorRulesTest = HistoryCheckerTest;

TEST_F(OperatorRulesTest, AConfirmAmidAnAlarmNeedsTheCreditOfALink) {
  set_fault(Fault::Kind::alarm, {2}, 1, 10);
  publish(5);
  deliver(0, 6);
  EXPECT_EQ(broken(), "alarm-blocks-publishers");
  history.connections[0].has_link_credit = true;
  EXPECT_EQ(broken(), "");
}

TEST_F(OperatorRulesTest, TheAlarmOfASingleNodeBlocksOnlyItsOwnPublishers) {
  publish(5);
  deliver(0, 6);
  for (const int node : {0, 2}) {
    set_fault(Fault::Kind::alarm, {node}, 1, 10);
    history.faults[0].brake = Fault::Brake::memory_of_one_node;
    EXPECT_EQ(broken(), node == 0 ? "alarm-blocks-publishers" : "");
  }
}

TEST_F(OperatorRulesTest, APublishRateLetsOnlyItsShareOfMessagesPass) {
  set_fault(Fault::Kind::alarm, {2}, 0, 10);
  history.faults[0].brake = Fault::Brake::publish_rate;
  for (MessageId id = 0; id < 30; ++id) {
    publish(5);
    deliver(id, 6);
    if (id == 20) EXPECT_EQ(broken(), "");
  }
  EXPECT_EQ(broken(), "publish-rate-is-kept");
}

TEST_F(OperatorRulesTest, APausedQueueServesOnlyGetsAndMayLeaveItsConsumersIdle) {
  publish(1);
  deliver(0, 20);
  history.pauses = {{0, {0, 30 * kSecond}, {0, 30 * kSecond}}};
  EXPECT_EQ(broken(), "");
  subscribe(1, 0);
  EXPECT_EQ(broken(), "pause-is-kept");
  history.pauses = {{0, {0, 19 * kSecond}, {0, 19 * kSecond}}};
  EXPECT_EQ(broken(), "");
  history.pauses.clear();
  EXPECT_EQ(broken(), "no-idle-worker");
}

TEST_F(OperatorRulesTest, ARemovedMessageIsNotLostAndMustNotReturnAfterTheAnswer) {
  publish(1);
  history.removals = {{0, 0}};
  EXPECT_EQ(broken(), "");
  deliver(0, 10);
  EXPECT_EQ(broken(), "");
  history.removals[0].succeeded_at = 2 * kSecond;
  EXPECT_EQ(broken(), "taken-stays-gone");
}

TEST_F(OperatorRulesTest, AnAtomicMoveWithoutAnAnswerLeavesTheMessageInExactlyOneQueue) {
  publish(1);
  history.messages.push_back({{1}, {{2, 2 * kSecond}}});
  close(2, 3);
  history.removals = {{.queue = 0, .message = 0, .copy = 1, .is_atomic = true}};
  EXPECT_EQ(broken(), "loss-has-a-reason");
  deliver(1, 4).queue = 1;
  EXPECT_EQ(broken(), "");
  deliver(0, 10);
  EXPECT_EQ(broken(), "taken-stays-gone");
}

TEST_F(OperatorRulesTest, ACancelledMessageMustNotBeRouted) {
  publish(1).delay = 5 * kSecond;
  history.removals = {{.message = 0, .succeeded_at = 2 * kSecond}};
  EXPECT_EQ(broken(), "");
  deliver(0, 6);
  EXPECT_EQ(broken(), "cancelled-is-not-routed");
}

TEST_F(OperatorRulesTest, OnlyAReleasedMessageMayComeBeforeItIsDue) {
  publish(1).delay = 5 * kSecond;
  deliver(0, 3);
  EXPECT_EQ(broken(), "delay-is-kept");
  history.messages[0].released_at = 2 * kSecond;
  EXPECT_EQ(broken(), "");
}

TEST_F(OperatorRulesTest, AListingHasTheWaitingMessagesAndNoAcknowledgedOne) {
  publish(1);
  publish(1);
  deliver(0, 2);
  deliver(1, 20);
  const auto broken_by = [this](std::set<MessageId> listed) {
    history.observations = {{0, {10 * kSecond, 10 * kSecond}, std::move(listed)}};
    return broken();
  };
  EXPECT_EQ(broken_by({1}), "");
  EXPECT_EQ(broken_by({}), "listing-is-true");
  EXPECT_EQ(broken_by({0, 1}), "listing-is-true");
}

TEST_F(OperatorRulesTest, TheFiguresOfAQueueCountItsMessagesAndConsumers) {
  queue().has_single_active_consumer = true;
  publish(1);
  deliver(0, 20);
  subscribe(1, 0);
  const Span at{10 * kSecond, 10 * kSecond};
  for (const std::size_t count : {0, 1, 2}) {
    history.observations = {{.span = at, .messages = count}};
    EXPECT_EQ(broken(), count == 1 ? "" : "figures-are-true");
    history.observations = {{.span = at, .consumers = count}};
    EXPECT_EQ(broken(), count >= 1 ? "" : "figures-are-true");
  }
}

}  // namespace

}  // namespace warren::simulation::combined
