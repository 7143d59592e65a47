#include "cluster/lifecycle/absence_watch.h"

#include <utility>

#include "cluster/metadata/absence.h"

namespace warren::lifecycle {

/// A node counts as down when its process has ended or it has been absent for too long. Its
/// consumers here are cancelled and its unacknowledged messages released. At once or later
/// (absence.h), the leader deletes its exclusive and transient queues. A shorter absence loses
/// nothing. A restarted node counts as present when its broker runs.
void AbsenceWatch::tick() {
  Member* app = host_.member();
  if (app == nullptr) return;
  const Millis now = host_.now();
  const Millis limit = host_.options().suspect_max_ms;
  constexpr Millis kSureOfEnd = 500;
  const metadata::AbsenceLimits limits{limit, host_.options().net_ticktime_ms};
  for (const auto& [id, member] : app->catalogue().members()) {
    if (member.node_id == env_.state().node_id) continue;
    seen_.insert(id);
    const raft::NodeId node(id);
    const bool up = host_.is_connected(node);
    // The streams of a hanging or partitioned node stay open for some time.
    const Millis silent = app->suspected(node) ? app->replica().peers().silence_ms(node, now) : 0;
    if (up && silent < limit && app->broker_answers(node)) {
      absent_.erase(id);
      continue;
    }
    Absence& absence = absent_[id];
    if (absence.since == 0) absence.since = now - silent;
    // A single refused connection may come from a firewall or a wrong address.
    const bool ended = !up && now - absence.since >= kSureOfEnd && host_.has_process_ended(node);
    if (!ended && now - absence.since < limit) continue;
    if (!std::exchange(absence.given_up, true)) {
      host_.log().warning(LogArea::cluster, "node {} is down", member.name);
      app->on_node_down(raft::NodeId(id), ended);
    }
    if (absence.drop_proposed || !app->leads()) continue;
    if (!metadata::queues_ended(now - absence.since, ended, limits)) continue;
    absence.drop_proposed = true;
    drop_queues_of(id);
  }
  // A member may be removed while it answers, or before the limit has passed. Requests that await
  // its answers must then end.
  std::erase_if(seen_, [app](std::uint64_t id) {
    if (app->catalogue().find_member(id) != nullptr) return false;
    app->on_node_down(raft::NodeId(id), false);
    return true;
  });
}

/// Without a majority the deletion would wait, and the node might be back by the time it is
/// applied. A command without effect is therefore committed first.
void AbsenceWatch::drop_queues_of(std::uint64_t member) {
  const auto again_if_failed = [this, alive = std::weak_ptr<char>(alive_),
                                member](const Result<void>& result) {
    if (alive.expired() || result) return;
    if (const auto found = absent_.find(member); found != absent_.end())
      found->second.drop_proposed = false;
  };
  host_.member()->apply(metadata::DeleteQueues{},
                        [this, alive = std::weak_ptr<char>(alive_), member,
                         again_if_failed](const Result<void>& majority) {
                          if (alive.expired() || !majority) return again_if_failed(majority);
                          if (absent_.contains(member) && host_.member() != nullptr)
                            host_.member()->apply(metadata::DropTransient{member}, again_if_failed);
                        });
}

}  // namespace warren::lifecycle
