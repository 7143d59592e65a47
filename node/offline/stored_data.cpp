#include "node/offline/stored_data.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "cluster/metadata/machine.h"
#include "cluster/replica/records.h"
#include "node/app/metadata_group.h"
#include "node/queues/contents/copy_contents.h"
#include "node/queues/contents/slice_loader.h"
#include "node/queues/contents/slice_reader.h"
#include "node/queues/logs/copy_machine.h"
#include "node/queues/logs/journal.h"
#include "node/queues/logs/lost_messages.h"
#include "node/queues/stream/pack_messages.h"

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

/// Damage loses one entry, and `note` is told of it. The other messages are still valid.
Result<void> visit_slices(broker::ContentsSource& source, std::size_t max_bytes,
                          const StoredSlice& visit, const std::function<void(const Error&)>& note) {
  broker::ReadRequest request;
  request.max_bytes = std::max<std::size_t>(1, max_bytes);
  for (bool more = true; more;) {
    broker::SliceReader reader(request);
    for (auto step = reader.step(source); !step || *step != broker::ContentsStep::done;
         step = reader.step(source)) {
      if (step && *step == broker::ContentsStep::more) continue;
      note(step ? make_error(Errc::io, "a log entry cannot be read") : step.error());
      reader.skip_unreadable();
    }
    broker::ReadOutcome read = reader.finish();
    more = read.more;
    request.from = read.next;
    if (read.count == 0) break;
    if (auto visited = visit(std::move(read.slice)); !visited) return visited;
  }
  return {};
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

Result<void> each_stored_slice(const storage::Store& store, const metadata::QueueDef& queue,
                               std::size_t max_bytes, const StoredSlice& visit) {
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
  // Damage ends the replay. The messages before it are still valid.
  Result<void> outcome = replay_stored(store, **record, machine, owner, log);
  const auto note = [&outcome](const Error& error) {
    if (outcome) outcome = error;
  };
  const replica::StoredRows rows(store, (*record)->log_uid, (*record)->bare_to);
  const auto source = broker::copy_contents(machine, stream, [&](raft::Index index) {
    auto entry = rows.entry(index);
    if (entry || !stream) return entry;
    note(entry.error());
    return Result<raft::Slice>(raft::Slice::of(queue_logs::empty_record(true)));
  });
  const auto visited = visit_slices(*source, max_bytes, visit, note);
  return visited ? outcome : visited;
}

namespace {

/// A pack of the stream protocol has several messages.
void visit_messages_of(const broker::MessageView& record, std::string_view queue,
                       const StoredMessage& visit) {
  const auto pack = broker::read_pack(record);
  if (!pack) return visit(record);
  broker::PackMessages messages(*pack, 0, queue, static_cast<Millis>(record.timestamp_ms()));
  while (const BlockRef message = messages.take().record)
    visit(broker::MessageView(message->data()));
}

}  // namespace

Result<void> each_stored_message(const storage::Store& store, const metadata::QueueDef& queue,
                                 const StoredMessage& visit) {
  constexpr std::size_t kSliceBytes = 1 << 20;
  return each_stored_slice(store, queue, kSliceBytes,
                           [&](const std::string& bytes) -> Result<void> {
                             const auto slice = broker::decode_slice(bytes);
                             if (!slice) return slice.error();
                             for (broker::SliceWalk walk(*slice); !walk.at_end(); walk.advance())
                               visit_messages_of(walk.message(), queue.name, visit);
                             return {};
                           });
}

}  // namespace warren::server
