// The response to a fault, and requests that wait for a majority.
#include "base/error_cause.h"
#include "node/broker/memory/client_rooms.h"
#include "node/clients/fault_response.h"
#include "node/clients/waiting_frames.h"
#include "tests/node/broker/broker_fixture.h"
#include "tests/node/queues/pipe/pipe_fixture.h"

namespace warren::broker::test {
namespace {

TEST(FaultResponseTest, AnOutageWaitsWithinItsTimeAndMemoryAndThenClosesTheConnection) {
  for (const Error& error : {make_error(Errc::unavailable, ""), make_error(Errc::timeout, ""),
                             make_error(Errc::not_found, ""),
                             make_error(Errc::permission_denied, "", Cause::backend_failed)}) {
    EXPECT_EQ(response_to(error, {true, true, 1, true}), FaultResponse::wait);
    EXPECT_EQ(response_to(error, {true, true, 0, true}), FaultResponse::close_connection);
    EXPECT_EQ(response_to(error, {true, true, 1, false}), FaultResponse::close_connection);
    EXPECT_EQ(response_to(error, {false, true, 1, true}), FaultResponse::close_channel);
  }
}

TEST(FaultResponseTest, ARefusalNeverWaits) {
  for (const Errc code : {Errc::not_found, Errc::permission_denied, Errc::unauthenticated,
                          Errc::conflict, Errc::exhausted})
    EXPECT_EQ(response_to(make_error(code, ""), {true, false, 1, true}),
              FaultResponse::close_channel);
}

TEST(FaultResponseTest, ALackOfMemoryWaitsOnlyWithinTheBudgetAndIsThenARefusal) {
  const Error error = make_error(Errc::exhausted, "", Cause::no_memory);
  EXPECT_EQ(response_to(error, {true, false, 1, true}), FaultResponse::wait);
  EXPECT_EQ(response_to(error, {true, false, 1, false}), FaultResponse::close_channel);
  EXPECT_EQ(response_to(error, {true, false, 0, true}), FaultResponse::close_channel);
}

class OutageWaitTest : public BrokerTest {
 protected:
  static constexpr Millis kLimitMs = 20'000, kTickMs = 500;

  OutageWaitTest() { requests().set_limit(kLimitMs); }
  WaitingRequests& requests() { return broker_->clients().rooms().requests(); }
  void pass(Millis time) {
    for (sync(); time > 0; time -= kTickMs) {
      env_.clock.advance(kTickMs);
      broker_->tick();
      sync();
    }
  }
  void declare_without_majority(TestClient& client) {
    env_.majority = false;
    client.send(declare_frame(1, "q"));
    pass(kLimitMs / 2);
    EXPECT_TRUE(client.receive().empty());
  }
  bool has_queue() const { return broker_->catalogue().find_queue("/", "q") != nullptr; }
};

TEST_F(OutageWaitTest, OtherChannelsGoOnAndLaterFramesKeepTheirOrder) {
  TestClient& client = connect({1, 2});
  const auto memory = client.session().memory.objects.bytes();
  declare_without_majority(client);
  EXPECT_GT(client.session().memory.objects.bytes(), memory);
  publish(client, "q", "behind the declaration");
  EXPECT_EQ(call(client, 2, amqp::BasicQos{}).id(), amqp::BasicQosOk::kId);
  env_.majority = true;
  pass(kLimitMs);
  EXPECT_EQ(ready("q"), 1U);
  EXPECT_EQ(client.session().memory.objects.bytes(), memory + RecentDeclarations::kEntryCost);
}

TEST_F(OutageWaitTest, TheConnectionIsClosedAtTheLimit) {
  TestClient& client = connect();
  declare_without_majority(client);
  pass(kLimitMs / 2 - kTickMs);
  EXPECT_TRUE(client.receive().empty());
  pass(kTickMs);
  EXPECT_EQ(closed_with(client.receive()), 541);
}

TEST_F(OutageWaitTest, APermissionThatIsRevokedDuringTheWaitCounts) {
  TestClient& client = connect();
  declare_without_majority(client);
  env_.majority = true;
  apply(metadata::PutPermission{{"guest", "/", "", "", ""}});
  pass(kLimitMs);
  EXPECT_EQ(closed_with(client.receive()), 403);
  EXPECT_FALSE(has_queue());
}

TEST_F(OutageWaitTest, TheRequestOfAClientThatHasLeftIsDropped) {
  TestClient& client = connect();
  declare_without_majority(client);
  client.disconnect();
  env_.majority = true;
  pass(kLimitMs);
  EXPECT_EQ(requests().size(), 0U);
  EXPECT_FALSE(has_queue());
}

TEST_F(OutageWaitTest, ARepeatedDeletionSparesANewQueueOfTheSameName) {
  TestClient& client = connect();
  declare(client, "q");
  env_.majority = false;
  amqp::QueueDelete deletion;
  deletion.queue = "q";
  client.send(1, deletion);
  sync();
  ASSERT_EQ(requests().size(), 1U);
  env_.majority = true;
  apply(metadata::DeleteQueues{{uid("q")}});
  declare(connect(), "q");
  pass(kLimitMs);
  EXPECT_EQ(client.receive().at(0).id(), amqp::QueueDeleteOk::kId);
  EXPECT_TRUE(has_queue());
}

TEST_F(OutageWaitTest, ADeclarationWaitsBrieflyForMemory) {
  TestClient& client = connect();
  MemoryAccount& definitions = broker_->memory().account(MemoryUse::definitions);
  const auto repeat_after = [&](Millis time, std::uint64_t share) {
    definitions.set_share(share);
    env_.clock.advance(time);
    requests().tick();
    sync();
  };
  definitions.set_share(0);
  client.send(declare_frame(1, "q"));
  repeat_after(kTickMs, 0);
  EXPECT_TRUE(client.receive().empty());
  repeat_after(kTickMs, 1 << 20);
  EXPECT_EQ(client.receive().at(0).id(), amqp::QueueDeclareOk::kId);
  definitions.set_share(0);
  client.send(declare_frame(1, "other"));
  repeat_after(kBriefWaitMs, 0);
  EXPECT_EQ(closed_with(client.receive()), 406);
}

TEST_F(OutageWaitTest, ATransactionWithADoubtfulRouteWaitsOnceForAllItsMessages) {
  TestClient& client = connect();
  call(client, 1, amqp::TxSelect{});
  env_.behind.emplace();
  env_.reaches_majority = false;
  publish(client, "q", "first");
  publish(client, "q", "second");
  client.send(1, amqp::TxCommit{});
  pass(kLimitMs - kTickMs);
  EXPECT_TRUE(client.receive().empty());
  pass(kTickMs);
  EXPECT_EQ(closed_with(client.receive()), 541);
}

TEST_F(OutageWaitTest, WaitingFramesCountInTheBudgetAndHaveALimit) {
  Client& client = connect().session();
  const MemoryAccount& input = broker_->memory().account(MemoryUse::unread_input);
  WaitingFrames frames(client);
  frames.push(1, "first");
  EXPECT_FALSE(frames.is_full());
  frames.push(1, std::string(waiting_bytes_max(client), 'm'));
  EXPECT_TRUE(frames.is_full());
  EXPECT_GT(input.used(), waiting_bytes_max(client));
  EXPECT_EQ(frames.pop(1).bytes, "first");
  frames.pop(1);
  EXPECT_EQ(input.used(), 0U);
}

TEST_F(OutageWaitTest, TheMessageOfAWaitingRequestCountsLikeItsFrames) {
  Client& client = connect().session();
  const std::size_t size = waiting_bytes_max(client);
  WaitingFrames frames(client);
  frames.add_bytes(size);
  EXPECT_TRUE(frames.is_full());
  EXPECT_EQ(broker_->memory().account(MemoryUse::unread_input).used(), size);
  frames.remove_bytes(size);
  EXPECT_FALSE(frames.is_full());
}

TEST_F(OutageWaitTest, OnlyASlowOrWaitingRequestIsOvertaken) {
  TestClient& client = connect();
  WaitingFrames frames(client.session());
  frames.note_busy_tick();
  EXPECT_FALSE(frames.allows_overtaking());
  frames.note_busy_tick();
  EXPECT_TRUE(frames.allows_overtaking());
  frames.note_idle();
  EXPECT_FALSE(frames.allows_overtaking());
  declare_without_majority(client);
  EXPECT_TRUE(frames.allows_overtaking());
}

/// A commit on node 1 waits, because one of its two queues is on a node that is down.
class WaitingCommitTest : public ClusterTest {
 protected:
  static constexpr Millis kLimitMs = 20'000;

  TestClient& begin_commit() {
    broker(1).clients().rooms().requests().set_limit(kLimitMs);
    queue_on(1, "near", false);
    queue_on(2, "far", false);
    TestClient& client = client_on(1);
    ask(client, amqp::TxSelect{});
    publish(client, "near", "m");
    publish(client, "far", "m");
    settle();
    part(1, 2);
    give_up(1, 2);
    client.send(1, amqp::TxCommit{});
    settle();
    EXPECT_TRUE(client.receive().empty());
    return client;
  }
  void repeat_after(Millis time) {
    node(1).env->clock.advance(time);
    broker(1).clients().rooms().requests().tick();
    settle();
  }
};

TEST_F(WaitingCommitTest, ACommitThatHasWaitedInVainPublishesNothing) {
  TestClient& client = begin_commit();
  repeat_after(kLimitMs);
  EXPECT_EQ(closed_with(client.receive()), 541);
  EXPECT_EQ(ready_on(1, "near"), 0U);
}

TEST_F(WaitingCommitTest, ACommitFailsIfItsQueueIsDeletedDuringTheWait) {
  TestClient& client = begin_commit();
  everywhere(metadata::DeleteQueue{"/", "far", broker(1).catalogue().find_queue("/", "far")->uid});
  repeat_after(kLimitMs / 2);
  EXPECT_EQ(closed_with(client.receive()), 541);
  EXPECT_EQ(ready_on(1, "near"), 0U);
}

}  // namespace
}  // namespace warren::broker::test
