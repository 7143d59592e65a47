// Objects that are used before the pass of a changed policy has reached them.
#include <gtest/gtest.h>

#include "tests/node/broker/broker_fixture.h"

namespace warren::broker::test {
namespace {

/// A pass serves the first hundred queues at once. The test's own objects come behind them, and the
/// rest of the pass runs only when the test allows it.
class ChangingPoliciesTest : public BrokerTest {
 protected:
  ChangingPoliciesTest() {
    for (int n = 0; n < 101; ++n) declare(client, "early" + std::to_string(n), false);
    declare(client, "late", false);
    declare(client, "other", false);
    bind(client, "other", "amq.fanout", "");
  }

  void put_policy(const char* pattern, const char* definition, bool is_operator = false) {
    apply(metadata::PutPolicy{{"/", "p", pattern, "all", definition, 0, is_operator}});
  }
  void delete_policy(bool is_operator = false) {
    env_.holds_slices = true;
    apply(metadata::DeletePolicy{"/", "p", is_operator});
    ASSERT_FALSE(env_.held_slices.empty());
  }
  void send(int count) {
    for (int n = 0; n < count; ++n) publish(client, "late", "job");
    sync();
  }

  TestClient& client{connect()};
};

TEST_F(ChangingPoliciesTest, ADeletedLengthLimitDropsNoFurtherMessage) {
  for (const bool is_operator : {false, true}) {
    put_policy("^late$", R"({"max-length":1})", is_operator);
    send(3);
    ASSERT_EQ(ready("late"), 1U);
    delete_policy(is_operator);
    send(10);
    EXPECT_EQ(ready("late"), 11U);
    env_.release_slices();
    EXPECT_EQ(broker_->queues().policy_passes, 0U);
  }
}

TEST_F(ChangingPoliciesTest, EachOfSeveralChangesDuringOnePassActsAtOnce) {
  env_.holds_slices = true;
  put_policy("^late$", R"({"max-length":2})");
  send(5);
  EXPECT_EQ(ready("late"), 2U);
  put_policy("^late$", R"({"max-length":4})");
  send(5);
  EXPECT_EQ(ready("late"), 4U);
}

TEST_F(ChangingPoliciesTest, ADeletedTimeToLiveExpiresNoFurtherMessage) {
  put_policy("^late$", R"({"message-ttl":1000})");
  send(3);
  delete_policy();
  advance(2'000);
  EXPECT_EQ(ready("late"), 3U);
}

TEST_F(ChangingPoliciesTest, ADeletedExpirySparesTheQueue) {
  put_policy("^late$", R"({"expires":1000})");
  delete_policy();
  advance(2'000);
  EXPECT_TRUE(broker_->queue("/", "late"));
}

TEST_F(ChangingPoliciesTest, ANewDeadLetterExchangeGetsTheNextRejection) {
  consume(client, "late", "c");
  send(1);
  env_.holds_slices = true;
  put_policy("^late$", R"({"dead-letter-exchange":"amq.fanout"})");
  client.send(1, amqp::BasicReject{1, false});
  sync();
  EXPECT_EQ(ready("other"), 1U);
}

TEST_F(ChangingPoliciesTest, AnAlternateExchangeChangesForARouteThatIsCached) {
  declare_exchange(client, "shop", "direct");
  const auto send_unroutable = [this] {
    client.send(publish_frame(1, {"shop", "unknown", "job"}));
    sync();
  };
  send_unroutable();
  env_.holds_slices = true;
  put_policy("^shop$", R"({"alternate-exchange":"amq.fanout"})");
  send_unroutable();
  EXPECT_EQ(ready("other"), 1U);
  delete_policy();
  send_unroutable();
  EXPECT_EQ(ready("other"), 1U);
}

}  // namespace
}  // namespace warren::broker::test
