// Very many consumers or deliveries of one connection end in slices, and the answer follows them.
#include <gtest/gtest.h>

#include <set>

#include "node/broker/memory/client_rooms.h"
#include "node/protocols/amqp10/connection.h"
#include "node/protocols/stomp/stomp.h"
#include "node/wire/amqp10/frames.h"
#include "tests/node/broker/broker_fixture.h"

namespace warren::broker::test {
namespace {

/// Drives a session of any protocol.
struct ByteClient final : SessionDriver {
  void want_write() override {
    OutputBuffer& output = session->output();
    for (std::string_view piece; !output.empty(); output.consume(piece.size())) {
      output.gather({&piece, 1});
      written += piece;
    }
  }
  void want_read() override {}
  void offer() { unread.erase(0, session->on_bytes(unread, 0)); }

  std::string unread, written;
  std::unique_ptr<Protocol> session;
};

class ClosingSessionTest : public BrokerTest {
 protected:
  static constexpr std::size_t kConsumers = 3'000, kDeliveries = 20'000;
  static constexpr WorkUnits kBound = 3 * kSliceOfWork;

  ClosingSessionTest() { declare(other, "q"); }

  void fill(std::size_t count) {
    for (std::size_t sent = 0; sent < count; sent += 500) {
      std::string frames;
      for (int n = 0; n < 500; ++n) frames += publish_frame(1, {"", "q", "job"});
      other.send(frames);
      sync();
      worker.receive();
      if (raw.session) raw.session->on_sent(0);
    }
    ASSERT_EQ(unacked("q"), count);
  }
  void subscribe(TestClient& client, std::size_t channels = 1) {
    for (std::size_t n = 0; n < kConsumers; ++n) {
      const auto channel = static_cast<std::uint16_t>(1 + n % channels);
      if (n != 0 && n < channels) client.send(channel, amqp::ChannelOpen{});
      consume(client, "q", std::to_string(n), false, channel);
    }
    sync();
    fill(kConsumers);
    client.receive();
  }
  std::size_t consumers() const { return broker_->queue("/", "q")->depth().consumers; }

  /// Neither the request nor a turn may exceed its bound. Returns the number of turns.
  int run(const std::function<void()>& request, const std::function<bool()>& is_answered) {
    const TurnBudget& budget = broker_->work().budget();
    WorkUnits before = budget.spent();
    request();
    EXPECT_LE(budget.spent() - before, WorkLine::kTurn + kBound);
    int turns = 0;
    for (; !is_answered() && turns < 1'000; ++turns) {
      before = budget.spent();
      broker_->end_turn();
      EXPECT_LE(budget.spent() - before, kBound);
    }
    EXPECT_TRUE(is_answered());
    return turns;
  }
  template <class Method>
  int ask(std::uint16_t channel, const Method& method) {
    return run([&] { worker.send(channel, method); }, [&] { return !worker.written.empty(); });
  }
  int ask_raw(const std::string& frame) {
    raw.written.clear();
    raw.unread = frame;
    return run([&] { raw.offer(); }, [&] { return !raw.written.empty(); });
  }
  void expect_all_returned() const {
    EXPECT_EQ(consumers(), 0U);
    EXPECT_EQ(broker_->queue("/", "q")->depth().ready, kConsumers);
    EXPECT_EQ(broker_->queue("/", "q")->stats().counters.redeliver, 0U);
  }

  void send_raw(const std::string& bytes) {
    raw.unread = bytes;
    for (int n = 0; n < 10'000 && !raw.unread.empty(); ++n) {
      raw.offer();
      sync();
    }
  }
  static std::string stomp_frame(const std::string& head) { return head + "\n\n" + '\0'; }
  void make_queue_auto_delete() {
    call(other, 1, amqp::QueueDelete{.queue = "q"});
    call(other, 1, amqp::QueueDeclare{.queue = "q", .durable = true, .auto_delete = true});
    add_peers();
  }
  /// The metadata commits nothing at first, so the queue cannot end.
  void expect_answer_after_end_of_queue(const std::string& frame) {
    raw.written.clear();
    raw.unread = frame;
    raw.offer();
    for (int n = 0; n < 5; ++n) broker_->end_turn();
    ASSERT_NE(broker_->catalogue().find_queue("/", "q"), nullptr);
    EXPECT_EQ(raw.written, "");
    sync();
    EXPECT_EQ(broker_->catalogue().find_queue("/", "q"), nullptr);
    EXPECT_NE(raw.written, "");
  }
  void subscribe_in_stomp(std::size_t count) {
    raw.session = make_stomp_session(*broker_, raw, TestClient::peer(), {});
    std::string frames = stomp_frame("CONNECT\naccept-version:1.2\nlogin:guest\npasscode:secret");
    for (std::size_t n = 0; n < count; ++n)
      frames +=
          stomp_frame("SUBSCRIBE\ndestination:/amq/queue/q\nack:client\nid:" + std::to_string(n));
    send_raw(frames);
  }
  std::string last_stomp_id() const {
    const std::size_t at = raw.written.rfind("\nack:") + 5;
    return raw.written.substr(at, raw.written.find('\n', at) - at);
  }
  template <class Body>
  static std::string amqp10_frame(const Body& body) {
    std::string frame;
    amqp10::append_frame(frame, 0, body);
    return frame;
  }
  void subscribe_in_amqp10(std::uint32_t count) {
    using namespace std::string_literals;
    const std::string sasl_init =
        "\0\0\0\x24\2\1\0\0\0\x53\x41\xc0\x17\2\xa3\5PLAIN\xa0\x0d\0guest\0secret"s;
    const std::string source = "\0\x53\x28\xc0\x0c\1\xa1\x09/queues/q"s;
    raw.session = std::make_unique<amqp10::Connection>(*broker_, raw, TestClient::peer(),
                                                       Amqp10Options{.links_max = count});
    amqp10::Open open;
    open.container_id = "worker";
    std::string frames = std::string(amqp10::kSaslHeader) + sasl_init +
                         std::string(amqp10::kAmqpHeader) + amqp10_frame(open) +
                         amqp10_frame(amqp10::Begin{});
    for (std::uint32_t handle = 0; handle < count; ++handle) {
      const std::string name = std::to_string(handle);
      amqp10::Attach attach;
      attach.name = name;
      attach.receiver = true;
      attach.source = amqp10::value_of(source);
      amqp10::Flow flow;
      flow.handle = attach.handle = handle;
      flow.link_credit = flow.incoming_window = kDeliveries;
      frames += amqp10_frame(attach) + amqp10_frame(flow);
    }
    send_raw(frames);
  }

  TestClient& worker{connect()};
  TestClient& other{connect()};
  ByteClient raw;
};

TEST_F(ClosingSessionTest, TheCloseOkOfATransactionalChannelFollowsItsConsumers) {
  call(worker, 1, amqp::TxSelect{});
  subscribe(worker);
  ack(worker, 0, true);
  ask(1, amqp::ChannelClose{});
  expect_all_returned();
  EXPECT_EQ(worker.receive().at(0).id(), amqp::ChannelCloseOk::kId);
}

TEST_F(ClosingSessionTest, AnAutoDeleteQueueIsGoneWithTheCloseOk) {
  amqp::QueueDeclare method;
  method.queue = "temporary";
  method.durable = method.auto_delete = true;
  call(worker, 1, method);
  consume(worker, "temporary", "the last tag");
  subscribe(worker);
  ASSERT_TRUE(broker_->queue("/", "temporary"));
  worker.send(1, amqp::ChannelClose{});
  for (int n = 0; n < 100; ++n) broker_->end_turn();
  EXPECT_TRUE(worker.receive().empty());
  sync();
  EXPECT_EQ(worker.receive().at(0).id(), amqp::ChannelCloseOk::kId);
  method.passive = true;
  EXPECT_EQ(closed_with({call(other, 1, method)}), 404);
}

TEST_F(ClosingSessionTest, AChannelClosesAtOnceIfItsAutoDeleteQueueHasAnotherConsumer) {
  make_queue_auto_delete();
  consume(other, "q", "stays");
  consume(worker, "q", "leaves");
  sync();
  worker.send(1, amqp::ChannelClose{});
  EXPECT_EQ(worker.connection().channel_count(), 0U);
}

TEST_F(ClosingSessionTest, TheReceiptOfAStompDisconnectFollowsTheEndOfAnAutoDeleteQueue) {
  make_queue_auto_delete();
  subscribe_in_stomp(1);
  expect_answer_after_end_of_queue(stomp_frame("DISCONNECT\nreceipt:bye"));
}

TEST_F(ClosingSessionTest, TheEndOfAnAmqp10SessionFollowsTheEndOfAnAutoDeleteQueue) {
  make_queue_auto_delete();
  subscribe_in_amqp10(1);
  expect_answer_after_end_of_queue(amqp10_frame(amqp10::End{}));
}

TEST_F(ClosingSessionTest, TheCloseOfAnAmqp10ConnectionFollowsTheEndOfAnAutoDeleteQueue) {
  make_queue_auto_delete();
  subscribe_in_amqp10(1);
  expect_answer_after_end_of_queue(amqp10_frame(amqp10::Close{}));
}

TEST_F(ClosingSessionTest, OtherChannelsGoOnAndTheSameNumberWaits) {
  subscribe(worker);
  worker.send(1, amqp::ChannelClose{});
  worker.send(1, amqp::ChannelOpen{});
  worker.send(2, amqp::ChannelOpen{});
  worker.send(0, amqp::ConnectionClose{});
  sync();
  std::vector<amqp::MethodId> ids;
  for (const Received& answer : worker.receive()) ids.push_back(answer.id());
  EXPECT_EQ(ids, (std::vector{amqp::ChannelOpenOk::kId, amqp::ChannelCloseOk::kId,
                              amqp::ChannelOpenOk::kId, amqp::ConnectionCloseOk::kId}));
}

TEST_F(ClosingSessionTest, TheCloseOkOfAConnectionFollowsAllChannelsEvenIfThatTakesLong) {
  subscribe(worker, 100);
  const auto close = [&] {
    worker.send(0, amqp::ConnectionClose{});
    env_.clock.advance(6'000);
    worker.session().tick();
  };
  run(close, [&] { return !worker.written.empty(); });
  expect_all_returned();
  EXPECT_EQ(worker.receive().at(0).id(), amqp::ConnectionCloseOk::kId);
}

TEST_F(ClosingSessionTest, AnExclusiveConsumerCanFollowAChannelError) {
  subscribe(worker);
  ask(1, amqp::BasicAck{kConsumers + 1, false});
  EXPECT_EQ(closed_with(worker.receive()), 406);
  worker.send(1, amqp::ChannelCloseOk{});
  worker.send(1, amqp::ChannelOpen{});
  amqp::BasicConsume method;
  method.queue = "q";
  method.exclusive = true;
  worker.send(1, method);
  sync();
  EXPECT_EQ(worker.receive().at(1).id(), amqp::BasicConsumeOk::kId);
}

TEST_F(ClosingSessionTest, ASessionThatIsDestroyedMeanwhileLeavesNothingBehind) {
  subscribe(worker);
  worker.send(1, amqp::ChannelClose{});
  broker_->end_turn();
  ASSERT_NE(consumers(), 0U);
  clients_.clear();
  expect_all_returned();
  sync();
  EXPECT_EQ(broker_->memory().account(MemoryUse::connections).used(), 0U);
}

TEST_F(ClosingSessionTest, ASmallChannelClosesAtOnceEvenWithoutBudget) {
  consume(worker, "q", "c");
  sync();
  broker_->work().budget().grant(0);
  worker.send(1, amqp::ChannelClose{});
  EXPECT_EQ(consumers(), 0U);
  EXPECT_EQ(worker.connection().channel_count(), 0U);
}

TEST_F(ClosingSessionTest, TheReceiptOfAStompDisconnectFollowsTheConsumers) {
  subscribe_in_stomp(kConsumers);
  fill(kConsumers);
  ask_raw(stomp_frame("DISCONNECT\nreceipt:bye"));
  expect_all_returned();
  EXPECT_TRUE(raw.written.starts_with("RECEIPT"));
}

TEST_F(ClosingSessionTest, TheEndOfAnAmqp10SessionFollowsTheConsumers) {
  subscribe_in_amqp10(kConsumers);
  fill(kConsumers);
  ask_raw(amqp10_frame(amqp10::End{}) + amqp10_frame(amqp10::Close{}));
  expect_all_returned();
  sync();
  raw.offer();
  sync();
  EXPECT_EQ(raw.written, amqp10_frame(amqp10::End{}) + amqp10_frame(amqp10::Close{}));
}

TEST_F(ClosingSessionTest, ALongDispositionIsAnsweredAfterItsSlices) {
  subscribe_in_amqp10(1);
  fill(kDeliveries);
  amqp10::Disposition most;
  most.receiver = true;
  most.first = 1;
  most.last = kDeliveries - 2;
  most.outcome = amqp10::Outcome::accepted;
  EXPECT_GT(ask_raw(amqp10_frame(most)), 2);
  EXPECT_EQ(unacked("q"), 2U);
}

TEST_F(ClosingSessionTest, ALongStompAckSparesTheOtherSubscription) {
  subscribe_in_stomp(2);
  fill(2 * kDeliveries);
  EXPECT_GT(ask_raw(stomp_frame("ACK\nreceipt:r\nid:" + last_stomp_id()) + "\n"), 2);
  EXPECT_EQ(unacked("q"), kDeliveries);
}

/// The socket fails before the next turn, so a frame that waits for the slices is lost.
class BehindLongSettlementTest : public ClosingSessionTest {
 protected:
  BehindLongSettlementTest() { declare(other, "results"); }

  void send_and_vanish(const std::vector<std::string>& reads) {
    raw.written.clear();
    for (const std::string& bytes : reads) {
      raw.unread += bytes;
      if (!raw.session->paused()) raw.offer();
    }
    raw.want_write();
    raw.session.reset();
    sync();
  }
  std::string hold_in_stomp() {
    subscribe_in_stomp(1);
    fill(kDeliveries);
    return last_stomp_id();
  }

  const std::string result = stomp_frame("SEND\ndestination:/amq/queue/results");
};

TEST_F(BehindLongSettlementTest, AStompMessageArrives) {
  send_and_vanish({stomp_frame("ACK\nid:" + hold_in_stomp()) + result + stomp_frame("DISCONNECT")});
  EXPECT_EQ(ready("results"), 1U);
  EXPECT_EQ(ready("q"), 0U);
}

TEST_F(BehindLongSettlementTest, AStompMessageArrivesWhileAReceiptIsDue) {
  send_and_vanish({stomp_frame("NACK\nreceipt:r\nid:" + hold_in_stomp()), "\n", result});
  EXPECT_TRUE(raw.written.starts_with("RECEIPT\nreceipt-id:r\n"));
  EXPECT_EQ(ready("results"), 1U);
  EXPECT_EQ(ready("q"), kDeliveries);
}

// An atomic commit waits for the disc, and so do the frames behind it.
TEST_F(BehindLongSettlementTest, AStompMessageArrivesAfterACommit) {
  const std::string ack = stomp_frame("ACK\ntransaction:t\nid:" + hold_in_stomp());
  send_raw(stomp_frame("BEGIN\ntransaction:t") + ack + stomp_frame("COMMIT\ntransaction:t") +
           result);
  sync();
  EXPECT_EQ(ready("results"), 1U);
  EXPECT_EQ(ready("q") + unacked("q"), 0U);
}

TEST_F(BehindLongSettlementTest, AStompCommitIsCarriedOutAfterItsConnectionHasFailed) {
  send_and_vanish({stomp_frame("BEGIN\ntransaction:t"),
                   stomp_frame("ACK\ntransaction:t\nid:" + hold_in_stomp()),
                   stomp_frame("COMMIT\ntransaction:t")});
  EXPECT_EQ(ready("q") + unacked("q"), 0U);
}

TEST_F(BehindLongSettlementTest, AnAmqp10DispositionCountsAndIsAnsweredInOrder) {
  subscribe_in_amqp10(1);
  fill(kDeliveries);
  const auto accept_all = [](bool by_client) {
    amqp10::Disposition most;
    most.receiver = by_client;
    most.settled = !by_client;
    most.outcome = amqp10::Outcome::accepted;
    amqp10::Disposition rest = most;
    most.last = kDeliveries - 2;
    rest.first = rest.last = kDeliveries - 1;
    return amqp10_frame(most) + amqp10_frame(rest);
  };
  send_and_vanish({accept_all(true)});
  EXPECT_EQ(ready("q"), 0U);
  EXPECT_EQ(raw.written, accept_all(false));
}

TEST_F(BehindLongSettlementTest, AMessageArrivesAfterAMethodWithoutReply) {
  consume(worker, "q", "c");
  fill(kDeliveries);
  ack(worker, 0, true);
  worker.send(1, amqp::BasicCancel{"c", true});
  publish(worker, "results", "done");
  clients_.clear();
  sync();
  EXPECT_EQ(ready("results"), 1U);
  EXPECT_EQ(ready("q"), 0U);
}

/// The driver has read the end of the input, and closes the socket when the debts are paid.
class DepartedClientTest : public ClosingSessionTest {
 protected:
  DepartedClientTest() { declare(other, "results"); }

  void leave() {
    const auto count_input = [this] { return worker.kept.size(); };
    worker.session().debts.end_input(count_input, [this] {
      has_ended = true;
      worker.session().disconnected("the client has left");
    });
  }
  void tick(int times) {
    for (int n = 0; n < times; ++n) {
      env_.clock.advance(500);
      worker.session().debts.tick();
    }
  }
  void declare_without_waiting() { worker.send(declare_frame(1, "new", true, {}, false, true)); }
  static std::string deletion_of(std::string_view queue) {
    amqp::QueueDelete method;
    method.queue = queue;
    return amqp::encode_frame(1, method);
  }

  bool has_ended{false};
};

TEST_F(DepartedClientTest, ASessionWithoutDebtsEndsAtOnce) {
  publish(worker, "results", "done");
  leave();
  EXPECT_TRUE(has_ended);
}

TEST_F(DepartedClientTest, AMessageArrivesBehindARequestThatWaitsForALongSettlement) {
  consume(worker, "q", "c");
  fill(kDeliveries);
  ack(worker, 0, true);
  worker.send(1, amqp::BasicCancel{"c", false});
  publish(worker, "results", "done");
  EXPECT_GT(run([this] { leave(); }, [this] { return has_ended; }), 1);
  sync();
  EXPECT_EQ(ready("results"), 1U);
  EXPECT_EQ(ready("q"), 0U);
}

TEST_F(DepartedClientTest, ALastRequestActsBehindTheReleaseOfManyConsumers) {
  subscribe(worker);
  worker.send(2, amqp::ChannelOpen{});
  worker.send(1, amqp::ChannelClose{});
  worker.send(2, amqp::QueuePurge{0, "q", false});
  leave();
  sync();
  EXPECT_TRUE(has_ended);
  EXPECT_EQ(ready("q"), 0U);
}

TEST_F(DepartedClientTest, AMessageArrivesBehindItsDeclaration) {
  declare_without_waiting();
  publish(worker, "new", "first");
  leave();
  sync();
  EXPECT_TRUE(has_ended);
  EXPECT_EQ(ready("new"), 1U);
}

TEST_F(DepartedClientTest, ItTakesNoMessagesWhileItsInputIsHandled) {
  consume(worker, "results", "c", true);
  sync();
  declare_without_waiting();
  worker.send(1, amqp::BasicGet{0, "results", true});
  leave();
  publish(other, "results", "for somebody else");
  turn();
  ASSERT_FALSE(has_ended);
  sync();
  EXPECT_TRUE(has_ended);
  EXPECT_EQ(ready("results"), 1U);
}

TEST_F(DepartedClientTest, ADeletionBehindASlowRequestIsSkippedAsLate) {
  declare_without_waiting();
  worker.send(deletion_of("q"));
  publish(worker, "results", "done");
  tick(3);
  leave();
  sync();
  EXPECT_TRUE(has_ended);
  EXPECT_TRUE(broker_->queue("/", "q"));
  EXPECT_EQ(ready("results"), 1U);
}

TEST_F(DepartedClientTest, ADeletionBehindAPromptRequestActs) {
  declare_without_waiting();
  worker.send(deletion_of("q"));
  leave();
  sync();
  EXPECT_FALSE(broker_->queue("/", "q"));
}

TEST_F(DepartedClientTest, AConsumerBehindASlowRequestGivesUpItsDeliveriesAndKeepsItsMessages) {
  consume(worker, "q", "c");
  fill(500);
  declare_without_waiting();
  ack(worker, 1);
  publish(worker, "results", "done");
  leave();
  tick(9);
  EXPECT_EQ(consumers(), 1U);
  tick(111);
  EXPECT_EQ(consumers(), 0U);
  EXPECT_FALSE(has_ended);
  sync();
  EXPECT_TRUE(has_ended);
  EXPECT_EQ(ready("results"), 1U);
  EXPECT_EQ(ready("q"), 500U);
}

TEST_F(DepartedClientTest, ACommitStoresNothingAfterItsDeliveryWasGivenUp) {
  call(worker, 1, amqp::TxSelect{});
  consume(worker, "q", "c");
  fill(500);
  declare_without_waiting();
  publish(worker, "results", "done");
  ack(worker, 1);
  worker.send(1, amqp::TxCommit{});
  leave();
  tick(20);
  sync();
  sync();
  EXPECT_EQ(ready("results"), 0U);
  EXPECT_EQ(ready("q"), 500U);
}

TEST_F(DepartedClientTest, TheMessagesOfAPublisherOutlastASlowRequest) {
  declare_without_waiting();
  publish(worker, "results", "done");
  leave();
  tick(120);
  EXPECT_FALSE(has_ended);
  sync();
  EXPECT_TRUE(has_ended);
  EXPECT_EQ(ready("results"), 1U);
}

TEST_F(DepartedClientTest, OnlyTheMessagesOfAConsumerOutlastAnAlarm) {
  call(worker, 1, amqp::QueueDeclare{.queue = "replies", .exclusive = true});
  consume(worker, "q", "c");
  sync();
  broker_->alarms().set("other", "disk", true);
  publish(worker, "results", "done");
  leave();
  tick(120);
  sync();
  EXPECT_EQ(consumers(), 0U);
  EXPECT_FALSE(broker_->queue("/", "replies"));
  EXPECT_FALSE(has_ended);
  broker_->alarms().set("other", "disk", false);
  broker_->alarms_changed();
  sync();
  tick(1);
  EXPECT_TRUE(has_ended);
  EXPECT_EQ(ready("results"), 1U);
}

TEST_F(DepartedClientTest, APublisherDoesNotOutlastAnAlarmWhileTheNodeHasNoRoomForIt) {
  const auto others = broker_->clients().rooms().take_place_of_departed(8 << 20);
  ASSERT_TRUE(others);
  broker_->alarms().set("other", "disk", true);
  publish(worker, "results", "done");
  leave();
  EXPECT_TRUE(has_ended);
}

TEST_F(ClosingSessionTest, AConsumerGetsNothingBetweenALostPermissionAndItsCancellation) {
  consume(worker, "q", "c");
  sync();
  worker.receive();
  publish(other, "q", "secret");
  ASSERT_TRUE(broker_->commit(metadata::PutPermission{{"guest", "/", ".*", ".*", ""}}, false));
  broker_->queue("/", "q")->pump();  // A busy node may serve the queue before the review.
  sync();
  EXPECT_EQ(bodies(worker.receive()), Bodies{});
  EXPECT_EQ(consumers(), 0U);
}

TEST_F(ClosingSessionTest, AConsumerThatKeepsItsPermissionContinuesAfterTheReview) {
  consume(worker, "q", "c");
  sync();
  publish(other, "q", "job");
  ASSERT_TRUE(broker_->commit(metadata::PutPermission{{"guest", "/", "", ".*", "q"}}, false));
  broker_->queue("/", "q")->pump();
  sync();
  EXPECT_EQ(unacked("q"), 1U);
}

class LongCommitTest : public ClosingSessionTest {
 protected:
  LongCommitTest() {
    call(worker, 1, amqp::TxSelect{});
    consume(worker, "q", "c");
    fill(kDeliveries);
    worker.send(1, amqp::BasicNack{5, false, true});
    ack(worker, kDeliveries - 2, true);
    ack(worker, kDeliveries);
    worker.send(1, amqp::TxCommit{});
    broker_->end_turn();
    EXPECT_GT(unacked("q"), kDeliveries / 2);
  }
};

TEST_F(LongCommitTest, TheAnswerFollowsAllSlicesAndTheNextCommitWorks) {
  sync();                                  // the commit
  sync();                                  // its returns
  EXPECT_EQ(worker.receive().size(), 2U);  // The other frame is the requeued message.
  EXPECT_EQ(unacked("q"), 2U);
  ack(worker, 0, true);
  EXPECT_EQ(call(worker, 1, amqp::TxCommit{}).id(), amqp::TxCommitOk::kId);
  EXPECT_EQ(unacked("q"), 0U);
}

TEST_F(LongCommitTest, ItIsCompletedIfItsConnectionEnds) {
  clients_.clear();
  sync();
  EXPECT_EQ(ready("q"), 2U);
}

TEST_F(ClosingSessionTest, ALostPermissionCancelsAllConsumersInSlices) {
  subscribe(worker);
  const metadata::PutPermission none{{"guest", "/", ".*", ".*", ""}};
  run([&] { EXPECT_TRUE(broker_->commit(none, false)); }, [&] { return consumers() == 0; });
}

TEST_F(ClosingSessionTest, ManyConsumersGetNothingWhileTheirPermissionIsChecked) {
  subscribe(worker);
  for (int n = 0; n < 500; ++n) publish(other, "q", "secret");
  ASSERT_TRUE(broker_->commit(metadata::PutPermission{{"guest", "/", ".*", ".*", ""}}, false));
  sync();
  EXPECT_EQ(bodies(worker.receive()), Bodies{});
}

TEST_F(ClosingSessionTest, ADeletedQueueCancelsItsConsumersInSlicesWhileSomeClose) {
  subscribe(worker, 2);
  worker.send(1, amqp::ChannelClose{});
  amqp::QueueDelete method;
  method.queue = "q";
  other.send(1, method);
  for (int n = 0; n < 5 && broker_->queue("/", "q"); ++n) {
    broker_->end_turn();
    env_.sync_metadata();
  }
  ASSERT_FALSE(broker_->queue("/", "q"));
  EXPECT_GT(run([] {}, [&] { return worker.session().channel(2)->consumers == 0; }), 1);
  sync();
  EXPECT_EQ(worker.connection().channel_count(), 1U);
}

TEST_F(ClosingSessionTest, AListingShowsEachStayingConsumerOnceWhileOthersLeave) {
  subscribe(worker, 2);
  worker.send(1, amqp::ChannelClose{});
  std::multiset<std::string> tags;
  for (std::uint64_t cursor = 0;; broker_->end_turn()) {
    const auto some = broker_->queue("/", "q")->consumers_after(cursor, 100);
    if (some.empty()) break;
    EXPECT_LE(some.size(), 100U);
    for (const ConsumerInfo& one : some) tags.insert(one.spec.tag);
  }
  for (std::size_t n = 1; n < kConsumers; n += 2) ASSERT_EQ(tags.count(std::to_string(n)), 1U);
}

}  // namespace
}  // namespace warren::broker::test
