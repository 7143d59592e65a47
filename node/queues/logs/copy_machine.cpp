#include "node/queues/logs/copy_machine.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/raft/mutant.h"
#include "cluster/replica/machine_replay.h"
#include "cluster/replica/replica_node.h"
#include "node/queues/queue/faults/unconfined_rows.h"
#include "node/queues/queue/log_codec.h"

namespace warren::queue_logs {

namespace {

/// The rows of a checkpoint without a queue's head row.
class RowsWithoutQueueHead final : public replica::RowSource {
 public:
  explicit RowsWithoutQueueHead(const replica::RowSource& all) : all_(all) {}

  Result<void> each(const Visit& visit) const override {
    return all_.each([&](std::string_view key, std::string_view value) {
      return key == broker::codec::head_key() ? Result<void>{} : visit(key, value);
    });
  }
  Result<raft::Slice> entry(raft::Index index) const override { return all_.entry(index); }

 private:
  const replica::RowSource& all_;
};

/// Keeps the rows of a small checkpoint, so that only the first pass over them reads the store.
class RememberedRows final : public replica::RowSource {
 public:
  explicit RememberedRows(const replica::RowSource& stored) : stored_(stored) {}

  Result<void> each(const Visit& visit) const override {
    if (!has_all_) return read_and_keep(visit);
    for (const auto& [key, value] : rows_)
      if (auto visited = visit(key, value); !visited) return visited;
    return {};
  }
  Result<raft::Slice> entry(raft::Index index) const override { return stored_.entry(index); }

 private:
  Result<void> read_and_keep(const Visit& visit) const {
    constexpr std::size_t kMostBytes = 16 << 10;
    std::size_t bytes = 0;
    rows_.clear();
    auto read = stored_.each([&](std::string_view key, std::string_view value) {
      bytes += key.size() + value.size();
      if (bytes <= kMostBytes) rows_.emplace_back(key, value);
      return visit(key, value);
    });
    has_all_ = read && bytes <= kMostBytes;
    return read;
  }

  const replica::RowSource& stored_;
  mutable std::vector<std::pair<std::string, std::string>> rows_;
  mutable bool has_all_{false};
};

/// Holds the rows of a checkpoint back until all of them are known.
class CollectedRows final : public replica::RowSink {
 public:
  void put(std::string_view key, std::string value) override {
    rows_.emplace_back(key, std::move(value));
  }
  void erase(std::string_view key) override { rows_.emplace_back(key, std::nullopt); }
  void move_to(replica::RowSink& sink) {
    for (auto& [key, value] : rows_) value ? sink.put(key, std::move(*value)) : sink.erase(key);
  }

 private:
  std::vector<std::pair<std::string, std::optional<std::string>>> rows_;
};

/// A stream's sequence has the same kind as a queue's ranked messages without an origin.
bool is_record_of_stream(std::string_view record) {
  const broker::StreamRecord kind = broker::stream_record(record);
  if (kind == broker::StreamRecord::sequence) return broker::decode_tracking(record).has_value();
  return kind != broker::StreamRecord::none;
}

}  // namespace

CopyMachine* sound_copy(replica::ReplicaNode& replica, metadata::QueueUid uid) {
  auto* const copy = dynamic_cast<CopyMachine*>(replica.machine(uid));
  const bool is_sound =
      copy != nullptr && !copy->has_failed() && !replica::MachineReplay::is_running(replica, uid);
  return is_sound ? copy : nullptr;
}

std::shared_ptr<broker::Ledger> CopyMachine::discard() {
  if (!has_failed()) set_fault("its state was discarded after a fault");
  checkpointed_live_.reset();
  if (stream_) (void)stream_->restore(replica::NoRows(), 0);
  return queue_.discard();
}

void CopyMachine::become_stream() {
  if (stream_) return;
  stream_ = std::make_unique<broker::StreamMachine>(
      [&owner = owner_](const Error& error) { owner.on_unreadable(error); },
      [this](std::string_view numbers, std::size_t count) {
        owner_.on_references_dropped(queue_.uid(), numbers, count);
      });
  stream_->charge_to(queue_.options().stream_references);
}

void CopyMachine::declare(metadata::QueueType type) {
  if (type == metadata::QueueType::stream && !WARREN_MUTANT(64)) become_stream();
}

std::shared_ptr<const broker::StreamIndex> CopyMachine::stream() {
  become_stream();
  return stream_->index();
}

void CopyMachine::apply(const replica::Command& command) {
  checkpointed_live_.reset();
  guard([&] { apply_record(command); });
}

void CopyMachine::apply_record(const replica::Command& command) {
  if (!stream_ && is_record_of_stream(command.body.bytes)) become_stream();
  machine().apply(command);
  // The messages of a backlog may lie before those that have been compared.
  if (!stream_ && comparison_.is_begun && !broker::is_piece(command.body))
    if (const auto kind = broker::codec::kind_of(command.body.bytes);
        kind && *kind == broker::codec::Kind::backlog)
      comparison_ = {};
  note_change();
  owner_.on_applied(queue_.uid());
  if (command.index % kMarkEvery.front() == 0 && !unfinished()) mark(command);
}

void CopyMachine::note_change() {
  rested_digest_ = 0;
  if (changes_ == nullptr) return;
  ++changes_->count;
  if (is_uncompared_ || (!stream_ && messages() == 0)) return;
  is_uncompared_ = true;
  changes_->uncompared.insert(queue_.uid());
}

void CopyMachine::mark_all_compared() {
  is_uncompared_ = false;
  if (changes_ != nullptr) changes_->uncompared.erase(queue_.uid());
}

broker::QueueSize CopyMachine::size() const {
  if (stream_) return {stream_->index()->bytes(), stream_->index()->memory_bytes()};
  const auto kept = ledger();
  return kept ? broker::QueueSize{kept->runs().bytes(), kept->runs().memory_bytes()}
              : broker::QueueSize();
}

void CopyMachine::checkpoint(replica::RowSink& rows) {
  CollectedRows collected;
  guard([&] {
    if (stream_ && has_queue_head_ && !WARREN_MUTANT(64))
      collected.erase(broker::codec::head_key());
    has_queue_head_ = !stream_;
    machine().checkpoint(collected);
    checkpointed_live_ = std::make_unique<std::vector<raft::Index>>(machine().live());
  });
  if (!has_failed()) collected.move_to(rows);
}

std::vector<raft::Index> CopyMachine::live() const {
  if (const auto known = std::exchange(checkpointed_live_, nullptr)) return std::move(*known);
  std::vector<raft::Index> indexes;
  guard([&] { indexes = machine().live(); });
  return indexes;
}

bool CopyMachine::cool_down() {
  bool has_more = false;
  if (!stream_) guard([&] { has_more = queue_.cool_down(); });
  return has_more;
}

/// A fault is no error, because the Raft group must open and keep its log.
Result<void> CopyMachine::restore(const replica::RowSource& stored, raft::Index index) {
  const bool had_failed = has_failed();
  if (had_failed) discard();
  clear_fault();
  checkpointed_live_.reset();
  Result<void> restored;
  guard([&] {
    restored = broker::FaultBoundary::is_active()
                   ? restore_state(broker::UnconfinedRows(stored), index)
                   : restore_state(stored, index);
  });
  if (had_failed && !restored) fail("its checkpoint cannot be read: " + restored.error().text);
  return restored;
}

Result<void> CopyMachine::restore_state(const replica::RowSource& stored, raft::Index index) {
  const RememberedRows rows(stored);
  has_queue_head_ = false;
  marks_.reset();
  comparison_ = {};
  owner_.on_applied(queue_.uid());
  auto read = rows.each([&](std::string_view key, std::string_view) -> Result<void> {
    if (key == broker::codec::head_key()) has_queue_head_ = true;
    if (broker::is_stream_head_key(key)) become_stream();
    return {};
  });
  if (!read) return read;
  auto restored = !stream_ || WARREN_MUTANT(64)
                      ? machine().restore(rows, index)
                      : stream_->restore(RowsWithoutQueueHead(rows), index);
  note_change();
  return restored;
}

}  // namespace warren::queue_logs
