#include "node/broker/flow_control.h"

#include <algorithm>
#include <utility>

#include "node/broker/broker.h"

namespace warren::broker {

void FlowControl::check() {
  const std::uint64_t waiting = broker_.queues().waiting_bytes();
  const std::uint64_t most = broker_.options().queue.flow_bytes;
  if (!closed_) {
    closed_ = waiting > most;
    return;
  }
  if (waiting > most / 2) return;
  closed_ = false;
  std::vector<Client*> paused;
  for (const auto& [id, client] : broker_.clients().all())
    if (client->info().gate == PublishGate::flow) paused.push_back(client);
  for (Client* client : paused) client->gate_changed();
}

void FlowControl::published_to(Client& client, const QueueEndpoint& queue) {
  const bool was_held = is_held(client.flow);
  const auto& def = queue.def();
  Queues& queues = broker_.queues();
  const pipe::MemberId member = def.moves() ? queues.leader_of(def.uid) : def.home;
  if (def.moves() && queues.holds_publishers(def.uid, queues.share_bytes()))
    client.flow.waits_for_queue = def.uid;
  else if (member != 0 && member != broker_.options().self &&
           broker_.pipes().unanswered_bytes(member) > queues.share_bytes())
    client.flow.waits_for_member = member;
  else
    return;
  if (!was_held) held_.push_back(client.id());
}

bool FlowControl::still_waits(const FlowState& state) const {
  const std::uint64_t half = broker_.queues().share_bytes() / 2;
  if (state.waits_for_member != 0 &&
      broker_.pipes().unanswered_bytes(state.waits_for_member) > half)
    return true;
  return state.waits_for_queue != 0 &&
         broker_.queues().holds_publishers(state.waits_for_queue, half);
}

void FlowControl::release_publishers() {
  for (const std::uint64_t id : std::exchange(held_, {})) {
    Client* client = broker_.clients().find(id);
    if (client == nullptr) continue;
    if (still_waits(client->flow)) {
      held_.push_back(id);
      continue;
    }
    client->flow.waits_for_member = client->flow.waits_for_queue = 0;
    client->gate_changed();
  }
}

/// A client that got nothing in this turn comes first in the next.
void FlowControl::defer(Client& client) {
  if (!std::exchange(client.flow.waits_for_turn, true))
    (client.flow.published_in == turn_ ? served_ : next_turn_).push_back(client.id());
  broker_.env().want_turn();
}

void FlowControl::begin_turn() {
  ++turn_;
  copies_ = 0;
  // A few clients are enough to fill a turn, and waking more would be wasted work.
  constexpr std::size_t kAtOnce = 16;
  next_turn_.insert(next_turn_.end(), served_.begin(), served_.end());
  served_.clear();
  const auto count = static_cast<std::ptrdiff_t>(std::min(kAtOnce, next_turn_.size()));
  const std::vector<std::uint64_t> now(next_turn_.begin(), next_turn_.begin() + count);
  next_turn_.erase(next_turn_.begin(), next_turn_.begin() + count);
  for (const std::uint64_t id : now)
    if (Client* client = broker_.clients().find(id)) {
      client->flow.waits_for_turn = false;
      client->gate_changed();
    }
  if (!next_turn_.empty()) broker_.env().want_turn();
}

}  // namespace warren::broker
