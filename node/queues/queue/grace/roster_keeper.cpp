#include "node/queues/queue/grace/roster_keeper.h"

#include <utility>

#include "node/queues/queue/grace/awaited_nodes.h"

namespace warren::broker {

bool RosterKeeper::is_logged() const {
  QueueLog* const log = state_.ledger.log();
  if (log == nullptr) return false;
  // Workers on other nodes keep their keys, and their share of max-unacked, through a restart of
  // the only copy.
  const bool limits_work = state_.groups || state_.settings->pace.max_unacked != 0;
  return log->has_other_members() || (limits_work && state_.logs_marks());
}

Roster RosterKeeper::current() const {
  Roster roster;
  const std::uint64_t self = state_.host.member_of(0).value_or(0);
  for (const auto& consumer : queue_.consumers().all()) {
    std::uint8_t& roles = roster[consumer->spec.node != 0 ? consumer->spec.node : self];
    roles |= kHasConsumers;
    if (!consumer->waiting) roles |= kMayHoldMessages;
    if (has_sole_place(state_, *consumer)) roles |= kHasActiveConsumer;
  }
  const auto add_holder = [&](HolderId holder) {
    if (const auto member = state_.host.member_of(holder)) roster[*member] |= kMayHoldMessages;
  };
  for (const auto& [id, holder] : state_.unready.holders().all())
    if (!holder.held.empty() && (holder.consumer == nullptr || holder.consumer->waiting))
      add_holder(id);
  for (const auto& get : queue_.gets().waiting()) add_holder(get.holder);
  if (const AwaitedNodes* awaited = queue_.awaited_if_any()) awaited->add_roles(roster);
  return roster;
}

void RosterKeeper::replace(Roster roster) {
  if (roster == *logged().roster) return;
  DeliveryMarks marks = logged();
  marks.roster = std::move(roster);
  state_.ledger.replace_marks(marks);
}

/// An ordinary consumer of an empty queue has nothing to lose, so it causes no write.
void RosterKeeper::enter_consumers() {
  Consumers& consumers = queue_.consumers();
  if (consumers.empty()) return;
  const bool matters = !state_.ready.empty() || state_.auto_delete || state_.settings->expires_ms ||
                       state_.settings->single_active || consumers.oldest().spec.exclusive;
  if (!matters || !is_logged() || !consumers.take_news()) return;
  Roster roster = current();
  // The last acknowledgements of a node that has left may not be in the log yet.
  for (const auto& [member, roles] : logged().roster)
    if ((roles & kMayHoldMessages) != 0) roster[member] |= kMayHoldMessages;
  replace(std::move(roster));
}

void RosterKeeper::enter_holder(HolderId holder) {
  const auto member = is_logged() ? state_.host.member_of(holder) : std::nullopt;
  if (!member || (logged().roles_of(*member) & kMayHoldMessages) != 0) return;
  Roster roster = *logged().roster;
  roster[*member] |= kMayHoldMessages;
  replace(std::move(roster));
}

void RosterKeeper::enter_all() {
  if (state_.ledger.failed() || state_.settings->passive) return;
  enter_consumers();
  for (const auto& [id, holder] : state_.unready.holders().all())
    if (!holder.held.empty()) enter_holder(id);
}

void RosterKeeper::remove_departed() {
  if (logged().roster.empty() || state_.ledger.failed()) return;
  Roster roster = current();
  for (auto& [member, roles] : roster) roles &= logged().roles_of(member);
  std::erase_if(roster, [](const auto& node) { return node.second == 0; });
  if (roster != *logged().roster && state_.ledger.has_pending()) state_.ledger.hurry();
  replace(std::move(roster));
}

}  // namespace warren::broker
