// The events that several nodes derive from their views of one cluster.

#include "node/runtime/timeline/cluster_watch.h"

#include <gmock/gmock.h>

namespace warren::timeline {
namespace {

using State = MemberSight::State;

/// The nodes share one timeline, as they do a moment after each event.
class ClusterWatchTest : public testing::Test {
 protected:
  ClusterWatchTest() {
    for (const char* name : {"a", "b", "c", "d"}) {
      states_[name] = State::answers;
      watches_.try_emplace(name, name, timeline_, [this, name](Millis ms, const AuditLine& line) {
        add(ms, name, line.subject());
      });
    }
    pass(500);
  }

  void add(Millis ms, const std::string& reporter, const std::string& line) {
    timeline_.add(std::make_shared<const Event>(Event{1, ++sequence_, ms, false, reporter, line}));
  }
  void pass(Millis span) {
    for (const Millis end = now_ms_ + span; now_ms_ < end; now_ms_ += 50)
      for (auto at = watches_.rbegin(); at != watches_.rend(); ++at) {
        if (!states_.contains(at->first) || states_[at->first] != State::answers) continue;
        ClusterSight sight{now_ms_, now_ms_, {}, at->first == "a" ? conditions_ : Conditions()};
        for (const auto& [name, state] : states_)
          if (name != at->first) sight.others[name] = {state, 0};
        at->second.observe(sight);
      }
  }
  std::vector<std::string> lines() const {
    std::vector<std::string> out;
    for (const auto& [key, event] : timeline_.by_time()) out.push_back(event->line);
    return out;
  }

  using Conditions = std::set<Condition>;
  Timeline timeline_;
  std::map<std::string, ClusterWatch> watches_;
  std::map<std::string, State> states_;
  Conditions conditions_;
  Millis now_ms_{1'000};
  std::uint64_t sequence_{0};
};

TEST_F(ClusterWatchTest, ALossIsRecordedOnceAlsoIfTheFirstObserverDiesBeforeItsTurn) {
  states_["a"] = State::disconnected;
  pass(2'000);
  states_["d"] = State::silent;
  watches_.erase("b");  // It has frozen, and the others do not know yet.
  pass(2'000);
  EXPECT_THAT(lines(),
              testing::ElementsAre("node_lost node=a cause=died", "node_lost node=d cause=silent"));
}

TEST_F(ClusterWatchTest, ANodeThatFlapsLeavesOneEventForEachChange) {
  for (const State state : {State::silent, State::answers, State::silent}) {
    states_["d"] = state;
    pass(100);
  }
  pass(2'000);
  EXPECT_THAT(lines(), testing::ElementsAre("node_lost node=d cause=silent",
                                            "node_returned node=d lasted_ms=100",
                                            "node_lost node=d cause=silent"));
}

TEST_F(ClusterWatchTest, AReturnThatAwaitsItsTurnDoesNotRevokeALaterLoss) {
  add(now_ms_, "e", "node_started node=e");
  pass(100);
  states_["e"] = State::answers;  // The others notice the new member only after its start.
  pass(100);
  states_["e"] = State::disconnected;
  pass(3'000);
  EXPECT_THAT(lines(), testing::ElementsAre("node_started node=e", "node_joined node=e",
                                            "node_lost node=e cause=died"));
}

TEST_F(ClusterWatchTest, AnOldReportOfAnIsolatedNodeDoesNotHideALaterDeath) {
  add(now_ms_, "d", "node_lost node=a cause=silent");
  pass(5'000);
  states_["a"] = State::disconnected;
  pass(2'000);
  EXPECT_THAT(lines(),
              testing::ElementsAre("node_lost node=a cause=silent", "node_lost node=a cause=died"));
}

TEST_F(ClusterWatchTest, AnAnnouncedStopIsNoLoss) {
  add(now_ms_, "d", "node_stopping node=d");
  pass(5'000);
  states_["d"] = State::disconnected;
  pass(2'000);
  states_.erase("d");
  pass(2'000);
  EXPECT_THAT(lines(), testing::ElementsAre("node_stopping node=d", "node_removed node=d"));
}

TEST_F(ClusterWatchTest, AMomentWithoutAMajorityLeavesNoEventButAnAlarmDoes) {
  conditions_ = {Condition::no_majority, Condition::disc_alarm};
  pass(200);
  conditions_ = {};
  pass(200);
  EXPECT_THAT(lines(), testing::ElementsAre("alarm_raised node=a resource=disk",
                                            "alarm_cleared node=a resource=disk lasted_ms=200"));
}

}  // namespace
}  // namespace warren::timeline
