#include "node/offline/stored_data.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "base/bytes.h"
#include "cluster/metadata/batch.h"
#include "cluster/metadata/machine.h"
#include "cluster/replica/records.h"
#include "node/app/metadata_group.h"
#include "node/offline/log_replay.h"
#include "node/queues/contents/copy_contents.h"
#include "node/queues/contents/slice_loader.h"
#include "node/queues/contents/slice_reader.h"
#include "node/queues/logs/copy_machine.h"
#include "node/queues/logs/journal.h"
#include "node/queues/logs/lost_messages.h"
#include "node/queues/stream/follow_index.h"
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

/// Returns false if the machine cannot read the entry.
bool apply_stored(const raft::Entry& entry, replica::StateMachine& machine, OfflineOwner& owner) {
  if (entry.kind != raft::EntryKind::data) return true;
  do machine.apply({entry.index, entry.term, entry.body});
  while (machine.unfinished() && !owner.failure);
  return !std::exchange(owner.failure, std::nullopt);
}

/// The machine ignores a node's batches after one that is missing. Empty batches fill the gap.
void fill_missing_batches(const raft::Entry& entry, metadata::Machine& machine) {
  const auto head = metadata::decode_head(entry.body.bytes);
  if (entry.kind != raft::EntryKind::data || !head) return;
  const auto applied = machine.applied_sequence(head->origin, head->incarnation);
  if (!applied) return;
  for (std::uint64_t sequence = *applied + 1; sequence < head->sequence; ++sequence) {
    std::string empty = metadata::encode_head({head->origin, head->incarnation, sequence});
    machine.apply({entry.index, entry.term, raft::Slice::of(std::move(empty))});
  }
}

/// The copy of one queue, replayed from the store.
struct StoredCopy {
  explicit StoredCopy(metadata::QueueUid uid) : machine(uid, options, budget, owner) {}

  /// A fault leaves no usable state, so the replay starts again without the entry that caused it.
  Result<void> replay(const storage::Store& store, const replica::GroupRecord& record) {
    constexpr std::size_t kSkippedMax = 64;
    std::set<raft::Index> skipped;
    const auto apply = [&](const raft::Entry& entry) {
      if (machine.has_failed() || skipped.contains(entry.index)) return false;
      const bool is_applied = apply_stored(entry, machine, owner);
      if (machine.has_failed()) skipped.insert(entry.index);
      return is_applied;
    };
    for (;;) {
      const std::size_t before = skipped.size();
      gaps = {};
      auto replayed = replay_readable(store, record, machine, apply, gaps);
      if (!machine.has_failed()) return replayed;
      machine.discard();
      if (skipped.size() == before || skipped.size() > kSkippedMax)
        return make_error(Errc::internal, "its state cannot be rebuilt: " + machine.fault());
    }
  }

  OfflineOwner owner;
  const broker::QueueOptions options{};
  broker::MemoryBudget budget;
  queue_logs::CopyMachine machine;
  ReplayGaps gaps;
};

/// Damage loses the messages of one entry, which `gaps` counts. The other messages are still valid.
Result<void> visit_slices(broker::ContentsSource& source, std::size_t max_bytes,
                          const broker::QueueByUid& find_target, const StoredSlice& visit,
                          ReplayGaps& gaps) {
  broker::ReadRequest request;
  request.find_target = find_target;
  request.transfers = find_target != nullptr;
  request.max_bytes = std::max<std::size_t>(1, max_bytes);
  for (bool more = true; more;) {
    broker::SliceReader reader(request);
    for (auto step = reader.step(source); !step || *step != broker::ContentsStep::done;
         step = reader.step(source)) {
      if (step && *step == broker::ContentsStep::more) continue;
      ++gaps.messages;
      reader.skip_unreadable();
    }
    broker::ReadOutcome read = reader.finish();
    more = read.more;
    request.from = read.next;
    if (read.count == 0 && !request.transfers) break;
    if (auto visited = visit(std::move(read.slice)); !visited || read.count == 0) return visited;
  }
  return {};
}

}  // namespace

Result<StoredMetadata> read_stored_metadata(const storage::Store& store, bool lacks_rows) {
  const auto record = stored_group(store, kMetadataGroup);
  if (!record) return record.error();
  if (!*record) return make_error(Errc::not_found, "the store has no metadata");
  OfflineOwner owner;
  metadata::MachineHooks hooks;
  hooks.decided = [](const metadata::BatchHead&, const std::vector<metadata::PartResults>&) {};
  hooks.skipped_to = [](std::uint64_t) {};
  hooks.unreadable = [&owner](const Error& error) { owner.failure = error; };
  metadata::Machine machine(owner, raft::kNoNode, 0, std::move(hooks));
  membership::MetadataCopy copy;
  copy.known = true;
  copy.end = {(*record)->base.term, (*record)->base.index};
  copy.config = (*record)->base.config;
  ReplayGaps gaps;
  const auto apply = [&](const raft::Entry& entry) {
    copy.end = {entry.term, entry.index};
    if (entry.kind == raft::EntryKind::config) {
      auto config = raft::decode_config(entry.body.bytes);
      if (config) copy.config = std::move(*config);
      return config.has_value();
    }
    if (lacks_rows || gaps.checkpoint || gaps.entries != 0) fill_missing_batches(entry, machine);
    return apply_stored(entry, machine, owner);
  };
  if (auto read = replay_readable(store, **record, machine, apply, gaps); !read)
    return read.error();
  return StoredMetadata{std::move(owner.held), std::move(copy), gaps.outcome()};
}

std::vector<UndeclaredCopy> undeclared_copies(const storage::Store& store,
                                              const metadata::Catalogue& catalogue) {
  std::vector<UndeclaredCopy> found;
  const auto [from, to] = replica::group_key_range();
  const auto rows = store.scan(storage::Keyspace::hard_state, from, to);
  for (; rows && (*rows)->valid(); (*rows)->next()) {
    const storage::GroupUid uid = replica::group_of_key((*rows)->key()).value_or(0);
    if (uid == 0 || uid == kMetadataGroup || catalogue.find_queue(uid) != nullptr) continue;
    const auto record = replica::decode_record((*rows)->value());
    StoredCopy copy(uid);
    if (record && copy.replay(store, *record) && copy.machine.messages() != 0)
      found.push_back({uid, copy.machine.is_stream()});
  }
  return found;
}

Result<void> each_stored_slice(const storage::Store& store, const metadata::QueueDef& queue,
                               std::size_t max_bytes, const StoredSlice& visit,
                               const broker::QueueByUid& find_target) {
  auto record = stored_group(store, queue.uid);
  if (record && !*record && !queue.moves()) record = stored_journal(store, queue.uid);
  if (!record) return record.error();
  if (!*record) return {};
  StoredCopy copy(queue.uid);
  const bool stream = queue.type == metadata::QueueType::stream && queue.moves();
  if (stream) copy.machine.declare(queue.type);
  // The messages that were replayed before a failure are still valid.
  const Result<void> replayed = copy.replay(store, **record);
  std::set<raft::Index> unreadable;  // a stream's entry may be fetched several times
  const replica::StoredRows rows(store, (*record)->log_uid, (*record)->bare_to);
  const auto source = broker::copy_contents(copy.machine, stream, [&](raft::Index index) {
    auto entry = rows.entry(index);
    if (entry || !stream) return entry;
    if (unreadable.insert(index).second) copy.gaps.add_entries(index, 1);
    return Result<raft::Slice>(raft::Slice::of(queue_logs::empty_record(true)));
  });
  if (auto visited = visit_slices(*source, max_bytes, find_target, visit, copy.gaps); !visited)
    return visited;
  if (auto whole = replayed ? copy.gaps.outcome() : replayed; !whole) return whole;
  const broker::FollowIndex* follow = stream ? copy.machine.stream()->find_follow() : nullptr;
  if (follow == nullptr || follow->waiting() == 0) return {};
  return make_error(Errc::unavailable,
                    std::to_string(follow->waiting()) +
                        " of its messages wait for the old broker of a migration");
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
