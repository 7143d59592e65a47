#include "node/queues/queue/grace/claims.h"

#include <algorithm>

#include "node/queues/queue/keys/message_groups.h"
#include "node/queues/queue/returns/blame.h"

namespace warren::broker {

bool Claims::is_known_return(const Holding& holding) const {
  if (holding.claim != Claim::returned) return false;
  const codec::Returns logged = state_.ledger.failures(holding.position);
  return logged.count > holding.counts || logged.dead();
}

/// The former leader may have delivered the message after a return that it did not commit. It may
/// also have committed the failure of a rejection, which the client's node is going to repeat.
void Claims::restore_counts(const Holding& holding) {
  if (holding.is_acknowledged() || holding.counts == Holding::kUnknownCounts) return;
  const codec::Returns returns = state_.ledger.failures(holding.position);
  const std::uint32_t logged = returns.count;
  const bool is_repeated =
      holding.claim == Claim::rejected &&
      ReturnCounts::decode(logged).returns == ReturnCounts::decode(holding.counts).returns;
  if (logged == holding.counts || (logged > holding.counts && !is_repeated)) return;
  auto blame = Blame::decode(returns.blame);
  const auto failures = state_.tells_failures ? &ReturnCounts::failed : &ReturnCounts::returns;
  const std::uint32_t known = ReturnCounts::decode(logged).*failures;
  if (blame)
    blame->failures += std::max(ReturnCounts::decode(holding.counts).*failures, known) - known;
  state_.ledger.set_failures(holding.position,
                             {.count = holding.counts, .blame = blame ? blame->encode() : 0});
}

/// Takes a claimed message out of the sum of ready bytes. The last message takes all remaining
/// bytes, so that a wrong size from another node does not stay in the sums.
Held Claims::check_out(const Holding& holding, bool is_last) {
  Held held{};
  held.position = holding.position;
  held.level = state_.level_at(holding.position);
  held.body_bytes = static_cast<std::uint32_t>(
      is_last ? state_.ready_bytes
              : std::min<std::uint64_t>(holding.body_bytes, state_.ready_bytes));
  held.persistent = held.logged = state_.ledger.log() != nullptr;
  held.is_claimed_return = holding.claim == Claim::returned;
  state_.ready_bytes -= held.body_bytes;
  return held;
}

void Claims::grant(const Holding& holding, Held held, MessageState from) {
  held.is_claimed_return = held.is_claimed_return && holding.claim == Claim::returned;
  unready_.hold(holding.holder, held, from);
  if (state_.groups)
    state_.groups->note_claimed(held.position, {MessageGroups::Place::Kind::held, holding.holder});
  if (holding.is_acknowledged()) acknowledged_.push_back(holding.position);
}

void Claims::grant_unplaced(const Holding& holding, bool is_last) {
  grant(holding, check_out(holding, is_last), MessageState::unplaced);
}

bool Claims::take_from_sessions(const Holding& holding, std::span<const HolderId> sessions) {
  // A settlement does not say which holder has made it.
  const bool is_settled = holding.is_settled();
  return std::ranges::any_of(sessions, [&](HolderId session) {
    const HolderId first = session + (is_settled ? 0 : holding.holder % kHoldersPerSession);
    const auto held = unready_.holders().take(holding.position, first,
                                              first + (is_settled ? kHoldersPerSession : 1));
    if (held) grant(holding, *held, MessageState::held);
    return held.has_value();
  });
}

bool Claims::is_claimable(Position p) const {
  const Ledger& ledger = state_.ledger;
  // Before a gap of kLostLead, a lost copy may have had another message at this position.
  if (taken_.contains(p) || ledger.next() - p >= kLostLead) return false;
  return ledger.log() == nullptr || (ledger.is_copy() && ledger.recorded().live.contains(p));
}

bool Claims::take_returned(Position p) {
  const auto at = state_.ready.next_from(p);
  if (!at || at->first != p || !at->returned) return false;
  at->behind ? state_.ready.take(*at) : taken_.insert(p, p + 1);
  return true;
}

/// A reported return yields to every other claim, so it gets only a withheld message.
void Claims::grant_late(const Holding& holding, std::span<const HolderId> sessions) {
  const Position p = holding.position;
  if ((!is_known_return(holding) && take_from_sessions(holding, sessions)) || !is_claimable(p))
    return;
  const auto found = unready_.find<MessageState::withheld, MessageState::retrying>(p);
  const MessageState from = found ? found->state : MessageState::ready;
  if (from == MessageState::withheld) restore_counts(holding);
  if (from == MessageState::withheld ? is_known_return(holding) : holding.claim == Claim::returned)
    return;
  if (found) unready_.take(*found);
  if (found || take_returned(p))
    return grant(holding, check_out(holding, taken_.count() == unready_.waiting_count()), from);
  if (const auto held = unready_.holders().take_claimed_return(p)) {
    restore_counts(holding);
    grant(holding, *held, MessageState::held);
  }
}

void Claims::finish() {
  if (!taken_.empty()) state_.ready.take_returned(taken_);
  Holder* const node = unready_.holders().find(kNodeHolder);
  if (node == nullptr) return;
  unready_.acknowledge(*node, acknowledged_);
  unready_.holders().drop_if_idle(kNodeHolder);
}

}  // namespace warren::broker
