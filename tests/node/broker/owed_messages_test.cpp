// The messages that one queue owes another, while queues and routes are removed.

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/clients/transaction_commit.h"
#include "node/queues/atomic_commit.h"
#include "tests/node/broker/broker_fixture.h"

namespace warren::broker::test {
namespace {

/// The dead letters of `jobs` go through the exchange `dlx` to `failed`.
class OwedMessagesTest : public BrokerTest {
 protected:
  OwedMessagesTest() {
    metadata::PutCluster cluster;
    cluster.def = {std::string(16, 'c'), "rabbit@a", {"lasting_transfers"}};
    apply(cluster);
    declare_exchange(client_, "dlx", "fanout");
    declare(client_, "failed");
    bind(client_, "failed", "dlx", "");
    FieldTable arguments;
    arguments.set("x-dead-letter-exchange", FieldValue("dlx"));
    declare(client_, "jobs", true, arguments);
  }

  /// Nothing of the rejection is durable yet.
  void reject_job() {
    publish(client_, "jobs", "job");
    sync();
    const Received got = call(client_, 1, amqp::BasicGet{0, "jobs", false});
    client_.send(1, amqp::BasicReject{got.frame.as<amqp::BasicGetOk>().delivery_tag, false});
  }
  void set_refusing(std::string_view queue, bool refuses) {
    env_.logs.at(uid(queue))->refuses = refuses;
  }
  void pass_seconds(int seconds) {
    for (; seconds > 0; --seconds) {
      broker_->tick();
      advance(1'000);
    }
  }

  TestClient& client_{connect()};
};

TEST_F(OwedMessagesTest, ARefusedLetterReachesItsTargetAfterItsExchangeIsDeleted) {
  set_refusing("failed", true);
  reject_job();
  sync();
  apply(metadata::DeleteExchange{"/", "dlx"});
  pass_seconds(2);
  EXPECT_EQ(unacked("jobs"), 1U);
  set_refusing("failed", false);
  pass_seconds(4);
  EXPECT_EQ(ready("failed"), 1U);
  EXPECT_EQ(unacked("jobs"), 0U);
}

TEST_F(OwedMessagesTest, ARefusedLetterEndsWithItsTarget) {
  set_refusing("failed", true);
  reject_job();
  sync();
  apply(metadata::DeleteQueue{"/", "failed"});
  pass_seconds(2);
  EXPECT_EQ(unacked("jobs"), 0U);
}

}  // namespace
}  // namespace warren::broker::test
