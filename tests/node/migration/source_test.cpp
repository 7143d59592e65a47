#include "node/migration/steps/source.h"

#include <gmock/gmock.h>

#include <boost/json/parse.hpp>

namespace warren::migration {
namespace {

using ::testing::ElementsAre;

Result<Source> source_at(const std::string& address) {
  return source_of({{"addresses", to_json_array({address})}, {"username", "admin"}});
}

Result<Source> with_listeners(const char* address, const char* ports, Findings& findings) {
  constexpr const char* kOverview = R"({"node": "rabbit@a", "listeners": [
      {"node": "rabbit@b", "protocol": "amqp", "port": 5673},
      {"node": "rabbit@a", "protocol": "amqp", "port": 5672},
      {"node": "rabbit@a", "protocol": "amqp/ssl", "port": 5671},
      {"node": "rabbit@a", "protocol": "mqtt", "port": 1883}]})";
  Estate estate;
  estate.overview = json::parse(kOverview).as_object();
  Source source = source_at(address).value();
  if (const auto added = add_listeners(source, estate, ports, findings); !added)
    return added.error();
  return source;
}

TEST(Source, AnAddressMayBeBareOrCopiedFromABrowser) {
  for (const auto& [given, used] :
       std::map<std::string, std::string>{{"old", "http://old:15672"},
                                          {"https://old/mq/api/", "https://old:443/mq"},
                                          {"http://[::1]:8080/#/queues", "http://[::1]:8080"}})
    EXPECT_THAT(source_at(given).value().addresses.at("http"), ElementsAre(used));
}

TEST(Source, ABadAddressIsRefusedWithoutBeingQuoted) {
  for (const char* given :
       {"amqp://old", "http://", "old:70000", "old:1x", "http://u:secret@old"}) {
    const auto source = source_at(given);
    ASSERT_FALSE(source) << given;
    EXPECT_EQ(source.error().text.find("secret"), std::string::npos);
  }
}

TEST(Source, OtherNodesAreReachedByTheirNamesUnlessPortsAreMapped) {
  Findings findings;
  EXPECT_THAT(with_listeners("old", "", findings)->addresses.at("amqp"),
              ElementsAre("amqp://old:5672", "amqp://b:5673"));
  EXPECT_THAT(with_listeners("old", "amqp=7000", findings)->addresses.at("amqp"),
              ElementsAre("amqp://old:7000"));
  for (const char* ports : {"amqp", "amqp=0", "http=1", "stomp=1"})
    EXPECT_FALSE(with_listeners("old", ports, findings)) << ports;
}

TEST(Source, HttpsChoosesTlsAndNamesTheProtocolsWithoutIt) {
  Findings findings;
  EXPECT_THAT(with_listeners("https://old", "", findings)->addresses.at("amqp"),
              ElementsAre("amqps://old:5671"));
  EXPECT_THAT(findings.differences.all(), ElementsAre(::testing::HasSubstr("mqtt without TLS")));
}

}  // namespace
}  // namespace warren::migration
