// Metadata travels over gRPC, queue traffic over a direct connection, and the silence of each is
// judged by itself.
#include <gmock/gmock.h>

#include "tests/cluster/transport/peers/peer_world.h"

namespace warren::transport {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

class CarriersTest : public PeerWorld {
 protected:
  static constexpr Millis kLimit = 1'000;

  void connect(bool direct) {
    a = node({.name = "a@localhost", .id = 'a', .silence_max = kLimit, .direct = direct});
    b = node({.name = "b@localhost", .id = 'b', .silence_max = kLimit, .direct = direct});
    introduce({a.get(), b.get()});
    ASSERT_TRUE(loop.turn([&] { return a->sees(*b) && b->sees(*a); }));
  }
  /// Sends a frame from b, and waits until a has it.
  void deliver(replica::Transport& lane, std::size_t bytes) {
    const std::size_t before = a->frame_count;
    lane.send(a->number(), std::string(bytes, 'x'));
    ASSERT_TRUE(loop.turn([&] { return a->frame_count > before; }));
  }
  void deliver_one_frame_of_each_kind() {
    deliver(b->net->lane(Lane::metadata), 1);
    deliver(b->net->lane(Lane::consensus).for_metadata(), 20);
    deliver(b->net->lane(Lane::consensus), 300);
    deliver(b->net->lane(Lane::queues), 4'000);
  }
  /// Lets twice the limit pass at a, while b sends on this lane only.
  void send_only_on(Lane lane) {
    for (int i = 0; i < 4 && a->net->up(b->number()); ++i) {
      deliver(b->net->lane(lane), 1);
      a->clock.advance(kLimit / 2);
      a->net->end_silent();
    }
  }

  std::unique_ptr<TestNode> a, b;
};

TEST_F(CarriersTest, MetadataTakesGrpcAndQueuesTheDirectConnection) {
  connect(true);
  deliver_one_frame_of_each_kind();
  EXPECT_THAT(b->net->states().front().bytes_sent_over, ElementsAre(21, 4'300));
  EXPECT_EQ(a->from(*b, Lane::consensus).size(), 2U);
}

TEST_F(CarriersTest, GrpcCarriesEverythingWithoutADirectConnection) {
  connect(false);
  deliver_one_frame_of_each_kind();
  EXPECT_THAT(b->net->states().front().bytes_sent_over, ElementsAre(4'321, 0));
}

TEST_F(CarriersTest, TheFramesOfOneTurnShareAMessageOfGrpc) {
  connect(false);
  std::vector<Lane> arrived;
  a->on_frame = [&](raft::NodeId, Lane lane, const std::string&) { arrived.push_back(lane); };
  b->send(*a, Lane::metadata, "first");
  b->send(*a, Lane::consensus, "second");
  ASSERT_TRUE(loop.turn([&] { return arrived.size() == 2; }));
  // Only within one message does a lane of higher precedence pass an earlier frame.
  EXPECT_THAT(arrived, ElementsAre(Lane::consensus, Lane::metadata));
}

TEST_F(CarriersTest, ASilentGrpcStreamEndsThePairDespiteHeartbeats) {
  connect(true);
  send_only_on(Lane::heartbeats);
  ASSERT_TRUE(loop.turn([&] { return !a->down_reasons.empty(); }));
  EXPECT_THAT(a->down_reasons.front(), HasSubstr("carrier: grpc"));
}

TEST_F(CarriersTest, ASilentDirectConnectionEndsThePairDespiteMetadata) {
  connect(true);
  b->clock.advance(kLimit / 2);
  b->net->end_silent();  // its keepalive tells a that a direct connection is in use
  send_only_on(Lane::metadata);
  ASSERT_TRUE(loop.turn([&] { return !a->down_reasons.empty(); }));
  EXPECT_THAT(a->down_reasons.front(), HasSubstr("carrier: direct"));
}

TEST(SilenceWatch, KeepalivesAndHeartbeatsKeepAPairWithoutMetadata) {
  SilenceWatch watch;
  watch.begin();
  for (Millis now = 0; now < 10'000; now += 900) {
    watch.heard_keepalive();
    watch.heard(Carrier::direct);
    EXPECT_FALSE(watch.check(now, 1'000));
  }
}

TEST(SilenceWatch, ANewStreamIsNotChargedWithEarlierSilence) {
  SilenceWatch watch;
  for (const Millis opened : {50'000, 90'000}) {
    watch.begin();
    EXPECT_FALSE(watch.check(opened, 1'000));
    EXPECT_FALSE(watch.check(opened + 1'000, 1'000));
    EXPECT_TRUE(watch.check(opened + 1'001, 1'000));
  }
}

}  // namespace
}  // namespace warren::transport
