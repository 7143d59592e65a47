#include "node/offline/stored_data.h"

#include <optional>
#include <utility>

#include "base/bytes.h"
#include "cluster/metadata/machine.h"
#include "cluster/replica/records.h"
#include "node/app/metadata_group.h"
#include "node/queues/logs/copy_machine.h"
#include "node/queues/logs/journal.h"
#include "node/queues/stream/stream_codec.h"

namespace warren::server {

namespace {

/// Stands in for the broker while the machines replay their logs.
class OfflineOwner final : public metadata::CatalogueOwner, public broker::CopyOwner {
 public:
  const metadata::Catalogue& catalogue() const override { return held; }
  Result<metadata::Applied> commit(const metadata::Command& command, bool) override {
    return held.apply(command);
  }
  void replace(metadata::Catalogue next) override { held = std::move(next); }
  void on_leadership(metadata::QueueUid, const replica::Leadership&) override {}
  void on_unreadable(const Error& error) override { failure = error; }
  void on_overruled(metadata::QueueUid) override {}

  metadata::Catalogue held;
  std::optional<Error> failure;
};

using StoredRecord = std::optional<replica::GroupRecord>;

Result<StoredRecord> stored_group(const storage::Store& store, storage::GroupUid uid) {
  const auto row = store.get(storage::Keyspace::hard_state, replica::group_key(uid));
  if (!row) return row.error();
  if (!*row) return StoredRecord();
  auto record = replica::decode_record(**row);
  if (!record) return record.error();
  return StoredRecord(std::move(*record));
}

/// A queue of the first release has no group. Its log is read as a group log without entry headers.
Result<StoredRecord> stored_journal(const storage::Store& store, storage::GroupUid uid) {
  const auto row = store.get(storage::Keyspace::hard_state, queue_logs::hard_state_key(uid));
  if (!row) return row.error();
  replica::GroupRecord record;
  if (*row && (*row)->size() != sizeof record.base.index) return StoredRecord();  // deleted
  record.log_uid = uid;
  record.bare_to = replica::StateMachine::kNone;
  if (*row) record.base.index = load_be<std::uint64_t>((*row)->data());
  return StoredRecord(std::move(record));
}

/// Replays the whole log into the machine, and describes the log's end in `copy`.
Result<void> replay_stored(const storage::Store& store, const replica::GroupRecord& record,
                           replica::StateMachine& machine, const OfflineOwner& owner,
                           membership::MetadataCopy& copy) {
  copy.known = true;
  copy.end = {record.base.term, record.base.index};
  copy.config = record.base.config;
  const replica::StoredRows rows(store, record.log_uid, record.bare_to);
  if (auto restored = machine.restore(rows, record.base.index); !restored) return restored;
  return replica::scan_log(store, record.log_uid, record.base.index, record.bare_to,
                           [&](const raft::Entry& entry) -> Result<void> {
                             if (entry.kind == raft::EntryKind::config) {
                               auto config = raft::decode_config(entry.body.bytes);
                               if (!config) return config.error();
                               copy.config = std::move(*config);
                             }
                             if (entry.kind == raft::EntryKind::data) {
                               do machine.apply({entry.index, entry.term, entry.body});
                               while (machine.unfinished() && !owner.failure);
                             }
                             if (owner.failure) return *owner.failure;
                             copy.end = {entry.term, entry.index};
                             return {};
                           });
}

/// Visits those of the messages [first, first + count) that `live` has; all when it is null.
Result<void> visit_records(std::string_view records, broker::Position first, std::uint32_t count,
                           const broker::IntervalSet* live, const StoredMessage& visit) {
  for (broker::Position at = first; at < first + count; ++at) {
    if (!broker::MessageView::valid(records))
      return make_error(Errc::corruption, "a message in an entry is not whole");
    const broker::MessageView message(records.data());
    if (live == nullptr || live->contains(at)) visit(message);
    records.remove_prefix(message.record_size());
  }
  return {};
}

Result<void> visit_queue_entry(const replica::StoredRows& rows, raft::Index index,
                               const broker::IntervalSet& live, const StoredMessage& visit) {
  const auto fetch = [&rows](raft::Index at) { return rows.entry(at); };
  auto record = fetch(index);
  if (record) record = broker::whole_record(index, std::move(*record), fetch);
  if (!record) return record.error();
  const auto head = broker::codec::decode_enqueue(record->bytes);
  if (!head) return head.error();
  return visit_records(record->bytes.substr(head->head_bytes), head->first, head->count, &live,
                       visit);
}

Result<void> visit_stream_entry(const storage::Store& store, const replica::GroupRecord& record,
                                raft::Index index, const StoredMessage& visit) {
  const auto entry = replica::read_entry(store, record.log_uid, index, record.bare_to);
  if (!entry) return entry.error();
  const std::string_view bytes = entry->body.bytes;
  if (entry->kind != raft::EntryKind::data ||
      broker::stream_record(bytes) != broker::StreamRecord::chunk)
    return {};
  const auto chunk = broker::decode_chunk(bytes);
  if (!chunk) return chunk.error();
  return visit_records(bytes.substr(chunk->head_bytes), chunk->first, chunk->count, nullptr, visit);
}

}  // namespace

Result<StoredMetadata> read_stored_metadata(const storage::Store& store) {
  const auto record = stored_group(store, kMetadataGroup);
  if (!record) return record.error();
  if (!*record) return make_error(Errc::not_found, "the store has no metadata");
  OfflineOwner owner;
  metadata::MachineHooks hooks;
  hooks.decided = [](std::uint64_t, const std::vector<metadata::PartResults>&) {};
  hooks.skipped_to = [](std::uint64_t) {};
  hooks.unreadable = [&owner](const Error& error) { owner.failure = error; };
  metadata::Machine machine(owner, raft::kNoNode, 0, std::move(hooks));
  membership::MetadataCopy copy;
  if (auto read = replay_stored(store, **record, machine, owner, copy); !read) return read.error();
  return StoredMetadata{std::move(owner.held), std::move(copy)};
}

Result<void> each_stored_message(const storage::Store& store, const metadata::QueueDef& queue,
                                 const StoredMessage& visit) {
  auto record = stored_group(store, queue.uid);
  if (record && !*record && !queue.moves()) record = stored_journal(store, queue.uid);
  if (!record) return record.error();
  if (!*record) return {};
  OfflineOwner owner;
  const broker::QueueOptions options;
  broker::MemoryBudget budget;
  queue_logs::CopyMachine machine(queue.uid, options, budget, owner);
  const bool stream = queue.type == metadata::QueueType::stream && queue.moves();
  if (stream) machine.declare(queue.type);
  membership::MetadataCopy log;
  // Damage ends the replay or loses one entry. The other messages are still valid.
  Result<void> outcome = replay_stored(store, **record, machine, owner, log);
  const auto note = [&outcome](Result<void> result) {
    if (outcome) outcome = std::move(result);
  };
  if (stream) {
    for (raft::Index index = machine.live_from(); index <= log.end.index; ++index)
      note(visit_stream_entry(store, **record, index, visit));
  } else if (const auto ledger = machine.ledger()) {
    const replica::StoredRows rows(store, (*record)->log_uid, (*record)->bare_to);
    for (const raft::Index index : ledger->live_indexes())
      note(visit_queue_entry(rows, index, ledger->recorded().live, visit));
  }
  return outcome;
}

}  // namespace warren::server
