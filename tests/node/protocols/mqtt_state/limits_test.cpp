// The limits of a virtual host on its sessions and retained messages.
#include "node/protocols/mqtt/state/saved_state.h"
#include "tests/node/protocols/mqtt_state/state_fixture.h"

namespace warren::broker::mqtt_state {
namespace {

class MqttLimitsTest : public StateCluster {
 protected:
  void limit(const char* name, std::int64_t most) {
    metadata::PutVhost put;
    put.def.name = "/";
    put.def.limits[name] = most;
    everywhere(put);
  }
  /// Returns the number of messages that were refused. They are all proposed before any is applied.
  int retain_at_once(const std::vector<std::string>& topics, std::string_view body = "x") {
    int refused = 0;
    MemberId id = 0;
    for (const std::string& topic : topics)
      retain(broker(1 + id++ % 3), "/", message(topic, body, true), [&](const Result<void>& kept) {
        if (!kept && kept.error().code == Errc::exhausted) ++refused;
      });
    settle();
    return refused;
  }
  Connect with_retained_will(const std::string& id) {
    Connect wanted{"/", id};
    wanted.will = Will{message(id, id, true), 0};
    return wanted;
  }
};

TEST_F(MqttLimitsTest, SessionsThatConnectAtOnceOnAllNodesDoNotExceedTheLimit) {
  limit("max-mqtt-sessions", 4);
  std::vector<std::unique_ptr<Device>> devices;
  for (MemberId n = 0; n < 12; ++n)
    devices.push_back(dial(1 + n % 3, persistent(std::to_string(n))));
  settle();
  EXPECT_EQ(std::ranges::count_if(devices, [](const auto& one) { return one->is_open(); }), 4);
  EXPECT_EQ(entries(), 4);
  for (const auto& one : devices)
    if (!one->is_open()) {
      EXPECT_EQ(one->opened->error().text,
                "vhost '/' has reached its limit of 4 MQTT sessions (max-mqtt-sessions)");
    }
}

TEST_F(MqttLimitsTest, AFullVhostResumesItsSessionsAndTakesClientsWithoutState) {
  connect(1, persistent("a")).reset();
  connect(1, persistent("b")).reset();
  limit("max-mqtt-sessions", 1);
  EXPECT_TRUE(present(connect(2, persistent("a"))));
  connect(2, {"/", "clean"});
  const auto leaves_will = dial(3, with_will({"/", "c"}, "never"));
  settle();
  EXPECT_EQ(leaves_will->opened->error().code, Errc::exhausted);
  for (const char* id : {"a", "b"}) connect(3, {"/", id});
  connect(1, persistent("c"));
}

TEST_F(MqttLimitsTest, RetainedMessagesCanBeReplacedAndClearedAtTheLimit) {
  limit("max-retained-messages", 2);
  EXPECT_EQ(retain_at_once({"a", "b", "c", "d", "e", "f"}), 4);
  const Bodies kept = retained(2, "#");
  ASSERT_EQ(kept.size(), 2U);
  const std::string topic = kept.front().substr(0, 1);
  EXPECT_EQ(retain_at_once({topic, "g"}, "y"), 1);
  EXPECT_EQ(retain_at_once({topic}, ""), 0);
  EXPECT_EQ(retain_at_once({"g"}), 0);
}

TEST_F(MqttLimitsTest, WillsBeyondTheLimitArePublishedButNotRetained) {
  limit("max-retained-messages", 2);
  std::vector<std::unique_ptr<Device>> devices;
  for (const char* id : {"a", "b", "c", "d"}) devices.push_back(connect(2, with_retained_will(id)));
  devices.clear();
  EXPECT_EQ(published(), (Bodies{"a", "b", "c", "d"}));
  EXPECT_EQ(retained(3, "#"), (Bodies{"a=a", "b=b"}));
}

TEST_F(MqttLimitsTest, AWillIsNotRetainedBeyondTheBudget) {
  install_sessions(broker(2), [] { return false; }, {.retained = 0, .sessions = 10'000});
  connect(2, with_retained_will("a")).reset();
  EXPECT_EQ(published(), Bodies{"a"});
  EXPECT_EQ(retained(1, "#"), Bodies{});
}

TEST_F(MqttLimitsTest, ARestoreIsNotLimited) {
  retain_at_once({"a"});
  const auto saved = saved_entry(*find_entry(broker(1), "/", "ra"));
  retain_at_once({"a"}, "");
  limit("max-retained-messages", 0);
  everywhere(restoring_change(broker(1), *saved).value());
  EXPECT_EQ(retained(2, "#"), Bodies{"a=x"});
}

TEST(MqttLimitsRecordTest, TheLimitsOfAChangeReachTheOtherNodes) {
  const Change change{.vhost = "/", .limits = {{kSession, 7}, {kRetained, 0, true}}};
  const auto read = std::get<Change>(*metadata::decode_command(metadata::encode_command(change)));
  ASSERT_EQ(read.limits.size(), 2U);
  EXPECT_EQ(std::tuple(read.limits[0].kind, read.limits[0].most, read.limits[0].leaves_out),
            std::tuple(kSession, std::uint64_t{7}, false));
  EXPECT_TRUE(read.limits[1].kind == kRetained && read.limits[1].leaves_out);
}

}  // namespace
}  // namespace warren::broker::mqtt_state
