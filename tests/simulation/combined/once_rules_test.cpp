// Small histories for the rules about late returns, transfers, commits and deduplication windows.
#include "tests/simulation/combined/history_fixture.h"

namespace warren::simulation::combined {
namespace {

class OnceRulesTest : public HistoryCheckerTest {
 protected:
  /// The worker on node 1 commits its answers to these deliveries, and one result for each route.
  Commit& commit(int at, std::vector<std::size_t> settled,
                 const std::vector<std::vector<QueueId>>& routes) {
    const CommitId id = history.commits.size();
    Commit& commit = history.commits.emplace_back(Commit{1, at * kSecond});
    commit.settled = std::move(settled);
    for (const std::size_t delivery : commit.settled) history.deliveries[delivery].commit = id;
    for (const std::vector<QueueId>& route : routes) {
      commit.results.push_back(history.messages.size());
      history.messages.push_back({route, {{1, at * kSecond}}});
      history.messages.back().commit = id;
    }
    return commit;
  }
  /// A worker on node 2 gets the message from this queue.
  Delivery& deliver_from(QueueId queue, MessageId message, int at) {
    Delivery& delivery = deliver(message, at);
    delivery.queue = queue;
    delivery.connection = 2;
    return delivery;
  }
  /// The first message has an id, and is confirmed twice on these connections.
  Message& publish_again(ConnectionId first, ConnectionId second, int at) {
    Message& message = publish(5);
    message.message_id = "id";
    message.publishes = {{first, 5 * kSecond, 5 * kSecond}, {second, at * kSecond, at * kSecond}};
    return message;
  }
};

TEST_F(OnceRulesTest, ALateReturnDoesNotTakeAJobFromItsNextWorkerWithinTheGrace) {
  publish(5);
  deliver(0, 9, Answer::requeued).connection = 0;
  redeliver(0, 10);
  deliver_from(0, 0, 14).is_redelivered = true;
  set_fault(Fault::Kind::muteness, {1}, 10, 16);
  EXPECT_EQ(broken(), "repetition-has-a-reason");
  set_fault(Fault::Kind::muteness, {1}, 10, 30);
  EXPECT_EQ(broken(), "");
}

TEST_F(OnceRulesTest, NoFaultDoublesTheDeadLetterOfALoggedMessage) {
  queue() = {.name = "work", .type = Queue::Type::classic, .dead_letter_queue = 1};
  Message& message = publish(5);
  deliver(0, 6, Answer::rejected);
  deliver_from(1, 0, 8);
  deliver_from(1, 0, 10);
  set_fault(Fault::Kind::crash, {0}, 7, 9);
  EXPECT_EQ(broken(), "repetition-is-marked transfer-is-stored-once");
  message.is_persistent = false;
  EXPECT_EQ(broken(), "repetition-is-marked transfer-is-stored-once");
  queue().only_copy[0] = {{}};
  EXPECT_EQ(broken(), "");
  message.is_persistent = true;
  EXPECT_EQ(broken(), "repetition-is-marked transfer-is-stored-once");
  queue().type = Queue::Type::non_durable;
  EXPECT_EQ(broken(), "");
}

TEST_F(OnceRulesTest, AMessageThatIsRejectedTwiceDiesOnce) {
  queue().dead_letter_queue = 1;
  publish(5);
  deliver(0, 6, Answer::rejected);
  set_fault(Fault::Kind::crash, {1}, 7, 9);
  deliver(0, 10, Answer::rejected).is_redelivered = true;
  deliver_from(1, 0, 20);
  EXPECT_EQ(broken(), "");
  deliver_from(1, 0, 22);
  EXPECT_EQ(broken(), "repetition-is-marked transfer-is-stored-once");
}

TEST_F(OnceRulesTest, NoQueueOrStreamGetsADelayedMessageTwice) {
  publish(5).delay = kSecond;
  deliver(0, 8);
  deliver(0, 10);
  set_fault(Fault::Kind::crash, {2}, 6, 9);
  EXPECT_EQ(broken(), "repetition-is-marked transfer-is-stored-once");
  queue().type = Queue::Type::stream;
  EXPECT_EQ(broken(), "repetition-is-marked transfer-is-stored-once");
}

TEST_F(OnceRulesTest, AnExchangeThatDeduplicatesRepeatsARouteOnlyToANewQueueInAFault) {
  queue().lifetime = Queue::Lifetime::auto_delete;
  history.tenures = {{0, 1, true, kSecond, kSecond, kSecond, 7 * kSecond}};
  publish(5).is_deduplicated = true;
  deliver(0, 5);
  deliver_from(0, 0, 10);
  set_fault(Fault::Kind::crash, {0}, 5, 9);
  EXPECT_EQ(broken(), "repetition-has-a-reason repetition-is-marked");
  history.tenures.push_back({0, 2, true, 8 * kSecond, 8 * kSecond, 8 * kSecond, 20 * kSecond});
  EXPECT_EQ(broken(), "");
  history.faults.clear();
  history.tenures.back().declared_at = 5 * kSecond;
  EXPECT_EQ(broken(), "repetition-has-a-reason repetition-is-marked");
}

TEST_F(OnceRulesTest, ADeadLetterIsNotDeliveredByItsSourceAfterwards) {
  queue().dead_letter_queue = 1;
  publish(5);
  deliver(0, 6, Answer::rejected);
  set_fault(Fault::Kind::crash, {1}, 7, 9);
  deliver_from(1, 0, 8);
  deliver(0, 20, Answer::rejected).is_redelivered = true;
  EXPECT_EQ(broken(), "dead-letter-is-final");
}

TEST_F(OnceRulesTest, AMessageIsNotBothAcknowledgedAndDeadLettered) {
  queue().dead_letter_queue = 1;
  publish(5);
  deliver(0, 6, Answer::rejected);
  set_fault(Fault::Kind::crash, {1}, 7, 9);
  redeliver(0, 20);
  EXPECT_EQ(broken(), "");
  deliver_from(1, 0, 30);
  EXPECT_EQ(broken(), "dead-letter-is-final");
}

TEST_F(OnceRulesTest, AnAnsweredCommitStoresEachResultOnceInEachQueue) {
  commit(10, {}, {{0, 1}}).succeeded_at = 10 * kSecond;
  deliver_from(0, 0, 11);
  set_fault(Fault::Kind::crash, {0}, 10, 12);
  EXPECT_EQ(broken(), "commit-is-whole loss-has-a-reason");
  deliver_from(1, 0, 12);
  EXPECT_EQ(broken(), "");
  deliver_from(1, 0, 14);
  EXPECT_EQ(broken(), "repetition-is-marked result-is-stored-once");
}

TEST_F(OnceRulesTest, ACommitWithoutAnAnswerStoresAllResultsOrNone) {
  commit(10, {}, {{0}, {1}});
  close(1, 10);
  set_fault(Fault::Kind::crash, {1}, 10, 12);
  EXPECT_EQ(broken(), "");
  deliver_from(0, 0, 11);
  EXPECT_EQ(broken(), "commit-is-whole loss-has-a-reason");
  deliver_from(1, 1, 12);
  EXPECT_EQ(broken(), "");
}

TEST_F(OnceRulesTest, AJobReturnsExactlyIfItsCommitHasStoredNothing) {
  publish(5);
  deliver(0, 9);
  commit(10, {0}, {{1}});
  close(1, 10);
  set_fault(Fault::Kind::crash, {1}, 10, 12);
  EXPECT_EQ(broken(), "commit-is-whole loss-has-a-reason");
  deliver_from(1, 1, 11);
  EXPECT_EQ(broken(), "");
  deliver_from(0, 0, 13).is_redelivered = true;
  EXPECT_EQ(broken(), "committed-job-stays-gone repetition-has-a-reason");
  history.deliveries.erase(history.deliveries.begin() + 1);
  EXPECT_EQ(broken(), "");
}

TEST_F(OnceRulesTest, ACommitWithoutResultsSettlesAllItsJobsOrNone) {
  publish(5);
  publish(6);
  deliver(0, 9);
  deliver(1, 9);
  commit(10, {0, 1}, {});
  close(1, 10);
  set_fault(Fault::Kind::crash, {1}, 10, 12);
  EXPECT_EQ(broken(), "");
  deliver_from(0, 0, 11).is_redelivered = true;
  EXPECT_EQ(broken(), "commit-is-whole loss-has-a-reason");
  deliver_from(0, 1, 12).is_redelivered = true;
  EXPECT_EQ(broken(), "");
}

TEST_F(OnceRulesTest, ARefusedCommitStoresAndSettlesNothing) {
  history.queues[1].limit = Queue::Limit::refusal;
  publish(5);
  deliver(0, 9);
  commit(10, {0}, {{0}, {1}}).failure = "PRECONDITION_FAILED - a queue is full";
  close(1, 10);
  EXPECT_EQ(broken(), "loss-has-a-reason refusal-changes-nothing");
  deliver_from(0, 0, 11).is_redelivered = true;
  EXPECT_EQ(broken(), "");
  deliver_from(0, 1, 12);
  EXPECT_EQ(broken(), "delivery-was-routed refusal-changes-nothing");
}

TEST_F(OnceRulesTest, OnlyOneOfTwoWorkersCommitsAJobThatOutlastedTheGrace) {
  publish(5);
  deliver(0, 9).answered_at = 40 * kSecond;
  set_fault(Fault::Kind::isolation, {1}, 10, 35);
  deliver_from(0, 0, 30).is_redelivered = true;
  commit(31, {1}, {}).succeeded_at = 31 * kSecond;
  Commit& late = commit(40, {0}, {});
  late.succeeded_at = 40 * kSecond;
  EXPECT_EQ(broken(), "job-is-committed-once");
  late.succeeded_at = kNever;
  late.failure = "PRECONDITION_FAILED - a delivery has gone to another worker";
  close(1, 40);
  EXPECT_EQ(broken(), "");
}

TEST_F(OnceRulesTest, ACommitFailsOrIsSlowOnlyInAFault) {
  Commit& attempt = commit(10, {}, {});
  close(1, 20);
  EXPECT_EQ(broken(), "calm-cluster-commits");
  close(1, 11);
  EXPECT_EQ(broken(), "");
  attempt.failure = "INTERNAL_ERROR - the outcome is unknown";
  EXPECT_EQ(broken(), "calm-cluster-commits");
  attempt.failure = "PRECONDITION_FAILED - a queue is full";
  EXPECT_EQ(broken(), "calm-cluster-commits");
  set_fault(Fault::Kind::crash, {0}, 9, 12);
  EXPECT_EQ(broken(), "");
}

TEST_F(OnceRulesTest, ACalmClusterCommitsForAClientThatHasLeft) {
  commit(10, {}, {{1}});
  close(1, 10);
  EXPECT_EQ(broken(), "last-input-is-handled");
  history.queues[1].limit = Queue::Limit::refusal;
  EXPECT_EQ(broken(), "");
  history.queues[1].limit = Queue::Limit::none;
  deliver_from(1, 0, 11);
  EXPECT_EQ(broken(), "");
}

TEST_F(OnceRulesTest, ACalmClusterStoresTheUnconfirmedMessageOfAClientThatHasLeft) {
  publish_twice(5);
  deliver(0, 10);
  EXPECT_EQ(broken(), "last-input-is-handled");
  set_fault(Fault::Kind::crash, {2}, 5, 7);
  EXPECT_EQ(broken(), "");
  history.faults.clear();
  deliver(0, 12);
  EXPECT_EQ(broken(), "");
}

TEST_F(OnceRulesTest, AWindowDropsAnUnconfirmedMessageThatIsRepeatedWithinIt) {
  queue().deduplication_window = 60 * kSecond;
  Message& message = publish_twice(5);
  deliver(0, 10);
  deliver(0, 12);
  EXPECT_EQ(broken(), "");
  message.message_id = "id";
  EXPECT_EQ(broken(), "repetition-is-marked window-drops-repetition");
  message.publishes.front() = {0, 5 * kSecond, kNever, 5 * kSecond};
  EXPECT_EQ(broken(), "calm-cluster-confirms repetition-is-marked window-drops-repetition");
  queue().deduplication_window = kSecond;
  EXPECT_EQ(broken(), "calm-cluster-confirms");
}

TEST_F(OnceRulesTest, AWindowDropsARepetitionByTheSameChannelAlsoAfterADelay) {
  queue().deduplication_window = 60 * kSecond;
  Message& message = publish_again(0, 0, 8);
  deliver(0, 10);
  EXPECT_EQ(broken(), "");
  deliver(0, 12);
  EXPECT_EQ(broken(), "repetition-is-marked window-drops-repetition");
  message.delay = kSecond;
  EXPECT_EQ(broken(), "repetition-is-marked transfer-is-stored-once");
}

TEST_F(OnceRulesTest, AWindowSparesLateRepetitionsAndMessagesWithoutAnId) {
  queue().deduplication_window = 4 * kSecond;
  Message& message = publish_again(0, 2, 20);
  deliver(0, 6);
  EXPECT_EQ(broken(), "exempt-repetition-arrives");
  queue().deduplication_window = 60 * kSecond;
  EXPECT_EQ(broken(), "");
  message.message_id.clear();
  EXPECT_EQ(broken(), "exempt-repetition-arrives");
}

}  // namespace
}  // namespace warren::simulation::combined
