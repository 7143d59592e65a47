// Messages without confirms go through random outages of their queues' Raft groups.
#include <gtest/gtest.h>

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "base/prng.h"
#include "node/broker/publish_holds.h"
#include "tests/simulation/crowd/crowd.h"
#include "tests/simulation/crowd/crowd_node.h"

namespace warren::simulation {
namespace {

/// The publisher is on node 1, which never stops. The parameter is the seed.
class WaitingMessagesCrowdTest : public ::testing::TestWithParam<std::uint64_t> {
 protected:
  static constexpr std::uint64_t kQueues = 3;
  static constexpr Micros kOneSecond = 1'000'000;

  struct Reader final : broker::ConsumerSink {
    bool can_take() const override { return true; }
    void cancelled() override {}
    void deliver(const broker::Delivery& delivery) override {
      keys.emplace_back(delivery.message.routing_key());
    }
    std::vector<std::string> keys;
  };

  broker::UnconfirmedPublishes& unconfirmed() {
    return node_.broker->alarms().holds().unconfirmed();
  }
  /// The routing key of a message is its number.
  void publish_to_all() {
    constexpr std::string_view kProperties("\0\0", 2);
    const std::string& key = sent_.emplace_back(std::to_string(sent_.size()));
    const broker::PublishBatchRef batch(new broker::PublishBatch(nullptr));
    batch->block = Block::make(broker::record_bytes(0, key.size(), kProperties.size(), 0));
    broker::RecordHeader header{};
    header.flags = broker::kPersistent;
    header.expiration_ms = broker::kNoExpiration;
    broker::append_record(*batch->block, header, "", key, kProperties);
    batch->count = 1;
    unconfirmed().watch(*batch, 0);
    batch->expect();
    const broker::RecordRef record{0, 0};
    for (std::uint64_t uid = 1; uid <= kQueues; ++uid)
      node_.broker->queues().endpoint(uid)->publish(*batch, {&record, 1});
    batch->answered();
  }
  void publish_for(Micros length) {
    for (const Micros end = crowd_.world.now() + length; crowd_.world.now() < end;) {
      node_.host.post([this] { publish_to_all(); });
      crowd_.run(static_cast<Micros>(prng_.below(kOneSecond / 10)));
    }
  }
  void set_outage(bool is_cut, bool is_on) {
    if (is_cut) return crowd_.isolate(1, is_on);
    for (const std::uint64_t id : {2, 3}) is_on ? crowd_.kill(id) : crowd_.start(id);
  }

  std::array<Reader, kQueues> readers_;
  Crowd crowd_{{.queues = kQueues, .seed = GetParam()}};
  CrowdNode& node_{crowd_.node(1)};
  Prng prng_{GetParam()};
  std::vector<std::string> sent_;
};

TEST_P(WaitingMessagesCrowdTest, EveryQueueStoresEachMessageOnceAndInOrder) {
  crowd_.import_queues();
  crowd_.await_recovery();
  for (int round = 0; round < 4; ++round) {
    publish_for(static_cast<Micros>(prng_.below(3 * kOneSecond)));
    const bool is_cut = prng_.below(2) == 0;
    set_outage(is_cut, true);
    publish_for(25 * kOneSecond);
    EXPECT_GT(unconfirmed().counts().waiting, 300U);
    set_outage(is_cut, false);
  }
  crowd_.await("the answers", [this] { return unconfirmed().counts().unanswered == 0; });
  node_.host.post([this] {
    for (std::uint64_t uid = 1; uid <= kQueues; ++uid) {
      broker::ConsumerSpec spec;
      spec.holder = node_.broker->next_holder();
      node_.broker->queues().endpoint(uid)->subscribe(spec, readers_.at(uid - 1),
                                                      [](broker::QueueError) {});
    }
  });
  crowd_.run(10 * kOneSecond);
  for (const Reader& reader : readers_) EXPECT_EQ(reader.keys, sent_);
  EXPECT_EQ(unconfirmed().counts().given_up + unconfirmed().counts().waiting_bytes, 0U);
}

INSTANTIATE_TEST_SUITE_P(Seeds, WaitingMessagesCrowdTest, ::testing::Range<std::uint64_t>(1, 9));

}  // namespace
}  // namespace warren::simulation
