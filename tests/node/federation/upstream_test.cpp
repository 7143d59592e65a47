#include "node/federation/upstream.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

namespace warren::federation {
namespace {

using boost::json::parse;

TEST(UpstreamTest, HasTheDefaultsOfRabbitMq) {
  const auto read = read_upstream("up", parse(R"({"uri": ["amqp://h", "amqps://h/v"]})"), {"own"});
  ASSERT_TRUE(read);
  EXPECT_EQ(read->uris.at(0).vhost, "own");
  EXPECT_EQ(read->uris.at(1).vhost, "v");
  EXPECT_TRUE(read->uris.at(1).verifies_peer());
  EXPECT_EQ(read->consumer_tag, "federation-link-up");
  EXPECT_EQ(read->prefetch, 1000);
  EXPECT_EQ(read->max_hops, 1);
  EXPECT_EQ(read->ack_mode, AckMode::on_confirm);
}

TEST(UpstreamTest, TheEntryOfASetTakesPrecedence) {
  const auto entry = parse(R"({"upstream": "up", "exchange": "mine", "ack-mode": "no-ack"})");
  const auto read = read_upstream("up", parse(R"({"uri": "amqps://h?verify=verify_none",
      "exchange": "x", "queue": "q", "expires": 9, "message-ttl": 0, "max-hops": 3,
      "queue-type": "quorum", "trust-user-id": true, "resource-cleanup-mode": "never",
      "bind-nowait": true, "channel-use-mode": "single"})"),
                                  {"/", &entry});
  ASSERT_TRUE(read);
  EXPECT_FALSE(read->uris.at(0).verifies_peer());
  EXPECT_EQ(read->exchange, "mine");
  EXPECT_EQ(read->ack_mode, AckMode::no_ack);
  EXPECT_EQ(read->queue, "q");
  EXPECT_EQ(read->expires_ms, 9);
  EXPECT_EQ(read->message_ttl_ms, 0);
  EXPECT_EQ(read->max_hops, 3);
  EXPECT_EQ(read->queue_type, "quorum");
  EXPECT_TRUE(read->trust_user_id && read->keeps_resources);
}

TEST(UpstreamTest, NamesEachFaultWithoutAPassword) {
  for (const auto& [value, fault] : std::initializer_list<std::pair<const char*, const char*>>{
           {"[]", "JSON object"},
           {"{}", "Key \"uri\" not found"},
           {R"({"uri": "http://u:hush@h"})", "not a valid URI"},
           {R"({"uri": "amqp://", "url": "amqp://u:hush@h"})", "Unrecognised terms"},
           {R"({"uri": "amqp://", "max-hops": "1"})", "max-hops should be a number"},
           {R"({"uri": "amqp://", "expires": null})", "expires should be a number"},
           {R"({"uri": "amqp://", "queue-type": "stream"})", R"([<<"classic">>,<<"quorum">>])"}}) {
    const auto read = read_upstream("up", parse(value), {"/"});
    ASSERT_FALSE(read) << value;
    EXPECT_THAT(read.error().text, ::testing::HasSubstr(fault));
    EXPECT_THAT(read.error().text, ::testing::Not(::testing::HasSubstr("hush")));
  }
  EXPECT_EQ(upstream_set_faults("s", parse(R"([{"upstream": "a"}])")).size(), 0U);
  EXPECT_EQ(upstream_set_faults("s", parse(R"([{}, 1])")).size(), 2U);
  EXPECT_EQ(upstream_set_faults("s", parse("{}")).size(), 1U);
}

// RabbitMQ 4.2.5 accepts any number, and runs links with most of them.
TEST(UpstreamTest, AcceptsNumbersOutsideTheirRanges) {
  const auto read = [](const char* number) {
    boost::json::object value{{"uri", "amqp://"}};
    for (const char* key :
         {"prefetch-count", "reconnect-delay", "max-hops", "expires", "message-ttl"})
      value[key] = parse(number);
    const auto got = read_upstream("up", value, {"/"});
    if (!got) return std::vector<std::int64_t>();
    return std::vector<std::int64_t>{got->prefetch, got->reconnect_delay_s, got->max_hops,
                                     got->expires_ms.value_or(0), got->message_ttl_ms.value_or(0)};
  };
  using ::testing::ElementsAre;
  EXPECT_THAT(read("1.5"), ElementsAre(2, 2, 2, 2, 2));
  EXPECT_THAT(read("-0.5"), ElementsAre(65'535, 0, 1, -1, -1));
  EXPECT_THAT(read("1e22"),
              ElementsAre(65'535, UINT32_MAX, 32'767, 315'360'000'000, 315'360'000'000));
}

}  // namespace
}  // namespace warren::federation
