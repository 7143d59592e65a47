#include "cluster/replica/machine_replay.h"

#include <algorithm>

#include "cluster/replica/group.h"
#include "cluster/replica/replica_node.h"

namespace warren::replica {

bool MachineReplay::begin(ReplicaNode& node, storage::GroupUid uid) {
  Group* const group = node.find(uid);
  if (group == nullptr) return false;
  group->loads().replay = Group::Replay{};
  node.touch(*group);
  return true;
}

bool MachineReplay::is_running(const ReplicaNode& node, storage::GroupUid uid) {
  const Group* const group = node.find(uid);
  return group != nullptr && group->is_replaying();
}

Result<MachineReplay::Progress> MachineReplay::step(Group& group) {
  if (group.loads_->replay->next == 0) {
    // The stored rows stand at the record's base only while no checkpoint is being written.
    if (group.checkpoint_inflight_) return Progress::waits;
    const GroupRecord& record = group.record_;
    const auto restored = group.machine_->restore(
        StoredRows(group.context_.store, record.log_uid, record.bare_to), record.base.index);
    if (!restored && (restored.error().code != Errc::corruption || !group.machine_->has_failed()))
      return restored.error();
    if (auto live = live_entries(*group.machine_, record.base.index); !group.machine_->has_failed())
      group.durable_live_ = std::move(live);
    group.loads_->replay->next = record.base.index + 1;
  }
  auto progress = apply_some(group);
  if (progress && *progress == Progress::done) group.loads_->replay.reset();
  return progress;
}

Result<MachineReplay::Progress> MachineReplay::apply_some(Group& group) {
  StateMachine& machine = *group.machine_;
  raft::Index& next = group.loads_->replay->next;
  const raft::Index end = next + group.context_.options.apply_per_turn;
  for (; next <= group.core().applied_index() && !machine.has_failed(); ++next) {
    if (next == end) return Progress::more;
    auto entry = group.own_entry(next, false);
    if (!entry && (is_being_read(entry.error()) || group.is_repaired(entry.error())))
      return Progress::waits;
    if (!entry) return entry.error();
    if (group.loads_->entries && group.context_.store.reader() == nullptr)
      group.loads_->entries->release_used();
    if (entry->kind != raft::EntryKind::data) continue;
    if (!entry->body.tail.empty() && !machine.takes_tails()) entry->body = entry->body.joined();
    machine.apply(Command{entry->index, entry->term, entry->body});
    if (machine.unfinished()) return Progress::more;
  }
  return Progress::done;
}

}  // namespace warren::replica
