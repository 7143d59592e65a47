// The policies that give classic queues a delivery limit, and those that must not.

#include "node/broker/policies/classic_delivery_limit.h"

#include <gtest/gtest.h>

#include "node/broker/definitions/definitions.h"

namespace warren::broker {
namespace {

class ClassicDeliveryLimitTest : public testing::Test {
 protected:
  ClassicDeliveryLimitTest() {
    metadata::PutVhost put;
    put.def.name = "/";
    EXPECT_TRUE(catalogue_.apply(put));
  }
  void enable_flag() {
    const metadata::PutCluster put{{std::string(16, 'c'), "cluster", {"fair_delivery_limit"}}};
    ASSERT_TRUE(catalogue_.apply(put));
  }
  bool is_marked() const {
    return catalogue_.find_vhost("/")->policies.at("p").limits_classic_queues;
  }
  bool set_policy(const char* definition) {
    metadata::PolicyDef policy{"/", "p", ".*", "all", definition};
    mark_classic_limit(policy, catalogue_);
    EXPECT_TRUE(catalogue_.apply(metadata::PutPolicy{policy}));
    return is_marked();
  }
  bool import_anew(const std::string& text) {
    (void)catalogue_.apply(metadata::DeletePolicy{"/", "p", false});
    const auto commands = import_definitions(text, catalogue_, {});
    for (const metadata::Command& command : *commands) EXPECT_TRUE(catalogue_.apply(command));
    return is_marked();
  }

  metadata::Catalogue catalogue_;
};

TEST_F(ClassicDeliveryLimitTest, AnEarlierPolicySparesClassicQueuesUntilItIsChanged) {
  EXPECT_FALSE(set_policy(R"({"delivery-limit":3,"max-length":9})"));
  enable_flag();
  EXPECT_FALSE(set_policy(R"({"max-length":9,"delivery-limit":3})"));
  EXPECT_TRUE(set_policy(R"({"delivery-limit":4})"));
  EXPECT_TRUE(set_policy(R"({"delivery-limit":4})"));
}

TEST_F(ClassicDeliveryLimitTest, AnExportKeepsTheMeaningThatItsPoliciesHad) {
  enable_flag();
  const std::string policies =
      R"("policies":[{"vhost":"/","name":"p","pattern":".*","definition":{"delivery-limit":3}}]})";
  EXPECT_FALSE(import_anew(R"({"rabbit_version":"3.10.8",)" + policies));
  EXPECT_FALSE(import_anew(export_definitions(catalogue_, {})));
  EXPECT_FALSE(import_anew(R"({"limits_classic_queues":false,)" + policies));
  EXPECT_TRUE(import_anew("{" + policies));
  EXPECT_TRUE(import_anew(export_definitions(catalogue_, {})));
}

TEST_F(ClassicDeliveryLimitTest, TheArgumentWaitsForTheFeatureFlag) {
  metadata::QueueDef queue;
  queue.arguments.set("x-delivery-limit", std::int32_t{3});
  EXPECT_FALSE(check_classic_limit(queue, catalogue_));
  enable_flag();
  EXPECT_TRUE(check_classic_limit(queue, catalogue_));
}

}  // namespace
}  // namespace warren::broker
