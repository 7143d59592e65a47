#include "node/migration/core/queue_limits.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

namespace warren::migration {
namespace {

class QueueLimitsTest : public ::testing::Test {
 protected:
  static json::object fields(const char* text) {
    return json::parse(fmt::format("{{{}}}", text)).as_object();
  }
  /// Compares a queue under two policies.
  std::string stricter(const char* source, const char* target) const {
    return stricter_limit(old_.limits(queue_, fields(source)), old_.limits(queue_, fields(target)))
        .value_or(StricterLimit())
        .setting;
  }

  json::object queue_ = fields(R"("vhost": "/", "name": "orders")");
  ExportedPolicies old_{ExportedPolicies::Broker::rabbitmq, {}};
};

TEST_F(QueueLimitsTest, OnlyALowerLimitOfTheTargetCounts) {
  EXPECT_EQ(stricter(R"("max-length": 5)", R"("max-length": 4)"), "max-length 4");
  EXPECT_EQ(stricter(R"("max-length": 5)", R"("max-length": 5)"), "");
  EXPECT_EQ(stricter(R"("message-ttl": 5)", ""), "");
  EXPECT_EQ(stricter("", R"("max-length-bytes": 9)"), "max-length-bytes 9");
  EXPECT_EQ(stricter("", R"("expires": 9)"), "expires 9");
  queue_["type"] = "stream";
  EXPECT_EQ(stricter(R"("max-age": "1D")", R"("max-age": "1h")"), "max-age 3600s");
}

TEST_F(QueueLimitsTest, AQueueThatRefusesPublishersDiscardsNothing) {
  constexpr const char* kRefusing = R"("max-length": 5, "overflow": "reject-publish-dlx")";
  EXPECT_EQ(stricter("", kRefusing), "");
  EXPECT_EQ(stricter(kRefusing, R"("max-length": 5)"), "max-length 5");
  queue_["type"] = "quorum";
  EXPECT_EQ(stricter("", kRefusing), "max-length 5");
}

TEST_F(QueueLimitsTest, ADelayQueueNeedsADeadLetterExchangeOnBothSides) {
  EXPECT_EQ(stricter(R"("message-ttl": 5, "dead-letter-exchange": "work")", R"("message-ttl": 5)"),
            "message-ttl 5 and no dead-letter exchange");
}

TEST_F(QueueLimitsTest, ExportedPoliciesApplyByPriorityDespiteUnknownKeys) {
  old_.add(fields(R"(
      "policies": [
        {"vhost": "/", "name": "a", "pattern": "", "priority": -1, "definition": {"max-length": 1}},
        {"vhost": "/", "name": "b", "pattern": "^ord", "definition": {"odd": 1, "max-length": 2}}],
      "parameters": [{"vhost": "/", "name": "c", "component": "operator_policy",
                      "value": [["pattern", ""], ["definition", [["message-ttl", 3]]]]}])"));
  EXPECT_EQ(old_.limits(queue_).max_length, 2);
  EXPECT_EQ(old_.limits(queue_).ttl_ms, 3);
}

}  // namespace
}  // namespace warren::migration
