// The comparison of the settings that must be equal on all nodes.

#include "node/runtime/shared_settings.h"

#include <gtest/gtest.h>

namespace warren::server {
namespace {

config::Config config_with(const SettingValues& lines) {
  config::Config made;
  for (const auto& [key, text] : lines) EXPECT_TRUE(made.set(key, text, {})) << key;
  return made;
}

SettingValues compared(const SettingValues& lines) {
  return shared_settings(config_with(lines), "salt");
}

TEST(SharedSettings, SpellingAndTheSettingsOfOneNodeMakeNoDifference) {
  EXPECT_EQ(
      compared({{"warren.lease", "2s"}, {"queue_types.stream.enabled", "off"}}),
      compared(
          {{"warren.lease", "2000"}, {"queue_types.stream.enabled", "false"}, {"heartbeat", "7"}}));
}

TEST(SharedSettings, EachKindOfValueMakesADifference) {
  for (const auto& line : SettingValues{{"cluster_name", "a"},
                                        {"cluster_tags.region", "a"},
                                        {"default_users.a.password", "b"},
                                        {"shovel.topology.predeclared", "true"},
                                        {"vhost_max", "3"},
                                        {"warren.confirm_after", "leader"}})
    EXPECT_NE(compared({line}), compared({})) << line.first;
}

}  // namespace
}  // namespace warren::server
