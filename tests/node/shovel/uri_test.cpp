// URIs that RFC 3986 forbids, but that stored shovels may have.

#include "node/shovel/uri.h"

#include <gtest/gtest.h>

namespace warren::shovel {
namespace {

TEST(LenientUri, APasswordMayHoldUnescapedCharacters) {
  for (const std::string password :
       {"p@ss", "a:b:c", "a#b", "a b", "[x]", "a+b", "\"<>\\^`{|}", "\xC3\xA4"}) {
    const auto uri = parse_uri("amqp://me@example.org:" + password + "@h:1/v");
    ASSERT_TRUE(uri) << password;
    EXPECT_EQ(uri->user, "me@example.org");
    EXPECT_EQ(uri->password, password);
    EXPECT_EQ(uri->host, "h");
    EXPECT_EQ(uri->port, 1);
  }
}

TEST(LenientUri, AVirtualHostAndAnOptionMayHoldUnescapedCharacters) {
  for (const std::string text :
       {"my vhost", "a#b", "a@b:c", "[x]", "a+b=c", ".", "..", "\xC3\xA4"}) {
    const auto uri =
        parse_uri(std::string("amqp://h/").append(text).append("?keyfile=/").append(text));
    ASSERT_TRUE(uri) << text;
    EXPECT_EQ(uri->vhost, text);
    EXPECT_EQ(uri->option("keyfile"), "/" + text);
  }
}

TEST(LenientUri, AnAddressMayHaveAZone) {
  const auto uri = parse_uri("amqp://[fe80::1%eth0]:5673");
  ASSERT_TRUE(uri);
  EXPECT_EQ(uri->host, "fe80::1%eth0");
  EXPECT_EQ(uri->port, 5673);
}

TEST(LenientUri, TheFormsThatRabbitMqRunsAreRead) {
  const auto uri = parse_uri(
      "amqp://@h?heartbeat=+5&depth=x&&password=50%off&keyfile=a%20b&"
      "auth_mechanism=plain&auth_mechanism=external");
  ASSERT_TRUE(uri);
  EXPECT_FALSE(uri->user);
  EXPECT_EQ(uri->number("heartbeat", 10, 100), 5U);
  EXPECT_EQ(uri->option("password"), "50%off");
  EXPECT_EQ(uri->option("keyfile"), "a b");
  EXPECT_EQ(uri->option("auth_mechanism"), "plain");
  EXPECT_TRUE(parse_uri("amqp://?heartbeat=x"));
}

}  // namespace
}  // namespace warren::shovel
