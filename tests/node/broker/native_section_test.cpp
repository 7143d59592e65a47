// The native section of a message stays with it wherever the broker stores or sends the message.
#include <cstring>
#include <string>
#include <vector>

#include "tests/node/broker/broker_fixture.h"
#include "tests/node/queues/stream/stream_fixture.h"

namespace warren::broker::test {
namespace {

using Sections = std::vector<std::string>;

/// Publishes one record for each section, in one batch. An empty text stands for no section.
void publish_sections(QueueEndpoint& queue, const Sections& sections, Millis now,
                      const amqp::BasicProperties& properties = {}) {
  const PublishBatchRef batch(new PublishBatch(nullptr));
  batch->block = Block::make(4096);
  std::vector<RecordRef> records;
  for (const std::string& section : sections) {
    RecordHeader header{};
    header.body_size = 4;
    header.flags = kPersistent | (properties.headers ? kHasHeaders : 0);
    header.timestamp_ms = static_cast<std::uint64_t>(now);
    header.expiration_ms = kNoExpiration;
    records.push_back({batch->count++, static_cast<std::uint32_t>(batch->block->size())});
    const std::string props = amqp::encode_properties(properties);
    std::memcpy(append_record(*batch->block, header, "", "target", props), "body", 4);
    if (!section.empty())
      append_native(*batch->block, batch->block->data() + records.back().offset,
                    {NativeFormat::mqtt, section});
  }
  batch->expect();
  queue.publish(*batch, records);
  batch->answered();
}

class SectionSink final : public ConsumerSink {
 public:
  bool can_take() const override { return true; }
  void deliver(const Delivery& delivery) override {
    const MessageView& message = delivery.message;
    ASSERT_TRUE(MessageView::valid(message.record()));
    EXPECT_EQ(message.body(), "body");
    sections.emplace_back(message.has_native() ? message.native().bytes : "");
  }
  void cancelled() override {}
  Sections sections;
};

using NativeSectionInQueueTest = QueueTest;

TEST_F(NativeSectionInQueueTest, SurvivesRestartsAndCheckpoints) {
  const Sections sent{"first", "", "third"};
  for (const bool with_checkpoint : {false, true}) {
    publish_sections(make(durable), sent, host_.clock.wall_ms());
    run();
    if (with_checkpoint) checkpoint();
    restart();
    EXPECT_EQ(queue_->stats().ready_bytes, 12U) << "only bodies count";
    SectionSink sink;
    ConsumerSpec spec;
    spec.holder = 1;
    ASSERT_EQ(queue_->subscribe(spec, sink), QueueError::none);
    run();
    EXPECT_EQ(sink.sections, sent);
    queue_->unsubscribe(1);
  }
}

using NativeSectionInStreamTest = StreamTest;

TEST_F(NativeSectionInStreamTest, IsReadFromTheLogByTheNextLeader) {
  publish_sections(*queue_, {"first", "second", "", "fourth"}, host_.clock.wall_ms());
  run();
  lead();
  SectionSink sink;
  ASSERT_EQ(queue_->subscribe(spec(1, FieldValue(std::int64_t{1})), sink), QueueError::none);
  run();
  EXPECT_EQ(sink.sections, (Sections{"second", "", "fourth"}));
  queue_->unsubscribe(1);
}

class NativeSectionInBrokerTest : public BrokerTest {
 protected:
  NativeSectionInBrokerTest() : client(connect()) { declare(client, "target"); }
  Sections in_target() {
    SectionSink sink;
    const auto target = broker_->queue("/", "target");
    for (std::uint64_t n = ready("target"); n > 0; --n) {
      target->get(1'000, true, [&](const GetResult& got) {
        if (got.delivery) sink.deliver(*got.delivery);
      });
      sync();
    }
    return sink.sections;
  }
  TestClient& client;
};

TEST_F(NativeSectionInBrokerTest, StaysWithADeadLetter) {
  FieldTable arguments;
  arguments.set("x-dead-letter-exchange", FieldValue(std::string()));
  arguments.set("x-message-ttl", FieldValue(std::int32_t{10}));
  declare(client, "source", true, arguments);
  publish_sections(*broker_->queue("/", "source"), {"first", ""}, env_.wall_ms());
  sync();
  advance(20);
  EXPECT_EQ(in_target(), (Sections{"first", ""}));
}

TEST_F(NativeSectionInBrokerTest, StaysWithADelayedMessage) {
  metadata::DeclareExchange exchange;
  exchange.def.vhost = "/";
  exchange.def.name = "later";
  exchange.def.type = "x-delayed-message";
  exchange.def.durable = true;
  exchange.def.arguments.set("x-delayed-type", FieldValue(std::string("fanout")));
  apply(exchange);
  bind(client, "target", "later", "");
  const auto* delay = broker_->catalogue().find_delay("/", "later");
  ASSERT_NE(delay, nullptr);
  amqp::BasicProperties properties;
  properties.headers.emplace().set("x-delay", FieldValue(std::int32_t{500}));
  publish_sections(*broker_->queues().queue(delay->uid), {"first", ""}, env_.wall_ms(), properties);
  sync();
  EXPECT_EQ(ready("target"), 0U);
  advance(500);
  EXPECT_EQ(in_target(), (Sections{"first", ""}));
}

TEST_F(NativeSectionInBrokerTest, IsNotSentToAnAmqp091Consumer) {
  publish_sections(*broker_->queue("/", "target"), {"first", "second"}, env_.wall_ms());
  consume(client, "target", "c", true);
  sync();
  EXPECT_EQ(bodies(client.receive()), (std::vector<std::string>{"body", "body"}));
}

}  // namespace
}  // namespace warren::broker::test
