// A link whose direct connection failed tries it again, and moves to it without a break.
#include "cluster/transport/peers/direct_move.h"
#include "tests/cluster/transport/peers/peer_proxy.h"
#include "tests/cluster/transport/peers/peer_world.h"

namespace warren::transport {
namespace {

class DirectRetry : public PeerWorld {
 protected:
  static constexpr Millis kDay = 86'400'000;

  void SetUp() override {
    path.only_grpc();
    b->net->start(path.port());
    Peer behind_path = b->as_peer();
    behind_path.port = path.port();
    a->net->set_peers({behind_path});
    b->net->set_peers({a->as_peer()});
    ASSERT_TRUE(loop.turn([&] { return a->sees(*b) && b->sees(*a); }));
    ASSERT_FALSE(is_direct());
    path.only_grpc(false);
  }
  bool is_direct() const { return a->net->states().front().queue_carrier == Carrier::direct; }
  bool await_move() {
    return loop.turn([this] {
      a->net->end_silent();
      return is_direct();
    });
  }
  void let_the_pause_pass() {
    a->clock.advance(1'000);
    a->net->end_silent();
  }

  const std::unique_ptr<TestNode> a = node({.name = "a@localhost", .id = 'a', .silence_max = kDay});
  /// This node reads one gRPC message for each turn of the loop, so the others are still on their
  /// way.
  const std::unique_ptr<TestNode> b =
      node({.name = "b@localhost", .id = 'b', .untaken_max = 1, .start = false});
  TcpProxy path{b->port};
};

TEST_F(DirectRetry, FramesKeepTheirOrderAcrossTheMove) {
  std::size_t sent = 0;
  const auto send = [&](std::size_t bytes) {
    a->send(*b, Lane::queues, std::to_string(sent++) + std::string(bytes, ' '));
  };
  let_the_pause_pass();
  while (sent < 400) send(50'000);
  ASSERT_TRUE(await_move());
  while (sent < 410) send(1);
  ASSERT_TRUE(loop.turn([&] { return b->frame_count == sent; }));
  for (std::size_t i = 0; i < sent; ++i) ASSERT_EQ(std::stoul(*b->from(*a, Lane::queues)[i]), i);
  EXPECT_EQ(a->net->states().front().bytes_sent_over[1], 40U);
  EXPECT_TRUE(a->down_reasons.empty() && b->down_reasons.empty());
}

TEST_F(DirectRetry, ItSucceedsLongAfterAnIdleSessionWouldHaveExpired) {
  b->clock.advance(kDay);
  let_the_pause_pass();
  EXPECT_TRUE(await_move());
}

TEST_F(DirectRetry, ALinkWithAStandingBacklogMovesInOrder) {
  constexpr std::size_t kBacklog = 24 << 20, kFramesMax = 4'000;
  std::size_t sent = 0;
  const auto fill = [&] {
    while (a->net->lane(Lane::queues).unsent_bytes(b->number()) < kBacklog)
      a->send(*b, Lane::queues, std::to_string(sent++) + std::string(50'000, ' '));
  };
  fill();
  let_the_pause_pass();
  loop.turn([&] {
    if (is_direct() || sent > kFramesMax) return true;
    fill();
    return false;
  });
  ASSERT_TRUE(is_direct());
  ASSERT_TRUE(loop.turn([&] { return b->frame_count == sent; }));
  for (std::size_t i = 0; i < sent; ++i) ASSERT_EQ(std::stoul(*b->from(*a, Lane::queues)[i]), i);
  EXPECT_TRUE(a->down_reasons.empty() && b->down_reasons.empty());
}

TEST(DirectMoveTest, OnlyALaneWithABacklogIsHeldAndLaterMetadataIsNotAwaited) {
  LaneWriter grpc;
  grpc.add(Lane::queues, Rope(std::string(kMessageBytes + 1, 'q')));
  DirectMove move(grpc);
  grpc.add(Lane::metadata, Rope(std::string(10 * kMessageBytes, 'm')));
  while (!move.is_drained()) {
    ASSERT_FALSE(move.holds(Lane::consensus));
    grpc.add(Lane::consensus, Rope("vote"));
    move.note_queue_frame(Lane::consensus);
    std::array<std::size_t, kLanes> taken{};
    grpc.next(taken);
    move.note_write(taken);
    ASSERT_TRUE(move.holds(Lane::queues));
  }
  EXPECT_EQ(grpc.bytes(Lane::queues), 0U);
  EXPECT_GT(grpc.bytes(Lane::metadata), 0U);
}

}  // namespace
}  // namespace warren::transport
