// The assembly of a node: its settings, its view of the cluster, and its start and stop.
#include <gtest/gtest.h>

#include <optional>

#include "tests/simulation/whole_nodes/operator.h"
#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::whole_nodes {
namespace {

class NodeCoreTest : public ::testing::Test {
 protected:
  void isolate_last() {
    for (const int other : {0, 1}) site.network.cut_both(last.slot, other);
  }
  /// Returns nothing if no answer comes.
  std::optional<bool> catch_up() {
    const auto answer = std::make_shared<std::optional<bool>>();
    last.app()->broker().env().catch_up([answer](bool is_current) { *answer = is_current; });
    site.run_until(30'000, [&] { return answer->has_value(); });
    return *answer;
  }

  World world{1};
  Site site{world, 3};
  Operator admin{site};
  Machine& last{site.machine(2)};
};

TEST_F(NodeCoreTest, AnIsolatedBrokerKnowsThatItIsOutdatedBeforeAChangeIsReportedAsDone) {
  admin.install();
  const broker::ClusterView& view = last.app()->broker().env();
  ASSERT_TRUE(site.run_until(5'000, [&] { return view.freshness().is_current; }));
  isolate_last();
  metadata::PutVhost change;
  change.def.name = "missed";
  admin.apply("liveness", site.machine(0), change);
  EXPECT_FALSE(view.freshness().is_current);
  EXPECT_TRUE(view.may_be_behind());
  ASSERT_TRUE(site.run_until(5'000, [&] { return view.lacks_majority(); }));
  EXPECT_TRUE(view.suspects(site.machine(0).id().value));
  EXPECT_EQ(catch_up(), false);
  EXPECT_EQ(last.app()->broker().vhost("missed"), nullptr);

  site.heal();
  ASSERT_TRUE(site.run_until(30'000, [&] { return view.freshness().is_current; }));
  EXPECT_NE(last.app()->broker().vhost("missed"), nullptr);
  EXPECT_EQ(catch_up(), true);
}

TEST_F(NodeCoreTest, TheBrokerObeysTheSettingsOfTheNode) {
  site.settings.queues.queue_limit = std::ssize(kQueues);
  admin.install();
  metadata::DeclareQueue change;
  change.def.vhost = "/";
  change.def.name = "one too many";
  const auto result = std::make_shared<std::optional<Result<void>>>();
  last.app()->broker().apply(change, [result](const Result<void>& made) { result->emplace(made); });
  ASSERT_TRUE(site.run_until(5'000, [&] { return result->has_value(); }));
  ASSERT_FALSE(result->value().has_value());
  EXPECT_NE(result->value().error().text.find("cluster_queue_limit"), std::string::npos);
}

TEST_F(NodeCoreTest, AStopEndsAStartThatWaitsForTheMajority) {
  admin.install();
  last.kill();
  isolate_last();
  last.start();
  ASSERT_TRUE(site.run_until(30'000, [&] { return last.process->app() != nullptr; }));
  site.run_for(1'000);
  ASSERT_FALSE(last.process->serves());
  bool has_stopped = false;
  last.process->stop_app([&] { has_stopped = true; });
  ASSERT_TRUE(site.run_until(1'000, [&] { return has_stopped; }));

  site.heal();
  last.process->boot();
  admin.await_whole(site.machines());
}

}  // namespace
}  // namespace warren::simulation::whole_nodes
