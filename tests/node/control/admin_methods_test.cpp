#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "node/control/admin.h"
#include "node/control/audited_call.h"

namespace warren::server {
namespace {

TEST(AdminMethods, ListsOfObjectsOnSingleNodesAreClusterWide) {
  std::vector<std::string> names;
  for (const auto& [name, method] : admin_methods())
    if (method.merge != nullptr) names.push_back(name);
  EXPECT_THAT(names, testing::IsSupersetOf({"list_channels", "list_connections", "list_consumers",
                                            "list_exchange_counts", "list_nodes",
                                            "list_queue_ranks", "list_queues", "list_shovels"}));
}

TEST(AdminMethods, ListsAndChecksAreNotAuditedAndDoNotWaitForTheCatalogue) {
  for (const auto& [name, method] : admin_methods()) {
    if (!name.starts_with("list_") && !name.starts_with("check_") && method.merge == nullptr)
      continue;
    EXPECT_FALSE(call_line(name, {})) << name;
    EXPECT_NE(method.awaits, Awaits::catalogue) << name;
  }
}

TEST(AdminMethods, ChangesAndUnknownMethodsAreAudited) {
  for (const char* name : {"add_user", "purge_queue", "stop_app", "no_such_method"})
    EXPECT_TRUE(call_line(name, {{"dry_run", true}})) << name;
}

TEST(AdminMethods, ADryRunIsNotAudited) {
  for (const char* name : {"import_definitions", "force_recover", "repair_queue"}) {
    EXPECT_TRUE(call_line(name, {})) << name;
    EXPECT_FALSE(call_line(name, {{"dry_run", true}})) << name;
  }
}

TEST(AdminMethods, TheAuditLineOfAnApplySaysItsScopeAndItsForce) {
  const auto line =
      call_line("apply_definitions",
                {{"vhosts", boost::json::array{"a", "b"}}, {"prune", true}, {"force", true}});
  EXPECT_THAT(line->text({}), testing::HasSubstr("vhosts=a,b prune=true force=true"));
}

}  // namespace
}  // namespace warren::server
