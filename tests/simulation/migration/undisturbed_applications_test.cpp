// An application notices nothing of a migration until it changes over.

#include "node/broker/routing/stable_hash.h"
#include "tests/simulation/migration/scenario.h"

namespace warren::simulation::sites {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using GradualMigration = MigrationScenario;
using SharedLanes = MigrationScenario;

TEST_F(GradualMigration, AQueueWithoutConsumersCollectsAllMessagesOnTheOldBrokerUntilTheEnd) {
  declare(old_, "nightly");
  publish(old_, {"", "nightly"}, 7);
  EXPECT_THAT(run("plan"), HasSubstr(R"("drained":["queue 'nightly')"));
  EXPECT_THAT(run("start_gradual"), HasSubstr(R"("drained":[])"));
  publish(new_, {"", "nightly"}, 3);
  run("start");
  restart_after_idle_time();
  EXPECT_EQ(length(old_, "nightly"), 10U);
  EXPECT_THAT(status(), HasSubstr("stays on old"));
  run("finish");
  EXPECT_EQ(phase(), "finished") << status();
  EXPECT_EQ(length(new_, "nightly"), 10U);
}

TEST_F(GradualMigration, AQueueStaysWhereItsLastConsumerWas) {
  declare(old_, "jobs");
  run("start_gradual");
  for (const auto& [from, to] : {std::pair(&old_, &new_), std::pair(&new_, &old_)}) {
    ScriptedClient& consumer = connect(*to, "jobs");
    pass_seconds(30);
    consumer.use(nullptr);
    restart_after_idle_time();
    publish(*from, {"", "jobs"}, 4);
    publish(*to, {"", "jobs"}, 1);
    EXPECT_EQ(length(*to, "jobs"), 5U) << status();
  }
}

TEST_F(GradualMigration, AQueueThatTheOperatorNamesMovesInThisMigrationOnly) {
  for (const char* queue : {"named", "other"}) declare(old_, queue);
  EXPECT_THAT(attempt("move", "", {"named"}), HasSubstr("'start --gradual'"));
  run("start_gradual");
  EXPECT_THAT(attempt("move", "", {"other", "typo"}), HasSubstr("has no queue 'typo'"));
  EXPECT_EQ(attempt("move", "/", {"named"}), "{}");
  restart_after_idle_time();
  for (const char* queue : {"named", "other"}) publish(old_, {"", queue}, 2);
  EXPECT_EQ(length(new_, "named"), 2U);
  EXPECT_EQ(length(old_, "other"), 2U);
  run("back");
  run("start_gradual");
  EXPECT_EQ(length(old_, "named"), 2U);
}

TEST_F(GradualMigration, NewQueuesAndRetriesOfThisClusterKeepTheirMessagesHere) {
  declare(old_, "work", R"("x-dead-letter-exchange": "", "x-dead-letter-routing-key": "retry")");
  declare(old_, "retry", R"("x-dead-letter-exchange": "", "x-dead-letter-routing-key": "work",
                            "x-message-ttl": 3600000)");
  run("start_gradual");
  declare(new_, "fresh");
  pass_seconds(5);
  for (const char* queue : {"retry", "fresh"}) {
    publish(new_, {"", queue}, 2);
    EXPECT_EQ(length(new_, queue), 2U) << queue;
  }
}

TEST_F(SharedLanes, FurtherQueuesNeedNoFurtherConnectionAndADeletedOneDisturbsNoOther) {
  std::vector<std::string> queues;
  for (char name = 'a'; name <= 'l'; ++name) declare(old_, queues.emplace_back(1, name).c_str());
  run("start");
  std::size_t with_two_queues = 0;
  for (std::size_t n = 0; n < queues.size(); ++n) {
    if (n == 2) with_two_queues = old_.connections_of_migration();
    connect(n % 2 == 0 ? old_ : new_, queues[n].c_str());
  }
  ScriptedClient &on_old = connect(old_), &here = connect(new_);
  for (int round = 0; round < 20; ++round) {
    if (round == 10) old_.site.commit(metadata::DeleteQueue{"/", queues[1]});
    // A message that may not wait arrives only if its lane is subscribed already.
    for (std::size_t n = 2; n < queues.size(); ++n)
      (n % 2 == 0 ? here : on_old).publish({"", queues[n]}, "0");
    world_.run(world_.now() + 100'000);
  }
  pass_seconds(2);
  EXPECT_LE(old_.connections_of_migration(), with_two_queues);
  for (std::size_t n = 2; n < queues.size(); ++n)
    EXPECT_EQ(clients_[n].deliveries.size(), 20U) << queues[n];
  restart_after_idle_time();
  EXPECT_EQ(number_in(brokers_.driver()->status(), "duplicates"), 0U);
}

TEST_F(SharedLanes, ABacklogOnTheOldBrokerDoesNotHoldBackAPublisherThatHasMoved) {
  declare(old_, "jobs");
  publish(old_, {"", "jobs"}, 1200);
  run("start_gradual");
  publish(new_, {"", "jobs"}, 5);
  EXPECT_EQ(length(old_, "jobs"), 1205U);
}

TEST_F(GradualMigration, FinishReadsASlowBrokersClientsAgainBeforeItRefuses) {
  declare(old_, "jobs");
  run("start_gradual");
  ScriptedClient& client = connect(old_);
  old_.list_delay = 400'000;
  pass_seconds(8);
  // The first list after the command still has the client, and the next is due in half a minute.
  world_.after(4'500'000, [&client] { client.use(nullptr); });
  EXPECT_EQ(attempt("finish"), "{}");
}

}  // namespace
}  // namespace warren::simulation::sites
