// Values of the runtime parameter `shovel`. The texts are those of RabbitMQ 3.10.8.

#include "node/shovel/definition.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

namespace warren::shovel {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

std::vector<std::string> faults(const std::string& value) {
  return faults_of("t", boost::json::parse(value));
}

/// A right value with more terms in it.
std::string with(const std::string& more) {
  return R"({"src-uri":"amqp://","dest-uri":"amqp://","src-queue":"a","dest-queue":"b")" +
         (more.empty() ? "" : "," + more) + "}";
}

TEST(Definition, faults_are_told_in_the_words_of_rabbitmq) {
  EXPECT_THAT(faults(with("")), IsEmpty());
  EXPECT_THAT(faults("{}"),
              ElementsAre("Must specify 'src-exchange' or 'src-queue'",
                          "Key \"dest-uri\" not found in t", "Key \"src-uri\" not found in t"));
  EXPECT_THAT(faults(with(R"("src-exchange":"x")")),
              ElementsAre("Cannot specify 'src-exchange' and 'src-queue'"));
  EXPECT_THAT(faults(with(R"("dest-exchange":"x")")),
              ElementsAre("Cannot specify 'dest-exchange' and 'dest-queue'"));
  EXPECT_THAT(faults(with(R"("bogus":1,"foo":"x")")),
              ElementsAre(R"(Unrecognised terms [{<<"bogus">>,1},{<<"foo">>,<<"x">>}] in t)"));
  EXPECT_THAT(faults(with(R"("ack-mode":"bogus")")),
              ElementsAre(R"(ack-mode should be one of [<<"no-ack">>,<<"on-publish">>,)"
                          R"(<<"on-confirm">>], actually was <<"bogus">>)"));
  EXPECT_THAT(faults(with(R"("reconnect-delay":"x")")),
              ElementsAre(R"(reconnect-delay should be a number, actually was <<"x">>)"));
  EXPECT_THAT(
      faults(with(R"("src-delete-after":-1)")),
      ElementsAre(R"(src-delete-after should be a number greater than or equal to 0, "never" )"
                  R"(or "queue-length", actually was -1)"));
  EXPECT_THAT(faults(with(R"("src-delete-after":5,"ack-mode":"no-ack")")),
              ElementsAre("Cannot specify 'no-ack' and numerical 'delete-after'"));
  EXPECT_THAT(faults(with(R"("dest-add-forward-headers":"x")")),
              ElementsAre(R"(dest-add-forward-headers should be boolean, actually was <<"x">>)"));
  EXPECT_THAT(faults(with(R"("dest-publish-properties":{"bogus":1})")),
              ElementsAre(R"(Unrecognised terms [{<<"bogus">>,1}] in dest-publish-properties)"));
}

TEST(Definition, what_3_10_takes_and_cannot_do_is_refused) {
  EXPECT_THAT(faults("5"), ElementsAre(HasSubstr("JSON object")));
  EXPECT_THAT(faults(with(R"("dest-queue-args":5)")), ElementsAre(HasSubstr("an object")));
  EXPECT_THAT(faults(with(R"("src-protocol":"amqp10")")),
              ElementsAre(HasSubstr("src-queue cannot be used"), HasSubstr("'src-address'")));
  EXPECT_THAT(
      faults(R"({"src-uri":"amqp://h","dest-uri":[],"src-queue":"a","src-protocol":"local"})"),
      ElementsAre("dest-uri names no URI"));
}

TEST(Definition, a_long_routing_key_is_refused_only_where_it_would_be_sent) {
  const std::string key = '"' + std::string(256, 'k') + '"';
  const std::string keys = R"("src-exchange-key":)" + key + R"(,"dest-exchange-key":)" + key;
  EXPECT_THAT(faults(with(keys)), IsEmpty());
  EXPECT_THAT(faults(R"({"src-uri":"amqp://","dest-uri":"amqp://","src-queue":"",)" + keys + "}"),
              ElementsAre(HasSubstr("src-exchange-key should be less than 255 bytes"),
                          HasSubstr("dest-exchange-key should be less than 255 bytes")));
}

TEST(Definition, a_local_end_is_in_this_cluster_whatever_its_host) {
  const auto read = read_definition(
      "v", "t",
      boost::json::parse(
          R"({"src-uri":"amqps://h/a","dest-uri":"amqp://h/b","src-queue":"a","src-protocol":"local"})"));
  ASSERT_TRUE(read);
  EXPECT_THAT(read->vhosts_here(), ElementsAre("a"));  // The author's rights are checked there.
  EXPECT_THAT(read->warnings, ElementsAre(HasSubstr("host of src-uri")));
}

TEST(Definition, a_number_in_dest_properties_may_be_a_text_and_an_invalid_one_is_named) {
  const auto read = [](const std::string& properties) {
    const auto definition = read_definition(
        "v", "t",
        boost::json::parse(R"({"src-uri":"amqp://","src-queue":"a","dest-uri":"amqp://h",)"
                           R"("dest-protocol":"amqp10","dest-address":"b","dest-properties":)" +
                           properties + "}"));
    EXPECT_TRUE(definition) << properties;
    return definition ? *definition : Definition{};
  };
  const auto as_texts = read(R"({"creation_time":"1000","group_sequence":"7"})");
  EXPECT_EQ(as_texts.destination.sections.properties.size(), 2U);
  EXPECT_EQ(as_texts.destination.sections.properties,
            read(R"({"creation_time":1000,"group_sequence":7})").destination.sections.properties);
  const auto invalid = read(R"({"creation_time":"now","group_sequence":"4294967296"})");
  EXPECT_TRUE(invalid.destination.sections.properties.empty());
  EXPECT_THAT(invalid.warnings,
              ElementsAre(HasSubstr("'creation_time'"), HasSubstr("'group_sequence'")));
}

TEST(Definition, reads_all_terms_and_their_older_names) {
  auto read = read_definition(
      "v", "t",
      boost::json::parse(with(
          R"("delete-after":7,"prefetch-count":9,"add-forward-headers":true,"ack-mode":"on-publish",)"
          R"("reconnect-delay":0,"publish-properties":{"delivery_mode":2,"app_id":"me"},)"
          R"("dest-queue-args":{"x-queue-type":"quorum"})")));
  ASSERT_TRUE(read) << read.error().text;
  EXPECT_EQ(read->source.delete_after.count, 7U);
  EXPECT_EQ(read->source.prefetch, 9);
  EXPECT_TRUE(read->destination.forward_headers);
  EXPECT_EQ(read->ack_mode, AckMode::on_publish);
  EXPECT_EQ(read->reconnect_delay_s, 0U);
  EXPECT_EQ(read->destination.properties.delivery_mode, 2);
  EXPECT_EQ(read->destination.properties.app_id, "me");
  EXPECT_NE(read->destination.queue_arguments.find("x-queue-type"), nullptr);
  EXPECT_THAT(read->vhosts_here(), ElementsAre("/", "/"));
}

// RabbitMQ 4.2.5 moves messages with each of these values.
TEST(Definition, a_number_outside_its_range_counts_as_the_nearest_one_inside) {
  const auto read = [](const std::string& term) {
    const auto definition = read_definition("v", "t", boost::json::parse(with(term)));
    EXPECT_TRUE(definition) << term;
    return definition ? *definition : Definition{};
  };
  EXPECT_EQ(read(R"("src-prefetch-count":100000)").source.prefetch, 65'535);
  EXPECT_EQ(read(R"("src-prefetch-count":100000000000000000000)").source.prefetch, 65'535);
  EXPECT_EQ(read(R"("src-prefetch-count":-5)").source.prefetch, 0);
  EXPECT_EQ(read(R"("reconnect-delay":100000)").reconnect_delay_s, 100'000U);
  EXPECT_EQ(read(R"("reconnect-delay":100000000000000000000)").reconnect_delay_s, UINT32_MAX);
  EXPECT_EQ(read(R"("reconnect-delay":1.5)").reconnect_delay_s, 2U);
  EXPECT_EQ(read(R"("reconnect-delay":-1)").reconnect_delay_s, 0U);
  for (const std::string count : {"10000000000000000000", "10000000000000000000000"})
    EXPECT_EQ(read(R"("src-delete-after":)" + count).source.delete_after.count, UINT64_MAX / 2);
  const auto uri = parse_uri("amqp://h?heartbeat=99999999999");
  ASSERT_TRUE(uri);
  EXPECT_EQ(uri->number("heartbeat", 10, 100), 100U);
}

TEST(Uri, is_read_as_rabbitmq_reads_it) {
  const auto all =
      parse_uri("amqps://us%40er:p%3aw@[::1]:999/v%2f1?heartbeat=5&verify=verify_peer");
  ASSERT_TRUE(all) << all.error().text;
  EXPECT_TRUE(all->tls);
  EXPECT_EQ(all->user, "us@er");
  EXPECT_EQ(all->password, "p:w");
  EXPECT_EQ(all->host, "::1");
  EXPECT_EQ(all->port, 999);
  EXPECT_EQ(all->vhost, "v/1");
  EXPECT_EQ(all->number("heartbeat", 10, 100), 5U);
  EXPECT_EQ(all->shown, "amqps://[::1]:999/v%2f1");
  const auto here = parse_uri("amqp:///other");
  ASSERT_TRUE(here);
  EXPECT_TRUE(here->is_here());
  EXPECT_EQ(here->vhost, "other");
  EXPECT_EQ(parse_uri("amqp://h")->port, 5672);
  EXPECT_EQ(parse_uri("amqps://h")->port, 5671);
  EXPECT_EQ(parse_uri("AMQP://h")->vhost, "/");
  EXPECT_EQ(parse_uri("amqp://h/")->vhost, "");
  EXPECT_FALSE(parse_uri("amqps://"));
}

TEST(Uri, a_refusal_never_holds_the_password) {
  for (const char* text :
       {"http://u:secret@h", "amqp://u:secret@h:x", "amqp://u:secret@h/a/b", "u:secret@h",
        "amqp://u:secret@h?heartbeat=x", "amqp://u:secret@h/%zz"}) {
    EXPECT_FALSE(parse_uri(text)) << text;
    const auto said = faults(with("\"x\":1").replace(12, 7, text));
    for (const auto& fault : said) EXPECT_THAT(fault, ::testing::Not(HasSubstr("secret"))) << text;
  }
}

}  // namespace
}  // namespace warren::shovel
