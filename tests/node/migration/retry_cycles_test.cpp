#include "node/migration/core/retry_cycles.h"

#include <gmock/gmock.h>

#include <boost/json/parse.hpp>

namespace warren::migration {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class RetryCyclesTest : public ::testing::Test {
 protected:
  RetryCyclesTest() {
    estate_.definitions = json::parse(R"({"bindings": [
        {"vhost": "/", "source": "failed", "destination": "later", "destination_type": "exchange"},
        {"vhost": "/", "source": "later", "destination": "retry", "destination_type": "queue"},
        {"vhost": "/", "source": "failed", "destination": "archive", "destination_type": "queue"}
      ]})")
                              .as_object();
    queue("work").policy = {{"dead-letter-exchange", "failed"}};
    queue("work").consumers = {"a connection"};
    queue("retry").arguments = {{"x-dead-letter-exchange", ""},
                                {"x-dead-letter-routing-key", "work"}};
    queue("delay").arguments = queue("retry").arguments;
    queue("archive");
  }

  OldQueue& queue(const char* name) { return estate_.queues[{"/", name}]; }
  std::vector<std::string> marked() {
    mark_retry_queues(estate_);
    std::vector<std::string> names;
    for (const auto& [name, found] : estate_.queues)
      if (found.holds_retries) names.push_back(name.name);
    return names;
  }

  Estate estate_;
};

TEST_F(RetryCyclesTest, OnlyAQueueOnTheWayFromAConsumerAndBackHoldsRetries) {
  EXPECT_THAT(marked(), ElementsAre("retry"));
}

TEST_F(RetryCyclesTest, ACycleWithoutAConsumerHoldsNoRetries) {
  queue("work").consumers.clear();
  EXPECT_THAT(marked(), IsEmpty());
}

TEST_F(RetryCyclesTest, AnArgumentOverridesThePolicy) {
  queue("work").arguments = {{"x-dead-letter-exchange", "elsewhere"}};
  EXPECT_THAT(marked(), IsEmpty());
}

}  // namespace
}  // namespace warren::migration
