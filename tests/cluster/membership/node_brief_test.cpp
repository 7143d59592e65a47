// The brief's form on the wire, which nodes of earlier releases read and write.
#include "cluster/membership/node_brief.h"

#include <gtest/gtest.h>

#include <boost/json.hpp>

namespace warren::membership {
namespace {

// Both were recorded from a node of release 0.4.0. Only the lists of flags were shortened.
constexpr std::string_view kRunningBrief =
    R"({"node_id":"7afc15262987f4b1926fc55cae3fde86","running":true,)"
    R"("version":{"rabbitmq_name":"RabbitMQ","rabbitmq_version":"3.10.8",)"
    R"("erlang_version":"C++20","warren_version":"0.4.0"},"cpu_cores":2,)"
    R"("maintenance":"not under maintenance","stops":false,"alarms":[{"type":"resource_limit",)"
    R"("resource":"memory","node":"n2@localhost"}],"disc_stalls":false,"queues_can_lose":[1],)"
    R"("queues_surviving_zone":{"a":0},"copies_catching_up":0,"lost_entries":[],)"
    R"("limited_use":{"vhosts":{},"users":{"guest":1},"channels":{"guest":1}},)"
    R"("hears":["n1@localhost","n2@localhost"],"is_cut":false,"is_fit_to_lead":true,)"
    R"("incarnations":{"7e14e980fcd4f4802f929a8d3a66fff6":1886041897014062,)"
    R"("ec5f98428f2b9f167dfe203f02ad246f":1886041907816790},"started_ms":1798669718875,)"
    R"("synced_batches":26,"listeners":[{"node":"n2@localhost","protocol":"amqp",)"
    R"("interface":"127.0.0.1","port":21002,"purpose":"AMQP 0-9-1 and AMQP 1.0"},)"
    R"({"node":"n2@localhost","protocol":"stream","interface":"127.0.0.1","port":21090,)"
    R"("purpose":"stream"},{"node":"n2@localhost","protocol":"clustering",)"
    R"("interface":"127.0.0.1","port":21052,)"
    R"("purpose":"inter-node and CLI tool communication"}],)"
    R"("advertised":{"stream":{"host":"localhost","port":21090}},"flags":{"version":"0.4.0",)"
    R"("known":["quorum_queue","witness"],"required":["quorum_queue"],)"
    R"("enabled":["quorum_queue","witness"]},"unreachable":["n3@localhost"],)"
    R"("links":[{"peer":"n1@localhost","state":"up","encryption":"tls",)"
    R"("queue_traffic":"direct"},{"peer":"n3@localhost","state":"down"}]})";
constexpr std::string_view kStoppedBrief =
    R"({"node_id":"7afc15262987f4b1926fc55cae3fde86","running":false,)"
    R"("version":{"rabbitmq_name":"RabbitMQ","rabbitmq_version":"3.10.8",)"
    R"("erlang_version":"C++20","warren_version":"0.4.0"},"cpu_cores":2,)"
    R"("maintenance":"not under maintenance","stops":false,"alarms":[],"disc_stalls":false,)"
    R"("queues_can_lose":null,"queues_surviving_zone":{},"copies_catching_up":0,)"
    R"("lost_entries":[],"limited_use":{"vhosts":{},"users":{},"channels":{}},"hears":null,)"
    R"("is_cut":false,"is_fit_to_lead":false,"incarnations":{},"started_ms":1798669718875,)"
    R"("synced_batches":0,"listeners":[{"node":"n2@localhost","protocol":"clustering",)"
    R"("interface":"127.0.0.1","port":21052,)"
    R"("purpose":"inter-node and CLI tool communication"}],"advertised":{},)"
    R"("flags":{"version":"0.4.0","known":["quorum_queue","witness"],)"
    R"("required":["quorum_queue"],"enabled":["quorum_queue","witness"]},"unreachable":[],)"
    R"("links":[]})";

NodeBrief parsed_brief(std::string_view text) {
  return brief_from_json(boost::json::parse(text)).value_or(NodeBrief());
}

TEST(NodeBriefTest, TheBytesOfThePreviousReleaseAreWrittenBackUnchanged) {
  for (const std::string_view bytes : {kRunningBrief, kStoppedBrief})
    EXPECT_EQ(boost::json::serialize(to_json(parsed_brief(bytes))), bytes);
}

TEST(NodeBriefTest, TheFieldsOfThePreviousReleaseKeepTheirMeaning) {
  const NodeBrief brief = parsed_brief(kRunningBrief);
  EXPECT_TRUE(brief.running && brief.is_fit_to_lead);
  EXPECT_FALSE(brief.in_maintenance || brief.stops || brief.is_cut || brief.disc_stalls);
  EXPECT_EQ(brief.synced_batches, 26U);
  EXPECT_EQ(value_named(value_named(brief.limited_use, "users"), "guest"), 1U);
  EXPECT_EQ(value_named(brief.advertised, "stream").port, 21090);
  EXPECT_EQ(brief.unreachable, std::vector<std::string>{"n3@localhost"});
}

TEST(NodeBriefTest, MaintenanceAndLostMembersAreSentAsText) {
  NodeBrief brief;
  brief.in_maintenance = true;
  brief.lost_entries = {0xfedcba9876543210};
  const boost::json::object sent = to_json(brief);
  EXPECT_EQ(sent.at("maintenance"), "marked for maintenance");
  EXPECT_EQ(sent.at("lost_entries").at(0), "fedcba9876543210");
  EXPECT_FALSE(sent.contains("links"));
  const NodeBrief received = parsed_brief(boost::json::serialize(sent));
  EXPECT_TRUE(received.in_maintenance);
  EXPECT_EQ(received.lost_entries, brief.lost_entries);
}

TEST(NodeBriefTest, MalformedAndUnknownFieldsAreLeftOut) {
  for (const char* text : {"null", "[]", "{}", R"({"running":1})"})
    EXPECT_FALSE(brief_from_json(boost::json::parse(text))) << text;
  const NodeBrief brief = parsed_brief(
      R"({"running":true,"maintenance":7,"cpu_cores":-1,"lost_entries":["x",3,"a"],"novel":{},)"
      R"("advertised":{"stream":{"host":"h","port":70000}},"flags":[],"listeners":[1]})");
  NodeBrief expected;
  expected.running = true;
  expected.lost_entries = {10};
  EXPECT_EQ(to_json(brief), to_json(expected));
}

}  // namespace
}  // namespace warren::membership
