// QoS 2 messages that two nodes route at once, because one of them was taken for dead. The device
// is connected to node 2, which cannot reach the queues. Node 3 finishes its work.

#include "node/protocols/mqtt/state/outbox.h"

#include "node/message/copy_record.h"
#include "node/queues/queue/transfers.h"
#include "node/wire/mqtt/section.h"
#include "tests/node/protocols/mqtt_state/state_fixture.h"

namespace warren::broker::mqtt_state {
namespace {

class OutboxTest : public StateCluster {
 protected:
  OutboxTest() : device_(connect(2, persistent("a"))) {}

  void receive(std::uint16_t packet_id, std::string_view body) {
    receive(packet_id, message("t", body));
  }
  void receive(std::uint16_t packet_id, StoredMessage sent) {
    answers.erase(packet_id);
    device_->handle.receive(packet_id, std::move(sent), [this, packet_id](const Result<bool>& got) {
      answers[packet_id] = got.has_value();
      accepted += got.has_value() ? 1 : 0;
    });
    settle();
  }
  void add_full_queue() {
    FieldTable full;
    full.set("x-max-length", FieldValue(std::int64_t{0}));
    full.set("x-overflow", FieldValue(std::string("reject-publish")));
    queue_on(1, "full", true, full);
    everywhere(metadata::Bind{{"/", "amq.topic", "full", true, "#", {}}});
  }
  void finish_on_node_3(std::uint16_t packet_id) {
    const Entry* packet = find_entry(broker(3), "/", received_key("a", packet_id));
    ASSERT_NE(packet, nullptr);
    const std::string key = packet->value;
    sessions_of(broker(3)).outbox().send("/", key, {});
    settle();
    ASSERT_EQ(find_entry(broker(3), "/", key), nullptr);
  }
  /// Node 2 stops waiting for the queues, and refuses what it has sent to them.
  void give_up_queues() {
    give_up(2, 1);
    give_up(1, 2);
    broker(2).queues().tick_leaderships();
    run(15'000);
  }

  std::map<std::uint16_t, bool> answers;  ///< whether the message was accepted
  int accepted{0};

 private:
  std::unique_ptr<Device> device_;
};

TEST_F(OutboxTest, ThePacketIdOfAMessageThatWasRefusedHereButRoutedElsewhereServesTheNextOne) {
  part(2, 1);
  receive(1, "first");
  finish_on_node_3(1);
  give_up_queues();
  ASSERT_FALSE(answers.at(1));
  join(2, 1);
  run(2'000);
  receive(1, "second");
  EXPECT_TRUE(answers.at(1));
  EXPECT_EQ(published(), (Bodies{"first", "second"}));
}

TEST_F(OutboxTest, ARefusalIsReportedOnlyOnceThePacketIdIsFree) {
  part(2, 1);
  receive(1, "first");
  finish_on_node_3(1);
  node(2).env->majority = false;
  give_up_queues();
  EXPECT_FALSE(answers.contains(1));
  node(2).env->majority = true;
  join(2, 1);
  run(2'000);
  ASSERT_FALSE(answers.at(1));
  receive(1, "second");
  EXPECT_EQ(published(), (Bodies{"first", "second"}));
}

/// A message with the given correlation data.
StoredMessage request(std::string_view correlation) {
  std::string properties, section;
  mqtt::put_property(properties, mqtt::PropertyId::correlation_data, correlation);
  mqtt::encode_section({.qos = 2, .properties = {properties}}, section);
  const NativeSection native{NativeFormat::mqtt, section};
  return {"t", make_record("amq.topic", "key", std::string(2, '\0'), "m", &native, 1)};
}

TEST_F(OutboxTest, AMessageWithOtherPropertiesIsNoRepetitionOfARefusedOne) {
  add_full_queue();
  receive(1, request("first"));
  receive(1, request("first"));
  ASSERT_FALSE(answers.at(1));
  EXPECT_EQ(published(), Bodies{"m"});
  receive(1, request("second"));
  EXPECT_EQ(published(), Bodies{"m"});
}

/// More messages pass than a queue remembers of one node.
class ForgetfulQueueTest : public OutboxTest {
 protected:
  static constexpr std::uint16_t kOthers = 2 * Transfers::kKept;

  /// Only the message "first" reaches the queue `name`, beside "out".
  void bind_to_first(const char* name) {
    everywhere(metadata::Bind{{"/", "amq.topic", name, true, "first", {}}});
  }
  static StoredMessage first() {
    return {"t", make_record("amq.topic", "first", std::string(2, '\0'), "first", nullptr, 1)};
  }
  void receive_others() {
    for (std::uint16_t id = 2; id < 2 + kOthers; ++id) receive(id, "other");
  }
};

TEST_F(ForgetfulQueueTest, AResentMessageReachesOnlyTheQueueThatHasRefusedIt) {
  add_full_queue();
  everywhere(metadata::Unbind{{"/", "amq.topic", "full", true, "#", {}}});
  bind_to_first("full");
  receive(1, first());
  receive_others();
  StoredMessage again = first();
  again.is_resent = true;
  receive(1, again);
  EXPECT_FALSE(answers.at(1));
  everywhere(metadata::DeleteQueue{"/", "full", 0});
  receive(1, again);
  EXPECT_TRUE(answers.at(1));
  EXPECT_EQ(std::ranges::count(published(), "first"), 1);
}

TEST_F(ForgetfulQueueTest, AMessageThatWaitsForASlowQueueArrivesOnceIfItsNodeDies) {
  queue_on(3, "slow");
  bind_to_first("slow");
  part(2, 3);
  receive(1, first());
  receive_others();
  crash(2);
  run(2 * kWillGraceMs);
  const Bodies all = published();
  EXPECT_EQ(std::ranges::count(all, "first"), 1);
  EXPECT_EQ(all.size(), 1 + kOthers);
  EXPECT_EQ(drain(3, "slow"), Bodies{"first"});
}

TEST(RefusalTest, ARefusalOfAnEarlierReleaseIsComparedWithoutProperties) {
  const BlockRef sent = copy_record(request("first").view(), {.source = MessageSource{1, 2, 3}});
  const std::string value = encode(refusal_of(MessageView(sent->data())));
  const auto earlier = decode_refusal(value.substr(0, value.size() - sizeof(std::uint32_t)));
  EXPECT_TRUE(is_repetition(request("second").view(), earlier.value()));
  EXPECT_FALSE(is_repetition(request("second").view(), decode_refusal(value).value()));
}

/// Node 3 is refused while the message waits behind the window of node 2.
class RefusedElsewhereTest : public OutboxTest {
 protected:
  static constexpr std::uint16_t kWaiting = Outbox::kWindow + 1;

  RefusedElsewhereTest() {
    add_full_queue();
    part(2, 1);
    for (std::uint16_t id = 1; id <= kWaiting; ++id) receive(id, "m");
    finish_on_node_3(kWaiting);
  }
};

TEST_F(RefusedElsewhereTest, TheMessageIsNotReportedAsAccepted) {
  ASSERT_FALSE(answers.contains(kWaiting));
  join(2, 1);
  run(2'000);
  EXPECT_FALSE(answers.at(kWaiting));
  EXPECT_EQ(accepted, 0);
}

TEST_F(RefusedElsewhereTest, TheMessageIsNotReportedAsAcceptedWhenTheClientHasRepeatedIt) {
  receive(kWaiting, "m");
  join(2, 1);
  run(2'000);
  EXPECT_FALSE(answers.at(kWaiting));
  EXPECT_EQ(accepted, 0);
}

}  // namespace
}  // namespace warren::broker::mqtt_state
