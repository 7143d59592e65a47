// Purges and deletions that are delayed, lose their answers, or outlive their clients.

#include "node/broker/memory/client_rooms.h"
#include "tests/node/queues/group/grace_fixture.h"

namespace warren::broker::test {
namespace {

/// The client that purges or deletes is on node 1, unless the test says otherwise.
class RequestsActOnceTest : public GraceFixture {
 protected:
  static constexpr amqp::QueuePurge kPurge{0, "q", false};

  RequestsActOnceTest() { broker(1).clients().rooms().requests().set_limit(60'000); }
  void purge_and_lose_the_answer() {
    net_.stalled = {2, 1};
    caller_.send(1, kPurge);
    run();
    ASSERT_EQ(ready_on(2, "q"), 0U);
    fall_silent();
    net_.stalled = {};
  }
  /// The session survives, so the request arrives when the wire moves again.
  template <class Method>
  void send_into_a_stalled_wire(const Method& method) {
    net_.stalled = {1, 2};
    caller_.send(1, method);
    elapse(1'000);
  }
  void release_wire() {
    net_.stalled = {};
    elapse(1'000);
  }
  static std::uint32_t purged(TestClient& client) {
    return client.receive().at(0).frame.as<amqp::QueuePurgeOk>().message_count;
  }

  TestClient& caller_{client_on(1)};
};

TEST_F(RequestsActOnceTest, AClockThatIsBehindDropsNoPurgeOfACallerThatLeavesAtOnce) {
  begin(GracePlot::leader_stays);
  submit({"a", "b"});
  node(1).env->clock.jump_wall(-5'000);
  broker(1).endpoint("/", "q")->purge({RequestKind::purge, Requester([] { return false; })},
                                      [](Asked<std::uint64_t>) {});
  run();
  EXPECT_EQ(stats().ready, 0U);
}

TEST_F(RequestsActOnceTest, ARepeatedPurgeSparesLaterAndReturnedMessagesAtTheNextLeader) {
  begin(GracePlot::leader_stays);
  TestClient& worker = worker_on(3, {1});
  submit({"held", "a", "b"});
  purge_and_lose_the_answer();
  worker.disconnect();
  submit({"later"});
  elect(3);
  elapse(14'000);
  come_back();
  elapse(3'000);
  EXPECT_EQ(purged(caller_), 2U);
  EXPECT_EQ(stats().ready, 2U);
}

TEST_F(RequestsActOnceTest, ACheckpointKeepsTheIdOfAPurgeThatFoundNothing) {
  begin(GracePlot::leader_stays);
  purge_and_lose_the_answer();
  Producers restored;
  for (const auto& [key, value] : queue_.copy(3).all_rows())
    EXPECT_TRUE(key != codec::producers_key() || restored.restore(value));
  EXPECT_EQ(restored.purged_by({1, broker(1).pipes().incarnation(), 1}), 0U);
  submit({"later"});
  elect(3);
  come_back();
  EXPECT_EQ(purged(caller_), 0U);
  EXPECT_EQ(stats().ready, 1U);
}

TEST_F(RequestsActOnceTest, APurgeThatWasNeverCommittedActsAtTheNextLeader) {
  begin(GracePlot::leader_stays);
  submit({"a"});
  caller_.send(1, kPurge);
  settle();
  elect(3, 0);
  run();
  EXPECT_EQ(purged(caller_), 1U);
  EXPECT_EQ(stats().ready, 0U);
}

TEST_F(RequestsActOnceTest, APurgeOfANonDurableQueueActsOnce) {
  begin(GracePlot::without_replicas);
  submit({"a", "b"});
  purge_and_lose_the_answer();
  submit({"later"});
  come_back();
  elapse(3'000);
  EXPECT_EQ(purged(caller_), 2U);
  EXPECT_EQ(ready_on(2, "q"), 1U);
}

TEST_F(RequestsActOnceTest, WaitingRequestsEndWithTheirClients) {
  begin(GracePlot::leader_stays);
  TestClient& deleting = client_on(1);
  fall_silent();
  caller_.send(1, kPurge);
  deleting.send(1, amqp::QueueDelete{.queue = "q"});
  elapse(1'000);
  caller_.send(1, amqp::ChannelClose{});
  deleting.disconnect();
  submit({"later"});
  come_back();
  ASSERT_TRUE(exists());
  EXPECT_EQ(stats().ready, 1U);
  EXPECT_EQ(caller_.receive().at(0).id(), amqp::ChannelCloseOk::kId);
}

TEST_F(RequestsActOnceTest, APurgeThatOutlastsItsClientOnTheWireDoesNotAct) {
  begin(GracePlot::leader_stays);
  send_into_a_stalled_wire(kPurge);
  caller_.disconnect();
  submit({"later"});
  release_wire();
  EXPECT_EQ(stats().ready, 1U);
}

TEST_F(RequestsActOnceTest, AConditionalDeletionThatOutlastsItsClientOnTheWireDoesNotAct) {
  begin(GracePlot::leader_stays);
  send_into_a_stalled_wire(amqp::QueueDelete{.queue = "q", .if_unused = true});
  caller_.disconnect();
  release_wire();
  EXPECT_TRUE(exists());
}

TEST_F(RequestsActOnceTest, APurgeActsAlthoughTheLeadersClockIsAnHourAhead) {
  node(2).env->clock.advance(3'600'000);
  begin(GracePlot::leader_stays);
  submit({"a"});
  caller_.send(1, kPurge);
  run();
  EXPECT_EQ(purged(caller_), 1U);
}

TEST_F(RequestsActOnceTest, ACloseWaitsForANowaitPurge) {
  begin(GracePlot::leader_stays);
  submit({"a"});
  fall_silent();
  caller_.send(1, amqp::QueuePurge{0, "q", true});
  caller_.send(0, amqp::ConnectionClose{});
  elapse(2'000);
  EXPECT_TRUE(caller_.receive().empty());
  come_back();
  EXPECT_EQ(stats().ready, 0U);
  EXPECT_EQ(caller_.receive().at(0).id(), amqp::ConnectionCloseOk::kId);
}

TEST_F(RequestsActOnceTest, APurgeInTheGraceLeavesHeldJobsAndLaterMessages) {
  begin(GracePlot::leader_is_silent);
  worker_on(1, {1});
  submit({"held", "a", "b"});
  TestClient& purging = client_on(3);
  fall_silent();
  submit({"c"});
  purging.send(1, kPurge);
  elapse(1'000);
  submit({"later"});
  come_back();
  EXPECT_EQ(purged(purging), 3U);
  elect(3);
  elapse(1'000);
  EXPECT_EQ(stats().unacked_bytes, 4U);
  EXPECT_EQ(stats().ready, 1U);
  EXPECT_EQ(stats().ready_bytes, 5U);
}

TEST_F(RequestsActOnceTest, APurgeInTheGraceActsOnceIfTheLeaderChangesAgain) {
  begin(GracePlot::leader_is_silent);
  worker_on(1, {5'000});
  submit(Texts(5'000, "held"));
  TestClient& purging = client_on(3);
  fall_silent();
  submit({"c"});
  purging.send(1, kPurge);
  elapse(1'000);
  submit({"later"});
  elect(3);
  elapse(1'000);
  come_back();
  EXPECT_EQ(purged(purging), 1U);
  EXPECT_EQ(stats().unacked, 5'000U);
  EXPECT_EQ(stats().ready_bytes, 5U);
}

TEST_F(RequestsActOnceTest, APurgeWhoseCallerLeavesWhileWithheldMessagesAreReadRemovesNothing) {
  begin(GracePlot::leader_is_silent);
  worker_on(1, {5'000});
  submit(Texts(5'000, "held"));
  fall_silent();
  submit({"ready"});
  bool is_waiting = true;
  QueueError error = QueueError::none;
  broker(2).queue("/", "q")->purge({RequestKind::purge, Requester([&] { return is_waiting; })},
                                   [&](Asked<std::uint64_t> answer) { error = answer.error; });
  is_waiting = false;
  elapse(1'000);
  EXPECT_EQ(error, QueueError::expired);
  come_back();
  EXPECT_EQ(stats().unacked, 5'000U);
  EXPECT_EQ(stats().ready, 1U);
}

TEST_F(RequestsActOnceTest, WaitingDeletionsSpareALaterExchangeAndALaterBinding) {
  const metadata::DeclareExchange exchange{{"/", "x", "fanout"}};
  const metadata::Bind binding{{"/", "amq.direct", "q", true, "key", {}}};
  begin(GracePlot::without_replicas);
  everywhere(exchange);
  everywhere(binding);
  TestClient& unbinding = client_on(1);
  node(1).env->majority = false;
  caller_.send(1, amqp::ExchangeDelete{.exchange = "x"});
  unbinding.send(1,
                 amqp::QueueUnbind{.queue = "q", .exchange = "amq.direct", .routing_key = "key"});
  elapse(1'000);
  node(1).env->majority = true;
  node(1).env->behind = {
      {metadata::DeleteExchange{"/", "x"}, exchange, metadata::Unbind{binding.def}, binding}};
  elapse(3'000);
  EXPECT_EQ(caller_.receive().at(0).id(), amqp::ExchangeDeleteOk::kId);
  EXPECT_EQ(unbinding.receive().at(0).id(), amqp::QueueUnbindOk::kId);
  EXPECT_NE(broker(1).catalogue().find_exchange("/", "x"), nullptr);
  EXPECT_EQ(broker(1).catalogue().find_vhost("/")->bindings.size(), 1U);
}

TEST_F(RequestsActOnceTest, ADeletionOfAnUnknownNameSparesAQueueThatAppearsDuringItsWait) {
  node(1).env->behind.emplace();
  node(1).env->reaches_majority = false;
  caller_.send(1, amqp::QueueDelete{.queue = "q"});
  elapse(1'000);
  begin(GracePlot::without_replicas);
  node(1).env->reaches_majority = true;
  elapse(3'000);
  EXPECT_EQ(closed_with(caller_.receive()), 541);
  EXPECT_TRUE(exists());
}

}  // namespace
}  // namespace warren::broker::test
