#include "cluster/replica/repair_source.h"

namespace warren::replica {
namespace {

constexpr std::size_t kRepairAnswerBytes = 1U << 20;
/// Long enough for a member that restarts between its request and the leader's next message.
constexpr Millis kRebuildAnnouncedMs = 600'000;

/// Narrows `logs` to the first one that can read the anchor, or to none.
EntryCopy find_anchor(const storage::Store& store, raft::Index anchor,
                      std::span<const ReadableLog>& logs) {
  const raft::Index index = anchor & ~kAnchorBit;
  for (; !logs.empty(); logs = logs.subspan(1)) {
    const ReadableLog& log = logs.front();
    if (index > log.last) continue;
    const auto entry = read_entry(store, log.log_uid, index, log.bare_to);
    if (!entry) continue;
    logs = logs.first(1);
    return {anchor, raft::Entry{anchor, entry->term, raft::EntryKind::noop, {}}, false};
  }
  return {anchor, std::nullopt, false};
}

EntryAnswer find_entries(const storage::Store& store, const EntryRequest& request,
                         std::span<const ReadableLog> logs, storage::BodyCache* bodies) {
  EntryAnswer answer;
  std::size_t bytes = 0;
  for (const raft::Index index : request.indexes) {
    if (bytes >= kRepairAnswerBytes) break;
    if (answer.copies.empty() && is_anchor(index)) {
      answer.copies.push_back(find_anchor(store, index, logs));
      continue;
    }
    EntryCopy& copy = answer.copies.emplace_back();
    copy.index = index;
    for (const ReadableLog& log : logs) {
      if (index > log.last || copy.committed) continue;
      auto entry = read_entry(store, log.log_uid, index, log.bare_to, bodies);
      if (!entry) continue;
      bytes += entry->bytes();
      store.row_done(entry->bytes());
      copy.entry = std::move(*entry);
      copy.committed = index <= log.committed;
    }
  }
  return answer;
}

}  // namespace

void RepairSource::answer(EntryRequest request, std::vector<ReadableLog> logs,
                          std::shared_ptr<storage::BodyCache> bodies,
                          const std::function<void(EntryAnswer)>& send) {
  // Members repeat their requests twice a second, which a slow disc could never keep up with.
  const std::size_t most = store_.read_ms() < storage::kSlowReadMs ? 4'096 : 2;
  if (answers_.size() >= most) return;
  const auto job = answers_.emplace(answers_.end());
  const auto finish = [this, job, send] {
    send(job->take());
    answers_.erase(job);
  };
  auto work = [&store = store_, request = std::move(request), logs = std::move(logs),
               bodies = std::move(bodies)] {
    return find_entries(store, request, logs, bodies.get());
  };
  job->start(store_.reader(), std::move(work), finish);
  if (job->is_ready()) finish();
}

RebuildAnswer RepairSource::on_rebuild_request(raft::NodeId member, storage::GroupUid group,
                                               const raft::Core* core, Millis now) {
  if (core == nullptr) return {};
  rebuilding_until_[{member, group}] = now + kRebuildAnnouncedMs;
  const bool votes = core->config().is_voter(core->self()) && core->promised() == core->log().end();
  // A loss of power could take later entries from this member, which the other one has promised.
  const raft::Index stored = core->durable_index();
  const raft::LogEnd end{core->log().term(stored).value_or(0), stored};
  return {core->effective(), votes, core->leader() != raft::kNoNode, end};
}

bool RepairSource::is_rebuilding(raft::NodeId member, storage::GroupUid group, Millis now) const {
  const auto found = rebuilding_until_.find({member, group});
  return found != rebuilding_until_.end() && now < found->second;
}

void RepairSource::forget_old_requests(Millis now) {
  std::erase_if(rebuilding_until_, [now](const auto& request) { return request.second <= now; });
}

}  // namespace warren::replica
