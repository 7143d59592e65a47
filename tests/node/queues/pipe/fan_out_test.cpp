// A publish to many replicated queues of another node crosses the link once.
#include <string>
#include <vector>

#include "tests/node/queues/pipe/pipe_fixture.h"

namespace warren::broker::test {
namespace {

class PipeFanOutTest : public ClusterTest {
 protected:
  static constexpr std::size_t kQueues = 5;

  /// Publishes two messages to all queues, and returns how often they crossed the link.
  std::size_t copies_sent() {
    auto& client = client_on(1);
    for (std::size_t i = 0; i < kQueues; ++i) {
      const std::string name = std::to_string(i);
      queue_on(2, name, true);
      amqp::QueueBind bind;
      bind.queue = name;
      bind.exchange = "amq.fanout";
      EXPECT_EQ(ask(client, bind).id(), amqp::QueueBindOk::kId);
    }
    const std::vector<std::string> bodies{std::string(700'000, 'a'), std::string(700'000, 'b')};
    std::size_t bytes = 0;
    for (const std::string& body : bodies) {
      client.send(publish_frame(1, Pub{"amq.fanout", "", body}));
      turn(node(1));
      for (const std::string& frame : net_.wire(1, 2)) bytes += frame.size();
      settle();
    }
    for (std::size_t i = 0; i < kQueues; ++i) EXPECT_TRUE(drain(2, std::to_string(i)) == bodies);
    return bytes / 1'400'000;
  }
};

TEST_F(PipeFanOutTest, SendsEachBlockOnce) { EXPECT_EQ(copies_sent(), 1U); }

TEST_F(PipeFanOutTest, AQuestionBetweenTwoSlicesOfABroadcastLosesNothing) {
  queue_on(2, "first", false);
  queue_on(2, "second", false);
  settle();
  const PublishBatchRef batch(new PublishBatch(nullptr));
  batch->block = Block::make(256);
  RecordHeader header{};
  header.expiration_ms = kNoExpiration;
  append_record(*batch->block, header, "", "q", std::string(2, '\0'));
  batch->count = 1;
  const RecordRef record{0, 0};
  broker(1).endpoint("/", "first")->publish(*batch, {&record, 1});
  broker(1).endpoint("/", "first")->ask_depth([](const Asked<QueueDepth>&) {});
  broker(1).endpoint("/", "second")->publish(*batch, {&record, 1});
  settle();
  EXPECT_TRUE(batch->rejected.empty());
  EXPECT_EQ(ready_on(2, "first"), 1U);
  EXPECT_EQ(ready_on(2, "second"), 1U);
}

}  // namespace
}  // namespace warren::broker::test
