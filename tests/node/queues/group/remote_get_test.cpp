// A basic.get without acknowledgement, through a node that does not lead the queue.
#include "tests/node/queues/group/group_fixture.h"

namespace warren::broker::test {
namespace {

class RemoteGetTest : public GroupTest {
 protected:
  /// A client of node 3 whose get is on its way to the leader, node 1.
  TestClient& begin_get() {
    declare();
    elect(1);
    run();
    auto& client = client_on(3);
    publish(client, "q", "a");
    publish(client, "q", "b");
    run();
    client.send(1, amqp::BasicGet{0, "q", true});
    turn(node(3));
    return client;
  }
  /// Only the leader goes on, so its answer stays on the wire.
  void let_leader_answer() {
    while (deliver_one()) continue;
    for (int turns = 0; turns < 5; ++turns) {
      turn(node(1));
      commit();
    }
    ASSERT_EQ(stats().ready, 1U);
  }
};

TEST_F(RemoteGetTest, TheMessageIsNotLostIfTheNextLeaderOvertakesTheAnswer) {
  auto& client = begin_get();
  let_leader_answer();
  net_.set_up(1, 3, false);
  elect(2);
  run();
  part(1, 3);
  pass(100);
  const auto answers = client.receive();
  ASSERT_EQ(answers.size(), 1U);
  EXPECT_EQ(answers.front().body, "a");
  EXPECT_EQ(stats().ready, 1U);
  EXPECT_EQ(stats().unacked, 0U);
}

TEST_F(RemoteGetTest, TheQueueCountsItAsAGetWithoutAcknowledgement) {
  begin_get();
  run();
  EXPECT_EQ(stats().counters.get_no_ack, 1U);
  EXPECT_EQ(stats().counters.get + stats().counters.ack, 0U);
  EXPECT_EQ(stats().unacked, 0U);
}

TEST_F(RemoteGetTest, TheMessageReturnsIfTheClientEndsBeforeTheAnswer) {
  begin_get();
  let_leader_answer();
  node(3).clients.clear();
  run();
  EXPECT_EQ(stats().ready, 2U);
}

}  // namespace
}  // namespace warren::broker::test
