// A queue obeys the arguments for message groups unless an earlier release has stored it.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cluster/metadata/equivalence.h"
#include "node/broker/definitions/definitions.h"
#include "node/broker/policies/group_conflicts.h"

namespace warren::broker {
namespace {

class GroupArguments : public testing::Test {
 protected:
  /// Imports into an empty cluster, through the stored form of each command. Returns the refusal.
  std::string import_anew(const std::string& document) {
    catalogue_ = metadata::Catalogue();
    metadata::PutVhost vhost;
    vhost.def.name = "/";
    EXPECT_TRUE(catalogue_.apply(vhost));
    const auto commands = import_definitions(document, catalogue_, options_);
    if (!commands) return commands.error().text;
    for (const metadata::Command& command : *commands)
      EXPECT_TRUE(catalogue_.apply(*metadata::decode_command(metadata::encode_command(command))));
    return "";
  }
  static std::string export_of(const std::string& release, const std::string& arguments) {
    return R"({"product_name": "Warren", "product_version": ")" + release +
           R"(", "queues": [{"vhost": "/", "name": "q", "arguments": {)" + arguments + "}}]}";
  }
  const metadata::QueueDef& imported() const { return *catalogue_.find_queue("/", "q"); }
  bool has_groups() const { return effective_settings(imported(), {}).grouping.has_value(); }

  const std::string by_key_{R"("x-group-by": "routing-key")"};
  metadata::Catalogue catalogue_;
  ImportOptions options_;
};

TEST_F(GroupArguments, of_an_earlier_release_stay_without_effect_through_an_export) {
  for (const std::string& arguments : std::vector<std::string>{
           by_key_, R"("x-group-by": 5)", R"("x-group-window": "wide")",
           by_key_ + R"(, "x-requeue-to": "back")", by_key_ + R"(, "x-queue-type": "stream")"}) {
    SCOPED_TRACE(arguments);
    EXPECT_EQ(import_anew(export_of("0.6.0", arguments)).empty(), arguments == by_key_);
    ASSERT_EQ(import_anew(export_of("0.5.0", arguments)), "");
    ASSERT_EQ(import_anew(export_definitions(catalogue_, {})), "");
    EXPECT_FALSE(has_groups());
    EXPECT_TRUE(check_auto_ack(imported(), {}));
    metadata::QueueDef redeclared = imported();
    redeclared.arguments.set("x-group-by", "another");
    EXPECT_FALSE(find_inequivalence(imported(), redeclared));
  }
}

TEST_F(GroupArguments, of_an_earlier_release_yield_to_a_policy) {
  options_.left_out = std::make_shared<std::vector<std::string>>();
  ASSERT_EQ(import_anew(export_of("0.5.0", by_key_ + R"(, "x-group-window": 9)")), "");
  EXPECT_THAT(*options_.left_out, testing::ElementsAre(testing::HasSubstr("ignores x-group-by")));
  metadata::PolicyDef policy;
  policy.definition = R"({"group-by": "group-id"})";
  EXPECT_EQ(effective_settings(imported(), &policy, nullptr).grouping,
            (Grouping{{GroupBy::Part::group_id}, 1}));
}

TEST_F(GroupArguments, keep_their_meaning_in_the_export_of_one_virtual_host) {
  ASSERT_EQ(import_anew(export_of("0.10.0", by_key_)), "");
  options_.vhost = "/";
  ASSERT_EQ(import_anew(export_definitions(catalogue_, {}, "/")), "");
  EXPECT_TRUE(has_groups());
  ASSERT_EQ(import_anew(R"({"rabbit_version": "3.10.8", "queues": [{"name": "q", "arguments": {)" +
                        by_key_ + "}}]}"),
            "");
  EXPECT_FALSE(has_groups());
}

}  // namespace
}  // namespace warren::broker
