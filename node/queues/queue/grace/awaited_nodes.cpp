#include "node/queues/queue/grace/awaited_nodes.h"

#include <algorithm>
#include <utility>

#include "node/queues/queue/grace/claims.h"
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
  return state_.withholds = withholds();
}

void AwaitedNodes::suspend(std::uint64_t member, HolderId first, bool is_taking_over) {
  const HolderId end = first + kHoldersPerSession;
  queue_.gets().forget(first, end);
  HolderTable& holders = state_.unready.holders();
  Holder* holder = holders.first_in(first, end);
  const auto known = nodes_.find(member);
  const bool had_reported = known != nodes_.end() && known->second.phase < Phase::absent;
  if (holder == nullptr && !had_reported && !is_taking_over) return;
  Node& node = nodes_[member];
  node.phase = Phase::absent;
  node.since = silent_since(member);
  node.sessions.push_back(first);
  while (holder != nullptr) {
    const HolderId id = holder->id;
    if (holder->consumer != nullptr) {
      ++node.consumers.count;
      ++node.consumers.again;
      if (has_sole_place(state_, *holder->consumer)) set_place(node, kUnknownHolder);
      queue_.detach_consumer(id, false);
    }
    holder = holders.first_in(id + 1, end);
  }
}

void AwaitedNodes::reclaim(std::uint64_t member, std::span<const Holding> holdings) {
  const auto node = nodes_.find(member);
  Claims claims(state_);
  for (const Holding& holding : holdings)
    claims.grant_late(holding,
                      node == nodes_.end() ? std::span<const HolderId>() : node->second.sessions);
  claims.finish();
  purges_.note_claims(holdings);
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
  holder != 0 ? queue_.consumers().expect(holder) : queue_.consumers().give_up(0, ~HolderId{0});
}

void AwaitedNodes::give_up_place(HolderId first, HolderId end) {
  for (auto& [member, node] : nodes_)
    if (const HolderId active = node.consumers.active;
        active != 0 && active >= first && active < end)
      set_place(node, 0);
}

void AwaitedNodes::release_messages(Node& node, Settle how) {
  node.may_hold_withheld = false;
  for (const HolderId first : std::exchange(node.sessions, {}))
    while (const Holder* holder =
               state_.unready.holders().first_in(first, first + kHoldersPerSession))
      queue_.release(holder->id, how);
}

Millis AwaitedNodes::due_of(const Node& node) const {
  using membership::Reaction;
  if (node.phase == Phase::resubscribing) return node.since + kResubscribeMs;
  const Reaction next =
      node.phase == Phase::past_grace ? Reaction::cancel_consumers : Reaction::release_deliveries;
  return node.since + wait_before(next, limits());
}

bool AwaitedNodes::advance(std::uint64_t member, Node& node) {
  const auto& present = queue_.consumers().all();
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
  release_messages(node, Settle::recalled);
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
    queue_.lifetime().note_use();
    has_lost_users = true;
  }
  state_.withholds = withholds();
  if (!state_.withholds) {
    purges_.remove_withheld();
    release_withheld(state_);
  }
  if (has_lost_users && !expects_consumers()) queue_.lifetime().end_if_unused();
}

// ---- questions ----------------------------------------------------------------------------------

Millis AwaitedNodes::next_due() const {
  Millis due = reconnects_until_ != 0 ? reconnects_until_ : kNeverDue;
  if (!state_.unready.withheld().empty() && now() < proof_until_) due = std::min(due, proof_until_);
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
  if (state_.unready.withheld().empty()) return false;
  const auto& present = queue_.consumers().all();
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
