// A queue whose leader changes: its clients see a pause.

#include "tests/node/queues/group/group_fixture.h"

namespace warren::broker::test {
namespace {

using Bodies = std::vector<std::string>;
using Numbers = std::vector<std::int64_t>;

TEST_F(GroupTest, PublishesAndDeliversThroughWhoeverLeads) {
  declare();
  elect(2);
  run();
  auto& c = client_on(1);
  confirms_on(c);
  expect_confirms(2);
  publish(c, "q", "a");
  publish(c, "q", "b");
  settle();
  EXPECT_EQ(confirms_.take(c.receive()), Numbers{}) << "no majority yet";
  run();
  EXPECT_EQ(confirms_.take(c.receive()), (Numbers{1, 2}));
  for (const MemberId member : {1, 2, 3}) {
    auto& consumer = client_on(member);
    consumer.send(1, amqp::BasicGet{0, "q", true});
    run();
    const auto got = consumer.receive();
    ASSERT_EQ(got.size(), 1U);
    EXPECT_EQ(got.front().body, member == 3 ? "" : member == 1 ? "a" : "b");
  }
}

TEST_F(GroupTest, NothingIsDeliveredBeforeAMajorityHasIt) {
  declare();
  elect(1);
  run();
  auto& c = client_on(1);
  consume(c, "q", "tag");
  run();
  c.receive();
  publish(c, "q", "a");
  settle();
  EXPECT_EQ(bodies(c.receive()), Bodies{});
  elect(2, 0);  // and nobody else has it
  run();
  EXPECT_EQ(bodies(c.receive()), Bodies{"a"}) << "sent again to the next leader";
}

TEST_F(GroupTest, I14_NothingIsDeliveredWhileAnotherMayLead) {
  declare();
  elect(1);
  run();
  auto& c = client_on(1);
  publish(c, "q", "a");
  publish(c, "q", "b");
  run();
  queue_.in_doubt = true;
  consume(c, "q", "tag");
  c.send(1, amqp::BasicGet{0, "q", true});
  run();
  for (const auto& frame : c.receive()) EXPECT_EQ(frame.id(), amqp::BasicConsumeOk::kId);
  queue_.in_doubt = false;
  commit();  // nothing new, but the queue hears that it may go on
  run();
  Bodies got;
  for (const auto& frame : c.receive()) got.push_back(frame.body);
  std::sort(got.begin(), got.end());
  EXPECT_EQ(got, (Bodies{"a", "b"}));
}

/// The heart of it: confirms, order, what is held, and nothing twice.
TEST_F(GroupTest, ANewLeaderIsAPauseAndNothingElse) {
  declare();
  elect(2);
  run();
  auto& publisher = client_on(1);
  auto& consumer = client_on(3);
  confirms_on(publisher);
  consume(consumer, "q", "tag");
  run();
  consumer.receive();
  expect_confirms(5);
  for (const char* body : {"a", "b"}) publish(publisher, "q", body);
  run();
  EXPECT_EQ(confirms_.take(publisher.receive()), (Numbers{1, 2}));
  EXPECT_EQ(bodies(consumer.receive()), (Bodies{"a", "b"}));
  ack(consumer, 1, false);
  run();
  for (const char* body : {"c", "d", "e"}) {
    publish(publisher, "q", body);
    settle();
  }
  elect(1, 1);  // it has "c", of which nobody heard
  run();
  EXPECT_EQ(confirms_.take(publisher.receive()), (Numbers{3, 4, 5}));
  EXPECT_EQ(bodies(consumer.receive()), (Bodies{"c", "d", "e"})) << "neither again what is held, nor anything twice";
  EXPECT_EQ(stats().unacked, 4U);
  ack(consumer, 5, true);
  run();
  EXPECT_EQ(stats().unacked + stats().ready, 0U);
}

TEST_F(GroupTest, CNS27_AConsumerMayAskToBeCancelledByANewLeader) {
  declare();
  elect(2);
  run();
  auto& client = client_on(1, cancel_notify());
  amqp::BasicConsume method;
  method.queue = "q";
  method.consumer_tag = "ends";
  FieldTable arguments;
  arguments.set("x-cancel-on-ha-failover", FieldValue(true));
  const std::string pairs = arguments.encode();
  method.arguments.pairs = pairs;
  client.send(1, method);
  run();
  publish(client, "q", "a");
  run();
  EXPECT_EQ(bodies(client.receive()), Bodies{"a"}) << "a leader had been there before the consumer";
  elect(3);
  run();
  const auto told = client.receive();
  ASSERT_EQ(told.size(), 1U);
  EXPECT_EQ(told[0].frame.as<amqp::BasicCancel>().consumer_tag, "ends");
  EXPECT_EQ(stats().consumers, 0U);
  EXPECT_EQ(stats().unacked, 1U) << "what it holds stays with the channel";
}

TEST_F(GroupTest, AnAcknowledgementThatTheOldLeaderTookAlongIsSaidAgain) {
  declare();
  elect(2);
  run();
  auto& c = client_on(1);
  consume(c, "q", "tag");
  publish(c, "q", "a");
  run();
  c.receive();
  ack(c, 1, false);
  settle();
  elect(3, 0);
  run();
  EXPECT_EQ(bodies(c.receive()), Bodies{});
  EXPECT_EQ(stats().unacked + stats().ready, 0U);
}

/// The copy that force_recover went on with may have other messages where a lost one had those that clients got.
TEST_F(GroupTest, AnAcknowledgementOfALostCopysMessageTakesNoOther) {
  declare();
  elect(2);
  run();
  auto& c = client_on(1);
  consume(c, "q", "tag");
  for (const char* body : {"a", "b"}) publish(c, "q", body);
  run();
  EXPECT_EQ(bodies(c.receive()), (Bodies{"a", "b"}));
  ack(c, 2, true);
  settle();
  queue_.disputed = 2;
  elect(3, 0);
  run();
  EXPECT_EQ(bodies(c.receive()), Bodies{"b"});
  EXPECT_EQ(stats().unacked + stats().ready, 1U);
}

TEST_F(GroupTest, WhatWasDeliveredWithoutAcknowledgementsDoesNotComeAgain) {
  declare();
  elect(2);
  run();
  auto& c = client_on(1);
  for (const char* body : {"a", "b"}) publish(c, "q", body);
  run();
  c.send(1, amqp::BasicGet{0, "q", true});
  run();
  c.receive();
  consume(c, "q", "tag", true);
  run();
  EXPECT_EQ(bodies(c.receive()), Bodies{"b"});
  elect(3, 0);  // it knows that neither "a" nor "b" has gone
  run();
  EXPECT_EQ(bodies(c.receive()), Bodies{});
  EXPECT_EQ(stats().unacked + stats().ready, 0U);
}

/// Whether or not the former leader has sent its dead letter: the new one does not know it.
TEST_F(GroupTest, WhatWasRejectedDoesNotComeAgain) {
  FieldTable arguments;
  arguments.set("x-dead-letter-exchange", FieldValue(std::string()));
  arguments.set("x-dead-letter-routing-key", FieldValue(std::string("dead")));
  declare(std::move(arguments));
  queue_on(1, "dead");
  elect(2);
  run();
  auto& c = client_on(1);
  consume(c, "q", "tag");
  for (const char* body : {"a", "b", "c"}) publish(c, "q", body);
  run();
  c.receive();
  c.send(1, amqp::BasicReject{1, false});
  settle();
  elect(3, 0);
  c.send(1, amqp::BasicReject{2, false});  // nobody leads
  run();
  EXPECT_EQ(bodies(c.receive()), Bodies{});
  EXPECT_GE(ready_on(1, "dead"), 2U);
  EXPECT_EQ(stats().unacked, 1U);
  EXPECT_EQ(stats().ready, 0U);
}

/// Found by the simulator: between what its node told the new leader and the moment when that served, a client's word
/// went to nobody, and the message stayed with it for ever.
TEST_F(GroupTest, WhatClientsSettleWhileALeaderTakesOverCounts) {
  declare();
  elect(2);
  run();
  auto& acknowledges = client_on(1);
  auto& leaves = client_on(1);
  for (auto* c : {&acknowledges, &leaves}) {
    c->send(1, amqp::BasicQos{0, 1, false});
    consume(*c, "q", "tag");
  }
  publish(acknowledges, "q", "a");
  publish(acknowledges, "q", "b");
  run();
  ASSERT_EQ(bodies(acknowledges.receive()), Bodies{"a"});
  ASSERT_EQ(bodies(leaves.receive()), Bodies{"b"});
  const auto carry = [&](MemberId from, MemberId to) {
    turn(node(from));
    for (const auto& frame : std::exchange(net_.wire(from, to), {})) broker(to).pipes().on_frame(from, frame);
  };
  elect(3);
  carry(3, 1);
  carry(1, 3);  // and waits for the word of node 2
  ack(acknowledges, 1, false);
  leaves.send(1, amqp::ChannelClose{});
  run();
  EXPECT_EQ(bodies(acknowledges.receive()), Bodies{"b"});
  EXPECT_EQ(stats().unacked, 1U);
  ack(acknowledges, 2, false);
  run();
  EXPECT_EQ(stats().unacked + stats().ready, 0U);
}

/// The new leader forgets with the session what that node had told it, and asks again.
TEST_F(GroupTest, WhoseSessionEndsBeforeTheLeaderServesIsServedToo) {
  declare();
  elect(2);
  run();
  auto& c = client_on(1);
  confirms_on(c);
  consume(c, "q", "tag");
  publish(c, "q", "a");
  run();
  expect_confirms(2);
  EXPECT_EQ(confirms_.take(c.receive()), Numbers{1});
  const auto carry = [&](MemberId from, MemberId to) {
    turn(node(from));
    for (const auto& frame : std::exchange(net_.wire(from, to), {})) broker(to).pipes().on_frame(from, frame);
  };
  elect(3);
  carry(3, 1);
  carry(1, 3);  // and waits for the word of node 2
  broker(3).pipes().on_node_down(1);
  run();
  publish(c, "q", "b");
  run();
  pass(2'000);
  EXPECT_EQ(confirms_.take(c.receive()), Numbers{2});
}

/// Found by the simulator: a get on its way to a leader that led anew took a message along, to nobody.
TEST_F(GroupTest, AGetThatReachesTheNextLeaderFirstKeepsNothing) {
  declare();
  elect(2);
  run();
  auto& c = client_on(1);
  publish(c, "q", "a");
  run();
  part(1, 2);
  c.send(1, amqp::BasicGet{0, "q", false});
  settle();
  elect(2);
  pass(1'100);  // longer than it waits for node 1
  join(1, 2);
  run();
  const auto got = c.receive();
  ASSERT_EQ(got.size(), 1U);
  EXPECT_EQ(got.front().body, "a");
  ack(c, 1, false);
  run();
  EXPECT_EQ(stats().unacked + stats().ready, 0U);
}

/// Found by the simulator: a client had its declare-ok, and the queue expired as if nobody had declared it.
TEST_F(GroupTest, QUE13_ADeclareThatWaitsForTheLeaderRenewsTheQueue) {
  FieldTable arguments;
  arguments.set("x-expires", FieldValue(std::int64_t{20'000}));
  declare(std::move(arguments), metadata::QueueType::classic);
  elect(2);
  run();
  auto& c = client_on(1);
  const amqp::QueueDeclare again{0, "q", true};
  for (const bool on_its_way : {false, true}) {
    ASSERT_EQ(ask(c, again).id(), amqp::QueueDeclareOk::kId);
    pass(15'000);
    part(1, 2);
    if (!on_its_way) give_up(1, 2);
    c.send(1, again);
    settle();
    if (on_its_way) give_up(1, 2);
    EXPECT_TRUE(c.receive().empty());
    join(1, 2);
    run();
    EXPECT_EQ(c.receive().size(), 1U);
    pass(10'000);
    ASSERT_TRUE(broker(3).queues().endpoint(uid_)) << on_its_way;
  }
  pass(11'000);
  EXPECT_FALSE(broker(3).queues().endpoint(uid_));
}

TEST_F(GroupTest, AGetThatWaitsForALeaderEndsWithItsChannel) {
  declare();
  elect(2);
  run();
  auto& c = client_on(1);
  publish(c, "q", "a");
  run();
  kill(2);
  give_up(1, 2);
  give_up(3, 2);
  c.send(1, amqp::BasicGet{0, "q", true});
  settle();
  node(1).clients.clear();  // the connection breaks
  settle();
  elect(3);
  run();
  EXPECT_EQ(stats().ready, 1U);
}

/// Found by the simulator: a refusal comes at once, a confirm later; the next leader took what stood behind the gap for
/// out of turn, and the publisher waited for ever.
TEST_F(GroupTest, WhatWasRefusedInBetweenHoldsNothingUp) {
  FieldTable arguments;
  arguments.set("x-overflow", FieldValue(std::string("reject-publish")));
  arguments.set("x-max-length-bytes", FieldValue(std::int64_t{10}));
  declare(std::move(arguments));
  for (const MemberId next : {3, 1}) {  // away from the client's node, and on it
    elect(2);
    run();
    auto& c = client_on(1);
    confirms_on(c);
    ConfirmLedger confirms;
    for (const char* body : {"a", "far too much for it", "c", "d"}) {
      publish(c, "q", body);
      settle();
    }
    for (std::uint64_t number = 1; number <= 4; ++number) confirms.sent(number);
    EXPECT_EQ(confirms.take(c.receive()), Numbers{-2});
    elect(next, 0);
    run();
    EXPECT_EQ(confirms.take(c.receive()), (Numbers{1, 3, 4}));
    EXPECT_EQ(stats().ready, 3U);
    c.send(1, amqp::QueuePurge{0, "q", false});
    run();
  }
}

/// Answers for what a leader sent before it was deposed say nothing of what it sends when it leads again.
TEST_F(GroupTest, ADeadLetterIsKeptUntilEachQueueHasIt) {
  FieldTable arguments;
  arguments.set("x-dead-letter-exchange", FieldValue(std::string("amq.fanout")));
  arguments.set("x-dead-letter-strategy", FieldValue(std::string("at-least-once")));
  arguments.set("x-overflow", FieldValue(std::string("reject-publish")));
  declare(std::move(arguments));
  queue_on(2, "there");
  queue_on(3, "away");
  for (const char* name : {"there", "away"}) everywhere(metadata::Bind{{"/", "amq.fanout", name, true, "", {}}});
  elect(1);
  run();
  auto& c = client_on(1);
  consume(c, "q", "tag");
  publish(c, "q", "a");
  run();
  c.receive();
  part(1, 2);
  part(1, 3);
  c.send(1, amqp::BasicReject{1, false});
  run();
  elect(1);
  pass(1'100);  // longer than it waits for the others
  EXPECT_EQ(bodies(c.receive()), Bodies{});
  join(1, 2);
  run();
  EXPECT_GT(ready_on(2, "there"), 0U);
  EXPECT_EQ(stats().unacked, 1U) << "one of its queues has it not";
  join(1, 3);
  run();
  EXPECT_GT(ready_on(3, "away"), 0U);
  EXPECT_EQ(stats().unacked, 0U);
}

TEST_F(GroupTest, TheNodeOfTheLeaderDies) {
  declare();
  elect(2);
  run();
  auto& publisher = client_on(1);
  auto& consumer = client_on(3);
  confirms_on(publisher);
  consume(consumer, "q", "tag");
  run();
  consumer.receive();
  publish(publisher, "q", "a");
  run();
  expect_confirms(3);
  EXPECT_EQ(confirms_.take(publisher.receive()), Numbers{1});
  publish(publisher, "q", "b");
  settle();
  kill(2);
  publish(publisher, "q", "c");
  settle();
  give_up(1, 2);
  give_up(3, 2);
  EXPECT_EQ(confirms_.take(publisher.receive()), Numbers{}) << "neither lost nor refused";
  elect(3, 1);
  run();
  EXPECT_EQ(confirms_.take(publisher.receive()), (Numbers{2, 3}));
  EXPECT_EQ(bodies(consumer.receive()), (Bodies{"a", "b", "c"}));
}

TEST_F(GroupTest, AQueueThatNobodyUsesIsOutOfReachWithItsLeader) {
  declare();
  elect(1);
  run();
  kill(1);
  give_up(2, 1);
  give_up(3, 1);
  pass(50);
  EXPECT_EQ(broker(2).queues().leader_of(uid_), 1U) << "the node that has to come back";
  pass(11'000);
  EXPECT_FALSE(broker(2).queues().endpoint(uid_)->reachable()) << "a client would wait for it";
  elect(3);
  run();
  EXPECT_TRUE(broker(2).queues().endpoint(uid_)->reachable());
}

TEST_F(GroupTest, WhoHoldsWhatIsNotWaitedForEverAndComesAgain) {
  declare();
  elect(2);
  run();
  auto& gone = client_on(1);
  auto& other = client_on(3);
  consume(gone, "q", "tag");
  publish(other, "q", "a");
  run();
  gone.receive();
  node(1).alive = false;  // it hangs, and its streams stand
  elect(3);
  settle();
  consume(other, "q", "tag");
  run();
  EXPECT_EQ(bodies(other.receive()), Bodies{}) << "node 1 may still say that its client has it";
  pass(1'100);
  EXPECT_EQ(bodies(other.receive()), Bodies{}) << "the roster names node 1";
  pass(broker(3).options().queue.consumer_grace_ms);
  EXPECT_EQ(bodies(other.receive()), Bodies{"a"});
}

TEST_F(GroupTest, WithoutALeaderPublishersWaitAndAreThenRefused) {
  declare();
  elect(2);
  run();
  auto& c = client_on(1, cancel_notify());
  confirms_on(c);
  broker(2).queues().deposed(uid_);
  settle();
  expect_confirms(2);
  publish(c, "q", "a");
  pass(2'000);
  EXPECT_EQ(confirms_.take(c.receive()), Numbers{});
  pass(11'000);
  EXPECT_EQ(confirms_.take(c.receive()), Numbers{-1});
  publish(c, "q", "b");
  run();
  EXPECT_EQ(confirms_.take(c.receive()), Numbers{-2});
  elect(3);
  run();
  expect_confirms(1);
  publish(c, "q", "c");
  run();
  EXPECT_EQ(confirms_.take(c.receive()), Numbers{3});
}

TEST_F(GroupTest, QUE18_TheSingleActiveConsumerStaysWhenTheLeaderMoves) {
  FieldTable arguments;
  arguments.set("x-single-active-consumer", FieldValue(true));
  declare(std::move(arguments));
  elect(2);
  run();
  auto& first = client_on(3);  // node 1 is heard before it
  auto& second = client_on(1);
  first.send(1, amqp::BasicQos{0, 1, false});
  consume(first, "q", "first");
  run();
  consume(second, "q", "second");
  run();
  first.receive();
  second.receive();
  for (const MemberId next : {1, 3, 2}) {  // holding nothing, then something
    publish(second, "q", "a");
    publish(second, "q", "b");
    elect(next, 0);
    run();
    EXPECT_EQ(stats().single_active_tag, "first");
    EXPECT_EQ(bodies(second.receive()), Bodies{});
  }
  EXPECT_EQ(bodies(first.receive()), Bodies{"a"});
  first.send(1, amqp::ChannelClose{});
  run();
  EXPECT_EQ(stats().single_active_tag, "second");
  EXPECT_EQ(bodies(second.receive()).size(), 6U);
  elect(1);
  run();
  EXPECT_EQ(stats().single_active_tag, "second") << "it heard so when the first one left";
}

/// The active one leaves between its node's word to the new leader and the moment when that serves.
TEST_F(GroupTest, ASingleActiveConsumerThatDoesNotComeBackIsReplaced) {
  FieldTable arguments;
  arguments.set("x-single-active-consumer", FieldValue(true));
  declare(std::move(arguments));
  elect(2);
  run();
  auto& first = client_on(1);
  auto& second = client_on(1);
  consume(first, "q", "first");
  run();
  consume(second, "q", "second");
  run();
  const auto carry = [&](MemberId from, MemberId to) {
    turn(node(from));
    for (const auto& frame : std::exchange(net_.wire(from, to), {})) broker(to).pipes().on_frame(from, frame);
  };
  elect(3);
  carry(3, 1);
  carry(1, 3);  // and waits for the word of node 2
  first.send(1, amqp::BasicCancel{"first", false});
  run();
  pass(3'100);
  EXPECT_EQ(stats().single_active_tag, "second");
}

TEST_F(GroupTest, AnAcknowledgementIsRememberedUntilTheGroupHasIt) {
  declare();
  elect(2);
  run();
  auto& c = client_on(1);
  consume(c, "q", "tag");
  publish(c, "q", "a");
  run();
  c.receive();
  ack(c, 1, false);
  for (int i = 0; i < 20; ++i) {  // its leader reaches no majority
    ClusterTest::pass(500);
    for (Node& n : nodes_) n.broker->tick();
  }
  elect(3, 0);
  run();
  EXPECT_EQ(bodies(c.receive()), Bodies{});
  EXPECT_EQ(stats().unacked + stats().ready, 0U);
}

TEST_F(GroupTest, WhatIsAnsweredHoldsWithTheNextLeader) {
  declare();
  elect(2);
  run();
  auto& c = client_on(1);
  for (const char* body : {"a", "b", "c"}) publish(c, "q", body);
  c.send(1, amqp::TxSelect{});
  c.send(1, amqp::BasicGet{0, "q", false});
  run();
  c.receive();
  ack(c, 1, false);
  c.send(1, amqp::TxCommit{});
  settle();
  EXPECT_TRUE(c.receive().empty()) << "no majority has the acknowledgement";
  commit();
  settle();
  auto said = c.receive();
  ASSERT_EQ(said.size(), 1U);
  EXPECT_EQ(said.front().id(), amqp::TxCommitOk::kId);
  c.send(1, amqp::QueuePurge{0, "q", false});
  settle();
  EXPECT_TRUE(c.receive().empty()) << "no majority has the purge";
  commit();
  settle();
  said = c.receive();
  ASSERT_EQ(said.size(), 1U);
  EXPECT_EQ(said.front().frame.as<amqp::QueuePurgeOk>().message_count, 2U);
  kill(1);
  give_up(2, 1);
  give_up(3, 1);
  elect(3, 0);
  run();
  EXPECT_EQ(stats().unacked + stats().ready, 0U);
}

TEST_F(GroupTest, DeletingItEndsEverywhere) {
  declare();
  elect(2);
  run();
  auto& c = client_on(1, cancel_notify());
  consume(c, "q", "tag");
  publish(c, "q", "a");
  run();
  c.receive();
  everywhere(metadata::DeleteQueue{"/", "q"});
  run();
  const auto said = c.receive();
  ASSERT_EQ(said.size(), 1U);
  EXPECT_EQ(said.front().id(), amqp::BasicCancel::kId);
  for (Node& n : nodes_) {
    EXPECT_EQ(static_cast<GroupEnv&>(*n.env).copies, 0);
    EXPECT_EQ(n.broker->queues().endpoint(uid_), nullptr);
  }
}

class GroupEndTest : public GroupTest {
 protected:
  /// A channel with a consumer closes behind a commit, which only the end of the queue answers.
  void close_and_delete(MemberId leader, bool stays) {
    declare();
    elect(leader);
    run();
    auto& c = client_on(1, cancel_notify());
    consume(c, "q", "tag");
    c.send(1, amqp::TxSelect{});
    run();
    c.receive();
    if (!stays) broker(leader).queues().deposed(uid_);
    settle();
    publish(c, "q", "a");
    c.send(1, amqp::TxCommit{});
    c.send(1, amqp::ChannelClose{});
    settle();  // no majority has the message
    EXPECT_TRUE(c.receive().empty());
    everywhere(metadata::DeleteQueue{"/", "q"});
    run();
    const auto said = c.receive();
    ASSERT_EQ(said.size(), 3U) << "the consumer's end, the commit's answer and the channel's";
    EXPECT_EQ(said.front().id(), amqp::BasicCancel::kId);
    EXPECT_EQ(said.back().id(), amqp::ChannelCloseOk::kId);
  }
};

TEST_F(GroupEndTest, NothingFollowsTheCloseOkWhenAQueueWithoutALeaderEnds) { close_and_delete(2, false); }
TEST_F(GroupEndTest, NothingFollowsTheCloseOkWhenAQueueOfItsNodeEnds) { close_and_delete(1, true); }

}  // namespace
}  // namespace warren::broker::test
