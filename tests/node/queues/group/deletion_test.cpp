// The deletion of a queue while copies of it, or its sources, do not answer.

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "node/message/copy_record.h"
#include "node/queues/queue/publishing/publish_terms.h"
#include "tests/node/queues/group/group_fixture.h"

namespace warren::broker::test {
namespace {

class ClusterDeletionTest : public GroupTest {
 protected:
  ClusterDeletionTest() {
    metadata::PutCluster cluster;
    cluster.def = {std::string(16, 'c'), "rabbit@n1", {"lasting_transfers"}};
    everywhere(cluster);
    for (const Node& each : nodes_) {
      metadata::PutMember member;
      member.def.id = each.id;
      member.def.node_id = std::string(16, static_cast<char>('a' + each.id));
      member.def.name = "rabbit@n" + std::to_string(each.id);
      everywhere(member);
    }
    next_uid_ = uid_ + 1;
  }

  void delete_through(MemberId member, const char* name, const DeleteIf& condition = {}) {
    deletion_.reset();
    broker(member).delete_queue(broker(member).endpoint("/", name), condition,
                                [this](const QueueDeletion& end) { deletion_ = end; });
    run();
  }
  void pass_seconds(int seconds) {
    for (; seconds > 0; --seconds) pass(1'000);
  }

  std::optional<QueueDeletion> deletion_;
};

/// The queue `q` has a copy on each node, and may keep dead letters for `target`.
class SealedDeletionTest : public ClusterDeletionTest {
 protected:
  SealedDeletionTest() {
    FieldTable arguments;
    arguments.set("x-dead-letter-exchange", FieldValue(""));
    arguments.set("x-dead-letter-routing-key", FieldValue("target"));
    declare(arguments);
    queue_on(2, "target");
    elect(1);
    run();
  }

  bool has_left_remainder() const {
    return std::ranges::any_of(history_, [](const metadata::Command& command) {
      const auto* deletion = std::get_if<metadata::DeleteQueue>(&command);
      return deletion != nullptr && !deletion->remainder.empty();
    });
  }
  bool is_listed(const char* name) { return broker(2).endpoint("/", name) != nullptr; }
  void expect_target_to_stay() {
    delete_through(2, "target", {.empty = true});
    pass_seconds(12);
    ASSERT_TRUE(deletion_ && !deletion_->result);
    EXPECT_EQ(deletion_->result.error().code, Errc::unavailable);
    EXPECT_TRUE(is_listed("target"));
  }
};

TEST_F(SealedDeletionTest, AQueueThatOwesNothingLeavesNoRemainderEvenIfACopyIsCutOff) {
  part(2, 3);
  delete_through(2, "q");
  EXPECT_TRUE(deletion_ && deletion_->result);
  EXPECT_FALSE(is_listed("q"));
  EXPECT_FALSE(has_left_remainder());
}

TEST_F(SealedDeletionTest, AQueueWithoutALeaderDecidesAsARemainder) {
  kill(1);
  for (const MemberId member : {2, 3}) give_up(member, 1, true);
  delete_through(2, "q");
  pass_seconds(40);
  EXPECT_TRUE(has_left_remainder());
  elect(3);
  pass_seconds(5);
  EXPECT_EQ(broker(2).catalogue().find_queue(uid_), nullptr);
}

TEST_F(SealedDeletionTest, TheLeaderProposesNoDeletionBeforeItsSealIsCommitted) {
  broker(1).queue_deleter().end_if(uid_, {.unused = true}, [](const QueueDeletion&) {});
  settle();
  EXPECT_TRUE(is_listed("q"));
  run();
  EXPECT_FALSE(is_listed("q"));
  EXPECT_FALSE(has_left_remainder());
}

TEST_F(SealedDeletionTest, TheNextLeaderOfASealedQueueTakesNothingAndDeletesIt) {
  broker(1).queue_deleter().end_if(uid_, {.unused = true}, [](const QueueDeletion&) {});
  settle();
  node(3).env->majority = false;
  elect(3, SIZE_MAX);
  run();
  auto& client = client_on(3);
  confirms_on(client);
  client.send(publish_frame(1, Pub{"", "q", "late"}));
  run();
  EXPECT_EQ(stats().ready, 0U);
  node(3).env->majority = true;
  pass_seconds(2);
  EXPECT_EQ(broker(2).catalogue().find_queue(uid_), nullptr);
}

TEST_F(SealedDeletionTest, AQueueTakesNoTransferAfterItsDeletionHasCountedIt) {
  client_on(2).send(publish_frame(1, Pub{"", "target", "moved"}));
  run();
  const auto source = broker(2).endpoint("/", "target");
  BlockRef message;
  source->get(1'000, true,
              [&](const GetResult& got) { message = copy_record(got.delivery->message, {}); });
  run();
  const auto is_taken = [&](std::uint64_t number) {
    const PublishBatchRef batch(new PublishBatch(nullptr));
    batch->block = message;
    batch->count = 1;
    batch->terms = std::make_shared<PublishTerms>(
        PublishTerms{Transfer{source->def().uid, 1, 1, {}, {number}}});
    const RecordRef record{0, 0};
    const LogIndex before = queue_.last();
    broker(1).queues().served(uid_)->publish(*batch, {&record, 1});
    return queue_.last() != before;
  };
  EXPECT_TRUE(is_taken(1));
  run();
  broker(1).queue_deleter().end_if(uid_, {}, [this](const QueueDeletion& end) { deletion_ = end; });
  settle();
  ASSERT_TRUE(is_listed("q"));
  EXPECT_FALSE(is_taken(2));
  run();
  ASSERT_TRUE(deletion_ && deletion_->result);
  EXPECT_EQ(deletion_->messages, 1U);
}

TEST_F(SealedDeletionTest, AQueueIsNotKnownToBeEmptyWhileASourceHasNoLeader) {
  kill(1);
  for (const MemberId member : {2, 3}) give_up(member, 1, true);
  pass(50);
  expect_target_to_stay();
  delete_through(2, "target");
  EXPECT_FALSE(is_listed("target"));
}

TEST_F(SealedDeletionTest, TheCountOfADeletionIsAnEstimateWhileASourceHasNoLeader) {
  queue_on(2, "unrelated");
  client_on(2).send(publish_frame(1, Pub{"", "target", "m"}));
  run();
  kill(1);
  for (const MemberId member : {2U, 3U}) give_up(member, 1, true);
  pass(50);
  delete_through(2, "target");
  EXPECT_TRUE(deletion_ && deletion_->messages == Figure::estimate(1));
  delete_through(2, "unrelated");
  EXPECT_TRUE(deletion_ && deletion_->messages == 0);
}

TEST_F(SealedDeletionTest, AClientIsToldOfNoMessageInAnEmptyQueueWhileASourceHasNoLeader) {
  kill(1);
  for (const MemberId member : {2U, 3U}) give_up(member, 1, true);
  pass(50);
  amqp::QueueDelete deletion;
  deletion.queue = "target";
  const auto answer = ask(client_on(2), deletion);
  EXPECT_EQ(answer.frame.as<amqp::QueueDeleteOk>().message_count, 0U);
}

TEST_F(SealedDeletionTest, AQueueWithoutALeaderDelaysNoDeletionOfAQueueThatItCannotReach) {
  queue_on(2, "unrelated");
  kill(1);
  for (const MemberId member : {2U, 3U}) give_up(member, 1);
  pass_seconds(1);
  delete_through(2, "unrelated", {.empty = true});
  EXPECT_FALSE(is_listed("unrelated"));
}

TEST_F(SealedDeletionTest, ALinksQueueWithoutALeaderKeepsOnlyTheQueuesThatItFeeds) {
  queue_on(2, "unrelated");
  auto& client = client_on(2);
  amqp::QueueBind binding;
  binding.queue = "target";
  binding.exchange = "amq.fanout";
  client.send(1, binding);
  run();
  metadata::QueueDef upstream = *broker(2).catalogue().find_queue(uid_);
  upstream.name = "federation: from -> cluster:amq.fanout";
  upstream.uid = next_uid_++;
  upstream.arguments = {};
  upstream.arguments.set("x-internal-purpose", FieldValue("federation"));
  everywhere(metadata::DeclareQueue{std::move(upstream)});
  delete_through(2, "unrelated", {.empty = true});
  EXPECT_TRUE(deletion_ && deletion_->result);
  expect_target_to_stay();
}

TEST_F(SealedDeletionTest, ARemainderIsSealedBeforeItEnds) {
  const QueueDebts& debts = broker(1).queue_deleter().debts();
  everywhere(debts.deletion_of(*broker(1).catalogue().find_queue(uid_), true));
  settle();
  EXPECT_NE(broker(2).catalogue().find_queue(uid_), nullptr);
  pass_seconds(1);
  EXPECT_EQ(broker(2).catalogue().find_queue(uid_), nullptr);
}

TEST_F(SealedDeletionTest, AQueueIsNotKnownToBeEmptyWhileANodeIsSilent) {
  net_.stalled = {2, 1};
  expect_target_to_stay();
}

TEST_F(SealedDeletionTest, AnEmptyQueueIsDeletedOnceItsSourceHasTheNextLeader) {
  kill(1);
  delete_through(2, "target", {.empty = true});
  pass_seconds(1);
  EXPECT_TRUE(is_listed("target")) << "the session with the leader has not ended yet";
  for (const MemberId member : {2, 3}) give_up(member, 1, true);
  elect(3);
  pass_seconds(3);
  EXPECT_FALSE(is_listed("target"));
}

/// The client is on node 2, whose proposal is never committed, so the queue `q` stays counted.
class CountedDeletionTest : public ClusterDeletionTest {
 protected:
  CountedDeletionTest() {
    queue_on(2, "source");
    client_on(2).send(publish_frame(1, Pub{"", "source", "moved"}));
    run();
    broker(2).endpoint("/", "source")->get(1'000, true, [this](const GetResult& got) {
      message_ = copy_record(got.delivery->message, {});
    });
    run();
  }

  void count() {
    for (Node& each : nodes_) each.env->majority = false;
    delete_through(2, "q");
    ASSERT_TRUE(deletion_ && !deletion_->result);
    for (Node& each : nodes_) each.env->majority = true;
  }
  bool takes(MemberId server, const PublishBatchRef& batch) {
    batch->block = message_;
    batch->count = 1;
    const RecordRef record{0, 0};
    const auto queue = broker(server).queues().served(broker(server).endpoint("/", "q")->def().uid);
    const std::uint64_t before = queue->depth().ready;
    queue->publish(*batch, {&record, 1});
    run();
    return queue->depth().ready != before;
  }
  bool takes_shovelled(MemberId server) {
    const PublishBatchRef batch(new PublishBatch(nullptr));
    batch->terms =
        std::make_shared<PublishTerms>(PublishTerms{Transfer{uid_ + 1, 1, 1, {}, {++number_}}});
    return takes(server, batch);
  }
  bool takes_from(MemberId server, PublisherTraits::Role role) {
    const PublishBatchRef batch(new PublishBatch(nullptr));
    batch->traits.role = role;
    return takes(server, batch);
  }
  void expect_refusals_for_a_while(MemberId server) {
    EXPECT_FALSE(takes_shovelled(server));
    EXPECT_FALSE(takes_from(server, PublisherTraits::Role::mover));
    EXPECT_TRUE(takes_from(server, PublisherTraits::Role::unknown));
    pass_seconds(12);
    EXPECT_TRUE(takes_shovelled(server));
    EXPECT_TRUE(takes_from(server, PublisherTraits::Role::mover));
  }

  BlockRef message_;
  std::uint64_t number_{0};
};

TEST_F(CountedDeletionTest, AQueueWithoutARaftGroupTakesNoMoveAfterItsCount) {
  queue_on(1, "q", false);
  count();
  expect_refusals_for_a_while(1);
}

TEST_F(CountedDeletionTest, AQueueTakesNoMoveAfterTheClientsNodeHasProposedItsDeletion) {
  declare();
  elect(1);
  run();
  count();
  expect_refusals_for_a_while(1);
}

TEST_F(CountedDeletionTest, NoLeaderOfAStreamTakesAMoveAfterItsCount) {
  declare({}, metadata::QueueType::stream);
  elect(1);
  run();
  count();
  EXPECT_FALSE(takes_shovelled(1));
  elect(3);
  run();
  expect_refusals_for_a_while(3);
}

TEST_F(CountedDeletionTest, ANodeWithoutALeaseKeepsTheNotice) {
  queue_on(1, "q", false);
  count();
  node(1).env->has_lease = false;
  pass_seconds(12);
  node(1).env->has_lease = true;
  pass_seconds(1);
  expect_refusals_for_a_while(1);
}

}  // namespace
}  // namespace warren::broker::test
