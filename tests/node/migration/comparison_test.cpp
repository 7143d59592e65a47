#include "node/migration/definitions/comparison.h"

#include <gmock/gmock.h>

#include <boost/json/parse.hpp>

namespace warren::migration {
namespace {

using ::testing::ElementsAre;

json::object document(const char* text) { return json::parse(text).as_object(); }
auto is_named(const char* identity) { return ::testing::Field(&Definition::identity, identity); }

TEST(Comparison, DifferentSpellingsOfOneDefinitionAreEqual) {
  const Comparison result = compare_definitions(
      document(R"({"queues": [{"name": "q", "arguments": {"a": 1, "b": 2}}],
                   "bindings": [{"source": "x", "destination": "q", "arguments": []}]})"),
      document(
          R"({"queues": [{"name": "q", "arguments": {"b": 2, "x-queue-type": "classic", "a": 1}}],
                   "bindings": [{"source": "x", "destination": "q", "arguments": {}}]})"));
  EXPECT_EQ(result.on_both.size(), 2U);
  EXPECT_TRUE(result.differing.empty());
}

TEST(Comparison, MissingAndChangedObjectsAreNamed) {
  const Comparison result = compare_definitions(
      document(
          R"({"queues": [{"vhost": "a", "name": "q"}], "users": [{"name": "u", "password_hash": "1"}]})"),
      document(
          R"({"queues": [{"vhost": "b", "name": "q"}], "users": [{"name": "u", "password_hash": "2"}]})"));
  EXPECT_THAT(result.only_old, ElementsAre(is_named("queue 'q' in vhost 'a'")));
  EXPECT_THAT(result.only_here, ElementsAre(is_named("queue 'q' in vhost 'b'")));
  EXPECT_THAT(result.differing, ElementsAre(is_named("user 'u'")));
}

TEST(Comparison, OwnPredeclaredAndLocalObjectsDoNotMove) {
  const json::object all = document(R"({
      "users": [{"name": "warren.migration.1"}], "permissions": [{"user": "warren.migration.1"}],
      "exchanges": [{"name": "amq.topic"}], "queues": [{"name": "mqtt-subscription-aqos1"}],
      "bindings": [{"source": "warren.migration.x", "destination": "q"}],
      "global_parameters": [{"name": "internal_cluster_id"}, {"name": "cluster_name"}]})");
  EXPECT_THAT(movable_definitions(all), ElementsAre(is_named("global parameter 'cluster_name'")));
}

TEST(Comparison, TheNameOfAFederatedClusterDoesNotMove) {
  const json::object all = document(R"({"global_parameters": [{"name": "cluster_name"}],
      "parameters": [{"component": "federation-upstream", "name": "up"}]})");
  EXPECT_THAT(movable_definitions(all), ElementsAre(::testing::Truly(is_bridge)));
}

TEST(Comparison, AHashedHeaderGetsTheAlgorithmOfTheOldBroker) {
  Estate estate;
  estate.definitions = document(R"({"rabbit_version": "3.10.8", "exchanges": [
      {"vhost": "/", "name": "x", "type": "x-consistent-hash", "arguments": {"hash-header": "h"}}]})");
  json::object here =
      document(import_text(movable_definitions(estate.definitions), estate).c_str());
  EXPECT_EQ(here.at("exchanges").at(0).at("hash_algorithm"), "rabbitmq-3.10");
  EXPECT_TRUE(exchanges_that_hash_otherwise(here, estate).empty());
  here.at("exchanges").at(0).at("hash_algorithm") = "rabbitmq";
  EXPECT_EQ(exchanges_that_hash_otherwise(here, estate).size(), 1U);
}

TEST(Comparison, AnImportedQueueGetsItsActualTypeAndTheOldBrokersLevel) {
  Estate estate;
  estate.definitions = document(R"({"rabbit_version": "4.2.5", "rabbitmq_version": "4.2.5",
                                    "queues": [{"vhost": "/", "name": "q"}]})");
  estate.queues[{"/", "q"}].type = "quorum";
  const json::value imported =
      json::parse(import_text(movable_definitions(estate.definitions), estate));
  EXPECT_EQ(imported.at("queues").at(0).at("type"), "quorum");
  EXPECT_EQ(imported.at("queues").at(0).at("compat_level"), "4.2");
}

}  // namespace
}  // namespace warren::migration
