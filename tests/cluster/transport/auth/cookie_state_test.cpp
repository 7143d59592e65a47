#include "cluster/transport/auth/cookie_state.h"

#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "base/prng.h"

namespace warren::transport {
namespace {

class CookieStateTest : public testing::Test {
 protected:
  using Phase = CookieState::Phase;

  static bool allows(const char* step, const CookieState& own, const Result<CookieState>& member) {
    return objections_to(step, own, {{"rabbit@b", member}}).empty();
  }
  /// Takes a step if the node can, and if the other one does not object.
  static void try_step(std::uint64_t step, CookieState& own, const CookieState& other) {
    const std::string next = own.also_after_restart;
    if (step == 0 && own.phase != Phase::committed && !next.empty() && allows("stage", own, other))
      own = {Phase::staged, own.used, next, own.used, next};
    if (step == 1 && own.phase == Phase::staged && allows("commit", own, other))
      own = {Phase::committed, next, own.used, next, ""};
    if (step == 2 && own.phase == Phase::committed && allows("retire", own, other))
      own = {Phase::none, own.used, "", own.used, next};
  }

  const CookieState untouched{Phase::none, "00000old", "", "00000old", ""};
  const CookieState prepared{Phase::none, "00000old", "", "00000old", "00000new"};
  const CookieState staged{Phase::staged, "00000old", "00000new", "00000old", "00000new"};
  const CookieState mistyped{Phase::staged, "00000old", "00000nev", "00000old", "00000nev"};
  const CookieState committed{Phase::committed, "00000new", "00000old", "00000new", ""};
  const CookieState retired{Phase::none, "00000new", "", "00000new", ""};
};

TEST_F(CookieStateTest, EachStepNeedsTheStepBeforeOnEveryMember) {
  EXPECT_TRUE(allows("stage", prepared, untouched));
  EXPECT_FALSE(allows("stage", prepared, mistyped));
  for (const auto& member : {untouched, prepared, mistyped})
    EXPECT_FALSE(allows("commit", staged, member));
  for (const auto& member : {staged, committed, retired})
    EXPECT_TRUE(allows("commit", staged, member));
  EXPECT_FALSE(allows("retire", committed, staged));
  EXPECT_TRUE(allows("retire", committed, committed));
  EXPECT_TRUE(allows("retire", committed, retired));
}

TEST_F(CookieStateTest, ASilentMemberStopsEveryStep) {
  const Error silent = make_error(Errc::timeout, "no answer");
  EXPECT_FALSE(allows("stage", prepared, silent));
  EXPECT_FALSE(allows("commit", staged, silent));
  EXPECT_FALSE(allows("retire", committed, silent));
}

TEST_F(CookieStateTest, AFileThatWasChangedAfterItsStepIsNoticed) {
  CookieState deleted = staged, reverted = committed;
  deleted.also_after_restart.clear();
  reverted.used_after_restart = "00000old";
  EXPECT_FALSE(allows("commit", staged, deleted));
  EXPECT_FALSE(allows("retire", committed, reverted));
  EXPECT_FALSE(share_cookie_after_restart(committed, deleted));
  EXPECT_FALSE(share_cookie_after_restart(committed, mistyped));
}

TEST_F(CookieStateTest, NoOrderOfStepsTyposAndRestartsSplitsTwoNodes) {
  int finished = 0;
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    Prng prng(seed);
    std::vector<CookieState> nodes{untouched, untouched};
    for (int turn = 0; turn < 100; ++turn) {
      const auto index = prng.below(2), action = prng.below(5);
      CookieState& own = nodes[index];
      const std::string next = own.also_after_restart, typed = std::to_string(prng.below(2));
      try_step(action, own, nodes[1 - index]);
      if (action == 3 && own.phase != Phase::staged && typed != own.used)
        own.also_after_restart = typed;
      if (action == 4)
        own = {next.empty() ? Phase::none : Phase::staged, own.used, next, own.used, next};
      ASSERT_TRUE(share_cookie_after_restart(nodes[0], nodes[1])) << "seed " << seed;
    }
    finished += nodes[0].used != untouched.used ? 1 : 0;
  }
  EXPECT_GT(finished, 100);
}

TEST_F(CookieStateTest, AnAnswerIsReadBackUnlessItNamesNoCookie) {
  EXPECT_FALSE(read_cookie_answer(boost::json::object{{"message", "staged"}}));
  for (const auto& state : {untouched, prepared, staged, committed})
    EXPECT_EQ(read_cookie_answer(cookie_answer(state, "")).value(), state);
}

}  // namespace
}  // namespace warren::transport
