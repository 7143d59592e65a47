#include "node/app/maintenance.h"

#include <algorithm>

#include "cluster/replica/health/health_monitor.h"
#include "node/app/app_identity.h"
#include "node/app/core/node_shell.h"
#include "node/app/metadata_group.h"
#include "node/broker/broker.h"
#include "node/queues/logs/queue_groups.h"

namespace warren::server {

namespace {

constexpr Millis kFirstGap = 2'000;
constexpr Millis kLastGap = 120'000;

}  // namespace

void Maintenance::drain(Millis spread_ms) {
  if (drain_) return;
  links_.log.warning(
      LogArea::general,
      "this node enters maintenance mode: it closes client connections and transfers its "
      "leaderships");
  links_.shell.close_ports();
  drain_ = Drain{links_.clock.steady_ms(), spread_ms, links_.shell.client_count()};
  links_.queue_groups.members_changed();
  tick();
}

Result<void> Maintenance::revive() {
  if (!drain_) return {};
  if (auto open = links_.identity.witness ? Result<void>() : links_.shell.open_ports(); !open)
    return open;
  drain_.reset();
  links_.queue_groups.members_changed();
  links_.log.warning(LogArea::general, "this node has left maintenance mode");
  return {};
}

void Maintenance::rest() {
  resting_since_ = links_.clock.steady_ms();
  links_.broker.queues().sender().hold_back_all();
  links_.queue_groups.members_changed();
}

membership::Standing Maintenance::reported_standing(raft::NodeId node) const {
  using membership::Reason;
  membership::Standing standing;
  if (links_.identity.reported) standing = links_.identity.reported(node);
  if (node == links_.identity.self)
    standing.set(Reason::stopping, resting_since_.has_value()).set(Reason::maintenance, draining());
  return standing.set(Reason::alarm, has_node_alarm(node));
}

/// Hands over the leaderships again if this node was re-elected or another drained node handed them
/// back. The interval grows each time, because every transfer interrupts changes. From the second
/// attempt on, a drained node resigns where a transfer fails.
void Maintenance::hand_over() {
  const Millis now = links_.clock.steady_ms();
  if (now < hand_over_at_) return;
  const bool insists = drain_ && hand_over_gap_ != 0;
  const bool moved = drain_ || !links_.broker.options().node_alarm_scope
                         ? links_.queue_groups.hand_leaders_over({}, insists)
                         : links_.queue_groups.hand_leaders_over(
                               [this](raft::NodeId node) { return !has_node_alarm(node); });
  if (!moved) return;
  hand_over_gap_ = std::clamp<Millis>(hand_over_gap_ * 2, kFirstGap, kLastGap);
  hand_over_at_ = now + hand_over_gap_;
}

bool Maintenance::has_node_alarm(raft::NodeId node) const {
  broker::Broker& broker = links_.broker;
  if (!broker.options().node_alarm_scope) return false;
  const auto* member = broker.catalogue().find_member(node.value);
  return member != nullptr && (broker.alarms().is_set(member->name, "disk") ||
                               broker.alarms().is_set(member->name, "memory"));
}

/// Whether another disc node could lead because its own disc is not short of space.
bool Maintenance::somebody_has_room() const {
  const auto alarms = links_.broker.alarms().list();
  for (const auto& [id, member] : links_.broker.catalogue().members()) {
    if (raft::NodeId(id) == links_.identity.self || !member.holds_copies() ||
        !links_.group.standings().can(id, membership::Ability::write) ||
        has_node_alarm(raft::NodeId(id)))
      continue;
    const auto full = [&name = member.name](const auto& alarm) {
      return alarm.first == name && alarm.second == "disk";
    };
    if (std::none_of(alarms.begin(), alarms.end(), full)) return true;
  }
  return false;
}

/// Called twice a second. Closes clients at a rate that closes the last one when the spread time
/// ends.
void Maintenance::tick() {
  if (stopping_) return;
  const bool full = links_.shell.is_disc_full() || has_node_alarm(links_.identity.self);
  // The monitor judges slow and broken links itself, and must not get its own verdict back.
  membership::Standing own = links_.group.standings().of(links_.identity.self);
  own.set(membership::Reason::slow, false).set(membership::Reason::cut, false);
  links_.group.replica().health().set_available(own.can(membership::Ability::lead) && !full &&
                                                !links_.identity.witness);
  if (!drain_ && !full) hand_over_at_ = hand_over_gap_ = 0;
  if (drain_ || (full && somebody_has_room())) hand_over();
  if (!drain_) return;
  const Millis now = links_.clock.steady_ms();
  const Millis passed = now - drain_->since;
  std::size_t may_stay = 0;
  if (passed < drain_->spread_ms)
    may_stay = drain_->clients * static_cast<std::size_t>(drain_->spread_ms - passed) /
               static_cast<std::size_t>(drain_->spread_ms);
  links_.shell.send_clients_away("Node was put into maintenance mode", may_stay);
}

}  // namespace warren::server
