// Consumers on the nodes that do not lead their queue are served from their own node's copy.
#include <gtest/gtest.h>

#include <cstring>
#include <deque>
#include <set>

#include "node/queues/references/body_links.h"
#include "tests/simulation/standby/seeds.h"
#include "tests/simulation/whole_nodes/operator.h"
#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::whole_nodes {
namespace {

using references::Purpose;
constexpr std::string_view kReadQueue = kQueues.front();
constexpr std::size_t kPublishedBodyBytes = 4'000;

/// Acknowledges each message, and checks its body, its order and its flag `redelivered`.
/// It must be destroyed before its node stops.
class CheckingConsumer final : public broker::ConsumerSink {
 public:
  static constexpr std::uint16_t kPrefetch = 20;

  explicit CheckingConsumer(Machine& machine)
      : app_(*machine.app()),
        history_(machine.site.history),
        queue_(app_.broker().endpoint("/", kReadQueue)) {
    broker::ConsumerSpec spec;
    spec.holder = holder_;
    spec.prefetch = kPrefetch;
    queue_->subscribe(spec, *this,
                      [](broker::QueueError error) { EXPECT_EQ(error, broker::QueueError::none); });
    app_.want_turn();
  }
  ~CheckingConsumer() override { queue_->release(holder_); }

  bool can_take() const override { return true; }
  void cancelled() override { ADD_FAILURE() << "the consumer was cancelled"; }
  void deliver(const broker::Delivery& delivery) override {
    const std::string_view body = delivery.message.body();
    ASSERT_EQ(body.size(), kPublishedBodyBytes);
    std::uint64_t number = 0;
    std::memcpy(&number, body.data(), sizeof number);
    EXPECT_TRUE(numbers.insert(number).second) << "message " << number << " came twice";
    EXPECT_GT(delivery.position, std::exchange(last_, delivery.position));
    redelivered += delivery.redelivered ? 1 : 0;
    app_.loop().defer([queue = queue_, holder = holder_, position = delivery.position] {
      queue->settle(holder, {&position, 1}, broker::Settle::ack);
    });
  }
  /// Waits for all messages that are confirmed by now, and strikes them from the history.
  void await_all(Site& site) {
    const std::uint64_t last = history_.published;
    Operator(site).await("confirmed-comes", [&]() -> std::string {
      for (const auto& [number, queue] : history_.unread)
        if (queue == kReadQueue && number <= last && !numbers.contains(number))
          return fmt::format("the consumer lacks message {}", number);
      return "";
    });
    site.run_for(1'000);  // for the confirms of the last messages
    for (const std::uint64_t number : numbers) history_.unread.erase(number);
  }

  std::set<std::uint64_t> numbers;
  std::size_t redelivered{0};

 private:
  App& app_;
  History& history_;
  std::shared_ptr<broker::QueueEndpoint> queue_;
  const broker::HolderId holder_{app_.broker().next_holder()};
  broker::Position last_{0};
};

references::LinkCounts& counts_of(const Machine& machine) {
  return machine.app()->group().body_links().counts();
}

const raft::Core& read_queue_on(const Machine& machine) {
  const auto* def = machine.app()->broker().catalogue().find_queue("/", kReadQueue);
  return *machine.app()->group().replica().core(def->uid);
}

Machine& leader_in(const Site& site) {
  return *site.machines([](const Machine& each) { return read_queue_on(each).effective(); }).at(0);
}

Machine& follower_in(const Site& site) { return site.machine((leader_in(site).slot + 1) % 3); }

/// The messages are afterwards only on the discs.
void build_backlog_and_restart(Site& site) {
  Operator(site).install();
  site.run_for(20'000);
  for (Machine* machine : site.machines())
    machine->app()->group().replica().write_checkpoints([] {});
  site.run_for(1'000);
  for (Machine* machine : site.machines()) machine->kill(true);
  for (Machine* machine : site.machines()) machine->start();
  Operator(site).await_whole(site.machines());
}

TEST(BodyReferencesTest, ABacklogAndNewMessagesComeFromTheCopyOfTheConsumersNode) {
  sites::run_seeds(3, 20, [](World& world, std::uint64_t) {
    Site site(world, 3);
    build_backlog_and_restart(site);
    const Machine& leader = leader_in(site);
    follower_in(site).disc.has_read_stalls = false;  // After a stall, the leader sends the bodies.
    CheckingConsumer consumer(follower_in(site));
    site.run_for(10'000);
    consumer.await_all(site);
    EXPECT_GT(consumer.numbers.size(), 300U);
    const references::LinkCounts& counts = counts_of(leader);
    EXPECT_LT(counts.sent(Purpose::delivery) + counts.sent(Purpose::missing_bodies),
              consumer.numbers.size() * kPublishedBodyBytes / 10);
  });
}

TEST(BodyReferencesTest, TheLeaderSendsTheBodiesToANodeWithASlowDisc) {
  sites::run_seeds(3, 20, [](World& world, std::uint64_t) {
    Site site(world, 3);
    build_backlog_and_restart(site);
    const Machine& leader = leader_in(site);
    Machine& sick = follower_in(site);
    sick.disc.slow_down(2'000'000, 60'000'000);
    CheckingConsumer consumer(sick);
    site.run_for(1'500);
    EXPECT_GT(consumer.numbers.size(), 250U) << "the consumer has waited for the disc";
    EXPECT_GT(counts_of(leader).sent(Purpose::missing_bodies), kPublishedBodyBytes);
    consumer.await_all(site);
  });
}

/// The network loses entries that carry bodies, and the requests for those bodies. The losses
/// can also cause an election, after which the new leader marks a few messages as redelivered.
TEST(BodyReferencesTest, AReferenceWhoseBodyHasGoneChangesNeitherOrderNorRedelivered) {
  std::uint64_t lost_frames = 0;
  sites::run_seeds(6, 40, [&lost_frames](World& world, std::uint64_t) {
    Site site(world, 3);
    Operator(site).install();
    {
      Machine& follower = follower_in(site);
      CheckingConsumer consumer(follower);
      const raft::Term term = read_queue_on(leader_in(site)).term();
      site.network.loss_permille = 60;
      site.run_for(40'000);
      site.network.calm();
      consumer.await_all(site);
      const raft::Term elections = read_queue_on(follower).term() - term;
      EXPECT_LE(consumer.redelivered, elections * CheckingConsumer::kPrefetch);
      for (const Machine* machine : site.machines()) lost_frames += counts_of(*machine).lost_frames;
      // The last messages are settled, and must not be looked for after the restart.
      for (const std::uint64_t number : consumer.numbers) site.history.unread.erase(number);
    }
    Operator(site).await_whole(site.machines());
  });
  EXPECT_GT(lost_frames, 0U) << "no body has gone";
}

TEST(BodyReferencesTest, AConsumerGoesOnInOrderWhenTheLeaderDiesWithReferencesOnTheirWay) {
  sites::run_seeds(4, 40, [](World& world, std::uint64_t seed) {
    Site site(world, 3);
    build_backlog_and_restart(site);
    Machine& leader = leader_in(site);
    Machine& follower = follower_in(site);
    follower.disc.slow_down(10'000, 5'000'000);
    CheckingConsumer consumer(follower);
    site.run_for(world.prng.between(5, 100));
    leader.kill(seed % 2 == 0);
    site.run_for(10'000);
    consumer.await_all(site);
    EXPECT_GT(consumer.numbers.size(), 300U);
  });
}

/// Remembers where in memory its messages were.
class KeepingReader final : public broker::ConsumerSink {
 public:
  bool can_take() const override { return true; }
  void cancelled() override {}
  void deliver(const broker::Delivery& delivery) override {
    blocks.push_back(*delivery.block);
    bodies.push_back(delivery.message.body());
  }

  std::vector<BlockRef> blocks;
  std::vector<std::string_view> bodies;
};

/// Publishes one message, without waiting for its confirm.
void append_to(broker::QueueEndpoint& stream, const std::string& body) {
  const broker::PublishBatchRef batch(new broker::PublishBatch(nullptr));
  batch->block = Block::make(broker::record_bytes(0, 1, 2, body.size()));
  broker::RecordHeader header{};
  header.body_size = static_cast<std::uint32_t>(body.size());
  header.expiration_ms = broker::kNoExpiration;
  body.copy(broker::append_record(*batch->block, header, "", "s", {"\0\0", 2}), body.size());
  batch->count = 1;
  const broker::RecordRef only{0, 0};
  batch->expect();
  stream.publish(*batch, {&only, 1});
  batch->answered();
}

TEST(BodyReferencesTest, TheReadersOfAStreamShareTheBodiesOfTheirNodesCopy) {
  constexpr std::size_t kMessages = 20, kBytes = 20'000;
  World world(1);
  Site site(world, 3);
  site.settings.queues.rebalance_after_ms = 3'600'000;  // The stream's leader must stay in place.
  Operator(site).install();
  App& declaring = *site.machine(0).app();
  metadata::QueueDef def;
  def.vhost = "/";
  def.name = "events";
  def.durable = true;
  def.type = metadata::QueueType::stream;
  declaring.broker().apply(metadata::DeclareQueue{std::move(def)}, [](const Result<void>&) {});
  declaring.want_turn();
  site.run_for(5'000);
  std::vector<std::string> bodies;
  for (std::size_t n = 0; n < kMessages; ++n) {
    bodies.emplace_back(kBytes, static_cast<char>(n));
    append_to(*declaring.broker().endpoint("/", "events"), bodies.back());
  }
  site.run_for(60'000);

  App& reading = *site.machine(1).app();
  const auto stream = reading.broker().endpoint("/", "events");
  std::map<broker::HolderId, KeepingReader> readers;
  for (int n = 0; n < 2; ++n) {
    broker::ConsumerSpec spec;
    spec.holder = reading.broker().next_holder();
    spec.no_ack = true;
    spec.arguments.set("x-stream-offset", FieldValue(std::string("first")));
    stream->subscribe(spec, readers[spec.holder], [](broker::QueueError) {});
  }
  site.run_for(2'000);
  const auto &first = readers.begin()->second.bodies, &second = readers.rbegin()->second.bodies;
  ASSERT_TRUE(std::ranges::equal(first, bodies) && std::ranges::equal(second, bodies));
  for (std::size_t n = 0; n < kMessages; ++n)
    EXPECT_TRUE(first[n].data() == second[n].data()) << "message " << n << " is there twice";
  const references::LinkCounts& counts = counts_of(site.machine(0));
  EXPECT_NE(declaring.broker().queues().served(stream->def().uid), nullptr)
      << "the declaring node does not lead";
  EXPECT_LT(counts.sent(Purpose::delivery) + counts.sent(Purpose::missing_bodies), kBytes);
  for (const auto& [holder, reader] : readers) stream->release(holder);
}

}  // namespace
}  // namespace warren::simulation::whole_nodes
