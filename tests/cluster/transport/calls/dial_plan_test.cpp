#include "cluster/transport/calls/dial_plan.h"

#include <gtest/gtest.h>

namespace warren::transport {
namespace {

/// A question mark follows each address that the name does not lead to.
std::string plan_of(const DialFacts& facts) {
  std::string text;
  for (const DialCandidate& each : dial_candidates(facts))
    text += each.at.address + std::to_string(each.at.port) + (each.is_named ? " " : "? ");
  return text;
}

TEST(DialPlanTest, TheLastGoodAddressAndPortComeFirst) {
  DialFacts facts;
  facts.known.answer = {std::string("a"), std::string("b")};
  facts.known.last_good = net::Endpoint{"b", 2};
  facts.usual_ports = {1, 0, 2};
  EXPECT_EQ(plan_of(facts), "b2 a2 b1 a1 ");
}

TEST(DialPlanTest, AFreshAnswerOverrulesTheLastGoodAddressButNotACaller) {
  DialFacts facts;
  facts.known = {{"a"}, net::Endpoint{"old", 1}, net::Endpoint{"caller", 1}};
  EXPECT_EQ(plan_of(facts), "a1 caller1? old1? ");
  facts.is_answer_fresh = true;
  EXPECT_EQ(plan_of(facts), "a1 caller1? ");
}

}  // namespace
}  // namespace warren::transport
