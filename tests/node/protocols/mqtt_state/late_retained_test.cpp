// Retained messages whose changes reach the metadata's leader after those of other nodes.
#include "tests/node/protocols/mqtt_state/state_fixture.h"

namespace warren::broker::mqtt_state {
namespace {

class LateRetainedTest : public StateCluster {
 protected:
  void publish_retained(MemberId id, std::string_view body) {
    ++unanswered;
    retain(broker(id), "/", message("t", body, true), [this](const Result<void>& result) {
      EXPECT_TRUE(result);
      --unanswered;
    });
    settle();
  }
  void end_delay(MemberId id) {
    env_of(id).work_off_backlog();
    settle();
  }

  int unanswered{0};
};

TEST_F(LateRetainedTest, ADelayedChangeYieldsToANewerOne) {
  for (const auto& [late, newer] : {std::pair{"late", "newer"}, {"", "newer"}, {"late", ""}}) {
    publish_retained(1, "first");
    env_of(3).is_busy = true;
    publish_retained(3, late);
    pass(2'000);
    publish_retained(2, newer);
    end_delay(3);
    EXPECT_EQ(retained(1, "t"), *newer == 0 ? Bodies{} : Bodies{"t=newer"});
    EXPECT_EQ(unanswered, 0);
  }
}

TEST_F(LateRetainedTest, TheLastOfSeveralDelayedMessagesIsStoredIfNoOtherHasCome) {
  env_of(3).is_busy = true;
  for (const char* body : {"1", "", "3"}) publish_retained(3, body);
  pass(2'000);
  end_delay(3);
  EXPECT_EQ(retained(1, "t"), Bodies{"t=3"});
  EXPECT_EQ(unanswered, 0);
}

TEST_F(LateRetainedTest, TheNewestMessageStaysWhicheverNodesAreDelayed) {
  Prng prng(1);
  for (int round = 0; round < 100; ++round) {
    std::string newest;
    for (int step = 0; step < 6; ++step) {
      const auto id = static_cast<MemberId>(1 + prng.below(3));
      prng.chance(1, 2) ? void(env_of(id).is_busy = true) : end_delay(id);
      pass(1 + static_cast<Millis>(prng.below(1'500)));
      newest = std::to_string(round) + "." + std::to_string(step);
      publish_retained(static_cast<MemberId>(1 + prng.below(3)), newest);
    }
    for (const MemberId id : {2, 3, 1}) end_delay(id);
    ASSERT_EQ(retained(1, "t"), Bodies{"t=" + newest});
    ASSERT_EQ(unanswered, 0);
  }
}

}  // namespace
}  // namespace warren::broker::mqtt_state
