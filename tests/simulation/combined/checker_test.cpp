// Each rule of the checker gets a history that breaks it, and a similar one that is allowed.
#include "tests/simulation/combined/history_fixture.h"

namespace warren::simulation::combined {
namespace {

TEST_F(HistoryCheckerTest, NoFaultExplainsTheLossOfAConfirmedMessage) {
  publish(10);
  set_fault(Fault::Kind::power_loss, {0, 1, 2}, 10, 20);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  deliver(0, 30, Answer::requeued);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  redeliver(0, 32);
  EXPECT_EQ(broken(), "");
}

TEST_F(HistoryCheckerTest, AMessageWithoutAConfirmIsLostOnlyWithItsOwnNode) {
  publish(10).wants_confirm = false;
  set_fault(Fault::Kind::isolation, {0}, 5, 40);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  set_fault(Fault::Kind::crash, {1}, 10, 20);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  set_fault(Fault::Kind::crash, {0}, 15, 20);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  set_fault(Fault::Kind::crash, {0}, 10, 20);
  EXPECT_EQ(broken(), "");
}

TEST_F(HistoryCheckerTest, AStopStoresTheMessagesThatItHasReadOrSaysThatItGivesThemUp) {
  publish(10).wants_confirm = false;
  set_fault(Fault::Kind::stop, {0}, 10, 20);
  EXPECT_EQ(broken(), "");
  history.faults.front().span.begin += kSecond / 10;
  EXPECT_EQ(broken(), "loss-has-a-reason");
  history.faults.front().given_up = "1 message without a confirm";
  EXPECT_EQ(broken(), "stop-pays-its-debts");
  queue().few_copies = {{}};
  EXPECT_EQ(broken(), "");
}

TEST_F(HistoryCheckerTest, AnAlterationActsWholeOrNotAtAll) {
  history.alterations = {{0, 1, 10 * kSecond}};
  history.sightings = {{0, {0, 11 * kSecond}, 0, 0}};
  EXPECT_EQ(broken(), "");
  history.alterations = {{0, 1, 10 * kSecond, 11 * kSecond, 1}};
  EXPECT_EQ(broken(), "alteration-is-kept");
  history.sightings.push_back({0, {11 * kSecond, 60 * kSecond}, 1, std::nullopt});
  EXPECT_EQ(broken(), "alteration-is-whole");
  history.sightings.back().version = 1;
  EXPECT_EQ(broken(), "");
  history.alterations.push_back({0, 2, 10 * kSecond, 11 * kSecond, 1});
  EXPECT_EQ(broken(), "alteration-is-whole");
}

TEST_F(HistoryCheckerTest, NoFaultExplainsTheRefusalOfFormerArguments) {
  history.declarations = {{0, 0, {10 * kSecond, 20 * kSecond}}};
  EXPECT_EQ(broken(), "declaration-succeeds");
  history.declarations = {{0, 0, {10 * kSecond, 11 * kSecond}, "NOT_FOUND"}};
  EXPECT_EQ(broken(), "declaration-succeeds");
  set_fault(Fault::Kind::crash, {1}, 9, 20);
  EXPECT_EQ(broken(), "");
  history.declarations.back().refusal = "PRECONDITION_FAILED - inequivalent arg";
  EXPECT_EQ(broken(), "declaration-succeeds");
}

TEST_F(HistoryCheckerTest, AQueueThatHasBecomeAQuorumQueueKeepsItsTransientBacklog) {
  queue().type = Queue::Type::classic;
  queue().is_altered = true;
  queue().only_copy[0] = {{}};
  publish(10).is_persistent = false;
  history.alterations = {{0, 1, 20 * kSecond}};
  history.sightings = {{0, {0, 20 * kSecond}, 0, 0}, {0, {20 * kSecond, 60 * kSecond}, 1, 1, true}};
  set_fault(Fault::Kind::power_loss, {0, 1, 2}, 21, 25);
  EXPECT_EQ(broken(), "");
  set_fault(Fault::Kind::power_loss, {0, 1, 2}, 40, 45);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  history.alterations = {{0, 1, 19 * kSecond, 20 * kSecond, 1}};
  set_fault(Fault::Kind::stop, {0}, 20, 25);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  queue().few_copies = {{}};
  history.faults.front().given_up = "5 transient messages";
  EXPECT_EQ(broken(), "");
}

TEST_F(HistoryCheckerTest, ATransientBacklogMustSurviveGrowthAndTheCrashOfOneCopy) {
  queue().type = Queue::Type::classic;
  queue().only_copy[0] = {{0, 20 * kSecond}};
  publish(10).is_persistent = false;
  EXPECT_EQ(broken(), "loss-has-a-reason");
  set_fault(Fault::Kind::crash, {0}, 40, 45);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  set_fault(Fault::Kind::power_loss, {0, 1, 2}, 40, 45);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  set_fault(Fault::Kind::crash, {1}, 12, 15);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  set_fault(Fault::Kind::stall, {0}, 12, 15);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  set_fault(Fault::Kind::stop, {0}, 21, 25);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  set_fault(Fault::Kind::crash, {0}, 21, 25);
  EXPECT_EQ(broken(), "");
  queue().type = Queue::Type::quorum;
  EXPECT_EQ(broken(), "loss-has-a-reason");
}

TEST_F(HistoryCheckerTest, ANonDurableQueueEndsInACrashButNotInAStall) {
  queue().type = Queue::Type::non_durable;
  queue().only_copy[0] = {{0, 20 * kSecond}};
  publish(10);
  set_fault(Fault::Kind::crash, {1}, 20, 40);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  set_fault(Fault::Kind::stall, {0}, 20, 40);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  set_fault(Fault::Kind::crash, {0}, 20, 40);
  EXPECT_EQ(broken(), "");
}

TEST_F(HistoryCheckerTest, AutoAckLosesOnlyMessagesOnTheirWay) {
  queue().has_auto_ack = true;
  subscribe(1, 0);
  publish(10);
  close(1, 20);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  close(1, 10);
  EXPECT_EQ(broken(), "");
}

TEST_F(HistoryCheckerTest, APurgeExplainsNoMoreLossesThanItHasCounted) {
  publish(5);
  publish(12);
  publish(13);
  Request& purge = request(Request::Kind::purge, 10, 30);
  purge.count = 2;
  EXPECT_EQ(broken(), "purge-acts-once");
  purge.count = 4;
  EXPECT_EQ(broken(), "");
  publish(31);
  EXPECT_EQ(broken(), "loss-has-a-reason");
}

TEST_F(HistoryCheckerTest, APurgeThatWasGivenUpOnAnIsolatedNodeExplainsNothing) {
  request(Request::Kind::purge, 20, std::nullopt);
  close(2, 22);
  publish(25);
  set_fault(Fault::Kind::isolation, {2}, 10, 30);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  set_fault(Fault::Kind::stall, {1}, 10, 30);  // The purge may be in the leader's socket.
  EXPECT_EQ(broken(), "");
}

TEST_F(HistoryCheckerTest, ARepetitionReplacesAPurgedMessageUnlessItIsDeduplicated) {
  Message& message = publish_twice(10);
  request(Request::Kind::purge, 10, 10).count = 1;
  EXPECT_EQ(broken(), "loss-has-a-reason");
  message.is_deduplicated = true;
  EXPECT_EQ(broken(), "");
}

TEST_F(HistoryCheckerTest, APurgeLeavesAJobInWork) {
  publish(5);
  deliver(0, 6, Answer::none);
  request(Request::Kind::purge, 10, 11).count = 1;
  close(1, 15);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  close(1, 9);
  EXPECT_EQ(broken(), "");
}

TEST_F(HistoryCheckerTest, APurgedMessageDoesNotComeBack) {
  publish(5);
  deliver(0, 20);
  EXPECT_EQ(broken(), "");
  request(Request::Kind::purge, 10, 11);
  EXPECT_EQ(broken(), "removed-stays-removed");
}

TEST_F(HistoryCheckerTest, OnlyACutOffNodeMayAnswerADeclarationForADeletedQueue) {
  request(Request::Kind::delete_queue, 13, 14).connection = 0;
  request(Request::Kind::declare, 15, 16);
  publish(20);
  set_fault(Fault::Kind::isolation, {1}, 10, 30);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  set_fault(Fault::Kind::isolation, {2}, 10, 30);
  EXPECT_EQ(broken(), "");
}

TEST_F(HistoryCheckerTest, NotEvenTheCutOffNodeWithItsOnlyCopyMayConfirmForADeletedQueue) {
  request(Request::Kind::delete_queue, 13, 14);
  request(Request::Kind::declare, 15, 16);
  publish(20);
  set_fault(Fault::Kind::muteness, {0}, 10, 30);
  queue().only_copy[0] = {{}};
  EXPECT_EQ(broken(), "loss-has-a-reason");
}

TEST_F(HistoryCheckerTest, ALateDeletionMustNotHitANewQueueOfTheSameName) {
  set_fault(Fault::Kind::deafness, {2}, 10, 30);
  publish(5);
  request(Request::Kind::delete_queue, 10, std::nullopt);
  close(2, 12);
  request(Request::Kind::delete_queue, 13, 14).connection = 0;
  request(Request::Kind::declare, 15, 16).connection = 0;
  EXPECT_EQ(broken(), "");
  publish(20);
  EXPECT_EQ(broken(), "loss-has-a-reason");
}

TEST_F(HistoryCheckerTest, AMissingBindingExplainsOnlyTheMessagesOfItsTime) {
  request(Request::Kind::unbind, 10, 11);
  request(Request::Kind::declare, 15, 16);
  publish(12);
  EXPECT_EQ(broken(), "");
  Message& earlier = publish(8);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  earlier.delay = 3 * kSecond;
  EXPECT_EQ(broken(), "");
}

TEST_F(HistoryCheckerTest, AnAlarmMayBlockAPublishThatAStallHasKeptUnread) {
  publish(10).wants_confirm = false;
  close(0, 12);
  set_fault(Fault::Kind::stall, {1}, 9, 20);
  history.faults.push_back({Fault::Kind::alarm, {0}, {15 * kSecond, 20 * kSecond}});
  EXPECT_EQ(broken(), "loss-has-a-reason");
  history.faults.front().nodes = {0};
  EXPECT_EQ(broken(), "");
}

TEST_F(HistoryCheckerTest, ARejectedMessageMustReachItsDeadLetterQueueOnce) {
  queue().dead_letter_queue = 1;
  publish(5);
  deliver(0, 6, Answer::rejected);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  deliver(0, 8).queue = 1;
  EXPECT_EQ(broken(), "");
  deliver(0, 10).queue = 1;
  EXPECT_EQ(broken(), "repetition-is-marked transfer-is-stored-once");
  set_fault(Fault::Kind::crash, {2}, 7, 9);
  EXPECT_EQ(broken(), "repetition-is-marked transfer-is-stored-once");
}

TEST_F(HistoryCheckerTest, AMessageReachesExactlyTheQueuesOfItsRoute) {
  Message& message = publish(5);
  message.queues = {0, 1};
  deliver(0, 6);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  message.goes_to_one_queue = true;
  EXPECT_EQ(broken(), "");
  deliver(0, 7).queue = 1;
  EXPECT_EQ(broken(), "delivery-was-routed");
  message.queues = {0};
  EXPECT_EQ(broken(), "delivery-was-routed");
}

TEST_F(HistoryCheckerTest, AJobRunsTwiceOnlyIfItsAcknowledgementCanHaveBeenLost) {
  publish(5);
  deliver(0, 10);
  redeliver(0, 40);
  set_fault(Fault::Kind::stall, {1}, 10, 18);
  EXPECT_EQ(broken(), "repetition-has-a-reason");
  set_fault(Fault::Kind::crash, {2}, 10, 30);
  EXPECT_EQ(broken(), "repetition-has-a-reason");
  set_fault(Fault::Kind::crash, {1}, 20, 30);
  EXPECT_EQ(broken(), "repetition-has-a-reason");
  set_fault(Fault::Kind::crash, {0, 2}, 10, 30);
  EXPECT_EQ(broken(), "");
  set_fault(Fault::Kind::stall, {1}, 10, 30);
  EXPECT_EQ(broken(), "");
  history.deliveries.back().is_redelivered = false;
  EXPECT_EQ(broken(), "repetition-is-marked");
}

TEST_F(HistoryCheckerTest, EachRepeatedPublishExplainsOneFurtherDelivery) {
  publish_twice(5);
  deliver(0, 10);
  deliver(0, 12);
  EXPECT_EQ(broken(), "");
  redeliver(0, 14);
  EXPECT_EQ(broken(), "repetition-has-a-reason");
}

TEST_F(HistoryCheckerTest, OnlyARedeliveredMessageMayFallBehindItsSuccessor) {
  publish(5);
  publish(6);
  deliver(1, 10);
  deliver(0, 12);
  EXPECT_EQ(broken(), "publisher-order");
  history.deliveries.back().is_redelivered = true;
  EXPECT_EQ(broken(), "");
}

TEST_F(HistoryCheckerTest, ADeduplicatingExchangeKeepsTheOrderForAnUnavailableQueue) {
  publish(5).is_deduplicated = true;
  publish(20).is_deduplicated = true;
  deliver(1, 20);
  deliver(0, 22);
  set_fault(Fault::Kind::crash, {2}, 4, 19);
  EXPECT_EQ(broken(), "publisher-order");
  queue().few_copies = {{0, 30 * kSecond}};
  EXPECT_EQ(broken(), "publisher-order");
}

TEST_F(HistoryCheckerTest, ALatePublishBreaksTheOrderOfAKeyOrASession) {
  set_fault(Fault::Kind::isolation, {2}, 1, 20);
  publish_twice(10).is_from_mqtt = true;
  publish(12).is_from_mqtt = true;
  deliver(0, 11);
  deliver(1, 13);
  deliver(0, 21);
  EXPECT_EQ(broken(), "");
  queue().type = Queue::Type::mqtt_session;
  EXPECT_EQ(broken(), "key-order");
  queue() = {.name = "work", .has_message_groups = true};
  EXPECT_EQ(broken(), "key-order");
  set_fault(Fault::Kind::isolation, {2}, 10, 13);
  EXPECT_EQ(broken(), "");
  history.messages.front().is_deduplicated = true;
  EXPECT_EQ(broken(), "key-order repetition-has-a-reason repetition-is-marked");
}

TEST_F(HistoryCheckerTest, AKeyWaitsForItsAcknowledgement) {
  queue().has_message_groups = true;
  publish(5);
  Message& second = publish(6);
  deliver(0, 10).answered_at = 15 * kSecond;
  deliver(1, 12);
  EXPECT_EQ(broken(), "key-has-one-worker");
  second.key = 1;
  EXPECT_EQ(broken(), "");
}

TEST_F(HistoryCheckerTest, AWindowHasOneWorkerAndALimit) {
  queue() = {.name = "work", .has_message_groups = true, .group_window = 2};
  for (int n = 0; n < 3; ++n) {
    publish(5 + n);
    deliver(n, 10 + n).answered_at = 15 * kSecond;
  }
  EXPECT_EQ(broken(), "key-has-one-worker");
  queue().group_window = 3;
  EXPECT_EQ(broken(), "");
  history.deliveries.back().connection = 2;
  EXPECT_EQ(broken(), "key-has-one-worker");
}

TEST_F(HistoryCheckerTest, OnlyAReturnedMessageOfAWindowComesAfterItsSuccessor) {
  queue().has_message_groups = true;
  publish(5);
  publish(6);
  deliver(0, 10, Answer::requeued);
  deliver(1, 11);
  redeliver(0, 13);
  EXPECT_EQ(broken(), "key-order");
  queue().group_window = 2;
  EXPECT_EQ(broken(), "");
  history.deliveries.erase(history.deliveries.begin());
  EXPECT_EQ(broken(), "key-order");
}

TEST_F(HistoryCheckerTest, AWorkerIdlesBesideAReadyMessageOnlyInAFault) {
  subscribe(1, 0);
  publish(5);
  deliver(0, 25);
  EXPECT_EQ(broken(), "no-idle-worker");
  set_fault(Fault::Kind::stall, {0}, 5, 10);
  EXPECT_EQ(broken(), "no-idle-worker");
  set_fault(Fault::Kind::stall, {0}, 5, 20);
  EXPECT_EQ(broken(), "");
}

TEST_F(HistoryCheckerTest, AFreeKeyDoesNotWaitInABufferWhileAnotherWorkerIdles) {
  subscribe(2, 0);
  publish(3).key = 1;
  deliver(0, 3).answered_at = 15 * kSecond;
  publish(5);
  Delivery& buffered = deliver(1, 5);
  buffered.work_began_at = buffered.answered_at = 15 * kSecond;
  EXPECT_EQ(broken(), "");
  queue().has_message_groups = true;
  EXPECT_EQ(broken(), "no-idle-worker");
  subscribe(2, 6);
  EXPECT_EQ(broken(), "");
}

TEST_F(HistoryCheckerTest, APublishIsRefusedOrSlowOnlyInAFault) {
  Publish& attempt = publish(5).publishes.front();
  deliver(0, 20);
  attempt.confirmed_at = 15 * kSecond;
  EXPECT_EQ(broken(), "calm-cluster-confirms");
  attempt = {0, 5 * kSecond, kNever, 6 * kSecond};
  EXPECT_EQ(broken(), "calm-cluster-confirms");
  set_fault(Fault::Kind::isolation, {0}, 1, 10);
  EXPECT_EQ(broken(), "");
}

}  // namespace
}  // namespace warren::simulation::combined
