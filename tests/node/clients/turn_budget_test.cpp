// A turn takes only so many bytes from publishers, however they send them.
#include "tests/node/broker/broker_fixture.h"

namespace warren::broker::test {
namespace {

constexpr std::size_t kMiB = 1 << 20;

class TurnBudgetTest : public BrokerTest {
 protected:
  std::uint64_t published() const { return broker_->totals.messages.publish; }
  TestClient& begin_commit(int messages) {
    TestClient& client = connect();
    declare(client, "q", false);
    call(client, 1, amqp::TxSelect{});
    for (int i = 0; i < messages; ++i)
      publish(client, "q", std::string(kMiB, static_cast<char>('a' + i)));
    client.send(1, amqp::TxCommit{});
    return client;
  }
};

TEST_F(TurnBudgetTest, LargeMessagesBecomeWholeInDifferentTurns) {
  declare(connect(), "q", false);
  const std::string frames = publish_frame(1, Pub{"", "q", std::string(5 * kMiB, 'x')});
  const std::string_view all(frames);
  std::vector<TestClient*> publishers{&connect(), &connect(), &connect()};
  for (TestClient* client : publishers) client->send(all.substr(0, all.size() - 10));
  for (TestClient* client : publishers) client->send(all.substr(all.size() - 10));
  EXPECT_EQ(published(), 1U);
  EXPECT_STREQ(publishers[2]->session().state_name(), "flow");
  sync();
  EXPECT_EQ(ready("q"), 3U);
}

TEST_F(TurnBudgetTest, FanOutCountsEachDurableCopyOfASmallBody) {
  TestClient& client = connect();
  for (int i = 0; i < 40; ++i) {
    declare(client, "q" + std::to_string(i));
    bind(client, "q" + std::to_string(i), "amq.fanout", "");
  }
  std::string frames;
  for (int i = 0; i < 500; ++i)
    frames += publish_frame(1, Pub{"amq.fanout", "", std::string(1000, 'x')});
  client.send(frames);
  EXPECT_LT(published(), 250U);
  sync();
  EXPECT_EQ(ready("q39"), 500U);
}

TEST_F(TurnBudgetTest, LargeCommitIsSpreadOverTurnsAndKeepsItsOrder) {
  TestClient& client = begin_commit(10);
  EXPECT_EQ(ready("q"), 4U);
  EXPECT_TRUE(client.receive().empty());
  sync();
  const auto answers = client.receive();
  ASSERT_EQ(answers.size(), 1U);
  EXPECT_EQ(answers[0].id(), amqp::TxCommitOk::kId);
  consume(client, "q", "c", true);
  std::string firsts;
  for (int i = 0; i < 20; ++i) {
    sync();
    for (const std::string& body : bodies(client.receive())) firsts += body.front();
  }
  EXPECT_EQ(firsts, "abcdefghij");
}

TEST_F(TurnBudgetTest, CommitIsCompletedWhenItsClientGoes) {
  begin_commit(10).disconnect();
  clients_.clear();
  sync();
  EXPECT_EQ(ready("q"), 10U);
}

TEST_F(TurnBudgetTest, CommitKeepsItsAcknowledgementsWhenItsClientGoes) {
  TestClient& client = connect();
  declare(client, "in", false);
  declare(client, "q", false);
  publish(client, "in", "work");
  consume(client, "in", "c", false);
  sync();
  (void)client.receive();
  ASSERT_EQ(ready("in"), 0U);
  call(client, 1, amqp::TxSelect{});
  client.send(1, amqp::BasicAck{1, false});
  for (int i = 0; i < 10; ++i) publish(client, "q", std::string(kMiB, 'x'));
  client.send(1, amqp::TxCommit{});
  client.disconnect();
  clients_.clear();
  sync();
  EXPECT_EQ(ready("q"), 10U);
  EXPECT_EQ(ready("in"), 0U);
}

TEST_F(TurnBudgetTest, LessMayBeInFlightNearTheWatermark) {
  TestClient& client = connect();
  declare(client, "q", false);
  FlowControl& flow = broker_->flow();
  flow.set_memory_room(8 * kMiB);
  publish(client, "q", std::string(3 * kMiB, 'x'));
  EXPECT_TRUE(flow.memory_may_be_short());
  env_.in_flight = 3 * kMiB;
  turn();
  publish(client, "q", "held");
  bool went_on = false;
  flow.when_room([&] { went_on = true; });
  turn();
  EXPECT_EQ(ready("q"), 1U);
  EXPECT_FALSE(went_on);
  env_.in_flight = 0;
  turn();
  EXPECT_EQ(ready("q"), 2U);
  EXPECT_TRUE(went_on);
}

TEST_F(TurnBudgetTest, LargeBodyIsTakenWhereItWasRead) {
  TestClient& client = connect();
  declare(client, "q", false);
  std::string body(kMiB, 0);
  for (std::size_t i = 0; i < body.size(); ++i) body[i] = static_cast<char>(i % 251);
  const std::string frames = publish_frame(1, Pub{"", "q", body});
  std::size_t in_place = 0;
  for (std::string_view rest = frames; !rest.empty();) {
    const auto window = client.session().body_window();
    const std::size_t n = rest.copy(window.body.data(), window.body.size());
    ASSERT_EQ(client.session().on_bytes({window.body.data(), n}, 0), n);
    in_place += n;
    const std::string_view behind = rest.substr(n, window.gap != 0 ? window.gap : 4096);
    client.send(behind);
    rest.remove_prefix(n + behind.size());
  }
  EXPECT_GT(in_place, body.size() * 9 / 10);
  consume(client, "q", "c", true);
  sync();
  EXPECT_TRUE(bodies(client.receive()) == std::vector<std::string>{body});
}

}  // namespace
}  // namespace warren::broker::test
