#include "node/queues/queue/grace/awaited_nodes.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "node/queues/queue/grace/roster_keeper.h"

namespace warren::broker {

namespace {

constexpr Millis kResubscribeMs = 3'000;
/// Most client libraries reconnect to another node within this time.
constexpr Millis kClientReconnectMs = 10'000;
constexpr Millis kProofOfEndMs = 1'000;
/// Stands for an active consumer whose holder in the node's next session is not known yet.
constexpr HolderId kUnknownHolder = ~HolderId{0} - 1;

}  // namespace

membership::SilenceLimits AwaitedNodes::limits() const {
  const QueueOptions& options = state_.ledger.options();
  return {options.suspect_max_ms,
          state_.settings->consumer_grace_ms.value_or(options.consumer_grace_ms),
          options.net_ticktime_ms};
}

/// A longer silence is not counted, because the former leader may have heard the member.
Millis AwaitedNodes::silent_since(std::uint64_t member) const {
  return now() - std::min(state_.host.cluster().dead_for_ms(member), limits().suspect_max_ms);
}

// ---- nodes leave and return ---------------------------------------------------------------------

bool AwaitedNodes::expect(const NodeReports& reports) {
  const DeliveryMarks& logged = state_.ledger.marks().latest();
  // The log may lag behind. No missing node has an exclusive consumer beside any other consumer.
  const bool has_others =
      std::ranges::any_of(reports.reported, [](const auto& n) { return n.second.again != 0; });
  const unsigned outdated = has_others && !state_.settings->single_active ? kHasActiveConsumer : 0U;
  for (const std::uint64_t member : reports.missing) {
    const unsigned roles = logged.roles_of(member) & ~outdated;
    if (roles == 0) continue;
    Node& node = nodes_[member] = {Phase::absent, silent_since(member)};
    node.consumers.count = node.consumers.again = (roles & kHasConsumers) != 0 ? 1 : 0;
    node.may_hold_withheld = (roles & kMayHoldMessages) != 0;
    if ((roles & kHasActiveConsumer) != 0) set_place(node, kUnknownHolder);
  }
  state_.had_consumer = reports.had_consumer && state_.accepts_former_consumers();
  for (const auto& [member, consumers] : reports.reported) {
    if (consumers.count == 0 && !consumers.is_draining) continue;
    if (consumers.count != 0) state_.had_consumer = false;  // The first subscription sets it again.
    Node& node = nodes_[member] = {consumers.is_draining ? Phase::draining : Phase::resubscribing,
                                   now(), consumers};
    const bool only_waits = state_.settings->single_active && consumers.count != 0 &&
                            consumers.active == 0 &&
                            (logged.roles_of(member) & kMayHoldMessages) == 0;
    node.may_hold_withheld = consumers.is_draining && !only_waits;
    if (consumers.active != 0) set_place(node, consumers.active);
  }
  // A leader that had already been replaced may have activated a second consumer.
  for (const auto& [member, consumers] : reports.reported) {
    if ((logged.roles_of(member) & kHasActiveConsumer) == 0) continue;
    if (consumers.active != 0)
      set_place(nodes_[member], consumers.active);
    else if (consumers.is_draining && state_.settings->single_active &&
             std::ranges::none_of(nodes_,
                                  [](const auto& n) { return n.second.consumers.active != 0; }))
      set_place(nodes_[member], kUnknownHolder);  // Its activation may be on the wire.
  }
  if (state_.auto_delete && state_.had_consumer)
    reconnects_until_ = now() + (logged.had_consumer ? kClientReconnectMs : kResubscribeMs);
  proof_until_ = now() + kProofOfEndMs;
  return withholds();
}

void AwaitedNodes::suspend(std::uint64_t member, HolderId first, bool is_taking_over) {
  const HolderId end = first + kHoldersPerSession;
  queue_.gets_.forget(first, end);
  auto at = queue_.holders_.lower_bound(first);
  const auto is_of_session = [&] { return at != queue_.holders_.end() && at->first < end; };
  const auto known = nodes_.find(member);
  const bool had_reported = known != nodes_.end() && known->second.phase < Phase::absent;
  if (!is_of_session() && !had_reported && !is_taking_over) return;
  Node& node = nodes_[member];
  node.phase = Phase::absent;
  node.since = silent_since(member);
  node.sessions.push_back(first);
  while (is_of_session()) {
    const Holder& holder = (at++)->second;
    if (holder.consumer == nullptr) continue;
    ++node.consumers.count;
    ++node.consumers.again;
    if (has_sole_place(state_, *holder.consumer)) set_place(node, kUnknownHolder);
    const auto consumer = queue_.consumers_.remove(holder);
    queue_.drop_holder_if_idle(holder.id);
    queue_.consumer_left(*consumer, false);
  }
}

/// Moves a message from a holder of an ended session to the holder that claims it.
bool AwaitedNodes::move_holding(const Node& node, const Holding& holding) {
  const HolderId named = holding.holder % kHoldersPerSession;
  // A settlement does not say which holder has made it.
  const bool is_settled = holding.is_settled();
  for (const HolderId session : node.sessions) {
    const HolderId first = is_settled ? session : session + named;
    const HolderId end = first + (is_settled ? kHoldersPerSession : 1);
    for (auto at = queue_.holders_.lower_bound(first);
         at != queue_.holders_.end() && at->first < end; ++at) {
      auto held = at->second.held.take(holding.position);
      if (!held) continue;
      held->is_claimed_return = held->is_claimed_return && holding.claim == Claim::returned;
      queue_.drop_holder_if_idle(at->first);
      queue_.unacked_.let_go(*held);
      queue_.hold(holding.holder, *held);
      return true;
    }
  }
  return false;
}

/// Claimed returns are kept by node holders, so only the first holder of each session is searched.
std::optional<Held> AwaitedNodes::take_claimed_return(Position p) {
  auto& holders = queue_.holders_;
  const auto next_session = [&holders](auto at) {
    const HolderId last = at->first | (kHoldersPerSession - 1);
    return at->first == last ? std::next(at) : holders.lower_bound(last);
  };
  for (auto at = holders.begin(); at != holders.end(); at = next_session(at)) {
    std::optional<Held> held;
    at->second.held.each_in(p, p + 1, [&held](const Held& one) { held = one; });
    if (!held || !held->is_claimed_return) continue;
    at->second.held.take(p);
    queue_.drop_holder_if_idle(at->first);
    queue_.unacked_.let_go(*held);
    held->is_claimed_return = false;
    return held;
  }
  return std::nullopt;
}

void AwaitedNodes::reclaim(std::uint64_t member, std::span<const Holding> holdings) {
  const auto node = nodes_.find(member);
  std::vector<Holding> others;
  std::vector<Position> acknowledged;
  for (const Holding& holding : holdings) {
    if (node == nodes_.end() || is_known_return(state_, holding) ||
        !move_holding(node->second, holding))
      others.push_back(holding);
    else if (holding.is_acknowledged())
      acknowledged.push_back(holding.position);
  }
  queue_.settle(kNodeHolder, acknowledged, Settle::ack);
  reclaim_deliveries(state_, others, queue_.holder_calls(),
                     [this](Position p) { return take_claimed_return(p); });
  purges_.note_claims(others);
}

void AwaitedNodes::resume(std::uint64_t member, const Subscribers& subscribers) {
  const auto found = nodes_.find(member);
  if (found == nodes_.end()) return;
  Node& node = found->second;
  if (node.has_ended) return reconcile();
  if (!subscribers.is_draining) release_messages(node, Settle::unseen);
  if (node.consumers.active != 0 && (subscribers.active != 0 || !subscribers.is_draining))
    set_place(node, subscribers.active);
  if (subscribers.ever && subscribers.count == 0 && state_.accepts_former_consumers())
    state_.had_consumer = true;
  node.consumers.count = subscribers.count;
  node.consumers.again = subscribers.again;
  node.phase = subscribers.is_draining ? Phase::draining : Phase::resubscribing;
  node.since = now();
  reconcile();
}

void AwaitedNodes::note_ended(std::uint64_t member) {
  const auto found = nodes_.find(member);
  if (found == nodes_.end() || found->second.phase < Phase::absent) return;
  // The roster may mean the member's next process, which has connected and is about to report.
  if (found->second.may_hold_withheld && !state_.host.is_disconnected(member)) return;
  found->second.has_ended = true;
}

void AwaitedNodes::note_repeated_returns(std::span<const Position> positions) {
  if (!withholds()) return;
  for (ReturnBacklog& returns = queue_.returns(); !returns.empty();) returns.pump();
  withhold_returned(state_, positions);
}

void AwaitedNodes::note_subscription(const ConsumerSpec& spec) {
  reconnects_until_ = 0;
  const auto found = nodes_.find(state_.host.member_of(spec.holder).value_or(0));
  if (found == nodes_.end()) return;
  Subscribers& awaited = found->second.consumers;
  if (awaited.active == spec.holder) awaited.active = 0;
  if (spec.again && awaited.again != 0) --awaited.again;
  if (awaited.count > awaited.again) --awaited.count;
}

// ---- rights -------------------------------------------------------------------------------------

/// With holder 0, the place goes to the next consumer.
void AwaitedNodes::set_place(Node& node, HolderId holder) {
  for (auto& [member, other] : nodes_) other.consumers.active = 0;
  node.consumers.active = holder;
  holder != 0 ? queue_.consumers_.expect(holder) : queue_.consumers_.give_up(0, ~HolderId{0});
}

void AwaitedNodes::give_up_place(HolderId first, HolderId end) {
  for (auto& [member, node] : nodes_)
    if (const HolderId active = node.consumers.active;
        active != 0 && active >= first && active < end)
      set_place(node, 0);
}

void AwaitedNodes::release_messages(Node& node, Settle how) {
  node.may_hold_withheld = false;
  auto& holders = queue_.holders_;
  for (const HolderId first : std::exchange(node.sessions, {}))
    for (auto at = holders.lower_bound(first);
         at != holders.end() && at->first < first + kHoldersPerSession;
         at = holders.lower_bound(first))
      queue_.release(at->first, how);
}

Millis AwaitedNodes::due_of(const Node& node) const {
  using membership::Reaction;
  if (node.phase == Phase::resubscribing) return node.since + kResubscribeMs;
  const Reaction next =
      node.phase == Phase::past_grace ? Reaction::cancel_consumers : Reaction::release_deliveries;
  return node.since + wait_before(next, limits());
}

bool AwaitedNodes::advance(std::uint64_t member, Node& node) {
  const auto& present = queue_.consumers_.all();
  const bool is_displaced =
      node.phase >= Phase::absent && !present.empty() && (*present.rbegin())->spec.is_sole;
  const bool has_nothing =
      node.consumers.count == 0 && node.sessions.empty() && !node.may_hold_withheld;
  const bool is_over = node.has_ended || is_displaced || has_nothing || state_.settings->passive;
  if (node.phase == Phase::resubscribing && now() >= due_of(node) && state_.host.is_silent(member))
    node.phase = Phase::absent;
  if (!is_over && now() < due_of(node)) return true;
  // The workers of a process that had ended before the take-over hold nothing that a purge must
  // leave.
  if (node.may_hold_withheld && !(node.has_ended && now() < proof_until_)) purges_.spare_withheld();
  release_messages(node, Settle::requeue);
  if (node.consumers.active != 0) set_place(node, 0);
  if (is_over || node.phase == Phase::resubscribing) return false;
  node.phase = Phase::past_grace;
  return node.consumers.count != 0 && now() < due_of(node);
}

void AwaitedNodes::reconcile() {
  bool has_lost_users = reconnects_until_ != 0 && now() >= reconnects_until_;
  if (has_lost_users) reconnects_until_ = 0;
  for (auto at = nodes_.begin(); at != nodes_.end();) {
    if (advance(at->first, at->second)) {
      ++at;
      continue;
    }
    at = nodes_.erase(at);
    queue_.last_used_ = now();
    has_lost_users = true;
  }
  if (!withholds()) {
    purges_.remove_withheld();
    release_withheld(state_);
  }
  if (has_lost_users && !expects_consumers()) queue_.end_if_unused();
}

// ---- questions ----------------------------------------------------------------------------------

Millis AwaitedNodes::next_due() const {
  Millis due = reconnects_until_ != 0 ? reconnects_until_ : kNeverDue;
  if (!state_.withheld.empty() && now() < proof_until_) due = std::min(due, proof_until_);
  for (const auto& [member, node] : nodes_) due = std::min(due, due_of(node));
  return due;
}

bool AwaitedNodes::expects_consumers() const {
  return reconnects_until_ != 0 || std::ranges::any_of(nodes_, [](const auto& n) {
           return n.second.phase < Phase::absent && n.second.consumers.count != 0;
         });
}

std::uint64_t AwaitedNodes::consumer_count() const {
  std::uint64_t count = 0;
  for (const auto& [member, node] : nodes_) count += node.consumers.again;
  return count;
}

bool AwaitedNodes::withholds() const {
  return std::ranges::any_of(nodes_, [](const auto& n) { return n.second.may_hold_withheld; });
}

bool AwaitedNodes::has_absent() const {
  return std::ranges::any_of(nodes_, [](const auto& n) { return n.second.phase == Phase::absent; });
}

bool AwaitedNodes::has_resubscribing() const {
  return std::ranges::any_of(nodes_, [](const auto& n) {
    return n.second.phase == Phase::resubscribing && n.second.consumers.count != 0;
  });
}

bool AwaitedNodes::shuts_out(const ConsumerSpec& spec) const {
  return !state_.settings->single_active && std::ranges::any_of(nodes_, [&spec](const auto& n) {
    const Subscribers& awaited = n.second.consumers;
    if (awaited.active != 0) return awaited.active != spec.holder;
    return spec.exclusive && !spec.again && awaited.again != 0 &&
           n.second.phase != Phase::past_grace;
  });
}

bool AwaitedNodes::delays_deliveries() const {
  if (state_.withheld.empty()) return false;
  const auto& present = queue_.consumers_.all();
  if (state_.settings->single_active ||
      (!present.empty() && has_sole_place(state_, **present.begin())))
    return true;
  return now() < proof_until_ && std::ranges::any_of(nodes_, [this](const auto& n) {
           return n.second.may_hold_withheld && state_.host.is_disconnected(n.first);
         });
}

void AwaitedNodes::add_roles(Roster& roster) const {
  for (const auto& [member, node] : nodes_) {
    const unsigned kept = kHasConsumers |
                          (node.phase != Phase::past_grace ? kMayHoldMessages : 0U) |
                          (node.consumers.active != 0 ? kHasActiveConsumer : 0U);
    if (const unsigned roles = state_.ledger.marks().latest().roles_of(member) & kept)
      roster[member] |= static_cast<std::uint8_t>(roles);
  }
}

}  // namespace warren::broker
