// A client of node 1 declares an auto-delete queue that exists on node 2, which is silent.

#include "tests/node/queues/pipe/pipe_fixture.h"

namespace warren::broker::test {
namespace {

class StrandedQueueTest : public ClusterTest {
 protected:
  StrandedQueueTest() : ClusterTest(3), client_(client_on(1)) {
    queue_on(2, "q", false, {}, true);
    part(1, 2);
    node(1).env->suspected.insert(2);
  }
  void declare(const FieldTable& arguments = {}) {
    client_.send(declare_frame(1, "q", false, arguments, false, false, true));
    settle();
  }
  bool succeeded() { return client_.receive().at(0).id() == amqp::QueueDeclareOk::kId; }
  MemberId home() {
    const auto* queue = broker(3).catalogue().find_queue("/", "q");
    return queue == nullptr ? 0 : queue->home;
  }

  TestClient& client_;
};

TEST_F(StrandedQueueTest, TheQueueIsReplacedWhenItsNodeCountsAsDown) {
  declare();
  pass(1'000);
  EXPECT_EQ(home(), 2U);
  give_up(1, 2);
  pass(1'000);
  EXPECT_TRUE(succeeded());
  EXPECT_EQ(home(), 1U);
}

TEST_F(StrandedQueueTest, TheQueueStaysIfItsNodeReturnsInTime) {
  declare();
  node(1).env->suspected.clear();
  join(1, 2);
  pass(1'000);
  EXPECT_TRUE(succeeded());
  EXPECT_EQ(home(), 2U);
}

TEST_F(StrandedQueueTest, ADeclarationWithoutPermissionDeletesNothing) {
  give_up(1, 2);
  everywhere(metadata::PutPermission{{"guest", "/", "^$", ".*", ".*"}});
  declare();
  EXPECT_FALSE(succeeded());
  EXPECT_EQ(home(), 2U);
}

TEST_F(StrandedQueueTest, AnInvalidDeclarationDeletesNothing) {
  give_up(1, 2);
  FieldTable arguments;
  arguments.set("x-max-length", FieldValue(std::int64_t{-1}));
  declare(arguments);
  EXPECT_FALSE(succeeded());
  EXPECT_EQ(home(), 2U);
}

TEST_F(StrandedQueueTest, AChainOfAutoDeleteExchangesOutlivesTheOldQueue) {
  std::string destination = "q";
  for (const char* name : {"inner", "outer"}) {
    metadata::ExchangeDef exchange;
    metadata::BindingDef binding;
    exchange.vhost = binding.vhost = "/";
    exchange.name = binding.source = name;
    exchange.type = "fanout";
    exchange.auto_delete = true;
    binding.to_queue = destination == "q";
    binding.destination = std::exchange(destination, name);
    everywhere(metadata::DeclareExchange{exchange});
    everywhere(metadata::Bind{binding});
  }
  give_up(1, 2);
  declare();
  EXPECT_TRUE(succeeded());
  EXPECT_EQ(broker(3).catalogue().bindings_to("/", "inner", false).size(), 1U);
  EXPECT_TRUE(broker(3).catalogue().bindings_from("/", "inner").empty());
}

}  // namespace
}  // namespace warren::broker::test
