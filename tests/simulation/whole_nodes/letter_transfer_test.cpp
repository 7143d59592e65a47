// A queue changes its leader, or is deleted, while its dead letters are under way.
#include <gtest/gtest.h>

#include <optional>

#include "node/broker/alteration/alter_queue.h"
#include "tests/simulation/whole_nodes/amqp_client.h"
#include "tests/simulation/whole_nodes/operator.h"
#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::whole_nodes {
namespace {

/// Fills the queue "source" with persistent or transient messages.
class SourcePublisher final : public AmqpClient {
 public:
  SourcePublisher(Machine& machine, unsigned messages, bool is_persistent)
      : AmqpClient(machine), messages_(messages), is_persistent_(is_persistent) {}

 private:
  void on_open() override {
    using namespace std::string_view_literals;
    const std::string_view properties = is_persistent_ ? "\x10\0\2"sv : "\0\0"sv;
    amqp::BasicPublish to;
    to.routing_key = "source";
    for (unsigned n = 0; n < messages_; ++n) connection_.publish(to, properties, "body", {});
  }

  const unsigned messages_;
  const bool is_persistent_;
};

/// The first machine leads the queue "source", and the third one leads its target "dead".
class LetterTransferTest : public ::testing::Test {
 protected:
  LetterTransferTest() {
    admin_.install();
    add_guest_user(site_);
    site_.is_idle = true;
    source_ = declare("source", site_.machine(0));
    dead_ = declare("dead", site_.machine(2));
  }

  broker::Broker& broker_of(int slot) const { return site_.machine(slot).app()->broker(); }
  replica::ReplicaNode& first_replica() const { return site_.machine(0).app()->group().replica(); }
  void let_messages_expire(const std::string& strategy, Millis ttl = 1'000,
                           const std::string& target = "dead") {
    const std::string definition = R"({"message-ttl":)" + std::to_string(ttl) +
                                   R"(,"dead-letter-exchange":"","dead-letter-routing-key":")" +
                                   target + R"(","dead-letter-strategy":")" + strategy + R"("})";
    admin_.apply("liveness", site_.machine(0),
                 metadata::PutPolicy{{"/", "expiry", "^source$", "queues", definition}});
  }
  bool await_letters_under_way() {
    const auto& letters = broker_of(0).queues().sender();
    for (int ms = 0; ms < 5'000 && letters.under_way() == 0; ++ms) site_.run_for(1);
    return letters.under_way() != 0;
  }
  std::uint64_t arrived_letters() const {
    const auto target = broker_of(2).queues().served(dead_);
    return target ? target->stats().ready : 0;
  }

  World world_{1};
  Site site_{world_, 3};
  Operator admin_{site_};
  metadata::QueueUid source_{0}, dead_{0};

  metadata::QueueUid declare(const char* name, Machine& machine,
                             metadata::QueueType type = metadata::QueueType::classic) {
    metadata::QueueDef def;
    def.vhost = "/";
    def.name = name;
    def.type = type;
    def.durable = true;
    admin_.apply("liveness", machine, metadata::DeclareQueue{std::move(def)});
    site_.run_for(1'000);
    return machine.app()->broker().endpoint("/", name)->def().uid;
  }
};

/// Placement and repair call the replica node in the same way.
TEST_F(LetterTransferTest, ATransferNeedsNoWaitForTheDeadLettersOfAStream) {
  dead_ = declare("stream", site_.machine(2), metadata::QueueType::stream);
  let_messages_expire("at-most-once", 1'000, "stream");
  const SourcePublisher publisher(site_.machine(0), 50, /*is_persistent=*/false);
  ASSERT_TRUE(await_letters_under_way());

  ASSERT_TRUE(first_replica().transfer(source_, site_.machine(1).id()));
  EXPECT_TRUE(first_replica().core(source_)->transferee() == site_.machine(1).id());
  site_.run_for(1'000);
  EXPECT_EQ(broker_of(0).queues().leader_of(source_), site_.machine(1).id().value);
  EXPECT_EQ(arrived_letters(), 50U);
}

TEST_F(LetterTransferTest, ATransferNeedsNoWaitIfTheTargetRecognisesRepeatedLetters) {
  let_messages_expire("at-most-once");
  const SourcePublisher publisher(site_.machine(0), 50, /*is_persistent=*/false);
  ASSERT_TRUE(await_letters_under_way());

  ASSERT_TRUE(first_replica().transfer(source_, site_.machine(1).id()));
  EXPECT_TRUE(first_replica().core(source_)->transferee() == site_.machine(1).id());
  site_.run_for(1'000);
  EXPECT_EQ(broker_of(0).queues().leader_of(source_), site_.machine(1).id().value);
  EXPECT_EQ(arrived_letters(), 50U);
}

TEST_F(LetterTransferTest, TransientLettersOfALoneCopyWaitForATargetWithoutAMajority) {
  admin_.apply(
      "liveness", site_.machine(0),
      metadata::PutPolicy{{"/", "lone", "^source$", "queues", R"({"replicas":1})", 0, true}});
  let_messages_expire("at-most-once", 20'000);
  ASSERT_TRUE(site_.run_until(30'000, [this] {
    const raft::Core* core = first_replica().core(source_);
    return core != nullptr && core->config().single();
  }));
  const SourcePublisher publisher(site_.machine(0), 50, /*is_persistent=*/false);
  site_.run_for(500);
  for (const int slot : {1, 2}) site_.machine(slot).processor.stall(40'000'000);
  site_.run_for(120'000);
  std::uint64_t arrived = 0;
  for (const int slot : {0, 1, 2})
    if (const auto served = broker_of(slot).queues().served(dead_))
      arrived += served->stats().ready;
  EXPECT_EQ(arrived, 50U);
}

/// The receipts are in the same records, and a source may repeat a transfer after the restart.
TEST_F(LetterTransferTest, ALoneTargetLogsTheTransientLettersOfAReplicatedSource) {
  admin_.apply("liveness", site_.machine(0),
               metadata::PutPolicy{{"/", "lone", "^lone$", "queues", R"({"replicas":1})"}});
  dead_ = declare("lone", site_.machine(2));
  ASSERT_TRUE(site_.machine(2).app()->group().replica().core(dead_)->config().single());
  let_messages_expire("at-most-once", 1'000, "lone");
  const SourcePublisher publisher(site_.machine(0), 50, /*is_persistent=*/false);
  ASSERT_TRUE(site_.run_until(5'000, [this] { return arrived_letters() == 50; }));
  site_.run_for(1'000);

  site_.machine(2).kill();
  site_.machine(2).start();
  site_.run_for(5'000);
  EXPECT_EQ(arrived_letters(), 50U);
}

TEST_F(LetterTransferTest, TheNextTermOfALoneCopyRecognisesPublishesWhoseMessagesHaveLeft) {
  admin_.apply(
      "liveness", site_.machine(0),
      metadata::PutPolicy{{"/", "lone", "^source$", "queues", R"({"replicas":1})", 0, true}});
  let_messages_expire("at-most-once", 100);
  ASSERT_TRUE(site_.run_until(30'000, [this] {
    const raft::Core* core = first_replica().core(source_);
    return core != nullptr && core->config().single();
  }));
  const SourcePublisher first(site_.machine(1), 1, /*is_persistent=*/false);
  site_.run_for(1'000);
  site_.network.cut_one_way(0, 1);
  const SourcePublisher unanswered(site_.machine(1), 5, /*is_persistent=*/false);
  site_.run_for(1'000);
  ASSERT_EQ(broker_of(0).queues().served(source_)->stats().counters.publish, 6U);

  const raft::Term term = first_replica().core(source_)->term();
  broker::Alteration request{.force = true};
  request.set.set("x-max-priority", FieldValue(std::int64_t{3}));
  broker::alter_queue(broker_of(0), source_, request, {}, [](const auto&) {});
  ASSERT_TRUE(site_.run_until(5'000, [&] { return first_replica().core(source_)->term() > term; }));
  site_.run_for(6'000);  // The link forgets the answers that it has kept.
  site_.heal();
  site_.run_for(10'000);
  EXPECT_EQ(broker_of(0).queues().served(source_)->stats().counters.publish, 0U);
}

/// The second machine deletes the source while it has more dead letters than it may send at once.
class DeletedSourceTest : public LetterTransferTest {
 protected:
  static constexpr unsigned kMessages = 5'000;

  void SetUp() override {
    {
      const SourcePublisher publisher(site_.machine(0), kMessages, /*is_persistent=*/true);
      site_.run_for(3'000);
    }
    const auto source = broker_of(0).queues().served(source_);
    ASSERT_EQ(source->stats().ready, kMessages);
    let_messages_expire("at-least-once");
    ASSERT_TRUE(site_.run_until(5'000, [&] { return source->stats().ready == 0; }));
    site_.machine(1).app()->want_turn();
    broker_of(1).delete_queue(broker_of(1).endpoint("/", "source"), {},
                              [this](const broker::QueueDeletion& end) { deletion_ = end; });
    const auto& waits = broker_of(0).queue_deleter().debts();
    for (int ms = 0; ms < 1'000 && !waits.is_awaited(source_); ++ms) site_.run_for(1);
    ASSERT_TRUE(waits.is_awaited(source_));
    ASSERT_LT(arrived_letters(), kMessages / 2);
  }

  void await_deletion() {
    ASSERT_TRUE(site_.run_until(30'000, [this] { return deletion_.has_value(); }));
    EXPECT_TRUE(deletion_->refused == broker::QueueError::none && deletion_->result);
    EXPECT_EQ(broker_of(1).catalogue().find_queue(source_), nullptr);
    site_.run_for(1'000);
  }

  std::optional<broker::QueueDeletion> deletion_;
};

TEST_F(DeletedSourceTest, EachDeadLetterArrivesOnce) {
  await_deletion();
  EXPECT_EQ(arrived_letters(), kMessages);
}

TEST_F(DeletedSourceTest, EachDeadLetterArrivesOnceAlthoughTheLeadershipMoves) {
  ASSERT_TRUE(first_replica().transfer(source_, site_.machine(2).id()));
  await_deletion();
  EXPECT_EQ(arrived_letters(), kMessages);
}

/// The next leader repeats the dead letters that were under way.
TEST_F(DeletedSourceTest, NoDeadLetterIsLostWithTheLeader) {
  site_.machine(0).kill(/*silent=*/true);
  await_deletion();
  EXPECT_GE(arrived_letters(), kMessages);
}

}  // namespace
}  // namespace warren::simulation::whole_nodes
