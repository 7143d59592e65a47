// Large bodies are received only as far as the node has room, no client can stall the others, and
// bodies that sustain a memory alarm are completed one at a time.
#include "node/broker/memory/client_rooms.h"
#include "tests/node/broker/broker_fixture.h"

namespace warren::broker::test {
namespace {

/// Clients are numbered from 1, and connect when they are first named.
class BodyRoomTest : public BrokerTest {
 protected:
  BodyRoom& room() { return broker_->clients().rooms().bodies(); }
  Client& client(std::size_t number) {
    while (publishers_.size() < number) publishers_.push_back(&connect());
    return publishers_[number - 1]->session();
  }
  /// `input` is the total of bytes that the client has sent.
  bool admits(std::size_t number, const PartialBody& body, std::uint64_t input) {
    client(number).traffic().recv_oct = input;
    return room().admit(client(number), body) == WaitReason::none;
  }

  std::vector<TestClient*> publishers_;
};

/// Reservations may take 40 MiB together.
class LargeBodyRoomTest : public BodyRoomTest {
 protected:
  using Numbers = std::vector<std::size_t>;
  static constexpr std::uint64_t kFreeMemory = 160 << 20;

  LargeBodyRoomTest() { broker_->flow().set_memory_room(kFreeMemory); }

  /// Uses up the measured memory, so that bodies may add only this much.
  void set_limit(std::uint64_t mib) {
    broker_->flow().count_bytes(kFreeMemory + broker_->options().max_message_size -
                                4 * (mib << 20));
    broker_->flow().begin_turn();
    ASSERT_EQ(broker_->flow().large_body_limit(), mib << 20);
  }
  bool ask(std::size_t number, std::uint64_t missing_mib, std::uint64_t received_mib = 0) {
    return admits(number, {received_mib << 20, missing_mib << 20, true, true, BodyInAlarm::stops},
                  received_mib << 20);
  }
  /// Returns the clients whose wait ends in a turn after this time.
  Numbers granted_after(Millis delay) {
    Numbers numbers;
    for (std::size_t number = 1; number <= publishers_.size(); ++number)
      if (room().is_waiting(client(number))) numbers.push_back(number);
    env_.clock.advance(delay);
    broker_->end_turn();
    std::erase_if(numbers,
                  [this](std::size_t number) { return room().is_waiting(client(number)); });
    return numbers;
  }
};

TEST_F(LargeBodyRoomTest, BodiesThatDoNotFitWaitInOrder) {
  for (std::size_t number = 1; number <= 24; ++number) EXPECT_EQ(ask(number, 16), number <= 2);
  EXPECT_FALSE(ask(25, 2)) << "it fits, but others came first";
  EXPECT_TRUE(ask(26, 1)) << "a small body needs no reservation";
  EXPECT_EQ(granted_after(0), Numbers{});
  room().forget(client(3));
  room().end(client(1));
  EXPECT_EQ(granted_after(0), Numbers{4});
  EXPECT_TRUE(ask(4, 16));
  EXPECT_FALSE(ask(5, 16));
}

TEST_F(LargeBodyRoomTest, OneBodyIsAdmittedWhateverItsSize) {
  EXPECT_TRUE(ask(1, 128));
  EXPECT_FALSE(ask(2, 128));
  for (const std::size_t number : {1, 2, 3})
    EXPECT_EQ(room().is_waiting(client(number)), number == 2);
  room().end(client(1));
  EXPECT_EQ(granted_after(0), Numbers{2});
}

TEST_F(LargeBodyRoomTest, AWaitingPublisherGoesOnWhenTheOneBeforeItDisconnects) {
  EXPECT_TRUE(ask(1, 40));
  TestClient& next = connect();
  declare(next, "q", false);
  const std::string frames = publish_frame(1, Pub{"", "q", std::string(2 << 20, 'x')});
  next.send(frames);
  sync();
  EXPECT_EQ(wait_reason_of(next.session()), WaitReason::body_memory);
  client(1).close(CloseReason::by_operator, "gone");
  sync();
  EXPECT_EQ(ready("q"), 1U);
}

TEST_F(LargeBodyRoomTest, ASlowClientContinuesWithoutHoldingOthersUp) {
  EXPECT_TRUE(ask(1, 40));
  EXPECT_FALSE(ask(2, 40));
  for (int round = 0; round < 2; ++round) {
    env_.clock.advance(BodyRoom::kPatienceMs);
    EXPECT_TRUE(ask(1, 39, 1));
  }
  EXPECT_EQ(granted_after(0), Numbers{});
  EXPECT_EQ(granted_after(1), Numbers{2});
  EXPECT_TRUE(ask(1, 38, 2));
  room().end(client(1));
  EXPECT_FALSE(ask(3, 40)) << "the second client keeps its reservation";
}

TEST_F(LargeBodyRoomTest, AClientThatTheNodeHoldsIsNotSlow) {
  EXPECT_TRUE(ask(1, 40));
  EXPECT_FALSE(ask(2, 40));
  broker_->alarms().set("other", "disk", true);
  EXPECT_EQ(granted_after(10 * BodyRoom::kPatienceMs), Numbers{});
  broker_->alarms().set("other", "disk", false);
  EXPECT_EQ(granted_after(BodyRoom::kPatienceMs), Numbers{});
  EXPECT_EQ(granted_after(1), Numbers{2});
}

TEST_F(LargeBodyRoomTest, OtherMessagesDoNotKeepAnAbandonedReservation) {
  EXPECT_TRUE(ask(1, 40));
  EXPECT_FALSE(ask(2, 40));
  EXPECT_TRUE(ask(1, 1, 80));
  EXPECT_EQ(granted_after(0), Numbers{2});
}

TEST_F(LargeBodyRoomTest, BodiesWaitWhileTheirSumExceedsTheLimit) {
  set_limit(20);
  EXPECT_TRUE(ask(1, 16));
  EXPECT_FALSE(ask(2, 8));
  EXPECT_EQ(granted_after(0), Numbers{});
  EXPECT_TRUE(ask(1, 12, 4));
  EXPECT_EQ(granted_after(0), Numbers{2});
}

TEST_F(LargeBodyRoomTest, ABodyAboveTheLimitIsAdmittedAloneOnceTheNodeHasSettled) {
  set_limit(0);
  EXPECT_FALSE(ask(1, 16));
  EXPECT_FALSE(ask(2, 16));
  for (const std::size_t number : {1, 2}) {
    EXPECT_EQ(granted_after(BodyRoom::kSettleMs - 1), Numbers{});
    EXPECT_EQ(granted_after(1), Numbers{number});
    EXPECT_EQ(granted_after(500), Numbers{});
    room().end(client(number));
  }
}

TEST_F(LargeBodyRoomTest, ASlowBodyThatNoAlarmStopsCountsUntilItsClientIsSilent) {
  set_limit(20);
  EXPECT_TRUE(admits(1, {0, 16 << 20}, 0));
  EXPECT_FALSE(ask(2, 16));
  env_.clock.advance(BodyRoom::kSilenceMs - 1);
  EXPECT_TRUE(admits(1, {1, (16 << 20) - 1}, 1));
  EXPECT_EQ(granted_after(BodyRoom::kSilenceMs - 1), Numbers{});
  EXPECT_EQ(granted_after(1), Numbers{2});
}

TEST_F(LargeBodyRoomTest, ABodyOfUnknownSizeGrowsPastThePromisesOfThoseThatWaitForItsEnd) {
  broker_->memory().account(MemoryUse::partial_messages).set_share(40 << 20);
  const auto grow_to = [this](std::uint64_t mib) {
    return admits(1, {mib << 20, (128 - mib) << 20, false}, mib << 20);
  };
  EXPECT_TRUE(grow_to(2));
  EXPECT_FALSE(ask(2, 16));
  EXPECT_TRUE(client(2).memory.body.is_promised);
  EXPECT_FALSE(grow_to(17));
  EXPECT_EQ(granted_after(0), Numbers{1});
  EXPECT_TRUE(grow_to(17));
}

class AlarmedBodyRoomTest : public BodyRoomTest {
 protected:
  static constexpr std::uint64_t kMessageMax = 100;

  AlarmedBodyRoomTest() {
    start({.max_message_size = kMessageMax});
    broker_->alarms().set(broker_->options().node_name, "memory", true);
  }
  bool ask(std::size_t number, std::uint64_t received, std::uint64_t missing) {
    return admits(number, {received, missing, true, true, BodyInAlarm::stops}, received);
  }
};

TEST_F(AlarmedBodyRoomTest, NothingComesWhileOthersHaveTheMemory) {
  EXPECT_FALSE(ask(1, 50, 10));
  room().set_excess(51);
  EXPECT_FALSE(ask(1, 50, 10)) << "its end would not clear the alarm";
  room().set_excess(50);
  EXPECT_TRUE(ask(1, 50, 10));
}

TEST_F(AlarmedBodyRoomTest, OneAtATimeAndTheOneThatLacksLeastFirst) {
  for (const std::size_t number : {1, 2, 3}) EXPECT_FALSE(ask(number, 50, number == 2 ? 5 : 20));
  room().set_excess(60);
  EXPECT_FALSE(ask(1, 50, 20));
  EXPECT_TRUE(ask(2, 50, 5));
  room().end(client(2));
  EXPECT_FALSE(ask(1, 50, 20)) << "not before the next measurement";
  room().set_excess(60);
  EXPECT_TRUE(ask(1, 50, 20));
}

TEST_F(AlarmedBodyRoomTest, SeveralClientsDoNotAddUp) {
  for (std::size_t number = 1; number <= 9; ++number) EXPECT_FALSE(ask(number, 500, 40));
  std::size_t finished = 0;
  const auto measure = [&](std::uint64_t excess) {
    room().set_excess(excess);
    for (std::size_t number = finished + 1; number <= 9; ++number) {
      if (!ask(number, 500, 40)) continue;
      EXPECT_TRUE(ask(number, 540, 0));
      room().end(client(number));
      ++finished;
    }
  };
  for (int round = 0; round < 9; ++round) measure(1'000);
  EXPECT_EQ(finished, kMessageMax / 40) << "nothing of it has left memory";
  measure(960);
  EXPECT_EQ(finished, kMessageMax / 40 + 1);
}

TEST_F(AlarmedBodyRoomTest, AClientThatSendsNothingOrOnlyPartsComesLast) {
  EXPECT_FALSE(ask(1, 50, 1));
  EXPECT_FALSE(ask(2, 50, 90));
  room().set_excess(60);
  EXPECT_TRUE(ask(1, 50, 1));
  room().note_unstopped(client(1), true);
  EXPECT_FALSE(ask(1, 50, 1));
  room().set_excess(60);
  EXPECT_FALSE(ask(1, 50, 1));
  EXPECT_TRUE(ask(2, 50, 90));
  EXPECT_FALSE(ask(2, 151, 90)) << "parts of many messages";
}

}  // namespace
}  // namespace warren::broker::test
