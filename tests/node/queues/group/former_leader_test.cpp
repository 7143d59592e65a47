// A leader that is cut off answers clients for a moment longer. A queue must not expire as if those
// clients had not used it.
#include "tests/node/queues/group/group_fixture.h"

namespace warren::broker::test {
namespace {

class FormerLeaderTest : public GroupTest {
 protected:
  void declare_expiring(metadata::QueueType type) {
    FieldTable arguments;
    arguments.set("x-expires", FieldValue(std::int64_t{2'000}));
    declare(std::move(arguments), type);
    elect(1);
    run();
  }
  bool exists_after(Millis time) {
    for (; time > 0; time -= 500) pass(500);
    return broker(3).queues().endpoint(uid_) != nullptr;
  }
};

TEST_F(FormerLeaderTest, AnEmptyGetWaitsWhileAnotherMemberMayLead) {
  declare_expiring(metadata::QueueType::quorum);
  auto& client = client_on(1);
  queue_.in_doubt = true;
  client.send(1, amqp::BasicGet{0, "q", false});
  run();
  EXPECT_TRUE(client.receive().empty());
  queue_.in_doubt = false;
  commit();
  run();
  const auto answers = client.receive();
  ASSERT_EQ(answers.size(), 1U);
  EXPECT_EQ(answers.front().id(), amqp::BasicGetEmpty::kId);
}

TEST_F(FormerLeaderTest, TheNextLeaderAllowsForDeclaresThatTheFormerOneAnswers) {
  declare_expiring(metadata::QueueType::classic);
  elect(2);
  run();
  EXPECT_TRUE(exists_after(4'000));
  EXPECT_FALSE(exists_after(2'000));
}

TEST_F(FormerLeaderTest, TheFirstLeaderLetsTheQueueExpireInTime) {
  declare_expiring(metadata::QueueType::classic);
  EXPECT_TRUE(exists_after(1'500));
  EXPECT_FALSE(exists_after(1'000));
}

TEST_F(FormerLeaderTest, AQueueExpiresOnlyWhenNoOtherMemberMayLead) {
  declare_expiring(metadata::QueueType::quorum);
  queue_.in_doubt = true;
  EXPECT_TRUE(exists_after(4'500));
  queue_.in_doubt = false;
  EXPECT_FALSE(exists_after(1'000));
}

TEST_F(FormerLeaderTest, AFailedDeletionIsRepeatedOnlyWhenNoOtherMemberMayLead) {
  declare_expiring(metadata::QueueType::quorum);
  node(1).env->majority = false;
  EXPECT_TRUE(exists_after(2'500));
  ASSERT_EQ(broker(1).queue_deleter().state(uid_), QueueDeleter::State::stuck);
  node(1).env->majority = queue_.in_doubt = true;
  EXPECT_TRUE(exists_after(3'000));
  queue_.in_doubt = false;
  EXPECT_FALSE(exists_after(1'000));
}

TEST_F(FormerLeaderTest, TheNextLeaderDecidesWhetherTheQueueIsUnused) {
  declare({}, metadata::QueueType::classic);
  elect(1);
  run();
  queue_.in_doubt = true;
  QueueError refused = QueueError::none;
  broker(1).queue_deleter().end_if(uid_, {.unused = true},
                                   [&refused](const QueueDeletion& end) { refused = end.refused; });
  ASSERT_TRUE(exists_after(500));
  queue_.in_doubt = false;
  elect(2);
  run();
  consume(client_on(3), "q", "tag");
  EXPECT_TRUE(exists_after(2'000));
  EXPECT_EQ(refused, QueueError::in_use);
}

/// A client of the leader's node has a publish without a majority when the queue is deleted.
class DeletedLeaderTest : public GroupTest,
                          public ::testing::WithParamInterface<metadata::QueueType> {
 protected:
  /// 1 for a confirm, and -1 for a refusal.
  std::vector<std::int64_t> answers(bool is_cut_off) {
    declare({}, GetParam());
    elect(1);
    run();
    auto& client = client_on(1);
    confirms_on(client);
    queue_.in_doubt = is_cut_off;
    expect_confirms(1);
    publish(client, "q", "m");
    settle();
    EXPECT_TRUE(client.receive().empty());
    everywhere(metadata::DeleteQueue{"/", "q"});
    settle();
    return confirms_.take(client.receive());
  }
};

TEST_P(DeletedLeaderTest, ALeaderThatMayHaveBeenReplacedRefusesItsPendingPublishes) {
  EXPECT_EQ(answers(true), std::vector<std::int64_t>{-1});
}

TEST_P(DeletedLeaderTest, APublishThatWaitsForMoreDiscsIsRefused) {
  queue_.awaits_more_discs = true;
  EXPECT_EQ(answers(true), std::vector<std::int64_t>{-1});
}

TEST_P(DeletedLeaderTest, TheCurrentLeaderConfirmsItsPendingPublishes) {
  EXPECT_EQ(answers(false), std::vector<std::int64_t>{1});
}

INSTANTIATE_TEST_SUITE_P(Types, DeletedLeaderTest,
                         ::testing::Values(metadata::QueueType::classic,
                                           metadata::QueueType::quorum,
                                           metadata::QueueType::stream));

/// The queue has expired, and its leader has lost the majority before the deletion was committed.
class StuckDeletionTest : public FormerLeaderTest {
 protected:
  void SetUp() override {
    declare_expiring(metadata::QueueType::classic);
    node(1).env->majority = false;
    ASSERT_TRUE(exists_after(2'500));
  }
  TestClient& declare_through(MemberId member, bool passive) {
    const std::string arguments = broker(1).catalogue().find_queue(uid_)->arguments.encode();
    amqp::QueueDeclare method;
    method.queue = "q";
    method.passive = passive;
    method.durable = true;
    method.arguments.pairs = arguments;
    auto& client = client_on(member);
    client.send(1, method);
    run();
    return client;
  }
  static void expect_answer(TestClient& client, amqp::MethodId id) {
    const auto answers = client.receive();
    ASSERT_EQ(answers.size(), 1U);
    EXPECT_EQ(answers.front().id(), id);
  }
};

TEST_F(StuckDeletionTest, NoNodeAcceptsADeclarationOfTheQueue) {
  for (const MemberId member : {1U, 2U})
    for (const bool passive : {true, false}) {
      auto& client = declare_through(member, passive);
      ASSERT_TRUE(exists_after(7'000));
      expect_answer(client, passive ? amqp::ChannelClose::kId : amqp::ConnectionClose::kId);
    }
}

TEST_F(StuckDeletionTest, AWaitingDeclarationCreatesANewQueueWhenTheMajorityReturns) {
  auto& client = declare_through(2, false);
  EXPECT_TRUE(client.receive().empty());
  node(1).env->majority = true;
  EXPECT_FALSE(exists_after(1'500));
  expect_answer(client, amqp::QueueDeclareOk::kId);
  EXPECT_NE(broker(2).endpoint("/", "q"), nullptr);
}

TEST_F(StuckDeletionTest, ANodeWithAMajorityCanDeleteTheQueue) {
  broker(2).delete_queue(broker(2).endpoint("/", "q"), {}, [](const QueueDeletion&) {});
  EXPECT_FALSE(exists_after(2'000));
}

}  // namespace
}  // namespace warren::broker::test
