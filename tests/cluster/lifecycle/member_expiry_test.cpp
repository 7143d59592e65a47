// The conditions under which the metadata's leader forgets an absent RAM node.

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
      if (name != mute) briefs.emplace(name, membership::to_json(brief));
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
       [this](const metadata::MemberDef& member) { forgotten.push_back(member.name); }}};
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

}  // namespace
}  // namespace warren::lifecycle
