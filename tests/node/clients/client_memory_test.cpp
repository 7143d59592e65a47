// Clients wait for their shares of the memory budget, and stalled ones cannot keep them.
#include <gmock/gmock.h>

#include "node/broker/memory/client_rooms.h"
#include "tests/node/broker/broker_fixture.h"

namespace warren::broker::test {
namespace {

using ::testing::HasSubstr;

/// The budget is 8 MiB: 2 MiB for deliveries, 3 MiB for bodies, and 4 MiB for transactions.
class ClientMemoryTest : public BrokerTest {
 protected:
  static constexpr std::size_t kBody = 300'000;

  ClientMemoryTest() { broker_->memory().set_limits(16 << 20, 8 << 20); }

  const MemoryAccount& account(MemoryUse use) const { return broker_->memory().account(use); }
  void finish_uploads(const std::vector<TestClient*>& devices, std::size_t missing) {
    for (TestClient* device : devices) {
      device->send(std::string_view(upload_).substr(upload_.size() - missing));
      device->session().touch();
    }
    for (int round = 0; round < 40; ++round) {
      for (TestClient* device : devices) device->session().touch();
      sync();
    }
  }
  void pass_seconds(int seconds) {
    for (int tick = 0; tick < 2 * seconds; ++tick) {
      advance(500);
      broker_->tick();
      turn();
    }
  }
  void fill(std::string_view queue, int count, std::size_t size) {
    TestClient& publisher = connect();
    declare(publisher, queue, false);
    for (int number = 0; number < count; ++number) {
      publish(publisher, queue, std::string(size, 'm'));
      sync();
    }
  }
  std::vector<TestClient*> stalled_consumers(std::string_view queue, int count) {
    std::vector<TestClient*> all;
    for (int number = 0; number < count; ++number) {
      all.push_back(&connect());
      all.back()->stuck = true;
      consume(*all.back(), queue, "stalled");
      sync();
    }
    return all;
  }
  /// Each client sends its message but for the last `missing` bytes.
  std::vector<TestClient*> begin_uploads(int count, std::size_t missing) {
    std::vector<TestClient*> all(static_cast<std::size_t>(count));
    for (TestClient*& client : all) client = &connect();
    for (TestClient* client : all) {
      client->send(std::string_view(upload_).substr(0, upload_.size() - missing));
      client->session().touch();
      turn();
    }
    return all;
  }
  static std::size_t count_closed(const std::vector<TestClient*>& clients) {
    return static_cast<std::size_t>(
        std::ranges::count_if(clients, [](TestClient* one) { return one->session().over(); }));
  }
  TestClient& transaction_of(int messages) {
    TestClient& client = connect();
    call(client, 1, amqp::TxSelect{});
    for (int number = 0; number < messages; ++number)
      publish(client, "q", std::string(100'000, 't'));
    turn();
    return client;
  }
  void raise_memory_alarm(std::uint64_t excess) {
    broker_->memory().set_measured((8 << 20) + excess);
    broker_->alarms().set(broker_->options().node_name, "memory", true);
    broker_->alarms_changed();
  }

  const std::string upload_{publish_frame(1, Pub{"", "q", std::string(kBody, 'u')})};
};

TEST_F(ClientMemoryTest, StalledConsumersStayWithinTheShareAndALightClientIsServed) {
  fill("heavy", 60, kBody);
  stalled_consumers("heavy", 30);
  pass_seconds(10);
  EXPECT_LE(account(MemoryUse::deliveries).used(), account(MemoryUse::deliveries).share());
  EXPECT_GT(ready("heavy"), 50U);
  fill("light", 3, 1000);
  TestClient& light = connect();
  consume(light, "light", "light");
  std::size_t received = 0;
  for (int round = 0; round < 3; ++round) {
    sync();
    received += deliveries(light.receive()).size();
  }
  EXPECT_EQ(received, 3U);
}

TEST_F(ClientMemoryTest, WaitingConsumersGetEveryMessageOnceTheyRead) {
  fill("heavy", 40, kBody);
  const auto consumers = stalled_consumers("heavy", 20);
  std::size_t received = 0;
  for (int round = 0; round < 40; ++round) {
    for (TestClient* consumer : consumers) received += deliveries(consumer->receive()).size();
    pass_seconds(1);
  }
  EXPECT_EQ(received, 40U);
  EXPECT_EQ(count_closed(consumers), 0U);
  EXPECT_EQ(account(MemoryUse::deliveries).used(), 0U);
}

TEST_F(ClientMemoryTest, AStalledConsumerIsClosedOnlyWhileOthersWait) {
  fill("heavy", 4, kBody);
  auto consumers = stalled_consumers("heavy", 2);
  pass_seconds(60);
  EXPECT_EQ(count_closed(consumers), 0U);
  fill("more", 40, kBody);
  const auto later = stalled_consumers("more", 20);
  pass_seconds(25);
  EXPECT_EQ(count_closed(consumers), 2U);
  EXPECT_EQ(ready("heavy"), 4U);
  EXPECT_EQ(count_closed(later), 0U);
  pass_seconds(10);
  EXPECT_GT(count_closed(later), 0U);
}

TEST_F(ClientMemoryTest, AGetWithoutAcknowledgementWaitsForMemoryAndLosesNothing) {
  fill("heavy", 30, kBody);
  fill("wanted", 1, kBody);
  const auto consumers = stalled_consumers("heavy", 10);
  TestClient& getter = connect();
  amqp::BasicGet get;
  get.queue = "wanted";
  get.no_ack = true;
  getter.send(1, get);
  sync();
  EXPECT_TRUE(getter.receive().empty());
  EXPECT_EQ(ready("wanted"), 1U);
  for (TestClient* consumer : consumers) consumer->disconnect();
  std::erase_if(clients_,
                [&](const auto& one) { return std::ranges::count(consumers, one.get()); });
  pass_seconds(1);
  EXPECT_EQ(getter.receive().at(0).body.size(), kBody);
  EXPECT_EQ(ready("wanted") + unacked("wanted"), 0U);
}

TEST_F(ClientMemoryTest, GetsThatExpectALargeMessageWaitBeforeTheyFetchIt) {
  fill("heavy", 30, kBody);
  amqp::BasicGet get;
  get.queue = "heavy";
  for (int number = 0; number < 20; ++number) {
    TestClient& getter = connect();
    getter.stuck = true;
    getter.send(1, get);
    sync();
  }
  pass_seconds(5);
  EXPECT_GT(ready("heavy"), 20U);
  EXPECT_EQ(broker_->queue("/", "heavy")->stats().counters.get, unacked("heavy"));
}

TEST_F(ClientMemoryTest, AConsumerWithoutPrefetchLeavesRoomAndGoesOnAfterItsAcknowledgements) {
  TestClient& client = connect();
  declare(client, "q", false);
  for (int number = 0; number < 30'000; ++number) publish(client, "q", "m");
  sync();
  consume(client, "q", "greedy");
  sync();
  const std::size_t first = deliveries(client.receive()).size();
  sync();
  EXPECT_EQ(unacked("q"), first);
  EXPECT_GT(first, 1000U);
  EXPECT_GT(account(MemoryUse::unacknowledged).room(), 1U << 20);
  ack(client, first, true);
  sync();
  EXPECT_FALSE(deliveries(client.receive()).empty());
}

TEST_F(ClientMemoryTest, UploadsWaitForMemoryAndAllOfThemEnd) {
  declare(connect(), "q", false);
  const auto devices = begin_uploads(40, 2000);
  EXPECT_LE(account(MemoryUse::partial_messages).used(), 2U << 20);
  EXPECT_EQ(wait_reason_of(devices.back()->session()), WaitReason::body_memory);
  finish_uploads(devices, 2000);
  EXPECT_EQ(ready("q"), 40U);
  EXPECT_EQ(account(MemoryUse::partial_messages).used(), 0U);
}

TEST_F(ClientMemoryTest, AWaitThatNobodyHasSeenIsReportedAfterItsEnd) {
  declare(connect(), "q", false);
  const auto devices = begin_uploads(40, 2000);
  advance(200);
  finish_uploads(devices, 2000);
  const Client& last = devices.back()->session();
  EXPECT_EQ(wait_reason_of(last), WaitReason::none);
  EXPECT_EQ(wait_text(last, reported_wait_of(last)), "its message waits for memory");
  advance(RecentWait::kRememberedMs);
  EXPECT_EQ(reported_wait_of(last).reason, WaitReason::none);
}

TEST_F(ClientMemoryTest, ClientsThatOnlyAnnounceABodyDoNotHoldUpAnother) {
  declare(connect(), "q", false);
  const auto silent = begin_uploads(10, kBody - 1000);
  begin_uploads(1, 0);
  pass_seconds(3);
  EXPECT_EQ(ready("q"), 1U);
  EXPECT_EQ(count_closed(silent), 0U);
}

TEST_F(ClientMemoryTest, AStalledUploadIsClosedInWordsWhileOthersWait) {
  declare(connect(), "q", false);
  const auto stalled = begin_uploads(30, 2000);
  pass_seconds(15);
  EXPECT_EQ(count_closed(stalled), 0U);
  pass_seconds(6);
  const auto answers = stalled.front()->receive();
  ASSERT_EQ(closed_with(answers), 320);
  EXPECT_THAT(std::string(answers.back().frame.as<amqp::ConnectionClose>().reply_text),
              HasSubstr("other clients need its memory"));
}

TEST_F(ClientMemoryTest, ABodyStaysInItsShareWhenThatOfAnotherChannelEnds) {
  TestClient& client = connect({1, 2});
  declare(client, "q", false);
  const std::string other = publish_frame(2, Pub{"", "q", std::string(kBody, 'o')});
  constexpr std::size_t kLastFrame = kBody % 131'064 + amqp::kFrameOverhead;
  client.send(std::string_view(upload_).substr(0, upload_.size() - kLastFrame));
  client.send(other);
  client.session().touch();
  sync();
  EXPECT_EQ(ready("q"), 1U);
  EXPECT_EQ(account(MemoryUse::partial_messages).used(), 2U * 131'064);
}

TEST_F(ClientMemoryTest, ALongWaitIsAnnouncedWithItsReason) {
  declare(connect(), "q", false);
  const auto stalled = begin_uploads(30, 2000);
  FieldTable capabilities, properties;
  capabilities.set("connection.blocked", FieldValue(true));
  properties.set("capabilities", FieldValue(std::move(capabilities)));
  TestClient& client = connect({1}, "guest", properties);
  client.send(upload_);
  advance(4'000);
  client.session().tick();
  EXPECT_TRUE(client.receive().empty());
  advance(2'000);
  client.session().tick();
  EXPECT_EQ(client.receive().at(0).frame.as<amqp::ConnectionBlocked>().reason,
            "its message waits for memory");
  for (TestClient* one : stalled) one->session().disconnected("gone");
  sync();
  EXPECT_EQ(client.receive().at(0).id(), amqp::ConnectionUnblocked::kId);
  EXPECT_EQ(ready("q"), 1U);
}

TEST_F(ClientMemoryTest, ATransactionBeyondTheShareIsRefusedAndFreed) {
  declare(connect(), "q", false);
  const auto answers = transaction_of(50).receive();
  ASSERT_EQ(closed_with(answers), 406);
  EXPECT_THAT(std::string(answers.back().frame.as<amqp::ChannelClose>().reply_text),
              HasSubstr("transaction too large"));
  EXPECT_EQ(account(MemoryUse::transactions).used(), 0U);
  EXPECT_EQ(ready("q"), 0U);
}

TEST_F(ClientMemoryTest, TheLargestTransactionMakesWayForASmallOne) {
  declare(connect(), "q", false);
  TestClient& large = transaction_of(40);
  TestClient& small = transaction_of(5);
  EXPECT_EQ(closed_with(large.receive()), 320);
  EXPECT_EQ(call(small, 1, amqp::TxCommit{}).id(), amqp::TxCommitOk::kId);
  EXPECT_EQ(ready("q"), 5U);
}

TEST_F(ClientMemoryTest, ATransactionThatSustainsTheAlarmReachesItsCommit) {
  declare(connect(), "q", false);
  TestClient& client = transaction_of(5);
  TestClient& other = connect();
  raise_memory_alarm(100'000);
  publish(other, "q", "blocked");
  publish(client, "q", "last");
  EXPECT_EQ(call(client, 1, amqp::TxCommit{}).id(), amqp::TxCommitOk::kId);
  EXPECT_EQ(ready("q"), 6U);
  EXPECT_EQ(wait_reason_of(other.session()), WaitReason::alarm);
}

TEST_F(ClientMemoryTest, AnIdleTransactionIsClosedOnlyIfItSustainsTheAlarm) {
  declare(connect(), "q", false);
  TestClient& client = transaction_of(20);
  raise_memory_alarm(3 << 20);
  pass_seconds(30);
  EXPECT_FALSE(client.session().over());
  raise_memory_alarm(1 << 20);
  pass_seconds(1);
  EXPECT_EQ(closed_with(client.receive()), 320);
}

TEST_F(ClientMemoryTest, AClientWithManyChannelsIsRefusedBeforeANewClientIs) {
  TestClient& greedy = connect();
  for (std::uint16_t number = 2; number < 2000 && !greedy.session().over(); ++number)
    greedy.send(number, amqp::ChannelOpen{});
  const auto answers = greedy.receive();
  ASSERT_EQ(closed_with(answers), 530);
  EXPECT_THAT(std::string(answers.back().frame.as<amqp::ConnectionClose>().reply_text),
              HasSubstr("has no memory for another channel"));
  EXPECT_GT(answers.size(), 300U);
  connect();
  clients_.clear();
  EXPECT_EQ(account(MemoryUse::connections).used(), 0U);
}

TEST(MemoryLineTest, AClientThatHasMovedMoreFindsRoomBesideStalledOnes) {
  MemoryAccount account;
  account.set_share(10 << 20);
  MemoryLine line(account);
  account.add(5 << 20);
  EXPECT_FALSE(line.admits({1, 100'000}, MemoryLine::rank_of(0)));
  EXPECT_TRUE(line.admits({2, 100'000}, MemoryLine::rank_of(1 << 20)));
  EXPECT_FALSE(line.next());
  line.promote();
  EXPECT_EQ(line.next().value().client, 1U);
}

TEST(MemoryLineTest, ACrowdThatWaitsLeavesTheRoomForTrialsToALaterClient) {
  MemoryAccount account;
  account.set_share(10 << 20);
  MemoryLine line(account);
  account.add(8 << 20);
  for (std::uint64_t client = 1; client <= 100; ++client) line.add({client, 100'000}, 0);
  EXPECT_EQ(line.promote(), 100U);
  line.serve(line.next().value().client);
  for (int tick = 0; tick < 20; ++tick) EXPECT_EQ(line.promote(), 0U);
  EXPECT_FALSE(line.next());
  line.add({200, 100'000}, 0);
  EXPECT_EQ(line.promote(), 200U);
  EXPECT_EQ(line.next().value().client, 200U);
}

TEST(MemoryLineTest, OneItemMayExceedTheShareWithoutStoppingSmallOnes) {
  MemoryAccount account;
  account.set_share(10 << 20);
  MemoryLine line(account);
  ASSERT_TRUE(line.admits({1, 50 << 20}, 0));
  const MemoryCharge large(account, 50 << 20);
  EXPECT_FALSE(line.admits({2, 50 << 20}, MemoryLine::kBegun));
  EXPECT_TRUE(line.admits({3, 100'000}, 0));
  line.remove(2);
  EXPECT_FALSE(line.admits({4, 50 << 20}, MemoryLine::rank_of(4 << 20)));
  EXPECT_TRUE(line.admits({5, 50 << 20}, MemoryLine::rank_of(50 << 20)));
}

TEST(MemoryLineTest, TheOldestAndTheNewestWaiterTakeTurns) {
  const MemoryAccount account;
  MemoryLine line(account);
  for (std::uint64_t client = 1; client <= 4; ++client) line.add({client, 100}, 0);
  std::vector<std::uint64_t> order;
  while (const auto waiter = line.next()) {
    order.push_back(waiter->client);
    line.serve(waiter->client);
  }
  EXPECT_EQ(order, (std::vector<std::uint64_t>{1, 4, 2, 3}));
}

}  // namespace
}  // namespace warren::broker::test
