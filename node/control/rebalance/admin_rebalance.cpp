#include "node/control/rebalance/admin_rebalance.h"

#include <fmt/format.h>

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "cluster/balancing/controls.h"
#include "cluster/metadata/walk.h"
#include "cluster/placement/planner.h"
#include "node/access/patterns.h"
#include "node/app/app.h"
#include "node/app/maintenance.h"
#include "node/control/rebalance/leader_moves.h"
#include "node/runtime/cluster_service.h"

namespace warren::server {

namespace {

/// One call of rebalance or post_upgrade. Queues with one copy are counted, and stay where they
/// are.
class Rebalancing : public std::enable_shared_from_this<Rebalancing> {
 public:
  Rebalancing(AdminCall call, std::string type, bool shows_table)
      : call_(std::move(call)),
        type_(std::move(type)),
        vhosts_(call_.text("vhost_pattern", ".*")),
        names_(call_.text("queue_pattern", ".*")),
        shows_table_(shows_table) {}

  void run() {
    for (const std::string& pattern : {vhosts_, names_})
      if (auto valid = access::check_pattern(pattern); !valid)
        return call_.sink->fail(valid.error());
    if (call_.broker().env().lacks_majority())
      return call_.sink->fail(Errc::unavailable,
                              "no leader was moved, because this node reaches no majority");
    walk(&Rebalancing::note_leader, &Rebalancing::plan);
  }

 private:
  struct Leaders {
    std::uint64_t quorum{0}, classic{0}, streams{0};
  };

  bool is_chosen(const metadata::QueueDef& def) {
    return (def.type == metadata::QueueType::quorum || def.moves()) &&
           (type_ == "all" || type_ == metadata::queue_type_name(def.type)) &&
           patterns_.matches(vhosts_, def.vhost) && patterns_.matches(names_, def.name);
  }

  /// Visits the chosen queues between turns.
  void walk(void (Rebalancing::*visit)(const metadata::QueueDef&), void (Rebalancing::*then)()) {
    call_.node.loop().background_tasks().add(
        "rebalance", [self = shared_from_this(), visit, then,
                      queues = metadata::VhostWalk<>(call_.broker().catalogue())]() mutable {
          constexpr std::size_t kQueuesPerStep = 64;
          if (self->call_.sink->closed() || !self->call_.goes_on()) return false;
          const auto each = [&](const auto&, const metadata::QueueDef& def) {
            if (self->is_chosen(def)) ((*self).*visit)(def);
          };
          if (queues.some(self->call_.broker().catalogue(), &metadata::Vhost::queues,
                          kQueuesPerStep, each))
            return true;
          ((*self).*then)();
          return false;
        });
  }

  void note_nodes() {
    const metadata::Catalogue& catalogue = call_.broker().catalogue();
    for (const auto& [id, member] : catalogue.members()) {
      if (!member.holds_copies()) continue;
      const bool may_lead = call_.app->group()->standings().can(id, membership::Ability::lead);
      survey_.nodes.push_back({.id = id,
                               .is_away = !may_lead,
                               .may_lead = may_lead,
                               .is_being_emptied = balancing::is_being_emptied(catalogue, id)});
    }
  }

  void note_leader(const metadata::QueueDef& def) {
    const std::uint64_t leader = call_.broker().queues().leader_of(def.uid);
    if (leader == 0) {
      if (def.moves()) ++leaderless_;
      return;
    }
    const bool has_one_vote = def.type == metadata::QueueType::classic && def.replicas.size() == 2;
    survey_.queues.push_back({.uid = def.uid,
                              .leader = leader,
                              .replicas = def.replicas,
                              .has_fixed_leader = has_one_vote});
  }

  /// The background thread is the only user of `survey_` until its result is back.
  void plan() {
    note_nodes();
    call_.node.loop().background().run([self = shared_from_this()]() mutable {
      auto moves = placement::plan_even_leaders(std::exchange(self->survey_, {}));
      return [self = std::move(self), moves = std::move(moves)]() mutable {
        move_leaders(self->call_, std::move(moves), [self](std::size_t failed) {
          self->failed_ = failed;
          if (!self->shows_table_) return self->answer();
          self->walk(&Rebalancing::count_leader, &Rebalancing::answer);
        });
      };
    });
  }

  void count_leader(const metadata::QueueDef& def) {
    const std::uint64_t leader = call_.broker().queues().leader_of(def.uid);
    if (leader == 0 && def.moves()) return;
    const auto* member = call_.broker().catalogue().find_member(leader != 0 ? leader : def.home);
    Leaders& there = table_[member == nullptr ? call_.node.settings().node_name : member->name];
    ++(def.type == metadata::QueueType::quorum   ? there.quorum
       : def.type == metadata::QueueType::stream ? there.streams
                                                 : there.classic);
  }

  void answer() {
    for (const auto& [node, count] : table_)
      call_.sink->row({{"Node name", node},
                       {"Number of quorum queues", count.quorum},
                       {"Number of replicated classic queues", count.classic},
                       {"Number of streams", count.streams}});
    boost::json::array warnings;
    if (leaderless_ != 0)
      warnings.emplace_back(
          fmt::format("{} queues were left out, because they have no leader.", leaderless_));
    if (failed_ != 0)
      warnings.emplace_back(
          fmt::format("The leaders of {} queues did not move, because other copies are behind or "
                      "out of reach. Repeat the command when they have caught up.",
                      failed_));
    boost::json::object result;
    if (!warnings.empty()) result["warnings"] = std::move(warnings);
    call_.sink->done(result);
  }

  const AdminCall call_;
  const std::string type_, vhosts_, names_;
  const bool shows_table_;
  access::Patterns patterns_;
  placement::Survey survey_;
  std::map<std::string, Leaders> table_;
  std::size_t failed_{0}, leaderless_{0};
};

void rebalance(AdminCall& call) {
  const std::string type = call.text("type");
  if (type != "all" && type != "classic" && type != "quorum" && type != "stream")
    return call.sink->fail(
        Errc::invalid_argument,
        fmt::format("type {} is not supported. Try one of all, classic, quorum, stream.", type));
  std::make_shared<Rebalancing>(call, type, true)->run();
}

void post_upgrade(AdminCall& call) { std::make_shared<Rebalancing>(call, "all", false)->run(); }

}  // namespace

void add_rebalance_methods(AdminTable& table) {
  table["rebalance"] = {Needs::app, rebalance};
  table["post_upgrade"] = {Needs::app, post_upgrade};
  for (const char* method : {"rebalance", "post_upgrade"}) table[method].awaits = Awaits::leaders;
}

}  // namespace warren::server
