// Breaks each check of the MQTT world once.
#include "tests/simulation/protocols/mqtt_checker.h"

#include <gtest/gtest.h>

#include <string>

namespace warren::simulation {
namespace {

class MqttCheckerTest : public ::testing::Test {
 protected:
  MqttCheckerTest() {
    checker_.subscribed("device", 10);
    for (const char* body : {"first", "second"}) checker_.sent(body, {"topic", 2, true, 20});
  }
  template <class Event>
  static std::string broken_by(Event event) {
    try {
      event();
    } catch (const Violation& violation) {
      return violation.invariant;
    }
    return "";
  }
  std::string receive(const MqttChecker::Delivery& delivery, const std::string& held = "") {
    return broken_by([&] { checker_.received("device", delivery, held); });
  }

  MqttChecker checker_;
};

TEST_F(MqttCheckerTest, APromisedMessageMustCome) {
  checker_.promised("first");
  EXPECT_EQ(checker_.missing(), "first (QoS 2) has not come to device");
  EXPECT_EQ(receive({"first", 2, 1}), "");
  EXPECT_EQ(checker_.missing(), "");
  EXPECT_EQ(receive({"unknown", 2, 2}), "delivered-was-published");
}

TEST_F(MqttCheckerTest, ARepetitionComesBeforePubrelWithItsIdAndDup) {
  EXPECT_EQ(receive({"first", 2, 1}), "");
  EXPECT_EQ(receive({"first", 2, 1, true}, "first"), "");
  EXPECT_EQ(receive({"first", 2, 1, false}, "first"), "repetition-is-marked");
  EXPECT_EQ(receive({"first", 2, 1, true}), "exactly-once");
  EXPECT_EQ(receive({"first", 1, 2, true}), "packet-id-is-kept");
  EXPECT_EQ(receive({"second", 2, 1}, "first"), "packet-id-is-kept");
}

TEST_F(MqttCheckerTest, RetainedMessagesOfAStoredSessionComeOnceAndAll) {
  checker_.sent("third", {"other", 2, true, 0});
  checker_.promised("third");
  checker_.subscribes("late");
  const auto first = [&] { checker_.received_retained("late", {"first", 2, 1, true}, ""); };
  EXPECT_EQ(broken_by(first), "");
  EXPECT_EQ(checker_.missing(), "the retained message of other has not come to late");
  EXPECT_EQ(broken_by(first), "exactly-once");
}

TEST_F(MqttCheckerTest, ASharedMessageComesToOneMemberUnlessItsNodeIsDisturbed) {
  checker_.joined(10);
  checker_.promised("first");
  EXPECT_EQ(receive({"first", 2, 1}), "");
  EXPECT_EQ(checker_.missing(), "first (QoS 2) has not come to the group");
  bool undisturbed = true;
  const auto deliver = [&] {
    checker_.received_shared("member", {"first", 2, 1}, "", [&] { return undisturbed; });
  };
  EXPECT_EQ(broken_by(deliver), "");
  EXPECT_EQ(checker_.missing(), "");
  EXPECT_EQ(broken_by(deliver), "exactly-once");
  undisturbed = false;
  EXPECT_EQ(broken_by(deliver), "");
}

TEST_F(MqttCheckerTest, AWithdrawnWillNeverComes) {
  checker_.withdrawn("first");
  EXPECT_EQ(receive({"first", 2, 1}), "no-will-after-disconnect");
  EXPECT_EQ(receive({"second", 2, 2}), "");
  EXPECT_EQ(broken_by([&] { checker_.withdrawn("second"); }), "no-will-after-disconnect");
}

TEST_F(MqttCheckerTest, TheNewestRetainedMessageMustBeFound) {
  checker_.promised("second");
  EXPECT_NE(checker_.missing_retained(), "");
  EXPECT_EQ(broken_by([&] { checker_.found_retained("topic", "first"); }), "retained-is-newest");
  checker_.found_retained("topic", "second");
  EXPECT_EQ(checker_.missing_retained(), "");
}

}  // namespace
}  // namespace warren::simulation
