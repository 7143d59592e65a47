// The shipped balancer moves copies and leaders between whole nodes, and no client loses by it.
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <deque>
#include <optional>

#include "node/queues/logs/group_members.h"
#include "tests/simulation/standby/seeds.h"
#include "tests/simulation/whole_nodes/amqp_client.h"
#include "tests/simulation/whole_nodes/job_queue.h"
#include "tests/simulation/whole_nodes/operator.h"
#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::whole_nodes {
namespace {

using BalancerState = balancing::Status::State;
constexpr std::uint64_t kTinyDisc = 4 << 20, kLargeDisc = 1 << 30;

/// Three nodes whose queues have a backlog, and some spare machines.
class BalancedSite : public Site {
 public:
  BalancedSite(World& in, int spares) : Site(in, 3 + spares), spares_(spares) {
    settings.queues.rebalance_after_ms = 2'000;
    settings.queues.replica_replace_after_ms = 15'000;
    settings.queues.manual_move_hold_ms = 60'000;
    for (int spare = 0; spare < spares; ++spare) machine(3 + spare).is_spare = true;
    admin.install();
    run_for(3'000);
    is_idle = true;
  }

  /// After a checkpoint, a new copy is filled from a snapshot instead of the log.
  void start_spares() {
    for (const Machine* each : machines())
      if (world.prng.chance(2, 3)) each->app()->group().replica().write_checkpoints([] {});
    for (int spare = 0; spare < spares_; ++spare) machine(3 + spare).start();
    await_apps();
  }
  void restart_all() {
    for (Machine* each : machines()) each->kill(true);
    for (Machine* each : machines()) each->start();
    await_apps();
  }
  void read_backlogs() {
    is_idle = false;
    admin.restart_and_read_all();
  }
  /// Waits until a node leads the metadata.
  Machine& coordinator() {
    Machines found;
    admin.await("liveness", [&] {
      found = machines(
          [](const Machine& each) { return each.app() != nullptr && each.app()->group().leads(); });
      return found.size() == 1 ? "" : "the metadata has no leader";
    });
    return *found.front();
  }
  balancing::Balancer& balancer() { return *coordinator().app()->balancing().balancer(); }
  void pause(bool is_paused) {
    admin.apply("liveness", coordinator(), balancing::record_pause(is_paused));
  }
  /// Repeats the command while the cluster is not ready for it.
  Result<void> empty_node(const Machine& node) {
    const auto result = std::make_shared<std::optional<Result<void>>>();
    admin.await("advice-works", [&] {
      result->reset();
      balancer().empty_node(node.id().value,
                            [result](Result<void> answer) { result->emplace(std::move(answer)); });
      admin.await("advice-works", [&] { return *result ? "" : "the command does not end"; });
      const Result<void>& answer = **result;
      return answer || answer.error().code != Errc::unavailable ? "" : answer.error().text;
    });
    return **result;
  }

  std::vector<metadata::QueueDef> queues() {
    std::vector<metadata::QueueDef> all;
    coordinator().app()->broker().catalogue().find_vhost("/")->each_queue(
        [&all](const metadata::QueueDef& def) { all.push_back(def); });
    return all;
  }
  std::ptrdiff_t copies_on(const Machine& node) {
    return std::ranges::count_if(
        queues(), [&node](const auto& def) { return def.still_has_copy(node.id().value); });
  }
  std::string layout() {
    std::string text;
    for (const metadata::QueueDef& def : queues())
      text += fmt::format("{} on {} leaving {}; ", def.name, def.replicas, *def.leaving);
    return text;
  }

  void await_state(BalancerState wanted) {
    admin.await("balancing-ends", [&]() -> std::string {
      run_for(200);
      const balancing::Status status = balancer().status(0);
      const auto has_ended = [](const auto& def) { return def.leaving.empty(); };
      if (status.state == wanted && std::ranges::all_of(queues(), has_ended)) return "";
      return fmt::format("the state is {} ({}): {}", static_cast<int>(status.state),
                         status.obstacle, layout());
    });
  }
  void await_copies(const Machine& node, std::ptrdiff_t count) {
    admin.await("balancing-acts", [&] {
      run_for(200);
      return copies_on(node) == count ? "" : layout();
    });
  }
  void await_empty(const Machine& node) {
    admin.await("balancing-acts", [&] {
      run_for(200);
      return std::ranges::any_of(balancer().status(0).nodes, &balancing::NodeStatus::is_empty)
                 ? ""
                 : layout();
    });
    EXPECT_EQ(copies_on(node), 0) << layout();
  }
  /// Returns the target of the next move, as soon as the catalogue lists its copy.
  Machine& await_move() {
    Machine* target = nullptr;
    admin.await("balancing-acts", [&] {
      const metadata::Catalogue& catalogue = coordinator().app()->broker().catalogue();
      for (const balancing::ListedMove& listed : balancer().status(20).moves) {
        const placement::Move& move = listed.move;
        const metadata::QueueDef& def = *catalogue.find_queue(move.uid);
        if (move.kind == placement::Move::Kind::copy && def.has_copy(move.to) &&
            def.still_has_copy(move.from))
          target = find(raft::NodeId(move.to));
      }
      return target != nullptr ? "" : "no copy moves";
    });
    return *target;
  }
  void expect_copies_to_stay(Millis length) {
    const std::string before = layout();
    for (Millis passed = 0; passed < length; passed += 500) {
      run_for(500);
      if (layout() != before) throw Violation{"balancing-rests", before + "became " + layout()};
    }
  }

  Operator admin{*this};

 private:
  void await_apps() {
    for (const Machine* each : machines())
      admin.await("liveness",
                  [&] { return each->app() != nullptr ? "" : each->name + " does not start"; });
  }

  const int spares_;
};

constexpr auto kMovedQueues = std::to_array<QueueUsage>({
    {.kind = QueueKind::quorum, .copies = 1},
    {.kind = QueueKind::quorum, .copies = 2},
    {.kind = QueueKind::quorum, .workers = Workers::competing, .copies = 3},
    {.kind = QueueKind::classic, .workers = Workers::competing, .copies = 1},
    {.kind = QueueKind::classic, .workers = Workers::single_active, .copies = 3},
    {.kind = QueueKind::stream, .copies = 1},
    {.kind = QueueKind::stream, .copies = 2},
    {.kind = QueueKind::stream, .copies = 3},
});

enum class MoveFault : std::uint8_t { none, stall, coordinator_crash, target_crash };

/// `first_coordinator` and the new nodes have no AMQP clients, so they may crash.
void disturb_next_move(BalancedSite& site, MoveFault fault, Machine& first_coordinator) {
  Machine& target = site.await_move();
  Prng& prng = site.world.prng;
  site.run_for(prng.between(0, 150));
  const Millis length = prng.between(500, 4'000);
  if (fault == MoveFault::stall) {
    Machine& victim = site.machine(static_cast<int>(prng.below(5)));
    site.world.trace("{} stalls for {} ms", victim.name, length);
    victim.processor.stall(length * 1000);
    site.run_for(length);
  } else if (fault != MoveFault::none) {
    Machine& victim = fault == MoveFault::coordinator_crash
                          ? first_coordinator
                          : site.machine(std::max(target.slot, 3));
    victim.kill(prng.chance(1, 2));
    site.run_for(length);
    victim.start();
  }
}

void grow_and_empty(World& world, MoveFault fault) {
  BalancedSite site(world, 2);
  add_guest_user(site);
  Machine& coordinator = site.coordinator();
  Machine& home = site.machine((coordinator.slot + 1) % 3);
  std::deque<JobQueue> jobs;
  for (const QueueUsage& usage : kMovedQueues)
    jobs.emplace_back(fmt::format("work{}", jobs.size()), usage, home,
                      site.machine((coordinator.slot + 2) % 3), &coordinator);
  for (JobQueue& queue : jobs) queue.await_jobs();
  const std::vector<metadata::QueueDef> declared = site.queues();

  site.start_spares();
  disturb_next_move(site, fault, coordinator);
  site.await_state(BalancerState::balanced);
  for (const int slot : {3, 4}) EXPECT_GE(site.copies_on(site.machine(slot)), 2) << site.layout();

  ASSERT_TRUE(site.empty_node(home));
  disturb_next_move(site, fault, coordinator);
  site.await_empty(home);
  for (JobQueue& queue : jobs) queue.await_jobs();
  for (JobQueue& queue : jobs) queue.stop_publishing();
  for (JobQueue& queue : jobs) queue.finish();
  jobs.clear();

  site.await_state(BalancerState::balanced);
  for (const metadata::QueueDef& def : site.queues()) {
    const std::size_t wanted =
        std::ranges::find(declared, def.uid, &metadata::QueueDef::uid)->copies;
    // A queue with one vote keeps both copies if its leader changes during the move.
    const bool may_gain = fault != MoveFault::none && wanted < 3;
    EXPECT_TRUE(may_gain ? def.replicas.size() >= wanted : def.replicas.size() == wanted)
        << def.name << ": " << site.layout();
  }
  site.read_backlogs();
}

void run_growth(MoveFault fault) {
  sites::run_seeds(1, 10, [fault](World& world, std::uint64_t) { grow_and_empty(world, fault); });
}

TEST(BalancingTest, GrowthAndEmptyingLoseAndRepeatNoJob) { run_growth(MoveFault::none); }

TEST(BalancingTest, MovesSurviveAShortStall) { run_growth(MoveFault::stall); }

TEST(BalancingTest, MovesSurviveACrashOfTheMetadataLeader) {
  run_growth(MoveFault::coordinator_crash);
}

TEST(BalancingTest, MovesSurviveACrashOfTheirTarget) { run_growth(MoveFault::target_crash); }

TEST(BalancingTest, AnEvenClusterMakesNoMove) {
  sites::run_seeds(1, 10, [](World& world, std::uint64_t) {
    BalancedSite site(world, 2);
    for (int n = 0; n < 12; ++n) {
      metadata::QueueDef def;
      def.vhost = "/";
      def.name = fmt::format("idle{}", n);
      def.durable = true;
      site.admin.apply("liveness", site.machine(0), metadata::DeclareQueue{std::move(def)});
    }
    site.start_spares();
    site.await_move();
    site.await_state(BalancerState::balanced);
    const balancing::Status even = site.balancer().status(0);
    for (const balancing::NodeStatus& node : even.nodes) {
      EXPECT_NEAR(static_cast<double>(node.figures.copies), 9, 1) << site.layout();
      EXPECT_NEAR(static_cast<double>(node.figures.leaders), 3, 2);
    }
    site.expect_copies_to_stay(40'000);
    EXPECT_EQ(site.balancer().status(0).totals.leaders, even.totals.leaders);
    site.restart_all();
    site.expect_copies_to_stay(15'000);
  });
}

TEST(BalancingTest, ThePauseAndAnEmptyingSurviveARestartOfAllNodes) {
  sites::run_seeds(1, 10, [](World& world, std::uint64_t) {
    BalancedSite site(world, 1);
    site.start_spares();
    const Machine& leaving = site.machine(0);
    ASSERT_TRUE(site.empty_node(leaving));
    site.pause(true);
    site.await_state(BalancerState::paused);
    site.restart_all();
    site.await_state(BalancerState::paused);
    site.expect_copies_to_stay(20'000);
    ASSERT_GT(site.copies_on(leaving), 0);
    site.pause(false);
    site.await_move();
    site.restart_all();
    site.await_empty(leaving);
    site.expect_copies_to_stay(10'000);
    site.read_backlogs();
  });
}

TEST(BalancingTest, AFullDiscGivesItsCopiesAwayWhenTheHoldOfTheOnlyTargetEnds) {
  sites::run_seeds(1, 10, [](World& world, std::uint64_t) {
    BalancedSite site(world, 1);
    // The three nodes overwrite each other's records at first.
    int slot = 0;
    for (const metadata::QueueDef& def : site.queues())
      site.machine(slot++).app()->balancing().note_move_by_hand(def.uid);
    site.run_for(3'000);
    site.start_spares();
    site.machine(0).app()->balancing().note_move_by_hand(site.queues().front().uid,
                                                         site.machine(3).id().value);
    site.run_for(1'000);
    site.restart_all();
    site.machine(0).disc_size = kTinyDisc;
    site.expect_copies_to_stay(30'000);
    EXPECT_EQ(site.balancer().status(0).holds.queues.size(), kQueues.size());
    site.await_copies(site.machine(0), 0);
    site.read_backlogs();
  });
}

metadata::QueueUid publish_on_first_node(BalancedSite& site, const std::string& name,
                                         bool is_persistent) {
  constexpr std::uint32_t kBodyBytes = 100'000;
  const broker::PublishBatchRef batch(new broker::PublishBatch(nullptr));
  batch->block = Block::make(broker::record_bytes(0, 1, 2, kBodyBytes));
  batch->count = 1;
  broker::RecordHeader header{};
  header.body_size = kBodyBytes;
  header.expiration_ms = broker::kNoExpiration;
  if (is_persistent) header.flags = broker::kPersistent;
  std::fill_n(broker::append_record(*batch->block, header, "", "q", {"\0\0", 2}), kBodyBytes, 'x');
  const auto queue = site.machine(0).app()->broker().endpoint("/", name);
  const broker::RecordRef only{0, 0};
  batch->expect();
  queue->publish(*batch, {&only, 1});
  batch->answered();
  return queue->def().uid;
}

/// Declares a classic queue with one copy on machine 0, and gives it one large message.
metadata::QueueUid fill_only_copy(BalancedSite& site, const std::string& name, bool is_persistent) {
  metadata::QueueDef def;
  def.vhost = "/";
  def.name = name;
  def.durable = true;
  def.arguments.set("x-replicas", FieldValue(std::int32_t{1}));
  site.admin.apply("liveness", site.machine(0), metadata::DeclareQueue{std::move(def)});
  site.run_for(1'000);
  return publish_on_first_node(site, name, is_persistent);
}

TEST(BalancingTest, AnOnlyCopyLeavesAFullDiscWithItsTransientMessages) {
  sites::run_seed(1, [](World& world, std::uint64_t) {
    BalancedSite site(world, 0);
    const metadata::QueueUid transient = fill_only_copy(site, "transient", false);
    const metadata::QueueUid persistent = fill_only_copy(site, "persistent", true);
    site.machine(0).disc_size = kTinyDisc;
    site.run_for(10'000);
    for (const metadata::QueueUid uid : {transient, persistent}) {
      const Machine* leader =
          site.find(raft::NodeId(site.machine(0).app()->broker().queues().leader_of(uid)));
      ASSERT_NE(leader, nullptr);
      EXPECT_NE(leader->slot, 0);
      EXPECT_EQ(leader->app()->broker().queues().served(uid)->depth().ready, 1U);
    }
  });
}

TEST(BalancingTest, TransientMessagesThatArriveAsAnOnlyCopyBeginsToMoveGoWithIt) {
  sites::run_seed(1, [](World& world, std::uint64_t) {
    BalancedSite site(world, 0);
    const metadata::QueueUid uid = fill_only_copy(site, "moves", true);
    App& source = *site.machine(0).app();
    site.machine(0).disc_size = kTinyDisc;
    for (const bool awaits_catalogue : {true, false}) {
      constexpr int kStepUs = 100, kStepsMax = 200'000;
      const queue_logs::GroupMembers& members = source.queue_groups().members();
      for (int step = 0; members.awaits_catalogue(uid) != awaits_catalogue; ++step) {
        ASSERT_LT(step, kStepsMax);
        world.run(world.now() + kStepUs);
      }
      publish_on_first_node(site, "moves", false);
    }
    site.run_for(10'000);
    const Machine* leader = site.find(raft::NodeId(source.broker().queues().leader_of(uid)));
    ASSERT_NE(leader, nullptr);
    EXPECT_NE(leader->slot, 0);
    EXPECT_EQ(leader->app()->broker().queues().served(uid)->depth().ready, 3U);
  });
}

TEST(BalancingTest, ARebuildWaitsForRoomButNotForTheEndOfAPause) {
  sites::run_seeds(1, 10, [](World& world, std::uint64_t seed) {
    BalancedSite site(world, 1);
    Machine& small = site.machine(3);
    Machine& lost = site.machine(static_cast<int>(seed % 3));
    small.disc_size = kTinyDisc;
    site.start_spares();
    const Result<void> refused = site.empty_node(lost);
    ASSERT_FALSE(refused);
    EXPECT_NE(refused.error().text.find("no room for 3 of its copies"), std::string::npos)
        << refused.error().text;
    lost.kill(true);
    site.expect_copies_to_stay(30'000);
    EXPECT_EQ(std::ranges::count(small.app()->balancing().summary().problems,
                                 "No node has room for a new copy of 3 queues."),
              1);
    site.pause(true);
    small.disc_size = kLargeDisc;
    site.await_copies(lost, 0);
    EXPECT_EQ(site.copies_on(small), 3);
    site.read_backlogs();
  });
}

}  // namespace
}  // namespace warren::simulation::whole_nodes
