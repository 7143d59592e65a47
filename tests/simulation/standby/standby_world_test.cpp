// A primary and its standby with real queues, through faults, switchovers and a disaster.

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "tests/simulation/standby/contents_calls.h"
#include "tests/simulation/standby/link_env.h"
#include "tests/simulation/standby/seeds.h"
#include "tests/simulation/standby/traffic.h"

namespace warren::simulation::sites {
namespace {

using metadata::SiteRole;

/// In these runs, the faults meet reads that are in flight ahead of the loads.
bool has_only_short_slices(std::uint64_t seed) { return seed % 3 == 0; }

class TwoSites {
 public:
  TwoSites(World& world, std::uint64_t seed)
      : TwoSites(world, seed % 4 == 2 ? 1 : 3, seed % 4 == 3 ? 1 : 3) {
    a_.offers_read_ahead = seed % 5 != 0;
    // One short slice in each round trip can carry fewer messages than the clients publish.
    for (LinkedCluster* site : {&a_, &b_})
      if (has_only_short_slices(seed) && site->offers_read_ahead) site->short_slice_percent = 100;
  }

  TwoSites(World& world, int first_nodes, int second_nodes)
      : world_(world), a_(world, "a", first_nodes), b_(world, "b", second_nodes) {
    a_.other = &b_;
    b_.other = &a_;
    a_.link_delay = b_.link_delay = world.prng.between(500, 60'000);
    a_.install();
    b_.install();
    metadata::SiteDef with_credential;
    with_credential.revision = 1;
    with_credential.key.assign(standby::kKeyBytes, 'k');
    a_.commit(standby::site_command(with_credential));
    metadata::PutCluster level;
    level.def.choose_level(metadata::CompatLevel::v4_2);
    a_.commit(level);
    declare_queues(a_);
    serve_clients();
  }

  void run() {
    pass(1'000'000);
    follow(b_);
    disturb(10'000'000, true);
    heal();
    settle();
    restart_after_idle_time();
    settle();
    activate();
    settle();
    switch_over();
    settle();
    disturb(world_.prng.between(500'000, 5'000'000), false);
    LinkedCluster& former = primary();
    promote_after_loss_of(former);
    bring_back(former);
    follow(former);
    settle();
  }

  /// No address that the operator has typed stays valid, and only the stored members remain.
  void run_with_replaced_hosts() {
    pass(1'000'000);
    follow(b_);
    settle();
    replace_hosts(a_);
    replace_hosts(b_);
    a_.can_dial = false;
    restart_after_idle_time();
    settle();
    expect_refused_promotion(b_);
    a_.can_dial = true;
    switch_over();
    settle();
    replace_hosts(b_);
    replace_hosts(a_);
    promote_after_loss_of(b_);
    bring_back(b_);
  }

  /// A queue without consumers grows by 20 large messages a second, and the link carries five.
  void run_with_overloaded_link() {
    a_.offers_read_ahead = false;
    a_.link_delay = b_.link_delay = 100'000;
    pass(1'000'000);
    follow(b_);
    settle();
    const std::uint64_t usual_percent = std::exchange(a_.short_slice_percent, 100);
    for (int second = 0; second < 5; ++second) {
      publish_bulk(*a_.leader(), "inert", 20);
      pass(1'000'000);
    }
    expect_switchover_refused_for_lag(b_);
    a_.short_slice_percent = usual_percent;
    switch_over();
    settle();
  }

  struct Peaks {
    Millis lag_ms{0};
    std::size_t bytes_in_flight{0};
  };

  /// One queue grows by 40,000 messages a second for four seconds, across a round trip of 100 ms.
  Peaks grow_backlog(bool offers_read_ahead) {
    a_.offers_read_ahead = offers_read_ahead;
    a_.short_slice_percent = 0;
    a_.link_delay = b_.link_delay = 50'000;
    pass(1'000'000);
    follow(b_);
    settle();
    clients_rest_ = true;
    a_.bytes_read = b_.bytes_loaded = 0;
    Peaks peaks;
    const LinkEnv& copy = *b_.leading_link();
    for (int step = 0; step < 800; ++step) {
      publish_bulk(*a_.leader(), "orders", 200);
      pass(5'000);
      const auto current = number_in(copy.driver().progress(), "current_until_ms");
      peaks.lag_ms = std::max(peaks.lag_ms, copy.wall_ms() - static_cast<Millis>(current));
      peaks.bytes_in_flight =
          std::max(peaks.bytes_in_flight, a_.bytes_read - std::min(a_.bytes_read, b_.bytes_loaded));
    }
    if (offers_read_ahead) settle();
    return peaks;
  }

  const Promises& promises() const { return promises_; }
  std::size_t reads_ahead() const { return a_.reads_ahead + b_.reads_ahead; }

 private:
  LinkedCluster& primary() { return b_.role().role == SiteRole::primary ? b_ : a_; }

  void pass(Micros time) { world_.run(world_.now() + time); }

  /// `pending` describes what has yet to happen, or returns "".
  void await(const char* invariant, const std::function<std::string()>& pending) {
    const Micros end = world_.now() + 60'000'000;
    for (std::string why = pending(); !why.empty(); why = pending()) {
      if (world_.now() >= end) throw Violation{invariant, why};
      pass(200'000);
    }
  }

  void serve_clients() {
    world_.after(world_.prng.between(1, 10'000), [this] { serve_clients(); });
    if (b_.role().revision != 0 && promises_.replaced == nullptr && !a_.role().passive() &&
        !b_.role().passive())
      throw Violation{"one-primary", "both clusters are primaries"};
    const Machine& machine = (world_.prng.chance(1, 2) ? b_ : a_).any_machine();
    if (LinkEnv* link = LinkedCluster::link_of(machine); link != nullptr && !clients_rest_)
      link->serve_client(promises_);
  }

  // ---- faults

  void disturb(Micros length, bool with_switchovers) {
    Prng& prng = world_.prng;
    for (const Micros end = world_.now() + length; world_.now() < end;) {
      LinkedCluster& site = prng.chance(1, 2) ? a_ : b_;
      Machine& machine = site.any_machine();
      const std::uint64_t choice = prng.below(12);
      if (choice == 0) {
        machine.kill(prng.chance(1, 2));
      } else if (choice == 1) {
        site.isolate(machine, prng.between(100'000, 3'000'000));
      } else if (choice == 2) {
        world_.trace("the link to {} is cut", site.name);
        site.link_is_cut = true;
        world_.after(prng.between(10'000, 1'000'000), [&site] { site.link_is_cut = false; });
      } else if (choice < 7) {
        site.start_all();
      } else if (with_switchovers) {
        begin_switchover(site);
      }
      pass(prng.between(1'000, 400'000));
    }
  }

  void heal() {
    for (LinkedCluster* site : {&a_, &b_}) {
      site->network.heal();
      site->link_is_cut = false;
      if (site != promises_.replaced) site->start_all();
    }
  }

  void await_all_nodes() {
    await("liveness", [this] { return a_.is_up() && b_.is_up() ? "" : "a node does not start"; });
  }

  void restart_after_idle_time() {
    clients_rest_ = true;
    pass(world_.prng.between(1'000'000, 8'000'000));
    a_.write_checkpoints();
    b_.write_checkpoints();
    pass(world_.prng.between(0, 50'000));
    a_.stop_all();
    b_.stop_all();
    heal();
    await_all_nodes();
    clients_rest_ = false;
    pass(2'000'000);
  }

  // ---- the operator

  void follow(LinkedCluster& site) {
    await("liveness", [&site] {
      if (site.role().role == SiteRole::standby) return "";
      if (LinkEnv* leader = site.leading_link()) leader->follow();
      return "the cluster does not become a standby";
    });
  }

  /// In half of the runs, the other cluster is down meanwhile.
  void replace_hosts(LinkedCluster& site) {
    if (world_.prng.chance(1, 2)) site.other->stop_all();
    for (Machine* machine : site.machines()) {
      machine->kill(true);
      site.hosts.at(machine->slot) += "x";
      machine->start();
      pass(world_.prng.between(1'000, 1'000'000));
    }
    heal();
    await("members-are-known", [&site] {
      const auto known =
          standby::members_of(site.other->catalogue(), site.catalogue().cluster().id);
      return known == site.addresses() ? "" : "the other cluster has outdated addresses";
    });
    settle();
  }

  void expect_refused_promotion(LinkedCluster& site) {
    const auto refusal = std::make_shared<std::string>();
    site.leading_link()->promote([refusal](const auto& outcome) {
      if (!outcome) *refusal = outcome.error().text;
    });
    pass(3'000'000);
    if (refusal->find("still answers") == std::string::npos)
      throw Violation{"one-primary", "the promotion has not found the primary: " + *refusal};
  }

  void expect_switchover_refused_for_lag(LinkedCluster& site) {
    const std::uint64_t revision = site.other->role().revision;
    const auto refusal = std::make_shared<std::string>();
    site.leading_link()->switch_over(2000, [refusal](const auto& outcome) {
      if (!outcome) *refusal = outcome.error().text;
    });
    pass(3'000'000);
    EXPECT_EQ(*refusal,
              "the standby has not caught up with the primary. The roles have not changed");
    EXPECT_EQ(site.other->role().revision, revision) << "the primary has paused its clients";
  }

  /// Nodes fail and the clusters switch over while the messages of the inert queue expire.
  void activate() {
    LinkedCluster& site = primary();
    const auto kept = bodies_of(site, "inert");
    if (!kept) throw Violation{"inert-keeps-messages", "the queue cannot be read"};
    std::set<std::string> bodies;
    for (const auto& [position, body] : *kept) bodies.insert(body);
    for (const auto& [body, at] : promises_.confirmed)
      if (body.starts_with("inert") && !bodies.contains(body))
        throw Violation{"inert-keeps-messages", body + " has left its queue"};
    site.commit(metadata::Activate{"/", "inert"});
    is_activated_ = true;
    disturb(1'500'000, true);
    heal();
  }

  void begin_switchover(LinkedCluster& site) {
    LinkEnv* leader = site.leading_link();
    if (leader == nullptr || site.role().role != SiteRole::standby) return;
    leader->switch_over(5000, [this](const auto& outcome) {
      world_.trace("switchover: {}", outcome ? "done" : outcome.error().text);
    });
  }

  void switch_over() {
    LinkedCluster& next = *primary().other;
    await("liveness", [&] {
      begin_switchover(next);
      return next.role().passive() ? "the switchover does not complete" : "";
    });
    pass(1'000'000);
  }

  void promote_after_loss_of(LinkedCluster& former) {
    former.stop_all();
    promises_.replaced = &former;
    const Millis lost_at = SimClock(world_).wall_ms();
    heal();
    const auto complete_until = std::make_shared<std::optional<Millis>>();
    await("liveness", [&] {
      if (*complete_until) return "";
      if (LinkEnv* leader = former.other->leading_link())
        leader->promote([complete_until](const auto& outcome) {
          if (outcome)
            *complete_until = static_cast<Millis>(number_in(*outcome, "complete_until_ms"));
        });
      return "the standby is not promoted";
    });
    const Millis from = complete_until->value_or(0);
    std::erase_if(promises_.confirmed, [from, lost_at](const auto& confirm) {
      return confirm.second >= from && confirm.second <= lost_at;
    });
  }

  void bring_back(LinkedCluster& former) {
    LinkedCluster& mute = world_.prng.chance(1, 2) ? a_ : b_;
    mute.can_dial = false;
    former.start_all();
    await("liveness", [&former] {
      return former.role().role == SiteRole::fenced ? "" : "the former primary is not fenced";
    });
    await_all_nodes();
    pass(500'000);
    mute.can_dial = true;
  }

  // ---- the checks

  /// Lets the clients rest until the standby equals the primary, and checks the confirms.
  void settle() {
    await_all_nodes();
    await("liveness", [this] {
      const bool is_clear =
          !primary().role().passive() && primary().other->role().role == SiteRole::standby;
      return is_clear ? "" : "the clusters are not a primary and a standby";
    });
    clients_rest_ = true;
    pass(3'000'000);  // A switchover that was asked for may still begin.
    std::set<std::string> bodies;
    await("copy-is-equal", [&] { return difference(bodies); });
    if (const std::string lost = promises_.missing(bodies); !lost.empty())
      throw Violation{"confirmed-is-kept", fmt::format("{} lacks {}", primary().name, lost)};
    clients_rest_ = false;
  }

  /// Also gathers the messages of the primary.
  std::string difference(std::set<std::string>& bodies) {
    LinkedCluster& copy = *primary().other;
    if (primary().role().passive() || copy.role().complete_until_ms == 0)
      return "the standby has no complete copy";
    if (copy.catalogue().cluster().level != metadata::CompatLevel::v4_2) return "the levels differ";
    bodies.clear();
    for (const std::string name : kQueueNames) {
      const auto original = bodies_of(primary(), name);
      if (!original || original != bodies_of(copy, name)) return "the copy of " + name + " differs";
      const bool expires = name == "retry" || (name == "inert" && is_activated_);
      if (expires && !original->empty()) return "messages have not expired";
      for (const auto& [position, body] : *original) bodies.insert(body);
    }
    return "";
  }

  World& world_;
  Promises promises_;
  LinkedCluster a_, b_;
  bool clients_rest_{false}, is_activated_{false};
};

TEST(StandbySimulation, SwitchoversLoseNothingAndAPromotionOnlyWhatItReports) {
  run_seeds(8, 600, [](World& world, std::uint64_t seed) {
    TwoSites sites(world, seed);
    sites.run();
    EXPECT_GT(sites.promises().confirmed.size(), 50U) << "seed " << seed;
    EXPECT_TRUE(!has_only_short_slices(seed) || sites.reads_ahead() > 0) << "seed " << seed;
  });
}

TEST(StandbySimulation, TheClustersFindAndFenceEachOtherAfterAllHostsAreReplaced) {
  run_seeds(4, 200, [](World& world, std::uint64_t seed) {
    TwoSites(world, seed).run_with_replaced_hosts();
  });
}

TEST(StandbySimulation, ASwitchoverIsRefusedWithoutAPauseWhileTheLinkIsSlowerThanTheClients) {
  run_seeds(2, 20,
            [](World& world, std::uint64_t) { TwoSites(world, 1, 1).run_with_overloaded_link(); });
}

TEST(StandbySimulation, AStandbyKeepsUpWithAGrowingBacklogAcrossALongRoundTrip) {
  World world(1);
  const auto peaks = TwoSites(world, 1, 1).grow_backlog(true);
  EXPECT_LT(peaks.lag_ms, 1500);
  EXPECT_GT(peaks.bytes_in_flight, standby::kReadBytes);
  EXPECT_LT(peaks.bytes_in_flight, 7 * standby::kReadBytes);
}

TEST(StandbySimulation, APrimaryWithoutReadAheadIsReadOneSliceAtATime) {
  World world(1);
  const auto peaks = TwoSites(world, 1, 1).grow_backlog(false);
  EXPECT_GT(peaks.lag_ms, 3000);
  EXPECT_LT(peaks.bytes_in_flight, standby::kReadBytes + 1024);
}

}  // namespace
}  // namespace warren::simulation::sites
