#include "cluster/metadata/machine.h"

#include "base/bytes.h"
#include "cluster/raft/mutant.h"

#include <algorithm>
#include <span>
#include <utility>

namespace warren::metadata {

namespace {

/// Rows of origins; no row of the catalogue begins with this.
constexpr char kOriginRow = '~';

std::string origin_key(std::uint64_t origin) {
  std::string key(1, kOriginRow);
  ByteWriter(key).u64(origin);
  return key;
}

}  // namespace

std::optional<std::uint64_t> Machine::applied_sequence(std::uint64_t origin,
                                                       std::uint64_t incarnation) const {
  const auto at = origins_.find(origin);
  if (at == origins_.end() || incarnation > at->second.incarnation) return 0;
  if (incarnation < at->second.incarnation) return std::nullopt;
  return at->second.sequence;
}

std::uint64_t Machine::incarnation_of(std::uint64_t origin) const {
  const auto at = origins_.find(origin);
  return at == origins_.end() ? 0 : at->second.incarnation;
}

void Machine::begin(const replica::Command& entry) {
  auto batch = decode_batch(entry.body.bytes);
  if (!batch) return hooks_.unreadable(batch.error());
  const BatchHead& head = batch->head;
  const auto applied = applied_sequence(head.origin, head.incarnation);
  const bool again = WARREN_MUTANT(34) && applied && head.sequence == *applied;
  if (!again && (!applied || head.sequence != *applied + 1)) return;  // sent twice, or its predecessor was lost
  const QueueUid first_uid = head.uid_base;
  progress_ = Progress{std::move(*batch), first_uid};
}

void Machine::apply(const replica::Command& entry) {
  if (!progress_) begin(entry);
  if (!progress_) return;
  const BatchHead head = progress_->batch.head;
  const bool ours = head.origin == self_ && head.incarnation == incarnation_;
  ApplyPacer* pacer = owner_.pacer();
  for (BatchPart& part : std::span(progress_->batch.parts).subspan(progress_->results.size())) {
    if (pacer != nullptr && !pacer->prepare(part.commands, ours)) return;
    progress_->results.push_back(carry_out(part, progress_->next_uid, ours));
  }
  std::vector<PartResults> results = std::move(progress_->results);
  progress_.reset();
  origins_[head.origin] = {head.incarnation, head.sequence};
  std::string value;
  ByteWriter out(value);
  out.u64(head.incarnation);
  out.u64(head.sequence);
  changed_.insert_or_assign(origin_key(head.origin), std::move(value));
  if (ours) hooks_.decided(head, std::move(results));
}

bool Machine::passes(const raft::Slice& entry) const {
  const Catalogue& catalogue = owner_.catalogue();
  const auto ends = [](const QueueDef* queue) { return queue != nullptr && (queue->exclusive || !queue->durable); };
  const auto passes = [&](const Command& command) {
    if (const auto* declare = std::get_if<DeclareQueue>(&command)) return ends(&declare->def);
    if (const auto* bind = std::get_if<Bind>(&command)) {
      // An auto-delete exchange that was bound once goes with its last binding: that must not be forgotten.
      const ExchangeDef* source = catalogue.find_exchange(bind->def.vhost, bind->def.source);
      return bind->def.to_queue && source != nullptr && !(source->durable && source->auto_delete) &&
             ends(catalogue.find_queue(bind->def.vhost, bind->def.destination));
    }
    if (const auto* gone = std::get_if<DeleteQueue>(&command)) return ends(catalogue.find_queue(gone->vhost, gone->name));
    const auto* all = std::get_if<DeleteQueues>(&command);
    return all != nullptr && std::all_of(all->uids.begin(), all->uids.end(),
                                         [&](QueueUid uid) { return ends(catalogue.find_queue(uid)); });
  };
  const auto batch = decode_batch(entry.bytes);
  return batch && std::all_of(batch->parts.begin(), batch->parts.end(), [&](const BatchPart& part) {
    return std::all_of(part.commands.begin(), part.commands.end(), passes);
  });
}

PartResults Machine::carry_out(BatchPart& part, QueueUid& next_uid, bool ours) {
  PartResults out{part.number, {}};
  std::optional<Error> failed;
  for (Command& command : part.commands) {
    if (auto* declare = std::get_if<DeclareQueue>(&command); declare != nullptr && declare->def.uid < kOwnUids)
      declare->def.uid = next_uid++;
    if (failed) {
      out.results.push_back(*failed);
      continue;
    }
    auto applied = owner_.commit(command, ours);
    if (!applied) {
      failed = applied.error();
      out.results.push_back(*failed);
      continue;
    }
    collect_swept_rows();  // They are older than those of the command.
    note_rows(std::move(applied->rows));
    out.results.emplace_back();
  }
  return out;
}

void Machine::note_rows(std::vector<RowChange> rows) {
  for (RowChange& row : rows) changed_.insert_or_assign(std::move(row.key), std::move(row.value));
}

void Machine::collect_swept_rows() {
  if (ApplyPacer* pacer = owner_.pacer()) note_rows(pacer->take_rows());
}

void Machine::write_rows(replica::RowSink& rows, std::size_t most) {
  for (; most > 0 && !changed_.empty(); --most) {
    auto row = changed_.extract(changed_.begin());
    if (row.mapped())
      rows.put(row.key(), std::move(*row.mapped()));
    else
      rows.erase(row.key());
  }
}

/// The rows of a sweep that has not ended would refer to objects that are gone.
bool Machine::prepare_checkpoint(replica::RowSink& rows) {
  // A group is called up to 32 times in a turn.
  constexpr std::size_t kRowsAtOnce = 4'096, kRowsPerCall = 256;
  if (owner_.catalogue().is_sweeping()) return false;
  collect_swept_rows();
  if (changed_.size() <= kRowsAtOnce) return true;
  if (!stage_) stage_ = rows.make_stage(changed_.size() + changed_.size() / 4);
  if (!stage_ || stage_->is_full()) return true;
  write_rows(*stage_, kRowsPerCall);
  return false;
}

void Machine::checkpoint(replica::RowSink& rows) {
  if (const auto stage = std::exchange(stage_, nullptr)) rows.adopt(*stage);
  write_rows(rows, changed_.size());
}

Result<Machine::State> Machine::read(const replica::RowSource& rows) {
  State state;
  auto read = rows.each([&](std::string_view key, std::string_view value) -> Result<void> {
    if (key.empty() || key.front() != kOriginRow) return state.catalogue.restore_row(key, value);
    if (key.size() != 9 || value.size() != 16)
      return make_error(Errc::corruption, "metadata row of an origin: malformed");
    ByteReader in(value);
    Origin& origin = state.origins[load_be<std::uint64_t>(key.data() + 1)];
    origin.incarnation = in.u64();
    origin.sequence = in.u64();
    return {};
  });
  if (!read) return read.error();
  state.catalogue.restored();
  if (const auto& problems = state.catalogue.restore_problems(); !problems.empty())
    return make_error(Errc::corruption, "the stored metadata are damaged: " + problems.front());
  return state;
}

Result<void> Machine::check(const replica::RowSource& rows, raft::Index) const {
  if (auto state = read(rows); !state) return state.error();
  return {};
}

Result<void> Machine::restore(const replica::RowSource& rows, raft::Index) {
  auto state = read(rows);
  if (!state) return state.error();
  if (WARREN_MUTANT(31)) state->origins.clear();
  origins_ = std::move(state->origins);
  changed_.clear();
  stage_.reset();
  progress_.reset();
  owner_.replace(std::move(state->catalogue));
  const auto own = applied_sequence(self_, incarnation_);
  if (own && *own != 0) hooks_.skipped_to(*own);
  return {};
}

}  // namespace warren::metadata
