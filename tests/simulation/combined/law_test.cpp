// Small histories of operated runs that break or keep the law.
#include "tests/simulation/combined/history_fixture.h"

namespace warren::simulation::combined {
namespace {

class LawTest : public HistoryCheckerTest {
 protected:
  LawTest() {
    history.is_operated = true;
    history.accounts = {{.queue = 0, .settled = 10}, {.queue = 1, .settled = 10}};
  }

  /// The queue is declared again a second after the answer.
  Request& delete_queue(QueueId id, int at) {
    request(Request::Kind::delete_queue, at, at + 1).queue = id;
    request(Request::Kind::declare, at + 2, at + 2).queue = id;
    return history.requests[history.requests.size() - 2];
  }
  /// The first message is rejected at 7 s.
  void reject_to_other_queue() {
    queue().dead_letter_queue = 1;
    publish(5);
    deliver(0, 6, Answer::rejected);
  }
};

TEST_F(LawTest, ADeletionExplainsOnlyTheMessagesThatTheBrokerHasCounted) {
  publish(5);
  publish(6);
  delete_queue(0, 10).count = 1;
  EXPECT_EQ(broken(), "deletion-counts-its-messages");
  history.accounts[0].unacknowledged = {{{0, 10 * kSecond}, 1}};
  EXPECT_EQ(broken(), "");
}

TEST_F(LawTest, AWholesaleDeletionCountsNothingButLeavesNothing) {
  publish(5);
  delete_queue(0, 10).is_wholesale = true;
  EXPECT_EQ(broken(), "");
  publish(15);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  deliver(1, 16);
  deliver(0, 20);
  EXPECT_EQ(broken(), "removed-stays-removed");
}

TEST_F(LawTest, AStoredValueChangesOnlyByAWriteOrAClearing) {
  using enum ValueAccess::Kind;
  const auto access = [this](ValueAccess::Kind kind, std::optional<std::uint64_t> value, int at) {
    history.value_accesses.push_back({kind, "offset", value, 0, {at * kSecond, at * kSecond}});
  };
  access(read, std::nullopt, 1);
  access(write, 7, 2);
  access(read, 7, 5);
  EXPECT_EQ(broken(), "");
  access(read, std::nullopt, 10);
  EXPECT_EQ(broken(), "last-value-is-kept");
  access(write, std::nullopt, 8);
  EXPECT_EQ(broken(), "");
  access(read, 7, 12);
  EXPECT_EQ(broken(), "last-value-is-kept");
}

TEST_F(LawTest, AFederatedMessageArrivesAgainOnlyIfItsLinkToAnotherBrokerWasInterrupted) {
  queue().is_federated = queue().has_foreign_upstream = true;
  history.link_starts = {kSecond};
  publish(5);
  deliver(0, 6);
  deliver(0, 10);
  EXPECT_EQ(broken(), "transfer-is-stored-once");
  history.link_starts.push_back(8 * kSecond);
  EXPECT_EQ(broken(), "");
  queue().has_foreign_upstream = false;
  EXPECT_EQ(broken(), "transfer-is-stored-once");
}

TEST_F(LawTest, EachPublishThatALimitShedsBecomesADeadLetter) {
  queue().sheds_refused = true;
  queue().dead_letter_queue = 1;
  history.accounts[0].dead_lettered = 1;
  Message& message = publish(5);
  message.publishes.insert(message.publishes.begin(), Publish{0, kSecond, kNever, kSecond});
  deliver(0, 6);
  EXPECT_EQ(broken(), "loss-has-a-reason");
  deliver(0, 7).queue = 1;
  EXPECT_EQ(broken(), "");
}

TEST_F(LawTest, AFaultExcusesAWrongCountUnlessTheQueueHadToBeEmpty) {
  publish(5);
  Request& deletion = delete_queue(0, 10);
  set_fault(Fault::Kind::stall, {1}, 9, 12);
  EXPECT_EQ(broken(), "");
  deletion.if_empty = true;
  EXPECT_EQ(broken(), "deletion-counts-its-messages");
}

TEST_F(LawTest, AShovelledMessageMayEndInEitherQueueIfTheCountsAllowIt) {
  queue().shovelled_to = 1;
  publish(5);
  delete_queue(1, 10).count = 0;
  EXPECT_EQ(broken(), "deletion-counts-its-messages");
  request(Request::Kind::purge, 20, 20).count = 1;
  EXPECT_EQ(broken(), "");
  // Only the purge can have taken this one, so the first must have been deleted.
  publish(15);
  EXPECT_EQ(broken(), "purge-acts-once");
  history.requests.front().count = 1;
  EXPECT_EQ(broken(), "");
}

TEST_F(LawTest, TheRescueOfAFailedQueueLosesNothingThatWaitedForIt) {
  reject_to_other_queue();
  history.outages = {{1, {2 * kSecond, 30 * kSecond}}};
  Request& deletion = delete_queue(1, 20);
  EXPECT_EQ(broken(), "");
  deletion.is_rescue = true;
  EXPECT_EQ(broken(), "deletion-counts-its-messages");
}

TEST_F(LawTest, OnlyAnotherChannelMayOvertakeARejectionWithTheDeletionOfItsExchange) {
  reject_to_other_queue();
  Request& deletion = request(Request::Kind::delete_exchange, 7, 8);
  deletion.queue = 1;
  EXPECT_EQ(broken(), "");
  deletion.connection = 1;
  EXPECT_EQ(broken(), "loss-has-a-reason");
}

TEST_F(LawTest, AStreamGetsADeadLetterOnceThroughAFault) {
  reject_to_other_queue();
  history.queues[1].type = Queue::Type::stream;
  history.accounts[0].dead_lettered = 1;
  set_fault(Fault::Kind::crash, {0}, 7, 9);
  deliver(0, 8).queue = 1;
  EXPECT_EQ(broken(), "");
  deliver(0, 10).queue = 1;
  EXPECT_EQ(broken(), "transfer-is-stored-once");
}

TEST_F(LawTest, ADeadLetterReachesBothAQueueAndItsSuccessorOnlyInAFault) {
  reject_to_other_queue();
  history.accounts[0].dead_lettered = 1;
  deliver(0, 8).queue = 1;
  delete_queue(1, 12);
  deliver(0, 20).queue = 1;
  EXPECT_EQ(broken(), "transfer-is-stored-once");
  set_fault(Fault::Kind::crash, {2}, 7, 9);
  EXPECT_EQ(broken(), "");
}

TEST_F(LawTest, AMoveThatIsRepeatedAfterAFaultStoresItsMessageOnce) {
  publish(5);
  for (const int at : {10, 20}) {
    history.removals.push_back({0, 0, kNever, history.messages.size()});
    publish(at).queues = {1};
    deliver(history.messages.size() - 1, at).queue = 1;
    EXPECT_EQ(broken(), at == 10 ? "" : "transfer-is-stored-once");
  }
}

TEST_F(LawTest, TheCountersShowEachAcknowledgementAndNoUnaskedDeparture) {
  publish(5);
  deliver(0, 6);
  EXPECT_EQ(broken(), "");
  history.accounts[0].purged = 1;
  EXPECT_EQ(broken(), "counters-agree");
  history.accounts[0] = {};
  EXPECT_EQ(broken(), "counters-agree");
}

TEST_F(LawTest, AnAutoDeleteQueueOutlastsTheCancellationThatAnOutageBrings) {
  queue().lifetime = Queue::Lifetime::auto_delete;
  subscribe(1, 5);
  close(1, 20);
  history.endings = {{0, 25 * kSecond}};
  EXPECT_EQ(broken(), "");
  history.outages = {{0, {20 * kSecond, 25 * kSecond}}};
  EXPECT_EQ(broken(), "ending-has-a-reason");
}

TEST_F(LawTest, OnlyTheDeclarationThatCreatesAQuorumQueuePostponesItsExpiry) {
  queue().lifetime = Queue::Lifetime::expiring;
  queue().limit = Queue::Limit::time_to_live;
  queue().dead_letter_queue = 1;
  request(Request::Kind::declare, 10, 10);
  request(Request::Kind::declare, 16, 16);
  publish(17);
  EXPECT_EQ(broken(), "");
  history.endings = {{0, 15 * kSecond}};
  EXPECT_EQ(broken(), "loss-has-a-reason");
  history.endings.clear();
  queue().type = Queue::Type::classic;
  EXPECT_EQ(broken(), "loss-has-a-reason");
}

TEST_F(LawTest, TheInputOfADepartedPublisherOutlastsAnAlarmWhileItsNodeHasRoom) {
  set_fault(Fault::Kind::alarm, {0}, 4, 20);
  history.connections[2].node = 0;
  for (const int connection : {2, 0}) {
    Message& message = publish(5);
    message.wants_confirm = false;
    message.publishes[0].connection = static_cast<ConnectionId>(connection);
    close(message.publishes[0].connection, 6);
  }
  deliver(0, 21);
  history.most_departed_publishers = 2;
  EXPECT_EQ(broken(), "loss-has-a-reason");
  history.most_departed_publishers = 1;
  EXPECT_EQ(broken(), "");
}

TEST_F(LawTest, OnlyAnOutageOfItsOwnQueueMayDelayADeclaration) {
  history.declarations = {{0, 1, {10 * kSecond, 15 * kSecond}}};
  history.outages = {{1, {5 * kSecond, 15 * kSecond}}};
  EXPECT_EQ(broken(), "declaration-succeeds");
  history.outages[0].queue = 0;
  EXPECT_EQ(broken(), "");
}

TEST_F(LawTest, ACalmClusterAnswersABulkCommitInTwoSeconds) {
  publish(5);
  deliver(0, 6);
  history.commits = {{0, 2 * kSecond, 5 * kSecond, {}, std::vector<MessageId>(kBulkResults)}};
  EXPECT_EQ(broken(), "commit-takes-few-syncs");
  history.commits[0].sent_at = 4 * kSecond;
  EXPECT_EQ(broken(), "");
}

TEST_F(LawTest, AMovePushesNoMessageOutOfAFullTarget) {
  history.queues[1].limit = Queue::Limit::length;
  history.accounts[1].discarded = 1;
  EXPECT_EQ(broken(), "");
  queue().moved_to = 1;
  EXPECT_EQ(broken(), "counters-agree");
}

TEST_F(LawTest, ABackupOfAFlowHasAMessageInOneOfItsQueues) {
  queue().shovelled_to = 1;
  publish(5);
  deliver(0, 20).queue = 1;
  history.flow_backups = {{{0, 1}, {10 * kSecond, 12 * kSecond}}};
  EXPECT_EQ(broken(), "backup-is-whole");
  history.flow_backups[0].messages = {0};
  EXPECT_EQ(broken(), "");
}

}  // namespace
}  // namespace warren::simulation::combined
