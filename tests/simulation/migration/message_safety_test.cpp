// A migration discards no message that a single broker would have delivered.

#include "tests/simulation/migration/scenario.h"

namespace warren::simulation::sites {
namespace {

using ::testing::HasSubstr;
using MigratingMessages = MigrationScenario;

TEST_F(MigratingMessages, ABacklogReturnsOnlyWhenTheOldQueueWouldKeepAllOfIt) {
  declare(old_, "orders");
  set_policy(old_, "orders", R"("max-length": 10)");
  run("start");
  run("finish");
  new_.site.commit(metadata::DeletePolicy{"/", "orders"});
  publish(new_, {"", "orders"}, 40);
  EXPECT_THAT(run("plan_back"), HasSubstr("has max-length 10 only on the old broker"));
  EXPECT_EQ(phase(), "finished");
  run("back");
  restart_after_idle_time();
  EXPECT_EQ(length(new_, "orders"), 40U);
  EXPECT_THAT(status(),
              HasSubstr("40 messages wait in this cluster, because the queue has max-length 10"));
  set_policy(old_, "orders", R"("max-length": 40)");
  pass_seconds(15);
  EXPECT_EQ(length(old_, "orders"), 40U);
  EXPECT_EQ(phase(), "returned");
}

TEST_F(MigratingMessages, ABacklogWaitsWhileThisClusterWouldLetItExpire) {
  declare(old_, "orders");
  publish(old_, {"", "orders"}, 20);
  set_policy(new_, "orders", R"("message-ttl": 1000)");
  EXPECT_THAT(run("start"), HasSubstr("has message-ttl 1000 only in this cluster"));
  EXPECT_THAT(attempt("finish"), HasSubstr("20 messages wait on the old broker"));
  new_.site.commit(metadata::DeletePolicy{"/", "orders"});
  run("finish");
  EXPECT_EQ(length(new_, "orders"), 20U);
}

TEST_F(MigratingMessages, ABurstThroughAnOpenLaneDoesNotOverflowTheTarget) {
  declare(old_, "orders");
  set_policy(new_, "orders", R"("max-length": 1200)");
  run("start");
  ScriptedClient& publisher = connect(old_);
  for (int n = 0; n < 20; ++n) {
    publisher.publish({"", "orders"});
    world_.run(world_.now() + 100'000);
  }
  for (int n = 0; n < 2000; ++n) publisher.publish({"", "orders"});
  pass_seconds(5);
  EXPECT_GT(length(new_, "orders"), 20U);
  EXPECT_EQ(length(old_, "orders") + length(new_, "orders"), 2020U);
}

TEST_F(MigratingMessages, ShortLivedMessagesReachAConsumerOnTheOtherBroker) {
  declare(old_, "at once", R"("x-message-ttl": 0)");
  declare(old_, "soon", R"("x-message-ttl": 40)");
  run("start");
  for (const char* queue : {"at once", "soon"})
    for (const auto& [from, to] : {std::pair(&new_, &old_), std::pair(&old_, &new_)}) {
      ScriptedClient& consumer = connect(*to, queue);
      publish(*from, {"", queue}, 5);
      pass_seconds(15);
      publish(*from, {"", queue}, 5);
      EXPECT_EQ(consumer.deliveries.size(), 10U) << queue << " to " << to->site.name;
      if (to == &old_) consumer.use(nullptr);
    }
  restart_after_idle_time();
  run("finish");
  EXPECT_EQ(phase(), "finished") << status();
}

TEST_F(MigratingMessages, MessagesWithAShortExpirationOfTheirOwnArriveFromTheFirstOn) {
  declare(old_, "requests");
  run("start");
  const ScriptedClient& server = connect(new_, "requests");
  ScriptedClient& requester = connect(old_);
  for (const char* expiration : {"0", "5000", "0"}) {
    requester.publish({"", "requests"}, expiration);
    pass_seconds(15);
  }
  EXPECT_EQ(server.deliveries.size(), 3U);
}

TEST_F(MigratingMessages, AnAutoDeleteQueueWhoseMessagesExpireAtOnceStopsTheStart) {
  define(old_, "queues", R"("vhost": "/", "name": "ticks", "durable": true, "auto_delete": true,
                            "arguments": {"x-message-ttl": 0})");
  EXPECT_THAT(attempt("start"), HasSubstr("'ticks' in vhost '/' is auto-delete"));
  EXPECT_EQ(phase(), "none");
}

TEST_F(MigratingMessages, AReturnedMessageCanBeRetriedThroughTheExchangeThatItNames) {
  declare(old_, "tasks");
  bind(old_, "tasks", "mail");
  run("start");
  publish(new_, {"amq.direct", "mail"}, 1);
  run("back");
  EXPECT_THAT(status(), HasSubstr("returned messages name them"));
  restart_after_idle_time();
  ScriptedClient& worker = connect(old_, "tasks");
  ASSERT_EQ(worker.deliveries.size(), 1U);
  const Route route = worker.deliveries.front();
  publish(old_, route, 1);
  ASSERT_EQ(worker.deliveries.size(), 2U);
  EXPECT_TRUE(old_.site.catalogue().find_exchange("/", route.exchange)->durable);
  worker.use(nullptr);
  run("start");
  run("finish");
  EXPECT_EQ(old_.site.catalogue().find_exchange("/", route.exchange), nullptr);
}

}  // namespace
}  // namespace warren::simulation::sites
