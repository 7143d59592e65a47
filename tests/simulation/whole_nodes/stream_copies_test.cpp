// The readers of a stream are served by their own node's copy, or by the leader if that is unfit.
// The bodies are too small for references, so the leader's bytes show who has served a reader.
#include <gtest/gtest.h>

#include <deque>
#include <numeric>

#include "cluster/replica/records.h"
#include "node/queues/logs/copy_machine.h"
#include "node/queues/references/body_links.h"
#include "node/queues/stream/entry_pack.h"
#include "node/queues/stream/offset_origin.h"
#include "tests/simulation/standby/seeds.h"
#include "tests/simulation/whole_nodes/operator.h"
#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::whole_nodes {
namespace {

using Offsets = std::vector<std::uint64_t>;
constexpr std::size_t kEventBytes = 1'500, kEventsPerChunk = 5;

Offsets offsets_between(std::uint64_t first, std::uint64_t end) {
  Offsets offsets(end - first);
  std::iota(offsets.begin(), offsets.end(), first);
  return offsets;
}

/// A cluster with one stream, which machine 0 leads at first. Each body begins with its offset.
class StreamSite : public Site {
 public:
  explicit StreamSite(World& in, int size = 3, FieldTable arguments = {}) : Site(in, size) {
    Operator(*this).install();
    metadata::QueueDef def;
    def.vhost = "/";
    def.name = "events";
    def.durable = true;
    def.type = metadata::QueueType::stream;
    def.arguments = std::move(arguments);
    apply(metadata::DeclareQueue{std::move(def)});
    run_for(5'000);
    uid = stream_on(0)->def().uid;
    EXPECT_NE(led(), nullptr);
  }

  App& app(int slot) const { return *machine(slot).app(); }
  std::shared_ptr<broker::QueueEndpoint> stream_on(int slot) const {
    return app(slot).broker().endpoint("/", "events");
  }
  std::shared_ptr<broker::ServedQueue> led() const { return app(0).broker().queues().served(uid); }
  void apply(const metadata::Command& command) {
    app(0).broker().apply(command, [](const Result<void>& done) { EXPECT_TRUE(done); });
    app(0).want_turn();
    run_for(500);
  }
  /// Publishes chunks through a machine, and lets `pause` pass after each.
  void publish(int chunks, Millis pause = 20, int through = 0) {
    for (; chunks > 0; --chunks, run_for(pause)) {
      const broker::PublishBatchRef batch(new broker::PublishBatch(nullptr));
      batch->block = Block::make(kEventsPerChunk * broker::record_bytes(0, 1, 2, kEventBytes));
      std::vector<broker::RecordRef> records;
      while (records.size() < kEventsPerChunk) {
        records.push_back({batch->count++, static_cast<std::uint32_t>(batch->block->size())});
        broker::RecordHeader header{};
        header.body_size = kEventBytes;
        header.expiration_ms = broker::kNoExpiration;
        fmt::format_to(broker::append_record(*batch->block, header, "", "s", {"\0\0", 2}), "{:<{}}",
                       published++, kEventBytes);
      }
      batch->expect();
      stream_on(through)->publish(*batch, records);
      batch->answered();
      app(through).want_turn();
    }
  }
  /// The deliveries that machine 0 has sent since the last call, in whole bodies.
  std::uint64_t take_sent() {
    const auto bytes = app(0).group().body_links().counts().sent(references::Purpose::delivery);
    return (bytes - std::exchange(sent_, bytes)) / kEventBytes;
  }

  metadata::QueueUid uid{0};
  std::uint64_t published{0};

 private:
  std::uint64_t sent_{0};
};

/// Checks its prefetch and the offsets of its messages. It must end before its node stops.
class EventReader final : public broker::ConsumerSink {
 public:
  static constexpr std::size_t kPrefetch = 12;  // It ends within a chunk.

  EventReader(StreamSite& site, int slot, FieldValue from = "first", bool reads_chunks = false)
      : app_(site.app(slot)), stream_(site.stream_on(slot)), reads_chunks_(reads_chunks) {
    broker::ConsumerSpec spec;
    spec.holder = holder_;
    spec.no_ack = spec.stream_protocol = reads_chunks;
    spec.prefetch = reads_chunks ? 0 : kPrefetch;
    spec.arguments.set("x-stream-offset", std::move(from));
    stream_->subscribe(
        spec, *this, [](broker::QueueError error) { EXPECT_EQ(error, broker::QueueError::none); });
    app_.want_turn();
  }
  ~EventReader() override { stream_->release(holder_); }

  bool can_take() const override { return true; }
  void cancelled() override { ++cancels; }
  void deliver(const broker::Delivery& delivery) override {
    for (auto rest = reads_chunks_ ? delivery.message.body() : delivery.message.record();
         !rest.empty();) {
      const broker::MessageView message(rest.data());
      offsets.push_back(std::stoull(std::string(message.body().substr(0, 20))));
      rest.remove_prefix(message.record_size());
    }
    EXPECT_EQ(offsets.back(), delivery.position - 1);
    if (reads_chunks_) return;
    held_.push_back(delivery.position);
    EXPECT_LE(held_.size(), kPrefetch);
    app_.loop().defer([this, life = std::weak_ptr(life_)] {
      if (!life.expired() && acknowledges_) acknowledge(true);
    });
  }
  /// Starts or stops the acknowledgements.
  void acknowledge(bool all) {
    acknowledges_ = all;
    if (all && !held_.empty())
      stream_->settle(holder_, std::exchange(held_, {}), broker::Settle::ack);
  }
  /// Sets `count` to the number of messages that the reader has when it is told of the end.
  void drain(std::size_t& count) {
    stream_->request(holder_, broker::EndQuery{}, [this, &count](const broker::LeaderReply& got) {
      EXPECT_TRUE(got.error == broker::QueueError::none && got.is_at_end);
      count = offsets.size();
    });
  }

  Offsets offsets;
  int cancels{0};

 private:
  App& app_;
  const std::shared_ptr<broker::QueueEndpoint> stream_;
  const broker::HolderId holder_{app_.broker().next_holder()};
  const bool reads_chunks_;
  bool acknowledges_{true};
  std::vector<broker::Position> held_;
  const std::shared_ptr<char> life_{std::make_shared<char>()};
};

class StreamCopiesTest : public ::testing::Test {
 protected:
  World world_{1};
  StreamSite site_{world_};
};

TEST_F(StreamCopiesTest, TheLeaderListsAndCountsReadersForWhichItSendsNothing) {
  site_.publish(200);
  {
    EventReader messages(site_, 1), chunks(site_, 2, "first", true), stalled(site_, 2);
    stalled.acknowledge(false);
    site_.publish(20);
    site_.run_for(2'000);
    EXPECT_EQ(messages.offsets, offsets_between(0, 1'100));
    EXPECT_EQ(chunks.offsets, messages.offsets);
    EXPECT_EQ(site_.take_sent(), 0U);
    const broker::QueueStats stats = site_.led()->stats();
    EXPECT_EQ(stats.consumers, 3U);
    EXPECT_EQ(stats.counters.deliver, 1'100 + EventReader::kPrefetch);
    EXPECT_EQ(stats.counters.deliver_no_ack, 1'100U);
    EXPECT_EQ(stats.counters.ack, 1'100U);
    std::multiset<std::size_t> unacknowledged;
    for (const auto& consumer : site_.led()->consumers()) unacknowledged.insert(consumer.unacked);
    EXPECT_EQ(unacknowledged, (std::multiset<std::size_t>{0, 0, EventReader::kPrefetch}));
  }
  site_.run_for(100);
  EXPECT_EQ(site_.led()->depth().consumers, 0U);
}

TEST_F(StreamCopiesTest, ANewMessageDoesNotWaitForAHeartbeat) {
  const EventReader near(site_, 0), far(site_, 1);
  Millis waited = 0;
  for (int n = 0; n < 20; ++n) {
    site_.run_for(333);
    site_.publish(1, 0);
    for (int ms = 0; ms < 500; ++ms, site_.run_for(1))
      waited += near.offsets.size() > far.offsets.size() ? 1 : 0;
  }
  EXPECT_EQ(far.offsets, offsets_between(0, 100));
  EXPECT_LT(waited, 20 * 10) << "simulated milliseconds";
}

TEST_F(StreamCopiesTest, TheLeadersEndDecidesTheStartWhileTheCopyLags) {
  site_.publish(2, 3'000);
  site_.machine(1).disc.stall(80'000);
  site_.publish(2);
  const EventReader next(site_, 1, "next"), last(site_, 1, "last"), recent(site_, 1, "2s");
  const EventReader within(site_, 1, std::int64_t{17}), beyond(site_, 1, std::int64_t{23});
  const EventReader chunks(site_, 1, std::int64_t{17}, true);
  site_.run_for(10);
  site_.publish(1, 1'000);
  EXPECT_EQ(next.offsets, offsets_between(20, 25));
  EXPECT_EQ(last.offsets, offsets_between(15, 25));
  EXPECT_EQ(recent.offsets, offsets_between(10, 25));
  EXPECT_EQ(within.offsets, offsets_between(17, 25));
  EXPECT_EQ(beyond.offsets, offsets_between(23, 25));
  EXPECT_EQ(chunks.offsets, offsets_between(15, 25));
  EXPECT_EQ(site_.take_sent(), 0U);
}

TEST_F(StreamCopiesTest, ADrainIncludesTheMessagesThatTheCopyStillLacks) {
  EventReader reader(site_, 1);
  for (const Micros stall : {60'000, 3'000'000}) {
    site_.run_for(1'000);
    site_.machine(1).disc.stall(stall);
    site_.publish(1, 30);
    std::size_t count = 0;
    reader.drain(count);
    site_.run_for(1'000);
    ASSERT_EQ(count, site_.published);
  }
}

TEST_F(StreamCopiesTest, TheLeaderServesWhileTheDiscHangsAndTheCopyServesAgainAfterwards) {
  EventReader messages(site_, 1), chunks(site_, 1, "first", true), stalled(site_, 1);
  stalled.acknowledge(false);
  site_.publish(10);
  site_.machine(1).disc.stall(5'000'000);
  site_.publish(10, 100);
  EXPECT_EQ(messages.offsets, offsets_between(0, 100));
  EXPECT_EQ(chunks.offsets, messages.offsets);
  EXPECT_EQ(stalled.offsets.size(), EventReader::kPrefetch);
  stalled.acknowledge(true);
  site_.run_for(120'000);
  EXPECT_GT(site_.take_sent(), 100U);
  site_.publish(10, 50);
  for (const EventReader* reader : {&messages, &chunks, &stalled})
    EXPECT_EQ(reader->offsets, offsets_between(0, 150));
  EXPECT_EQ(site_.take_sent(), 0U);
}

TEST_F(StreamCopiesTest, TheLeaderServesOldMessagesWhenReadsBecomeSlow) {
  site_.publish(400);
  EventReader reader(site_, 1);
  reader.acknowledge(false);
  site_.run_for(3'000);
  site_.machine(1).disc.slow_down(5'000'000, 60'000'000);
  reader.acknowledge(true);
  site_.run_for(3'000);
  EXPECT_EQ(reader.offsets, offsets_between(0, 2'000));
}

TEST_F(StreamCopiesTest, ADamagedEntryLeavesNoGap) {
  site_.publish(400);
  Disc& disc = site_.machine(1).disc;
  const auto row = disc.get(storage::Keyspace::hard_state, replica::group_key(site_.uid));
  ASSERT_TRUE(disc.flip(storage::log_key(replica::decode_record(**row)->log_uid, 100)));
  const EventReader reader(site_, 1);
  site_.run_for(3'000);
  EXPECT_EQ(reader.offsets, offsets_between(0, 2'000));
}

TEST_F(StreamCopiesTest, APauseHoldsTheReadersOfCopiesAndADeletionCancelsThem) {
  const EventReader reader(site_, 1);
  site_.publish(1);
  site_.apply(metadata::PauseQueue{site_.uid, true});
  site_.publish(1, 5'000);
  EXPECT_EQ(reader.offsets, offsets_between(0, 5));
  site_.apply(metadata::PauseQueue{site_.uid, false});
  EXPECT_EQ(reader.offsets, offsets_between(0, 10));
  site_.apply(metadata::DeleteQueue{"/", "events"});
  EXPECT_EQ(reader.cancels, 1);
}

TEST(StreamCopiesSetUpTest, TheLeaderServesANodeWithoutACopy) {
  World world(1);
  StreamSite site(world, 4);
  const EventReader one(site, 1), two(site, 2), three(site, 3);
  site.publish(10, 50);
  for (const EventReader* reader : {&one, &two, &three})
    EXPECT_EQ(reader->offsets, offsets_between(0, 50));
  EXPECT_EQ(site.take_sent() / 50, 1U);
}

TEST(StreamCopiesSetUpTest, AReaderThatRetentionHasOvertakenGoesOnAtTheOldestMessage) {
  World world(1);
  FieldTable limits;
  limits.set("x-max-length-bytes", std::int64_t{100'000});
  limits.set("x-stream-max-segment-size-bytes", std::int64_t{20'000});
  StreamSite site(world, 3, limits);
  EventReader reader(site, 1);
  reader.acknowledge(false);
  site.publish(40);
  site.run_for(5'000);
  const std::uint64_t oldest = site.published - site.led()->depth().ready;
  ASSERT_GT(oldest, 100U);
  reader.offsets.clear();
  reader.acknowledge(true);
  site.run_for(1'000);
  EXPECT_EQ(reader.offsets, offsets_between(oldest, site.published));
  EXPECT_EQ(site.take_sent(), 0U);
}

/// A reader stores its offset many times for each chunk.
class StreamOffsetsTest : public StreamCopiesTest {
 protected:
  void store(std::uint64_t times) {
    for (; times > 0; --times) {
      const broker::PublishBatchRef batch(new broker::PublishBatch(nullptr));
      batch->block = broker::make_carrier(broker::kOffsetRequest,
                                          broker::encode_offset({"billing", ++stored_}),
                                          broker::kLogOrigin, 0);
      const broker::RecordRef record{batch->count++, 0};
      batch->expect();
      site_.stream_on(1)->publish(*batch, {&record, 1});
      batch->answered();
    }
    site_.app(1).want_turn();
    site_.run_for(50);
  }
  void publish_and_store() {
    for (int n = 0; n < 50; ++n) {
      site_.publish(1, 1, 1);
      store(world_.prng.below(400));
    }
  }
  storage::GroupUid log_uid(int slot) const {
    const auto row =
        site_.machine(slot).disc.get(storage::Keyspace::hard_state, replica::group_key(site_.uid));
    return replica::decode_record(**row)->log_uid;
  }
  void expect_whole_and_small_copies() {
    Operator(site_).await_whole(site_.machines());
    site_.run_for(5'000);
    store(1);
    site_.run_for(5'000);
    for (int slot = 0; slot < 3; ++slot) {
      replica::ReplicaNode& replica = site_.app(slot).group().replica();
      replica.write_checkpoints([] {});
      site_.app(slot).want_turn();
      const EventReader reader(site_, slot);
      site_.run_for(3'000);
      EXPECT_EQ(reader.offsets, offsets_between(0, site_.published));
      const auto index =
          dynamic_cast<queue_logs::CopyMachine&>(*replica.machine(site_.uid)).stream();
      EXPECT_EQ(index->offsets().find("billing"), stored_);
      for (auto entry = index->first_entry(); entry != 0; entry = index->following(entry))
        ASSERT_TRUE(replica.entry(site_.uid, entry));
      const storage::Floor floor = site_.machine(slot).disc.floor_of(log_uid(slot));
      EXPECT_LT(floor.count_live(1, replica.core(site_.uid)->applied_index()), 600U);
    }
  }

  std::uint64_t stored_{0};
};

TEST_F(StreamOffsetsTest, ReplacedOffsetsLeaveEveryDiscAndTheLastSurvivesALossOfPower) {
  publish_and_store();
  expect_whole_and_small_copies();
  for (int n = 0; n < 20; ++n) store(300);
  site_.run_for(60'000);
  for (Machine* machine : site_.machines()) machine->kill(true);
  for (Machine* machine : site_.machines()) machine->start();
  expect_whole_and_small_copies();
}

TEST_F(StreamOffsetsTest, AMemberThatWasAwayKeepsItsLogEvenUnderANewLeader) {
  publish_and_store();
  const storage::GroupUid before = log_uid(2);
  site_.machine(2).kill();
  publish_and_store();
  site_.run_for(1'000);
  site_.machine(0).kill();
  site_.machine(2).start();
  site_.run_for(20'000);
  site_.machine(0).start();
  expect_whole_and_small_copies();
  EXPECT_EQ(log_uid(2), before);
}

TEST_F(StreamOffsetsTest, AMemberThatWasAwayKeepsItsLogAfterARestartOfAllNodes) {
  publish_and_store();
  expect_whole_and_small_copies();
  const storage::GroupUid before = log_uid(2);
  site_.machine(2).kill(true);
  publish_and_store();
  for (const int slot : {0, 1}) {
    site_.app(slot).group().replica().write_checkpoints([] {});
    site_.app(slot).want_turn();
  }
  site_.run_for(1'000);
  for (const int slot : {0, 1}) site_.machine(slot).kill(true);
  for (Machine* machine : site_.machines()) machine->start();
  expect_whole_and_small_copies();
  EXPECT_EQ(log_uid(2), before);
}

TEST_F(StreamOffsetsTest, ANewCopyGetsTheChunksAndTheLastOffset) {
  publish_and_store();
  site_.operations_options.founding_wait_ms = -1;
  site_.operations_options.replaces_lost_identity = true;
  site_.machine(2).lose_volume();
  site_.machine(2).start();
  expect_whole_and_small_copies();
}

/// Machine 1 has the clients, and is never killed.
void disturb_stream(StreamSite& site, Prng& prng) {
  Machine& other = site.machine(prng.chance(1, 2) ? 0 : 2);
  site.network.loss_permille = 0;
  switch (prng.below(6)) {
    case 0: return site.machine(1).disc.stall(prng.between(50'000, 600'000));
    case 1: return site.machine(1).disc.slow_down(60'000, 400'000);
    case 2: site.network.loss_permille = 100; return;
    case 3: return site.network.isolate(1, 3, prng.between(100'000, 1'500'000));
    case 4: return (void)site.app(1).group().replica().transfer(site.uid, other.id());
    default:
      other.kill(prng.chance(1, 2));
      site.publish(10, 100, 1);
      other.start();
      Operator(site).await_whole(site.machines());
  }
}

TEST(StreamCopiesSetUpTest, ReadersGetEachMessageOnceThroughFailoversAndSickDiscs) {
  sites::run_seeds(6, 100, [](World& world, std::uint64_t seed) {
    StreamSite site(world);
    std::deque<EventReader> readers;
    for (int round = 0; round < 12; ++round) {
      readers.emplace_back(site, 1, "first", round % 3 == 2);
      for (EventReader& reader : readers) reader.acknowledge(world.prng.chance(2, 3));
      site.publish(3, 1, 1);
      disturb_stream(site, world.prng);
      site.publish(20, world.prng.between(1, 150), 1);
    }
    site.heal();
    for (EventReader& reader : readers) reader.acknowledge(true);
    site.run_for(15'000);
    for (const EventReader& reader : readers)
      EXPECT_EQ(reader.offsets, offsets_between(0, site.published)) << "seed " << seed;
  });
}

}  // namespace
}  // namespace warren::simulation::whole_nodes
