#include "node/app/balancing.h"

#include <boost/json.hpp>
#include <utility>

#include "cluster/replica/health/health_monitor.h"
#include "cluster/replica/views/rebuilds.h"
#include "node/app/app_identity.h"
#include "node/app/metadata_group.h"
#include "node/app/queue_placement.h"
#include "node/broker/broker.h"
#include "node/queues/logs/queue_groups.h"

namespace warren::server {

Balancing::Balancing(Links links) : links_(std::move(links)) {
  links_.parts.placement.advice().nodes.emplace();
}

const metadata::Catalogue& Balancing::catalogue() const { return links_.parts.broker.catalogue(); }

void Balancing::tick() {
  if (balancing::Balancer* const running = balancer()) running->tick();
  expire_advice();
  store_holds();
}

void Balancing::observe() {
  MetadataGroup& group = links_.parts.group;
  const auto& settings = links_.settings.queues;
  options_ = {std::nullopt, settings.manual_move_hold_ms,
              balancing::read_rate(catalogue()).value_or(settings.rebuild_rate)};
  if (settings.rebalance_after_ms != config::kInfinity)
    options_.rebalance_after_ms = settings.rebalance_after_ms;
  replica::Rebuilds(group.replica()).set_rate(options_.rate);
  auto emptied = balancing::read_controls(catalogue()).emptied;
  if (std::exchange(links_.parts.placement.advice().emptied, emptied) != emptied)
    links_.parts.queues.members_changed();
  const auto has_stalled = [&group](std::uint64_t member) {
    return group.replica().health().has_stalled(raft::NodeId(member));
  };
  calm_.observe(catalogue(), group.standings(), has_stalled, options_.rebalance_after_ms,
                links_.loop.steady_ms());
}

balancing::Balancer* Balancing::balancer() {
  observe();
  if (!links_.parts.group.leads() || calm_.conditions().nodes.size() < 2) {
    balancer_.reset();
    return nullptr;
  }
  if (balancer_) return &*balancer_;
  broker::Broker& broker = links_.parts.broker;
  return &balancer_.emplace(balancing::Balancer::Links{
      links_.loop, links_.log, links_.parts.group.standings(), calm_, options_, memory_,
      std::bind_front(&Balancing::catalogue, this),
      [&broker](metadata::QueueUid uid) { return broker.queues().leader_of(uid); },
      std::bind_front(&Balancing::ask, this), links_.run_in_background,
      [&broker](const metadata::Command& command, balancing::Balancer::Completion done) {
        broker.apply(command, std::move(done));
      }});
}

void Balancing::ask(std::uint64_t member, const balancing::Request& request,
                    std::function<void(Result<balancing::Report>)> answer) {
  constexpr Millis kPatienceMs = 5'000;
  const std::weak_ptr life = life_;
  const metadata::MemberDef* def = catalogue().find_member(member);
  if (def != nullptr && member != links_.identity.self.value)
    return links_.identity.ask(
        def->name, balancing::kReportMethod, to_json(request), kPatienceMs,
        [life, answer = std::move(answer)](const Result<boost::json::value>& result) {
          if (life.expired()) return;
          result ? answer(balancing::report_from_json(*result)) : answer(result.error());
        });
  links_.loop.after(1,
                    [this, life, is_member = def != nullptr, request, answer = std::move(answer)] {
                      if (life.expired()) return;
                      is_member ? answer(this->answer(request))
                                : answer(make_error(Errc::not_found, "the node has left"));
                    });
}

balancing::Report Balancing::answer(const balancing::Request& request) {
  if (!request.queues_after) {
    auto& nodes = links_.parts.placement.advice().nodes.emplace();
    for (const balancing::NodeAdvice& node : request.advice) nodes[node.id] = node;
    summary_ = request.summary;
    ticks_without_advice_ = 0;
  }
  if (!request.orders.empty()) links_.loop.want_turn();
  return agent_.answer(request);
}

/// If the metadata has a leader that sends no advice, it cannot call this node. A missing copy must
/// not wait for that leader's plan.
void Balancing::expire_advice() {
  constexpr int kPatienceTicks = 30;
  auto& nodes = links_.parts.placement.advice().nodes;
  if (calm_.conditions().nodes.size() < 2) {
    nodes.emplace();
    summary_ = {};
    ticks_without_advice_ = 0;
  } else if (links_.parts.group.without_majority_ms() > 0) {
    ticks_without_advice_ = 0;
  } else if (nodes && ++ticks_without_advice_ > kPatienceTicks) {
    nodes.reset();
    summary_ = {};
    links_.parts.queues.members_changed();
  }
}

void Balancing::note_move_by_hand(metadata::QueueUid uid, std::uint64_t relieved) {
  const auto& settings = links_.settings.queues;
  if (settings.manual_move_hold_ms == 0 || settings.rebalance_after_ms == config::kInfinity) return;
  const Millis end = links_.loop.wall_ms() + settings.manual_move_hold_ms;
  balancing::Holds hold{{{uid, end}}};
  if (relieved != 0) hold.nodes[relieved] = end;
  holds_.merge(hold);
  store_holds();
}

void Balancing::store_holds() {
  const Millis now = links_.loop.wall_ms(), hold_ms = links_.settings.queues.manual_move_hold_ms;
  if (is_storing_holds_) return;
  holds_.expire(now, hold_ms);
  if (holds_ == balancing::Holds()) return;
  balancing::Holds stored = balancing::read_holds(catalogue());
  stored.expire(now, hold_ms);
  balancing::Holds wanted = stored;
  wanted.merge(holds_);
  if (wanted == stored) return;
  is_storing_holds_ = true;
  links_.parts.broker.apply(balancing::record_holds(wanted),
                            [this, life = std::weak_ptr(life_)](const Result<void>&) {
                              if (!life.expired()) is_storing_holds_ = false;
                            });
}

}  // namespace warren::server
