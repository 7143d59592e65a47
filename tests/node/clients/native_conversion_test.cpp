// A message with a native section reaches consumers and exchanges of another protocol.
#include <string>
#include <string_view>
#include <utility>

#include "node/clients/message_writer.h"
#include "node/message/conversion.h"
#include "tests/node/broker/broker_fixture.h"

namespace warren::broker::test {
namespace {

/// A format whose section is a colour. It also claims values that a section may not set.
constexpr NativeFormat kColourFormat{77};

amqp::BasicProperties colour_to_basic(std::string_view section) {
  amqp::BasicProperties out;
  out.content_type = std::string(section);
  out.expiration = "5";
  out.user_id = "somebody";
  FieldTable& headers = out.headers.emplace();
  headers.set("colour", FieldValue(std::string(section)));
  headers.set("x-death", FieldValue(std::string("claimed")));
  return out;
}

std::string colour_from_basic(const amqp::BasicProperties& properties) {
  return "converted " + properties.content_type.value_or("");
}

struct SilentPublisher final : BatchPublisher {
  void on_dispatched(const PublishBatchRef&) override {}
  void on_settled(PublishBatch&) override {}
};

class NativeConversionTest : public BrokerTest {
 protected:
  NativeConversionTest() : client_(connect()) {
    install_converter(kColourFormat, {colour_to_basic, colour_from_basic});
    declare(client_, "red");
    declare_exchange(client_, "colours", "headers");
    metadata::Bind red;
    red.def.vhost = "/";
    red.def.source = "colours";
    red.def.destination = "red";
    red.def.to_queue = true;
    red.def.arguments.set("colour", FieldValue(std::string("red")));
    apply(red);
  }
  ~NativeConversionTest() override { install_converter(kColourFormat, {}); }

  void send(std::string_view exchange, std::string_view key, std::string_view colour) {
    const NativeSection native{kColourFormat, colour};
    ASSERT_TRUE(writer_.route(exchange, key, IfUnroutable::drop));
    ASSERT_TRUE(writer_.begin(amqp::encode_properties({}), 4, &native));
    writer_.append("body");
    writer_.finish();
    writer_.flush();
    sync();
  }
  amqp::BasicProperties consumed() {
    consume(client_, "red", "c", true);
    sync();
    const auto received = client_.receive();
    EXPECT_EQ(bodies(received).size(), 1U);
    const auto decoded = amqp::decode_properties(received.at(received.size() - 1).props);
    return decoded ? *decoded : amqp::BasicProperties{};
  }

  TestClient& client_;
  const access::Identity who_{"guest"};
  const Actor actor_{"guest", "127.0.0.1", "test", ""};
  Caller caller_{*broker_, *broker_->vhost("/"), who_, actor_};
  SilentPublisher publisher_;
  MessageWriter writer_{caller_, publisher_};
};

TEST_F(NativeConversionTest, ExchangeAndConsumerSeeTheSectionButNotItsBrokerValues) {
  send("colours", "", "blue");
  send("colours", "", "red");
  amqp::BasicProperties expected;
  expected.content_type = "red";
  expected.headers.emplace().set("colour", FieldValue(std::string("red")));
  EXPECT_TRUE(consumed() == expected);
}

TEST_F(NativeConversionTest, BasicGetConverts) {
  send("", "red", "green");
  amqp::BasicGet get;
  get.queue = "red";
  const auto got = amqp::decode_properties(call(client_, 1, get).props);
  ASSERT_TRUE(got);
  EXPECT_EQ(got->content_type, "green");
}

TEST_F(NativeConversionTest, DeadLetterIsRoutedByTheSectionAndKeepsTheBrokersHeaders) {
  FieldTable arguments;
  arguments.set("x-dead-letter-exchange", FieldValue(std::string("colours")));
  arguments.set("x-message-ttl", FieldValue(std::int32_t{10}));
  declare(client_, "source", true, arguments);
  send("", "source", "blue");
  send("", "source", "red");
  advance(20);
  const FieldTable headers = consumed().headers.value_or(FieldTable());
  EXPECT_NE(headers.find("colour"), nullptr);
  ASSERT_NE(headers.find("x-death"), nullptr);
  EXPECT_TRUE(std::holds_alternative<FieldArray>(headers.find("x-death")->v));
}

TEST_F(NativeConversionTest, ConsumerOfTheSameFormatGetsThePublishersBytes) {
  amqp::BasicProperties stored;
  stored.content_type = "blue";
  const BlockRef block = Block::make(256);
  append_record(*block, RecordHeader{}, "", "key", amqp::encode_properties(stored));
  EXPECT_EQ(section_for(kColourFormat, MessageView(block->data())), "converted blue");
  append_native(*block, block->data(), {kColourFormat, "red"});
  EXPECT_EQ(section_for(kColourFormat, MessageView(block->data())), "red");
}

}  // namespace
}  // namespace warren::broker::test
