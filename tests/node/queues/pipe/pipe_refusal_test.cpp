// An operation that a node refuses fails alone. The session with the peer goes on.

#include "node/message/added_headers.h"
#include "tests/node/queues/pipe/pipe_fixture.h"

namespace warren::broker::test {
namespace {

class PipeRefusalTest : public ClusterTest {
 protected:
  PipeRefusalTest() : client_(client_on(1, cancel_notify())) {
    queue_on(2, "passing", false);
    consume(client_, "passing", "tag");
    settle();
    client_.receive();
  }

  static std::string operation(pipe::Op op, std::initializer_list<std::uint64_t> numbers,
                               std::initializer_list<std::string_view> texts = {}) {
    std::string bytes;
    pipe::Out out(bytes);
    out.u8(static_cast<std::uint8_t>(op));
    for (const std::uint64_t number : numbers) out.num(number);
    for (const std::string_view text : texts) out.text(text);
    return bytes;
  }
  metadata::QueueUid queue_uid() { return broker(1).endpoint("/", "passing")->def().uid; }

  /// Sends `bytes` from node 1 in one message with a publish, ahead of it.
  void send_before_publish(const std::string& bytes) {
    publish(client_, "passing", "behind");
    turn(node(1));
    std::string& last = net_.wire(1, 2).back();
    pipe::Frame frame = pipe::decode_frame(last).value();
    const std::string payload = bytes + std::string(frame.payload);
    frame.payload = payload;
    last = pipe::encode_frame(frame);
    settle();
  }
  std::uint64_t session() {
    return broker(1).pipes().remote(broker(1).endpoint("/", "passing")->def())->link().session();
  }
  bool survives(const std::string& bytes) {
    const std::uint64_t before = session();
    send_before_publish(bytes);
    const auto received = client_.receive();
    return session() == before && received.size() == 1 &&
           bodies(received) == std::vector<std::string>{"behind"};
  }

  static constexpr std::uint64_t kRequest = 9'999;
  TestClient& client_;
};

TEST_F(PipeRefusalTest, ARefusedChangeOfANodeLocalQueueLeavesTheSession) {
  metadata::QueueDef foreign;
  foreign.vhost = "/";
  foreign.name = "amq.gen-foreign";
  foreign.home = 2;
  EXPECT_TRUE(survives(
      operation(pipe::Op::own, {kRequest}, {encode_command(metadata::DeclareQueue{foreign})})));
  EXPECT_TRUE(survives(operation(pipe::Op::own, {kRequest}, {"no command"})));
  EXPECT_EQ(broker(2).catalogue().find_queue("/", foreign.name), nullptr);
}

TEST_F(PipeRefusalTest, InvalidReportsAndRepliesLeaveTheSession) {
  EXPECT_TRUE(survives(operation(pipe::Op::usage, {0}, {"\xff\xff"})));
  EXPECT_TRUE(survives(operation(pipe::Op::memory, {0}, {"\xff"})));
  EXPECT_GT(broker(2).pipes().least_memory_room(), 0U);
  EXPECT_TRUE(survives(operation(pipe::Op::reply, {}, {"token", "no record"})));
}

TEST_F(PipeRefusalTest, UnknownRequestsAndAnswersLeaveTheSession) {
  EXPECT_TRUE(survives(operation(pipe::Op::ask, {kRequest, queue_uid(), 99})));
  EXPECT_TRUE(survives(operation(pipe::Op::answer, {kRequest, 99}, {""})));
  EXPECT_TRUE(survives(operation(pipe::Op::refused, {kRequest, 1, 0, queue_uid(), 99})));
}

TEST_F(PipeRefusalTest, ARefusedConsumerLeavesTheSession) {
  ConsumerSpec spec;
  spec.holder = broker(2).queue("/", "passing")->consumers().at(0).spec.holder % kHoldersPerSession;
  std::string repeated = operation(pipe::Op::subscribe, {kRequest, queue_uid()});
  pipe::Out out(repeated);
  pipe::put_consumer(out, spec);
  EXPECT_TRUE(survives(repeated));
  // The fields are the holder, an empty tag, flags, priority and prefetch, and then the arguments.
  EXPECT_TRUE(survives(operation(pipe::Op::subscribe, {kRequest, queue_uid(), 777, 0, 0, 0, 0},
                                 {"no table", "", "", ""})));
  EXPECT_EQ(broker(2).queue("/", "passing")->consumers().size(), 1U);
}

TEST_F(PipeRefusalTest, AnUnknownOutcomeRequeuesItsMessage) {
  publish(client_, "passing", "first");
  settle();
  client_.receive();
  const HolderId holder =
      broker(2).queue("/", "passing")->consumers().at(0).spec.holder % kHoldersPerSession;
  std::string unknown = operation(pipe::Op::settle_with, {queue_uid(), holder, 99});
  pipe::Out out(unknown);
  const Position first = 1;
  pipe::put_positions(out, {&first, 1});
  out.text(std::string(kAddedHeadersBytesMax + 1, 'h'));
  send_before_publish(unknown);
  EXPECT_EQ(bodies(client_.receive()), (std::vector<std::string>{"first", "behind"}));
}

TEST_F(PipeRefusalTest, BytesThatCannotBeReadEndTheSession) {
  EXPECT_FALSE(survives("\x7f"));
  EXPECT_EQ(unacked_on(2, "passing"), 1U) << "the next session has the publish and the consumer";
}

}  // namespace
}  // namespace warren::broker::test
