// The MessageWriter and the Subscriptions as a caller without AMQP frames uses them.
#include "node/clients/message_writer.h"

#include "node/clients/subscriptions.h"
#include "tests/node/broker/broker_fixture.h"

namespace warren::broker::test {
namespace {

struct CountingPublisher final : BatchPublisher {
  void on_dispatched(const PublishBatchRef&) override {}
  void on_settled(PublishBatch& batch) override { settled += batch.count, ++batches; }
  std::uint32_t batches{0};
  std::uint32_t settled{0};
};

class MessageWriterTest : public BrokerTest {
 protected:
  const access::Identity who_{"guest"};
  const Actor actor_{"guest", "127.0.0.1", "test", ""};
  Caller caller_{*broker_, *broker_->vhost("/"), who_, actor_};
  CountingPublisher publisher_;
  MessageWriter writer_{caller_, publisher_};
  const std::string props_{amqp::encode_properties({})};
};

TEST_F(MessageWriterTest, RefusesKeysAbove255Bytes) {
  EXPECT_TRUE(writer_.route("amq.topic", std::string(255, 'k'), IfUnroutable::drop));
  const auto refused = writer_.route("amq.topic", std::string(256, 'k'), IfUnroutable::drop);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().text, "the routing key is longer than 255 bytes");
  EXPECT_FALSE(writer_.has_route());
}

TEST_F(MessageWriterTest, ALargeMessageSharesNoBatchWithAnotherPriority) {
  declare(connect(), "q");
  writer_.number_messages();
  const auto batches_of =
      [this](const std::vector<std::pair<std::size_t, std::uint8_t>>& messages) {
        for (const auto& [size, priority] : messages) {
          amqp::BasicProperties properties;
          properties.priority = priority;
          EXPECT_TRUE(writer_.route("", "q", IfUnroutable::drop));
          EXPECT_TRUE(writer_.begin(amqp::encode_properties(properties), size));
          writer_.append(std::string(size, 'b'));
          writer_.finish();
        }
        writer_.flush();
        sync();
        return std::exchange(publisher_.batches, 0U);
      };
  EXPECT_EQ(batches_of({{10, 0}, {10, 5}, {10, 0}}), 1U);
  EXPECT_EQ(batches_of({{20'000, 5}, {10, 0}, {20'000, 5}, {10, 0}}), 4U);
  EXPECT_LE(batches_of({{20'000, 5}, {10, 5}, {20'000, 5}, {10, 5}}), 2U);
}

TEST_F(MessageWriterTest, NativeSectionFollowsBodiesOfEverySize) {
  declare(connect(), "q");
  const NativeSection native{NativeFormat::mqtt, "topic and properties"};
  writer_.number_messages();
  Subscriptions taken(caller_);
  const std::size_t fills_a_block = (128 << 10) - record_bytes(0, 1, props_.size(), 0);
  for (const std::size_t size :
       {std::size_t{0}, std::size_t{10}, fills_a_block, 5 * fills_a_block}) {
    const std::string body(size, 'b');
    ASSERT_TRUE(writer_.route("", "q", IfUnroutable::drop));
    ASSERT_TRUE(writer_.begin(props_, size, &native));
    writer_.append(body);
    EXPECT_EQ(writer_.finish(), MessageWriter::Outcome::queued);
    writer_.flush();
    sync();
    bool seen = false;
    ASSERT_TRUE(taken.get("q", true, [&](const Result<Subscriptions::Got>& got) {
      ASSERT_TRUE(got && got->delivery != nullptr);
      const MessageView& message = got->delivery->message;
      EXPECT_TRUE(MessageView::valid(message.record()));
      EXPECT_TRUE(message.body() == body);
      seen = message.has_native() && message.native() == native;
    }));
    sync();
    EXPECT_TRUE(seen) << size;
  }
  EXPECT_EQ(publisher_.settled, 4U);
}

}  // namespace
}  // namespace warren::broker::test
