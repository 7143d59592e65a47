// The compatibility level of imported definitions.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/broker/definitions/definitions.h"

namespace warren::broker {
namespace {

using metadata::CompatLevel;

class LevelOfAnImport : public testing::Test {
 protected:
  LevelOfAnImport() {
    run(metadata::PutCluster{{std::string(16, 'c'), "own", {"compat_level", "compat_level_4_3"}}});
    metadata::PutVhost vhost;
    vhost.def.name = "/";
    run(vhost);
  }
  void run(const metadata::Command& command) { ASSERT_TRUE(catalogue_.apply(command)); }
  void choose(CompatLevel level) {
    metadata::PutCluster put;
    put.def.choose_level(level);
    run(put);
  }
  /// Imports one queue, and returns the warnings.
  std::string import(const std::string& head, const std::string& queue) {
    options_.left_out = std::make_shared<std::vector<std::string>>();
    const auto commands = import_definitions(
        "{" + head + R"(, "queues": [{"vhost": "/", "name": ")" + queue + R"("}]})", catalogue_,
        options_);
    for (const metadata::Command& command : commands.value()) run(command);
    return options_.left_out->empty() ? "" : options_.left_out->front();
  }
  CompatLevel of_cluster() const { return catalogue_.cluster().level; }
  CompatLevel of_queue(const char* name) const { return catalogue_.find_queue("/", name)->level; }

  metadata::Catalogue catalogue_;
  ImportOptions options_;
  const std::string rabbitmq4_{R"("rabbitmq_version": "4.1.0")"};
};

TEST_F(LevelOfAnImport, AnEmptyClusterTakesTheLevel43) {
  import(R"("rabbitmq_version": "4.10.1")", "q");
  EXPECT_EQ(of_cluster(), CompatLevel::v4_3);
  EXPECT_EQ(of_queue("q"), CompatLevel::v4_3);
  EXPECT_THAT(import(rabbitmq4_, "later"), testing::HasSubstr("count returns in another way"));
}

TEST_F(LevelOfAnImport, AnEmptyClusterTakesTheLevelOfTheDocument) {
  EXPECT_THAT(import(rabbitmq4_, "q"), testing::HasSubstr("takes the compatibility level 4.2"));
  EXPECT_EQ(of_cluster(), CompatLevel::v4_2);
  EXPECT_EQ(of_queue("q"), CompatLevel::v4_2);
  EXPECT_EQ(catalogue_.cluster().name, "own");
  EXPECT_EQ(import(rabbitmq4_, "next"), "");
}

TEST_F(LevelOfAnImport, AClusterWithQueuesKeepsItsLevelAndWarns) {
  EXPECT_EQ(import(R"("rabbit_version": "unknown")", "first"), "");
  EXPECT_THAT(import(rabbitmq4_, "q"), testing::HasSubstr("set_compat_level 4.2"));
  EXPECT_EQ(of_cluster(), CompatLevel::v3_10);
}

TEST_F(LevelOfAnImport, AChosenLevelStays) {
  choose(CompatLevel::v3_10);
  EXPECT_THAT(import(rabbitmq4_, "q"), testing::HasSubstr("this cluster has the level 3.10"));
  EXPECT_EQ(of_cluster(), CompatLevel::v3_10);
}

TEST_F(LevelOfAnImport, AnImportIntoOneVhostChangesNoLevel) {
  options_.vhost = "/";
  EXPECT_NE(import(rabbitmq4_, "q"), "");
  EXPECT_EQ(of_cluster(), CompatLevel::v3_10);
}

TEST_F(LevelOfAnImport, ExportedQueuesOfTheOlderLevelGetNoDeliveryLimit) {
  choose(CompatLevel::v4_2);
  EXPECT_NE(import(R"("rabbit_version": "3.10.8", "product_name": "Warren")", "ours"), "");
  EXPECT_NE(import(R"("rabbit_version": "3.13.0", "product_name": "RabbitMQ")", "theirs"), "");
  EXPECT_EQ(of_queue("ours"), CompatLevel::v3_10);
  EXPECT_EQ(of_queue("theirs"), CompatLevel::v4_2);
}

}  // namespace
}  // namespace warren::broker
