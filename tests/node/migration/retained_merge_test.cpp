#include "node/migration/mqtt/retained_merge.h"

#include <gtest/gtest.h>

#include "node/protocols/mqtt/state/stored_message.h"
#include "tests/node/migration/scripted_env.h"

namespace warren::migration {
namespace {

/// The old nodes `a` and `b` had the message "old". Then a client retained "new" in this cluster,
/// and `back` has begun.
class RetainedReturnTest : public ::testing::Test {
 protected:
  using Payloads = std::map<std::string, std::string>;

  void SetUp() override {
    context_.record.source.addresses["mqtt"] = {"a", "b"};
    env_.apply(metadata::PutVhost{{.name = "/"}});
    ASSERT_TRUE(merge({{"a", "old"}, {"b", "old"}}).has_moved);
    metadata::ChangeClientState change{"/"};
    change.put.push_back(
        {"/", metadata::kRetainedEntry + topic_.name, kRevision, 0, 0,
         broker::mqtt_state::make_record("amq.topic", "t", {"\0\0", 2}, "new", nullptr, 1)});
    env_.apply(change);
    context_.record.phase = Phase::returning;
    ASSERT_TRUE(merge({{"a", "old"}, {"b", "old"}}).must_return);
  }

  RetainedDecision merge(const Payloads& answers, RetainedReading reading = {}) {
    for (const auto& [node, payload] : answers) reading.copies[node].payload = payload;
    RetainedDecision decision = merge_retained(context_, topic_, reading);
    if (!decision.change.put.empty() || !decision.change.erase.empty()) env_.apply(decision.change);
    return decision;
  }

  RetainedDecision merge_after_return(const Payloads& answers) {
    return merge(answers, {.returned = kRevision});
  }

  static constexpr std::uint64_t kRevision = 77;
  ScriptedEnv env_;
  Context context_{env_, ScriptedEnv::moving_record()};
  const ObjectName topic_{"/", "t"};
};

TEST_F(RetainedReturnTest, AMessageThatAllNodesHaveStoredReturnsOnce) {
  EXPECT_TRUE(merge_after_return({{"a", "new"}, {"b", "new"}}).has_returned);
  const RetainedDecision later = merge({{"a", "new"}, {"b", "new"}});
  EXPECT_FALSE(later.must_return);
  EXPECT_FALSE(later.is_missing);
}

TEST_F(RetainedReturnTest, ANodeThatStillHasTheFormerMessageGetsTheNewOneAgain) {
  EXPECT_FALSE(merge_after_return({{"a", "new"}, {"b", "old"}}).has_returned);
  EXPECT_TRUE(merge({{"a", "new"}, {"b", "old"}}).must_return);
  EXPECT_TRUE(merge_after_return({{"a", "new"}, {"b", "new"}}).has_returned);
  EXPECT_FALSE(merge({{"a", "new"}, {"b", "new"}}).must_return);
}

TEST_F(RetainedReturnTest, ANodeThatWasDownGetsTheMessageWhenItAnswers) {
  merge_after_return({{"a", "new"}});
  EXPECT_FALSE(merge({{"a", "new"}}).must_return);
  EXPECT_TRUE(merge({{"a", "new"}, {"b", "old"}}).must_return);
}

TEST_F(RetainedReturnTest, AMessageThatIsNotSentAgainIsReportedAsMissing) {
  merge_after_return({{"a", "new"}, {"b", "old"}});
  const RetainedDecision later = merge({{"a", "new"}, {"b", "old"}}, {.may_return_again = false});
  EXPECT_FALSE(later.must_return);
  EXPECT_TRUE(later.is_missing);
}

TEST_F(RetainedReturnTest, ANodeThatStoresTheMessageLateDoesNotHideAnotherThatLacksIt) {
  merge_after_return({{"a", "old"}, {"b", "old"}});
  EXPECT_TRUE(merge({{"a", "new"}, {"b", "old"}}).must_return);
}

TEST_F(RetainedReturnTest, AClearedMessageDoesNotComeBackFromANodeThatWasDown) {
  env_.apply(
      metadata::ChangeClientState{.vhost = "/", .erase = {metadata::kRetainedEntry + topic_.name}});
  ASSERT_TRUE(merge({{"a", "old"}}).must_return);
  merge({{"a", ""}}, {.returned = 0});
  EXPECT_TRUE(merge({{"a", ""}, {"b", "old"}}).must_return);
  EXPECT_EQ(retained_here(context_, topic_).payload, "");
}

TEST_F(RetainedReturnTest, ANodeThatHadNeverAnsweredGetsTheMessage) {
  context_.record.source.addresses["mqtt"].emplace_back("c");
  merge_after_return({{"a", "new"}, {"b", "new"}});
  EXPECT_TRUE(merge({{"a", "new"}, {"b", "new"}, {"c", "old"}}).must_return);
}

TEST_F(RetainedReturnTest, AClientsLaterMessageOnALackingNodeIsNotOverwritten) {
  merge_after_return({{"a", "new"}});
  EXPECT_FALSE(merge({{"a", "new"}, {"b", "later"}}).must_return);
  EXPECT_EQ(retained_here(context_, topic_).payload, "later");
}

}  // namespace
}  // namespace warren::migration
