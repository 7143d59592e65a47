// Streams as clients of several nodes see them while the leader changes.

#include "node/queues/stream/place_loans.h"
#include "node/queues/stream/stream_requests.h"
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

class StreamRequestsTest : public StreamGroupTest {
 protected:
  struct Reader final : ConsumerSink {
    bool can_take() const override { return true; }
    void deliver(const Delivery& delivery) override {
      bodies.emplace_back(delivery.message.body());
    }
    void on_notice(std::string_view bytes) override { notice = decode_loan_notice(bytes); }
    void on_role(RoleNotice role) override {
      roles.push_back(role.is_active);
      held.notices.push_back(role.number);
    }
    void cancelled() override {}
    std::vector<std::string> bodies;
    std::vector<bool> roles;
    StepDown held;
    HolderId holder{0};
    std::optional<LoanNotice> notice;
  };
  StreamRequestsTest() {
    publish(client_on(2), "q", "a");
    run();
  }
  void join_group(MemberId member, Reader& reader, std::int64_t partition = -1) {
    ConsumerSpec spec;
    spec.holder = reader.holder = broker(member).next_holder();
    spec.stream_protocol = true;
    spec.group = std::make_shared<const GroupMembership>(
        GroupMembership{"group", partition, static_cast<std::int64_t>(member)});
    broker(member).queues().endpoint(uid_)->subscribe(spec, reader, [](QueueError) {});
    run();
  }
  void silence_first() {
    for (const MemberId other : {2, 3}) {
      part(1, other);
      node(other).env->suspected.insert(1);
      give_up(other, 1);
    }
  }
  Reader first_, second_;
  std::vector<LeaderReply> replies_;
  OnReply note_{[this](const LeaderReply& reply) { replies_.push_back(reply); }};
};

TEST_F(StreamRequestsTest, AQueryIsRepeatedAtTheNextLeader) {
  broker(1).queues().endpoint(uid_)->request(5, FactsQuery{"publisher", true}, note_);
  settle();
  EXPECT_TRUE(replies_.empty()) << "its fence is not committed";
  elect(3);
  run();
  ASSERT_EQ(replies_.size(), 1U);
  const StreamFacts facts = decode_facts(replies_.front().facts).value_or(StreamFacts{});
  EXPECT_EQ(facts.next_offset, 1U);
  EXPECT_NE(facts.fence_ms, 0U);
}

TEST_F(StreamRequestsTest, AReaderHearsOfTheEndAndIsLentItsPlace) {
  const auto leader = broker(1).pipes().remote(broker(1).queues().endpoint(uid_)->def(), 2);
  ConsumerSpec spec;
  spec.holder = 5;
  spec.prefetch = 10;
  spec.arguments.set("x-stream-offset", FieldValue(std::string("first")));
  leader->subscribe(spec, first_, [](QueueError) {});
  leader->request(5, EndQuery{}, note_);
  run();
  ASSERT_EQ(replies_.size(), 1U);
  EXPECT_TRUE(replies_.front().is_at_end);
  leader->request(5, PlaceReport{encode_loan_report({LoanReport::Kind::request})}, {});
  run();
  EXPECT_EQ(first_.notice.value_or(LoanNotice{}).place.value_or(LoanedPlace{}).wanted, 2U);
  EXPECT_EQ(first_.bodies, std::vector<std::string>{"a"});
}

TEST_F(StreamRequestsTest, TheActiveMemberOfAGroupKeepsItsPlaceForTheGrace) {
  join_group(1, first_);
  join_group(3, second_);
  for (const bool leader_changes : {false, true}) {
    silence_first();
    if (leader_changes) elect(3);
    run();
    pass(10'000);
    for (const MemberId other : {2, 3}) join(1, other);
    pass(1'000);
    pass(20'000);
    EXPECT_EQ(first_.roles, std::vector{true});
    EXPECT_EQ(std::ranges::count(second_.roles, true), 0);
  }
}

TEST_F(StreamRequestsTest, TheNextMemberOfAGroupIsActiveWhenTheFormerHasSteppedDown) {
  join_group(1, first_, 1);
  join_group(3, second_, 1);
  EXPECT_EQ(first_.roles, (std::vector{true, false}));
  elect(3);
  run();
  pass(1'000);
  EXPECT_EQ(std::ranges::count(second_.roles, true), 0);
  broker(1).queues().endpoint(uid_)->request(first_.holder, first_.held, {});
  run();
  EXPECT_EQ(std::ranges::count(second_.roles, true), 1);
}

TEST_F(StreamRequestsTest, TheNextMemberOfAGroupIsActiveAfterTheGrace) {
  join_group(1, first_);
  join_group(3, second_);
  silence_first();
  pass(15'000);
  EXPECT_EQ(second_.roles, std::vector{true});
}

}  // namespace
}  // namespace warren::broker::test
