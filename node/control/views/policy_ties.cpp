#include "node/control/views/policy_ties.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "cluster/metadata/walk.h"
#include "node/app/app.h"
#include "node/broker/broker.h"
#include "node/control/verdict/conditions.h"
#include "node/control/verdict/queue_checks.h"

namespace warren::server {

namespace {

/// The call's virtual hosts that have two policies of one kind.
std::vector<std::string> vhosts_that_may_tie(const AdminCall& call) {
  std::vector<std::string> names = call.vhosts();
  std::erase_if(names, [&call](const std::string& name) {
    const metadata::Vhost* vhost = call.broker().catalogue().find_vhost(name);
    return vhost == nullptr || (vhost->policies.size() < 2 && vhost->operator_policies.size() < 2);
  });
  return names;
}

/// Goes through the queues and exchanges of the catalogue, so it needs no other node.
class PolicyTieWalk {
 public:
  explicit PolicyTieWalk(AdminCall call)
      : call_(std::move(call)), queues_(vhosts_that_may_tie(call_)), exchanges_(queues_) {}

  /// Returns false after the last row.
  bool step() {
    const metadata::Catalogue& catalogue = call_.broker().catalogue();
    if (queues_.some(catalogue, &metadata::Vhost::queues, kObjectsPerStep,
                     [this](const auto&, const auto& def) { check<QueueHealth>(def); }))
      return true;
    if (exchanges_.some(catalogue, &metadata::Vhost::exchanges, kObjectsPerStep,
                        [this](const auto&, const auto& def) {
                          if (!def.name.empty()) check<ExchangeHealth>(def);
                        }))
      return true;
    for (const auto& [kind, tally] : tallies_)
      if (tally.unnamed != 0) call_.sink->row({{"kind", kind}, {"unnamed", tally.unnamed}});
    return false;
  }

 private:
  /// One pair of policies can tie for all queues, and must not hide the other pairs.
  static constexpr std::size_t kNamedPerPair = 5, kNamedPerKind = 20, kObjectsPerStep = 16;

  struct Tally {
    std::size_t named{0}, unnamed{0};
    std::map<std::tuple<std::string, std::string, std::string>, std::size_t> named_by_pair{};
  };

  template <class Health, class Definition>
  void check(const Definition& def) {
    const std::vector<broker::PolicyTie> ties = call_.broker().policy_choices.ties_of(def);
    if (ties.empty()) return;
    Health health;
    for (const broker::PolicyTie& tie : ties) health.ties.push_back(broker::describe_tie(tie));
    const broker::PolicyTie& first = ties.front();
    for (const auto& [row, lines] : conditions_of(health)) {
      Tally& tally = tallies_[row->name];
      if (tally.named == kNamedPerKind ||
          ++tally.named_by_pair[{def.vhost, first.winner->name, first.losers.front()->name}] >
              kNamedPerPair) {
        ++tally.unnamed;
        continue;
      }
      ++tally.named;
      call_.sink->row({{"kind", row->name},
                       {"vhost", def.vhost},
                       {"name", def.name},
                       {"reason", fmt::format("{}", fmt::join(lines, "; "))}});
    }
  }

  const AdminCall call_;
  metadata::VhostWalk<> queues_, exchanges_;
  std::map<std::string_view, Tally> tallies_;
};

void list_policy_ties(AdminCall& call) {
  const auto walk = std::make_shared<PolicyTieWalk>(call);
  call.in_slices("list_policy_ties", [walk](const AdminCall&) { return walk->step(); });
}

}  // namespace

void add_policy_tie_methods(AdminTable& table) {
  table["list_policy_ties"] = reading(Needs::app, list_policy_ties);
}

}  // namespace warren::server
