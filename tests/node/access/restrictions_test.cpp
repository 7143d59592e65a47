// Operations that the settings deny every user.

#include "node/access/restrictions.h"

#include <gtest/gtest.h>

#include "node/access/access.h"
#include "tests/node/access/login_now.h"

namespace warren::access {
namespace {

class RestrictionsTest : public ::testing::Test {
 protected:
  RestrictionsTest() { EXPECT_TRUE(catalogue.apply(vhost("/"))); }

  static metadata::PutVhost vhost(const std::string& name) {
    metadata::PutVhost put;
    put.def.name = name;
    return put;
  }
  static metadata::DeclareQueue queue(bool durable, bool exclusive) {
    metadata::DeclareQueue declare;
    declare.def.vhost = "/";
    declare.def.name = "q";
    declare.def.durable = durable;
    declare.def.exclusive = exclusive;
    return declare;
  }
  static metadata::PutPolicy policy(const std::string& definition) {
    return {{"/", "p", "", "all", definition, 0, false}};
  }
  bool allows(const metadata::Command& command) {
    return restrictions.check({&command, 1}, catalogue).has_value();
  }

  metadata::Catalogue catalogue;
  Restrictions restrictions;
};

TEST_F(RestrictionsTest, a_denied_transient_queue_is_refused_unless_it_exists) {
  EXPECT_TRUE(allows(queue(false, false)));
  restrictions.denied_features = {"transient_nonexcl_queues"};
  EXPECT_FALSE(allows(queue(false, false)));
  EXPECT_TRUE(allows(queue(true, false)));
  EXPECT_TRUE(allows(queue(false, true)));
  EXPECT_FALSE(is_feature_used("transient_nonexcl_queues", catalogue));
  ASSERT_TRUE(catalogue.apply(queue(false, false)));
  EXPECT_TRUE(allows(queue(false, false)));
  EXPECT_TRUE(is_feature_used("transient_nonexcl_queues", catalogue));
}

TEST_F(RestrictionsTest, DeniedKeysOfPoliciesAndArgumentsAreRefused) {
  restrictions.denied_features = {"classic_queue_mirroring", "queue_master_locator"};
  EXPECT_FALSE(allows(policy(R"({"ha-mode":"all"})")));
  EXPECT_FALSE(allows(policy(R"({"queue-master-locator":"random"})")));
  EXPECT_TRUE(allows(policy(R"({"dead-letter-exchange":"ha-mode"})")));
  auto declare = queue(true, false);
  declare.def.arguments.set("x-queue-master-locator", FieldValue("random"));
  EXPECT_FALSE(allows(declare));
}

TEST_F(RestrictionsTest, ADisabledQueueTypeIsRefused) {
  restrictions.disabled_queue_types = {"quorum"};
  auto declare = queue(true, false);
  EXPECT_TRUE(allows(declare));
  declare.def.type = metadata::QueueType::quorum;
  EXPECT_FALSE(allows(declare));
}

TEST_F(RestrictionsTest, AParameterAtTheLimitMayBeChangedButNotAdded) {
  restrictions.parameter_limits = {{"shovel", 1}};
  const metadata::PutParameter first{{"/", "shovel", "a", "{}"}};
  EXPECT_TRUE(allows(first));
  ASSERT_TRUE(catalogue.apply(first));
  EXPECT_TRUE(allows(first));
  EXPECT_FALSE(allows(metadata::PutParameter{{"/", "shovel", "b", "{}"}}));
}

TEST_F(RestrictionsTest, OnlyNewVhostsGetDefaultLimits) {
  restrictions.default_vhost_limits = {{"^dev", {{"max-queues", 1}}}, {".*", {{"max-queues", 2}}}};
  std::vector<metadata::Command> commands{vhost("dev1"), vhost("other"), vhost("/")};
  Patterns patterns;
  restrictions.add_default_limits(commands, catalogue, patterns);
  const auto limit = [&](std::size_t at) {
    return limit_of(std::get<metadata::PutVhost>(commands[at]).def.limits, "max-queues");
  };
  EXPECT_EQ(limit(0), 1U);
  EXPECT_EQ(limit(1), 2U);
  EXPECT_EQ(limit(2), std::nullopt);
}

TEST_F(RestrictionsTest, the_password_of_anonymous_logins_is_checked_if_it_is_set) {
  metadata::PutUser put;
  put.def.name = "nobody";
  put.def.hashing_algorithm = "rabbit_password_hashing_sha256";
  ASSERT_TRUE(catalogue.apply(put));
  const SaslClaim claim{"nobody", std::nullopt, true};
  AccessOptions options;
  Access unchecked(catalogue, options);
  EXPECT_TRUE(login_now(unchecked, claim, true, 0));
  options.logins.anonymous_password = "wrong";
  Access checked(catalogue, options);
  EXPECT_FALSE(login_now(checked, claim, true, 0));
}

}  // namespace
}  // namespace warren::access
