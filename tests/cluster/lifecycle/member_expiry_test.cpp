// The conditions under which the metadata's leader forgets a member.

#include "cluster/lifecycle/member_expiry.h"

#include <gtest/gtest.h>

#include <set>
#include <utility>

namespace warren::lifecycle {
namespace {

constexpr Millis kMinute = 60'000, kLimit = 10 * kMinute;
using Names = std::vector<std::string>;

/// This node leads. A disc node and a witness answer, and a RAM node is silent.
struct MemberExpiryTest : testing::Test {
  void run(Millis span) {
    for (const Millis end = now + span; now < end; now += 50) {
      expiry.tick(kLimit);
      if (pending && !holds_answers) answer();
    }
  }
  void answer() {
    membership::NodeBrief brief;
    brief.hears = heard_by_others;
    Host::Answers briefs;
    for (const std::string& name : asked)
      if (name != mute) {
        brief.vanished = opinions[name];
        briefs.emplace(name, membership::to_json(brief));
      }
    std::exchange(pending, nullptr)(briefs);
  }
  void expect_removal_after(Millis span) {
    run(span - 2'000);
    EXPECT_EQ(forgotten, Names{});
    run(4'000);
    EXPECT_EQ(forgotten, Names{"ram"});
  }

  Millis now{1'000};
  MemberExpiry::View view{true,
                          true,
                          {{{.id = 2, .name = "disc"}, true},
                           {{.id = 3, .name = "witness", .witness = true}, true},
                           {{.id = 4, .name = "ram", .ram = true}}}};
  std::set<std::string> heard_by_others;
  std::map<std::string, membership::NamedValues<std::string>> opinions;  ///< by member
  std::function<void()> end_removal;
  bool holds_removals{false};
  std::string mute;
  bool holds_answers{false};
  Names asked, forgotten;
  std::function<void(const Host::Answers&)> pending;
  MemberExpiry expiry{
      {[this] { return now; }, [this] { return view; },
       [this](const Names& names, std::function<void(const Host::Answers&)> done) {
         asked = names;
         pending = std::move(done);
       },
       [this](const metadata::MemberDef& member, MemberExpiry::Cause, std::function<void()> done) {
         forgotten.push_back(member.name);
         end_removal = std::move(done);
         if (!holds_removals) end_removal();
       }}};
};

TEST_F(MemberExpiryTest, ARemovalComesAtTheLimitAndIsRepeatedIfItFails) {
  expect_removal_after(kLimit);
  run(kMinute);
  EXPECT_EQ(forgotten, (Names{"ram", "ram"}));
}

TEST_F(MemberExpiryTest, TheOnlyDiscNodeDecidesAlone) {
  view.peers = {view.peers.back()};
  expect_removal_after(kLimit);
}

TEST_F(MemberExpiryTest, NoNodeIsForgottenWhileADiscNodeOrAWitnessIsSilent) {
  for (const std::size_t silent : {0U, 1U}) {
    view.peers[silent].answers = false;
    run(2 * kLimit);
    view.peers[silent].answers = true;
  }
  expect_removal_after(kLimit);
}

TEST_F(MemberExpiryTest, AStallAndALostMajorityDoNotCount) {
  run(kLimit / 2);
  now += 2 * kLimit;
  run(500);
  view.has_majority = false;
  run(2 * kLimit);
  view.has_majority = true;
  expect_removal_after(kLimit / 2);
}

TEST_F(MemberExpiryTest, AConnectionRestartsTheCount) {
  run(kLimit - kMinute);
  view.peers.back().is_connected = true;
  run(1'000);
  view.peers.back().is_connected = false;
  expect_removal_after(kLimit);
}

TEST_F(MemberExpiryTest, ANodeThatAnotherMemberHearsStays) {
  heard_by_others = {"ram"};
  run(3 * kLimit);
  EXPECT_EQ(asked, (Names{"disc", "witness"}));
  EXPECT_EQ(forgotten, Names{});
}

TEST_F(MemberExpiryTest, AFollowerCountsButOnlyALeaderWithAllAnswersDecides) {
  view.leads = false;
  run(2 * kLimit);
  view.leads = true;
  mute = "witness";
  run(kMinute);
  mute.clear();
  expect_removal_after(2'000);
}

TEST_F(MemberExpiryTest, AnswersFromBeforeAStallDecideNothing) {
  holds_answers = true;
  run(kLimit + kMinute);
  now += kMinute;
  answer();
  holds_answers = false;
  expect_removal_after(kMinute);
}

TEST_F(MemberExpiryTest, ARestartBeginsTheCountAgain) {
  holds_answers = true;
  run(kLimit + kMinute);
  expiry.app_stopped();
  holds_answers = false;
  expect_removal_after(kLimit);
}

/// Of five voters, x and y have vanished in the leader's opinion. The RAM node r answers.
struct VanishedMemberTest : MemberExpiryTest {
  VanishedMemberTest() {
    view.peers = {{{.id = 2, .name = "a"}, true, true, true},
                  {{.id = 3, .name = "b"}, true, true, true},
                  {{.id = 4, .name = "r", .ram = true}, true, true},
                  {{.id = 5, .node_id = "x", .name = "x"}, false, false, true, true},
                  {{.id = 6, .node_id = "y", .name = "y"}, false, false, true, true}};
    opinions["a"] = opinions["b"] = {{membership::to_hex("x"), ""}, {membership::to_hex("y"), ""}};
    holds_removals = true;
  }
  Names removed_in_a_minute() {
    run(kMinute);
    return std::exchange(forgotten, {});
  }
};

TEST_F(VanishedMemberTest, AMajorityOfTheVotersMustAgree) {
  std::swap(opinions["b"], opinions["r"]);
  EXPECT_EQ(removed_in_a_minute(), Names{});
  std::swap(opinions["b"], opinions["r"]);
  EXPECT_EQ(removed_in_a_minute(), Names{"x"});
}

TEST_F(VanishedMemberTest, OneMemberThatNeedsTheNodeKeepsItButNotTheOthers) {
  opinions["r"] = {{membership::to_hex("x"), "a queue has no leader"}};
  EXPECT_EQ(removed_in_a_minute(), Names{"y"});
}

TEST_F(VanishedMemberTest, ANodeThatAnotherMemberHearsStays) {
  heard_by_others = {"x", "y"};
  EXPECT_EQ(removed_in_a_minute(), Names{});
}

TEST_F(VanishedMemberTest, TheNextRemovalWaitsUntilTheGroupHasFollowed) {
  EXPECT_EQ(removed_in_a_minute(), Names{"x"});
  view.peers.erase(view.peers.begin() + 3);
  view.is_changing = true;
  end_removal();
  EXPECT_EQ(removed_in_a_minute(), Names{});
  view.is_changing = false;
  EXPECT_EQ(removed_in_a_minute(), Names{"y"});
}

}  // namespace
}  // namespace warren::lifecycle
