// The causes that `explain queue` gives for waiting messages.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/control/verdict/conditions.h"
#include "node/control/verdict/queue_checks.h"
#include "node/stats/queue_reasons.h"

namespace warren::server {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr Millis kMinute = 60'000;

std::vector<std::string> causes_of_wait(const QueueFacts& facts) {
  return explain_conditions({}, facts).obstacles;
}

QueueFacts waiting(std::vector<ConsumerFacts> consumers) {
  QueueFacts facts;
  facts.ready = 40;
  facts.consumers = std::move(consumers);
  return facts;
}

ConsumerFacts busy(std::string who, Millis oldest) {
  return {std::move(who), true, 20, 20, oldest};
}

TEST(QueueReasons, AQueueThatNothingHoldsUpHasNone) {
  QueueFacts facts;
  facts.in = facts.out = 100;
  facts.confirm_s = 0.0004;
  facts.sync_s = 0.0003;
  EXPECT_THAT(causes_of_wait(facts), IsEmpty());
  EXPECT_THAT(ruled_out_causes(facts),
              ElementsAre("a confirm takes 0.4 ms", HasSubstr("disc takes 0.3 ms")));
}

QueueFacts with_busy_key() {
  QueueFacts facts = waiting({{"idle", true, 20, 0}});
  broker::KeyReport key{"big\n", broker::KeyReport::State::held, 40, 1};
  key.consumer.emplace().tag = "slow\x1b";
  facts.groups = KeyFacts{{.keys = 1, .messages = 41, .largest = key}, true};
  return facts;
}

TEST(QueueReasons, IdleConsumersAreBlamedOnlyIfAKeyIsFree) {
  auto facts = with_busy_key();
  EXPECT_THAT(causes_of_wait(facts), ElementsAre(HasSubstr("every key is busy")));
  facts.groups->look_ahead.unread = 5;
  EXPECT_THAT(causes_of_wait(facts), ElementsAre(HasSubstr("searching for a free key")));
  facts.groups->look_ahead.has_free = true;
  EXPECT_THAT(causes_of_wait(facts), ElementsAre(HasSubstr("clients do not read")));
}

TEST(QueueReasons, AFullLookAheadNamesItsKeyToReadersOnly) {
  auto facts = with_busy_key();
  facts.groups->look_ahead.unread = 5;
  facts.groups->look_ahead.is_full = true;
  EXPECT_THAT(causes_of_wait(facts).back(),
              AllOf(HasSubstr("full with 41 messages, so the 5 behind"),
                    HasSubstr("key 'big\\x0a' has 40 waiting"), HasSubstr("consumer 'slow\\x1b'")));
  facts.groups->shows_keys = false;
  EXPECT_THAT(causes_of_wait(facts), testing::Each(testing::Not(HasSubstr("big"))));
}

TEST(QueueReasons, ALookAheadFullOfFreeKeysIsNoReason) {
  auto facts = with_busy_key();
  facts.groups->look_ahead.is_full = facts.groups->look_ahead.has_free = true;
  EXPECT_EQ(causes_of_wait(facts).size(), 2U);
  facts.groups->look_ahead.messages = 100'000;
  EXPECT_EQ(causes_of_wait(facts).size(), 1U);
}

TEST(QueueReasons, WhatBlocksPublishersComesFirst) {
  auto facts = waiting({});
  facts.alarm = "low on memory";
  facts.waits = {{"rabbit@a", "over the quota", 3, "user 'etl' on a:1 -> b:2"}};
  EXPECT_THAT(
      causes_of_wait(facts),
      ElementsAre("publishers to all queues are blocked: low on memory",
                  "3 publishing connections in its virtual host wait on rabbit@a: over the quota "
                  "(such as user 'etl' on a:1 -> b:2)",
                  "40 messages wait and nobody consumes"));
}

TEST(QueueReasons, NamesTheLastConsumerAndHowItEnded) {
  auto facts = waiting({});
  facts.now_ms = 20 * kMinute;
  facts.former =
      broker::FormerConsumer{"ctag1", "127.0.0.1:5 -> 127.0.0.1:6 (1)", true, 6 * kMinute};
  EXPECT_THAT(causes_of_wait(facts),
              ElementsAre(AllOf(HasSubstr("'ctag1'"), HasSubstr("was cancelled 14 min ago"))));
  facts.former->cancelled = false;
  EXPECT_THAT(causes_of_wait(facts), ElementsAre(HasSubstr("ended with its channel 14 min ago")));
}

TEST(QueueReasons, NamesWhoHoldsTheOldestMessages) {
  EXPECT_THAT(
      causes_of_wait(waiting({busy("a", kMinute), busy("b", 14 * kMinute)})),
      ElementsAre(
          AllOf(HasSubstr("each active consumer (2)"),
                HasSubstr("b holds 20, the oldest for 14 min; a holds 20, the oldest for 60 s"))));
}

TEST(QueueReasons, ASingleActiveConsumerIsNamed) {
  auto facts = waiting({busy("a", 0), {"b", false, 20, 0}});
  facts.single_active = true;
  EXPECT_THAT(causes_of_wait(facts),
              ElementsAre(AllOf(HasSubstr("the single active consumer"),
                                HasSubstr("a holds 20; 1 others stand by"))));
}

TEST(QueueReasons, AChannelsSharedPrefetchAndAClientThatDoesNotReadAreToldApart) {
  ConsumerFacts one{"a", true, 0, 5};
  one.shares_prefetch = true;
  EXPECT_THAT(causes_of_wait(waiting({one})),
              ElementsAre(HasSubstr("prefetch of a whole channel is used up: a holds 5")));
  one.shares_prefetch = false;
  one.unread_bytes = 600 << 10;
  EXPECT_THAT(causes_of_wait(waiting({one})),
              ElementsAre(HasSubstr("a does not read from its connection, 600 KiB wait")));
}

TEST(QueueReasons, TheConsumersOfAPausedQueueAreNotBlamed) {
  auto facts = waiting({busy("a", 0)});
  facts.state = "paused";
  EXPECT_THAT(causes_of_wait(facts), IsEmpty());
}

TEST(QueueReasons, MessagesThatDieFasterThanTheyAreConsumed) {
  QueueFacts facts;
  facts.in = 12, facts.died = 10, facts.out = 2;
  EXPECT_THAT(causes_of_wait(facts), ElementsAre(AllOf(HasSubstr("10.0/s"), HasSubstr("2.0/s"))));
  facts.died = 1;
  EXPECT_THAT(causes_of_wait(facts), IsEmpty());
}

TEST(QueueReasons, DeadLettersThatNobodyTakes) {
  QueueFacts facts;
  facts.dead_letters = 7;
  facts.dead_letter_exchange = "dead";
  EXPECT_THAT(causes_of_wait(facts),
              ElementsAre(AllOf(HasSubstr("7 dead letters"), HasSubstr("'dead'"))));
}

TEST(QueueReasons, SlowConfirmsAreTheDiscsOrACopys) {
  QueueFacts facts;
  facts.confirm_s = 0.4;
  facts.sync_s = 0.3;
  facts.behind = {"the one on rabbit@b lacks 12 entries"};
  EXPECT_THAT(causes_of_wait(facts), ElementsAre(HasSubstr("this node's disc takes 300.0 ms")));
  facts.sync_s = 0.001;
  EXPECT_THAT(causes_of_wait(facts),
              ElementsAre(AllOf(HasSubstr("400.0 ms"), HasSubstr("rabbit@b lacks 12"))));
  facts.behind.clear();
  EXPECT_THAT(causes_of_wait(facts), ElementsAre("a confirm takes 400.0 ms on average"));
}

TEST(QueueReasons, MoreComesInThanGoesOut) {
  auto facts = waiting({busy("a", 0)});
  facts.in = 96, facts.out = 35;
  EXPECT_THAT(causes_of_wait(facts),
              ElementsAre(HasSubstr("each active consumer"),
                          "more messages come in (96.0/s) than go out (35.0/s)"));
}

TEST(QueueReasons, ACauseThatHasBecomeAFaultIsNamedOnce) {
  QueueFacts facts = waiting({});
  facts.in = 2;
  facts.dead_letters = 7;
  const QueueHealth queue{.ready = 40, .gain = 2, .keeps_refused = true};
  EXPECT_THAT(explain_conditions(queue, facts).obstacles,
              ElementsAre(HasSubstr("cannot deliver its dead letters"), HasSubstr("it grows"),
                          HasSubstr("nobody consumes")));
}

}  // namespace
}  // namespace warren::server
