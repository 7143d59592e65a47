// The messages that one queue owes another, while queues and routes are removed.

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/metadata/remainder.h"
#include "node/broker/oversight/queue_protection.h"
#include "node/clients/transaction_commit.h"
#include "node/message/copy_record.h"
#include "node/queues/atomic_commit.h"
#include "node/queues/contents/served_contents.h"
#include "node/queues/queue/queue.h"
#include "tests/node/broker/broker_fixture.h"

namespace warren::broker::test {
namespace {

/// The dead letters of `jobs` go through the exchange `dlx` to `failed`.
class OwedMessagesTest : public BrokerTest {
 protected:
  OwedMessagesTest() {
    metadata::PutCluster cluster;
    cluster.def = {std::string(16, 'c'), "rabbit@a", {"lasting_transfers"}};
    apply(cluster);
    declare_exchange(client_, "dlx", "fanout");
    declare(client_, "failed");
    bind(client_, "failed", "dlx", "");
    FieldTable arguments;
    arguments.set("x-dead-letter-exchange", FieldValue("dlx"));
    declare(client_, "jobs", true, arguments);
  }

  /// Nothing of the rejection is durable yet.
  void reject_job(const std::string& queue = "jobs") {
    publish(client_, queue, "job");
    sync();
    const Received got = call(client_, 1, amqp::BasicGet{0, queue, false});
    client_.send(1, amqp::BasicReject{got.frame.as<amqp::BasicGetOk>().delivery_tag, false});
  }
  /// Declares a source with the strategy at-least-once, and returns its name.
  std::string declare_keeping(std::string_view name, bool durable, bool exclusive) {
    FieldTable arguments;
    arguments.set("x-dead-letter-exchange", FieldValue("dlx"));
    arguments.set("x-dead-letter-strategy", FieldValue("at-least-once"));
    client_.send(declare_frame(1, name, durable, arguments, exclusive));
    sync();
    return std::string(client_.receive().at(0).frame.as<amqp::QueueDeclareOk>().queue);
  }
  void set_refusing(std::string_view queue, bool refuses) {
    env_.logs.at(uid(queue))->refuses = refuses;
  }
  void pass_seconds(int seconds) {
    for (; seconds > 0; --seconds) {
      broker_->tick();
      advance(1'000);
    }
  }
  /// The name of the only remainder, or nothing.
  std::string remainder() const {
    for (const auto& [name, def] : broker_->catalogue().find_vhost("/")->queues)
      if (metadata::is_remainder(def)) return name;
    return {};
  }
  QueueDeletion delete_queue(std::string_view name, const DeleteIf& condition = {}) {
    std::optional<QueueDeletion> end;
    broker_->delete_queue(broker_->endpoint("/", name), condition,
                          [&end](const QueueDeletion& result) { end = result; });
    for (int n = 0; n < 3; ++n) sync();
    return end.value();
  }
  void leave_remainder() {
    set_refusing("failed", true);
    reject_job();
    publish(client_, "jobs", "waiting");
    sync();
    EXPECT_EQ(delete_queue("jobs").messages, 1U);
    ASSERT_NE(remainder(), "");
  }
  /// Commits three large messages to `jobs`, which becomes the anchor, and to `copies`.
  void begin_commit() {
    declare(client_, "copies");
    for (const char* queue : {"jobs", "copies"}) bind(client_, queue, "amq.fanout", "");
    call(committer_, 1, amqp::TxSelect{});
    for (int n = 0; n < 3; ++n)
      committer_.send(publish_frame(1, Pub{"amq.fanout", "", std::string(300'000, 'm')}));
  }
  /// Stores everything except the changes of the metadata.
  void sync_queues() {
    for (int n = 0; n < 20; ++n)
      for (const char* queue : {"jobs", "copies"}) sync_queue(queue);
  }

  TestClient& client_{connect()};
  TestClient& committer_{connect()};
};

TEST_F(OwedMessagesTest, ARefusedLetterReachesItsTargetAfterItsExchangeIsDeleted) {
  set_refusing("failed", true);
  reject_job();
  sync();
  apply(metadata::DeleteExchange{"/", "dlx"});
  pass_seconds(2);
  EXPECT_EQ(unacked("jobs"), 1U);
  set_refusing("failed", false);
  pass_seconds(4);
  EXPECT_EQ(ready("failed"), 1U);
  EXPECT_EQ(unacked("jobs"), 0U);
}

TEST_F(OwedMessagesTest, ARefusedLetterEndsWithItsTarget) {
  set_refusing("failed", true);
  reject_job();
  sync();
  apply(metadata::DeleteQueue{"/", "failed"});
  pass_seconds(2);
  EXPECT_EQ(unacked("jobs"), 0U);
}

TEST_F(OwedMessagesTest, AQueueThatOwesNothingLeavesNoRemainder) {
  reject_job();
  delete_queue("jobs");
  EXPECT_EQ(remainder(), "");
  EXPECT_EQ(ready("failed"), 1U);
}

TEST_F(OwedMessagesTest, ARemainderFreesTheNameAndEndsWhenItsLetterHasArrived) {
  leave_remainder();
  EXPECT_EQ(ready(remainder()), 0U);
  EXPECT_EQ(unacked(remainder()), 1U);
  declare(client_, "jobs");
  publish(client_, "jobs", "new");
  publish(client_, remainder(), "stray");
  set_refusing("failed", false);
  pass_seconds(3);
  EXPECT_EQ(remainder(), "");
  EXPECT_EQ(ready("jobs"), 1U);
  ASSERT_EQ(ready("failed"), 1U);
  const Received letter = call(client_, 1, amqp::BasicGet{0, "failed", true});
  EXPECT_EQ(
      amqp::decode_properties(letter.props)->headers->find("x-first-death-queue")->as_string(),
      "jobs");
  EXPECT_EQ(broker_->catalogue().check_invariants(), std::nullopt);
}

TEST_F(OwedMessagesTest, TheDeletionOfARemainderCountsWhatItOwes) {
  leave_remainder();
  EXPECT_EQ(delete_queue(remainder(), {.empty = true}).refused, QueueError::not_empty);
  EXPECT_EQ(delete_queue(remainder(), {.unused = true}).refused, QueueError::gone);
  EXPECT_EQ(delete_queue(remainder()).messages, 1U);
  EXPECT_EQ(remainder(), "");
}

TEST_F(OwedMessagesTest, AConditionalDeletionLeavesARemainderToo) {
  set_refusing("failed", true);
  reject_job();
  EXPECT_EQ(delete_queue("jobs", {.empty = true}).refused, QueueError::none);
  EXPECT_EQ(unacked(remainder()), 1U);
}

TEST_F(OwedMessagesTest, ADeletionFreesTheNameAtOnceAndIsAnsweredBehindItsLetters) {
  reject_job();
  const metadata::QueueUid deleted = uid("jobs");
  bool is_answered = false;
  broker_->delete_queue(broker_->endpoint("/", "jobs"), {},
                        [&is_answered](const QueueDeletion&) { is_answered = true; });
  for (int n = 0; n < 5; ++n) {  // The target's disc is slow.
    env_.sync_queue(deleted);
    env_.sync_metadata();
    turn();
  }
  EXPECT_EQ(broker_->catalogue().find_queue("/", "jobs"), nullptr);
  EXPECT_FALSE(is_answered);
  sync();
  EXPECT_TRUE(is_answered);
  EXPECT_EQ(remainder(), "");
  EXPECT_EQ(ready("failed"), 1U);
}

TEST_F(OwedMessagesTest, ARemainderHasNoConsumers) {
  set_refusing("failed", true);
  for (const std::string& queue : {std::string("jobs"), declare_keeping("passing", false, false)}) {
    reject_job(queue);
    consume(committer_, queue, queue);
    sync();
    committer_.receive();
    const metadata::QueueUid deleted = uid(queue);
    delete_queue(queue);
    EXPECT_EQ(broker_->queues().queue(deleted)->stats().consumers, 0U);
  }
}

TEST_F(OwedMessagesTest, QueuesThatEndWithTheirNodeOrConnectionLeaveRemainders) {
  set_refusing("failed", true);
  for (const std::string& queue :
       {declare_keeping("passing", false, false), declare_keeping("private", true, true),
        declare_keeping("", false, true)})
    reject_job(queue);
  delete_queue("passing");
  client_.disconnect();
  pass_seconds(20);
  EXPECT_EQ(broker_->catalogue().find_queue("/", "private"), nullptr);
  EXPECT_EQ(broker_->catalogue().check_invariants(), std::nullopt);
  set_refusing("failed", false);
  pass_seconds(40);
  EXPECT_EQ(ready("failed"), 3U);
  EXPECT_EQ(remainder(), "");
}

TEST_F(OwedMessagesTest, TheLettersThatWaitForAQueueCountAsItsMessages) {
  declare(client_, "audit");
  bind(client_, "audit", "dlx", "");
  set_refusing("failed", true);
  reject_job();
  reject_job(declare_keeping("keeping", true, false));
  EXPECT_EQ(delete_queue("failed", {.empty = true}).refused, QueueError::not_empty);
  EXPECT_EQ(delete_queue("audit").messages, 2U) << "it has its letters, and is owed none";
  EXPECT_EQ(delete_queue("failed").messages, 2U);
}

TEST_F(OwedMessagesTest, ADueMessageThatItsExchangeKeepsCountsAsAMessageOfItsQueue) {
  metadata::ExchangeDef exchange{"/", "later", "x-delayed-message"};
  exchange.arguments.set("x-delayed-type", FieldValue("fanout"));
  apply(metadata::DeclareExchange{exchange});
  bind(client_, "failed", "later", "");
  set_refusing("failed", true);
  Pub message{"later", "", "m"};
  message.headers.set("x-delay", FieldValue(std::int32_t{100}));
  client_.send(publish_frame(1, message));
  sync();
  pass_seconds(2);
  EXPECT_EQ(delete_queue("failed", {.empty = true}).refused, QueueError::not_empty);
  EXPECT_EQ(delete_queue("failed").messages, 1U);
}

TEST_F(OwedMessagesTest, ALetterStopsCountingForATargetThatHasTakenItLate) {
  declare(client_, "audit");
  bind(client_, "audit", "dlx", "");
  for (const char* queue : {"failed", "audit"}) set_refusing(queue, true);
  reject_job();
  sync();
  set_refusing("audit", false);
  pass_seconds(2);
  EXPECT_EQ(delete_queue("audit").messages, 1U);
}

TEST_F(OwedMessagesTest, AQueueIsNotEmptyBeforeTheLetterOfAnEarlierRejectionHasArrived) {
  reject_job();
  EXPECT_EQ(delete_queue("failed", {.empty = true}).refused, QueueError::not_empty);
  EXPECT_EQ(ready("failed"), 1U);
}

TEST_F(OwedMessagesTest, TheWaitingPartOfACommitCountsAsTheMessagesOfItsTarget) {
  begin_commit();
  set_refusing("copies", true);
  committer_.send(1, amqp::TxCommit{});
  sync_queues();
  EXPECT_EQ(delete_queue("copies", {.empty = true}).refused, QueueError::not_empty);
  EXPECT_EQ(delete_queue("copies").messages, 3U);
}

TEST_F(OwedMessagesTest, ARemainderFinishesACommitThatATargetHasRefused) {
  begin_commit();
  set_refusing("copies", true);
  committer_.send(1, amqp::TxCommit{});
  sync_queues();
  delete_queue("jobs");
  set_refusing("copies", false);
  pass_seconds(3);
  EXPECT_EQ(ready("copies"), 3U);
  EXPECT_EQ(remainder(), "");
}

TEST_F(OwedMessagesTest, ACommitThatMeetsAProposedDeletionOfItsAnchorSendsNothing) {
  begin_commit();
  broker_->delete_queue(broker_->endpoint("/", "jobs"), {}, [](const QueueDeletion&) {});
  committer_.send(1, amqp::TxCommit{});
  sync_queues();
  sync();
  EXPECT_EQ(ready("copies"), 0U);
  EXPECT_EQ(closed_with(committer_.receive()), 404);
}

TEST_F(OwedMessagesTest, ALeaderThatFollowsAProposedDeletionSendsNoCommit) {
  begin_commit();
  broker_->delete_queue(broker_->endpoint("/", "jobs"), {}, [](const QueueDeletion&) {});
  sync_queues();
  broker_->queues().won(uid("jobs"), 2);
  sync_queues();
  committer_.send(1, amqp::TxCommit{});
  sync_queues();
  EXPECT_EQ(ServedContents::owed_commits(*broker_->queue("/", "jobs"), ~Position{0}, true), 0U);
  sync();
  EXPECT_EQ(ready("copies"), 0U);
}

TEST_F(OwedMessagesTest, AQueueThatEndsUnsealedFinishesTheCommitThatMeetsItsDeletion) {
  begin_commit();
  broker_->apply_all(broker_->queue_deleter().debts().unsealed_deletions_of({uid("jobs")}),
                     [](const Result<void>&) {});
  set_refusing("copies", true);
  committer_.send(1, amqp::TxCommit{});
  sync_queues();
  sync();
  set_refusing("copies", false);
  pass_seconds(3);
  EXPECT_EQ(ready("copies"), 3U);
  EXPECT_EQ(remainder(), "");
}

TEST_F(OwedMessagesTest, ACommitGoesOnIfTheDeletionOfItsAnchorFails) {
  begin_commit();
  add_peers();
  env_.majority = false;
  EXPECT_FALSE(delete_queue("jobs").result);
  committer_.send(1, amqp::TxCommit{});
  sync_queues();
  pass_seconds(7);
  EXPECT_EQ(ready("copies"), 3U);
}

TEST_F(OwedMessagesTest, OnlyTheMovedMessageWhoseTargetIsDeletedReturns) {
  constexpr HolderId kMover = 1'000;
  const auto source = broker_->endpoint("/", "jobs");
  const auto commit = make_atomic_commit(*broker_);
  std::vector<Position> positions;
  for (const char* name : {"kept", "deleted"}) {
    declare(client_, name);
    publish(client_, "jobs", name);
    source->get(kMover, false, [&, target = uid(name)](const GetResult& got) {
      commit->add(copy_record(got.delivery->message, {}), {&target, 1});
      positions.push_back(got.delivery->position);
    });
    sync();
  }
  set_refusing("deleted", true);
  commit->settle(source, {{kMover, Settle::ack, positions}}, true);
  std::optional<CommitResult> result;
  commit->start([&result](CommitResult answer) { result = answer; });
  sync();
  EXPECT_EQ(delete_queue("deleted", {.empty = true}).refused, QueueError::not_empty);
  delete_queue("deleted");
  pass_seconds(1);
  EXPECT_EQ(result, CommitResult::unknown);
  EXPECT_EQ(ready("kept"), 1U);
  EXPECT_EQ(ready("jobs") + unacked("jobs"), 1U);
  EXPECT_EQ(call(client_, 1, amqp::BasicGet{0, "jobs", true}).body, "deleted");
}

TEST_F(OwedMessagesTest, CommitsWaitInOrderForARefusingTargetAndDelayNoOther) {
  declare(client_, "copies");
  const auto commit = [this](const std::string& body) {
    TestClient& client = connect();
    call(client, 1, amqp::TxSelect{});
    for (const char* queue : {"jobs", "copies", "failed"})
      client.send(publish_frame(1, Pub{"", queue, body}));
    client.send(1, amqp::TxCommit{});
    for (int n = 0; n < 3; ++n) sync();
  };
  set_refusing("copies", true);
  for (const char* body : {"a", "b"}) commit(body);
  EXPECT_EQ(ready("failed"), 2U);
  const auto anchor = broker_->queues().queue(uid("failed"));
  EXPECT_EQ(outbox_of(*anchor)->owed_to(uid("copies")), 2U);
  EXPECT_EQ(outbox_of(*anchor)->owed_to(uid("jobs")), 0U);
  anchor->check_invariants();
  set_refusing("copies", false);
  commit("c");
  pass_seconds(2);
  for (const char* body : {"a", "b", "c"})
    EXPECT_EQ(call(client_, 1, amqp::BasicGet{0, "copies", true}).body, body);
  EXPECT_EQ(anchor->stats().waiting_commits, 0U);
}

/// Sends `failed` the first transfer of a tenure of `jobs`, and returns the batch.
class OldTenureTest : public OwedMessagesTest {
 protected:
  PublishBatchRef transfer(std::uint64_t tenure) {
    PublishBatchRef batch(new PublishBatch(nullptr));
    publish(client_, "jobs", "letter");
    broker_->endpoint("/", "jobs")->get(1'000, true, [&batch](const GetResult& got) {
      batch->block = copy_record(got.delivery->message, {});
    });
    sync();
    batch->count = 1;
    batch->terms = std::make_shared<PublishTerms>(
        PublishTerms{Transfer{uid("jobs"), tenure, tenure, {}, {1}}});
    const RecordRef record{0, 0};
    broker_->endpoint("/", "failed")->publish(*batch, {&record, 1});
    sync();
    return batch;
  }
};

TEST_F(OldTenureTest, ALateTransferOfAForgottenTenureIsRefused) {
  for (std::uint64_t tenure = 1; tenure <= 20; ++tenure) transfer(tenure);
  const PublishBatchRef late = transfer(1);
  ASSERT_EQ(late->refusals.size(), 1U);
  EXPECT_EQ(late->refusals.front().reason, RefusalReason::old_tenure);
  EXPECT_TRUE(transfer(19)->refusals.empty());
  EXPECT_EQ(ready("failed"), 20U);
}

TEST_F(OldTenureTest, ASourceWhoseLogWasSetBackStillGetsItsLettersThrough) {
  for (std::uint64_t n = 1; n <= 20; ++n) transfer((std::uint64_t{1} << 60) + n);
  reject_job();
  for (int n = 0; n < 3; ++n) sync();
  EXPECT_EQ(ready("failed"), 20U);
  pass_seconds(2);
  EXPECT_EQ(ready("failed"), 21U);
}

TEST_F(OwedMessagesTest, TheRemovalOfARouteWaitsForEarlierRejections) {
  declare_exchange(client_, "inner", "fanout");
  const metadata::BindingDef outer{
      .vhost = "/", .source = "dlx", .destination = "inner", .to_queue = false};
  const metadata::BindingDef last{
      .vhost = "/", .source = "inner", .destination = "far", .to_queue = true};
  declare(client_, "far");
  std::uint64_t letters = 0;
  for (const metadata::Command& removal : std::vector<metadata::Command>{
           metadata::Unbind{last}, metadata::Unbind{outer}, metadata::DeleteExchange{"/", "dlx"}}) {
    apply(metadata::Bind{outer});
    apply(metadata::Bind{last});
    reject_job();
    bool is_removed = false;
    broker_->apply(removal,
                   [&is_removed](const Result<void>& result) { is_removed = bool(result); });
    env_.sync_metadata();
    pass_seconds(1);
    EXPECT_TRUE(is_removed);
    EXPECT_EQ(ready("far"), ++letters);
  }
}

TEST_F(OwedMessagesTest, TheRemovalOfARouteIsRefusedWhileLettersAreStuckWithoutIt) {
  constexpr std::uint64_t kJobs = 5;
  declare(client_, "passing", false);
  bind(client_, "passing", "dlx", "");
  for (std::uint64_t n = 0; n < kJobs; ++n) publish(client_, "jobs", "job");
  consume(client_, "jobs", "worker");
  sync();
  client_.send(1, amqp::BasicNack{kJobs, true, false});
  turn();
  std::optional<Result<void>> removal;
  const auto remove_exchange = [&] {
    broker_->apply(metadata::DeleteExchange{"/", "dlx"},
                   [&removal](const Result<void>& result) { removal = result; });
  };
  remove_exchange();
  for (int second = 0; second < 15; ++second) {  // The source's disc stalls.
    env_.clock.advance(1'000);
    broker_->on_time(env_.clock.steady_ms());
    turn();
    env_.sync_metadata();
  }
  ASSERT_TRUE(removal && !*removal);
  EXPECT_EQ(removal->error().code, Errc::unavailable);
  const auto goes_on = [&](const metadata::Command& change) {
    removal.reset();
    broker_->apply(change, [&removal](const Result<void>& result) { removal = result; });
    env_.sync_metadata();
    return removal.value().has_value();
  };
  const auto policy = [](const char* pattern, const char* definition) {
    return metadata::PutPolicy{{"/", pattern, pattern, "queues", definition}};
  };
  EXPECT_FALSE(goes_on(policy("jobs", R"({"dead-letter-routing-key":"elsewhere"})")));
  EXPECT_FALSE(goes_on(metadata::Unbind{{"/", "dlx", "failed"}}));
  EXPECT_TRUE(goes_on(policy("failed", R"({"max-length":1000})")));
  EXPECT_TRUE(goes_on(policy("jobs", R"({"max-length":1000})")));
  EXPECT_TRUE(goes_on(metadata::DeletePolicy{"/", "failed"}));
  EXPECT_TRUE(goes_on(metadata::Unbind{{"/", "dlx", "passing"}}));
  pass_seconds(1);
  EXPECT_EQ(ready("failed"), kJobs);
  remove_exchange();
  sync();
  EXPECT_TRUE(*removal);
}

TEST_F(OwedMessagesTest, InquiriesVisitNoQueuesThatHaveOnlyBeenTakenOver) {
  DebtInquiries& inquiries = broker_->queue_deleter().inquiries();
  for (metadata::QueueUid other = 1'000; other < 21'000; ++other) inquiries.note_debtor(other);
  pass_seconds(2);
  EXPECT_EQ(inquiries.debtor_count(), 0U);
}

TEST_F(OwedMessagesTest, AProtectedQueueThatEndsByItselfLeavesARemainder) {
  metadata::PolicyDef policy{
      .vhost = "/", .name = "keep", .pattern = "^passing$", .apply_to = "queues"};
  policy.definition = R"({"protected":true})";
  apply(metadata::PutPolicy{policy});
  FieldTable arguments;
  arguments.set("x-dead-letter-exchange", FieldValue("dlx"));
  arguments.set("x-expires", FieldValue(std::int32_t{2'000}));
  declare(client_, "passing", true, arguments);
  ASSERT_FALSE(check_unprotected(*broker_, broker_->queue("/", "passing")->def()));
  set_refusing("failed", true);
  reject_job("passing");
  sync();
  broker_->queue_deleter().end(uid("passing"));
  sync();
  EXPECT_NE(remainder(), "");
}

TEST_F(OwedMessagesTest, ATargetRefusesTheSecondOfTwoMovesThatEachFit) {
  FieldTable arguments;
  arguments.set("x-max-length", FieldValue(std::int32_t{1}));
  declare(client_, "short", true, arguments);
  declare(client_, "parked");
  const metadata::QueueUid target = uid("short");
  std::vector<std::shared_ptr<AtomicCommit>> moves;
  for (const char* name : {"jobs", "parked"}) {
    constexpr HolderId kMover = 1'000;
    const auto source = broker_->endpoint("/", name);
    const auto move = moves.emplace_back(make_atomic_commit(*broker_));
    move->set_publisher(nullptr, {.forbids_drops = true});
    publish(client_, name, name);
    source->get(kMover, false, [&](const GetResult& got) {
      move->add(copy_record(got.delivery->message, {}), {&target, 1});
      move->settle(source, {{kMover, Settle::ack, {got.delivery->position}}}, true);
    });
    sync();
  }
  for (const auto& move : moves) move->start([](CommitResult) {});
  Bodies arrived;
  for (std::size_t n = 0; n < moves.size(); ++n) {
    pass_seconds(3);
    ASSERT_EQ(ready("short"), 1U);
    arrived.push_back(call(client_, 1, amqp::BasicGet{0, "short", true}).body);
  }
  std::ranges::sort(arrived);
  EXPECT_EQ(arrived, (Bodies{"jobs", "parked"}));
}

TEST_F(OwedMessagesTest, TheRemovalOfAnotherRouteWaitsForNoRejection) {
  declare_exchange(client_, "other", "fanout");
  reject_job();
  broker_->apply(metadata::DeleteExchange{"/", "other"}, [](const Result<void>&) {});
  env_.sync_metadata();
  EXPECT_EQ(broker_->catalogue().find_exchange("/", "other"), nullptr);
}

TEST_F(OwedMessagesTest, ACommitWithAlternatingPrioritiesTakesFewRecords) {
  FieldTable arguments;
  arguments.set("x-max-priority", FieldValue(std::int64_t{1}));
  declare(client_, "urgent", true, arguments);
  call(committer_, 1, amqp::TxSelect{});
  for (const std::string queue : {"failed", "urgent"}) {
    const int before = env_.logs.at(uid(queue))->appends;
    std::vector<std::string> sent;
    for (std::uint8_t n = 0; n < 60; ++n) {
      Pub message{"", queue, sent.emplace_back(std::to_string(n) + std::string(3'000, ' '))};
      message.priority = static_cast<std::uint8_t>(n % 3);
      committer_.send(publish_frame(1, message));
    }
    committer_.send(1, amqp::TxCommit{});
    pass_seconds(2);
    EXPECT_LT(env_.logs.at(uid(queue))->appends - before, 10);
    if (queue == "urgent")  // The priorities 1 and 2 share a level.
      std::stable_partition(sent.begin(), sent.end(),
                            [](const std::string& body) { return std::stoi(body) % 3 != 0; });
    for (const std::string& body : sent)
      ASSERT_EQ(call(client_, 1, amqp::BasicGet{0, queue, true}).body, body);
  }
}

TEST_F(OwedMessagesTest, OnlyALargeMessageForLocalTargetsSharesTheBlockOfItsParcel) {
  for (const std::size_t size : {1'000U, 2U << 20}) {
    const std::string body(size, 'r');
    publish(client_, "jobs", body);
    BlockRef parcel;
    broker_->endpoint("/", "jobs")->get(1'000, true, [&parcel](const GetResult& got) {
      const RoutedMessage message{copy_record(got.delivery->message, {}),
                                  std::make_shared<std::vector<metadata::QueueUid>>(1, 7)};
      parcel = pack_parcel({&message, 1}, {}, 5'000);
    });
    sync();
    for (const bool is_local : {true, false}) {
      const OpenParcel open =
          open_parcel(MessageView(parcel->data()), 6'000, parcel, [is_local](metadata::QueueUid) {
            return is_local;
          }).value();
      const bool is_shared = is_local && size > 1'000;
      EXPECT_EQ(open.block == parcel, is_shared);
      EXPECT_EQ(open.count, is_shared ? 2U : 1U);
      const MessageView message(open.block->data() + open.parts.at(7).front().offset);
      EXPECT_TRUE(message.body() == body);
      EXPECT_EQ(message.timestamp_ms(), is_shared ? 5'000U : 6'000U);
    }
  }
}

TEST_F(OwedMessagesTest, ACommitStoresAndReturnsItsLargeMessagesWhole) {
  const std::string body(2 << 20, 'r');
  call(committer_, 1, amqp::TxSelect{});
  for (const char* queue : {"jobs", "failed", "missing"})
    committer_.send(publish_frame(1, Pub{"", queue, body, queue[0] != 'j'}));
  committer_.send(1, amqp::TxCommit{});
  pass_seconds(3);
  const auto answers = committer_.receive();
  ASSERT_EQ(answers.size(), 2U);
  EXPECT_EQ(answers.front().id(), amqp::BasicReturn::kId);
  EXPECT_TRUE(answers.front().body == body);
  for (const char* queue : {"jobs", "failed"})
    EXPECT_TRUE(call(client_, 1, amqp::BasicGet{0, queue, true}).body == body);
}

}  // namespace
}  // namespace warren::broker::test
