// The comparison of a standby's nodes with those of its primary.

#include "node/standby/link/fitness.h"

#include <gmock/gmock.h>

namespace warren::standby {
namespace {

json::object disc_node(const std::vector<std::string>& listeners, std::uint64_t stored_mib = 0,
                       std::uint64_t free_mib = 1000) {
  return {{"name", "rabbit@n"},
          {"plugins", json::array()},
          {"listeners", to_json_array(listeners)},
          {"stored_bytes", stored_mib << 20},
          {"free_bytes", free_mib << 20}};
}

json::object compare_nodes(const std::vector<json::object>& own,
                           const std::vector<json::object>& primary) {
  return fitness_report({.primary_level = metadata::CompatLevel::v3_10,
                         .own = cluster_profile(json::array(own.begin(), own.end())),
                         .primary = cluster_profile(json::array(primary.begin(), primary.end())),
                         .has_complete_copy = true});
}

void expect_unfit(const json::object& report, const char* reason) {
  EXPECT_EQ(report.at("fit"), false);
  EXPECT_THAT(texts_in(report, "problems"), testing::ElementsAre(testing::HasSubstr(reason)));
}

TEST(StandbyFitness, AListenerOfAllThePrimarysNodesIsNeededOnAllNodes) {
  const json::object plain = disc_node({"amqp"}), tls = disc_node({"amqp", "amqp/ssl"});
  EXPECT_EQ(compare_nodes({tls, plain}, {plain, tls}).at("fit"), true);
  expect_unfit(compare_nodes({plain}, {plain, tls}), "listener amqp/ssl");
  expect_unfit(compare_nodes({tls, plain}, {tls}), "some nodes");
}

TEST(StandbyFitness, EachDiscNodeNeedsRoomForItsShareOfThePrimarysData) {
  const std::vector<json::object> primary(6, disc_node({}, 500));
  EXPECT_EQ(compare_nodes({disc_node({}, 900, 100)}, primary).at("fit"), true);
  expect_unfit(compare_nodes({disc_node({}), disc_node({}, 900, 99)}, primary), "about 1000 MiB");
}

TEST(StandbyFitness, ASilentNodeOrAnOlderPrimaryLeavesTheAnswerOpen) {
  const json::object silent{{"name", "rabbit@silent"}};
  EXPECT_TRUE(compare_nodes({disc_node({}), silent}, {disc_node({})}).at("fit").is_null());
  EXPECT_TRUE(fitness_report({.has_complete_copy = true}).at("fit").is_null());
  expect_unfit(fitness_report({}), "no complete copy");
}

}  // namespace
}  // namespace warren::standby
