#include "cluster/replica/copy_salvage.h"

#include <algorithm>
#include <iterator>
#include <tuple>

#include "cluster/replica/copy_repair.h"
#include "cluster/replica/replica_node.h"

namespace warren::replica {

Result<SalvagePlan> plan_salvage(std::span<const CopyRemains> copies) {
  if (std::ranges::none_of(copies, &CopyRemains::is_closed))
    return make_error(Errc::not_found, "no copy is out of service");
  if (std::ranges::any_of(copies, &CopyRemains::may_recover))
    return make_error(Errc::unavailable,
                      "the copies are still trying to repair each other: type the command again "
                      "in a few seconds");
  const auto best = std::ranges::max_element(copies, {}, [](const CopyRemains& copy) {
    return std::tuple(copy.has_checkpoint, copy.end, -std::ssize(copy.holes));
  });
  if (!best->has_checkpoint || best->end.index == 0)
    return make_error(Errc::corruption,
                      "no copy has a readable list of the queue's messages. Delete the queue, or "
                      "restore it from a backup");
  SalvagePlan plan{static_cast<std::size_t>(best - copies.begin()), 0};
  for (const CopyRemains& copy : copies) {
    // A shorter log of a later term has at least one entry that the survivor lacks.
    const raft::Index least = copy.end > best->end ? 1 : 0;
    plan.lost_tail =
        std::max({plan.lost_tail, least, copy.promised - std::min(copy.promised, best->end.index)});
  }
  return plan;
}

CopyRemains CopySalvage::remains(storage::GroupUid uid) const {
  CopyRemains remains;
  const DamageReport damage = repair_.report(uid).value_or(DamageReport{});
  remains.has_checkpoint = !damage.rows_lost;
  if (const ClosedCopy* copy = repair_.closed(uid)) {
    remains.end = copy->survey.certain_end();
    remains.promised = remains.end.index;
    remains.holes = damage.lost;
    remains.is_closed = true;
    remains.may_recover =
        !damage.stuck || damage.pending != 0 || repair_.copies_.at(uid).writes != 0;
  } else if (const raft::Core* core = repair_.node_.core(uid)) {
    remains.end = core->log().end();
    remains.promised = core->promised().index;
    remains.may_recover = core->leader() != raft::kNoNode;
  }
  return remains;
}

Result<void> CopySalvage::give_up(storage::GroupUid uid, const CopyRemains& agreed,
                                  raft::LogEnd survivor_end) {
  if (agreed.may_recover || remains(uid) != agreed)
    return make_error(Errc::conflict, "a copy has changed since the dry run");
  if (!agreed.is_closed && repair_.node_.core(uid) == nullptr) return {};
  repair_.rebuild(uid, repair_.copies_[uid], survivor_end);
  if (repair_.closed(uid) == nullptr)
    return make_error(Errc::conflict, "a copy is installing a snapshot");
  return {};
}

}  // namespace warren::replica
