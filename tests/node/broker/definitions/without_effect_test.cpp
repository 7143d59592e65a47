// Each policy and parameter that is stored without effect gets a warning.

#include "node/broker/definitions/without_effect.h"

#include <gtest/gtest.h>

namespace warren::broker {
namespace {

metadata::Command policy(std::string definition, std::string apply_to = "all") {
  metadata::PutPolicy put;
  put.def.apply_to = std::move(apply_to);
  put.def.vhost = "/";
  put.def.name = "p";
  put.def.definition = std::move(definition);
  return put;
}

metadata::Command parameter(std::string component) {
  return metadata::PutParameter{{"/", std::move(component), "mine", "{}"}};
}

using Lines = std::vector<std::string>;

TEST(WithoutEffect, NamesTheKeysOfAPolicyThatDoNothing) {
  const std::vector<metadata::Command> commands{
      policy(R"({"max-length":5})"),
      policy(R"({"max-length":5,"federation-upstream":"up"})"),
      policy(R"({"max-length":5,"consumer-disconnected-timeout":1000})"),
      policy(R"({"max-length":5,"delayed-retry-min":1000})"),
      policy(R"({"x-message-deduplication":true})", "exchanges"),
  };
  EXPECT_EQ(without_effect(commands),
            Lines{"policy 'p': x-message-deduplication has no effect in this release"});
}

TEST(WithoutEffect, SaysWhatAWeakerConfirmMeans) {
  const std::vector<metadata::Command> commands{policy(R"({"confirm-after":"all-disc"})"),
                                                policy(R"({"confirm-after":"majority-disc"})"),
                                                policy(R"({"confirm-after":"leader"})")};
  EXPECT_EQ(without_effect(commands),
            Lines{"policy 'p': confirm-after 'leader' means majority-disc: a message is confirmed "
                  "when a majority of the copies has it on disc"});
}

TEST(WithoutEffect, NamesUpstreamsAndShovelsThatCannotRun) {
  const std::vector<metadata::Command> commands{parameter("shovel"), parameter("mqtt"),
                                                parameter("federation-upstream")};
  EXPECT_EQ(without_effect(commands),
            (Lines{"shovel 'mine' cannot run: Must specify 'src-exchange' or 'src-queue'; Key "
                   "\"dest-uri\" not found in mine; Key \"src-uri\" not found in mine",
                   "federation-upstream 'mine' cannot be used: Key \"uri\" not found in mine"}));
}

TEST(WithoutEffect, OfManyItCountsTheRest) {
  const std::vector<metadata::Command> commands(25, parameter("shovel"));
  const auto lines = without_effect(commands);
  ASSERT_EQ(lines.size(), 21U);
  EXPECT_EQ(lines.back(), "5 more policies and parameters have no effect");
}

}  // namespace
}  // namespace warren::broker
