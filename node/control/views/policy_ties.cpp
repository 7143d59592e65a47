#include "node/control/views/policy_ties.h"

#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "cluster/metadata/walk.h"
#include "node/app/app.h"
#include "node/broker/broker.h"

namespace warren::server {

namespace {

/// Goes through the queues and exchanges of the catalogue, so it needs no other node.
class PolicyTieWalk {
 public:
  explicit PolicyTieWalk(AdminCall call)
      : call_(std::move(call)), queues_(call_.vhosts()), exchanges_(call_.vhosts()) {}

  /// Returns false after the last row.
  bool step() {
    const metadata::Catalogue& catalogue = call_.broker().catalogue();
    if (queues_.some(catalogue, &metadata::Vhost::queues, kObjectsPerStep,
                     [this](const auto&, const auto& def) { check(tied_queues_, def); }))
      return true;
    if (exchanges_.some(catalogue, &metadata::Vhost::exchanges, kObjectsPerStep,
                        [this](const auto&, const auto& def) {
                          if (!def.name.empty()) check(tied_exchanges_, def);
                        }))
      return true;
    for (const Tally* tally : {&tied_queues_, &tied_exchanges_})
      if (tally->unnamed != 0)
        call_.sink->row({{"kind", tally->kind}, {"unnamed", tally->unnamed}});
    return false;
  }

 private:
  /// One pair of policies can tie for all queues, and must not hide the other pairs.
  static constexpr std::size_t kNamedPerPair = 5, kNamedPerKind = 20, kObjectsPerStep = 16;

  struct Tally {
    const char* kind;
    std::size_t named{0}, unnamed{0};
    std::map<std::tuple<std::string, std::string, std::string>, std::size_t> named_by_pair{};
  };

  template <class Definition>
  void check(Tally& tally, const Definition& def) {
    const std::vector<broker::PolicyTie> ties = call_.broker().policy_choices.ties_of(def);
    if (ties.empty()) return;
    const broker::PolicyTie& first = ties.front();
    if (tally.named == kNamedPerKind ||
        ++tally.named_by_pair[{def.vhost, first.winner->name, first.losers.front()->name}] >
            kNamedPerPair) {
      ++tally.unnamed;
      return;
    }
    ++tally.named;
    std::string reason;
    for (const broker::PolicyTie& tie : ties)
      reason += (reason.empty() ? "" : "; ") + broker::describe_tie(tie);
    call_.sink->row(
        {{"kind", tally.kind}, {"vhost", def.vhost}, {"name", def.name}, {"reason", reason}});
  }

  const AdminCall call_;
  metadata::VhostWalk<> queues_, exchanges_;
  Tally tied_queues_{"policies_tie"}, tied_exchanges_{"exchange_policies_tie"};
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
