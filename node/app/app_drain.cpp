// Maintenance mode: the node closes its client connections, accepts no new ones and leads no group.

#include <algorithm>

#include "node/app/app.h"
#include "node/net/client_ports.h"

namespace warren::server {

namespace {

constexpr Millis kFirstGap = 2'000;
constexpr Millis kLastGap = 120'000;
constexpr Millis kHoldBack = 2'000;  // a drained node may keep the lead of some queues

}  // namespace

void App::drain(Millis spread_ms) {
  if (drain_) return;
  log_.warning(LogArea::general,
               "this node enters maintenance mode: it closes client connections and transfers its "
               "leaderships");
  ports_->close();
  broker_->queues().dead_letters().hold_back_movable(loop_.steady_ms() + kHoldBack +
                                                     queue_groups_->syncs_ms(8));
  drain_ = Drain{loop_.steady_ms(), spread_ms, sockets_->sessions.size()};
  members_changed();
  tick_drain();
}

Result<void> App::revive() {
  if (!drain_) return {};
  if (auto open = ports_->open(); !open) return open;
  drain_.reset();
  broker_->queues().dead_letters().hold_back_movable(0);
  members_changed();
  log_.warning(LogArea::general, "this node has left maintenance mode");
  return {};
}

void App::rest() {
  resting_ = true;
  broker_->queues().dead_letters().hold_back_all();
  members_changed();
}

bool App::rests(raft::NodeId node) const {
  if (node == identity_.self) return resting_ || draining();
  return identity_.in_maintenance && identity_.in_maintenance(node.value);
}

/// Hands over the leaderships again if this node was re-elected or another drained node handed them
/// back. The interval grows each time, because every transfer interrupts changes.
void App::hand_over() {
  const Millis now = loop_.steady_ms();
  const broker::DeadLetters& letters = broker_->queues().dead_letters();
  if (now < hand_over_at_ || (letters.holds_back() && letters.under_way_of_movable() != 0)) return;
  if (!queue_groups_->hand_leaders_over()) return;
  hand_over_gap_ = std::clamp<Millis>(hand_over_gap_ * 2, kFirstGap, kLastGap);
  hand_over_at_ = now + hand_over_gap_;
}

/// Whether another disc node could lead because its own disc is not short of space.
bool App::somebody_has_room() const {
  const auto alarms = broker_->alarms().list();
  for (const auto& [id, member] : broker_->catalogue().members()) {
    if (raft::NodeId(id) == identity_.self || member.ram || group_->suspected(raft::NodeId(id)))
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
void App::tick_drain() {
  if (stopping_) return;
  const bool full = room_ && room_->is_short();
  if (!drain_ && !full) hand_over_at_ = hand_over_gap_ = 0;
  if (drain_ || (full && somebody_has_room())) hand_over();
  if (!drain_) return;
  const Millis now = loop_.steady_ms();
  const Millis passed = now - drain_->since;
  std::size_t may_stay = 0;
  if (passed < drain_->spread_ms)
    may_stay = drain_->clients * static_cast<std::size_t>(drain_->spread_ms - passed) /
               static_cast<std::size_t>(drain_->spread_ms);
  ports_->send_away("Node was put into maintenance mode", may_stay);
}

}  // namespace warren::server
