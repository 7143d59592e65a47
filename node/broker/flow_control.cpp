#include "node/broker/flow_control.h"

#include <algorithm>
#include <utility>

#include "base/bound.h"
#include "node/broker/broker.h"
#include "node/broker/fairness/fair_admission.h"
#include "node/broker/quotas/quotas.h"
#include "node/broker/turn/fan_outs.h"

namespace warren::broker {

FlowControl::FlowControl(Broker& broker)
    : broker_(broker),
      fairness_(std::make_unique<FairAdmission>(broker)),
      fan_outs_(std::make_unique<FanOuts>(broker)) {}

FlowControl::~FlowControl() = default;

/// The answer holds until the turn ends or a batch is charged to the client.
bool FlowControl::has_share(Client& client) {
  if (client.flow.share && !fairness_->admits(client)) return false;
  client.flow.admitted_in = turn_;
  return true;
}

bool FlowControl::has_room() const { return !closed_ && turn_has_room(); }

void FlowControl::set_turn_budget() {
  turn_bytes_ = std::min(memory_share_, fairness_->turn_budget(kBytesPerTurn));
  turn_copies_ = fairness_->turn_budget(kCopiesPerTurn);
}

/// A byte that a client sends may be in memory four times: in its block, and in the store's write
/// batch, log buffer and memory table.
void FlowControl::set_memory_room(std::uint64_t bytes) {
  constexpr std::uint64_t kGrowth = 4, kLeast = 1 << 20;
  memory_share_ = std::max(bytes / kGrowth, kLeast);
  set_turn_budget();
  unmeasured_ = 0;
  memory_room_ = bytes;
  broker_.pipes().set_memory_room(bytes);
}

/// A node may pass its watermark by one message of the maximum size. Another node receives the body
/// without asking, behind the bytes that are already on their way from here.
std::uint64_t FlowControl::large_body_limit() const {
  if (broker_.alarms().any()) return 0;
  const auto left = [](std::uint64_t room, std::uint64_t taken) {
    return room - std::min(room, taken);
  };
  const std::uint64_t beyond = broker_.options().max_message_size;
  const std::uint64_t here = left(memory_room_ + beyond, unmeasured_);
  const std::uint64_t elsewhere =
      left(broker_.pipes().least_memory_room() + beyond, broker_.queues().waiting_bytes());
  // Beside its own bytes, a body needs the store's write buffers, the buffers of a flush and of a
  // compaction, and on a follower the frames that carry it.
  constexpr std::uint64_t kOverheadMax = 64 << 20, kCostPerByteMax = 4;
  const std::uint64_t room = std::min(here, elsewhere);
  return std::max(left(room, kOverheadMax), room / kCostPerByteMax);
}

bool FlowControl::quotas_admit(const Client& client) {
  return broker_.clients().quotas().admits(client);
}

void FlowControl::when_room(std::function<void()> go_on) {
  waiting_.push_back(std::move(go_on));
  broker_.env().want_turn();
}

void FlowControl::check() {
  const std::uint64_t waiting = broker_.queues().waiting_bytes() + fan_outs_->bytes();
  const std::uint64_t most = std::min(broker_.options().queue.flow_bytes, memory_share_);
  if (!closed_) {
    closed_ = waiting > most;
    return;
  }
  if (waiting > most / 2) return;
  closed_ = false;
  if (!waiting_.empty()) broker_.env().want_turn();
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
  if (!waiting_.empty() && has_room()) broker_.env().want_turn();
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
  fairness_->end_turn();
  set_turn_budget();
  // Publishers get no new budget while the work that they have caused waits, or they would outrun
  // the consumers. Other work cannot hold them for longer than a few turns.
  constexpr unsigned kTurnsBehindMax = 4;
  if (broker_.work().is_behind() && ++turns_behind_ < kTurnsBehindMax) return;
  turns_behind_ = 0;
  // The waiting commits and requests get a separate budget, so that a long commit does not starve
  // the sockets.
  copies_ = bytes_ = 0;
  for (std::size_t n = waiting_.size(); n > 0 && has_room(); --n) {
    const auto go_on = std::move(waiting_.front());
    waiting_.pop_front();
    go_on();
  }
  copies_ = bytes_ = 0;
  if (!waiting_.empty() && has_room()) broker_.env().want_turn();
  // A few clients are enough to fill a turn, and waking more would be wasted work.
  static constexpr Bound<std::size_t> kAtOnce{"released publishers", 16, 1};
  next_turn_.insert(next_turn_.end(), served_.begin(), served_.end());
  served_.clear();
  const auto count = static_cast<std::ptrdiff_t>(std::min<std::size_t>(kAtOnce, next_turn_.size()));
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
