#include "cluster/metadata/machine.h"

#include "base/bytes.h"
#include "cluster/raft/mutant.h"

#include <algorithm>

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

void Machine::apply(const replica::Command& entry) {
  auto batch = decode_batch(entry.body.bytes);
  if (!batch) return hooks_.unreadable(batch.error());
  const BatchHead& head = batch->head;
  const auto applied = applied_sequence(head.origin, head.incarnation);
  const bool again = WARREN_MUTANT(34) && applied && head.sequence == *applied;
  if (!again && (!applied || head.sequence != *applied + 1)) return;  // sent twice, or its predecessor was lost
  origins_[head.origin] = {head.incarnation, head.sequence};
  std::string value;
  ByteWriter out(value);
  out.u64(head.incarnation);
  out.u64(head.sequence);
  changed_.insert_or_assign(origin_key(head.origin), std::move(value));
  const bool ours = head.origin == self_ && head.incarnation == incarnation_;
  QueueUid next_uid = head.uid_base;
  std::vector<PartResults> results;
  for (BatchPart& part : batch->parts) results.push_back(carry_out(part, next_uid, ours));
  if (ours) hooks_.decided(head.sequence, std::move(results));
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
    for (RowChange& row : applied->rows)
      changed_.insert_or_assign(std::move(row.key), std::move(row.value));
    out.results.emplace_back();
  }
  return out;
}

void Machine::checkpoint(replica::RowSink& rows) {
  for (auto& [key, value] : changed_) {
    if (value)
      rows.put(key, std::move(*value));
    else
      rows.erase(key);
  }
  changed_.clear();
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
  owner_.replace(std::move(state->catalogue));
  const auto own = applied_sequence(self_, incarnation_);
  if (own && *own != 0) hooks_.skipped_to(*own);
  return {};
}

}  // namespace warren::metadata
