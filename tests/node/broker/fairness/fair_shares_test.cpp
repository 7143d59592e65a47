// Publishers share a modelled disc with group commit, on a virtual clock.

#include "node/broker/fairness/fair_shares.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <string>
#include <utility>
#include <vector>

namespace warren::broker {
namespace {

constexpr Micros kMilli = 1'000, kSecond = 1'000'000;
constexpr std::uint64_t kBatch = 128 << 10;

class FairSharesTest : public testing::Test {
 protected:
  struct Sender {
    PublisherShare share;
    std::size_t node{0};
    std::uint64_t batch{0};
    Micros interval{0};  ///< 0 = as fast as it may
    bool is_answered{true};
    bool is_paused{false};
    bool asks{true};  ///< false = it sends without admission, as a new connection does
    std::uint64_t own_window{64 << 20};
    Micros next_at{0};
    std::uint64_t in_flight{0}, stored{0}, pauses{0};
    std::vector<Micros> latencies{};
  };
  struct Write {
    Sender* sender;
    FairShares::Receipt receipt;
    Micros sent_at{0};
    Micros answered_at{0};
  };

  Sender& add(const std::string& vhost, std::uint64_t batch, Micros interval = 0) {
    return senders_.emplace_back(
        Sender{{.client = senders_.size() + 1, .vhost = vhost}, 0, batch, interval});
  }
  Sender& add_light(const std::string& vhost = "/") { return add(vhost, 200, 2 * kMilli); }

  /// Runs for `warm_up`, forgets the figures, and runs for `time`.
  void measure(Micros warm_up, Micros time) {
    run(warm_up);
    for (Sender& sender : senders_) {
      sender.stored = sender.pauses = 0;
      sender.latencies.clear();
    }
    run(time);
    capacity_ = static_cast<double>(time) * static_cast<double>(bytes_per_micro_);
  }
  void run(Micros time) {
    for (const Micros end = now_ + time; now_ < end; now_ += step_) {
      run_disc();
      for (Sender& sender : senders_) publish(sender);
      for (FairShares& node : nodes_)
        for (const std::uint64_t client :
             node.end_turn(now_, now_ / kMilli, [this](PathKey) { return is_behind_; }))
          senders_.at(client - 1).is_paused = false;
      if (now_ % (kSecond / 2) == 0) exchange_figures();
    }
  }
  double part_of_disc(const Sender& sender) const {
    return static_cast<double>(sender.stored) / capacity_;
  }
  static Micros percentile(Sender& sender, std::size_t percent) {
    std::ranges::sort(sender.latencies);
    return sender.latencies.at(sender.latencies.size() * percent / 100);
  }

  Micros step_{100}, sync_{300}, round_trip_{0};
  std::uint64_t bytes_per_micro_{200};
  bool is_behind_{false};
  std::deque<FairShares> nodes_{1};
  std::deque<Sender> senders_;

 private:
  void publish(Sender& sender) {
    if (sender.is_paused || now_ < sender.next_at || sender.in_flight >= sender.own_window) return;
    FairShares& node = nodes_.at(sender.node);
    sender.is_paused = sender.asks && !node.admit(sender.share, now_);
    sender.pauses += sender.is_paused ? 1 : 0;
    if (sender.is_paused) return;
    const auto receipt = node.send(sender.share, {}, sender.batch, now_);
    sender.in_flight += sender.batch;
    sender.next_at = now_ + sender.interval;
    if (sender.is_answered) queued_.push_back({&sender, receipt, now_});
  }
  void run_disc() {
    for (; !written_.empty() && written_.front().answered_at <= now_; written_.pop_front()) {
      const Write& write = written_.front();
      FairShares::answered(write.receipt, now_);
      write.sender->in_flight -= write.sender->batch;
      write.sender->stored += write.sender->batch;
      write.sender->latencies.push_back(now_ - write.sent_at);
    }
    if (now_ < busy_until_ || queued_.empty()) return;
    std::uint64_t bytes = 0;
    for (const Write& write : queued_) bytes += write.sender->batch;
    busy_until_ = now_ + sync_ + static_cast<Micros>(bytes / bytes_per_micro_);
    for (Write& write : std::exchange(queued_, {})) {
      write.answered_at = busy_until_ + round_trip_;
      written_.push_back(write);
    }
  }
  void exchange_figures() {
    FairShares::LimitedVhosts limited;
    bool has_light = false;
    for (FairShares& node : nodes_) {
      for (const auto& [vhost, paths] : node.take_limited_vhosts()) limited[vhost] += paths;
      has_light |= node.has_light_publisher(now_);
    }
    for (FairShares& node : nodes_) {
      node.set_limited_vhosts(limited);
      node.set_contested_elsewhere((nodes_.size() > 1 && has_light) || limited.size() > 1);
    }
  }

  Micros now_{kSecond}, busy_until_{0};
  double capacity_{0};
  std::vector<Write> queued_;
  std::deque<Write> written_;
};

TEST_F(FairSharesTest, LonePublisherFillsTheDisc) {
  const Sender& heavy = add("/", kBatch);
  measure(kSecond / 2, 3 * kSecond);
  EXPECT_GT(part_of_disc(heavy), 0.95);
}

TEST_F(FairSharesTest, LightPublisherNeverWaitsAndItsQueueStaysShort) {
  const Sender& heavy = add("/", kBatch);
  Sender& light = add_light();
  measure(kSecond / 2, 8 * kSecond);
  EXPECT_EQ(light.pauses, 0U);
  EXPECT_LT(percentile(light, 99), 15 * kMilli);
  EXPECT_GT(part_of_disc(heavy), 0.85);
}

TEST_F(FairSharesTest, LightPublisherOnAnotherNodeIsProtected) {
  nodes_.emplace_back();
  const Sender& heavy = add("/", 1 << 20);
  Sender& light = add_light();
  light.node = 1;
  measure(kSecond, 3 * kSecond);
  EXPECT_LT(percentile(light, 99), 30 * kMilli);
  EXPECT_GT(part_of_disc(heavy), 0.85);
}

TEST_F(FairSharesTest, WindowGrowsWhenTheDiscBecomesSlow) {
  step_ = 200;
  const Sender& heavy = add("/", kBatch);
  Sender& light = add_light();
  run(kSecond);
  sync_ = 8 * kMilli;
  measure(10 * kSecond, 4 * kSecond);
  EXPECT_GT(part_of_disc(heavy), 0.75);
  EXPECT_LT(percentile(light, 50), 200 * kMilli);
}

TEST_F(FairSharesTest, WindowCoversALongRoundTrip) {
  step_ = 250;
  round_trip_ = 80 * kMilli;
  const Sender& heavy = add("/", kBatch);
  add_light();
  measure(3 * kSecond, 8 * kSecond);
  EXPECT_GT(part_of_disc(heavy), 0.85);
}

TEST_F(FairSharesTest, VirtualHostsGetEqualPartsAndSoDoTheirConnections) {
  for (int i = 0; i < 20; ++i) add("crowd", i % 2 == 0 ? kBatch : kBatch / 2);
  const Sender& single = add("single", kBatch);
  measure(kSecond, 2 * kSecond);
  EXPECT_NEAR(part_of_disc(single), 0.47, 0.06);
  for (std::size_t i = 0; i < 20; ++i) EXPECT_NEAR(part_of_disc(senders_[i]), 0.47 / 20, 0.005);
}

TEST_F(FairSharesTest, OneConnectionGetsAsMuchAsACrowdThatFilledTheWindowFirst) {
  constexpr std::uint64_t kWindow = 16 * kBatch;
  FairLine line;
  std::vector<FairLine::AccountRef> crowd;
  for (std::uint64_t client = 1; client <= 17; ++client)
    if (line.admit(crowd.emplace_back(line.open(client, "crowd")), kWindow))
      line.charge(*crowd.back(), kBatch, kWindow);
  ASSERT_EQ(line.load(), kWindow);
  const auto single = line.open(100, "single");
  while (line.admit(single, kWindow)) line.charge(*single, kBatch, kWindow);
  EXPECT_EQ(single->in_flight, kWindow);
}

TEST_F(FairSharesTest, VirtualHostGainsLittleByUsingMoreNodes) {
  nodes_.resize(3);
  for (std::size_t i = 0; i < 6; ++i) add("crowd", kBatch).node = i % 3;
  const Sender& single = add("single", kBatch);
  measure(4 * kSecond, 4 * kSecond);
  EXPECT_GT(part_of_disc(single), 0.3);  // it would get a sixth if the nodes had equal parts
}

TEST_F(FairSharesTest, LightPublisherIsFastAmongManyHeavyOnesOfItsOwnVirtualHost) {
  for (int i = 0; i < 30; ++i) add("/", 1 << 20);
  Sender& light = add_light();
  measure(kSecond, kSecond);
  EXPECT_LT(percentile(light, 99), 40 * kMilli);
}

TEST_F(FairSharesTest, QueueThatNeverAnswersDoesNotHoldUpTheOthers) {
  Sender& stuck = add("/", kBatch);
  stuck.is_answered = false;
  run(10 * kMilli);
  ASSERT_TRUE(stuck.is_paused);
  const Sender& heavy = add("/", kBatch);
  measure(3 * kSecond, kSecond);
  EXPECT_GT(part_of_disc(heavy), 0.9);
}

TEST_F(FairSharesTest, HeavyPublisherGoesOnWhileLightOnesFillTheWindow) {
  step_ = 250;
  round_trip_ = 10 * kMilli;
  for (int i = 0; i < 300; ++i) {
    add("crowd", 4 << 10).own_window = 1;
    if (i % 8 == 0) run(step_);
  }
  const Sender& heavy = add("/", 10 << 10);
  measure(kSecond / 2, kSecond);
  EXPECT_GT(heavy.latencies.size(), 50U);
}

TEST_F(FairSharesTest, ProbeEndsAlthoughThePathIsNeverIdle) {
  round_trip_ = 5 * kMilli;
  add("requests", kBatch, 2 * kMilli).asks = false;
  const Sender& heavy = add("/", kBatch);
  measure(2 * kSecond, 2 * kSecond);
  EXPECT_GT(part_of_disc(heavy), 0.5);
}

TEST_F(FairSharesTest, LineMovesWhilePublishersOutsideItFillTheWindow) {
  round_trip_ = 5 * kMilli;
  add_light();
  Sender& outside = add("requests", kBatch);
  outside.asks = false;
  outside.own_window = 8 << 20;
  const Sender& heavy = add("/", kBatch);
  measure(kSecond / 2, 2 * kSecond);
  EXPECT_GE(heavy.latencies.size(), 5U);
}

TEST_F(FairSharesTest, StoreThatIsBehindSlowsOnlyTheHeavyPublisher) {
  const Sender& heavy = add("/", kBatch);
  Sender& light = add_light();
  is_behind_ = true;
  measure(kSecond / 2, kSecond);
  EXPECT_NEAR(part_of_disc(heavy), 0.04, 0.01);
  EXPECT_EQ(light.pauses, 0U);
  is_behind_ = false;
  measure(kSecond / 2, kSecond);
  EXPECT_GT(part_of_disc(heavy), 0.85);
}

}  // namespace
}  // namespace warren::broker
