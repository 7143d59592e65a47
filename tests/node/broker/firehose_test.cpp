// The copies of messages that a traced virtual host publishes to amq.rabbitmq.trace.
#include <string>

#include "tests/node/broker/broker_fixture.h"

namespace warren::broker::test {
namespace {

using FirehoseTest = BrokerTest;

TEST_F(FirehoseTest, CopyOfDeliveryFromQueueWithLongNameIsWhole) {
  TestClient& client = connect();
  const std::string name(255, 'q');
  declare(client, name);
  declare(client, "copies");
  bind(client, "copies", "amq.rabbitmq.trace", "deliver.#");
  broker_->vhost("/")->tracing = true;
  publish(client, name, "body");
  sync();
  amqp::BasicGet get;
  get.no_ack = true;
  get.queue = name;
  ASSERT_EQ(call(client, 1, get).body, "body");

  get.queue = "copies";
  const Received copy = call(client, 1, get);
  ASSERT_EQ(copy.id(), amqp::BasicGetOk::kId);
  EXPECT_EQ(copy.frame.as<amqp::BasicGetOk>().routing_key, ("deliver." + name).substr(0, 255));
  EXPECT_EQ(copy.body, "body");
  EXPECT_TRUE(amqp::decode_properties(copy.props));
}

}  // namespace
}  // namespace warren::broker::test
