#include "node/http/lists/rows.h"

#include <gtest/gtest.h>

#include "base/plumbing/json_reader.h"
#include "node/stats/counter_sums.h"

namespace warren::http {
namespace {

namespace json = boost::json;

json::value parsed(const char* text) { return json::parse(text); }
json::array rows_of(const char* text) { return json::parse(text).as_array(); }

TEST(Rows, AConnectionsNameSaysWhoItIs) {
  EXPECT_EQ(connection_details("10.0.0.7:40001 -> 10.0.0.1:5672"),
            parsed(R"({"name":"10.0.0.7:40001 -> 10.0.0.1:5672","peer_host":"10.0.0.7","peer_port":40001})"));
  EXPECT_EQ(connection_details("[::1]:40001 -> [::1]:5672").at("peer_host"), "::1");
  EXPECT_EQ(connection_details("::1:40001 -> ::1:5672").at("peer_host"), "::1");
}

TEST(Rows, ANameOfAnotherShapeHasAnEmptyAddress) {
  for (const char* name : {"", "here", "here:", "here:there -> x", "a:99999 -> b:1", ":-> :"})
    EXPECT_EQ(connection_details(name), json::value({{"name", name}, {"peer_host", ""}, {"peer_port", 0}})) << name;
}

TEST(Rows, AChannelsNameHasItsConnections) {
  EXPECT_EQ(connection_of("a:1 -> b:2 (3)"), "a:1 -> b:2");
  EXPECT_EQ(connection_of("a:1 -> b:2"), "a:1 -> b:2");
}

TEST(Rows, QueuesShowPlainArgumentsAndNoPids) {
  const auto row = queue_json(parsed(R"({"name":"q","arguments":[["x-max-length","long",5]],"policy":"",
      "pid":"<x.1.2.0>","effective_policy_definition":null,"state":"running"})").as_object());
  const auto wanted = parsed(R"({"name":"q","arguments":{"x-max-length":5},"policy":null,
      "effective_policy_definition":{},"state":"running"})");
  EXPECT_EQ(row, wanted);
}

TEST(Rows, OnlyClassicQueuesSaySinceWhenTheyAreIdle) {
  const auto idle = [](const char* row) { return queue_json(parsed(row).as_object()); };
  EXPECT_EQ(idle(R"({"type":"classic","idle_since":1671722000891})").at("idle_since"), "2022-12-22T15:13:20.891+00:00");
  EXPECT_EQ(idle(R"({"type":"classic","idle_since":18446744073709551615})").at("idle_since"), "9999-12-31T23:59:59.999+00:00");
  EXPECT_FALSE(idle(R"({"type":"quorum","idle_since":1671722000891})").contains("idle_since"));
}

TEST(Rows, AConsumerIsWhereItsClientIs) {
  const auto row = consumer_json(parsed(R"json({"queue_name":"q","vhost":"/","channel_name":"h:1 -> b:2 (3)",
      "user":"kevin","node":"rabbit@n2","consumer_tag":"c","ack_required":true,"exclusive":false,"prefetch_count":7,
      "active":true,"activity_status":"up","arguments":[],"consumer_timeout":5})json").as_object());
  const auto wanted = parsed(R"json({"queue":{"name":"q","vhost":"/"},"channel_details":{"name":"h:1 -> b:2 (3)","number":3,
      "connection_name":"h:1 -> b:2","peer_host":"h","peer_port":1,"node":"rabbit@n2","user":"kevin"},
      "consumer_tag":"c","ack_required":true,"exclusive":false,"prefetch_count":7,"active":true,
      "activity_status":"up","arguments":{},"consumer_timeout":5})json");
  EXPECT_EQ(row, wanted);
}

TEST(Rows, ColumnsThatAreMissingOrOfAnotherTypeDoNoHarm) {
  const json::object strange = parsed(R"({"name":7,"vhost":null,"arguments":"x","node":[],"policy":3})").as_object();
  EXPECT_EQ(queue_json(strange).at("arguments"), json::object{});
  EXPECT_EQ(connection_json(strange).at("user_who_performed_action"), nullptr);
  EXPECT_EQ(channel_json({}).at("connection_details"), parsed(R"({"name":"","peer_host":"","peer_port":0})"));
  EXPECT_EQ(consumer_json(strange).at("queue"), parsed(R"({"name":"","vhost":""})"));
  EXPECT_EQ(text_view_in(strange, "name"), "");
  EXPECT_EQ(number_in(parsed(R"({"n":-3})").as_object(), "n"), 0);
  EXPECT_EQ(number_in(parsed(R"({"n":1.5})").as_object(), "n"), 0);
}

TEST(Rows, AreInOrderOfVhostAndNameWhoeverAnsweredFirst) {
  auto rows = rows_of(R"([{"vhost":"b","name":"a"},{"vhost":"a","name":"z"},{"vhost":"a","name":"c"},7])");
  sort_rows(rows);
  EXPECT_EQ(rows, rows_of(R"([7,{"vhost":"a","name":"c"},{"vhost":"a","name":"z"},{"vhost":"b","name":"a"}])"));
}

TEST(Rows, DeadNodesAreNoPartitionsAndSumsStayInside) {
  const auto rows = nodes_json(rows_of(R"([
      {"name":"n2","running":true,"partitions":["n1","n3",5],"totals":{},"listeners":[]},
      {"name":"n3","running":false,"type":"disc"}, "no row",
      {"name":"n1","running":true,"partitions":[]}])"));
  const auto wanted = rows_of(R"([{"name":"n1","running":true,"partitions":[]},
      {"name":"n2","running":true,"partitions":["n1"]}, {"name":"n3","running":false,"type":"disc"}])");
  EXPECT_EQ(rows, wanted);
}

TEST(Rows, SumsAreOfTheVhostsThatCount) {
  const auto rows = rows_of(R"([
      {"name":"n1","listeners":[{"port":1}],"contexts":[1],"totals":{
       "churn_rates":{"queue_created":1},"vhosts":{
         "/":{"messages_ready":3,"messages_unacknowledged":1,"consumers":2,"connections":1,"channels":4,
              "message_stats":{"publish":2,"ack":1}},
         "x":{"messages_ready":100,"message_stats":{"publish":100}}}}},
      {"name":"n2","listeners":[{"port":2}],"totals":{
       "vhosts":{"/":{"messages_ready":4,"message_stats":{"publish":5,"odd":"text"}},"y":[]}}},
      {"name":"n3","running":false}])");
  const auto sums = sum_nodes(rows, [](std::string_view vhost) { return vhost != "x"; });
  EXPECT_EQ(sums.all.lengths, parsed(R"({"messages":8,"messages_ready":7,"messages_unacknowledged":1})"));
  EXPECT_EQ(sums.all.consumers, 2);
  EXPECT_EQ(sums.all.connections, 1);
  EXPECT_EQ(sums.all.channels, 4);
  EXPECT_EQ(sums.all.message_stats, parsed(R"({"publish":7,"ack":1})"));
  EXPECT_EQ(sums.churn_rates, parsed(R"({"queue_created":1})"));
  EXPECT_EQ(sums.listeners.size(), 2);
  EXPECT_EQ(number_in(sum_nodes(rows, [](std::string_view) { return true; }).all.lengths, "messages_ready"), 107);
}

TEST(Rows, RatesAndSamplesOfNodesAddUp) {
  const auto one = parsed(R"({"publish":3,"publish_details":{"rate":1.5,"avg":2.0,
      "samples":[{"sample":3,"timestamp":2000},{"sample":1,"timestamp":1000}]}})").as_object();
  json::object sum;
  server::add_counters(sum, one);
  EXPECT_EQ(sum, one);
  server::add_counters(sum, parsed(R"({"publish":4,"publish_details":{"rate":0.5,"avg":1.0,
      "samples":[{"sample":4,"timestamp":2000}]}})").as_object());
  EXPECT_EQ(sum, parsed(R"({"publish":7,"publish_details":{"rate":2.0,"avg":3.0,
      "samples":[{"sample":7,"timestamp":2000},{"sample":1,"timestamp":1000}]}})"));
}

TEST(Rows, ASumWithAnUnknownSampleIsUnknown) {
  auto sum = parsed(R"({"samples":[{"sample":3,"timestamp":2000},{"sample":null,"timestamp":1000}]})").as_object();
  server::add_counters(sum, parsed(R"({"samples":[{"sample":null,"timestamp":2000},{"sample":1,"timestamp":1000}]})").as_object());
  EXPECT_EQ(sum, parsed(R"({"samples":[{"sample":null,"timestamp":2000},{"sample":null,"timestamp":1000}]})"));
}

TEST(Rows, CountersThatNeverCountedAreAbsent) {
  EXPECT_FALSE(queue_json(parsed(R"({"message_stats":{"publish":0,"publish_details":{"rate":0.0}}})").as_object())
                   .contains("message_stats"));
  EXPECT_TRUE(queue_json(parsed(R"({"message_stats":{"publish":0,"ack":2}})").as_object()).contains("message_stats"));
}

}  // namespace
}  // namespace warren::http
