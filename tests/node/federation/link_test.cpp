#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/node/federation/link_rig.h"

namespace warren::federation::test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Key;
using ::testing::Not;
using State = LinkStatus::State;

constexpr const char* kLinkQueue = "federation: x -> here:b:x";
constexpr const char* kA = "federation: x -> here:b:x A";
constexpr const char* kB = "federation: x -> here:b:x B";

FieldTable table_of(std::initializer_list<FieldTable::Entry> entries) {
  FieldTable table;
  table.entries().assign(entries);
  return table;
}

FieldTable visit(const char* cluster, const char* vhost, std::int16_t hops = 9) {
  return table_of({{"cluster-name", cluster}, {"vhost", vhost}, {"hops", hops}});
}

std::string with_headers(FieldTable headers) {
  amqp::BasicProperties properties;
  properties.headers = std::move(headers);
  return amqp::encode_properties(properties);
}

FieldTable first_of(const FieldTable& table, std::string_view name) {
  return *table.find(name)->as_array()->at(0).as_table();
}

class ExchangeLinkTest : public ::testing::Test, public LinkRig {
 protected:
  FieldTable last_headers() {
    return amqp::decode_properties(down().published.back().properties)
        ->headers.value_or(FieldTable());
  }
};

TEST_F(ExchangeLinkTest, DeclaresItsQueueAndExchanges) {
  settings.message_ttl_ms = 5;
  start();
  EXPECT_EQ(state(), State::running);
  EXPECT_EQ(queue_arguments.at(kLinkQueue),
            table_of({{"x-message-ttl", std::int64_t{5}}, {"x-internal-purpose", "federation"}})
                .encode());
  EXPECT_THAT(exchanges, ElementsAre(Key(kB), Key("x")));
  EXPECT_EQ(exchanges["x"].type, "topic");
  EXPECT_EQ(exchanges[kB].type, "x-federation-upstream");
  EXPECT_EQ(up().prefetch, 1000);
  EXPECT_TRUE(has_consumer);
}

TEST_F(ExchangeLinkTest, TheQueueNameLeavesOutWhatIsEqual) {
  federated.vhost = "a";
  start();
  settings.exchange = "other";
  make();
  start();
  EXPECT_THAT(queue_arguments,
              ElementsAre(Key("federation: other -> here:x"), Key("federation: x -> here")));
}

TEST_F(ExchangeLinkTest, FallsBackToFanout) {
  for (const int code : {406, 503}) {
    exchanges.clear();
    type_refusal = code;
    make();
    start();
    EXPECT_EQ(state(), State::running);
    EXPECT_EQ(exchanges[kB].type, "fanout");
    EXPECT_TRUE(has_consumer);
  }
}

TEST_F(ExchangeLinkTest, ANameThatIsTooLongIsAnError) {
  federated.name = std::string(130, 'x');
  start();
  EXPECT_THAT(link->status().reason, HasSubstr("longer than 255 bytes"));
}

TEST_F(ExchangeLinkTest, AQueueWithOtherArgumentsIsKeptWithAWarning) {
  queue_arguments[kLinkQueue] = "";
  start();
  EXPECT_EQ(state(), State::running);
  EXPECT_THAT(link->status().warning, HasSubstr("former arguments"));
  EXPECT_EQ(queue_arguments[kLinkQueue], "");
  queue_arguments.clear();
  link->stop();
  start();
  EXPECT_EQ(link->status().warning, "");
  EXPECT_NE(queue_arguments[kLinkQueue], "");
}

TEST_F(ExchangeLinkTest, BindingsFollowAndAreCounted) {
  start();
  link->add_binding({"k", table_of({{"p", "1"}, {"q", "2"}})});
  link->add_binding({"k", table_of({{"q", "2"}, {"p", "1"}})});
  pump();
  ASSERT_THAT(exchanges[kB].bindings, ElementsAre(Key("k")));
  EXPECT_EQ(first_of(exchanges[kB].bindings.begin()->second, "x-bound-from"),
            table_of({{"cluster-name", "here"},
                      {"vhost", "b"},
                      {"exchange", "b:x B"},
                      {"hops", std::int16_t{1}}}));
  link->remove_binding({"k", table_of({{"p", "1"}, {"q", "2"}})});
  pump();
  EXPECT_THAT(exchanges[kB].bindings, ElementsAre(Key("k")));
  link->add_binding({"l", {}});
  link->remove_binding({"k", table_of({{"p", "1"}, {"q", "2"}})});
  pump();
  EXPECT_THAT(exchanges[kB].bindings, ElementsAre(Key("l")));
  link->remove_binding({"l", {}});
  pump();
  EXPECT_THAT(exchanges[kB].bindings, IsEmpty());
}

TEST_F(ExchangeLinkTest, BindingsStopAtTheirLastHopAndInCycles) {
  settings.max_hops = 5;
  start();
  const auto from = [](const FieldTable& hop) {
    return table_of({{"x-bound-from", FieldArray{FieldValue(hop)}}});
  };
  link->add_binding({"last", from(visit("c", "v", 1))});
  link->add_binding({"cycle", from(visit("there", "a"))});
  link->add_binding({"nonsense", from({})});
  link->add_binding({"on", from(visit("there", "v", 3))});
  pump();
  ASSERT_THAT(exchanges[kB].bindings, ElementsAre(Key("on")));
  EXPECT_EQ(first_of(exchanges[kB].bindings.begin()->second, "x-bound-from").find("hops")->as_int(),
            2);
}

TEST_F(ExchangeLinkTest, ManyBindingsTravelInBatches) {
  make();
  for (int i = 0; i < 200; ++i) link->add_binding({std::to_string(i), {}});
  start();
  EXPECT_EQ(exchanges[kB].bindings.size(), 200U);
  cut();
  tick(5'000);
  EXPECT_EQ(exchanges[kA].bindings.size(), 200U);
}

// Two attempts in a row are cut at different points.
TEST(ExchangeLinkSwitchTest, NoInterruptionLeavesABindingOut) {
  constexpr int kMoreThanAllSteps = 24;
  const std::vector<Binding> kept{{"1", {}}, {"2", {}}};
  for (int first = 8; first < 22; ++first)
    for (int second = 8; second < kMoreThanAllSteps; second += 2) {
      LinkRig rig;
      rig.make();
      for (const Binding& binding : kept) rig.link->add_binding(binding);
      rig.link->add_binding({"stale", {}});
      rig.start();
      rig.after_change = [&] {
        EXPECT_TRUE(std::ranges::any_of(
            rig.exchanges,
            [](const auto& exchange) { return exchange.second.bindings.size() >= 2; }))
            << first << ' ' << second;
      };
      rig.link->stop();
      rig.link->remove_binding({"stale", {}});
      for (const int steps : {first, second, -1}) {
        rig.link->stop();
        rig.steps_left = steps;
        rig.start();
      }
      ASSERT_EQ(rig.exchanges.size(), 2U);
      ASSERT_EQ(rig.exchanges.begin()->second.bindings.size(), 2U);
      ASSERT_TRUE(rig.has_consumer);
    }
}

TEST_F(ExchangeLinkTest, AReconnectWaitsAndBuildsTheOtherSuffix) {
  start();
  cut();
  EXPECT_EQ(link->status().reason, "upstream amqp://one/a: the connection was reset");
  link->add_binding({"meanwhile", {}});
  tick(4'500);
  EXPECT_EQ(state(), State::error);
  tick();
  EXPECT_EQ(state(), State::running);
  EXPECT_THAT(exchanges, ElementsAre(Key(kA), Key("x")));
  EXPECT_THAT(exchanges[kA].bindings, ElementsAre(Key("meanwhile")));
}

TEST_F(ExchangeLinkTest, NoticesADeletedExchange) {
  settings.uris = {*shovel::parse_uri("amqp://one/a?heartbeat=0")};
  start();
  tick(30'000);
  EXPECT_EQ(state(), State::running);
  exchanges.erase(kB);
  tick(30'000);
  EXPECT_THAT(link->status().reason, HasSubstr("NOT_FOUND"));
  tick(5'000);
  EXPECT_TRUE(exchanges.contains(kB));
}

TEST_F(ExchangeLinkTest, TriesItsUrisInOrder) {
  settings.uris.push_back(*shovel::parse_uri("amqp://two/a"));
  unreachable = {"one"};
  start();
  EXPECT_EQ(state(), State::running);
  EXPECT_EQ(link->uri().host, "two");
}

TEST_F(ExchangeLinkTest, KeepsThePropertiesExceptTheUser) {
  amqp::BasicProperties sent;
  sent.content_type = "text/plain";
  sent.content_encoding = "";
  sent.headers = table_of({{"h", true}, {"CC", FieldArray{}}});
  sent.delivery_mode = 2;
  sent.timestamp = 7;
  sent.user_id = "u";
  sent.app_id = "app";
  sent.cluster_id = "c";
  for (const bool trusts : {true, false}) {
    settings.trust_user_id = trusts;
    make();
    start();
    deliver(1, amqp::encode_properties(sent));
    amqp::BasicProperties expected = sent;
    if (!trusts) expected.user_id.reset();
    expected.headers->set("x-received-from", FieldArray{table_of({{"uri", "amqp://one/a"},
                                                                  {"exchange", "x"},
                                                                  {"redelivered", false},
                                                                  {"cluster-name", "there"},
                                                                  {"vhost", "a"}})});
    const auto& published = down().published.at(0);
    EXPECT_TRUE(*amqp::decode_properties(published.properties) == expected);
    EXPECT_EQ(published.exchange + ' ' + published.key + ' ' + published.body, "x key body");
  }
}

TEST_F(ExchangeLinkTest, DropsMessagesThatHaveTravelledFarEnough) {
  settings.max_hops = 2;
  start();
  deliver(1, with_headers(table_of({{"x-received-from", FieldArray{visit("c", "v")}}})));
  EXPECT_EQ(last_headers().find("x-received-from")->as_array()->size(), 2U);
  EXPECT_EQ(first_of(last_headers(), "x-received-from").find("vhost")->as_string(), "a");
  deliver(2, with_headers(
                 table_of({{"x-received-from", FieldArray{visit("c", "v"), visit("d", "v")}}})));
  deliver(3, with_headers(table_of({{"x-received-from", FieldArray{visit("here", "b")}}})));
  deliver(4, with_headers(table_of({{"x-received-from", "not a list"}})));
  EXPECT_EQ(down().published.size(), 2U);
  EXPECT_THAT(up().acks, ElementsAre("2", "3"));
  feed(End::downstream, FakeServer::confirm(2, true));
  EXPECT_THAT(up().acks, ElementsAre("2", "3", "4+"));
}

TEST_F(ExchangeLinkTest, MalformedPropertiesAreAnError) {
  start();
  deliver(1, "\xff\xfc");
  EXPECT_THAT(link->status().reason, HasSubstr("malformed"));
}

TEST_F(ExchangeLinkTest, AcknowledgesOnlyWhatIsConfirmed) {
  start();
  for (const std::uint64_t tag : {1U, 2U, 3U}) deliver(tag);
  feed(End::downstream, FakeServer::confirm(3) + FakeServer::refuse(2));
  EXPECT_THAT(up().acks, IsEmpty());
  feed(End::downstream, FakeServer::confirm(1));
  tick();
  EXPECT_THAT(up().acks, ElementsAre("1+", "-2", "3+"));
}

TEST_F(ExchangeLinkTest, AcknowledgesConfirmsThatComeWithAFailure) {
  start();
  deliver(1);
  deliver(2);
  amqp::ChannelClose close;
  close.reply_text = "PRECONDITION_FAILED - message size";
  feed(End::downstream, FakeServer::confirm(1) + amqp::encode_frame(1, close));
  EXPECT_EQ(link->status().reason, "downstream: PRECONDITION_FAILED - message size");
  EXPECT_THAT(up().acks, ElementsAre("1+"));
}

TEST_F(ExchangeLinkTest, AcknowledgesTheMessagesBehindOneThatTheDownstreamKeeps) {
  start();
  for (const std::uint64_t tag : {1U, 2U, 3U}) deliver(tag);
  feed(End::downstream, FakeServer::confirm(2));
  tick();
  EXPECT_TRUE(link->keeps_refused());
  EXPECT_THAT(up().acks, ElementsAre("2"));
  link->finish(false, now);
  EXPECT_FALSE(link->keeps_refused());
  feed(End::downstream, FakeServer::confirm(3));
  EXPECT_THAT(up().acks, ElementsAre("2", "3"));
  feed(End::downstream, FakeServer::refuse(1));
  EXPECT_THAT(up().acks, ElementsAre("2", "3", "-1"));
  EXPECT_EQ(down().published.size(), 3U);
  EXPECT_EQ(outcome, "");
}

TEST_F(ExchangeLinkTest, ARestartedLinkIsStarting) {
  start();
  link->stop();
  link->start(now);
  EXPECT_EQ(state(), State::starting);
}

TEST_F(ExchangeLinkTest, TheOtherAckModesNeedNoConfirm) {
  for (const AckMode mode : {AckMode::on_publish, AckMode::no_ack}) {
    settings.ack_mode = mode;
    make();
    start();
    deliver(1);
    EXPECT_EQ(up().no_ack, mode == AckMode::no_ack);
    EXPECT_EQ(up().acks.size(), mode == AckMode::no_ack ? 0U : 1U);
    EXPECT_THAT(down().log, Not(::testing::Contains("confirm")));
  }
}

TEST_F(ExchangeLinkTest, StopsReadingWhileTheDownstreamCannotTakeMore) {
  start();
  link->on_bytes(End::upstream, up().deliver(1, std::string(2 << 20, 'b')), now);
  EXPECT_FALSE(link->reads(End::upstream));
  pump();
  EXPECT_TRUE(link->reads(End::upstream));
  feed(End::downstream, amqp::encode_frame(0, amqp::ConnectionBlocked{}));
  EXPECT_TRUE(link->reads(End::upstream));  // The prefetch is the limit.
  settings.ack_mode = AckMode::on_publish;
  make();
  start();
  feed(End::downstream, amqp::encode_frame(0, amqp::ConnectionBlocked{}));
  EXPECT_FALSE(link->reads(End::upstream));
  steps_left = 0;
  link->add_binding({"unanswered", {}});
  tick(100'000);
  EXPECT_EQ(state(), State::running);
}

TEST_F(ExchangeLinkTest, FinishWaitsForConfirmsAndKeepsTheQueue) {
  start();
  deliver(1);
  link->finish(false, now);
  tick();
  EXPECT_FALSE(has_consumer);
  EXPECT_FALSE(outcome);
  feed(End::downstream, FakeServer::confirm(1));
  EXPECT_THAT(up().acks, ElementsAre("1+"));
  EXPECT_EQ(outcome, "");
  EXPECT_TRUE(queue_arguments.contains(kLinkQueue));
}

TEST_F(ExchangeLinkTest, CleansUpEvenIfNoConfirmComes) {
  start();
  deliver(1);
  link->finish(true, now);
  tick(3'000);
  EXPECT_EQ(outcome, "");
  EXPECT_THAT(queue_arguments, IsEmpty());
  EXPECT_THAT(exchanges, ElementsAre(Key("x")));
}

TEST_F(ExchangeLinkTest, ReportsAFailedCleanUp) {
  start();
  cut();
  unreachable = {"one"};
  link->finish(true, now);
  pump();
  tick();
  EXPECT_EQ(outcome, "upstream amqp://one/a: connection refused");
}

TEST_F(ExchangeLinkTest, CleanupModeNeverKeepsEverything) {
  settings.keeps_resources = true;
  start();
  link->finish(true, now);
  tick();
  EXPECT_EQ(outcome, "");
  EXPECT_TRUE(queue_arguments.contains(kLinkQueue));
}

class QueueLinkTest : public ExchangeLinkTest {
 protected:
  QueueLinkTest() {
    federated.kind = Downstream::Kind::queue;
    federated.name = "q";
    settings.prefetch = 10;
  }
  void demand(bool has) {
    link->set_demand(has);
    pump();
  }
};

TEST_F(QueueLinkTest, ConsumesOnlyWhileTheQueueHasAConsumer) {
  start();
  EXPECT_EQ(state(), State::running);
  EXPECT_TRUE(queue_arguments.contains("q"));
  EXPECT_FALSE(has_consumer);
  demand(true);
  EXPECT_TRUE(has_consumer);
  EXPECT_EQ(consumer_arguments.find("x-priority")->as_int(), -1);
  cut();
  tick(5'000);
  EXPECT_TRUE(has_consumer);
  link->set_demand(false);
  deliver(1);  // This message was already on its way.
  EXPECT_FALSE(has_consumer);
  EXPECT_EQ(down().published.at(0).key, "q");
  EXPECT_TRUE(down().published.at(0).mandatory);
}

TEST_F(QueueLinkTest, PausesOnlyIfTheConsumersFallBehind) {
  start();
  demand(true);
  down().queues["q"] = 4;
  for (std::uint64_t tag = 1; tag <= 10; ++tag) deliver(tag);
  EXPECT_TRUE(has_consumer);
  tick();
  down().queues["q"] = 14;
  for (std::uint64_t tag = 11; tag <= 20; ++tag) deliver(tag);
  tick();
  tick();
  EXPECT_FALSE(has_consumer);
  down().queues["q"] = 0;
  tick();
  EXPECT_TRUE(has_consumer);
}

TEST_F(QueueLinkTest, PausesAnAutoDeleteQueueWithoutCancelling) {
  federated.auto_delete = true;
  start();
  demand(true);
  down().queues["q"] = 100;
  deliver(1);
  tick();
  feed(End::downstream, FakeServer::confirm(1));
  EXPECT_TRUE(has_consumer);
  EXPECT_THAT(up().acks, IsEmpty());
  down().queues["q"] = 0;
  tick();
  EXPECT_THAT(up().acks, ElementsAre("1+"));
}

TEST_F(QueueLinkTest, AnAutoDeleteQueueAlsoPausesAfterARefusal) {
  federated.auto_delete = true;
  start();
  demand(true);
  down().queues["q"] = 100;
  deliver(1);
  feed(End::downstream, amqp::encode_frame(1, amqp::BasicNack{1, false, false}));
  deliver(2);
  tick();
  feed(End::downstream, FakeServer::confirm(2));
  EXPECT_THAT(up().acks, ElementsAre("-1"));
  down().queues["q"] = 0;
  tick();
  EXPECT_THAT(up().acks, ElementsAre("-1", "2+"));
}

TEST_F(QueueLinkTest, WaitsForAnAlarmOfTheDownstreamToClear) {
  start();
  demand(true);
  deliver(1);
  feed(End::downstream, amqp::encode_frame(0, amqp::ConnectionBlocked{}));
  steps_left = 0;
  tick();
  link->on_bytes(End::upstream, std::string_view("\x08\0\0\0\0\0\0\xce", 8), now + 100'000);
  tick(100'000);
  EXPECT_EQ(state(), State::running);
}

TEST_F(QueueLinkTest, AnExclusiveQueueGetsOnePrefetchEachTimeItIsEmpty) {
  federated.exclusive = true;
  start();
  demand(true);
  for (std::uint64_t tag = 1; tag <= 10; ++tag) deliver(tag);
  tick();
  EXPECT_FALSE(has_consumer);
  demand(true);
  EXPECT_TRUE(has_consumer);
}

TEST_F(QueueLinkTest, APausedLinkReturnsWhatItCannotDeliver) {
  settings.uris = {*shovel::parse_uri("amqp://one/a?heartbeat=0")};
  start();
  demand(true);
  for (const std::uint64_t tag : {1U, 2U}) deliver(tag);
  demand(false);
  tick(59'000);
  EXPECT_TRUE(link->keeps_refused());
  tick(1'000);
  EXPECT_FALSE(link->keeps_refused());
  feed(End::downstream, FakeServer::refuse(1) + FakeServer::refuse(2));
  tick();
  EXPECT_THAT(up().acks, ElementsAre("-1", "-2"));
}

TEST_F(QueueLinkTest, RecordsTheOriginOnceAndCountsVisits) {
  start();
  demand(true);
  deliver(1, with_headers(table_of({{"CC", FieldArray{"other"}}, {"BCC", FieldArray{"other"}}})));
  const auto hops = [](std::int64_t visits) {
    return FieldArray{table_of({{"uri", "amqp://one/a"},
                                {"queue", "q"},
                                {"redelivered", false},
                                {"visit-count", visits}})};
  };
  FieldTable expected = table_of({{"x-original-cc", FieldArray{"other"}},
                                  {"x-original-exchange", "from"},
                                  {"x-original-routing-key", "key"},
                                  {"x-received-from", hops(1)}});
  EXPECT_EQ(last_headers(), expected);
  expected.set("x-original-exchange", "first");
  deliver(2, with_headers(expected));
  expected.set("x-received-from", hops(2));
  EXPECT_EQ(last_headers(), expected);
}

}  // namespace
}  // namespace warren::federation::test
