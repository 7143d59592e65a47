// Log entries from before a cluster had enabled its feature flags are applied as they were then.

#include "cluster/metadata/former_rules.h"

#include "tests/cluster/metadata/support.h"

namespace warren::metadata {
namespace {

TEST(FormerRulesTest, ALaterArgumentIsComparedOnlyInEntriesBehindItsFlag) {
  for (const auto& [argument, flag] :
       {std::pair("x-replicas", "compared_replicas"), std::pair("x-group-by", "message_groups"),
        std::pair("x-group-window", "message_groups")}) {
    Catalogue catalogue;
    ASSERT_TRUE(catalogue.apply(PutCluster{{std::string(16, 'c'), "east"}}));
    ASSERT_TRUE(catalogue.apply(PutVhost{{.name = "/"}}));
    QueueDef def = queue("q");
    ASSERT_TRUE(catalogue.apply(DeclareQueue{def}));
    def.arguments.set(argument, std::int32_t{3});
    EXPECT_TRUE(catalogue.apply(DeclareQueue{def})) << argument;
    ASSERT_TRUE(catalogue.apply(PutCluster{{"", "", {flag}}}));
    EXPECT_FALSE(catalogue.apply(DeclareQueue{def})) << argument;
  }
}

TEST(FormerRulesTest, ALevelIsTakenOnlyInEntriesBehindItsFlag) {
  Catalogue catalogue;
  const auto takes = [&catalogue](CompatLevel level) {
    PutCluster put;
    put.def.choose_level(level);
    return catalogue.apply(put).has_value();
  };
  ASSERT_TRUE(catalogue.apply(PutCluster{{std::string(16, 'c'), "east"}}));
  EXPECT_FALSE(takes(CompatLevel::v3_10));
  ASSERT_TRUE(catalogue.apply(PutCluster{{"", "", {"compat_level"}}}));
  EXPECT_TRUE(takes(CompatLevel::v4_2));
  EXPECT_FALSE(takes(CompatLevel::v4_3));
  ASSERT_TRUE(catalogue.apply(PutCluster{{"", "", {"compat_level_4_3"}}}));
  EXPECT_TRUE(takes(CompatLevel::v4_3));
}

}  // namespace
}  // namespace warren::metadata
