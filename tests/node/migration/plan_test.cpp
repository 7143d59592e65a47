#include "node/migration/steps/plan.h"

#include <gmock/gmock.h>

#include <boost/json/parse.hpp>

namespace warren::migration {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class PlanTest : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kMiB = 1 << 20;

  std::vector<std::string> planned(const char* list) const {
    return texts_in(make_plan(estate_, {}, target_, {}), list);
  }
  void set_queue(const char* type, std::uint64_t messages, std::uint64_t bytes_each) {
    OldQueue& queue = estate_.queues[{"/", "q"}];
    queue.type = type;
    queue.messages = messages;
    queue.bytes = messages * bytes_each;
  }

  Estate estate_;
  Target target_{{{}, 1024 * kMiB, 16 * kMiB},
                 metadata::CompatLevel::v3_10,
                 {},
                 std::make_shared<Comparison>()};
};

TEST_F(PlanTest, TheMessagesOfADelayedExchangeAreNamedAsLeftBehind) {
  EXPECT_THAT(planned("left_behind"), IsEmpty());
  estate_.delayed[{"/", "later"}] = 12;
  EXPECT_THAT(planned("left_behind"),
              ElementsAre(HasSubstr("'later' in vhost '/' holds 12 messages")));
}

TEST_F(PlanTest, WaitingMessagesMayHaveAnExpirationOfTheirOwn) {
  estate_.plugins = {"rabbitmq_shovel"};
  set_queue("classic", 0, 0);
  EXPECT_THAT(planned("differences"), IsEmpty());
  set_queue("classic", 1, 10);
  EXPECT_THAT(planned("differences"), ElementsAre(HasSubstr("expiration of a waiting message")));
}

TEST_F(PlanTest, TooManyConsumedQueuesWithAShortTimeToLiveStopTheStart) {
  for (std::size_t n = 0; n <= kStandingLanesMax; ++n) {
    if (n == kStandingLanesMax) {
      EXPECT_THAT(planned("blockers"), IsEmpty());
    }
    OldQueue& queue = estate_.queues[{"/", std::to_string(n)}];
    queue.limits.ttl_ms = 100;
    queue.consumers = {"worker"};
  }
  EXPECT_THAT(planned("blockers"), ElementsAre(HasSubstr("2001 queues with consumers")));
}

TEST_F(PlanTest, AConsumerThatMayNotRetryThroughTheMigrationsExchangesIsNamed) {
  constexpr const char* kDefinitions = R"({"permissions": [
      {"user": "free", "read": ".*", "write": ".*"}, {"user": "reader", "read": ".*", "write": ""},
      {"user": "worker", "read": ".*", "write": "^tasks$"}]})";
  estate_.definitions = json::parse(kDefinitions).as_object();
  estate_.plugins = {"rabbitmq_shovel"};
  EXPECT_THAT(planned("differences"), ElementsAre(HasSubstr("user 'worker'")));
}

TEST_F(PlanTest, ATieIsNamedUnlessTheOldBrokerAppliesTheSamePolicy) {
  constexpr const char* kPolicies = R"({"policies": [
      {"vhost": "/", "name": "a", "pattern": "^q", "definition": {"max-unacked": 1}},
      {"vhost": "/", "name": "b", "pattern": "^q", "definition": {"max-unacked": 2}}]})";
  const auto comparison = std::make_shared<Comparison>();
  comparison->here = json::parse(kPolicies).as_object();
  target_.comparison = comparison;
  estate_.plugins = {"rabbitmq_shovel"};
  estate_.queues[{"/", "q"}].reported_policies.policy = "a";
  EXPECT_THAT(planned("differences"), IsEmpty());
  for (int n = 100; n < 400; ++n)
    estate_.queues[{"/", "q" + std::to_string(n)}].reported_policies.policy = "b";
  estate_.exchanges[{"/", "qx"}] = {};
  EXPECT_THAT(
      planned("differences"),
      ElementsAre(HasSubstr("'q119' and 280 more in vhost '/', the policies 'a' and 'b' tie "
                            "at priority 0; Warren applies 'a', and the old broker 'b'"),
                  ::testing::AllOf(HasSubstr("exchange 'qx'"),
                                   HasSubstr("the old broker may apply another one"))));
}

TEST_F(PlanTest, UnknownAndDisabledPluginsAreNamed) {
  estate_.plugins = {"rabbitmq_home_made", "rabbitmq_stomp"};
  const auto asks_for_stomp = Contains(HasSubstr("rabbitmq-plugins enable rabbitmq_stomp"));
  EXPECT_THAT(planned("differences"), Contains(HasSubstr("rabbitmq_home_made does not exist")));
  EXPECT_THAT(planned("differences"), asks_for_stomp);
  target_.capacity.plugins = {"rabbitmq_stomp"};
  EXPECT_THAT(planned("differences"), ::testing::Not(asks_for_stomp));
}

TEST_F(PlanTest, EachHostThatAShovelNamesMayBeTheOldBroker) {
  constexpr const char* kDefinitions = R"({"parameters": [
      {"component": "shovel", "vhost": "/", "name": "local",
       "value": {"src-uri": "amqp://", "dest-uri": "amqp:///shop"}},
      {"component": "shovel", "vhost": "/", "name": "far",
       "value": {"src-uri": ["amqp://u:secret@balancer"], "dest-uri": "amqp://old"}}]})";
  estate_.definitions = json::parse(kDefinitions).as_object();
  estate_.plugins = {"rabbitmq_shovel"};
  Record record;
  record.source.addresses["amqp"] = {"amqp://old:5672"};
  EXPECT_THAT(texts_in(make_plan(estate_, record, target_, {}), "differences"),
              ElementsAre(HasSubstr("'far' in vhost '/' will still connect to 'balancer' after"),
                          HasSubstr("'far' in vhost '/' names a host of the old broker")));
}

TEST_F(PlanTest, ATlsUriThatLeavesVerificationToTheDefaultIsNamed) {
  constexpr const char* kDefinitions = R"({"parameters": [
      {"component": "shovel", "vhost": "/", "name": "out",
       "value": {"src-uri": "amqps://a?verify=verify_none", "dest-uri": ["amqps://u:secret@b"]}},
      {"component": "federation-upstream", "vhost": "/", "name": "in",
       "value": {"uri": ["amqps://c", "amqps://d?verify=verify_peer", "amqp://e"]}}]})";
  estate_.definitions = json::parse(kDefinitions).as_object();
  Record record;
  record.source.addresses["amqp"] = {"amqp://old:5672"};
  auto texts = texts_in(make_plan(estate_, record, target_, {}), "differences");
  std::erase_if(texts, [](const auto& text) { return text.find("will verify") == text.npos; });
  EXPECT_THAT(texts, testing::UnorderedElementsAre(HasSubstr("the name of amqps://b, "),
                                                   HasSubstr("the name of amqps://c, ")));
}

TEST_F(PlanTest, LargeMessagesBlockOnlyAQuorumQueueThatCannotTakeThem) {
  set_queue("classic", 2, 60 * kMiB);
  EXPECT_THAT(planned("blockers"), IsEmpty());
  EXPECT_THAT(planned("differences"), Contains(HasSubstr("max_message_size")));
  set_queue("quorum", 2, 60 * kMiB);
  EXPECT_THAT(planned("blockers"), ElementsAre(HasSubstr("a quorum queue takes")));
  set_queue("quorum", 30, 2 * kMiB);
  EXPECT_THAT(planned("blockers"), IsEmpty());
  EXPECT_THAT(planned("differences"), Contains(HasSubstr("has large messages")));
}

TEST_F(PlanTest, TheDiscNeedsRoomForTheBodiesAndTheirRecords) {
  set_queue("classic", 1000, 100);
  target_.capacity.free_bytes = 300'000;
  EXPECT_THAT(planned("blockers"), IsEmpty());
  --target_.capacity.free_bytes;
  EXPECT_THAT(planned("blockers"), ElementsAre(HasSubstr("needs about 300000 bytes")));
}

TEST_F(PlanTest, HashExchangesAndInexactHeaderBindingsAreNamedAsChangedRoutes) {
  constexpr const char* kDefinitions = R"({"exchanges": [
      {"name": "plain", "type": "topic"}, {"name": "ring", "type": "x-consistent-hash"},
      {"name": "late", "type": "x-delayed-message",
       "arguments": {"x-delayed-type": "x-modulus-hash"}}], "bindings": [
      {"source": "plain", "destination": "q", "arguments": {"price": 1.15}},
      {"source": "amq.match", "destination": "q", "arguments": {"n": 1, "tags": ["a"]}},
      {"source": "amq.match", "destination": "q", "arguments": {"price": 1.15}},
      {"source": "amq.match", "destination": "q", "arguments": {"id": "undefined"}}]})";
  estate_.definitions = json::parse(kDefinitions).as_object();
  EXPECT_THAT(planned("routes"),
              ElementsAre(HasSubstr("'ring'"), HasSubstr("'late'"),
                          HasSubstr("no value of 'price'"), HasSubstr("any value of 'id'")));
  EXPECT_THAT(planned("routes").at(0), HasSubstr("cannot read"));
}

TEST_F(PlanTest, EachRightThatBothBrokersCouldGrantIsNamed) {
  estate_.queues[{"/", "amq.gen-1"}].kind = estate_.queues[{"/", "leader"}].kind =
      QueueKind::exclusive;
  estate_.queues[{"/", "one"}].has_exclusive_consumer = true;
  estate_.queues[{"/", "shared"}].consumers = {"worker"};
  estate_.queues[{"/", "single"}].has_single_active_consumer = true;
  EXPECT_THAT(planned("exclusive"),
              ElementsAre(HasSubstr("'leader'"), HasSubstr("'one'"), HasSubstr("'single'")));
}

TEST_F(PlanTest, APolledQueueIsNamedBecauseAShortExpirationCanPassThere) {
  estate_.plugins = {"rabbitmq_shovel"};
  estate_.queues[{"/", "brief"}].auto_delete = true;
  estate_.queues[{"/", "one"}].has_exclusive_consumer = true;
  estate_.queues[{"/", "shared"}].consumers = {"worker"};
  EXPECT_THAT(planned("differences"),
              ElementsAre(HasSubstr("polled because it is auto-delete"),
                          HasSubstr("polled because it has an exclusive consumer")));
}

}  // namespace
}  // namespace warren::migration
