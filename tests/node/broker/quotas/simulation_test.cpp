// Rate limits on three brokers in virtual time, with AMQP clients and with nodes that fail.
#include <gtest/gtest.h>

#include <list>

#include "node/broker/quotas/limit_usage.h"
#include "node/broker/quotas/quotas.h"
#include "tests/node/queues/pipe/pipe_fixture.h"

namespace warren::broker::test {
namespace {

using QuotaLimits = std::map<std::string, std::int64_t>;

class QuotaCluster : public ClusterTest {
 protected:
  static constexpr Millis kStepMs = 10;

  /// A client that sends a message every `every_ms`, or as many as it can if that is 0.
  struct Source {
    MemberId node{0};
    TestClient* client{nullptr};
    Millis every_ms{0};
    std::string frames;

    std::uint64_t taken() const { return client->session().channel(1)->counts.publish; }
  };

  QuotaCluster() : ClusterTest(3) {}

  static metadata::PutVhost limited_vhost(QuotaLimits limits) {
    metadata::PutVhost put;
    put.def.name = "/";
    put.def.limits = std::move(limits);
    return put;
  }
  void limit(QuotaLimits limits) { everywhere(limited_vhost(std::move(limits))); }
  Source& add_source(MemberId id, Millis every_ms = 0, std::size_t size = 10) {
    const std::string frames = publish_frame(1, Pub{"amq.fanout", "", std::string(size, 'x')});
    return sources_.emplace_back(Source{id, &client_on(id), every_ms, frames});
  }
  /// Returns the messages that the nodes have taken in this time, by node; index 0 is their sum.
  std::array<double, 4> run(Millis ms) {
    std::array<double, 4> taken{};
    const auto add = [&](double sign) {
      for (const Source& source : sources_)
        for (const MemberId index : {MemberId{0}, source.node})
          taken[index] += sign * static_cast<double>(source.taken());
    };
    add(-1);
    for (; ms > 0; ms -= kStepMs) {
      now_ += kStepMs;
      for (Source& source : sources_) feed(source);
      for (Node& each : nodes_)
        if (each.alive && now_ % 500 == 0) each.broker->tick();
      pass(kStepMs);
    }
    add(1);
    return taken;
  }
  void feed(Source& source) {
    if (source.every_ms != 0) {
      if (now_ % source.every_ms == 0) source.client->send(source.frames);
      return;
    }
    constexpr std::size_t kBacklog = 100;
    while (source.client->kept.size() < kBacklog * source.frames.size())
      source.client->kept += source.frames;
    if (!source.client->connection().paused()) source.client->offer();
  }
  void crash(MemberId id) {
    sources_.remove_if([id](const Source& source) { return source.node == id; });
    kill(id);
    for (Node& each : nodes_) each.env->suspected.insert(id);
  }
  void start_again(MemberId id) {
    restart(id);
    for (Node& each : nodes_) {
      each.env->suspected.erase(id);
      if (each.id != id && each.alive) {
        node(id).env->suspected.erase(each.id);
        join(id, each.id);
      }
    }
    settle();
  }

  std::list<Source> sources_;
  Millis now_{0};
};

TEST_F(QuotaCluster, OnePublisherGetsTheWholeRateAndThreeNodesShareIt) {
  limit({{"max-publish-rate", 300}});
  add_source(2);
  run(500);
  EXPECT_NEAR(run(4'000)[2], 1'200, 12);
  add_source(1);
  add_source(3);
  run(4'000);
  const auto shared = run(4'000);
  for (const MemberId id : {1U, 2U, 3U}) EXPECT_NEAR(shared[id], 400, 12) << id;
  for (const MemberId id : {1U, 2U, 3U}) {
    const LimitUsage row = limit_usage(broker(id)).at(0);
    EXPECT_NEAR(static_cast<double>(*row.used.value()), 300, 6);
    EXPECT_EQ(row.waiting, 3U);
  }
}

TEST_F(QuotaCluster, ANodeThatIsDownKeepsNoShare) {
  limit({{"max-publish-rate", 300}});
  for (const MemberId id : {1U, 2U, 3U}) add_source(id);
  run(4'000);
  crash(3);
  run(1'000);
  EXPECT_NEAR(run(4'000)[0], 1'200, 24);
}

TEST_F(QuotaCluster, ALightPublisherKeepsItsRateBesideHeavyOnesOnAnyNode) {
  limit({{"max-publish-rate", 500}});
  add_source(1);
  const Source& near = add_source(1, 20);
  const Source& far = add_source(2, 20);
  run(1'000);
  EXPECT_NEAR(run(5'000)[0], 2'500, 50);
  EXPECT_GE(near.taken(), 298U);
  EXPECT_GE(far.taken(), 298U);
}

TEST_F(QuotaCluster, TheBytesOfAUserCountOverAllNodesAlsoInLargeMessages) {
  metadata::PutUser guest{*broker(1).catalogue().find_user("guest"), false};
  guest.def.limits["max-publish-byte-rate"] = 4'000;
  everywhere(guest);
  for (const MemberId id : {1U, 2U, 3U}) add_source(id, 0, 2'000);
  run(3'000);
  EXPECT_NEAR(run(15'000)[0], 30, 3);
}

TEST_F(QuotaCluster, SlowedMessagesArriveInOrderAndAreAllConfirmed) {
  limit({{"max-publish-rate", 20}});
  queue_on(1, "q");
  TestClient& client = client_on(2);
  confirms_on(client);
  std::vector<std::string> sent;
  for (int n = 0; n < 100; ++n) publish(client, "q", sent.emplace_back(std::to_string(n)));
  run(1'000);
  EXPECT_NEAR(static_cast<double>(ready_on(1, "q")), 24, 1);
  EXPECT_STREQ(client.session().state_name(), "flow");
  limit({});
  run(500);
  EXPECT_EQ(drain(1, "q"), sent);
  const std::vector<Received> answers = client.receive();
  for (const Received& answer : answers) ASSERT_EQ(answer.id(), amqp::BasicAck::kId);
  EXPECT_EQ(client.session().channel(1)->unconfirmed, 0U);
}

TEST_F(QuotaCluster, RequestsWaitInOrderUpToTheirNumberAndTime) {
  limit({{"max-publish-rate", 0}});
  Quotas& quotas = broker(1).clients().quotas();
  std::vector<int> admitted, refused;
  const auto request = [&](int n) {
    EXPECT_FALSE(quotas.admits_request("guest", "/", [&, n](bool goes_on) {
      (goes_on ? admitted : refused).push_back(n);
      if (!goes_on) return;
      EXPECT_TRUE(quotas.admits_request("guest", "/", {}));
      quotas.charge({0, "guest", "/"}, 1, 1);
    }));
  };
  for (int n = 0; n <= static_cast<int>(Quotas::kRequestsPerUser); ++n) request(n);
  EXPECT_EQ(refused, std::vector<int>{64});
  pass(Quotas::kRequestWaitMs);
  EXPECT_EQ(refused.size(), 65U);
  for (int n = 0; n < 3; ++n) request(n);
  limit({{"max-publish-rate", 1}});
  run(1'500);
  EXPECT_EQ(admitted, (std::vector<int>{0, 1}));
  limit({});
  run(500);
  EXPECT_EQ(admitted, (std::vector<int>{0, 1, 2}));
}

class QuotaFaults : public QuotaCluster, public ::testing::WithParamInterface<std::uint64_t> {};

/// Publishers come and go, nodes die and sessions end. A new publisher on an idle node brings a
/// burst, and takes too much until the reports have crossed. Nothing else may exceed the limit.
TEST_P(QuotaFaults, TheRateHoldsThroughFaultsIdleTimeAndARestartOfAllNodes) {
  constexpr double kRate = 200;
  Prng prng(GetParam());
  limit({{"max-publish-rate", 200}});
  double taken = 0, allowed = 0;
  for (int step = 0; step < 20; ++step) {
    const MemberId id = 1 + prng.below(3), other = 1 + id % 3;
    if (!node(id).alive) start_again(id);
    switch (prng.below(5)) {
      case 0: crash(id); break;
      case 1: give_up(id, other); break;
      case 2:
        for (Source& source : sources_)
          if (source.node == id) source.every_ms = prng.chance(1, 2) ? 100 : 0;
        break;
      default: add_source(id, 0, prng.between(0, 200)); allowed += kRate / 5;
    }
    const auto ms = static_cast<Millis>(kStepMs * prng.between(10, 100));
    taken += run(ms)[0];
    allowed += kRate * static_cast<double>(ms) / 1'000;
    ASSERT_LE(taken, allowed + kRate) << "step " << step;
  }
  for (const MemberId id : {1U, 2U, 3U})
    if (node(id).alive) crash(id);
  for (const MemberId id : {1U, 2U, 3U}) start_again(id);
  pass(3'600'000);
  add_source(1);
  add_source(3);
  run(3'000);
  EXPECT_NEAR(run(2'000)[0], 2 * kRate, kRate / 10);
}

INSTANTIATE_TEST_SUITE_P(Seeds, QuotaFaults, ::testing::Range<std::uint64_t>(1, 9));

}  // namespace
}  // namespace warren::broker::test
