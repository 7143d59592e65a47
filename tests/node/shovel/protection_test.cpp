// A shovel's TLS verification, the secrets in its error texts, and the defaults from the node's
// settings.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

#include "node/shovel/definition.h"

namespace warren::shovel {
namespace {

boost::json::value shovel_with(const std::string& terms) {
  return boost::json::parse(R"({"src-uri":"amqp://","dest-uri":"amqps://h","src-queue":"a",)" +
                            terms + "}");
}

TEST(ShovelProtection, only_verify_none_turns_verification_off) {
  for (const char* text : {"amqps://h", "amqps://h?locale=en", "amqps://h?cacertfile=/ca",
                           "amqps://h?verify=verify_peer"})
    EXPECT_TRUE(parse_uri(text)->verifies_peer()) << text;
  for (const char* text :
       {"amqps://h?verify=verify_none", "amqps://h?cacertfile=/ca&verify=verify_none"})
    EXPECT_FALSE(parse_uri(text)->verifies_peer()) << text;
}

TEST(ShovelProtection, a_misspelt_check_and_a_port_without_a_host_are_refused) {
  for (const char* text : {"amqps://h?verify=verify-peer", "amqps://h?verify=true",
                           "amqps://h?verify", "amqps://h?verfy=peer", "amqps://h?Verify=peer",
                           "amqps://h?check=verify_peer", "amqps://h?ca_cert_file=/ca",
                           "amqps://h?cacertfile=", "amqps://h?crl_check=true", "amqp://:5672"})
    EXPECT_FALSE(parse_uri(text)) << text;
}

TEST(ShovelProtection, a_uri_may_say_that_revocation_is_not_checked) {
  EXPECT_TRUE(parse_uri("amqps://h?verify=verify_peer&crl_check=false"));
}

TEST(ShovelProtection, no_fault_shows_a_password) {
  for (const char* terms :
       {R"("src_uri":"amqp://u:HUSH@h")", R"("src-uri":"amqp://u:HUSH/x@h")",
        R"("src-uri":"amqp://u:1/HUSH/x@h")", R"("src-uri":"amqp://u:1?HUSH@h")",
        R"("src-uri":"amqp://u:HUSH")", R"("src-uri":"amqps://h/a/b?password=HUSH")",
        R"("src-uri":"u:HUSH@amqp://h")", R"("src-uri":[["amqp://u:HUSH@h"]])",
        R"("src-uri":{"a":"HUSH"})", R"("src-password":"HUSH")", R"("x":{"password":"HUSH"})",
        R"("ack-mode":"amqp://u:HUSH@h")"}) {
    const auto read = read_definition("/", "s", shovel_with(terms));
    ASSERT_FALSE(read) << terms;
    EXPECT_THAT(read.error().text, ::testing::Not(::testing::HasSubstr("HUSH"))) << terms;
  }
}

TEST(ShovelProtection, the_settings_fill_in_what_a_definition_leaves_out) {
  const Defaults defaults{true, {{"cacertfile", "/ca"}}};
  const auto read = read_definition("/", "s", shovel_with(R"("src-predeclared":false)"), defaults);
  ASSERT_TRUE(read);
  EXPECT_FALSE(read->source.predeclared);
  EXPECT_TRUE(read->destination.predeclared);
  EXPECT_TRUE(read->destination.uris[0].verifies_peer());
}

TEST(ShovelProtection, an_empty_list_stands_for_an_empty_object) {
  for (const char* name : {"src-queue-args", "src-consumer-args", "dest-queue-args",
                           "publish-properties", "dest-publish-properties"}) {
    const std::string key = std::string(1, '"').append(name).append("\":");
    EXPECT_TRUE(read_definition("/", "s", shovel_with(key + "[]"))) << name;
    EXPECT_FALSE(read_definition("/", "s", shovel_with(key + "[1]"))) << name;
  }
}

TEST(ShovelProtection, only_a_static_shovel_has_declarations) {
  const auto value =
      shovel_with(R"("src-declarations":[{"method":"queue.declare","queue":"a","durable":true}])");
  EXPECT_FALSE(read_definition("/", "s", value));
  const auto read = read_static_definition("s", value);
  ASSERT_TRUE(read) << read.error().text;
  EXPECT_TRUE(read->source.declarations.at(0).durable);
  for (const char* terms :
       {R"("src-declarations":[{"method":"basic.publish"}])",
        R"("src-declarations":[{"method":"queue.declare","durabel":true}])",
        R"("dest-declarations":[{"method":"queue.bind","queue":5}])", R"("src-delete-after":5)"})
    EXPECT_FALSE(read_static_definition("s", shovel_with(terms))) << terms;
}

}  // namespace
}  // namespace warren::shovel
