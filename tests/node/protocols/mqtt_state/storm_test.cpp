// Wills and sessions while many devices reconnect to a busy cluster.
#include "tests/node/protocols/mqtt_state/state_fixture.h"

namespace warren::broker::mqtt_state {
namespace {

class MqttStormTest : public StateCluster {
 protected:
  Connect device(std::size_t number) {
    return with_will(persistent("device" + std::to_string(number)), "back");
  }
  /// Connects these devices to node 2, and one that never comes back.
  void connect_fleet(std::size_t count) {
    for (std::size_t n = 0; n < count; ++n) fleet_.push_back(dial(2, device(n)));
    fleet_.push_back(connect(2, with_will({"/", "gone"}, "gone")));
  }
  /// The devices reach node 3 one after the other, as they do from a long listen queue.
  void trickle_back(std::size_t count) {
    for (std::size_t n = 0; n < count; ++n) {
      fleet_.push_back(connect(3, device(n)));
      run(1'000);
    }
  }

  std::vector<std::unique_ptr<Device>> fleet_;
};

TEST_F(MqttStormTest, WillsWaitWhileTheDevicesOfADeadNodeKeepArriving) {
  connect_fleet(30);
  crash(2);
  trickle_back(30);
  EXPECT_EQ(published(), Bodies{});
  run(2'000);
  EXPECT_EQ(published(), Bodies{"gone"});
}

TEST_F(MqttStormTest, WillsWaitWhileTheDevicesOfADrainedNodeKeepArriving) {
  connect_fleet(30);
  for (const auto& one : fleet_) one->handle.close(Ending::node_leaves);
  settle();
  trickle_back(30);
  EXPECT_EQ(published(), Bodies{});
  run(2'000);
  EXPECT_EQ(published(), Bodies{"gone"});
}

TEST_F(MqttStormTest, AWillWaitsWhileItsDeviceWaitsForABusyNode) {
  connect_fleet(1);
  crash(2);
  run(kWillGraceMs - 500);
  env_of(3).is_busy = true;
  const auto back = dial(3, device(0));
  settle();
  run(60'000);
  EXPECT_FALSE(back->opened);
  env_of(3).work_off_backlog();
  run(4'000);
  EXPECT_TRUE(back->is_open());
  EXPECT_EQ(published(), Bodies{"gone"});
}

TEST_F(MqttStormTest, AWillIsPublishedAfterABoundedTimeHoweverBusyTheClusterStays) {
  connect_fleet(0);
  crash(2);
  env_of(3).is_busy = true;
  const auto stuck = dial(3, persistent("stuck"));
  run(kWillGraceMs + ReturningClients::kLongestHoldMs - 1'000);
  EXPECT_EQ(published(), Bodies{});
  run(2'000);
  EXPECT_EQ(published(), Bodies{"gone"});
}

TEST_F(MqttStormTest, ADeviceThatIsBackInTimeKeepsItsSessionAndItsDelayedWill) {
  connect(2, with_will(persistent("a", 6), "delayed", 5)).reset();
  run(4'500);
  // The notice to the other nodes takes long, so the claim is made late.
  const auto back = dial(3, persistent("a"));
  for (Node& each : nodes_) each.env->clock.advance(20'000);
  run(5'000);
  ASSERT_TRUE(back->is_open());
  EXPECT_TRUE(present(back));
  EXPECT_EQ(published(), Bodies{});
}

TEST_F(MqttStormTest, ADeviceThatIsReadLateDuringAStormKeepsItsSessionAndItsDelayedWill) {
  connect(2, with_will(persistent("a", 6), "delayed", 5)).reset();
  env_of(2).is_busy = true;
  const auto stuck = dial(2, persistent("stuck"));
  run(20'000);
  EXPECT_TRUE(present(connect(3, persistent("a"))));
  EXPECT_EQ(published(), Bodies{});
}

TEST_F(MqttStormTest, DevicesThatReturnLongAfterTheLossOfTheirNodeHoldNoWill) {
  connect_fleet(7);
  for (const auto& one : fleet_) one->handle.close(Ending::node_leaves);
  run(2 * kWillGraceMs + ReturningClients::kLongestHoldMs);
  EXPECT_EQ(published().size(), 8U);
  connect(2, with_will(persistent("a"), "delayed", 5)).reset();
  trickle_back(7);
  EXPECT_EQ(published(), Bodies{"delayed"});
}

TEST_F(MqttStormTest, ConnectsThatWaitBehindTheWindowAreCheckedAgainstTheBudgetAgain) {
  install_sessions(broker(2), [] { return false; }, {.retained = 0, .sessions = 10'000});
  env_of(2).is_busy = true;
  for (std::size_t n = 0; n < ChangeLine::kWindow + 100; ++n) fleet_.push_back(dial(2, device(n)));
  settle();
  env_of(2).work_off_backlog();
  settle();
  ASSERT_TRUE(fleet_.back()->opened && !fleet_.back()->is_open());
  EXPECT_EQ(fleet_.back()->opened->error().code, Errc::exhausted);
}

TEST_F(MqttStormTest, AStalledNodeReadsItsClientsBeforeItPublishesWills) {
  connect_fleet(1);
  run(1'000);
  crash(2);
  run(3'000);
  for (Node& each : nodes_) each.env->clock.advance(2 * kWillGraceMs);
  run(500);
  const auto back = connect(3, device(0));
  run(3'000);
  EXPECT_EQ(published(), Bodies{"gone"});
}

TEST_F(MqttStormTest, DevicesThatComeAndGoOnRunningNodesHoldNoOtherWill) {
  connect(2, with_will(persistent("gone"), "gone", 5)).reset();
  for (int second = 0; second < 6; ++second) {
    connect(3, with_will(persistent("restless"), "never", 2)).reset();
    run(1'000);
  }
  EXPECT_EQ(published(), Bodies{"gone"});
}

TEST_F(MqttStormTest, OnlyAWindowOfConnectsIsProposedAndThoseOfLeftClientsAreDropped) {
  env_of(2).is_busy = true;
  for (std::size_t n = 0; n < ChangeLine::kWindow + 10; ++n) fleet_.push_back(dial(2, device(n)));
  settle();
  EXPECT_EQ(env_of(2).backlog.size(), ChangeLine::kWindow);
  fleet_.pop_back();
  const std::size_t commands = history_.size();
  env_of(2).work_off_backlog();
  settle();
  EXPECT_TRUE(std::ranges::all_of(fleet_, [](const auto& one) { return one->is_open(); }));
  EXPECT_EQ(history_.size() - commands, fleet_.size());
}

}  // namespace
}  // namespace warren::broker::mqtt_state
