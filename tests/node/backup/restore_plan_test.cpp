#include "node/backup/restore_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/plumbing/json_reader.h"
#include "node/backup/json_fields.h"
#include "node/backup/selection.h"

namespace warren::backup {
namespace {

using testing::ElementsAre;

BackupSummary shop_backup() {
  BackupSummary summary;
  summary.definitions = parse_object(R"({
    "users": [{"name": "ann"}, {"name": "bob"}],
    "vhosts": [{"name": "shop"}, {"name": "other"}],
    "permissions": [{"user": "ann", "vhost": "shop"}, {"user": "bob", "vhost": "other"}],
    "parameters": [{"vhost": "shop", "component": "shovel", "name": "out"}],
    "global_parameters": [{"name": "global"}],
    "policies": [{"vhost": "shop", "name": "limit"}],
    "queues": [{"vhost": "shop", "name": "orders"}, {"vhost": "shop", "name": "orders.dead"}],
    "exchanges": [{"vhost": "shop", "name": "in"}, {"vhost": "shop", "name": "unused"}],
    "bindings": [{"vhost": "shop", "source": "in", "destination": "orders", "destination_type": "queue"}]})");
  summary.queues = {
      {{{"shop", "orders"}}},
      {{{"shop", "orders.dead"}}},
      {{{"other", "late"}, "classic", parse_object(R"({"vhost":"other","name":"late"})")}}};
  return summary;
}

/// Each object of the plan's definitions as "list vhost/name".
std::vector<std::string> planned(const RestoreRequest& request, std::string_view live) {
  const RestorePlan plan = plan_restore(shop_backup(), request, parse_object(live)).value();
  std::vector<std::string> objects;
  for (const auto& list : plan.definitions.as_object())
    for (const json::value& item : list.value().as_array())
      objects.push_back(std::string(list.key()) + " " + text_field(item, "vhost") + "/" +
                        text_field(item, "name"));
  if (!plan.shovels.empty()) objects.emplace_back("then shovels");
  return objects;
}

constexpr std::string_view kLiveShop =
    R"({"users": [{"name": "ann"}], "vhosts": [{"name": "shop"}]})";

TEST(RestorePlan, ACompleteRestoreHasEverythingAndShovelsLast) {
  EXPECT_THAT(planned({}, kLiveShop),
              testing::IsSupersetOf({"users /ann", "global_parameters /global", "queues other/late",
                                     "policies shop/limit", "then shovels"}));
  EXPECT_THAT(planned({}, kLiveShop), testing::Not(testing::Contains("parameters shop/out")));
}

TEST(RestorePlan, FederationStartsAfterTheMessagesAreLoaded) {
  BackupSummary backup = shop_backup();
  const json::value upstream =
      parse_object(R"({"vhost": "shop", "component": "federation-upstream", "name": "origin"})");
  backup.definitions.at("parameters").as_array().emplace_back(upstream);
  const RestorePlan plan = plan_restore(backup, {}, parse_object(kLiveShop)).value();
  EXPECT_EQ(plan.shovels.back(), upstream);
  EXPECT_TRUE(array_in(plan.definitions, "parameters").empty());
}

TEST(RestorePlan, OneQueueChangesNothingElseInALiveVhost) {
  EXPECT_THAT(planned({.queue = "orders"}, kLiveShop),
              ElementsAre("queues shop/orders", "exchanges shop/in", "bindings shop/"));
  EXPECT_THAT(planned({.queue = "orders", .new_name = "beside"}, kLiveShop),
              ElementsAre("queues shop/beside"));
  EXPECT_THAT(planned({.queue = "dead$"}, kLiveShop), ElementsAre("queues shop/orders.dead"));
}

TEST(RestorePlan, ANewVhostGetsThePermissionsAndPoliciesButNoShovels) {
  EXPECT_THAT(planned({.vhost = "shop", .new_vhost = "copy"}, kLiveShop),
              ElementsAre("vhosts /copy", "permissions copy/", "policies copy/limit",
                          "queues copy/orders", "queues copy/orders.dead", "exchanges copy/in",
                          "exchanges copy/unused", "bindings copy/"));
}

TEST(RestorePlan, ABackupOfOneQueueHasNoUsersAndNoOtherVhostsAndStillRestores) {
  BackupSummary backup = shop_backup();
  backup.header.queue_pattern = "^orders$|^late$";
  backup.queues.erase(backup.queues.begin() + 1);
  const Selection selection = Selection::make({}, backup.header.queue_pattern).value();
  ASSERT_TRUE(selection.narrow_for_backup(backup.definitions, {}));
  for (const char* list : {"users", "permissions", "parameters", "global_parameters"})
    EXPECT_TRUE(array_in(backup.definitions, list).empty()) << list;
  EXPECT_EQ(array_in(backup.definitions, "vhosts").size(), 1U);

  // The queue "late" was declared in the other vhost while the backup ran.
  const RestorePlan plan = plan_restore(backup, {}, parse_object("{}")).value();
  for (const auto& [list, count] :
       {std::pair{"vhosts", 2U}, {"queues", 2U}, {"policies", 1U}, {"bindings", 1U}})
    EXPECT_EQ(array_in(plan.definitions, list).size(), count) << list;
}

TEST(RestorePlan, ASelectionThatDoesNotFitIsRefused) {
  const auto refusal = [](const RestoreRequest& request) {
    return plan_restore(shop_backup(), request, nullptr).error().text;
  };
  EXPECT_THAT(refusal({.vhost = "none"}), testing::HasSubstr("no vhost 'none'"));
  EXPECT_THAT(refusal({.queue = "none"}), testing::HasSubstr("no queue"));
  EXPECT_THAT(refusal({.queue = "^ord", .new_name = "x"}), testing::HasSubstr("2 are selected"));
  EXPECT_THAT(refusal({.new_vhost = "x"}), testing::HasSubstr("2 are selected"));
  EXPECT_THAT(refusal({.queue = "orders", .new_name = ""}), testing::HasSubstr("1 to 255"));
}

}  // namespace
}  // namespace warren::backup
