#include "cluster/membership/forgetting.h"

#include <fmt/format.h>

#include "cluster/membership/advice.h"

namespace warren::membership {

namespace {

struct SomeQueues {
  std::size_t queues{0};
  const metadata::QueueDef* first{nullptr};

  void add(const metadata::QueueDef& def) {
    if (++queues == 1) first = &def;
  }
  std::string named() const {
    return fmt::format("queue '{}' in vhost '{}'{}", first->name, first->vhost,
                       queues == 1 ? "" : fmt::format(" and {} more", queues - 1));
  }
};

}  // namespace

ForgetImpact forgetting_costs(const metadata::Catalogue& catalogue,
                              const std::function<std::uint64_t(metadata::QueueUid)>& leader_of,
                              const metadata::MemberDef& member, bool can_start) {
  SomeQueues deleted, down;
  for (const auto& [name, vhost] : catalogue.vhosts())
    vhost.each_queue([&](const metadata::QueueDef& def) {
      if (!def.durable || def.exclusive) return;
      if (def.moves() ? !def.still_has_copy(member.id) : def.home != member.id) return;
      if (def.replicas.size() + def.leaving.size() < 2) return deleted.add(def);
      const std::uint64_t leader = leader_of(def.uid);
      if (leader == 0 || leader == member.id) down.add(def);
    });
  ForgetImpact costs;
  costs.leaves_queues_down = down.queues != 0;
  if (costs.leaves_queues_down && can_start)
    costs.refusal = fmt::format(
        "no_majority_left: without {0} there is no leader for {1}, and confirmed messages could "
        "be lost. Type 'rabbitmqctl -n {0} start_app', and stop it again when the other copies are "
        "up to date. To give those messages up, end its process first",
        member.name, down.named());
  if (costs.leaves_queues_down)
    costs.warnings.push_back(
        fmt::format("there is no leader for {}. Keep the data of {}: it may have messages that no "
                    "other node has. {}",
                    down.named(), member.name, way_out_for_queues(kWithMajority, {})));
  if (deleted.queues != 0)
    costs.warnings.push_back(
        fmt::format("deleted {}: the only copy was on {}", deleted.named(), member.name));
  return costs;
}

}  // namespace warren::membership
