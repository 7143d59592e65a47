// Streams as clients of several nodes see them while the leader changes.

#include "tests/node/queues/group/group_fixture.h"

namespace warren::broker::test {
namespace {

using Numbers = std::vector<std::int64_t>;

class StreamGroupTest : public GroupTest {
 protected:
  StreamGroupTest() {
    declare({}, metadata::QueueType::stream);
    elect(2);
    run();
  }
  void read(TestClient& client, FieldValue from, std::uint16_t prefetch = 100) {
    ask(client, amqp::BasicQos{0, prefetch, false});
    client.send(1, consume_method(std::move(from), false));
    run();
  }
  amqp::BasicConsume consume_method(FieldValue from, bool no_ack) {
    FieldTable arguments;
    arguments.set("x-stream-offset", std::move(from));
    pairs_ = arguments.encode();
    amqp::BasicConsume method;
    method.queue = "q";
    method.consumer_tag = "reader";
    method.no_ack = no_ack;
    method.arguments = {pairs_};
    return method;
  }
  /// The offsets that deliveries name, and their tags for acknowledging.
  Numbers offsets(TestClient& client) {
    Numbers out;
    for (const auto& frame : client.receive()) {
      if (frame.id() != amqp::BasicDeliver::kId) continue;
      const auto properties = amqp::decode_properties(frame.props);
      const auto* offset = properties->headers->find("x-stream-offset");
      out.push_back(std::get<std::int64_t>(offset->v));
      EXPECT_FALSE(frame.frame.as<amqp::BasicDeliver>().redelivered);
    }
    return out;
  }
  std::string pairs_;
};

TEST_F(StreamGroupTest, readers_go_on_without_gap_or_repeat) {
  auto& publisher = client_on(1);
  auto& reader = client_on(3);
  auto& late = client_on(1);
  read(reader, "first");
  read(late, "next");
  for (const char* body : {"a", "b", "c"}) publish(publisher, "q", body);
  run();
  EXPECT_EQ(offsets(reader), (Numbers{0, 1, 2}));
  EXPECT_EQ(offsets(late), (Numbers{0, 1, 2}));
  publish(publisher, "q", "d");
  settle();  // on its way: a majority does not have it
  elect(3, 0);
  run();
  publish(publisher, "q", "e");
  run();
  EXPECT_EQ(offsets(reader), (Numbers{3, 4}));
  EXPECT_EQ(offsets(late), (Numbers{3, 4}));
}

TEST_F(StreamGroupTest, a_reader_that_waits_for_new_messages_misses_none) {
  auto& publisher = client_on(1);
  publish(publisher, "q", "old");
  run();
  auto& reader = client_on(3);
  read(reader, "next");
  elect(1, SIZE_MAX);
  publish(publisher, "q", "new");
  run();
  EXPECT_EQ(offsets(reader), Numbers{1});
}

TEST_F(StreamGroupTest, a_reader_of_an_empty_stream_misses_none) {
  auto& publisher = client_on(1);
  auto& reader = client_on(3);
  read(reader, "last");
  part(1, 3);
  elect(1);
  pass(1'100);  // longer than it waits for the reader's node
  for (const char* body : {"a", "b"}) {
    publish(publisher, "q", body);
    run();
  }
  join(1, 3);
  pass(1'100);
  EXPECT_EQ(offsets(reader), (Numbers{0, 1}));
}

TEST_F(StreamGroupTest, a_new_leader_knows_what_readers_hold) {
  auto& publisher = client_on(1);
  auto& reader = client_on(3);
  read(reader, "first", 2);
  for (const char* body : {"a", "b", "c"}) publish(publisher, "q", body);
  run();
  EXPECT_EQ(offsets(reader), (Numbers{0, 1}));
  elect(1, SIZE_MAX);
  run();
  EXPECT_EQ(offsets(reader), Numbers{}) << "beyond its prefetch";
  reader.send(1, amqp::BasicAck{1, false});
  run();
  EXPECT_EQ(offsets(reader), Numbers{2});
}

TEST_F(StreamGroupTest, a_reader_needs_a_prefetch_of_its_own) {
  auto& client = client_on(1);
  auto answer = ask(client, consume_method("first", false));
  ASSERT_EQ(answer.id(), amqp::ChannelClose::kId);
  EXPECT_EQ(answer.frame.as<amqp::ChannelClose>().reply_code, 406);
  reopen_on(client);
  ask(client, amqp::BasicQos{0, 5, true});
  answer = ask(client, consume_method("first", false));
  ASSERT_EQ(answer.id(), amqp::ChannelClose::kId);
  EXPECT_EQ(answer.frame.as<amqp::ChannelClose>().reply_code, 406);
}

TEST_F(StreamGroupTest, an_unreadable_offset_ends_the_channel_only) {
  auto& client = client_on(1);
  ask(client, amqp::BasicQos{0, 5, false});
  const auto answer = ask(client, consume_method("bogus", false));
  ASSERT_EQ(answer.id(), amqp::ChannelClose::kId);
  const auto close = answer.frame.as<amqp::ChannelClose>();
  EXPECT_EQ(close.reply_code, 406);
  EXPECT_NE(close.reply_text.find("'bogus'"), std::string_view::npos);
}

TEST_F(StreamGroupTest, automatic_acknowledgement_is_refused_and_a_nack_acknowledges) {
  auto& automatic = client_on(1);
  ask(automatic, amqp::BasicQos{0, 5, false});
  auto answer = ask(automatic, consume_method("first", true));
  ASSERT_EQ(answer.id(), amqp::ConnectionClose::kId);
  EXPECT_EQ(answer.frame.as<amqp::ConnectionClose>().reply_code, 540);
  auto& publisher = client_on(2);
  publish(publisher, "q", "a");
  auto& reader = client_on(3);
  read(reader, "first");
  EXPECT_EQ(offsets(reader), Numbers{0});
  amqp::BasicNack nack;
  nack.delivery_tag = 1;
  nack.requeue = true;
  reader.send(1, nack);
  run();
  EXPECT_TRUE(reader.receive().empty());
  EXPECT_EQ(stats().counters.ack, 1U);
}

}  // namespace
}  // namespace warren::broker::test
