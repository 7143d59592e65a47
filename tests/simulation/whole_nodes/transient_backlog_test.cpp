// A queue with one copy and a backlog of transient messages moves while its clients work.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstring>
#include <map>
#include <optional>
#include <set>

#include "node/queues/logs/group_members.h"
#include "tests/simulation/standby/seeds.h"
#include "tests/simulation/whole_nodes/operator.h"
#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::whole_nodes {
namespace {

/// Three nodes, and a classic queue whose only copy is on machine 0. The client is on machine 2.
class BacklogSite final : public Site, private broker::Publisher, private broker::ConsumerSink {
 public:
  static constexpr int kBacklog = 400;

  explicit BacklogSite(World& in) : Site(in, 3) {
    admin.install();
    is_idle = true;
    metadata::QueueDef def;
    def.vhost = "/";
    def.name = "backlog";
    def.durable = true;
    set_copies(1);
    admin.apply("liveness", machine(0), metadata::DeclareQueue{std::move(def)});
    run_for(1'000);
    uid = queue()->def().uid;
    for (int n = 0; n < kBacklog; ++n) publish(30'000);
    subscribe(20);
    await_confirms();
    EXPECT_EQ(leader(), &machine(0));
    EXPECT_TRUE(has_unlogged_backlog());
    work();
  }
  ~BacklogSite() override {
    for (Machine* each : machines()) each->kill(true);
  }

  void set_copies(int count) {
    admin.apply("liveness", machine(1),
                metadata::PutPolicy{{"/", "copies", "^backlog$", "queues",
                                     fmt::format(R"({{"replicas":{}}})", count)}});
  }
  Machine* leader() const {
    return find(raft::NodeId(machine(2).app()->broker().queues().leader_of(uid)));
  }
  bool has_unlogged_backlog() const {
    return machine(0).app()->queue_groups().members().backlog_of(uid) !=
           queue_logs::UnloggedBacklog::none;
  }
  void set_disc_alarm(bool is_set) const {
    machine(0).app()->broker().alarms().set(machine(0).name, "disk", is_set);
  }
  void await_other_leader() {
    admin.await("liveness", [&] {
      return leader() != nullptr && leader()->slot != 0 ? "" : "the leader stays";
    });
  }

  /// Stops the client, restarts all nodes after some checkpoints, and consumes the rest.
  void expect_messages(bool has_crashed) {
    run_for(500);
    is_working_ = false;
    await_confirms();
    run_for(3'000);
    if (!has_crashed) expect_ascending();
    for (Machine* each : machines())
      if (each->app() != nullptr && world.prng.chance(2, 3))
        each->app()->group().replica().write_checkpoints([] {});
    run_for(1'000);
    for (Machine* each : machines()) each->kill(true);
    for (Machine* each : machines()) each->start();
    is_idle = false;
    admin.await_whole(machines());
    is_idle = true;
    delivered_.clear();
    subscribe(0);
    run_for(5'000);
    expect_ascending();
    for (const std::uint64_t number : delivered_)
      EXPECT_TRUE(finished_.insert(number).second) << number << " was acknowledged before";
    for (std::uint64_t number = 1; number <= published_; ++number)
      ASSERT_TRUE(finished_.contains(number) || (has_crashed && !is_persistent(number)))
          << number << " of " << published_ << " is lost";
  }

  Operator admin{*this};
  metadata::QueueUid uid{0};

 private:
  static bool is_persistent(std::uint64_t number) { return number % 7 == 0; }
  std::shared_ptr<broker::QueueEndpoint> queue() const {
    machine(2).app()->want_turn();
    return machine(2).app()->broker().endpoint("/", "backlog");
  }
  void expect_ascending() const {
    EXPECT_TRUE(std::ranges::adjacent_find(delivered_, std::greater_equal()) == delivered_.end())
        << "a message came twice or out of order";
  }
  void await_confirms() {
    admin.await("liveness", [&] { return confirmed_ == published_ ? "" : "confirms are missing"; });
  }
  void subscribe(std::uint32_t prefetch) {
    broker::ConsumerSpec spec;
    spec.holder = holder_ = machine(2).app()->broker().next_holder();
    spec.prefetch = prefetch;
    queue()->subscribe(std::move(spec), *this, [](broker::QueueError) {});
  }
  void publish(std::uint32_t body_bytes) {
    const broker::PublishBatchRef batch(
        new broker::PublishBatch(static_cast<broker::Publisher*>(this)));
    batch->block = Block::make(broker::record_bytes(0, 1, 2, body_bytes));
    batch->count = 1;
    broker::RecordHeader header{};
    header.body_size = body_bytes;
    header.expiration_ms = broker::kNoExpiration;
    if (is_persistent(++published_)) header.flags = broker::kPersistent;
    char* body = broker::append_record(*batch->block, header, "", "q", {"\0\0", 2});
    std::memset(body, 0, body_bytes);
    std::memcpy(body, &published_, sizeof published_);
    const broker::RecordRef only{0, 0};
    batch->expect();
    queue()->publish(*batch, {&only, 1});
    batch->answered();
  }
  /// Publishes a message every few milliseconds, and acknowledges one now and then.
  void work() {
    if (!is_working_) return;
    if (published_ - confirmed_ < 20) publish(100);
    if (!held_.empty() && finished_.size() < kBacklog / 2 && world.prng.chance(1, 4)) {
      const auto done = held_.extract(
          std::next(held_.begin(), static_cast<std::ptrdiff_t>(world.prng.below(held_.size()))));
      finished_.insert(done.mapped());
      queue()->settle(holder_, {&done.key(), 1}, broker::Settle::ack);
    }
    world.after(4'000, [this] { work(); });
  }

  void on_settled(broker::PublishBatch& batch) override {
    if (batch.rejected.empty() && !batch.lost) ++confirmed_;
  }
  bool can_take() const override { return true; }
  void deliver(const broker::Delivery& delivery) override {
    std::uint64_t& number = held_[delivery.position];
    std::memcpy(&number, delivery.message.body().data(), sizeof number);
    delivered_.push_back(number);
  }
  void cancelled() override { EXPECT_FALSE(is_working_) << "the consumer is cancelled"; }

  broker::HolderId holder_{0};
  std::uint64_t published_{0}, confirmed_{0};
  std::map<broker::Position, std::uint64_t> held_;
  std::vector<std::uint64_t> delivered_;
  std::set<std::uint64_t> finished_;
  bool is_working_{true};
};

/// Checks that `move` takes the leadership away from machine 0, and that no client notices.
void run_planned_move(const std::function<void(BacklogSite&, std::uint64_t seed)>& move) {
  sites::run_seeds(2, 30, [&](World& world, std::uint64_t seed) {
    BacklogSite site(world);
    move(site, seed);
    site.await_other_leader();
    site.expect_messages(false);
  });
}

TEST(TransientBacklogTest, ATransferAtTheFirstPossibleMomentLosesNothing) {
  run_planned_move([](BacklogSite& site, std::uint64_t) {
    site.set_copies(3);
    site.admin.await("liveness", [&] {
      if (site.leader() != &site.machine(0)) return "";
      (void)site.machine(0).app()->group().replica().transfer(site.uid, site.machine(1).id());
      return "no transfer succeeds";
    });
  });
}

TEST(TransientBacklogTest, TheRemovalOfTheFirstCopyLosesNothing) {
  run_planned_move([](BacklogSite& site, std::uint64_t) {
    site.machine(0).app()->queue_groups().members().begin_move(
        *site.machine(0).app()->broker().catalogue().find_queue(site.uid),
        {.add = site.machine(1).id().value, .remove = site.machine(0).id().value});
    site.await_other_leader();
    site.set_copies(3);  // An only copy would lose its new transient messages in the final restart.
  });
}

TEST(TransientBacklogTest, AStopWaitsForTheBacklog) {
  run_planned_move([](BacklogSite& site, std::uint64_t seed) {
    site.set_copies(seed % 2 == 0 ? 2 : 3);
    EXPECT_TRUE(site.admin.stop(site.machine(0)));
  });
}

TEST(TransientBacklogTest, ADrainWaitsForABacklogThatADiscAlarmDelays) {
  run_planned_move([](BacklogSite& site, std::uint64_t seed) {
    site.set_disc_alarm(true);
    site.set_copies(seed % 2 == 0 ? 2 : 3);
    site.run_for(1'000);
    site.machine(0).app()->maintenance().drain(0);
    site.run_for(3'000);
    EXPECT_TRUE(site.has_unlogged_backlog());
    site.set_disc_alarm(false);
  });
}

/// Returns the number of messages in the queue, or nothing if the machine refuses the read.
std::optional<std::uint64_t> count_for_backup(BacklogSite& site, Machine& machine) {
  App& app = *machine.app();
  const broker::ContentsHost host = app.contents_host();
  broker::ReadJob job(host, *app.broker().catalogue().find_queue(site.uid), {});
  for (;; site.run_for(2)) {
    const auto stepped = job.step();
    app.want_turn();
    if (!stepped) return std::nullopt;
    if (*stepped == broker::ContentsStep::done) return job.finish().messages;
  }
}

TEST(TransientBacklogTest, ABackupReadsANewCopyOnlyWhenThatHasTheBacklog) {
  run_planned_move([](BacklogSite& site, std::uint64_t) {
    site.set_disc_alarm(true);
    site.set_copies(3);
    Machine& follower = site.machine(1);
    const replica::ReplicaNode& replica = follower.app()->group().replica();
    ASSERT_TRUE(site.run_until(30'000, [&] { return replica.core(site.uid) != nullptr; }));
    site.run_for(1'000);
    ASSERT_TRUE(site.has_unlogged_backlog());
    EXPECT_EQ(count_for_backup(site, follower), std::nullopt);
    EXPECT_GE(count_for_backup(site, site.machine(0)), BacklogSite::kBacklog / 2);
    site.set_disc_alarm(false);
    site.admin.await("liveness", [&] { return count_for_backup(site, follower) ? "" : "refused"; });
    EXPECT_GE(count_for_backup(site, follower), BacklogSite::kBacklog / 2);
    site.machine(0).app()->maintenance().drain(0);
  });
}

TEST(TransientBacklogTest, ADiscThatHangsDuringAMoveLosesNothing) {
  run_planned_move([](BacklogSite& site, std::uint64_t) {
    site.set_disc_alarm(true);
    site.set_copies(3);
    ASSERT_TRUE(site.run_until(30'000, [&site] {
      return !site.machine(0).app()->group().replica().core(site.uid)->config().single();
    }));
    site.machine(0).disc.stall(5'000'000);
    site.run_for(6'000);
    EXPECT_TRUE(site.has_unlogged_backlog());
    site.set_disc_alarm(false);
    site.machine(0).app()->maintenance().drain(0);
  });
}

TEST(TransientBacklogTest, ACrashDuringTheLoggingLosesOnlyTransientMessages) {
  sites::run_seeds(2, 30, [](World& world, std::uint64_t) {
    BacklogSite site(world);
    site.set_disc_alarm(true);
    site.set_copies(3);
    site.run_for(500);
    site.set_disc_alarm(false);
    const auto written = [&] {
      return site.machine(0).app()->queue_groups().written_bytes(site.uid);
    };
    for (const std::uint64_t goal = written() + (1 << 20) + world.prng.below(5 << 20);
         written() < goal;)
      world.run(world.now() + 10);
    EXPECT_TRUE(site.has_unlogged_backlog());
    site.machine(0).kill(true);
    site.machine(0).start();
    site.expect_messages(true);
  });
}

}  // namespace
}  // namespace warren::simulation::whole_nodes
