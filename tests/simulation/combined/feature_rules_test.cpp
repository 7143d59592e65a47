// The checker's rules for limits, pace, priorities, polls, temporary queues, backups and alarms.
#include "tests/simulation/combined/history_fixture.h"

namespace warren::simulation::combined {
namespace {

class FeatureRulesTest : public HistoryCheckerTest {
 protected:
  /// The operator gets the answer a second later.
  PolicyChange& set_policy(Limits limits, int at) {
    history.policy_changes.push_back({0, limits, at * kSecond, (at + 1) * kSecond});
    return history.policy_changes.back();
  }
  /// A tenant on node 1 declares and binds its queue, and subscribes two seconds later.
  Tenure& rent(Queue::Lifetime lifetime, int from, int to) {
    queue().lifetime = lifetime;
    history.tenures.push_back(
        {0, 1, true, from * kSecond, from * kSecond, (from + 2) * kSecond, to * kSecond});
    return history.tenures.back();
  }
};

TEST_F(FeatureRulesTest, ALimitDropsNothingAfterItsRemovalIsAnswered) {
  set_policy({Queue::Limit::length}, 1);
  PolicyChange& removal = set_policy({}, 10);
  publish(10);
  EXPECT_EQ(broken(), "");
  publish(12);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  removal.succeeded_at = kNever;
  EXPECT_EQ(broken(), "");
}

TEST_F(FeatureRulesTest, ALimitThatAnAlterationHasLiftedMakesNoDeadLetters) {
  queue().limit = Queue::Limit::length;
  queue().dead_letter_queue = 1;
  publish(12);
  deliver(0, 13).queue = 1;
  history.alterations = {{0, 2, 10 * kSecond, 11 * kSecond, 1}};
  EXPECT_EQ(broken(), "");
  history.alterations.back().lifts_limit = true;
  EXPECT_EQ(broken(), "former-limit-is-gone");
}

TEST_F(FeatureRulesTest, FormerArgumentsFailFromTheAnswerToTheirEndUntilTheyReturn) {
  history.alterations = {{0, 1, 10 * kSecond, 11 * kSecond, 1, false, true}};
  Declaration& declaration = history.declarations.emplace_back();
  declaration.span = {20 * kSecond, 20 * kSecond};
  EXPECT_EQ(broken(), "ended-arguments-fail");
  declaration.refusal = "PRECONDITION_FAILED - inequivalent arg";
  EXPECT_EQ(broken(), "");
  history.alterations.push_back({0, 0, 15 * kSecond, 16 * kSecond, 2});
  EXPECT_EQ(broken(), "declaration-succeeds");
}

TEST_F(FeatureRulesTest, AQueueRefusesOnlyWhileItMayHaveALimit) {
  publish(12).publishes = {{0, 12 * kSecond, kNever, 12 * kSecond}};
  set_policy({Queue::Limit::refusal}, 1);
  EXPECT_EQ(broken(), "");
  set_policy({}, 10);
  EXPECT_EQ(broken(), "calm-cluster-confirms");
}

TEST_F(FeatureRulesTest, ATimeToLiveHoldsFromItsAnswerUntilTheNextRequest) {
  set_policy({Queue::Limit::time_to_live}, 1);
  publish(5);
  deliver(0, 12);
  EXPECT_EQ(broken(), "expired-is-not-delivered");
  set_policy({}, 7);
  EXPECT_EQ(broken(), "");
}

TEST_F(FeatureRulesTest, WorkersHoldNoMoreThanMaxUnacked) {
  PolicyChange& policy = set_policy({.max_unacked = 2}, 1);
  for (int n = 0; n < 3; ++n) {
    publish(5);
    deliver(n, 10 + n).answered_at = 15 * kSecond;
  }
  EXPECT_EQ(broken(), "pace-is-kept");
  policy.limits.max_unacked = 3;
  EXPECT_EQ(broken(), "");
}

TEST_F(FeatureRulesTest, AQueueSavesUpOneSecondOfItsRate) {
  set_policy({.deliveries_per_second = 2}, 1);
  for (int n = 0; n < 3; ++n) {
    publish(5);
    deliver(n, 10);
  }
  EXPECT_EQ(broken(), "pace-is-kept");
  history.deliveries.back().at += kSecond / 2;
  EXPECT_EQ(broken(), "");
}

TEST_F(FeatureRulesTest, AWorkerIdlesOnlyWhileAPacedQueueHasNoFreePlace) {
  PolicyChange& policy = set_policy({.max_unacked = 1}, 1);
  subscribe(2, 0);
  publish(5);
  publish(5);
  deliver(0, 5).answered_at = 20 * kSecond;
  deliver(1, 20).connection = 2;
  EXPECT_EQ(broken(), "");
  policy.limits.max_unacked = 2;
  EXPECT_EQ(broken(), "no-idle-worker");
  policy.limits.max_unacked = 1;
  set_policy({}, 10);
  EXPECT_EQ(broken(), "no-idle-worker");
}

TEST_F(FeatureRulesTest, AReturnedMessageWaitsForItsRetryDelay) {
  queue().retry_delay = 2 * kSecond;
  publish(5);
  deliver(0, 6, Answer::requeued);
  redeliver(0, 8);
  EXPECT_EQ(broken(), "retry-waits");
  history.deliveries.back().at = 9 * kSecond;
  EXPECT_EQ(broken(), "");
}

TEST_F(FeatureRulesTest, AHigherPriorityOvertakesOnlyInAQueueWithPriorities) {
  publish(5);
  publish(6).priority = 5;
  deliver(1, 10);
  deliver(0, 15);
  EXPECT_EQ(broken(), "publisher-order");
  queue().has_priorities = true;
  EXPECT_EQ(broken(), "");
  std::swap(history.deliveries[0].message, history.deliveries[1].message);
  EXPECT_EQ(broken(), "priority-goes-first");
}

TEST_F(FeatureRulesTest, AGetFindsAMessageThatIsReady) {
  publish(5);
  deliver(0, 20);
  history.empty_polls = {{0, {4 * kSecond, 5 * kSecond}}};
  EXPECT_EQ(broken(), "");
  history.empty_polls = {{0, {10 * kSecond, 10 * kSecond}}};
  EXPECT_EQ(broken(), "get-finds-ready-message");
}

TEST_F(FeatureRulesTest, AQueueThatIsDeclaredAfterAnAnsweredCloseKeepsItsMessages) {
  Tenure& tenure = rent(Queue::Lifetime::auto_delete, 10, 20);
  publish(9);
  publish(20);
  EXPECT_EQ(broken(), "");
  publish(11);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  tenure.follows_answer = false;
  EXPECT_EQ(broken(), "");
  tenure.failure = "the consumer was cancelled";
  EXPECT_EQ(broken(), "successor-stays");
}

TEST_F(FeatureRulesTest, AnExclusiveQueueInheritsNoMessage) {
  rent(Queue::Lifetime::exclusive, 10, 20);
  publish(9);
  deliver(0, 12);
  EXPECT_EQ(broken(), "successor-is-empty");
  queue().lifetime = Queue::Lifetime::auto_delete;
  EXPECT_EQ(broken(), "");
}

TEST_F(FeatureRulesTest, ATemporaryQueueSendsTheDeadLettersOfItsLastRejections) {
  rent(Queue::Lifetime::exclusive, 10, 20);
  queue().dead_letter_queue = 1;
  publish(19);
  deliver(0, 19, Answer::rejected);
  close(1, 20);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  deliver(0, 21).queue = 1;
  EXPECT_EQ(broken(), "");
}

TEST_F(FeatureRulesTest, AQueueThatExpiresInAStallSendsTheMessagesThatWereDueBefore) {
  queue().lifetime = Queue::Lifetime::expiring;
  queue().limit = Queue::Limit::time_to_live;
  queue().dead_letter_queue = 1;
  request(Request::Kind::declare, 10, 10);
  publish(16);
  set_fault(Fault::Kind::stall, {0}, 12, 30);
  EXPECT_EQ(broken(), "");
  publish(11);
  EXPECT_EQ(broken(), "loss-has-a-reason");
}

TEST_F(FeatureRulesTest, ABackupHoldsTheMessagesThatWaitFromItsBeginningToItsEnd) {
  publish(5);
  publish(11);
  deliver(0, 20);
  deliver(1, 21);
  history.backups = {{0, {10 * kSecond, 15 * kSecond}}};
  EXPECT_EQ(broken(), "backup-is-whole");
  history.backups.back().span.end = 25 * kSecond;
  EXPECT_EQ(broken(), "");
  history.backups = {{0, {10 * kSecond, 15 * kSecond}, {0}}};
  EXPECT_EQ(broken(), "");
}

TEST_F(FeatureRulesTest, ARestoreAddsEachSavedMessageOnce) {
  queue().restored_into = 1;
  publish(5);
  deliver(0, 20);
  history.backups = {{0, {10 * kSecond, 15 * kSecond}, {0}, true}};
  EXPECT_EQ(broken(), "restore-is-whole");
  deliver(0, 30).queue = 1;
  EXPECT_EQ(broken(), "");
  redeliver(0, 32);
  history.deliveries.back().queue = 1;
  EXPECT_EQ(broken(), "repetition-has-a-reason");
}

TEST_F(FeatureRulesTest, AnAlarmLosesOnlyTheUnconfirmedMessagesOfAPublisherThatLeaves) {
  Message& message = publish(10);
  message.wants_confirm = false;
  set_fault(Fault::Kind::alarm, {2}, 10, 20);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  close(0, 15);
  EXPECT_EQ(broken(), "");
  message.wants_confirm = true;
  EXPECT_EQ(broken(), "loss-has-a-reason");
}

TEST_F(FeatureRulesTest, AStreamMustNotStoreTheRepetitionOfANamedPublisher) {
  queue().type = Queue::Type::stream;
  publish_twice(1);
  deliver(0, 3);
  deliver(0, 4);
  EXPECT_EQ(broken(), "");
  history.messages[0].has_named_publisher = true;
  EXPECT_EQ(broken(), "named-is-stored-once");
}

TEST_F(FeatureRulesTest, RetentionExplainsNoLossOfTheLastMessage) {
  queue().type = Queue::Type::stream;
  publish(1);
  publish(5);
  deliver(1, 6);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  queue().retention = Queue::Retention::age;
  EXPECT_EQ(broken(), "");
  history.deliveries.clear();
  EXPECT_EQ(broken(), "loss-has-a-reason");
}

TEST_F(FeatureRulesTest, ARetentionBySizeExplainsALossOnlyAfterManyLaterBytes) {
  queue().type = Queue::Type::stream;
  queue().retention = Queue::Retention::bytes;
  publish(1);
  for (MessageId id = 1; id < 15; ++id) {
    publish(static_cast<int>(3 * id));
    deliver(id, static_cast<int>(3 * id + 1));
    if (id == 3) {
      EXPECT_EQ(broken(), "loss-has-a-reason");
    }
  }
  EXPECT_EQ(broken(), "");
}

TEST_F(FeatureRulesTest, AConsumerTimeoutTakesBackOnlyAnOverdueDeliveryAndDoesSoInTime) {
  queue().has_consumer_timeout = true;
  publish(1);
  deliver(0, 2);
  redeliver(0, 20);
  EXPECT_EQ(broken(), "repetition-has-a-reason");
  history.deliveries[0].answered_at = 10 * kSecond;
  EXPECT_EQ(broken(), "");
  history.deliveries[0].answered_at = 15 * kSecond;
  EXPECT_EQ(broken(), "timeout-is-kept");
}

}  // namespace
}  // namespace warren::simulation::combined
