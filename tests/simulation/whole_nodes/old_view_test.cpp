// Nodes that still know a queue which the cluster has deleted.
#include <gtest/gtest.h>

#include <array>
#include <memory>
#include <set>

#include "node/message/properties.h"
#include "tests/simulation/standby/seeds.h"
#include "tests/simulation/whole_nodes/amqp_client.h"
#include "tests/simulation/whole_nodes/app.h"
#include "tests/simulation/whole_nodes/operator.h"

namespace warren::simulation::whole_nodes {
namespace {

constexpr const char* kReplaced = "replaced";

/// Publishes with confirms through the default exchange.
class SteadyPublisher final : public AmqpClient {
 public:
  using AmqpClient::AmqpClient;

  std::uint64_t published{0};
  std::set<std::uint64_t> confirmed;

 private:
  void on_open() override {
    connection_.call<amqp::ConfirmSelectOk>(amqp::ConfirmSelect{},
                                            [this](const auto&) { publish(); });
  }
  void publish() {
    at_client(300, [this] { publish(); });
    amqp::BasicProperties properties;
    properties.delivery_mode = 2;
    unanswered_.insert(++published);
    connection_.publish({0, "", kReplaced, false, false}, amqp::encode_properties(properties), "m",
                        {});
  }
  void on_confirm(std::uint64_t number, bool multiple, bool accepted) override {
    for (auto at = unanswered_.lower_bound(multiple ? 0 : number);
         at != unanswered_.end() && *at <= number; at = unanswered_.erase(at))
      if (accepted) confirmed.insert(*at);
  }

  std::set<std::uint64_t> unanswered_;
};

/// Returns the uid.
metadata::QueueUid declare_replaced(Machine& home, metadata::QueueType type, std::int64_t copies) {
  metadata::QueueDef def{.vhost = "/", .name = kReplaced};
  def.durable = true;
  def.type = type;
  def.home = home.id().value;
  def.arguments.set("x-replicas", FieldValue(copies));
  Operator(home.site).apply("liveness", home, metadata::DeclareQueue{std::move(def)});
  return home.app()->broker().catalogue().find_queue("/", kReplaced)->uid;
}

void install_idle(Site& site) {
  Operator(site).install();
  site.is_idle = true;
  add_guest_user(site);
}

void cut_off(Site& site, const Machine& machine) {
  for (const Machine* other : site.machines())
    if (other != &machine) site.network.cut_both(machine.slot, other->slot);
}

TEST(OldViewTest, AQueueIsNotDeletedWhileItsCutOffNodeConfirms) {
  using metadata::QueueType;
  sites::run_seeds(3, 30, [](World& world, std::uint64_t seed) {
    Site site(world, 3);
    install_idle(site);
    Machine &first = site.machine(0), &lone = site.machine(2);
    const QueueType type =
        std::array{QueueType::classic, QueueType::quorum, QueueType::stream}[seed % 3];
    const metadata::QueueUid uid = declare_replaced(lone, type, 1);
    const SteadyPublisher publisher(lone);
    ASSERT_TRUE(site.run_until(5'000, [&] { return !publisher.confirmed.empty(); }));
    ASSERT_NE(lone.app()->broker().queues().served(uid), nullptr);
    cut_off(site, lone);
    site.run_for(world.prng.between(0, 4'000));
    const std::uint64_t before = publisher.published;
    const std::array<metadata::Command, 3> deletions{metadata::DeleteVhost{"/"},
                                                     metadata::DeleteQueue{"/", kReplaced},
                                                     metadata::DeleteQueues{{uid}}};
    const auto refusals = std::make_shared<std::size_t>(0);
    for (const metadata::Command& deletion : deletions)
      first.app()->broker().apply(deletion, [refusals](const Result<void>& result) {
        if (!result && result.error().code == Errc::unavailable) ++*refusals;
      });
    EXPECT_TRUE(site.run_until(20'000, [&] {
      return *refusals == deletions.size() && *publisher.confirmed.rbegin() > before;
    }));
    site.heal();
    site.run_for(5'000);
    ASSERT_NE(first.app()->broker().catalogue().find_queue(uid), nullptr);
    Operator(site).apply("liveness", first, metadata::DeleteQueue{"/", kReplaced});
  });
}

TEST(OldViewTest, ANodeThatIsCutOffDuringTheDeletionOfItsQueueConfirmsNothingMore) {
  using metadata::QueueType;
  sites::run_seeds(4, 40, [](World& world, std::uint64_t seed) {
    Site site(world, 3);
    install_idle(site);
    Machine &first = site.machine(0), &lone = site.machine(2);
    const metadata::QueueUid uid =
        declare_replaced(lone, seed % 2 == 0 ? QueueType::classic : QueueType::stream, 1);
    const SteadyPublisher publisher(lone);
    ASSERT_TRUE(site.run_until(5'000, [&] { return !publisher.confirmed.empty(); }));
    // The ping is answered before the cut, and the deletion is not committed yet.
    for (Machine* machine : {&first, &site.machine(1)}) machine->disc.slow_down(400'000);
    first.app()->broker().apply(seed % 4 < 2 ? metadata::Command(metadata::DeleteVhost{"/"})
                                             : metadata::DeleteQueue{"/", kReplaced},
                                [](const Result<void>&) {});
    site.run_for(20);
    cut_off(site, lone);
    ASSERT_TRUE(
        site.run_until(10'000, [&] { return !lone.app()->broker().env().freshness().is_current; }));
    const std::uint64_t before = publisher.published;
    site.run_for(10'000);
    ASSERT_NE(lone.app()->broker().catalogue().find_queue(uid), nullptr);
    EXPECT_LE(*publisher.confirmed.rbegin(), before);
  });
}

/// The restored node has forgotten the deletion, and the cut-off one has missed it. Together they
/// are a majority of the queue's copies.
TEST(OldViewTest, ARestoredNodeAndACutOffNodeReviveNoDeletedQueue) {
  sites::run_seeds(4, 100, [](World& world, std::uint64_t) {
    Site site(world, 3);
    install_idle(site);
    Machine &sound = site.machine(0), &restored = site.machine(1), &lone = site.machine(2);
    const metadata::QueueUid uid = declare_replaced(sound, metadata::QueueType::quorum, 3);
    const SteadyPublisher publisher(lone);
    ASSERT_TRUE(site.run_until(5'000, [&] { return !publisher.confirmed.empty(); }));
    cut_off(site, lone);
    site.run_for(4'000);
    ASSERT_TRUE(restored.disc.take_snapshot());
    Operator(site).apply("liveness", sound, metadata::DeleteQueue{"/", kReplaced});
    site.run_for(2'000);
    restored.kill();
    restored.disc.restore_snapshot();
    // The news of the deletion may travel more slowly than the votes for the queue.
    sound.disc.slow_down(world.prng.between(0, 400'000));
    site.network.heal_pair(restored.slot, lone.slot);
    restored.start();
    const broker::Queues& queues = lone.app()->broker().queues();
    const std::uint64_t term = queues.term_of(uid), confirms = publisher.confirmed.size();
    EXPECT_FALSE(site.run_until(12'000, [&] { return queues.term_of(uid) > term; }));
    EXPECT_TRUE(queues.endpoint(uid) == nullptr || publisher.confirmed.size() == confirms);
    site.heal();
    EXPECT_TRUE(site.run_until(30'000, [&] { return queues.endpoint(uid) == nullptr; }));
  });
}

}  // namespace
}  // namespace warren::simulation::whole_nodes
