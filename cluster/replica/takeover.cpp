#include "cluster/replica/takeover.h"

#include "cluster/raft/codec.h"
#include "cluster/replica/copy_repair.h"
#include "cluster/replica/interrupted_rebuilds.h"
#include "cluster/replica/records.h"
#include "cluster/replica/replica_node.h"

#include <algorithm>
#include <string>
#include <vector>

namespace warren::replica {

using storage::Keyspace;

namespace {

constexpr std::size_t kTogether = 256;  // groups changed with one sync

/// Adds the change of one group to `batch`; false when it is `self`'s alone already, or not here.
/// Errors: not_found when the members never sent this one anything, unless that does `or_nothing`.
Result<bool> add_take_over(const storage::Store& store, storage::GroupUid uid, raft::NodeId self, bool or_nothing,
                           storage::WriteBatch& batch) {
  auto stored = store.get(Keyspace::hard_state, group_key(uid));
  if (!stored) return stored.error();
  if (!*stored) return false;
  auto record = decode_record(**stored);
  if (!record) return record.error();
  raft::Config config = record->base.config;
  raft::Index last = record->base.index;
  raft::Term term = std::max(record->hard.term, record->base.term), last_term = record->base.term;
  auto scanned = scan_log(store, *record, record->base.index, [&](raft::Entry entry) -> Result<void> {
    last = entry.index;
    last_term = entry.term;
    term = std::max(term, entry.term);
    if (entry.kind != raft::EntryKind::config) return {};
    auto decoded = raft::decode_config(entry.body.bytes);
    if (!decoded) return decoded.error();
    config = std::move(*decoded);
    return {};
  });
  if (!scanned) return scanned.error();
  if (config.members().empty() && !or_nothing)
    return make_error(Errc::not_found, "take over: the group's members never sent this node anything");
  const raft::Config alone = raft::make_config({self});
  // A promise of entries that never came would keep this member from electing itself.
  const auto promised = store.get(Keyspace::hard_state, promise_key(uid));
  const auto promise = promised && *promised ? decode_promise(**promised) : Result<Promise>(Promise{});
  if (!promise) return promise.error();
  if (config == alone && promise->end <= raft::LogEnd{last_term, last}) return false;
  term = std::max(term, promise->end.term);
  raft::Entry entry;
  entry.index = last + 1;
  entry.term = term + 1;
  entry.kind = raft::EntryKind::config;
  entry.body = raft::Slice::of(raft::encode_config(alone));
  // Half a snapshot of a leader that is no more: its rows are swept when the group is loaded.
  record->staging_uid = 0;
  record->staged.reset();
  record->set_log_end(entry.index);
  record->hard.term = entry.term;
  record->hard.vote = raft::kNoNode;
  if (!record->terms.empty()) record->terms.append(entry.index, entry.term);
  batch.put(Keyspace::log, storage::log_key(record->log_uid, entry.index),
            raft::encode_entry_head(entry) + std::string(entry.body.bytes));
  batch.put(Keyspace::hard_state, group_key(uid), encode_record(*record));
  return true;
}

}  // namespace

Result<void> take_over(storage::Store& store, storage::GroupUid uid, raft::NodeId self) {
  storage::WriteBatch batch;
  auto stored = store.get(Keyspace::hard_state, group_key(uid));
  if (!stored) return stored.error();
  if (!*stored) return make_error(Errc::not_found, "take over: this node does not hold the group");
  if (auto added = add_take_over(store, uid, self, false, batch); !added) return added.error();
  return batch.empty() ? Result<void>() : store.write(batch, storage::Durability::synced);
}

Result<std::size_t> take_over_all(storage::Store& store, raft::NodeId self) {
  if (auto undone = undo_interrupted_rebuilds(store); !undone) return undone.error();
  std::vector<storage::GroupUid> groups;
  {
    const auto [from, to] = group_key_range();
    auto rows = store.scan(Keyspace::hard_state, from, to);
    if (!rows) return rows.error();
    for (; (*rows)->valid(); (*rows)->next())
      if (const auto uid = group_of_key((*rows)->key()); uid && *uid != 0) groups.push_back(*uid);  // 0: the allocator's
    if (auto status = (*rows)->status(); !status) return status.error();
  }
  std::size_t changed = 0;
  for (std::size_t at = 0; at < groups.size();) {
    storage::WriteBatch batch;
    for (const std::size_t end = std::min(at + kTogether, groups.size()); at < end; ++at) {
      auto added = add_take_over(store, groups[at], self, true, batch);
      if (!added && added.error().code == Errc::corruption) continue;  // that copy stays out of service
      if (!added) return added.error();
      changed += *added ? 1 : 0;
    }
    if (batch.empty()) continue;
    if (auto written = store.write(batch, storage::Durability::synced); !written) return written.error();
  }
  return changed;
}

Result<void> ReplicaNode::take_over(storage::GroupUid uid) {
  Group* group = find(uid);
  if (!group) return make_error(Errc::not_found, "no such group on this node");
  touch(*group);
  advance(*group, clock_.steady_ms());
  const bool is_incomplete = group->core().promised() > group->core().log().end();
  auto taken = group->core().take_over();
  if (taken && is_incomplete && context_.repair != nullptr) context_.repair->preserve_former_log(uid);
  return taken;
}

}  // namespace warren::replica
